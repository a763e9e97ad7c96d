//! Advice about pages, and the count of those that came from the disk.

use rustix::io::Errno;
use rustix::mm::{Advice, madvise};
use std::ffi::c_void;
use std::io;

/// The advice that evicts pages. It keeps their bytes.
pub const PAGE_OUT: Advice = Advice::LinuxPageOut;

/// Asks for large pages under `bytes`, which begin at one. This is only a hint: without large pages,
/// everything works but is slower.
pub fn ask_for_large_pages(bytes: &[u8]) {
    let start = bytes.as_ptr().cast_mut().cast();
    // SAFETY: the range is borrowed, so it is mapped. The advice changes none of its bytes.
    let _wish = unsafe { madvise(start, bytes.len(), Advice::LinuxHugepage) };
}

/// Makes the system's allocator return every large block when it is freed, and says whether it will.
///
/// glibc does that from 128 KiB on. But unless that bound is set, it rises with the blocks that are
/// freed, up to 32 MiB. The heaps of the threads then keep the rows of segments that were sealed.
pub fn unmap_large_blocks() -> bool {
    #[cfg(target_env = "gnu")]
    {
        // SAFETY: the call takes no pointer, and each block records how it must be freed.
        unsafe { libc::mallopt(libc::M_MMAP_THRESHOLD, 128 << 10) == 1 }
    }
    #[cfg(not(target_env = "gnu"))]
    true
}

/// Reads mapped bytes into memory, so that accesses right afterwards do not wait for the disk. An
/// unreadable sector is an error here, whereas a plain access would kill the process with SIGBUS.
///
/// This is harmless for bytes that are not mapped.
///
/// # Errors
/// If the disk cannot read the bytes.
pub fn fetch(bytes: &[u8]) -> io::Result<()> {
    if bytes.is_empty() {
        return Ok(());
    }
    let page = rustix::param::page_size();
    let before = bytes.as_ptr().addr() % page;
    let (start, len) = (bytes.as_ptr().wrapping_sub(before), before + bytes.len());
    let start = start.cast_mut().cast::<c_void>();
    // SAFETY: every page of the range contains some of the borrowed bytes, so it is mapped. The
    // advice reads pages and changes nothing.
    match unsafe { madvise(start, len.next_multiple_of(page), Advice::LinuxPopulateRead) } {
        Err(error @ (Errno::FAULT | Errno::HWPOISON)) => Err(error.into()),
        // Linux supports this advice since 5.14. Other errors are not about the disk.
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Pages of 4 KiB read from disk for this thread since it started.
pub fn pages_read_by_thread() -> u64 {
    /// The system counts in blocks of 512 bytes.
    const BLOCKS_PER_PAGE: u64 = 8;
    let mut usage = std::mem::MaybeUninit::<libc::rusage>::zeroed();
    // SAFETY: the system fills the structure. It contains only numbers, so all zeros is also a
    // valid value. The call always succeeds for a thread.
    let usage = unsafe {
        libc::getrusage(libc::RUSAGE_THREAD, usage.as_mut_ptr());
        usage.assume_init()
    };
    u64::try_from(usage.ru_inblock).unwrap_or(0) / BLOCKS_PER_PAGE
}
