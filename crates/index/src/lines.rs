//! Working memory that begins on a cache line.
//!
//! An ordinary vector is aligned to 16 bytes, so every second wide load may span two lines.

use zerocopy::{FromBytes, Immutable, IntoBytes};

/// Bytes or floats, used again by the next search.
#[derive(Debug, Default)]
pub(crate) struct Lines {
    lines: Vec<Line>,
    len: usize,
}

#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable)]
#[repr(C, align(64))]
struct Line([u8; 64]);

impl Lines {
    /// Sets the length in bytes. Old contents are not cleared.
    pub(crate) fn resize(&mut self, len: usize) {
        self.lines.resize(len.div_ceil(size_of::<Line>()), Line([0; _]));
        self.len = len;
    }

    #[inline]
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.lines.as_bytes()[..self.len]
    }

    pub(crate) fn bytes_mut(&mut self) -> &mut [u8] {
        &mut self.lines.as_mut_bytes()[..self.len]
    }

    pub(crate) fn floats(&self) -> &[f32] {
        <[f32]>::ref_from_bytes(self.bytes()).expect("the length is that of whole floats")
    }

    pub(crate) fn floats_mut(&mut self) -> &mut [f32] {
        <[f32]>::mut_from_bytes(self.bytes_mut()).expect("the length is that of whole floats")
    }
}
