//! Chooses among the replicas of shards.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use vicinal_balance::HashKey;
use vicinal_types::{CollectionId, NodeId, ShardId};

/// How long a node is avoided after it failed, and how long the wait that it told is believed.
/// Without an end, a node that is not asked could never correct its figure.
const MEMORY: Duration = Duration::from_secs(1);

/// Added to a node's wait, so that requests under way count on an idle node too.
const REQUEST_TIME: Duration = Duration::from_micros(100);

/// A node is busy if its score exceeds twice the lowest by this much. Smaller differences are
/// mostly noise, and following them would load the nodes unevenly.
const BUSY_MARGIN: Duration = Duration::from_millis(2);

/// A new round trip counts for one part in this many of the mean.
const ROUND_TRIP_PARTS: u32 = 8;

/// How one of several equally suitable nodes is chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Policy {
    /// In turn, without the busy ones.
    Least,
    RoundRobin,
    /// By the collection's name and the filter, as a client would choose.
    Hash(HashKey),
    /// This node wherever it has a replica, and the others in turn.
    Own,
    /// By the collection alone, even if that node has just failed.
    Fixed,
}

/// The choices of one read.
#[derive(Clone, Copy)]
pub(super) struct Choice {
    pub(super) policy: Policy,
    pub(super) collection: CollectionId,
    pub(super) own: NodeId,
    pub(super) turn: usize,
}

/// A shard, and the nodes that may be asked for it. There is at least one.
pub(super) type Offer = (ShardId, Vec<NodeId>);

/// How busy the nodes are, as far as this node's own requests show.
#[derive(Default)]
pub(super) struct Loads {
    /// Guards the figures of all nodes. Rank: a leaf.
    nodes: Mutex<BTreeMap<NodeId, Load>>,
    /// Other reads have their own turns. Otherwise they could take every turn of one node.
    search_turns: AtomicUsize,
    other_turns: AtomicUsize,
}

#[derive(Clone, Copy, Default)]
struct Load {
    under_way: u32,
    /// The wait that its last answer told, and when.
    wait: Option<(Duration, Instant)>,
    failed: Option<Instant>,
    round_trip: Option<Duration>,
}

/// Counts a request as under way until it is dropped.
pub(super) struct UnderWay<'a>(&'a Loads, NodeId);

impl Loads {
    pub(super) fn search_turn(&self) -> usize {
        self.search_turns.fetch_add(1, Ordering::Relaxed)
    }

    pub(super) fn other_turn(&self) -> usize {
        self.other_turns.fetch_add(1, Ordering::Relaxed)
    }

    /// Gives every shard to one node. The node that can take the most shards comes first, so that
    /// few nodes are asked.
    pub(super) fn cover(
        &self,
        mut offers: Vec<Offer>,
        choice: Choice,
        now: Instant,
    ) -> Vec<(NodeId, Vec<ShardId>)> {
        let mut shares = Vec::new();
        let avoided = self.avoided(&offers, choice.policy, now);
        while !offers.is_empty() {
            let mut counts: BTreeMap<NodeId, usize> = BTreeMap::new();
            for node in offers.iter().flat_map(|(_, nodes)| nodes) {
                *counts.entry(*node).or_default() += 1;
            }
            let rank = |(node, count): (&NodeId, &usize)| {
                let is_wanted = choice.policy == Policy::Own && *node == choice.own;
                (!avoided.contains(node), is_wanted, *count)
            };
            let best = counts.iter().map(rank).max();
            let best =
                counts.iter().filter(|count| Some(rank(*count)) == best).map(|(node, _)| *node);
            let node = choice.among(&best.collect::<Vec<_>>());
            let taken = offers.extract_if(.., |(_, nodes)| nodes.contains(&node));
            shares.push((node, taken.map(|(shard, _)| shard).collect()));
        }
        shares
    }

