//! Prefetching memory before it is needed.

/// Bytes of a cache line on the CPUs we tune for.
#[cfg(target_arch = "x86_64")]
const LINE_BYTES: usize = 64;

/// Maximum number of lines to prefetch. The hardware's stream prefetcher loads the rest while these
/// are read.
#[cfg(target_arch = "x86_64")]
const LINES_MAX: usize = 16;

/// Prefetches the beginning of `items` into the cache. Does nothing on targets without a prefetch
/// instruction.
#[inline]
pub fn prefetch<T>(items: &[T]) {
    #[cfg(target_arch = "x86_64")]
    for line in (0..size_of_val(items)).step_by(LINE_BYTES).take(LINES_MAX) {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        let at = items.as_ptr().wrapping_byte_add(line);
        // SAFETY: a prefetch reads nothing and faults on no address; every
        // x86-64 has the instruction.
        unsafe { _mm_prefetch::<_MM_HINT_T0>(at.cast()) };
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = items;
}

/// Prefetches the entries `at` of a table whose entries have `stride` bytes.
#[inline]
pub fn prefetch_each(table: &[u8], stride: usize, at: &[u32]) {
    #[cfg(target_arch = "x86_64")]
    {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        let bytes = stride.clamp(1, LINES_MAX * LINE_BYTES);
        // An entry begins at a whole word, so its last word lies in one line.
        let before_last = bytes.saturating_sub(8);
        for &at in at {
            let entry = table.as_ptr().wrapping_add((at as usize).wrapping_mul(stride));
            // SAFETY: a prefetch reads nothing and faults on no address; every
            // x86-64 has the instruction.
            let ask =
                |offset| unsafe { _mm_prefetch::<_MM_HINT_T0>(entry.wrapping_add(offset).cast()) };
            let mut offset = 0;
            while offset < before_last {
                ask(offset);
                offset = offset.wrapping_add(LINE_BYTES);
            }
            ask(bytes - 1);
        }
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = (table, stride, at);
}

/// Maximum number of lines for [`prefetch_far`]: about the number of outstanding L2 requests that a
/// core supports.
#[cfg(target_arch = "x86_64")]
const FAR_LINES_MAX: usize = 64;

/// Prefetches the beginning of `items` into the L2 cache, for use a while later. L2 allows more
/// outstanding requests than L1. Does nothing on targets without a prefetch instruction.
#[inline]
pub fn prefetch_far<T>(items: &[T]) {
    #[cfg(target_arch = "x86_64")]
    for line in (0..size_of_val(items)).step_by(LINE_BYTES).take(FAR_LINES_MAX) {
        use std::arch::x86_64::{_MM_HINT_T1, _mm_prefetch};
        let at = items.as_ptr().wrapping_byte_add(line);
        // SAFETY: a prefetch reads nothing and faults on no address; every
        // x86-64 has the instruction.
        unsafe { _mm_prefetch::<_MM_HINT_T1>(at.cast()) };
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = items;
}

/// Maximum bytes per request. The system truncates a larger request to the size that the disk reads
/// in one piece.
const READ_BYTES_MAX: usize = 128 * 1024;

/// Asks the system to read the pages of `items` from disk if they are file-mapped and not in
/// memory, and returns at once. The reads then overlap and cover only these pages. Without this
/// call, a thread waits for each page it touches, and for the surrounding pages too.
///
/// Costs a system call, about a microsecond, so use it for bytes that are likely to be missing.
pub fn prefetch_pages<T>(items: &[T]) {
    use rustix::mm::{Advice, madvise};
    if items.is_empty() {
        return;
    }
    let before = items.as_ptr().addr() % rustix::param::page_size();
    let (start, bytes) = (items.as_ptr().wrapping_byte_sub(before), before + size_of_val(items));
    for from in (0..bytes).step_by(READ_BYTES_MAX) {
        let start = start.wrapping_byte_add(from).cast_mut().cast();
        // SAFETY: every page of the range holds some of the borrowed bytes, so it is mapped. The
        // advice only reads pages and changes nothing.
        let asked = unsafe { madvise(start, READ_BYTES_MAX.min(bytes - from), Advice::WillNeed) };
        // This is only a hint: if it fails, the bytes are still loaded on access.
        let _wish = asked;
    }
}
