//! One node, as far as the client knows it.

use super::balance::Load;
use super::belonging::{Claim, Voice};
use crate::link::Link;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// The time in which a node must answer a question about itself. Otherwise it counts as down.
pub(super) const QUESTION_TIMEOUT: Duration = Duration::from_millis(800);

/// The pause before a node is asked again. It doubles while the questions bring nothing.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// How long a node's predicted wait counts. A node that was busy once is then tried again.
const WAIT_LIFE: Duration = Duration::from_secs(1);

/// How long a node's word that it is cut off counts. A request that waits there asks again sooner.
const CUT_OFF_LIFE: Duration = Duration::from_secs(3);

/// After this many questions in vain, a node that no route names any more is forgotten.
const FAILURES_MAX: u32 = 5;

/// An address, and the state of the node behind it.
pub(super) struct Node {
    pub(super) address: String,
    pub(super) link: Link,
    /// The caller gave the address. Otherwise a route did.
    pub(super) is_given: bool,
    /// This lock guards all of the state, and is held for a few instructions.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    is_up: bool,
    /// Its number, from its own answer.
    id: Option<u64>,
    /// The cluster that it has named last.
    claim: Option<Claim>,
    under_way: u32,
    wait_us: Option<(u32, Instant)>,
    /// When it last said that it reaches no majority.
    cut_off_at: Option<Instant>,
    failures: u32,
    next_question: Option<Instant>,
}

/// Counts a request as under way until it is dropped.
pub(super) struct UnderWay(pub(super) Arc<Node>);

impl Node {
    /// A node counts as down until it has answered.
    pub(super) fn new(address: String, link: Link, is_given: bool) -> Arc<Self> {
        Arc::new(Self { address, link, is_given, state: Mutex::default() })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn is_up(&self) -> bool {
        self.state().is_up
    }

    pub(super) fn is_cut_off(&self) -> bool {
        self.state().cut_off_at.is_some_and(|at| at.elapsed() < CUT_OFF_LIFE)
    }

    pub(super) fn id(&self) -> Option<u64> {
        self.state().id
    }

    /// None until it has said which cluster it belongs to.
    pub(super) fn belongs_to(&self, cluster: &Claim) -> Option<bool> {
        self.state().claim.as_ref().map(|own| own.id == cluster.id)
    }

    /// Its word on its cluster, unless it has said none or is lost.
    pub(super) fn voice(&self) -> Option<Voice> {
        let claim = self.state().claim.clone();
        let (claim, address) = (claim.filter(|_| !self.is_lost())?, self.address.clone());
        Some(Voice { address, claim, is_given: self.is_given, is_up: self.is_up() })
    }

    /// A node of another cluster has another number too.
    pub(super) fn note_claim(&self, claim: Claim) {
        let mut state = self.state();
        if state.claim.as_ref().is_some_and(|before| before.id != claim.id) {
            state.id = None;
        }
        state.claim = Some(claim);
    }

    pub(super) fn is_lost(&self) -> bool {
        let state = self.state();
        !self.is_given && !state.is_up && state.failures >= FAILURES_MAX
    }

    pub(super) fn load(&self, now: Instant) -> Load {
        let state = self.state();
        let recent = state.wait_us.filter(|(_, at)| now < *at + WAIT_LIFE);
        let id = state.id.unwrap_or(0);
        Load { id, under_way: state.under_way, wait_us: recent.map(|(wait_us, _)| wait_us) }
    }

    /// Says whether the node may be asked about itself now. If so, the caller must ask it.
    pub(super) fn claim_question(&self, now: Instant) -> bool {
        let mut state = self.state();
        let is_due = state.next_question.is_none_or(|next| now >= next);
        if is_due {
            state.next_question = Some(now + QUESTION_TIMEOUT + PAUSE_MIN);
        }
        is_due
    }

    /// Notes that the node said who it is.
    pub(super) fn note_identity(&self, id: u64) {
        let mut state = self.state();
        (state.is_up, state.id, state.failures) = (true, Some(id), 0);
        state.next_question = Some(Instant::now() + PAUSE_MIN);
    }

    /// Notes the end of a question that did not tell who the node is.
    pub(super) fn note_question(&self, is_up: bool) {
        let mut state = self.state();
        let pause = PAUSE_MIN.saturating_mul(2_u32.saturating_pow(state.failures)).min(PAUSE_MAX);
        let is_known = is_up && state.id.is_some();
        state.failures = if is_known { 0 } else { state.failures.saturating_add(1) };
        (state.is_up, state.next_question) = (is_up, Some(Instant::now() + pause));
    }

    /// Notes whether a request has reached the node.
    pub(super) fn note_request(&self, is_up: bool) {
        self.state().is_up = is_up;
    }

    pub(super) fn note_cut_off(&self, is_cut_off: bool) {
        self.state().cut_off_at = is_cut_off.then(Instant::now);
    }

    pub(super) fn note_wait(&self, wait_us: u32) {
        self.state().wait_us = Some((wait_us, Instant::now()));
    }
}

impl UnderWay {
    pub(super) fn new(node: Arc<Node>) -> Self {
        node.state().under_way += 1;
        Self(node)
    }
}

impl Drop for UnderWay {
    fn drop(&mut self) {
        self.0.state().under_way -= 1;
    }
}
