//! Plans the merges that move segments to the store, or back from it.
//!
//! A near segment of a far shard is due at the age `pack_after`. It is due at once if the disk is
//! short, or if somebody waits for it. A far segment of a near shard is always due.

use super::{Deletions, Merges, Sources};
use crate::shard::RETRY_PAUSE;
use crate::shard::asking::Request;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_planner::{Merge, Writes, choose_move};
use vicinal_segment::{SealedView, SegmentView};
use vicinal_types::{Error, Result, SegmentId};

/// The pause after a failure doubles up to this. Each attempt may build a whole pack.
const REST_MAX: Duration = Duration::from_secs(60);

/// A segment whose pack is damaged takes part in no merge for so long.
const UNREADABLE_FOR: Duration = Duration::from_secs(600);

/// The disk is short unless it has room for the waiting segments so many times over.
const ROOM_TIMES: u64 = 4;

/// A hurry lasts so long. Whoever still waits then asks again.
const HURRY_FOR: Duration = Duration::from_secs(2);

/// The pause before a follower asks the leader to hurry again.
const ASKING_PAUSE: Duration = Duration::from_millis(200);

/// What the planning of moves remembers.
#[derive(Debug, Default)]
pub(super) struct Moving {
    /// When each misplaced segment was first seen so.
    seen: BTreeMap<SegmentId, Instant>,
    hurried_at: Option<Instant>,
    asked_at: Option<Instant>,
    /// The last failure in a row: its time, the pause after it, and the reason.
    failure: Option<(Instant, Duration, String)>,
    /// Why the leader's moves fail, by its last answer.
    leader_failure: Option<String>,
    unreadable: BTreeMap<SegmentId, Instant>,
    /// The update whose flush the next far merge waits for.
    awaited: Option<u64>,
    /// The name and the head of the pack that this replica has uploaded last.
    pub(super) uploaded: Option<(String, Bytes)>,
}

impl Moving {
    pub(super) fn is_resting(&self, now: Instant) -> bool {
        self.failure.as_ref().is_some_and(|(at, pause, _)| now < *at + *pause)
    }

    /// The cause and the rest of the pause, while merges rest.
    pub(super) fn failure_text(&self, now: Instant) -> Option<String> {
        let (at, pause, reason) = self.failure.as_ref().filter(|_| self.is_resting(now))?;
        let seconds = (*at + *pause).saturating_duration_since(now).as_millis().div_ceil(1_000);
        Some(format!("a merge has failed, and is tried again in {seconds} s: {reason}"))
    }

    /// Notes how a merge has ended.
    pub(super) fn note_end(&mut self, error: Option<&Error>, now: Instant) {
        let pause =
            self.failure.take().map_or(RETRY_PAUSE, |(_, pause, _)| REST_MAX.min(2 * pause));
        self.failure = error.map(|error| (now, pause, error.to_string()));
    }

    /// The head of a pack, if this replica has just made it.
    pub(super) fn own_head(&mut self, name: &str) -> Option<Bytes> {
        self.uploaded.take_if(|(own, _)| own == name).map(|(_, head)| head)
    }
}

impl Merges {
    /// Whether a segment is in the other tier than it should be.
    pub fn has_tier_work(&self) -> bool {
        !self.misplaced().is_empty()
    }

    /// Forgets an earlier failure, so that moves are tried at once and any later failure is new.
    pub fn forget_move_failure(&self) {
        let mut queue = self.queue.lock();
        if queue.moving.failure.take().is_some() {
            queue.failed_at = None;
        }
        queue.moving.leader_failure = None;
        queue.moving.unreadable.clear();
    }

    /// Forgets a failure from before anybody waited. A follower that begins to wait then gets a new
    /// attempt, as a caller on the leader does.
    pub(crate) fn forget_unawaited_failure(&self) {
        let hurried_at = self.queue.lock().moving.hurried_at;
        if hurried_at.is_none_or(|at| self.base.clock.now() >= at + HURRY_FOR) {
            self.forget_move_failure();
        }
    }

    /// Makes all moves due. Call it again and again until the segments are in their tier.
    ///
    /// # Errors
    /// `Unavailable` if a move has failed, `Exhausted` if none has room.
    pub fn hurry_moves(self: &Arc<Self>) -> Result<()> {
        if !self.has_tier_work() {
            return Ok(());
        }
        let mut queue = self.queue.lock();
        let moving = &mut queue.moving;
        moving.hurried_at = Some(self.base.clock.now());
        let failure = moving.failure.as_ref().map(|(.., reason)| reason.clone());
        let failure = failure.map(|reason| {
            format!("a segment could not move to its tier, and is tried again: {reason}")
        });
        if let Some(reason) = failure.or_else(|| moving.leader_failure.take()) {
            return Err(Error::unavailable(reason));
        }
        let is_idle = queue.planned.is_empty();
        drop(queue);
        if self.base.peers().is_some() && !self.base.decides_layout() {
            self.ask_for_moves();
            return Ok(());
        }
        self.request_moves();
        let due = self.due_moves();
        match (due.first(), self.base.background.upgrade()) {
            (Some(first), Some(background)) if is_idle && self.next_move().is_none() => background
                .check_job(
                    &format!("moving segment {first}"),
                    self.merge_cost(
                        Sources { segments: &[*first], tenant: None },
                        Deletions::Durable,
                    ),
                ),
            (Some(_) | None, _) => Ok(()),
        }
    }

