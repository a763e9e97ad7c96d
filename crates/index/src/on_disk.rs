//! Tracks how much of a mapped file is only on disk.
//!
//! A thread that touches a non-resident page waits for the disk, page by page, and the system also
//! reads the surrounding pages. So if some bytes are known to be missing, searches prefetch the
//! pages they will need. If none are missing, that would waste a system call.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// The smallest missing fraction at which searches prefetch.
const PART_MIN: f32 = 0.01;

/// The fraction of some stored bytes that was not in memory at the last check. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct OnDisk(Arc<AtomicU32>);

impl OnDisk {
    /// The part, from 0 to 1.
    #[inline]
    pub fn part(&self) -> f32 {
        f32::from_bits(self.0.load(Ordering::Relaxed))
    }

    /// Records the observed fraction. A tiny one counts as zero, because prefetching would take
    /// longer than waiting.
    pub fn set_part(&self, part: f32) {
        let part = if part < PART_MIN { 0.0 } else { part.min(1.0) };
        self.0.store(part.to_bits(), Ordering::Relaxed);
    }

    /// Whether any bytes are missing from memory.
    #[inline]
    pub(crate) fn is_any(&self) -> bool {
        self.0.load(Ordering::Relaxed) != 0
    }
}
