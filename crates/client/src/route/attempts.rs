//! One request on its way through the nodes.
//!
//! It goes to the next node if the first one fails, seems to hang, or is slow with a search. An
//! earlier attempt goes on meanwhile, and the first answer counts. A write has the same request id
//! in all attempts, so it is applied once.

use super::node::{Node, UnderWay};
use super::nodes::{Nodes, ROUTE_AGE_MAX};
use super::target::{Routed, Target, Work, has_replica};
use crate::error::Error;
use crate::failed::Failed;
use crate::link::Link;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use tokio::time::{Instant, timeout};
use tonic::{Code, Status};

/// How often a request that waits looks after its node and its route.
const WATCH_PAUSE: Duration = Duration::from_millis(200);

/// The attempts of one round. No node is asked twice in a round.
pub(crate) struct Attempts<'a> {
    nodes: &'a Arc<Nodes>,
    target: Option<&'a Target>,
    /// Whether the request may be sent again after a failure.
    may_repeat: bool,
    start: Instant,
    /// The time after which the search is hedged, until that has been decided.
    hedge_after: Option<Duration>,
    tried: Vec<Arc<Node>>,
    open: Vec<Attempt>,
    failure: Option<Failed>,
}

struct Attempt {
    node: UnderWay,
    /// It was the leader, or had all shards, when it was chosen.
    was_best: bool,
}

/// The next thing to do in a round.
enum Step {
    Send(Arc<Node>),
    Wait,
    Fail(Failed),
}

impl<'a> Attempts<'a> {
    pub(crate) fn new(nodes: &'a Arc<Nodes>, target: Option<&'a Target>, may_repeat: bool) -> Self {
        let hedge_after = hedged(target).and_then(|routed| routed.state().times.slow_after());
        let (start, tried, open) = (Instant::now(), Vec::new(), Vec::new());
        Self { nodes, target, may_repeat, start, hedge_after, tried, open, failure: None }
    }

    /// Runs the round until a node answers, or until none is left that might.
    pub(crate) async fn run<A, F>(mut self, mut send: impl FnMut(Link) -> F) -> Result<A, Failed>
    where
        F: Future<Output = Result<A, Status>>,
    {
        // In the order of `self.open`.
        let mut calls: Vec<Pin<Box<F>>> = Vec::new();
        let mut step = self.begin();
        loop {
            match step {
                Step::Send(node) => {
                    calls.push(Box::pin(send(node.link.clone())));
                    self.note_sent(node);
                }
                Step::Wait => {}
                Step::Fail(failure) => return Err(failure),
            }
            let first_to_end = std::future::poll_fn(|context| {
                for (at, call) in calls.iter_mut().enumerate() {
                    if let Poll::Ready(outcome) = call.as_mut().poll(context) {
                        return Poll::Ready((at, outcome));
                    }
                }
                Poll::Pending
            });
            step = match timeout(self.patience(), first_to_end).await {
                Ok((at, Ok(answer))) => {
                    self.note_answer(at);
                    return Ok(answer);
                }
                Ok((at, Err(status))) => {
                    drop(calls.remove(at));
                    self.after_failure(at, &status)
                }
                Err(_) => self.after_silence(),
            };
        }
    }

