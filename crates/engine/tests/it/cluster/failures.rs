//! Writes, reads and catalogue changes on any node, while other nodes fail.

use super::rig::{Cluster, until};
use crate::fixture::{NAME, contents, delete, insert, options, range, sharded, upsert};
use std::sync::{Arc, mpsc};
use std::time::Duration;
use vicinal_engine::{Consistency, Engine, FEATURE_LEVEL, RowFilter, Write, verify};
use vicinal_filter::Expression;
use vicinal_types::{Cancel, Clock as _, CollectionSpec, ErrorKind, NodeId, Result, SystemClock};

fn leader(engine: &Engine) -> u64 {
    let mut leader = None;
    until("the shard has a leader", || {
        leader = engine.collection("", NAME).expect("it is there").routes().expect("too")[0].leader;
        leader.is_some()
    });
    leader.expect("it has one").0
}

fn read(engine: &Engine, consistency: Consistency, timeout: Duration) -> Result<Vec<(i64, i64)>> {
    let collection = engine.collection("", NAME)?;
    let shards: Vec<_> = collection.routes()?.iter().map(|route| route.shard).collect();
    let (sender, receiver) = mpsc::channel();
    let done = move |fresh| sender.send(fresh).expect("the receiver waits");
    collection.fresh(&shards, consistency, timeout, Box::new(done));
    receiver.recv().expect("an answer").map(|_| contents(engine))
}

fn strong(engine: &Engine) -> Vec<(i64, i64)> {
    read(engine, Consistency::Strong, Duration::from_secs(60)).expect("a majority")
}

#[test]
fn any_node_takes_writes_and_the_others_go_on_without_the_leader() {
    let cluster = Cluster::of(3);
    cluster.node(2).create_collection("", sharded(1), None).expect("on a follower");
    for (node, id) in [(1, 1), (2, 2), (3, 3)] {
        assert_eq!(insert(&cluster.node(node), &[id], 0).expect("on any node").inserted, 1);
    }
    (1..=3).for_each(|node| assert_eq!(strong(&cluster.node(node)), [(1, 0), (2, 0), (3, 0)]));

    let lost = leader(&cluster.node(1));
    cluster.crash(lost);
    let survivor = cluster.any();
    assert_eq!(delete(&survivor, &[2]).expect("it waits for the next leader").deleted, 1);
    upsert(&survivor, &[3], 1).expect("a write");
    assert_eq!(strong(&cluster.start(lost)), [(1, 0), (3, 1)]);
}

#[test]
fn the_leader_tries_a_filter_only_until_the_deadline_of_its_caller_on_any_node() {
    let cluster = Cluster::of(3);
    cluster.any().create_collection("", sharded(1), None).expect("a collection");
    insert(&cluster.any(), &[1, 2, 4], 0).expect("a write");
    let delete = |node, id: i64, time| {
        let filter = Expression::parse(&format!("word matches '^word {id}'")).expect("a filter");
        let cancel = Cancel::new(Arc::new(SystemClock), Some(SystemClock.now() + time));
        let engine = cluster.node(node);
        strong(&engine);
        let collection = engine.collection("", NAME).expect("it is there").writing_until(cancel);
        collection.write_blocking(Write::DeleteWhere(RowFilter::new(filter)), None)
    };
    for (node, id) in [(1, 1), (2, 2), (3, 4)] {
        let error = delete(node, id, Duration::ZERO).expect_err("no time");
        assert_eq!(error.kind(), ErrorKind::Deadline, "on node {node}: {error}");
        assert_eq!(delete(node, id, Duration::from_secs(600)).expect("time enough").deleted, 1);
    }
}

