//! Small cases in a simulated cluster, some of which a seed has found.

use super::columns::with_expiry;
use super::errands::Errand;
use super::run::{Run, Setting};
use crate::blocking::Blocking as _;
use crate::crash::step::Stop;
use crate::fixture::{NAME, delete, insert, range};
use crate::sim::draw::Draw;
use std::sync::atomic::Ordering;
use vicinal_engine::{Compaction, Engine, JobKind};
use vicinal_storage::StoreFaults;
use vicinal_types::{Cancel, CollectionSpec, ErrorKind, NodeId, Replication, Scaling, Tier};

impl Run {
    /// A node with a collection of one shard, which should have three voters.
    pub(super) fn alone(declare: impl FnOnce(&mut CollectionSpec)) -> Self {
        Self::alone_by(Draw::new(1), declare)
    }

    /// Three nodes, and then a collection. Every job runs at once.
    pub(super) fn joined_first(declare: impl FnOnce(&mut CollectionSpec)) -> Self {
        let run = Self::with(Draw::new(1), Setting::Calm);
        run.0.lock().options.compaction = Compaction::Automatic;
        run.join_two();
        let run = run.create(declare);
        run.hurry();
        run.pass(2_000);
        run
    }

    pub(super) fn hurry(&self) {
        let mut world = self.0.lock();
        world.hosts.values_mut().flat_map(|host| &mut host.paces).for_each(|(_, pace)| *pace = 1);
    }

    fn alone_by(draw: Draw, declare: impl FnOnce(&mut CollectionSpec)) -> Self {
        Self::with(draw, Setting::Calm).create(declare)
    }

    pub(super) fn create(self, declare: impl FnOnce(&mut CollectionSpec)) -> Self {
        let run = self;
        let mut world = run.0.lock();
        (world.spec.shards, world.spec.replicas, world.spec.readers) = (1, None, 0);
        declare(&mut world.spec);
        world.operator.errands.push_back(Errand::Create);
        drop(world);
        run.wait_for_requests();
        let mut world = run.0.lock();
        // The faults of a case are never healed, and the clients find no collection to write to.
        (world.calm_at, world.history.slots) = (u64::MAX, Vec::new());
        drop(world);
        run
    }

    pub(super) fn join_two(&self) {
        let addresses = [(); 2].map(|()| self.0.lock().new_address());
        self.carry_out(addresses.map(Errand::Join));
        self.pass(4_000);
    }

    pub(super) fn engine(&self, node: u64) -> Engine {
        self.0.lock().host(NodeId(node)).engine.clone().expect("it runs")
    }
}

#[test]
fn a_node_is_not_removed_while_nobody_knows_that_it_has_the_only_voter() {
    let run = Run::alone(|_| ());
    // Without jobs it makes no seeds, so the other replicas stay empty.
    run.0.lock().host(NodeId(1)).paces.clear();
    run.join_two();
    for (node, down) in [(1, 60_000), (2, 0), (3, 0)] {
        run.0.lock().end_process(NodeId(node), Stop::Kill, down);
    }
    run.pass(5_000);
    let refusal = run.engine(2).remove_node(NodeId(1), true).expect_err("its rows would be lost");
    assert!(refusal.to_string().contains("no voter of shard 1"), "{refusal}");
}

#[test]
fn a_clock_that_is_ahead_cannot_make_rows_expire() {
    let run = Run::alone(|spec| *spec = with_expiry(spec.clone()));
    run.join_two();
    let leader = run.engine(1).cluster_status().shards[1].leader.expect("a leader");
    let follower = leader.0 % 3 + 1;
    let insert_ahead = |seconds: i64| {
        let mut world = run.0.lock();
        let offset = &world.host(NodeId(follower)).clock.wall_offset_micros;
        offset.store(seconds * 1_000_000, Ordering::Relaxed);
        drop(world);
        insert(&run.engine(follower), &[seconds], 0)
    };
    assert_eq!(insert_ahead(4).expect("it is within the limit").inserted, 1);
    for seconds in [-3_600, 3_600] {
        let refusal = insert_ahead(seconds).expect_err("it is an hour off");
        assert_eq!(refusal.kind(), ErrorKind::Unavailable, "{refusal}");
        assert!(refusal.to_string().contains("synchronise the clocks"), "{refusal}");
    }
}

/// The second of two voters needs a seed, and the leader's files are older than the members. Sealing
/// them takes a commit, and so that voter.
#[test]
fn a_voter_that_every_commit_needs_gets_its_seed() {
    let run = Run::alone(|spec| {
        (spec.segments.max_rows, spec.segments.max_interval_s) = (40, 1_000_000);
    });
    run.join_two();
    let leader = run.engine(1).cluster_status().shards[1].leader.expect("a leader").0;
    let (behind, other) = (NodeId(leader % 3 + 1), NodeId((leader + 1) % 3 + 1));
    run.0.lock().end_process(behind, Stop::Kill, u64::MAX / 2);
    // The leader drops the entries that only a silent follower lacks.
    run.pass(35_000);
    insert(&run.engine(leader), &range(0..50), 0).expect("two of three");
    run.pass(3_000);
    insert(&run.engine(leader), &[50], 0).expect("two of three");
    // A new learner changes the members. Without jobs it never gets far enough to vote.
    let address = run.0.lock().new_address();
    run.carry_out([Errand::Join(address)]);
    run.wait("the new node runs", |world| world.host(NodeId(4)).engine.is_some());
    run.0.lock().host(NodeId(4)).paces.clear();
    run.0.lock().host(NodeId(leader)).paces.retain(|(kind, _)| *kind == JobKind::Transfer);
    run.pass(3_000);
    run.0.lock().end_process(other, Stop::Kill, u64::MAX / 2);
    run.0.lock().host(behind).until.down = 0;
    run.pass(10_000);
    insert(&run.engine(leader), &[51], 0).expect("the voter has its seed");
}

