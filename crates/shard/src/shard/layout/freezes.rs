//! Freezes of a replicated shard. Any replica may want one, and the leader proposes it.

use super::Decision;
use crate::shard::Shard;
use crate::shard::asking::Request;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use vicinal_types::{Error, Result, SegmentId};

/// The least pause before a wish is repeated. A commit usually takes far less.
const REPEAT_PAUSE: Duration = Duration::from_millis(200);

/// A caller hears of a freeze that has not come within this time. That is several elections.
const PATIENCE: Duration = Duration::from_secs(15);

/// A freeze that is wanted and not applied yet.
#[derive(Debug)]
pub(super) struct Wish {
    segment: SegmentId,
    since: Instant,
    sent_at: Option<Instant>,
    /// Whether the proposal or the request waits for its answer.
    is_under_way: Arc<AtomicBool>,
}

impl Shard {
    /// Whether a freeze waits for the log. That never happens in a shard that is not replicated.
    ///
    /// # Errors
    /// `Unavailable` if it has waited for long. It is still wanted then.
    pub fn is_freezing(&self) -> Result<bool> {
        let growing = self.first_growing();
        let wish = self.keeping.freeze.lock();
        let Some(wish) = wish.as_ref().filter(|wish| wish.segment >= growing) else {
            return Ok(false);
        };
        let waited = self.clock.now().saturating_duration_since(wish.since);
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

    /// Takes over a follower's wish.
    pub(crate) fn freeze_for_follower(&self, segment: SegmentId) -> Result<()> {
        self.check_leads().map(|()| self.want_freeze(segment))
    }

    /// Wants a segment to be frozen, until it is.
    pub(crate) fn want_freeze(&self, segment: SegmentId) {
        let mut wish = self.keeping.freeze.lock();
        if wish.as_ref().is_none_or(|wish| wish.segment < segment) {
            let (since, is_under_way) = (self.clock.now(), Arc::default());
            *wish = Some(Wish { segment, since, sent_at: None, is_under_way });
        }
        drop(wish);
        self.repeat_freeze();
    }

    /// Proposes the freeze that is wanted, or asks the leader to. A failure is not looked at, since
    /// the wish stays until the freeze is applied.
    pub(super) fn repeat_freeze(&self) {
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
        let mut wish = self.keeping.freeze.lock();
        wish.take_if(|wish| wish.segment < growing);
        let wish = wish.as_mut()?;
        let is_early = wish.sent_at.is_some_and(|at| now < at + REPEAT_PAUSE);
        if is_early || wish.is_under_way.swap(true, Ordering::AcqRel) {
            return None;
        }
        wish.sent_at = Some(now);
        Some((wish.segment, Arc::clone(&wish.is_under_way)))
    }
}
