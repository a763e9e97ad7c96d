//! Memory for data that every search touches.

use crate::IndexError;
use bytes::Bytes;
use memmap2::MmapMut;

/// Bytes of a large page.
const LARGE_PAGE: usize = 2 * 1024 * 1024;

/// Bytes that are copied at once.
const PIECE_BYTES: usize = 16 * LARGE_PAGE;

/// A zeroed mapping, in large pages if the system has them. With ordinary pages, a graph walk's
/// scattered reads spend a tenth of its time on address translation.
#[derive(Debug)]
pub(crate) struct Hot {
    map: MmapMut,
    start: usize,
    len: usize,
}

impl Hot {
    /// `None` if the system has no memory for it.
    pub(crate) fn new(len: usize) -> Option<Self> {
        let map = MmapMut::map_anon(len.checked_add(LARGE_PAGE)?).ok()?;
        let start = map.as_ptr().align_offset(LARGE_PAGE);
        // The end stays in small pages, or the smallest index would take megabytes.
        vicinal_os::ask_for_large_pages(&map[start..][..len - len % LARGE_PAGE]);
        Some(Self { map, start, len })
    }

    /// Like `new`, with an error for builds.
    pub(crate) fn zeroed(bytes: usize) -> Result<Self, IndexError> {
        Self::new(bytes).ok_or(IndexError::NoMemory { bytes })
    }

    #[inline]
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.map[self.start..][..self.len]
    }

    pub(crate) fn bytes_mut(&mut self) -> &mut [u8] {
        &mut self.map[self.start..][..self.len]
    }

    /// Turns the memory into shared, immutable bytes.
    pub(crate) fn freeze(self) -> Bytes {
        let range = self.start..self.start + self.len;
        Bytes::from_owner(self.map).slice(range)
    }

    /// A copy of `bytes`. `copied` gets each piece that is no longer read.
    pub(crate) fn copy(bytes: &Bytes, copied: &dyn Fn(Bytes)) -> Option<Bytes> {
        let mut hot = Self::new(bytes.len())?;
        for (to, from) in hot.bytes_mut().chunks_mut(PIECE_BYTES).zip(bytes.chunks(PIECE_BYTES)) {
            to.copy_from_slice(from);
            copied(bytes.slice_ref(from));
        }
        Some(hot.freeze())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hot_memory_is_aligned_and_holds_what_was_written() {
        for len in [0, 1, 4_096, 5_000_000] {
            let data: Bytes = (0..len).map(|at| (at % 251) as u8).collect();
            let hot = Hot::copy(&data, &|_| ()).expect("a few megabytes");
            assert_eq!(hot.as_ref(), &data[..]);
            assert!(len == 0 || hot.as_ptr().align_offset(LARGE_PAGE) == 0);
        }
    }
}
