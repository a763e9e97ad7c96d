//! The layout of a replicated shard: its log says where segments are frozen and which are merged.
//!
//! Every replica writes its own files, as late as it likes. All get the same segments, with the same
//! numbers and the same rows in the same order. So one replica can build an index for all.

mod agreement;
mod freezes;

use super::Shard;
use super::files::MergeStep;
use super::replica::{Replicas, Reply};
use super::write::{Applied, State};
use crate::command::format::Kind;
use crate::write::WriteOutcome;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use vicinal_storage::LogPosition;
use vicinal_types::{Error, ErrorKind, Result, SegmentId};

/// The text of a layout command. Each has a condition, so a repeated or outdated one does nothing.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Decision {
    /// Freezes the growing segments, unless this one is frozen already.
    Freeze { segment: SegmentId },
    /// Merges segments, if `after` is still the log index of the last accepted merge. Otherwise the
    /// leader planned it without knowing a merge that may have the same inputs.
    Merge { after: u64, inputs: Vec<SegmentId>, as_of: u64, is_rewrite: bool },
}

/// A replica's wishes for its layout, and its knowledge of the others'. Ranks: leaves.
#[derive(Debug, Default)]
pub(super) struct Keeping {
    freeze: Mutex<Option<freezes::Wish>>,
    agreement: Mutex<agreement::Agreement>,
    /// Whether a job that computes digests is queued or running.
    is_digesting: AtomicBool,
}

impl Shard {
    /// The shard's replicas, if its log decides its layout.
    pub(crate) fn peers(&self) -> Option<&dyn Replicas> {
        self.replicas.as_deref().filter(|_| self.is_replicated())
    }

    /// Whether this replica leads a shard whose log decides its layout.
    pub(crate) fn decides_layout(&self) -> bool {
        self.peers().is_some_and(|of| of.leader().is_some_and(|leader| leader.replica == of.own()))
    }

    /// Repeats wishes, goes on with merges and indexes, and compares digests.
    pub(crate) fn tend_layout(self: &Arc<Self>) {
        let Some(peers) = self.peers() else { return };
        if self.cancel.check().is_err() {
            return;
        }
        self.freeze_if_full();
        self.repeat_freeze();
        self.tend_merges();
        self.request_digests();
        self.tend_indexes();
        self.compare_digests(peers);
    }

    pub(super) fn propose_layout(&self, decision: &Decision, done: Reply<()>) {
        let Some(peers) = self.peers() else { return done(Ok(())) };
        let text = serde_json::to_string(decision).expect("numbers and lists are always JSON");
        peers.propose(self.encode_own(Kind::Layout, text), done);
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
        self.note_no_write(state.applied.index, position.index);
        state.applied = position;
        match decision {
            Decision::Freeze { segment } if state.first_growing() <= segment => state.freeze(),
            Decision::Freeze { .. } => {}
            Decision::Merge { after, inputs, as_of, is_rewrite } => {
                // A replay cannot tell whether the merge was accepted, so each one takes a number.
                let step = MergeStep { output: state.take_segment(), inputs, as_of, is_rewrite };
                self.accept_merge((after, position.index), step);
                state.first_change.get_or_insert_with(|| self.clock.now());
            }
        }
        Ok(WriteOutcome::default())
    }

    /// Refuses a request that only the leader can fulfil.
    pub(crate) fn check_leads(&self) -> Result<()> {
        if self.decides_layout() {
            return Ok(());
        }
        Err(Error::unavailable(format!(
            "shard {} is not led by the node that was asked",
            self.group
        )))
    }

    /// Asks to be replaced, because this replica cannot have the segments of the others. Says
    /// whether it did. An only voter cannot.
    pub(crate) fn leave_layout(&self, reason: &str) -> bool {
        let has_left = self.give_up_if_replaceable(reason);
        if has_left {
            tracing::error!(group = %self.group, "this replica asks to be replaced: {reason}");
        }
        has_left
    }
}
