//! Gets merges into the log of a replicated shard. The leader plans them, and a follower asks it to.

use super::Deletions;
use super::Merges;
use crate::shard::RETRY_PAUSE;
use crate::shard::asking::Request;
use crate::shard::base::Decision;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_planner::{Merge, MergeReason, Writes};
use vicinal_segment::SegmentView;
use vicinal_types::{Error, ErrorKind, Result};

/// The leader proposes no merge while it has this many to finish itself.
const OPEN_MAX: usize = 4;

/// The pause before a follower asks again, while the leader has merges to come.
const ASKING_PAUSE: Duration = Duration::from_millis(200);

/// A replica's proposal or request that is under way, and the leader's last answer.
#[derive(Debug, Default)]
pub(super) struct Proposing {
    is_under_way: bool,
    asked_at: Option<Instant>,
    /// The applied index at which the leader had no more merges, or no room for them.
    refusal: Option<(u64, Option<String>)>,
}

impl Merges {
    /// Proposes the next merge that pays off, if this replica leads. Returns whether unflushed
    /// deletions should be looked at.
    pub(super) fn propose_next_merge(self: &Arc<Self>, writes: Writes) -> bool {
        self.propose_merge(&|| self.next_merge(Deletions::Durable, writes), writes == Writes::Quiet)
    }

    /// Whether the files hold the last fence. A merge writes with the schema of the files. And until
    /// these hold the first fence, a restart may cut and number the segments anew.
    pub(super) fn has_durable_fence(&self) -> bool {
        let durable = self.base.state.read().durable;
        self.has_fence_at(durable)
    }

    fn has_fence_at(&self, index: u64) -> bool {
        self.base.fence_at(index).is_some_and(|fence| fence.version == self.base.fence_version())
    }

    /// Proposes the merge that `next` chooses. Returns true if there is none, or if the files lack
    /// the last fence.
    pub(super) fn propose_merge(
        self: &Arc<Self>,
        next: &dyn Fn() -> Option<Merge>,
        is_quiet: bool,
    ) -> bool {
        let queue = self.queue.lock();
        let is_busy = queue.planned.len() >= OPEN_MAX || queue.has_waiting_step();
        // This is read before the segments are, so that the plan knows every merge up to it.
        let after = queue.last_logged;
        if is_busy || queue.proposing.is_under_way {
            return false;
        }
        drop(queue);
        let as_of = self.base.state.read().durable;
        let Some(merge) = next() else {
            return true;
        };
        // After a flush meanwhile, the merge would leave out the proxies of successors that it does not know.
        if self.base.state.read().durable != as_of {
            return false;
        }
        let is_rewrite = merge.reason != MergeReason::Small;
        if !self.has_fence_at(as_of) {
            return true;
        }
        // A merge as of an entry before a split would do nothing, so the files must pass that first.
        if self.base.state.read().splits.last().is_some_and(|split| as_of < split.index) {
            self.base.freeze_if(|state| state.memory[0].frozen_at.is_none());
            return false;
        }
        let waits = is_quiet && !is_rewrite && self.is_rewriting()
            || self.goes_far(&merge.segments) && self.awaits_updates();
        if waits || std::mem::replace(&mut self.queue.lock().proposing.is_under_way, true) {
            return false;
        }
        // A split cancels a far step without a pack. One that needs none may be done on some replicas by then.
        let is_far = self.goes_far(&merge.segments) && self.keeps_rows((&merge).into(), as_of);
        let Merge { segments, tenant, .. } = merge;
        let decision =
            Decision::Merge { after, inputs: segments, as_of, is_rewrite, is_far, tenant };
        let this = Arc::downgrade(self);
        // A merge that was not accepted is planned again.
        let done = move |_| {
            this.upgrade().inspect(|this| this.queue.lock().proposing.is_under_way = false);
        };
        self.base.propose_layout(&decision, Box::new(done));
        false
    }

    /// Asks the leader for all merges that pay off, if this follower sees any.
    pub(super) fn ask_for_merges(self: &Arc<Self>) {
        let Some(peers) = self.base.peers() else { return };
        let Some(leader) = peers.leader().filter(|_| self.sees_merge()) else { return };
        let (applied, now) = (self.base.state.read().applied.index, self.base.clock.now());
        let mut queue = self.queue.lock();
        let proposing = &mut queue.proposing;
        let is_refused = proposing.refusal.as_ref().is_some_and(|(at, _)| *at == applied);
        let pause = if is_refused { RETRY_PAUSE } else { ASKING_PAUSE };
        if proposing.is_under_way || proposing.asked_at.is_some_and(|at| now < at + pause) {
            return;
        }
        *proposing = Proposing { is_under_way: true, asked_at: Some(now), refusal: None };
        drop(queue);
        let this = Arc::downgrade(self);
        let hear = move |answer: Result<bytes::Bytes>| {
            let refusal = match answer {
                Ok(bytes) if matches!(serde_json::from_slice(&bytes), Ok(false)) => Some(None),
                Err(error) if error.kind() == ErrorKind::Exhausted => Some(Some(error.to_string())),
                Ok(_) | Err(_) => None,
            };
            let Some(this) = this.upgrade() else { return };
            let mut queue = this.queue.lock();
            queue.proposing.is_under_way = false;
            queue.proposing.refusal = refusal.map(|reason| (applied, reason));
        };
        peers.ask(leader.node, false, Request::Merges(applied).encode(), Box::new(hear));
    }

    /// Whether a follower that has applied this far may expect more merges from this leader.
    pub(crate) fn are_coming_for(&self, applied: u64) -> Result<bool> {
        let is_settled = |segment: &SegmentView| match segment {
            SegmentView::Sealed(sealed) => self.indexes.has_vector_indexes(sealed),
            SegmentView::Memory(memory) => !memory.is_frozen,
        };
        let is_apart = self.base.state.read().applied.index != applied;
        Ok(is_apart || !self.base.view().segments.iter().all(is_settled) || self.are_due()?)
    }

    /// Whether a follower may expect more merges. Its own plan can differ from the leader's, which
    /// has the last word.
    pub(super) fn expects_merges(&self) -> Result<bool> {
        let applied = self.base.state.read().applied.index;
        let refusal = self.queue.lock().proposing.refusal.clone();
        match refusal.filter(|(at, _)| *at == applied) {
            Some((_, Some(reason))) => Err(Error::exhausted(format!("on the leader, {reason}"))),
            Some((_, None)) => Ok(false),
            // A step that the log brought meanwhile hides its inputs from the plan.
            None => Ok(self.sees_merge() || !self.queue.lock().planned.is_empty()),
        }
    }

    /// Whether merges are queued or run.
    pub(crate) fn are_planned(&self) -> bool {
        !self.queue.lock().planned.is_empty()
    }

    /// Whether a merge would pay off if writes stopped, with or without room for it.
    pub fn sees_merge(&self) -> bool {
        let figures = self.figures(Deletions::All);
        self.choose_merge(&figures, self.segment_target(), Writes::Quiet).is_some()
            || self.sees_tenant()
    }

    /// Notes that the entry after `before` is no write, so that it does not end a quiet time.
    pub(crate) fn note_no_write(&self, before: u64, index: u64) {
        if let Some((last, _)) = self.queue.lock().last_write.as_mut().filter(|of| of.0 == before) {
            *last = index;
        }
    }
}
