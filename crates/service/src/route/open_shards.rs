//! Tracks which shards a read still needs, which replicas have failed, and when to give up.
//!
//! The replicas of a shard are tried in rounds. Times count from the start of the read.

use super::balance::Offer;
use std::collections::BTreeMap;
use std::time::Duration;
use vicinal_engine::ShardRoute;
use vicinal_types::{Error, ErrorFacts, ErrorKind, NodeId, ShardId};

/// The pause between two rounds. Without it, replicas that fail at once would be asked in a loop.
const PAUSE: Duration = Duration::from_millis(50);

/// In the first round a replica gets this part of the patience to become fresh, and in each
/// further round twice as much. So one stuck replica costs little, and slow ones get through.
const FIRST_WAIT_PART: u32 = 8;

/// A shard with a leader is only behind, so it is waited for this many times longer.
const LED_PATIENCES: u32 = 4;

/// The shards of one read.
pub(super) struct OpenShards {
    shards: BTreeMap<ShardId, Requirement>,
    limits: Limits,
}

#[derive(Clone, Copy)]
pub(super) struct Limits {
    /// How long a shard without a leader is waited for.
    pub(super) patience: Duration,
    /// Nothing is waited for after this, so that the error arrives before the deadline.
    pub(super) end: Option<Duration>,
    /// Whether a shard is given up as soon as none of its nodes can be reached.
    pub(super) partial_ok: bool,
}

/// Why a replica did not answer.
#[derive(Clone, Debug)]
pub(super) struct Failure {
    pub(super) setback: Setback,
    pub(super) kind: ErrorKind,
    pub(super) reason: String,
    pub(super) facts: ErrorFacts,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Setback {
    /// The node did not get the request, or its answer was lost.
    Unreached,
    /// The replica is not ready.
    Passing,
    /// The replica is damaged or overloaded, and is not asked again.
    Lasting,
}

#[derive(Default)]
struct Requirement {
    state: State,
    tried: Vec<(NodeId, Setback)>,
    rounds: u32,
    not_before: Duration,
    /// The most telling failure so far.
    failure: Option<Failure>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    Open,
    Asked,
    Missing,
}

/// Whether a shard has a leader that is alive.
pub(super) fn is_led(route: &ShardRoute) -> bool {
    route.leader.is_some_and(|leader| !route.away.contains(&leader))
}

impl Failure {
    pub(super) fn unreached(node: NodeId) -> Self {
        let reason = format!("node {node} does not answer");
        Self {
            setback: Setback::Unreached,
            kind: ErrorKind::Unavailable,
            reason,
            facts: ErrorFacts::default(),
        }
    }

    /// Sorts a replica's error.
    ///
    /// # Errors
    /// The error itself, if every replica would give it.
    pub(super) fn of(node: NodeId, error: Error) -> Result<Self, Error> {
        let earliest_micros = error.earliest_micros();
        let setback = match error.kind() {
            ErrorKind::Unavailable => Setback::Passing,
            // Another replica may have a longer past.
            ErrorKind::Invalid if earliest_micros.is_some() => Setback::Lasting,
            ErrorKind::Corrupt | ErrorKind::Internal | ErrorKind::Deadline => Setback::Lasting,
            ErrorKind::Exhausted if error.retry_hint().is_some() => Setback::Lasting,
            ErrorKind::Exhausted
            | ErrorKind::Invalid
            | ErrorKind::NotFound
            | ErrorKind::AlreadyExists
            | ErrorKind::Conflict
            | ErrorKind::Cancelled
            | ErrorKind::Unauthenticated
            | ErrorKind::Denied => return Err(error),
        };
        let reason = format!("node {node} says: {}", error.message());
        Ok(Self { setback, kind: error.kind(), reason, facts: error.facts() })
    }
}

impl Limits {
    /// Whether replicas that were not tried in this round are left out as well.
    fn is_over(self, route: &ShardRoute, now: Duration) -> bool {
        self.end.is_some_and(|end| now >= end) || now >= self.patience && !is_led(route)
    }
}

impl OpenShards {
    pub(super) fn new(shards: impl Iterator<Item = ShardId>, limits: Limits) -> Self {
        Self { shards: shards.map(|shard| (shard, Requirement::default())).collect(), limits }
    }

