//! The simulator. It runs an engine without threads, on a simulated disk and clock, so that one
//! seed decides a whole run.
//!
//! A [`run`] draws requests, steps and faults from its seed, and compares every answer with a
//! [`model`]. [`scripts`] plays the scripts of the crash harness in the same way. The runs of
//! [`far`] have a store.
//! `docs/internals/testing.md` says how to run a range of seeds, or to look at one.

mod by_hand;
mod clusters;
mod draw;
mod events;
mod far;
mod faults;
mod findings;
mod model;
mod past;
mod planted;
mod reads;
mod run;
mod scripts;
pub(crate) mod warnings;

use run::Run;
use vicinal_cluster_tests::{Trace, check_repeats, sweep};
use vicinal_storage::SimDisk;

fn run(seed: u64, trace: &mut Trace) {
    Run::new((seed, draw::Draw::new(seed)), SimDisk::new(seed), trace).play();
}

#[test]
fn seeds_find_nothing() {
    sweep("engine", 100, events::EXPECTED, run);
}

#[test]
fn ten_seeds_run_twice_leave_equal_traces() {
    check_repeats(0..10, run);
}
