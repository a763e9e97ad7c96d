//! Finds out in one round trip that this node's catalogue is up to date.
//!
//! Every write asks for this, so it must cost less than a read index, which waits for the syncs of
//! several logs. A committed entry is in the logs of a majority of the voters. So if the logs of a
//! majority end at or before the entry that this node has applied, nothing later is committed. That
//! needs no leader and no clock. In any other case the leader is asked.

use super::Cluster;
use crate::peers::format::{Call, from_json};
use bytes::Bytes;
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_cluster::{Freshness, GroupStatus};
use vicinal_shard::Reply;
use vicinal_types::{Error, ErrorKind, GroupId, NodeId, Result};

/// The requests that wait for the voters' answers. None waits much longer than two calls.
#[derive(Default)]
pub(super) struct Poll {
    /// Rank: before a group's status and the board.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The number of the latest request.
    last: u64,
    /// Requests up to this number ask all voters. Later ones ask only as many as make a majority.
    overdue: u64,
    waiting: VecDeque<Request>,
    voters: BTreeMap<NodeId, Voter>,
}

struct Request {
    number: u64,
    deadline: Instant,
    done: Reply<()>,
}

/// One call to a voter is under way at a time. Requests that come meanwhile share the next one.
#[derive(Default)]
struct Voter {
    is_asked: bool,
    /// The last answer, and the latest request that had come before its call.
    answer: Option<(u64, Say)>,
}

/// A voter's part in the decision on one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Say {
    /// Its log ends at this index.
    End(u64),
    /// It does not know the call.
    Unable,
    Away,
    Awaited,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Decision {
    Fresh,
    AskLeader,
}

impl Cluster {
    /// Waits until this node's catalogue has every change that was acknowledged before the call.
    pub(crate) fn confirm_catalogue(self: &Arc<Self>, timeout: Duration, done: Reply<()>) {
        let deadline = self.clock.now() + timeout;
        self.poll_voters(|state| {
            state.last += 1;
            state.waiting.push_back(Request { number: state.last, deadline, done });
        });
    }

    /// Lets the waiting requests ask all voters, since one may hang. Call this every few tens of
    /// milliseconds.
    pub(super) fn widen_poll(self: &Arc<Self>) {
        if !self.poll.state.lock().waiting.is_empty() {
            self.poll_voters(|state| state.overdue = state.last);
        }
    }

    /// The last index in this node's log of the catalogue. The status has it before any
    /// acknowledgement leaves the node.
    pub(super) fn catalogue_end(&self) -> Result<u64> {
        let status = self.node.status(GroupId::CATALOGUE).filter(is_running);
        status.map(|status| status.last.max(status.applied)).ok_or_else(|| {
            Error::unavailable(format!("node {} does not run the catalogue", self.peers.own()))
        })
    }

    /// Makes a change, ends the requests that are decided, and makes the calls that others need.
    fn poll_voters(self: &Arc<Self>, change: impl FnOnce(&mut State)) {
        let mut state = self.poll.state.lock();
        change(&mut state);
        // Taken under the lock, so that it is later than every request that it decides.
        let status = self.node.status(GroupId::CATALOGUE).filter(is_level);
        let (applied, voters) =
            status.map(|status| (status.applied, status.members.voters)).unwrap_or_default();
        let (mut decided, mut unasked) = (Vec::new(), Vec::new());
        let say = |state: &State, node: NodeId, number: u64| match state
            .voters
            .get(&node)
            .and_then(|voter| voter.answer)
        {
            _ if node == self.peers.own() => Say::End(applied),
            Some((latest, say)) if latest >= number => say,
            _ if self.peers.board.is_alive(node) => Say::Awaited,
            Some(_) | None => Say::Away,
        };
        while let Some(number) = state.waiting.front().map(|request| request.number) {
            let says: Vec<_> = voters.iter().map(|it| say(&state, it.node, number)).collect();
            let Some(decision) = decide(applied, &says) else {
                unasked = state.choose(number, voters.iter().map(|it| it.node).zip(says).collect());
                break;
            };
            decided.extend(state.waiting.pop_front().map(|request| (request, decision)));
        }
        unasked.retain(|node| {
            !std::mem::replace(&mut state.voters.entry(*node).or_default().is_asked, true)
        });
        let latest = state.last;
        drop(state);
        unasked.into_iter().for_each(|node| self.ask_voter(node, latest));
        for (Request { deadline, done, .. }, decision) in decided {
            match decision {
                Decision::Fresh => done(Ok(())),
                Decision::AskLeader => {
                    let left = deadline.saturating_duration_since(self.clock.now());
                    self.await_fresh(vec![(GroupId::CATALOGUE, Freshness::Latest)], left, done);
                }
            }
        }
    }

