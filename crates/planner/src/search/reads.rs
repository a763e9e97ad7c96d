//! The disk reads of a search through a segment.

use crate::DiskReads;
use std::ops::{Add, Mul};

/// Bytes of a page.
const PAGE_BYTES: f64 = 4096.0;

/// Pages that are not in memory.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Reads {
    /// Pages read at scattered positions.
    together: f64,
    /// Pages read sequentially.
    next: f64,
}

impl Reads {
    /// Reads of `bytes` bytes at each of `places` positions, where the fraction `part` is only on
    /// disk.
    pub(crate) fn scattered(places: f64, bytes: f64, part: f64) -> Self {
        Self { together: places * (1.0 + bytes / PAGE_BYTES) * part, next: 0.0 }
    }

    /// A sequential read of `bytes` bytes, where the fraction `part` is only on disk.
    pub(crate) fn in_order(bytes: f64, part: f64) -> Self {
        Self { together: 0.0, next: bytes / PAGE_BYTES * part }
    }

    /// The total number of pages.
    pub(crate) fn pages(self) -> f64 {
        self.together + self.next
    }

    /// The time spent waiting for the pages.
    pub(crate) fn nanos(self, disk: &DiskReads) -> f64 {
        self.together * disk.together_page_nanos + self.next * disk.next_page_nanos
    }
}

impl Add for Reads {
    type Output = Self;

    fn add(self, more: Self) -> Self {
        Self { together: self.together + more.together, next: self.next + more.next }
    }
}

impl Mul<f64> for Reads {
    type Output = Self;

    fn mul(self, times: f64) -> Self {
        Self { together: self.together * times, next: self.next * times }
    }
}
