//! Networks that are partly broken: one link is cut, or a node's large packets are lost.

use super::network::Millis;
use super::run::Run;
use crate::fixture::{NAME, insert, range, rows};
use std::sync::mpsc;
use vicinal_engine::{LinkFault, Write};
use vicinal_types::{Cancel, ErrorKind, NodeId};

/// Writes go on within this time.
const OUTAGE_MAX: Millis = 5_000;

/// A node that is cut off refuses its open writes within this time. It needs up to 3 s to notice.
const REFUSAL_MAX: Millis = 3_500;

impl Run {
    /// Three nodes, of which each leads one shard.
    fn of_three(replicas: Option<u32>) -> Self {
        let run = Self::joined_first(|spec| (spec.shards, spec.replicas) = (3, replicas));
        let leaders =
            run.engine(1).cluster_status().nodes.iter().map(|it| it.leads).collect::<Vec<_>>();
        assert_eq!(leaders, [1; 3]);
        run.0.lock().partition_until = Millis::MAX;
        run
    }

    fn cut(&self, one: u64, other: u64) {
        let ways = [(one, other), (other, one)].map(|(from, to)| (NodeId(from), NodeId(to)));
        self.0.lock().network.lock().weather.partition.extend(ways);
    }

    fn cut_off(&self, node: u64) {
        self.0.lock().partition_until = Millis::MAX;
        (1..=3).filter(|other| *other != node).for_each(|other| self.cut(node, other));
    }

    /// Writes rows of all shards through one node, and repeats that as a client would.
    #[track_caller]
    fn write_through(&self, node: u64, since: Millis) {
        let is_late = || self.0.lock().now > since + OUTAGE_MAX;
        while let Err(error) = insert(&self.engine(node), &range(0..300), 0) {
            assert!(!is_late(), "node {node}: {error}");
        }
        assert!(!is_late(), "node {node} writes after {} ms", self.0.lock().now - since);
    }

    fn faults_by(&self, node: u64) -> Vec<(u64, u64, LinkFault)> {
        let status = self.engine(node).cluster_status();
        assert_eq!(status.is_whole, status.broken_links.is_empty());
        status.broken_links.iter().map(|it| (it.from.0, it.to.0, it.fault)).collect()
    }

    fn heal_links(&self) {
        self.0.lock().partition_until = 0;
        self.pass(4_000);
        assert_eq!([1, 2, 3].map(|node| self.faults_by(node)), [[]; 3]);
    }
}

#[test]
fn with_any_link_cut_every_node_writes_and_none_that_joins_the_others_may_stop() {
    for (replicas, [one, other, third]) in
        [(None, [1, 2, 3]), (None, [2, 3, 1]), (Some(1), [1, 3, 2])]
    {
        let run = Run::of_three(replicas);
        let since = run.0.lock().now;
        run.cut(one, other);
        [one, other, third].into_iter().for_each(|node| run.write_through(node, since));
        run.pass(8_000);
        let cut = LinkFault::Cut;
        assert_eq!(run.faults_by(third), [(one, other, cut), (other, one, cut)]);
        let obstacles = run.engine(third).restart_check(NodeId(third)).expect("a node");
        assert_eq!(obstacles[0], "the other voters of the catalogue do not reach each other");
        // Only the leader of the catalogue can bring this to both ends.
        let edits = [("key".to_owned(), Some(String::new()))].into();
        let engine = run.engine(third);
        engine.change_access(engine.access_version(), edits).expect("a majority");
        for node in [one, other] {
            run.engine(node).check_reaches_majority().expect("it has the third");
            run.engine(node).catch_up().expect("the third leads");
        }
        run.heal_links();
    }
}

#[test]
fn a_node_that_another_one_hears_is_neither_lost_nor_removed() {
    let run = Run::of_three(Some(1));
    run.cut(1, 3);
    run.pass(10_000);
    let shards = run.engine(2).cluster_status().shards;
    let shard = shards[1..].iter().find(|it| it.leader == Some(NodeId(3))).expect("one").shard;
    let refusal = run.engine(1).give_up_shard(shard).expect_err("it is not lost");
    assert!(refusal.to_string().contains("node 2 hears it"), "{refusal}");
    let refusal = run.engine(1).remove_node(NodeId(3), false).expect_err("it runs");
    assert!(refusal.to_string().contains("is running"), "{refusal}");
    run.cut(2, 3);
    run.pass(4_000);
    let refusal = run.engine(3).check_reaches_majority().expect_err("it is alone");
    assert_eq!(refusal.to_string(), "node 3 does not reach nodes 1, 2, and so no majority");
}

