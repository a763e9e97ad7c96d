//! Directories that are put back or forked, and readiness without a majority.

use super::rig::{Cluster, until};
use crate::fixture::{insert, range, sharded};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{Recovery, Survey, fork};
use vicinal_storage::{Disk, SimDisk};
use vicinal_types::{ErrorKind, NodeId};

fn rows(count: i64) -> Vec<(i64, i64)> {
    (0..count).map(|id| (id, 0)).collect()
}

/// Three nodes with ten rows, of which node 3 is stopped. Returns its disk from before the rows.
fn with_older_disk() -> (Cluster, SimDisk) {
    let cluster = Cluster::of(3);
    cluster.node(1).create_collection("", sharded(1), None).expect("a collection");
    cluster.wait_whole();
    cluster.stop(3);
    let older = cluster.disk(3).fork(3);
    cluster.start(3);
    for id in 0..10 {
        until("a write is taken", || insert(&cluster.node(1), &[id], 0).is_ok());
    }
    until("the others know that node 3 has all rows", || {
        [1, 2].into_iter().all(|node| {
            let shard = cluster.node(node).cluster_status().shards.remove(1);
            shard.rows == Some(10) && shard.replicas.iter().all(|replica| replica.lag == 0)
        })
    });
    cluster.stop(3);
    (cluster, older)
}

#[test]
fn an_older_directory_is_noticed_without_a_leader_and_can_still_be_recovered() {
    let (mut cluster, older) = with_older_disk();
    // The node that stays has no majority, so no heartbeat tells node 3 what it had.
    let leader = || cluster.node(1).cluster_status().shards[1].leader;
    cluster.stop(if leader() == Some(NodeId(2)) { 2 } else { 1 });
    cluster.replace_disk(3, older);
    let engine = cluster.start(3);
    until("it is outdated", || engine.is_outdated());
    assert_eq!(engine.check_serving().expect_err("it refuses").kind(), ErrorKind::Unavailable);
    let disk: Arc<dyn Disk> = Arc::new(cluster.disk(3).clone());
    until("it is marked", || disk.exists(Path::new("data/OUTDATED")).expect("a disk"));
    drop(engine);
    cluster.stop(3);
    assert!(cluster.start(3).is_outdated());

    cluster.stop(3);
    cluster.cut_off(3);
    let survey = Survey::of(&disk, Path::new("data")).expect("a survey");
    let recovery = Recovery::plan(vec![survey]).expect("a plan");
    recovery.apply(&disk, Path::new("data")).expect("recovered");
    let engine = cluster.start(3);
    until("it is ready", || engine.check_ready().is_ok());
}

#[test]
fn forked_copies_are_one_cluster_with_another_id() {
    let (cluster, _) = with_older_disk();
    let before = cluster.node(1).identity().cluster_id;
    let forked =
        |node, name| fork(cluster.disk(node), Path::new("data"), name).map(|it| it.cluster_id);
    assert_eq!(forked(1, "test").expect_err("it runs").kind(), ErrorKind::Unavailable);
    assert_eq!(forked(3, " ").expect_err("no name").kind(), ErrorKind::Invalid);
    [1, 2].into_iter().for_each(|node| cluster.stop(node));
    let other = forked(3, "other").expect("forked");
    let ids = [1, 2, 3, 3].map(|node| forked(node, "test").expect("forked"));
    assert!(ids == [ids[0]; 4] && ids[0] != before && ids[0] != other);
    (1..=3).for_each(|node| drop(cluster.start(node)));
    until("a write is taken", || insert(&cluster.node(3), &range(10..20), 0).is_ok());
    (1..=3).for_each(|node| cluster.wait_rows(node, &rows(20)));
}

#[test]
fn a_node_without_a_majority_is_ready_after_the_wait() {
    let cluster = Cluster::with(3, |options| {
        let wait = if options.random_seed == 1 { 300 } else { 3_600_000 };
        options.cluster.as_mut().expect("a cluster").ready_wait = Duration::from_millis(wait);
    });
    (1..=3).for_each(|node| cluster.stop(node));
    [1, 2].into_iter().for_each(|node| cluster.cut_off(node));
    let (patient, hasty) = (cluster.start(2), cluster.start(1));
    until("the wait is over", || hasty.check_ready().is_ok());
    assert!(patient.check_serving().is_ok() && patient.check_ready().is_err());
    cluster.heal();
    until("it has caught up", || patient.check_ready().is_ok());
}
