//! The disk space of a shard's files, and how much of it will be reclaimed.

use crate::shard::Shard;
use vicinal_planner::{DELETED_ONE_IN, DROPPED_ONE_IN};
use vicinal_segment::{SealedView, SegmentView};
use vicinal_types::SegmentId;

/// The disk space of a collection's files.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Space {
    /// Bytes of segment and index files that belong to live rows.
    pub live_bytes: u64,
    /// Bytes of segment and index files that belong to deleted rows and dropped columns.
    pub deleted_bytes: u64,
    /// Bytes of replaced and removed files that searches still read. The space is freed when the
    /// last such search ends.
    pub removal_bytes: u64,
    /// Merges that run.
    pub merges_running: u64,
    /// Merges that wait: for their turn, for memory, or for deletions to be flushed.
    pub merges_queued: u64,
    /// Describes when the deleted bytes will be reclaimed.
    pub outlook: String,
}

impl Space {
    /// The current size of the files of some shards, and how much will be reclaimed.
    pub fn of<'a>(shards: impl Iterator<Item = &'a Shard>) -> Self {
        let is_in = |merges: &[Vec<SegmentId>], id| merges.iter().any(|of| of.contains(&id));
        let mut space = Self::default();
        let (mut now, mut next, mut later) = (0, 0, 0);
        for shard in shards {
            let plan = shard.merges.plan();
            space.removal_bytes += shard.files.removal_bytes();
            space.merges_running += plan.running.len() as u64;
            space.merges_queued += plan.queued.len() as u64;
            let schema = &shard.settings().schema;
            for segment in &shard.view().segments {
                let SegmentView::Sealed(view) = segment else { continue };
                let (live, deleted) = shares(view, view.file.dropped_bytes(schema));
                space.live_bytes += live;
                space.deleted_bytes += deleted;
                let id = view.file.id;
                let when = if is_in(&plan.running, id) {
                    &mut now
                } else if is_in(&plan.queued, id) {
                    &mut next
                } else {
                    &mut later
                };
                *when += deleted;
            }
        }
        space.outlook = outlook(now, next, later, space.removal_bytes);
        space
    }
}

/// Splits a segment's file bytes between live rows, and deleted rows plus dropped columns. Assumes
/// that all rows have the same size.
fn shares(view: &SealedView, dropped: u64) -> (u64, u64) {
    let (all, rows) = (view.file_bytes(), u64::from(view.file.rows.len()).max(1));
    let bytes = all.saturating_sub(dropped);
    let deleted = u128::from(bytes) * u128::from(view.deleted_count) / u128::from(rows);
    let deleted = u64::try_from(deleted).unwrap_or(bytes).min(bytes);
    (bytes - deleted, all - bytes + deleted)
}

fn outlook(now: u64, next: u64, later: u64, removal: u64) -> String {
    let (percent, of_columns) = (100 / DELETED_ONE_IN, 100 / DROPPED_ONE_IN);
    let parts = [
        (now, "when the merges that run are done".to_owned()),
        (next, "with the merges that wait".to_owned()),
        (
            later,
            format!(
                "once more than {percent} % of their segment's rows are deleted, or {of_columns} % of its bytes are of dropped columns"
            ),
        ),
        (removal, "when the searches end that read the files they are in".to_owned()),
    ];
    let parts = parts.into_iter().filter(|(bytes, _)| *bytes > 0);
    let parts: Vec<_> = parts.map(|(bytes, when)| format!("{bytes} bytes {when}")).collect();
    if parts.is_empty() { "nothing to come back".to_owned() } else { parts.join("; ") }
}