    pub(super) fn begin(&self, node: NodeId) -> UnderWay<'_> {
        self.change(node, |load| load.under_way += 1);
        UnderWay(self, node)
    }

    pub(super) fn note_wait(&self, node: NodeId, wait: Duration, now: Instant) {
        self.change(node, |load| load.wait = Some((wait, now)));
    }

    pub(super) fn note_failure(&self, node: NodeId, now: Instant) {
        self.change(node, |load| load.failed = Some(now));
    }

    /// Adds a measurement, and returns the mean.
    pub(super) fn note_round_trip(&self, node: NodeId, took: Duration) -> Duration {
        self.change(node, |load| {
            let before = load.round_trip.unwrap_or(took);
            *load.round_trip.insert((before * (ROUND_TRIP_PARTS - 1) + took) / ROUND_TRIP_PARTS)
        })
    }

    pub(super) fn round_trips(&self) -> Vec<(NodeId, Duration)> {
        let nodes = self.nodes.lock();
        nodes.iter().filter_map(|(node, load)| Some((*node, load.round_trip?))).collect()
    }

    fn change<T>(&self, node: NodeId, change: impl FnOnce(&mut Load) -> T) -> T {
        change(self.nodes.lock().entry(node).or_default())
    }

    /// The nodes that are asked only for shards that no other node offers.
    fn avoided(&self, offers: &[Offer], policy: Policy, now: Instant) -> Vec<NodeId> {
        let loads: BTreeMap<NodeId, Load> = {
            let known = self.nodes.lock();
            let nodes = offers.iter().flat_map(|(_, nodes)| nodes);
            nodes.map(|node| (*node, known.get(node).copied().unwrap_or_default())).collect()
        };
        let is_recent = |at: Instant| now.saturating_duration_since(at) < MEMORY;
        let has_failed =
            |load: &Load| policy != Policy::Fixed && load.failed.is_some_and(is_recent);
        let told = |load: &Load| load.wait.filter(|(_, at)| is_recent(*at)).map(|(wait, _)| wait);
        let mut waits: Vec<_> = loads.values().filter_map(told).collect();
        waits.sort_unstable();
        let median = waits.get(waits.len() / 2).copied().unwrap_or_default();
        let score =
            |load: &Load| (told(load).unwrap_or(median) + REQUEST_TIME) * (load.under_way + 1);
        let lowest = loads.values().filter(|load| !has_failed(load)).map(score).min();
        let bound = lowest.filter(|_| policy == Policy::Least).map(|low| low * 2 + BUSY_MARGIN);
        let is_avoided = |load: &Load| has_failed(load) || bound.is_some_and(|at| score(load) > at);
        loads.iter().filter(|(_, load)| is_avoided(load)).map(|(node, _)| *node).collect()
    }
}

impl Choice {
    fn among(self, nodes: &[NodeId]) -> NodeId {
        let key = match self.policy {
            Policy::Least | Policy::RoundRobin | Policy::Own => {
                return nodes[self.turn % nodes.len()];
            }
            Policy::Hash(key) => key,
            Policy::Fixed => HashKey(self.collection.0.into()),
        };
        nodes.iter().copied().max_by_key(|node| key.weight(node.0)).expect("every offer has a node")
    }
}

