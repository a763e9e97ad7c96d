//! Freezes of the growing segment. In a replicated shard any replica may want one, and the leader
//! proposes it.

use super::Base;
use super::Decision;
use crate::shard::asking::Request;
use crate::shard::write::State;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use vicinal_storage::LogPosition;
use vicinal_types::{Error, Result, SegmentId};

/// The least pause before a request for a freeze is repeated. A commit usually takes far less.
const REPEAT_PAUSE: Duration = Duration::from_millis(200);

/// A caller hears of a freeze that has not come within this time. That is several elections.
const PATIENCE: Duration = Duration::from_secs(15);

/// A freeze that is wanted and not applied yet.
#[derive(Debug)]
pub(super) struct WantedFreeze {
    segment: SegmentId,
    since: Instant,
    sent_at: Option<Instant>,
    /// Whether the proposal or the request waits for its answer.
    is_under_way: Arc<AtomicBool>,
}

impl Base {
    /// Whether a freeze waits for the log. That never happens in a shard that is not replicated.
    ///
    /// # Errors
    /// `Unavailable` if it has waited for long. It is still wanted then.
    pub(crate) fn is_freezing(&self) -> Result<bool> {
        let growing = self.first_growing();
        let wanted = self.wanted_freeze.lock();
        let Some(wanted) = wanted.as_ref().filter(|wanted| wanted.segment >= growing) else {
            return Ok(false);
        };
        let waited = self.clock.now().saturating_duration_since(wanted.since);
        if waited < PATIENCE {
            return Ok(true);
        }
        let (group, seconds) = (self.group, waited.as_secs());
        Err(Error::unavailable(format!(
            "shard {group} has waited {seconds} s for its leader to seal a segment; `vicinal cluster status` shows whether it has a majority"
        )))
    }

    /// The number of the first growing segment. It rises with every freeze.
    fn first_growing(&self) -> SegmentId {
        let view = self.view.load();
        view.growing().map(|of| of.id).min().expect("there is always a growing segment")
    }

    /// Wants a freeze if this replica leads and the growing segments have reached their limits.
    pub(crate) fn freeze_if_full(&self) {
        if self.peers().is_none() {
            return;
        }
        let limits = self.settings().segments;
        let state = self.state.read();
        let full = state.is_full(limits).then(|| state.first_growing());
        drop(state);
        if let Some(segment) = full.filter(|_| self.decides_layout()) {
            self.want_freeze(segment);
        }
    }

    /// Takes over a follower's request for a freeze.
    pub(crate) fn freeze_for_follower(&self, segment: SegmentId) -> Result<()> {
        self.check_leads().map(|()| self.want_freeze(segment))
    }

    /// Wants a segment to be frozen, until it is.
    pub(crate) fn want_freeze(&self, segment: SegmentId) {
        let mut wanted = self.wanted_freeze.lock();
        if wanted.as_ref().is_none_or(|wanted| wanted.segment < segment) {
            let (since, is_under_way) = (self.clock.now(), Arc::default());
            *wanted = Some(WantedFreeze { segment, since, sent_at: None, is_under_way });
        }
        drop(wanted);
        self.repeat_freeze();
    }

    /// Proposes the freeze that is wanted, or asks the leader to. A failure is not looked at, since
    /// the freeze stays wanted until it is applied.
    pub(crate) fn repeat_freeze(&self) {
        let Some(peers) = self.peers() else { return };
        let Some(leader) = peers.leader() else { return };
        let Some((segment, is_under_way)) = self.due_freeze() else { return };
        let done = move || is_under_way.store(false, Ordering::Release);
        if leader.replica == peers.own() {
            self.propose_layout(&Decision::Freeze { segment }, Box::new(move |_| done()));
        } else {
            peers.ask(
                leader.node,
                false,
                Request::Freeze(segment).encode(),
                Box::new(move |_| done()),
            );
        }
    }

    fn due_freeze(&self) -> Option<(SegmentId, Arc<AtomicBool>)> {
        let (growing, now) = (self.first_growing(), self.clock.now());
        let mut wanted = self.wanted_freeze.lock();
        wanted.take_if(|wanted| wanted.segment < growing);
        let wanted = wanted.as_mut()?;
        let is_early = wanted.sent_at.is_some_and(|at| now < at + REPEAT_PAUSE);
        if is_early || wanted.is_under_way.swap(true, Ordering::AcqRel) {
            return None;
        }
        wanted.sent_at = Some(now);
        Some((wanted.segment, Arc::clone(&wanted.is_under_way)))
    }

    /// Freezes the growing segment, whatever its size. A replicated shard only asks its log to, see
    /// [`is_freezing`](Self::is_freezing).
    pub(crate) fn freeze(&self) {
        self.freeze_if(|state| state.first_change.is_some());
    }

    /// Freezes if the state says so. Returns the applied position, which the freeze will cover.
    pub(crate) fn freeze_if(&self, is_due: impl Fn(&State) -> bool) -> Option<LogPosition> {
        let mut state = self.state.write();
        let applied = is_due(&state).then_some(state.applied)?;
        if self.peers().is_none() {
            state.freeze();
            self.publish(&mut state);
        } else {
            let segment = state.first_growing();
            drop(state);
            self.want_freeze(segment);
        }
        Some(applied)
    }
}