/// Neither of two nodes can tell whose clock is wrong, so the leader goes by its own.
#[test]
fn a_leader_refuses_a_write_from_ahead_of_its_clock() {
    let run = Run::alone(|spec| *spec = with_expiry(spec.clone()));
    let address = run.0.lock().new_address();
    run.carry_out([Errand::Join(address)]);
    run.pass(2_000);
    run.0.lock().host(NodeId(2)).set_clock(3_600_000_000, 0);
    let refusal = insert(&run.engine(2), &[1], 0).expect_err("it is an hour ahead");
    assert_eq!(refusal.kind(), ErrorKind::Conflict, "{refusal}");
    assert!(refusal.to_string().contains("synchronise the nodes' clocks"), "{refusal}");
}

#[test]
fn a_new_leader_wakes_an_idle_shard() {
    let run = Run::alone(|_| ());
    run.join_two();
    let idle = |node: u64| run.engine(node).stats().idle_shards;
    run.pass(10_000);
    assert_eq!([1, 2, 3].map(idle), [1; 3]);
    let leader = run.engine(1).cluster_status().shards[1].leader.expect("a leader");
    let other = NodeId(leader.0 % 3 + 1);
    run.0.lock().end_process(leader, Stop::Kill, u64::MAX / 2);
    let engine = run.engine(other.0);
    run.wait_within(5_000, "the shard is woken", |_| engine.stats().idle_shards == 0);
}

#[test]
fn a_flush_on_a_follower_is_not_told_an_old_failure_of_the_store() {
    let run = Run::alone_by(Draw::far(1), |spec| spec.tiering.tier = Tier::Far);
    run.join_two();
    run.pass(6_000);
    let leader = run.engine(1).cluster_status().shards[1].leader.expect("a leader").0;
    let flush = |node| run.engine(node).flush("", NAME, true, &Cancel::never());
    let objects = run.0.lock().store.as_ref().expect("a store").objects.clone();
    insert(&run.engine(leader), &range(0..10), 0).expect("rows");
    objects.set_faults(StoreFaults { is_away: true, ..StoreFaults::default() });
    let error = flush(leader % 3 + 1).expect_err("the store is away");
    assert!(error.to_string().contains("connection was refused"), "{error}");
    objects.set_faults(StoreFaults::default());
    run.pass(2_500);
    flush(leader % 3 + 1).expect("the leader tries again at once");
}

#[test]
fn a_strict_write_has_all_copies_or_says_what_became_of_it() {
    let scaling =
        Scaling { replication: Replication::Sync, sync_strict: true, ..Scaling::default() };
    let run = Run::joined_first(|spec| spec.scaling = scaling);
    let leader = run.engine(1).cluster_status().shards[1].leader.expect("a leader").0;
    let write = |id| insert(&run.engine(leader), &[id], 0);
    let copies = write(1).expect("all are there").copies.expect("a cluster counts them");
    assert_eq!((copies.synced, copies.voters), (3, 3));
    run.0.lock().host(NodeId(leader % 3 + 1)).until.paused = u64::MAX / 2;
    let applied = write(2).expect_err("one voter is silent").to_string();
    assert!(applied.contains("the write is applied, but only 2 of the 3 voters"), "{applied}");
    run.pass(3_000);
    let refused = write(3).expect_err("it is known to be away").to_string();
    assert!(refused.starts_with("`sync_strict` asks for all voters"), "{refused}");
    assert_eq!(run.engine(leader).count("", NAME).expect("a count"), 2);
}

/// Such a merge needs no pack, so each replica carries it out as soon as it can.
#[test]
fn a_split_does_not_cancel_a_far_merge_without_rows_on_a_slow_replica() {
    let run = Run::alone_by(Draw::far(1), |spec| spec.tiering.tier = Tier::Far);
    run.join_two();
    run.hurry();
    run.pass(6_000);
    let leader = run.engine(1).cluster_status().shards[1].leader.expect("a leader").0;
    let (engine, slow) = (run.engine(leader), leader % 3 + 1);
    insert(&engine, &range(0..10), 0).expect("rows");
    engine.flush("", NAME, true, &Cancel::never()).expect("a pack");
    run.pass(2_000);
    run.0.lock().host(NodeId(slow)).paces.retain(|(kind, _)| *kind != JobKind::Merge);
    delete(&engine, &range(0..10)).expect("a delete");
    engine.compact("", NAME, &Cancel::never()).expect("a merge");
    run.declare_shards(2);
    run.wait_for_shards(slow, 2);
    run.0.lock().host(NodeId(slow)).paces.push((JobKind::Merge, 1));
    run.pass(3_000);
    let segments = run.engine(slow).describe("", NAME).expect("it is there").segments;
    assert_eq!(segments.iter().map(|of| of.rows).sum::<u64>(), 0, "{segments:?}");
}
