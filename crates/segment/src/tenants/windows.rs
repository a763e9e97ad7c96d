//! A run of a sealed segment's rows, as a sealed segment of its own.

use crate::sealed::SealedView;
use crate::view::{SegmentView, View};
use std::ops::Range;
use std::sync::Arc;
use vicinal_types::Bitmap;

impl View {
    /// Whether both have nothing but the same windows, with the same live rows.
    pub fn has_same_windows(&self, other: &Self) -> bool {
        let is_same = |both: (&SegmentView, &SegmentView)| {
            let (SegmentView::Sealed(own), SegmentView::Sealed(other)) = both else { return false };
            // A row never comes back, so equal counts mean equal rows.
            own.file.is_same_window(&other.file) && own.deleted_count == other.deleted_count
        };
        self.segments.len() == other.segments.len()
            && self.segments.iter().zip(&other.segments).all(is_same)
    }
}

impl SealedView {
    /// The window on a run of a shared segment. It has no indexes.
    pub fn window(&self, run: Range<u32>) -> Self {
        let (first, len) = (run.start, run.end - run.start);
        let deleted_count = len - self.live_in(run.clone());
        let live = self.live.as_ref().filter(|_| deleted_count > 0);
        Self {
            file: Arc::new(self.file.window(run)),
            indexes: Vec::new(),
            scalar_indexes: Arc::default(),
            choices: Arc::default(),
            live: live.map(|live| Arc::new(live.cut(first, len))),
            deleted_count,
            retained: None,
            succession: None,
        }
    }

    /// How many rows of a range are not deleted.
    pub fn live_in(&self, rows: Range<u32>) -> u32 {
        let len = rows.end - rows.start;
        let count = |live: &Arc<Bitmap>| live.cut(rows.start, len).count();
        self.live.as_ref().map_or(len, |live| u32::try_from(count(live)).unwrap_or(len))
    }

    /// Deletes the rows of a run that has moved to another segment, as far as they live. The caller must
    /// free their proxies.
    pub fn hide(&mut self, run: Range<u32>) {
        for row in run {
            if self.is_live(row) {
                self.delete(row);
            }
        }
    }
}