#[test]
fn a_node_that_is_cut_off_refuses_writes_and_strong_reads_and_heals() {
    let cluster = Cluster::of(3);
    cluster.any().create_collection("", sharded(1), None).expect("a collection");
    let written = insert(&cluster.any(), &[1], 0).expect("a write");
    let number = leader(&cluster.any());
    let alone = cluster.node(number);
    assert_eq!(strong(&alone), [(1, 0)]);
    cluster.cut_off(number);
    let later = insert(&cluster.any(), &[2], 0).expect("the majority goes on");

    let error = insert(&alone, &[3], 0).expect_err("no majority");
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert!(error.to_string().contains("hears nothing from nodes"), "{error}");
    let short = Duration::from_millis(200);
    for stale in [Consistency::Strong, Consistency::Bounded, Consistency::Session(later.positions)]
    {
        assert_eq!(read(&alone, stale, short).expect_err("behind").kind(), ErrorKind::Unavailable);
    }
    for enough in [Consistency::Eventual, Consistency::Session(written.positions)] {
        assert_eq!(read(&alone, enough, short).expect("it has that"), [(1, 0)]);
    }
    assert!(alone.cluster_status().shards.iter().all(|shard| !shard.has_majority));

    cluster.heal();
    assert_eq!(strong(&alone), [(1, 0), (2, 0)]);
}

#[test]
fn a_node_without_a_replica_forwards_writes_and_each_node_verifies() {
    let cluster = Cluster::of(3);
    let spec = CollectionSpec { replicas: Some(1), ..sharded(3) };
    cluster.any().create_collection("", spec, None).expect("a collection");
    let outcome = insert(&cluster.node(3), &range(0..90), 0).expect("a write to three nodes");
    assert_eq!((outcome.inserted, outcome.positions.len()), (90, 3));
    let again = insert(&cluster.node(2), &range(88..92), 0).expect("a write");
    assert_eq!((again.inserted, again.left_out), (2, vec![0, 1]));
    let routes = cluster.node(1).collection("", NAME).expect("there").routes().expect("there");
    let mut holders: Vec<_> = routes.into_iter().flat_map(|route| route.nodes).collect();
    holders.sort();
    assert_eq!(holders, [1, 2, 3].map(NodeId));

    for node in 1..=3 {
        cluster.stop(node);
        let options = options(Arc::new(cluster.disk(node).clone()));
        let found = verify(&options.disk, &options.directory).expect("a data directory");
        assert!(found.files.iter().all(|file| file.problem.is_none()), "{found:?}");
        let error = Engine::open(options).err().expect("it needs its peer port");
        assert!(error.to_string().contains("set cluster.address"), "{error}");
    }
}

#[test]
fn a_stopping_node_hands_over_and_the_level_is_held() {
    let cluster = Cluster::of(3);
    cluster.any().create_collection("", sharded(3), None).expect("a collection");
    cluster.wait_whole();
    let engine = cluster.node(1);
    assert_eq!(engine.level().held, Some(FEATURE_LEVEL));
    engine.hand_over_all(Duration::from_secs(60));
    assert!(engine.cluster_status().shards.iter().all(|shard| shard.leader != Some(NodeId(1))));
}

#[test]
fn a_session_beyond_the_leaders_log_is_refused() {
    let cluster = Cluster::of(3);
    cluster.any().create_collection("", sharded(1), None).expect("a collection");
    let (shard, index) = insert(&cluster.any(), &[1], 0).expect("a write").positions[0];
    for node in 1..=3 {
        assert_eq!(strong(&cluster.node(node)), [(1, 0)]);
        let beyond = Consistency::Session(vec![(shard, index + 1_000)]);
        let error = read(&cluster.node(node), beyond, Duration::from_secs(20)).expect_err("none");
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    }
}

#[test]
fn a_fresh_catalogue_has_every_change_of_rights() {
    let cluster = Cluster::of(3);
    let fresh = |node, timeout| {
        let (sender, receiver) = mpsc::channel();
        let done = move |fresh| sender.send(fresh).expect("the receiver waits");
        cluster.node(node).fresh_catalogue(timeout, Box::new(done));
        receiver.recv().expect("an answer").map(|()| cluster.node(node).access_version())
    };
    for away in 1..=3 {
        let version = fresh(away, Duration::from_secs(60)).expect("a majority");
        cluster.cut_off(away);
        let edits = [("key".to_owned(), Some(away.to_string()))].into();
        cluster.any().change_access(version, edits).expect("the majority goes on");
        let error = fresh(away, Duration::from_millis(100)).expect_err("it cannot know");
        assert_eq!(error.kind(), ErrorKind::Unavailable);
        cluster.heal();
        assert_eq!(fresh(away, Duration::from_secs(60)).expect("a majority"), version + 1);
    }
}