impl Drop for UnderWay<'_> {
    fn drop(&mut self) {
        self.0.change(self.1, |load| load.under_way -= 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{Clock as _, GroupId, SystemClock};

    /// The nodes that are asked, with their shards. Shard `i` is on the nodes `places[i]`.
    fn cover(
        loads: &Loads,
        places: &[&[u64]],
        policy: Policy,
        turn: usize,
        now: Instant,
    ) -> Vec<(u64, Vec<u64>)> {
        let offer = |(shard, nodes): (u64, &&[u64])| {
            (GroupId(shard), nodes.iter().copied().map(NodeId).collect())
        };
        let choice = Choice { policy, collection: CollectionId(1), own: NodeId(1), turn };
        let shares = loads.cover((0..).zip(places).map(offer).collect(), choice, now).into_iter();
        shares
            .map(|(node, shards)| (node.0, shards.iter().map(|shard| shard.0).collect()))
            .collect()
    }

    /// The nodes that six reads of a shard with three replicas go to.
    fn chosen(loads: &Loads, policy: Policy, now: Instant) -> Vec<u64> {
        (0..6).map(|turn| cover(loads, &[&[1, 2, 3]], policy, turn, now)[0].0).collect()
    }

    #[test]
    fn as_few_nodes_as_possible_are_asked_unless_the_read_is_placed() {
        let (loads, now) = (Loads::default(), SystemClock.now());
        let check = |places: &[&[u64]], policy, expected: &[(u64, Vec<u64>)]| {
            assert_eq!(cover(&loads, places, policy, 0, now), expected);
        };
        check(&[&[1, 2], &[2, 3], &[2, 4]], Policy::Least, &[(2, vec![0, 1, 2])]);
        check(&[&[1, 2], &[2, 3], &[2, 4]], Policy::Own, &[(1, vec![0]), (2, vec![1, 2])]);
        check(&[&[1], &[2, 3], &[3]], Policy::RoundRobin, &[(3, vec![1, 2]), (1, vec![0])]);
    }

    #[test]
    fn least_passes_over_a_busy_node_until_its_figure_is_old() {
        let (loads, now) = (Loads::default(), SystemClock.now());
        assert_eq!(chosen(&loads, Policy::Least, now), [1, 2, 3, 1, 2, 3]);
        for (node, wait_us) in [(1, 300), (2, 50_000), (3, 0)] {
            loads.note_wait(NodeId(node), Duration::from_micros(wait_us), now);
        }
        assert_eq!(chosen(&loads, Policy::Least, now), [1, 3, 1, 3, 1, 3]);
        assert_eq!(chosen(&loads, Policy::RoundRobin, now), [1, 2, 3, 1, 2, 3]);
        assert_eq!(chosen(&loads, Policy::Least, now + MEMORY), [1, 2, 3, 1, 2, 3]);
        let stuck: Vec<_> = (0..30).map(|_| loads.begin(NodeId(3))).collect();
        assert_eq!(chosen(&loads, Policy::Least, now + MEMORY), [1, 2, 1, 2, 1, 2]);
        drop(stuck);
        assert_eq!(chosen(&loads, Policy::Least, now + MEMORY), [1, 2, 3, 1, 2, 3]);
    }

    #[test]
    fn a_node_without_figures_is_not_taken_for_idle() {
        let (loads, now) = (Loads::default(), SystemClock.now());
        loads.note_wait(NodeId(1), Duration::from_millis(40), now);
        loads.note_wait(NodeId(2), Duration::from_millis(50), now);
        assert_eq!(chosen(&loads, Policy::Least, now), [1, 2, 3, 1, 2, 3]);
    }

    #[test]
    fn a_node_that_failed_is_asked_only_where_no_other_can_be() {
        let (loads, now) = (Loads::default(), SystemClock.now());
        let fixed = chosen(&loads, Policy::Fixed, now);
        loads.note_failure(NodeId(1), now);
        let shares = cover(&loads, &[&[1, 2], &[1]], Policy::Own, 0, now);
        assert_eq!(shares, [(2, vec![0]), (1, vec![1])]);
        loads.note_failure(NodeId(fixed[0]), now);
        assert_eq!(chosen(&loads, Policy::Fixed, now), fixed);
        assert_eq!(chosen(&loads, Policy::Own, now + MEMORY), [1; 6]);
    }

    #[test]
    fn a_lost_node_moves_only_its_own_hashes() {
        let (loads, now) = (Loads::default(), SystemClock.now());
        let mut counts = [0; 3];
        for key in 0..300 {
            let node = |nodes| cover(&loads, &[nodes], Policy::Hash(HashKey(key)), 0, now)[0].0;
            let before = node(&[1, 2, 3]);
            assert!(before == 3 || node(&[1, 2]) == before);
            counts[usize::try_from(before).expect("small") - 1] += 1;
        }
        assert!(counts.iter().all(|count| *count > 70), "{counts:?}");
    }
}