    pub(super) fn len(&self) -> usize {
        self.shards.len()
    }

    pub(super) fn is_open(&self) -> bool {
        self.shards.values().any(|need| need.state == State::Open)
    }

    /// The shards that were given up.
    pub(super) fn missing(&self) -> impl Iterator<Item = (ShardId, Option<&Failure>)> {
        let missing = self.shards.iter().filter(|(_, need)| need.state == State::Missing);
        missing.map(|(shard, need)| (*shard, need.failure.as_ref()))
    }

    /// Returns the shards to ask for now, and gives up the hopeless ones.
    pub(super) fn due(&mut self, routes: &[ShardRoute], now: Duration) -> Vec<Offer> {
        let routes: BTreeMap<_, _> = routes.iter().map(|route| (route.shard, route)).collect();
        let mut offers = Vec::new();
        for (shard, need) in &mut self.shards {
            if need.state != State::Open || need.not_before > now {
                continue;
            }
            let Some(route) = routes.get(shard) else {
                need.state = State::Missing;
                continue;
            };
            let nodes = need.untried(route);
            let is_late = need.failure.is_some() && self.limits.is_over(route, now);
            if !nodes.is_empty() && !is_late {
                offers.push((*shard, nodes));
            } else if is_late || need.is_hopeless(route, self.limits, now) {
                need.state = State::Missing;
            } else {
                need.tried.retain(|(_, setback)| *setback == Setback::Lasting);
                need.rounds += u32::from(need.failure.is_some());
                need.not_before = now + PAUSE;
            }
        }
        offers
    }

    /// Marks shards as asked for, and returns how long their replicas may take to become fresh.
    pub(super) fn ask(&mut self, shards: &[ShardId], now: Duration) -> Duration {
        let mut rounds = 0;
        self.each(shards, |need| {
            need.state = State::Asked;
            rounds = rounds.max(need.rounds);
        });
        let Limits { patience, end, .. } = self.limits;
        let first = patience / FIRST_WAIT_PART;
        let wait = first.saturating_mul(2_u32.saturating_pow(rounds)).min(patience);
        // A wait that reaches far beyond the patience would delay the refusal.
        let wait = patience.checked_sub(now).map_or(wait, |left| wait.min(left.max(first)));
        end.map_or(wait, |end| wait.min(end.saturating_sub(now)))
    }

    /// Notes that a node failed for these shards.
    pub(super) fn fail(&mut self, node: NodeId, shards: &[ShardId], failure: &Failure) {
        self.each(shards, |need| {
            need.tried.push((node, failure.setback));
            if need.failure.is_none() || failure.setback != Setback::Unreached {
                need.failure = Some(failure.clone());
            }
        });
    }

    /// Lets shards be asked for again.
    pub(super) fn reopen(&mut self, shards: &[ShardId]) {
        self.each(shards, |need| need.state = State::Open);
    }

    /// Lets all shards that answered be asked for again.
    pub(super) fn reopen_all(&mut self) {
        let asked = self.shards.values_mut().filter(|need| need.state == State::Asked);
        asked.for_each(|need| need.state = State::Open);
    }

    /// Gives up the open shards.
    pub(super) fn give_up(&mut self) {
        let open = self.shards.values_mut().filter(|need| need.state == State::Open);
        open.for_each(|need| need.state = State::Missing);
    }

    /// Whether a node has failed for one of the shards in this round.
    pub(super) fn has_failed(&self, node: NodeId, shards: &[ShardId]) -> bool {
        let mut open = shards.iter().filter_map(|shard| self.shards.get(shard));
        open.any(|need| need.setback(node).is_some())
    }

