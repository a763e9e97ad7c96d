//! Takes deleted rows out of a shard's files for good.

use super::write::SealedState;
use super::{Shard, ShardErasure};
use std::sync::Arc;
use std::time::Duration;
use vicinal_types::{Result, SegmentId, TenantKey};

/// An erasure does not wait for the files of a seed that no leader has offered for so long.
const SEED_ABANDONED: Duration = Duration::from_secs(5);

impl Shard {
    /// The segments that still hold rows which were deleted up to an index, or dropped columns. Only
    /// the rows of the scope count, all of which have the key if one is given. None while it cannot tell, or a reader keeps replaced files.
    ///
    /// It also begins to write the `due` segments anew. Those of all replicas belong there, since only the
    /// leader can.
    ///
    /// # Errors
    /// If a flush or a merge fails, or has no room.
    pub fn unerased(
        self: &Arc<Self>,
        erasure: ShardErasure<'_>,
        key: Option<&TenantKey>,
        due: &[SegmentId],
    ) -> Result<Option<Vec<SegmentId>>> {
        let ShardErasure { index, scope, .. } = erasure;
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
            let counts = |row: u32| run.contains(&row) && scope.has(file.rows.name(row));
            // The rows of a moved run get no tombstones here when they are deleted.
            of.moved.iter().any(|moved| run.contains(&moved.start) && moved.clone().any(counts))
                || of.tombstones_up_to(index).iter().any(|tombstone| counts(tombstone.row))
                || file.dropped_bytes(schema) > 0 && run.clone().any(counts)
        };
        let state = self.base.state.read();
        let segments =
            Vec::from_iter(state.sealed.iter().filter(has_some).map(|of| of.view.file.id));
        let is_known =
            state.durable >= index && (!segments.is_empty() || self.files.removal_bytes() == 0);
        Ok(is_known.then_some(segments))
    }

    /// Takes the rows out of the past. Call it once no segment is [unerased](Self::unerased), since merges
    /// add to the past.
    ///
    /// # Errors
    /// If the disk or the store fails.
    pub fn erase_past(&self, erasure: ShardErasure<'_>) -> Result<()> {
        self.files.erase_past(erasure, self.collection())
    }
}
