//! Small cases in a simulated cluster, some of which a seed has found.

use super::errands::Errand;
use super::run::{Run, Setting};
use crate::crash::step::Stop;
use crate::fixture::{NAME, insert};
use std::sync::atomic::Ordering;
use vicinal_engine::Engine;
use vicinal_types::{CollectionSpec, Column, ColumnId, ErrorKind, NodeId, ScalarType, Schema, Ttl};

impl Run {
    /// A node with a collection of one shard, which should have three voters.
    fn alone(declare: impl FnOnce(&mut CollectionSpec)) -> Self {
        let run = Self::new(1, Setting::Calm);
        let mut world = run.0.lock();
        (world.spec.shards, world.spec.replicas, world.spec.readers) = (1, None, 0);
        declare(&mut world.spec);
        world.operator.errands.push_back(Errand::Create(NAME));
        drop(world);
        run.wait_for_requests();
        let mut world = run.0.lock();
        // The faults of a case are never healed, and the clients find no collection to write to.
        (world.calm_at, world.history.owners) = (u64::MAX, Vec::new());
        drop(world);
        run
    }

    fn join_two(&self) {
        self.0.lock().operator.errands.extend([Errand::Join, Errand::Join]);
        self.wait_for_requests();
        self.pass(4_000);
    }

    fn pass(&self, time: u64) {
        let until = self.0.lock().now + time;
        self.wait("time passes", |world| world.now >= until);
    }

    fn engine(&self, node: u64) -> Engine {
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
    let run = Run::alone(|spec| {
        let until = Column::scalar(ColumnId(4), "until", ScalarType::Timestamp, true);
        let columns = spec.schema.columns().iter().cloned().chain([until]).collect();
        spec.schema = Schema::new(spec.schema.id_type(), columns).expect("a right schema");
        spec.ttl = Some(Ttl { column: "until".to_owned() });
    });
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