    fn routed(&self) -> Option<&'a Arc<Routed>> {
        self.target.map(|target| &target.routed)
    }

    fn begin(&self) -> Step {
        self.nodes.survey(self.routed(), ROUTE_AGE_MAX);
        if let Err(error) = self.nodes.check_one_cluster() {
            return Step::Fail(error.into());
        }
        let node = self.untried(Node::is_up).or_else(|| self.untried(|_| true));
        let none_is_left = || {
            let reason = "no address leads to this client's cluster any more; check the addresses, and connect again";
            Step::Fail(Error::Invalid(reason.to_owned()).into())
        };
        node.map_or_else(none_is_left, Step::Send)
    }

    fn untried(&self, suits: impl Fn(&Node) -> bool) -> Option<Arc<Node>> {
        let mut nodes = self.nodes.usable();
        let is_tried = |node: &Arc<Node>| {
            let is_same = |tried: &Arc<Node>| {
                Arc::ptr_eq(tried, node)
                    || tried.is_up() && tried.id().is_some_and(|id| node.id() == Some(id))
            };
            self.tried.iter().any(is_same)
        };
        nodes.retain(|node| suits(node) && !is_tried(node));
        Nodes::choose(nodes, self.target)
    }

    fn patience(&self) -> Duration {
        let left = |after: Duration| after.saturating_sub(self.start.elapsed());
        self.hedge_after.map_or(WATCH_PAUSE, left).min(WATCH_PAUSE)
    }

    fn note_sent(&mut self, node: Arc<Node>) {
        self.tried.push(Arc::clone(&node));
        self.open.push(Attempt { was_best: self.is_best(&node), node: UnderWay::new(node) });
    }

    fn note_answer(&self, at: usize) {
        self.open[at].node.0.note_request(true);
        if let Some(routed) = hedged(self.target) {
            let mut state = routed.state();
            let of_cluster = state.route.as_ref().map_or(0, |route| route.hedge_percent);
            let percent = self.nodes.routing.hedge_percent.unwrap_or(of_cluster);
            state.hedges.earn(percent);
            state.times.note(self.start.elapsed());
        }
    }

    fn after_failure(&mut self, at: usize, status: &Status) -> Step {
        let node = Arc::clone(&self.open.remove(at).node.0);
        self.nodes.note_headers(&node, status.metadata());
        let failure = Failed::new(status, &node.address);
        let is_unreachable = matches!(failure.error, Error::Unreachable { .. });
        if is_unreachable {
            node.note_request(false);
        }
        let code = failure.error.code();
        // These say something about one node. Any other refusal would come from all of them.
        let is_local = [Code::Unavailable, Code::DeadlineExceeded, Code::ResourceExhausted];
        if !is_local.contains(&code) || self.open.is_empty() && code != Code::Unavailable {
            return Step::Fail(failure);
        }
        // A node's own words say more than a broken connection.
        if !is_unreachable || self.failure.is_none() {
            self.failure = Some(failure);
        }
        self.nodes.survey(self.routed(), WATCH_PAUSE / 2);
        self.pass_on()
    }

    fn after_silence(&mut self) -> Step {
        if self.hedge_after.take_if(|after| self.start.elapsed() >= *after).is_some() {
            let is_replica = |node: &Node| node.is_up() && self.is_best(node);
            let is_paid = |_: &Arc<Node>| self.routed().is_some_and(|of| of.state().hedges.spend());
            return self.untried(is_replica).filter(is_paid).map_or(Step::Wait, Step::Send);
        }
        for attempt in &self.open {
            self.nodes.question(&attempt.node.0, self.routed());
        }
        self.nodes.survey(self.routed(), WATCH_PAUSE / 2);
        self.pass_on()
    }

    /// Tries another node, unless an open attempt may still succeed.
    fn pass_on(&mut self) -> Step {
        if self.open.iter().any(|attempt| !self.may_repeat || !self.is_hopeless(attempt)) {
            return Step::Wait;
        }
        // Nodes that count as down are tried last, and never beside an open attempt.
        let last_resort = || self.untried(|_| self.open.is_empty() && !self.has_live_node());
        let next = self.untried(Node::is_up).or_else(last_resort).filter(|_| self.may_repeat);
        match (next, self.failure.take()) {
            (Some(node), failure) => {
                self.failure = failure;
                Step::Send(node)
            }
            (None, Some(failure)) => Step::Fail(failure),
            (None, None) => Step::Wait,
        }
    }

    fn has_live_node(&self) -> bool {
        self.nodes.usable().iter().any(|node| node.is_up())
    }

    fn is_best(&self, node: &Node) -> bool {
        self.target.zip(node.id()).is_some_and(|(Target { routed, work }, id)| {
            routed.route().is_some_and(|route| work.best_nodes(&route).contains(&id))
        })
    }

    /// Says whether the node is silent, has lost its place, or is dead in the eyes of the others.
    /// A request without a route has only the node's own word that it is cut off. That counts while
    /// there is a better node to ask, since some requests need no majority.
    fn is_hopeless(&self, attempt: &Attempt) -> bool {
        let node = &attempt.node.0;
        let route = self.routed().and_then(|routed| routed.route());
        let is_given_up = route.zip(node.id()).is_some_and(|(route, id)| {
            route.nodes.iter().any(|of| of.node_id == id) && !has_replica(&route, id)
        });
        let is_better = |other: &Node| other.is_up() && !other.is_cut_off();
        let is_cut_off = node.is_cut_off() && self.untried(is_better).is_some();
        !node.is_up() || is_given_up || is_cut_off || attempt.was_best && !self.is_best(node)
    }
}

/// The collection of a search that the client hedges.
fn hedged(target: Option<&Target>) -> Option<&Arc<Routed>> {
    let Target { routed, work } = target?;
    matches!(work, Work::Read { is_placed: true, is_hedged: true, .. }).then_some(routed)
}
