//! Whole clusters of engines in one thread. One seed decides the network, the disks, the clients,
//! the operator and the order of all steps.
//!
//! [`world`] moves the time on. Meanwhile [`clients`] write and read, [`errands`] change the cluster,
//! and [`faults`] strike. Each run also has one of the operator's [`mishaps`]. At the [`ending`] every answer is held against the [`history`].
//! The runs of [`far`] have a store.

mod cases;
mod clients;
mod columns;
mod damage;
mod ending;
mod errands;
mod far;
mod faults;
mod feed;
mod history;
mod host;
mod links;
mod mishaps;
mod network;
mod pairs;
mod past;
mod recoveries;
mod rivals;
mod run;
mod scaling;
mod splits;
mod tenants;
mod world;

use mishaps::Mishap;
use run::{Run, Setting};
use vicinal_cluster_tests::{Trace, check_repeats, sweep};

fn run(seed: u64, trace: &mut Trace) {
    Run::play(seed, Setting::Faults, trace);
}

#[test]
fn without_faults_a_cluster_grows_changes_and_stays_whole() {
    (0..3).for_each(|seed| Run::play(seed, Setting::Calm, &mut Trace::default()));
}

#[test]
fn seeds_find_nothing() {
    let events = [clients::EVENTS, errands::EVENTS, faults::EVENTS, network::EVENTS, world::EVENTS];
    let expected = [
        &events.concat(),
        rivals::EVENTS,
        &["clone of a moment"],
        feed::EVENTS,
        scaling::EVENTS,
        &Mishap::ALL.map(Mishap::event),
    ]
    .concat();
    sweep("cluster of engines", 100, &expected, run);
}

/// A feed begins on a node whose clock is behind, a compaction meets an old failure, and an erasure
/// meets the files of an abandoned seed.
#[test]
fn seeds_that_found_faults_of_history_find_nothing() {
    [218, 431, 449].into_iter().for_each(|seed| run(seed, &mut Trace::default()));
}

#[test]
fn seeds_run_twice_leave_equal_traces() {
    check_repeats(0..4, run);
}

#[test]
fn the_simulator_finds_planted_bugs_of_schemas_and_the_feed() {
    use vicinal_storage::Bug;
    for bug in [Bug::SchemaNotAwaited, Bug::DroppedColumnCounts, Bug::SplitReachesFeed] {
        let planted = |seed, is_on: bool, trace: &mut Trace| {
            Run::play(seed, Setting::Planted(is_on.then_some(bug)), trace)
        };
        let (seed, how) =
            vicinal_cluster_tests::find_planted("cluster of engines", bug, 0..100, planted);
        crate::crash::say(&format!("{bug:?}, seed {seed}: {how:.200}"));
    }
}
