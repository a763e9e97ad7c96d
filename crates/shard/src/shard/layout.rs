//! The layout of a replicated shard: its log says where segments are frozen and which are merged.
//!
//! Every replica writes its own files, as late as it likes. All get the same segments, with the same
//! numbers and the same rows in the same order. So one replica can build an index for all.

mod agreement;

use super::Shard;
use super::base::Decision;
use super::files::MergeStep;
use super::write::{Applied, State};
use crate::write::WriteOutcome;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use vicinal_storage::LogPosition;
use vicinal_types::ErrorKind;

/// A replica's knowledge of the others' layout. Rank: a leaf.
#[derive(Debug, Default)]
pub(super) struct Comparing {
    agreement: Mutex<agreement::Agreement>,
    /// Whether a job that computes digests is queued or running.
    is_digesting: AtomicBool,
}

impl Shard {
    /// Repeats the wanted freeze, goes on with merges and indexes, and compares digests.
    pub(crate) fn tend_layout(self: &Arc<Self>) {
        let Some(peers) = self.base.peers() else { return };
        if self.base.cancel.check().is_err() {
            return;
        }
        self.base.freeze_if_full();
        self.base.repeat_freeze();
        self.merges.tend();
        self.request_digests();
        self.indexes.tend(self.merges.outputs());
        self.compare_digests(peers);
    }

    /// Applies a layout command.
    pub(crate) fn apply_layout(
        &self,
        state: &mut State,
        position: LogPosition,
        text: &[u8],
    ) -> Applied {
        let decision = serde_json::from_slice(text).map_err(|error| {
            (ErrorKind::Invalid, format!("the layout command cannot be read: {error}"))
        })?;
        self.merges.note_no_write(state.applied.index, position.index);
        state.applied = position;
        match decision {
            Decision::Freeze { segment } if state.first_growing() <= segment => state.freeze(),
            Decision::Freeze { .. } => {}
            Decision::Packed { segment, pack, schema_version } => {
                self.merges.accept_pack(segment, pack, schema_version);
            }
            // A fork that is written late must not get its segment.
            Decision::Merge { as_of, .. }
                if state.splits.last().is_some_and(|of| as_of < of.index) => {}
            Decision::Merge { after, inputs, as_of, is_rewrite, is_far, tenant } => {
                // A replay cannot tell whether the merge was accepted, so each one takes a number.
                let step = MergeStep {
                    output: state.take_segment(),
                    inputs,
                    as_of,
                    is_rewrite,
                    is_far,
                    pack: None,
                    pack_schema: 0,
                    tenant,
                };
                self.merges.accept((after, position.index), step);
                state.first_change.get_or_insert_with(|| self.base.clock.now());
            }
        }
        Ok(WriteOutcome::default())
    }
}

#[cfg(test)]
mod tests;