    /// Queues or proposes the moves that are due.
    pub(crate) fn request_moves(self: &Arc<Self>) {
        if self.due_moves().is_empty() || !self.may_plan() {
            return;
        }
        let Some(background) = self.base.background.upgrade() else { return };
        if self.base.peers().is_none() {
            while self.next_move().is_some_and(|merge| self.queue_merge(&background, merge)) {}
        } else if self.base.decides_layout() && self.propose_merge(&|| self.next_move(), false) {
            // The files must hold the last fence first.
            if !self.base.has_frozen() && !self.has_durable_fence() {
                self.base.freeze();
            }
        }
    }

    /// Whether a far merge must wait for a flush, which is then asked for. A replay would otherwise
    /// need the store for an update that carries no values. Later updates do not prolong the wait.
    pub(super) fn awaits_updates(&self) -> bool {
        let (last, durable) = {
            let state = self.base.state.read();
            (state.last_uncarried, state.durable)
        };
        let awaited = *self.queue.lock().moving.awaited.get_or_insert(last);
        // The merge may be what makes room for the flush.
        if awaited <= durable || self.files.flush_failure().is_some() {
            self.queue.lock().moving.awaited = None;
            return false;
        }
        self.base.freeze_if(|state| {
            let mut frozen = state.memory.iter().filter_map(|of| of.frozen_at);
            state.durable < awaited && frozen.all(|at| at.index < awaited)
        });
        true
    }

    fn next_move(&self) -> Option<Merge> {
        let (due, deletions) = (self.due_moves(), Deletions::Durable);
        // A large tenant would otherwise be uploaded twice.
        self.next_tenant(&|of| due.contains(&of.file.id), deletions, Writes::Going).or_else(|| {
            self.fitting_merge(self.figures_of(&due, deletions, false), deletions, &choose_move)
        })
    }

    /// The misplaced segments that should move now, and are in no merge.
    pub(super) fn due_moves(&self) -> Vec<SegmentId> {
        let (misplaced, now) = (self.misplaced(), self.base.clock.now());
        let mut queue = self.queue.lock();
        queue.moving.seen.retain(|id, _| misplaced.iter().any(|of| of.file.id == *id));
        let Some(background) = self.base.background.upgrade().filter(|_| !misplaced.is_empty())
        else {
            return Vec::new();
        };
        let (room, bytes) =
            (background.disk_room(), misplaced.iter().map(SealedView::file_bytes).sum::<u64>());
        let is_short = !room.write_delay().is_zero() || !room.has_room(ROOM_TIMES * bytes, 0);
        let is_hurried = is_short || queue.moving.hurried_at.is_some_and(|at| now < at + HURRY_FOR);
        let age = background.tiers().options().pack_after;
        let mut is_due = |of: &SealedView| {
            let seen = *queue.moving.seen.entry(of.file.id).or_insert(now);
            is_hurried || of.file.rows.far.is_some() || now.saturating_duration_since(seen) >= age
        };
        let due: Vec<_> = misplaced.iter().filter(|of| is_due(of)).collect();
        drop(queue);
        let free =
            due.into_iter().filter(|of| self.is_readable(of) && !self.is_merging(of.file.id));
        free.map(|of| of.file.id).collect()
    }

    fn misplaced(&self) -> Vec<SealedView> {
        let view = self.base.view();
        let sealed = view.segments.iter().filter_map(|segment| match segment {
            SegmentView::Sealed(sealed) => self.base.is_misplaced(sealed).then(|| sealed.clone()),
            SegmentView::Memory(_) => None,
        });
        sealed.collect()
    }

    /// Whether a merge can read all values of a segment, as far as is known.
    pub(super) fn is_readable(&self, sealed: &SealedView) -> bool {
        if sealed.file.rows.far.is_none() || sealed.live_count() == 0 {
            return true;
        }
        let noted = self.queue.lock().moving.unreadable.get(&sealed.file.id).copied();
        self.base.tiers().is_some()
            && noted.is_none_or(|at| self.base.clock.now() >= at + UNREADABLE_FOR)
    }

    pub(super) fn note_unreadable(&self, segment: SegmentId) {
        self.queue.lock().moving.unreadable.insert(segment, self.base.clock.now());
    }

    fn ask_for_moves(self: &Arc<Self>) {
        let Some((peers, leader)) = self.base.peers().and_then(|of| Some((of, of.leader()?)))
        else {
            return;
        };
        let (now, mut queue) = (self.base.clock.now(), self.queue.lock());
        if queue.moving.asked_at.is_some_and(|at| now < at + ASKING_PAUSE) {
            return;
        }
        queue.moving.asked_at = Some(now);
        drop(queue);
        let this = Arc::downgrade(self);
        let hear = move |answer: Result<Bytes>| {
            // A leader that has changed or does not answer is asked again.
            let reason = answer.ok().filter(|reason| !reason.is_empty());
            let failure =
                reason.map(|reason| format!("on the leader, {}", String::from_utf8_lossy(&reason)));
            this.upgrade().inspect(|this| this.queue.lock().moving.leader_failure = failure);
        };
        peers.ask(leader.node, false, Request::Moves.encode(), Box::new(hear));
    }
}
