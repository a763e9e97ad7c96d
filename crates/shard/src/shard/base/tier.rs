//! Which tier the shard's segments should be in.

use super::Base;
use std::sync::Arc;
use vicinal_segment::{SealedView, SegmentView};
use vicinal_tier::Tiers;

impl Base {
    /// The node's caches and store, if it has a store.
    pub(crate) fn tiers(&self) -> Option<Arc<Tiers>> {
        let background = self.background.upgrade()?;
        background.tiers().has_store().then(|| Arc::clone(background.tiers()))
    }

    /// Whether sealed segments belong in the store. A shard that went there at its threshold stays
    /// until it has shrunk to half of it.
    pub(crate) fn is_far(&self) -> bool {
        let (settings, view) = (self.settings.load(), self.view.load());
        let bytes = view.segments.iter().map(|segment| match segment {
            SegmentView::Sealed(sealed) => sealed.file.movable_bytes(&settings.schema),
            SegmentView::Memory(_) => 0,
        });
        let threshold = settings.tiering.far_above_bytes;
        let is_large = || bytes.sum::<u64>() >= threshold / if view.has_far() { 2 } else { 1 };
        settings.tiering.is_far() && (threshold == 0 || is_large()) && self.tiers().is_some()
    }

    /// Whether a segment is in the other tier than it should be.
    pub(crate) fn is_misplaced(&self, sealed: &SealedView) -> bool {
        match sealed.file.rows.far {
            Some(_) => !self.is_far() && self.tiers().is_some(),
            None => self.awaits_pack(sealed),
        }
    }

    /// Whether a near segment is to go to the store. It gets no vector index meanwhile.
    pub(crate) fn awaits_pack(&self, sealed: &SealedView) -> bool {
        let has_movable = || sealed.file.movable_bytes(&self.settings.load().schema) > 0;
        sealed.file.rows.far.is_none() && self.is_far() && has_movable()
    }
}
