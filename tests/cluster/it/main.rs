//! Whole clusters in one thread. Real nodes replicate a few registers, while one seed decides the
//! network, the disks, the clocks, the crashes and the changes of members.

mod check;
mod clients;
mod copies;
mod faults;
mod host;
mod ledger;
mod network;
mod promises;
mod registers;
mod steward;
mod time;
mod world;

use vicinal_cluster_tests::{check_repeats, sweep};
use vicinal_storage::SimDisk;
use world::World;

/// The seeds that every test run tries.
const SEEDS: u64 = 300;

#[test]
fn seeds_find_nothing() {
    let events =
        [faults::EVENTS, network::EVENTS, steward::EVENTS, clients::EVENTS, ledger::EVENTS];
    let expected = [&events.concat(), copies::EVENTS, registers::EVENTS, world::EVENTS].concat();
    sweep("cluster", SEEDS, &expected, |seed, trace| World::run(seed, trace, &|_: &SimDisk| ()));
}

#[test]
fn a_seed_repeats_exactly() {
    check_repeats(0..10, |seed, trace| World::run(seed, trace, &|_: &SimDisk| ()));
}

#[test]
fn every_planted_bug_is_found() {
    for bug in vicinal_storage::Bug::OF_CLUSTERS {
        let (seed, text) =
            vicinal_cluster_tests::find_planted("cluster", bug, 0..SEEDS, |seed, is_on, trace| {
                World::run(seed, trace, &|disk: &SimDisk| disk.plant(is_on.then_some(bug)));
            });
        println!("{bug:?}: found by seed {seed}: {}", text.lines().next().unwrap_or_default());
    }
}
