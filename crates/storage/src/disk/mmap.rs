//! Memory maps: the only unsafe code of this crate.

use bytes::Bytes;
use memmap2::Mmap;
use rustix::mm::{Advice, madvise};
use std::ffi::c_void;
use std::fs::File;
use std::io;
use vicinal_os::PAGE_OUT;

/// Maps the whole file, read-only.
pub(super) fn map(file: &File) -> io::Result<Bytes> {
    if file.metadata()?.len() == 0 {
        return Ok(Bytes::new());
    }
    // SAFETY: the file is not changed or truncated while it is mapped. Mapped files are immutable
    // once they have their final name. The data directory is locked against a second server and
    // open only to its owner (0700). Readers check length and checksums before they use the bytes.
    let mapping = unsafe { Mmap::map(file) };
    Ok(Bytes::from_owner(mapping.map_err(explained)?))
}

/// Adds advice to an out-of-memory error from mapping. The usual cause is the limit on the number
/// of maps, not memory.
fn explained(error: io::Error) -> io::Error {
    if error.raw_os_error() != Some(libc::ENOMEM) {
        return error;
    }
    let way_out = "a process may have vm.max_map_count maps of files: raise that by sysctl, or set storage.mmap to false";
    io::Error::new(error.kind(), format!("{error}; {way_out}"))
}

/// Tells the system that mapped bytes will be accessed randomly. A read then fetches only its own
/// page, without read-ahead.
///
/// This is harmless for bytes that are not mapped.
///
/// # Errors
/// The system's error.
pub fn advise_scattered(bytes: &[u8]) -> io::Result<()> {
    advise(bytes, Advice::Random)
}

/// Evicts the pages of mapped bytes, so that the next reads go to the disk. Pages
/// that another process has mapped stay in memory.
///
/// # Errors
/// The system's error.
pub fn page_out(bytes: &[u8]) -> io::Result<()> {
    advise(bytes, PAGE_OUT)
}

/// How many whole pages of the mapped bytes are in memory, regardless of which process read them.
///
/// # Errors
/// The system's error.
pub fn resident_pages(bytes: &[u8]) -> io::Result<usize> {
    let whole = whole_pages(bytes);
    if whole.is_empty() {
        return Ok(0);
    }
    let mut pages = vec![0_u8; whole.len().div_ceil(rustix::param::page_size())];
    let (start, len) = (whole.as_ptr().cast_mut().cast::<c_void>(), whole.len());
    // SAFETY: the range is page-aligned and borrowed, so it is mapped. The system writes one byte
    // per page, which is the length of `pages`, and nothing else.
    if unsafe { libc::mincore(start, len, pages.as_mut_ptr().cast()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(pages.iter().filter(|&&page| page & 1 == 1).count())
}

/// Estimates the fraction of mapped bytes that is not in memory by sampling pages. It takes a few
/// microseconds at any size.
///
/// # Errors
/// The system's error.
pub fn part_on_disk(bytes: &[u8]) -> io::Result<f32> {
    /// The number of sampled ranges, and the size of each.
    const STRETCHES: usize = 32;
    const STRETCH_BYTES: usize = 128 * 1024;
    let whole = whole_pages(bytes);
    if whole.is_empty() {
        return Ok(0.0);
    }
    let step = (whole.len() / STRETCHES).next_multiple_of(STRETCH_BYTES);
    let (mut resident, mut all) = (0, 0);
    for start in (0..whole.len()).step_by(step) {
        let stretch = &whole[start..whole.len().min(start + STRETCH_BYTES)];
        resident += resident_pages(stretch)?;
        all += stretch.len() / rustix::param::page_size();
    }
    Ok((all - resident) as f32 / all as f32)
}

fn advise(bytes: &[u8], advice: Advice) -> io::Result<()> {
    let whole = whole_pages(bytes);
    if whole.is_empty() {
        return Ok(());
    }
    debug_assert!(matches!(advice, Advice::Random | PAGE_OUT));
    // SAFETY: the range is page-aligned and borrowed, so it is mapped. Neither advice passed here
    // changes its bytes: one controls read-ahead, and the other writes pages back before dropping
    // them.
    unsafe { madvise(whole.as_ptr().cast_mut().cast(), whole.len(), advice) }?;
    Ok(())
}

/// The bytes without the partial pages at either end, which other data may share.
fn whole_pages(bytes: &[u8]) -> &[u8] {
    let page = rustix::param::page_size();
    let start = bytes.as_ptr().align_offset(page).min(bytes.len());
    let len = (bytes.len() - start) / page * page;
    &bytes[start..start + len]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_map_too_many_names_the_limit_of_the_system() {
        let error = explained(io::Error::from_raw_os_error(libc::ENOMEM));
        assert_eq!(error.kind(), io::ErrorKind::OutOfMemory);
        assert!(error.to_string().contains("vm.max_map_count"), "{error}");
        let other = explained(io::Error::from_raw_os_error(libc::EACCES));
        assert_eq!(other.raw_os_error(), Some(libc::EACCES));
    }
}
