//! A table of codes that is appended to while others read it.

use crate::IndexError;
use crate::hot::Hot;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Bytes below `len` never change, and those above it are touched only by the holder of `memory`.
#[derive(Debug)]
pub(super) struct Codes {
    start: *mut u8,
    len: AtomicUsize,
    capacity: usize,
    row_bytes: usize,
    /// Keeps the bytes behind `start`, and is locked by whoever appends.
    memory: Mutex<Hot>,
}

// SAFETY: the pointer is to memory that the table owns, wherever it is dropped.
unsafe impl Send for Codes {}
// SAFETY: by the invariant of `Codes`, no byte is read and written at once.
unsafe impl Sync for Codes {}

impl Codes {
    /// Room for so many rows. Memory is taken as they are written.
    pub(super) fn new(row_bytes: usize, rows: u32) -> Result<Self, IndexError> {
        let capacity = row_bytes * rows as usize;
        let mut memory = Hot::zeroed(capacity)?;
        let start = memory.bytes_mut().as_mut_ptr();
        Ok(Self {
            start,
            len: AtomicUsize::new(0),
            capacity,
            row_bytes,
            memory: Mutex::new(memory),
        })
    }

    pub(super) fn row_bytes(&self) -> usize {
        self.row_bytes
    }

    /// The codes of all rows so far.
    #[inline]
    pub(super) fn all(&self) -> &[u8] {
        let len = self.len.load(Ordering::Acquire);
        // SAFETY: these bytes lie within the memory, were zeroed or written before `len` rose, and never change.
        unsafe { std::slice::from_raw_parts(self.start, len) }
    }

    /// Leaves the place of the next row empty.
    pub(super) fn skip(&self) {
        let _appending = self.memory.lock();
        let len = self.len.load(Ordering::Relaxed) + self.row_bytes;
        assert!(len <= self.capacity, "one more row fits");
        self.len.store(len, Ordering::Release);
    }

    /// Appends the codes of a row.
    pub(super) fn push(&self, row: &[u8]) {
        let _appending = self.memory.lock();
        let len = self.len.load(Ordering::Relaxed);
        assert!(
            row.len() == self.row_bytes && len + row.len() <= self.capacity,
            "one more row fits"
        );
        // SAFETY: the bytes lie within the memory, as asserted. They are above `len`, so nobody reads
        // them, and the lock keeps other writers out.
        let place =
            unsafe { std::slice::from_raw_parts_mut(self.start.wrapping_add(len), row.len()) };
        place.copy_from_slice(row);
        self.len.store(len + row.len(), Ordering::Release);
    }
}
