//! Takes deleted rows out of a shard's files for good.

use super::Shard;
use super::write::SealedState;
use std::sync::Arc;
use std::time::Duration;
use vicinal_types::{Result, SegmentId, TenantKey};

/// An erasure does not wait for the files of a seed that no leader has offered for so long.
const SEED_ABANDONED: Duration = Duration::from_secs(5);

impl Shard {
    /// The segments that still hold rows which were deleted up to an index, or dropped columns. With a key,
    /// only that tenant's rows count. None while it cannot tell, or a reader keeps replaced files.
    ///
    /// It also begins to write the `due` segments anew. Those of all replicas belong there, since only the
    /// leader can.
    ///
    /// # Errors
    /// If a flush or a merge fails, or has no room.
    pub fn unerased(
        self: &Arc<Self>,
        index: u64,
        key: Option<&TenantKey>,
        due: &[SegmentId],
    ) -> Result<Option<Vec<SegmentId>>> {
        self.files.forget_listings(Duration::ZERO);
        self.tend_staging(self.base.clock.now(), SEED_ABANDONED);
        self.view().check_whole()?;
        if !self.seal_up_to(index)? || self.is_splitting() || self.seeds.has_folder() {
            return Ok(None);
        }
        self.merges.rewrite(due)?;
        let schema = &self.declared().schema;
        let has_some = |of: &&SealedState| {
            let file = &of.view.file;
            let run = key.map_or(0..file.rows.len(), |key| file.run_of(key.into()));
            // The rows of a moved run get no tombstones here when they are deleted.
            of.moved.iter().any(|moved| run.contains(&moved.start))
                || of.tombstones_up_to(index).iter().any(|tombstone| run.contains(&tombstone.row))
                || !run.is_empty() && file.dropped_bytes(schema) > 0
        };
        let state = self.base.state.read();
        let segments =
            Vec::from_iter(state.sealed.iter().filter(has_some).map(|of| of.view.file.id));
        let is_known =
            state.durable >= index && (!segments.is_empty() || self.files.removal_bytes() == 0);
        Ok(is_known.then_some(segments))
    }

    /// Ends the past up to an index, or as far as it has rows of a tenant. Call it once no segment is
    /// [unerased](Self::unerased), since merges add to the past.
    ///
    /// # Errors
    /// If the manifest cannot be written.
    pub fn erase_past(&self, index: u64, key: Option<&TenantKey>) -> Result<()> {
        self.files.erase_past(index, key)
    }
}