#[test]
fn a_leader_whose_large_packets_are_lost_gives_way() {
    for choked in [1, 3] {
        let run = Run::of_three(None);
        let others = Vec::from_iter((1..=3).filter(|node| *node != choked));
        let (since, ways) =
            (run.0.lock().now, others.iter().map(|to| (NodeId(choked), NodeId(*to))));
        run.0.lock().network.lock().weather.narrow.extend(ways);
        others.iter().for_each(|node| run.write_through(*node, since));
        run.pass(1_000);
        let stuck =
            |to: &u64| [LinkFault::Entries, LinkFault::Files].map(|lane| (choked, *to, lane));
        assert_eq!(run.faults_by(others[0]), Vec::from_iter(others.iter().flat_map(stuck)));
        run.engine(choked).check_reaches_majority().expect_err("its writes get nowhere");
        run.heal_links();
    }
}

/// Node 1 leads the catalogue too. Each case names the nodes that still reach a majority.
#[test]
fn writes_go_on_under_every_other_kind_of_cut() {
    for [it, second, third] in [[1, 2, 3], [3, 1, 2]] {
        let (outward, inward) = (vec![(it, second), (it, third)], vec![(second, it), (third, it)]);
        let (others, all) = (&[second, third][..], &[it, second, third][..]);
        for (is_narrow, ways, writers) in [
            (false, vec![(it, second)], all),
            (false, vec![(second, it)], all),
            (false, outward.clone(), others),
            (false, inward.clone(), others),
            (false, [outward, inward.clone()].concat(), others),
            (true, vec![(it, second)], all),
            (true, inward, others),
        ] {
            let run = Run::of_three(None);
            println!("cut: {ways:?}, narrow: {is_narrow}");
            let mut world = run.0.lock();
            let (since, ways) =
                (world.now, ways.iter().map(|(from, to)| (NodeId(*from), NodeId(*to))));
            world.cut_ways(ways.collect(), is_narrow, Millis::MAX);
            drop(world);
            writers.iter().for_each(|node| run.write_through(*node, since));
            run.heal_links();
        }
    }
}

#[test]
fn a_node_that_is_cut_off_does_not_keep_a_write_for_a_leader() {
    let run = Run::of_three(None);
    let since = run.0.lock().now;
    run.cut_off(1);
    let refusal = insert(&run.engine(1), &range(0..300), 0).expect_err("it is alone");
    let waited = run.0.lock().now - since;
    assert!(waited <= REFUSAL_MAX, "after {waited} ms: {refusal}");
    assert_eq!(refusal.kind(), ErrorKind::Unavailable, "{refusal}");
    run.write_through(2, since);
}

#[test]
fn a_node_that_is_cut_off_does_not_keep_a_write_for_the_end_of_a_split() {
    let run = Run::filled(1);
    let leader = run.engine(1).cluster_status().shards[1].leader.expect("a leader").0;
    // Without jobs the followers write no forks, so the split stays open.
    for follower in (1..=3).filter(|node| *node != leader) {
        run.0.lock().host(NodeId(follower)).paces.clear();
    }
    run.declare_shards(2);
    run.pass(2_000);
    let (sender, outcomes) = mpsc::channel();
    let collection = run.engine(1).collection("", NAME).expect("it is there");
    let write = Write::Upsert(rows(&[1], 0));
    collection.write(write, None, Box::new(move |outcome| drop(sender.send(outcome))));
    run.pass(REFUSAL_MAX);
    assert!(outcomes.try_recv().is_err(), "with a majority, it waits for the split");
    run.cut_off(1);
    run.pass(REFUSAL_MAX);
    let refusal = outcomes.try_recv().expect("it has ended").expect_err("the node is alone");
    assert_eq!(refusal.kind(), ErrorKind::Unavailable, "{refusal}");
    assert!(refusal.may_be_applied() && refusal.to_string().contains("no majority"), "{refusal}");
}

#[test]
fn a_node_that_is_cut_off_does_not_begin_a_write_again_after_a_split() {
    for node in 1..=3 {
        let run = Run::filled(2);
        let engine = run.engine(node);
        run.declare_shards(4);
        let (sender, outcomes) = mpsc::channel();
        let mut sent = 0;
        while let Some(collection) =
            engine.collection("", NAME).ok().filter(|it| it.shard_count == 2)
        {
            let sender = sender.clone();
            collection.write(
                Write::Upsert(rows(&range(0..20), 0)),
                None,
                Box::new(move |outcome| drop(sender.send(outcome))),
            );
            sent += 1;
            run.pass(1);
        }
        run.cut_off(node);
        run.pass(REFUSAL_MAX);
        assert_eq!(outcomes.try_iter().count(), sent, "node {node}");
    }
}

#[test]
fn a_snapshot_without_a_majority_fails_as_soon_for_many_shards_as_for_one() {
    let waited = |shards| {
        let run = Run::joined_first(|spec| spec.shards = shards);
        let collection = run.engine(1).collection("", NAME).expect("it is there");
        run.cut_off(1);
        run.pass(4_000);
        let since = run.0.lock().now;
        assert!(collection.pin(&Cancel::never()).is_err());
        run.0.lock().now - since
    };
    let (one, many) = (waited(1), waited(3));
    assert!(many <= one + OUTAGE_MAX, "{one} and {many} ms");
}
