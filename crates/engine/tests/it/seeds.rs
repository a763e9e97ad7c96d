//! A replica takes the state of another as files.

mod pair;

use crate::fixture::range;
use pair::{DIR, Pair};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use vicinal_cluster::Staging;
use vicinal_types::ErrorKind;

/// The follower has a first segment. The leader has deleted some of its rows, and has another.
fn follower_behind() -> Pair {
    let mut pair = Pair::new();
    pair.upsert(&range(0..40), 0).expect("rows");
    pair.pass_seed();
    pair.upsert(&range(30..60), 1).expect("rows");
    pair.wire.fetched.lock().clear();
    pair
}

fn endings(names: &[String]) -> Vec<&str> {
    names.iter().filter_map(|name| name.rsplit('.').next()).collect()
}

fn spoil(replica: &pair::Replica, ending: &str) {
    let name = replica.files().into_iter().find(|name| name.ends_with(ending)).expect(ending);
    replica.disk.flip(&Path::new(DIR).join(name), 4_096, 1).expect("it has a section");
}

#[test]
fn an_empty_shard_seeds() {
    let mut pair = Pair::new();
    pair.pass_seed();
    assert!(pair.follower.applied > 0 && pair.follower.files().is_empty());
    let outcome = pair.upsert(&range(0..5), 0);
    assert_eq!(pair.follow().pop(), Some(outcome));
}

#[test]
fn a_follower_fetches_only_the_files_that_it_lacks() {
    let mut pair = follower_behind();
    let view = pair.follower.shard.view_number();
    pair.pass_seed();
    assert_eq!(endings(&pair.wire.fetched.lock()), ["tombstones", "rows", "requests", "writes"]);
    assert_eq!(pair.follower.versions(), pair.leader.versions());
    assert_eq!(pair.follower.files(), pair.leader.files());
    assert!(pair.follower.shard.view_number() > view, "a cached answer is not taken for new");
}

#[test]
fn a_seed_brings_the_outcomes_of_requests() {
    let mut pair = follower_behind();
    pair.pass_seed();
    let repeated = pair.upsert(&range(30..60), 1);
    assert_eq!(repeated.as_ref().map(|outcome| outcome.inserted), Ok(20));
    assert_eq!(pair.follow().pop(), Some(repeated));
}

#[test]
fn a_seed_keeps_the_files_that_the_leader_replaces() {
    let mut pair = follower_behind();
    let (seed, expected) = (pair.seed(), pair.leader.versions());
    pair.upsert(&range(0..10), 2).expect("rows");
    drop(pair.seed());
    pair.stage(&seed);
    pair.adopt(seed.position);
    assert_eq!(pair.follower.versions(), expected);
}

#[test]
fn a_power_failure_leaves_the_old_state_or_the_seed() {
    let mut pair = follower_behind();
    let (seed, step) = (pair.seed(), Arc::new(AtomicU64::new(0)));
    let (old, new) = (pair.follower.versions(), pair.leader.versions());
    pair.follower.disk.record(Arc::clone(&step));
    pair.stage(&seed);
    step.store(1, Ordering::SeqCst);
    pair.adopt(seed.position);
    let mut seen = [0; 3];
    for (number, image) in (0..).zip(pair.follower.disk.take_images()) {
        let disk = image.disk(number);
        disk.crash();
        pair.restart(2, disk);
        let is_staged = pair.follower.shard.staged_seed() == Some(seed.position);
        let is_adopted = pair.follower.applied == seed.position.index;
        assert!(image.tag == 0 || is_staged || is_adopted, "a staged seed stays: {image:?}");
        seen[usize::from(is_staged) + 2 * usize::from(is_adopted)] += 1;
        if !is_adopted {
            assert_eq!(pair.follower.versions(), old, "{image:?}");
            pair.stage(&seed);
            pair.adopt(seed.position);
        }
        assert_eq!(pair.follower.versions(), new, "{image:?}");
        assert_eq!(pair.follower.files(), pair.leader.files(), "{image:?}");
    }
    assert!(seen.iter().all(|count| *count > 2), "old, staged and adopted: {seen:?}");
}

#[test]
fn a_seed_is_staged_in_spite_of_any_failed_call() {
    for call in 1.. {
        let mut pair = follower_behind();
        let seed = pair.seed();
        pair.follower.disk.fail_call(call);
        pair.stage(&seed);
        if pair.follower.disk.struck().is_none() {
            return assert!(call > 20, "only {call} calls");
        }
        let disk = pair.follower.disk.fork(call);
        disk.crash();
        pair.restart(2, disk);
        pair.adopt(seed.position);
        assert_eq!(pair.follower.versions(), pair.leader.versions(), "call {call}");
    }
}

#[test]
fn a_flush_of_the_replaced_shard_changes_nothing() {
    let mut pair = follower_behind();
    drop(pair.seed());
    pair.upsert(&range(0..10), 2).expect("rows");
    let seed = pair.seed();
    pair.stage(&seed);
    // The old shard has frozen segments, and their flush is queued.
    pair.follow();
    assert!(
        pair.follower.shard.has_frozen() || !pair.follower.shard.files().is_durable(seed.position)
    );
    pair.follower.shard.request_flush();
    let _old = pair.adopt(seed.position);
    pair.round();
    pair.restart(2, pair.follower.disk.fork(1));
    assert_eq!(pair.follower.versions(), pair.leader.versions());
    assert_eq!(pair.follower.files(), pair.leader.files());
}

#[test]
fn a_seed_that_the_log_has_overtaken_is_removed() {
    let mut pair = follower_behind();
    let seed = pair.seed();
    pair.stage(&seed);
    pair.wire.clock.advance(Duration::from_secs(3_600));
    pair.round();
    assert_eq!(pair.follower.shard.staged_seed(), Some(seed.position), "time alone does not");
    pair.follow();
    pair.round();
    assert_eq!(pair.follower.shard.staged_seed(), None);
    assert_eq!(pair.follower.files(), pair.follower.named_files());
    assert_eq!(pair.follower.versions(), pair.leader.versions());
}

#[test]
fn a_damaged_replica_gives_up_unless_it_is_the_only_voter() {
    for ending in ["rows", "requests"] {
        let mut pair = follower_behind();
        spoil(&pair.follower, ending);
        pair.restart(2, pair.follower.disk.fork(1));
        pair.wire.is_only_voter.store(true, Ordering::Relaxed);
        pair.round();
        assert!(pair.follower.shard.check_replica().is_ok());
        pair.wire.is_only_voter.store(false, Ordering::Relaxed);
        pair.round();
        let refusal = pair.follower.shard.check_replica().expect_err(ending);
        assert_eq!(
            (refusal.kind(), &pair.wire.given_up.lock()[..]),
            (ErrorKind::Corrupt, &[2][..])
        );
    }
}

#[test]
fn a_leader_learns_from_its_follower_that_a_file_is_damaged() {
    let mut pair = Pair::new();
    pair.upsert(&range(0..40), 0).expect("rows");
    drop(pair.seed());
    spoil(&pair.leader, "rows");
    let seed = pair.seed();
    for _ in 0..3 {
        assert_eq!(pair.follower.shard.stage(&seed).expect("a right seed"), Staging::Later);
        pair.round();
    }
    assert_eq!(*pair.wire.given_up.lock(), [1]);
}