    fn each(&mut self, shards: &[ShardId], mut change: impl FnMut(&mut Requirement)) {
        for shard in shards {
            change(self.shards.get_mut(shard).expect("only needed shards are asked for"));
        }
    }
}

impl Requirement {
    fn setback(&self, node: NodeId) -> Option<Setback> {
        self.tried.iter().find(|(tried, _)| *tried == node).map(|(_, setback)| *setback)
    }

    fn untried(&self, route: &ShardRoute) -> Vec<NodeId> {
        route.nodes.iter().copied().filter(|node| self.setback(*node).is_none()).collect()
    }

    /// Decides at the end of a round.
    fn is_hopeless(&self, route: &ShardRoute, limits: Limits, now: Duration) -> bool {
        let has = |setback| route.nodes.iter().any(|node| self.setback(*node) == Some(setback));
        let may_catch_up = has(Setback::Passing);
        // A new collection has no node that can answer, and none that is away.
        let is_new = route.nodes.is_empty() && route.away.is_empty();
        if !may_catch_up && !is_new && (limits.partial_ok || has(Setback::Lasting)) {
            return true;
        }
        let wait = match limits.end {
            Some(end) if may_catch_up && is_led(route) => end,
            None if may_catch_up && is_led(route) => limits.patience * LED_PATIENCES,
            end => limits.patience.min(end.unwrap_or(Duration::MAX)),
        };
        now >= wait
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{GroupId, SlotRange};

    const LIMITS: Limits =
        Limits { patience: Duration::from_millis(2_400), end: None, partial_ok: false };

    /// Lets every attempt at a shard on two nodes fail. Returns the milliseconds until it is given
    /// up, and the number of attempts.
    fn given_up(limits: Limits, leader: Option<NodeId>, setback: Setback) -> (u128, usize) {
        let (shard, nodes) = (GroupId(1), vec![NodeId(1), NodeId(2)]);
        let (slots, away) = (SlotRange::ALL, vec![NodeId(3)]);
        let routes = [ShardRoute { split_at: 0, shard, slots, leader, nodes, away, rows: None }];
        let mut open = OpenShards::new([shard].into_iter(), limits);
        let (mut now, mut attempts) = (Duration::ZERO, 0);
        loop {
            match open.due(&routes, now).pop() {
                Some((_, nodes)) => {
                    let wait = open.ask(&[shard], now);
                    now += if setback == Setback::Passing { wait } else { Duration::ZERO };
                    attempts += 1;
                    let failure = Failure { setback, ..Failure::unreached(nodes[0]) };
                    open.fail(nodes[0], &[shard], &failure);
                    open.reopen(&[shard]);
                }
                None if open.missing().count() == 1 => return (now.as_millis(), attempts),
                None => now += PAUSE,
            }
        }
    }

    #[test]
    fn a_shard_is_waited_for_as_long_as_there_is_hope() {
        let check = |limits, leader: Option<u64>, setback, ms: std::ops::RangeInclusive<u128>| {
            let (took, attempts) = given_up(limits, leader.map(NodeId), setback);
            assert!(ms.contains(&took) && attempts < 100, "{took} ms, {attempts} attempts");
        };
        let partial = Limits { partial_ok: true, ..LIMITS };
        let hurried = Limits { end: Some(Duration::from_millis(400)), ..LIMITS };
        check(LIMITS, None, Setback::Passing, 2_400..=2_700);
        check(LIMITS, Some(3), Setback::Passing, 2_400..=2_700);
        check(LIMITS, Some(1), Setback::Passing, 9_600..=14_500);
        check(LIMITS, Some(1), Setback::Unreached, 2_400..=2_450);
        check(LIMITS, Some(1), Setback::Lasting, 0..=0);
        check(partial, Some(1), Setback::Unreached, 0..=0);
        check(partial, None, Setback::Passing, 2_400..=2_700);
        check(hurried, Some(1), Setback::Passing, 400..=400);
    }
}
