//! Which objects a sweep removes, and when.

use crate::node::{Node, refused};
use std::time::Duration;
use vicinal_tier::{NodeNames, Swept, TierOptions, head_object, name_prefix, pack_object};
use vicinal_types::{Cancel, CollectionId, ErrorKind, GroupId, Result, SegmentId};

/// A node whose garbage stays for so many sweeps.
fn keeping(sweeps: u64) -> Node {
    let (sweep, keep) = (Duration::from_secs(10), Duration::from_secs(10 * sweeps));
    Node::with(TierOptions { sweep, keep, ..TierOptions::default() })
}

/// A node whose replica of shard 1 is at an index.
fn at(applied: u64, names: &[&str]) -> NodeNames {
    NodeNames {
        names: names.iter().map(|&name| name.into()).collect(),
        applied: [(1, applied)].into(),
    }
}

/// The objects without a name that stay, and those that are removed.
fn sweep(node: &Node, nodes: &[NodeNames]) -> Result<(u64, u64)> {
    let listed = node.tiers.list(&Cancel::never())?;
    let Swept { unnamed, removed } = node.tiers.sweep(&listed, nodes, &Cancel::never())?;
    Ok((unnamed, removed))
}

#[test]
fn an_object_goes_after_its_sweeps_without_a_name_and_at_least_two() {
    for (kept, sweeps) in [(0, 2), (2, 2), (5, 5)] {
        let mut node = keeping(kept);
        let [named, open, garbage] = [1, 2, 22].map(|segment| node.upload(segment, 2, 100).1.name);
        node.tiers.put_head(&garbage, vec![1], &Cancel::never()).expect("an upload");
        let nodes = [at(1, &[&named]), at(1, &[&name_prefix(GroupId(1), SegmentId(2))])];
        for _ in 1..sweeps {
            assert_eq!(sweep(&node, &nodes).expect("a sweep"), (2, 0));
            node.restart();
        }
        assert_eq!(sweep(&node, &nodes).expect("a sweep"), (0, 2));
        assert_eq!(node.store.removed(), [head_object(&garbage), pack_object(&garbage)]);
        assert_eq!(
            node.tiers.list(&Cancel::never()).expect("a list"),
            [pack_object(&named), pack_object(&open)]
        );
        assert_eq!(node.tiers.figures().removed_objects, 2);
    }
}

#[test]
fn a_name_or_a_claim_begins_the_count_again() {
    let node = keeping(2);
    let name = node.upload(1, 2, 100).1.name;
    let (with, without) = ([at(1, &[&name])], [at(1, &[])]);
    let outcomes = [&without, &with, &without].map(|nodes| sweep(&node, nodes).expect("a sweep"));
    assert_eq!(outcomes, [(1, 0), (0, 0), (1, 0)]);
    node.tiers.forget_sweeps(&Cancel::never()).expect("it answers");
    assert_eq!(sweep(&node, &without).expect("a sweep"), (1, 0));
    node.store.edit(|objects| objects.insert("SWEEP".into(), "{ damaged".into()));
    assert_eq!(sweep(&node, &without).expect("a sweep"), (1, 0));
    assert_eq!(sweep(&node, &without).expect("a sweep"), (0, 1));
}

#[test]
fn a_replica_that_is_behind_may_still_come_to_name_a_pack() {
    let node = keeping(2);
    let name = node.upload(1, 2, 100).1.name;
    // The log names the pack from entry 20 to entry 30.
    assert_eq!(sweep(&node, &[at(30, &[]), at(10, &[])]).expect("a sweep"), (1, 0));
    for behind in [at(10, &[]), at(25, &[&name])] {
        refused(sweep(&node, &[at(40, &[]), behind]), ErrorKind::Unavailable, "shard 1 is behind");
    }
    assert!(node.store.removed().is_empty());
    assert_eq!(sweep(&node, &[at(50, &[]), at(30, &[])]).expect("it has caught up"), (0, 1));
}

#[test]
fn objects_that_this_program_has_not_made_stay() {
    let (node, id) = (keeping(2), "0123456789abcdef0123456789abcdef");
    let foreign = [
        "objects/notes.txt".to_owned(),
        "objects/my-music.pack".to_owned(),
        "objects/2026-12-26.head".to_owned(),
        format!("objects/pack-{id}.pack"),
        format!("objects/1-1-{id}.pack.copy"),
        format!("objects/old/1-1-{id}.pack"),
        format!("files/1-1-{id}.pack"),
    ];
    node.store.edit(|objects| objects.extend(foreign.map(|name| (name, "theirs".into()))));
    for _ in 0..3 {
        assert_eq!(sweep(&node, &[at(1, &[])]).expect("a sweep"), (0, 0));
    }
}

#[test]
fn a_node_names_a_pack_while_somebody_has_it_or_holds_it() {
    let node = Node::new();
    let (pack, stored) = node.upload(1, 2, 100);
    assert!(node.tiers.names().is_empty());
    node.tiers.register(CollectionId(1), &pack);
    assert_eq!(node.tiers.names(), [stored.name.clone()].into());
    let [first, second] = [(); 2].map(|()| node.tiers.hold(&stored.name));
    drop((pack, first));
    assert_eq!(node.tiers.names(), [stored.name].into());
    drop(second);
    assert!(node.tiers.names().is_empty());
}
