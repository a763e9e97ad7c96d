//! The replicas of a shard have the same segments, however late each writes them.

use super::commands::Declared;
use super::group::{Group, Node};
use crate::fixture::rows;
use crate::sim::warnings::Expected;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeMap;
use std::time::Duration;
use vicinal_planner::Writes;
use vicinal_shard::JobKind;
use vicinal_types::{Clock as _, ErrorKind, SegmentId};

const SEEDS: u64 = 16;
const STEPS: usize = 400;

/// Three founders, whose segments are never full.
pub(super) fn founders(declared: Declared) -> Group {
    Group::new(1, 3, declared, 1 << 20)
}

pub(super) fn write(group: &mut Group, ids: std::ops::Range<i64>) {
    let ids: Vec<_> = ids.collect();
    group.write(|declared, time| declared.upsert(time, &rows(&ids, 0)));
}

fn assert_equal_layouts(group: &Group) {
    let first = group.nodes[0].layout();
    assert!(first.iter().all(|(_, digest, _)| digest.is_some()), "{first:?}");
    group.nodes.iter().for_each(|node| assert_eq!(node.layout(), first));
    assert_eq!(group.between.lock().given_up, BTreeMap::new());
}

/// One random event. Returns whether a replica was restarted with a merge open.
fn step(group: &mut Group, random: &mut SmallRng) -> bool {
    let at = random.random_range(0..group.nodes.len());
    match random.random_range(0..100) {
        0..20 => group.write(|declared, time| declared.command(time, random)),
        20..42 => group.apply(at, random.random_range(1..12)),
        42..70 => group.work(at),
        70..78 => group.deliver(|| random.random_ratio(1, 5)),
        78..80 => group.nodes[at].shard.freeze(),
        80..92 => {
            let at = if random.random() { group.leader() } else { at };
            group.nodes[at].shard.request_merges(Writes::Quiet);
        }
        92..94 => group.between.lock().leader = Some(at),
        94..97 => {
            let is_merging = vicinal_shard::Space::of([&*group.nodes[at].shard].into_iter());
            group.restart(at);
            return is_merging.merges_running > 0;
        }
        97 => {
            group.declared.change(random);
            group.declare();
        }
        _ if at != group.leader() && group.nodes[at].applied < group.log_len() => group.seed(at),
        _ => {}
    }
    group.clock.advance(Duration::from_millis(40));
    false
}

#[test]
fn replicas_have_equal_segments_through_restarts_elections_and_seeds() {
    let (mut interrupted, mut segments) = (0, 0);
    for seed in 0..SEEDS {
        let mut random = SmallRng::seed_from_u64(seed);
        let mut group = Group::new(seed, if seed % 2 == 0 { 3 } else { 1 }, Declared::new(), 20);
        let mut digests: BTreeMap<SegmentId, u64> = BTreeMap::new();
        for count in 0..STEPS {
            if count >= STEPS / 4 && group.nodes.len() < 3 {
                group.join();
            }
            interrupted += usize::from(step(&mut group, &mut random));
            for (segment, digest, _) in group.nodes.iter().flat_map(Node::layout) {
                let Some(digest) = digest else { continue };
                let first = *digests.entry(segment).or_insert(digest);
                assert_eq!(first, digest, "segment {segment} at step {count} of seed {seed}");
            }
        }
        group.compact(random.random_range(0..3));
        assert_equal_layouts(&group);
        // Its segments are tiny, and it drops columns.
        let expected = [Expected::PoorIndex, Expected::MergeGivesWay].into();
        let mut warnings = group.warnings.take_unexpected(&expected);
        warnings.retain(|text| !text.contains("not reached"));
        assert_eq!(warnings, [""; 0], "seed {seed}");
        segments += digests.len();
    }
    assert!(interrupted >= 3 && segments >= 200, "{interrupted} merges, {segments} segments");
}

#[test]
fn the_leader_freezes_a_full_segment_once() {
    let mut group = Group::new(1, 3, Declared::new(), 10);
    write(&mut group, 0..12);
    group.until("all have a file", |group| group.nodes.iter().all(|of| of.sealed().len() == 1));
    group.flush(0);
    let entries = group.log_len();
    group.clock.advance(Duration::from_secs(86_400));
    assert!(group.nodes.iter().all(|node| !node.shard.freeze_if_due()));
    group.flush(1);
    assert_eq!((entries, group.log_len()), (3, 3), "a fence, the write and one freeze");
    assert_equal_layouts(&group);
}

#[test]
fn a_follower_gets_its_freeze_once_there_is_a_leader() {
    let mut group = founders(Declared::new());
    write(&mut group, 0..5);
    group.apply(2, usize::MAX);
    group.between.lock().leader = None;
    let position = group.nodes[2].shard.freeze_up_to_now().expect("there are new rows");
    group.until("it is told", |group| group.nodes[2].shard.is_freezing().is_err());
    let error = group.nodes[2].shard.is_freezing().expect_err("no leader");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    assert!(group.nodes[2].sealed().is_empty());
    group.between.lock().leader = Some(1);
    group.until("it is sealed", |group| group.nodes[2].shard.files().is_durable(position));
}

#[test]
fn a_merge_that_the_log_no_longer_has_is_done_after_a_restart() {
    let mut group = founders(Declared::new());
    for first in [0, 10] {
        write(&mut group, first..first + 10);
        group.flush(0);
    }
    group.nodes[2].stuck.push(JobKind::Merge);
    group.nodes[0].shard.request_merges(Writes::Quiet);
    group.until("the leader has merged", |group| group.nodes[0].sealed().len() == 1);
    // These rows are deleted after the merge was decided, so its segment still has them.
    write(&mut group, 0..2);
    group.flush(0);
    group.restart(2);
    assert_eq!((group.nodes[2].applied, group.nodes[2].sealed().len()), (group.log_len(), 3));
    group.until("it has merged", |group| group.nodes[2].sealed().len() == 2);
    assert_equal_layouts(&group);
    assert_eq!(group.nodes[2].layout()[0].2, 20);
}

#[test]
fn of_two_leaders_merges_with_the_same_inputs_only_the_first_counts() {
    let mut group = founders(Declared::new());
    for first in [0, 10] {
        write(&mut group, first..first + 10);
        group.flush(0);
    }
    let entries = group.log_len();
    for leader in [0, 1] {
        group.between.lock().leader = Some(leader);
        group.nodes[leader].shard.request_merges(Writes::Quiet);
    }
    assert_eq!(group.log_len(), entries + 2);
    group.apply(2, usize::MAX);
    let space = vicinal_shard::Space::of([&*group.nodes[2].shard].into_iter());
    assert_eq!(space.merges_queued, 1);
    group.compact(2);
    assert_equal_layouts(&group);
    assert_eq!(group.nodes[0].sealed().len(), 1);
}

#[test]
fn the_replica_with_other_rows_gives_up() {
    let mut group = founders(Declared::new());
    write(&mut group, 0..5);
    (0..3).for_each(|at| group.apply(at, usize::MAX));
    write(&mut group, 5..9);
    // The leader misses that entry.
    group.nodes[0].applied += 1;
    group.nodes[1].shard.freeze();
    group.until("one gives up", |group| !group.between.lock().given_up.is_empty());
    let later = group.clock.now() + Duration::from_secs(5);
    group.until("the others have compared", |group| group.clock.now() > later);
    let given_up = group.between.lock().given_up.clone();
    assert_eq!(given_up.keys().collect::<Vec<_>>(), [&0]);
    assert!(given_up[&0].contains("segment 1 has other rows"), "{given_up:?}");
}
