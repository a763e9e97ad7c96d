//! The marker, and the claims by which two copies of a cluster find each other.

use crate::node::{Node, refused};
use vicinal_storage::{SimObjects, StoreFaults};
use vicinal_tier::TierOptions;
use vicinal_types::Cancel;
use vicinal_types::ErrorKind::{Conflict, Unavailable};

#[test]
fn the_first_cluster_marks_the_store_and_another_must_claim_it() {
    let (store, cancel) = (SimObjects::new(1), Cancel::never());
    let [first, second] =
        ["first", "second"].map(|it| Node::on(&store, it, TierOptions::default()).tiers);
    assert_eq!(store.requests(), 0, "a start asks nothing");
    assert_eq!(first.last_owner(&cancel).expect("it answers"), (0, false));
    first.mark(&cancel).expect("an empty store");
    first.mark(&cancel).expect("its own marker");
    refused(second.mark(&cancel), Unavailable, "belongs to cluster first, and this is second");
    refused(second.fence(&second.next_owner(0), &cancel), Unavailable, "belongs to cluster first");
    refused(second.sweep(&[], &[], &cancel), Unavailable, "belongs to cluster first");
    second.take_over(&second.next_owner(0), &cancel).expect("a claim");
    second.check_owner(&cancel).expect("it has claimed it");
    refused(first.check_owner(&cancel), Unavailable, "belongs to cluster second");
}

#[test]
fn the_second_copy_at_a_number_stops_both_until_one_claims() {
    let (node, cancel) = (Node::new(), Cancel::never());
    let (original, copy) =
        (&node.tiers, Node::on(&node.store, "first", TierOptions::default()).tiers);
    let shared = original.next_owner(8);
    for tiers in [original, &copy] {
        tiers.fence(&shared, &cancel).expect("both have this nonce");
    }
    original.fence(&original.next_owner(9), &cancel).expect("it is the first");
    refused(copy.fence(&copy.next_owner(9), &cancel), Unavailable, "owner number 10 first");
    for tiers in [original, &copy] {
        refused(tiers.check_owner(&cancel), Unavailable, "run `vicinal store claim`");
        refused(tiers.sweep(&[], &[], &cancel), Unavailable, "run `vicinal store claim`");
        tiers.check_marker(&cancel).expect("reads go on");
    }
    // As a name, 9 comes after 10.
    assert_eq!(original.last_owner(&cancel).expect("it answers"), (10, true));
    original.take_over(&original.next_owner(10), &cancel).expect("a claim");
    refused(copy.take_over(&copy.next_owner(10), &cancel), Conflict, "stop it first");
    original.fence(&original.next_owner(11), &cancel).expect("the conflict is over");
    assert_eq!(node.store.removed(), ["CONFLICT"], "owners stay");
}

#[test]
fn a_number_that_a_crash_has_left_without_its_object_is_no_hole_for_a_copy() {
    let (node, cancel) = (Node::new(), Cancel::never());
    let (original, copy) =
        (&node.tiers, Node::on(&node.store, "first", TierOptions::default()).tiers);
    // It was committed before the crash. The next sweep fences it before it goes on.
    let committed = original.next_owner(1);
    original.fence(&committed, &cancel).expect("it is the first");
    original.fence(&original.next_owner(committed.number), &cancel).expect("it is the first");
    refused(copy.fence(&copy.next_owner(1), &cancel), Unavailable, "owner number 2 first");
}

#[test]
fn a_lost_answer_is_no_conflict() {
    let (node, cancel) = (Node::new(), Cancel::never());
    node.store.set_faults(StoreFaults { one_in: 2, ..StoreFaults::default() });
    for number in 0..200 {
        let owner = node.tiers.next_owner(number);
        assert!((0..50).any(|_| node.tiers.fence(&owner, &cancel).is_ok()), "number {number}");
    }
    assert!(node.store.edit(|objects| !objects.contains_key("CONFLICT")));
}