    fn ask_voter(self: &Arc<Self>, node: NodeId, latest: u64) {
        let cluster = Arc::clone(self);
        let reply = move |answer: Result<Bytes>| {
            let say = match answer.and_then(|bytes| from_json(&bytes)) {
                Ok(end) => Say::End(end),
                Err(error) if error.kind() == ErrorKind::Invalid => Say::Unable,
                Err(_) => Say::Away,
            };
            let voter = Voter { is_asked: false, answer: Some((latest, say)) };
            cluster.poll_voters(|state| *state.voters.entry(node).or_default() = voter);
        };
        let timeout = self.setting(|options| options.election) / 2;
        self.peers.call(node, &Call::CatalogueEnd, timeout, Box::new(reply));
    }
}

impl State {
    /// The voters whose answers an undecided request needs. Those that answered last come first.
    fn choose(&self, number: u64, mut says: Vec<(NodeId, Say)>) -> Vec<NodeId> {
        let level = says.iter().filter(|(_, say)| matches!(say, Say::End(_))).count();
        let count = if number <= self.overdue { says.len() } else { says.len() / 2 + 1 - level };
        let last_end = |node: &NodeId| {
            let answer = self.voters.get(node).and_then(|voter| voter.answer);
            answer.filter(|(_, say)| matches!(say, Say::End(_))).map(|(latest, _)| latest)
        };
        says.retain(|(_, say)| *say == Say::Awaited);
        says.sort_by_key(|(node, _)| Reverse(last_end(node)));
        says.into_iter().take(count).map(|(node, _)| node).collect()
    }
}

fn is_running(status: &GroupStatus) -> bool {
    status.stopped.is_none() && !status.members.voters.is_empty()
}

/// Whether the replica has applied all that it knows of. The next entry is then committed by a
/// majority of its voters, also by a leader whose members are still the joint ones before them.
fn is_level(status: &GroupStatus) -> bool {
    let GroupStatus { members, applied, last, .. } = status;
    is_running(status) && !members.is_joint() && members.index.max(*last) <= *applied
}

/// None while answers are awaited that may settle it.
fn decide(applied: u64, says: &[Say]) -> Option<Decision> {
    let count = |is_it: &dyn Fn(Say) -> bool| says.iter().filter(|say| is_it(**say)).count();
    let level = count(&|say| matches!(say, Say::End(end) if end <= applied));
    let (awaited, away) = (count(&|say| say == Say::Awaited), count(&|say| say == Say::Away));
    if 2 * level > says.len() {
        return Some(Decision::Fresh);
    }
    // After one objection the others are not waited for, since one of them may hang.
    let has_objection = level + awaited + away < says.len();
    (has_objection || 2 * (level + awaited) <= says.len()).then_some(Decision::AskLeader)
}

#[cfg(test)]
mod tests {
    use super::Decision::{AskLeader, Fresh};
    use super::Say::{Awaited, Away, End, Unable};
    use super::{NodeId, State, Voter, decide};

    #[test]
    fn only_a_majority_without_later_entries_spares_the_leader() {
        let check = |says: &[_], expected| assert_eq!(decide(7, says), expected, "{says:?}");
        check(&[End(7)], Some(Fresh));
        check(&[End(7), End(5), Awaited], Some(Fresh));
        check(&[End(7), End(7), End(8)], Some(Fresh));
        check(&[End(7), Away, Awaited], None);
        check(&[End(7), End(7), Awaited, Awaited, Away], None);
        check(&[End(7), End(8), Awaited], Some(AskLeader));
        check(&[End(7), Unable, Awaited], Some(AskLeader));
        check(&[End(7), Away, Away], Some(AskLeader));
        check(&[], Some(AskLeader));
    }

    #[test]
    fn a_request_asks_no_more_voters_than_it_needs_until_it_is_overdue() {
        let mut state = State { overdue: 5, ..State::default() };
        state.voters.insert(NodeId(3), Voter { is_asked: false, answer: Some((4, End(7))) });
        let says = || (1..).map(NodeId).zip([End(7), Awaited, Awaited]).collect();
        assert_eq!(state.choose(6, says()), [NodeId(3)]);
        assert_eq!(state.choose(5, says()), [NodeId(3), NodeId(2)]);
    }
}
