//! Several nodes over one store: its marker, sweeps, checks and warm-up.

use super::rig::{Cluster, until};
use crate::catalogue::store::{GARBAGE, litter, packs};
use crate::catalogue::tiers::{apply, refused, tiered};
use crate::fixture::{NAME, flush, insert, range, sharded};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{Compaction, EngineOptions, TierOptions};
use vicinal_storage::SimObjects;
use vicinal_types::ErrorKind::Unavailable;
use vicinal_types::{Cancel, CollectionSpec, Tier};

/// Makes a node pack at once, sweep in each round, and remove garbage at its second sweep.
fn give(options: &mut EngineOptions, store: Option<&SimObjects>) {
    let (objects, zero) = (store.map(|store| Arc::new(store.clone()) as _), Duration::ZERO);
    options.tiering =
        TierOptions { objects, pack_after: zero, sweep: zero, keep: zero, ..Default::default() };
    options.compaction = Compaction::Automatic;
}

fn over(store: &SimObjects) -> Cluster {
    let store = store.clone();
    Cluster::with(3, move |options| give(options, Some(&store)))
}

/// Waits until some more sweeps have begun.
fn sweeps(store: &SimObjects, count: usize) {
    let begun =
        || store.edit(|objects| objects.keys().filter(|it| it.starts_with("owner/")).count());
    let before = begun();
    until("the steward has swept", || begun() > before + count);
}

#[test]
fn a_far_tier_is_refused_by_the_name_of_a_node_that_does_not_see_the_store() {
    let (store, elsewhere) = (SimObjects::new(1), SimObjects::new(2));
    let third = Arc::new(Mutex::new(None));
    let (shared, given) = (store.clone(), Arc::clone(&third));
    // The seed of a node is its number.
    let cluster = Cluster::with(3, move |options| match options.random_seed {
        3 => give(options, given.lock().as_ref()),
        _ => give(options, Some(&shared)),
    });
    let restart_with = |store: &SimObjects| {
        *third.lock() = Some(store.clone());
        cluster.start(3);
        cluster.wait_whole();
    };
    let declare = |node| apply(&cluster.node(node), tiered(Tier::Far, 0));
    refused(declare(2), Unavailable, "node 3 cannot use the store");
    refused(declare(2), Unavailable, "set tiering.store");
    cluster.stop(3);
    refused(declare(1), Unavailable, "node 3 is not reached");
    restart_with(&elsewhere);
    until("node 3 is heard", || {
        declare(3).is_err_and(|error| error.to_string().contains("lacks its marker"))
    });
    assert!(elsewhere.edit(|objects| objects.is_empty()), "there is no second marker");
    cluster.stop(3);
    restart_with(&store);
    until("all nodes see the marker", || declare(3).is_ok());
}

#[test]
fn a_node_that_is_away_stops_the_sweeps_and_every_node_says_so() {
    let store = SimObjects::new(1);
    let cluster = over(&store);
    apply(&cluster.any(), tiered(Tier::Far, 0)).expect("a far collection");
    cluster.stop(3);
    for node in [1, 2] {
        let skipped = || cluster.node(node).cluster_status().skipped_sweep;
        until("the reason is shown", || {
            skipped().is_some_and(|it| it.starts_with("node 3 does not"))
        });
    }
    litter(&store);
    sweeps(&store, 3);
    assert_eq!(packs(&store), [GARBAGE]);
    cluster.start(3);
    until("the garbage is gone", || packs(&store).is_empty());
    until("the reason is gone", || cluster.node(3).cluster_status().skipped_sweep.is_none());
}

#[test]
fn sweeps_and_checks_know_the_packs_that_only_other_nodes_have() {
    let (store, cancel) = (SimObjects::new(1), Cancel::never());
    let cluster = over(&store);
    let spec = CollectionSpec { shards: 3, replicas: Some(1), ..tiered(Tier::Far, 0) };
    apply(&cluster.any(), spec).expect("a shard on each node");
    insert(&cluster.any(), &range(0..600), 0).expect("rows");
    for node in 1..=3 {
        let collection = cluster.node(node).collection("", NAME).expect("it is there");
        let shards = collection.describe().expect("it is there").shards.into_iter();
        let own: Vec<_> = shards.filter(|it| it.problem.is_none()).map(|it| it.shard).collect();
        collection.part(&own).flush(true, &cancel).expect("a flush");
    }
    litter(&store);
    until("the garbage is gone", || !store.removed().is_empty());
    sweeps(&store, 2);
    assert_eq!((store.removed(), packs(&store).len()), (vec![GARBAGE.to_owned()], 3));
    let verified = cluster.node(2).verify_store(None, &cancel).expect("a check");
    assert_eq!((verified.packs, verified.damaged), (3, vec![]));
    cluster.stop(3);
    refused(cluster.node(2).verify_store(None, &cancel), Unavailable, "node 3 does not tell");
}

#[test]
fn replicas_follow_a_new_tier_and_each_is_warmed_or_says_why_not() {
    let (store, cancel) = (SimObjects::new(1), Cancel::never());
    let cluster = over(&store);
    apply(&cluster.any(), sharded(1)).expect("a near collection");
    insert(&cluster.any(), &range(0..500), 0).expect("rows");
    flush(&cluster.any());
    apply(&cluster.node(2), tiered(Tier::Far, 0)).expect("a change");
    let warm = || cluster.node(2).collection("", NAME).expect("there").warm(&cancel).expect("far");
    let is_warm = |node: &vicinal_engine::NodeWarmed| {
        node.warmed.as_ref().is_ok_and(|it| it.far_bytes > 0 && it.cached_bytes == it.far_bytes)
    };
    until("all replicas are far and warm", || warm().iter().filter(|it| is_warm(it)).count() == 3);
    assert_eq!(cluster.node(3).verify_store(None, &cancel).expect("a check").packs, 1);
    cluster.stop(3);
    let outcomes: Vec<_> = warm().iter().map(|it| (it.node.0, is_warm(it))).collect();
    assert_eq!(outcomes, [(1, true), (2, true), (3, false)]);
}
