//! The scripts of the crash harness, with the order of all steps drawn from a seed.
//!
//! The harness itself crashes at every call of one order. Here each seed takes a sample of the
//! calls of another order.

use super::events::record;
use crate::crash::failures::fail_everywhere;
use crate::crash::points::{self, crash_everywhere};
use crate::crash::scheduler::Scheduler;
use crate::crash::script::Script;
use std::sync::Arc;
use vicinal_cluster_tests::{Trace, check_repeats, sweep};
use vicinal_storage::{Failure, SimDisk};

/// A seed crashes at one call in so many.
const CRASH_EVERY: usize = 37;

/// A seed lets about so many calls fail, each in a run of its own.
const FAILURES: u64 = 3;

/// Plays one of the scripts that need no store.
fn run(seed: u64, trace: &mut Trace) {
    let mut scripts = Script::all();
    let number = usize::try_from(seed).expect("a seed fits a usize");
    play(scripts.remove(number % scripts.len()), seed, trace);
}

/// Plays a script, and crashes it.
fn play(mut script: Script, seed: u64, trace: &mut Trace) {
    let (number, scheduler) =
        (usize::try_from(seed).expect("a seed fits a usize"), Scheduler::new(seed));
    script.driver.scheduler = Some(Arc::clone(&scheduler));
    trace.count(script.word());
    let disk = SimDisk::new(seed);
    let images = points::record(&script, &disk).into_iter().skip(number % CRASH_EVERY);
    trace.note(format_args!("the disk holds {:x}", disk.fingerprint()));
    let failure = if (seed + seed / 8).is_multiple_of(2) { Failure::Io } else { Failure::Full };
    let every = usize::try_from(disk.calls() / FAILURES - seed % 29).expect("a count of calls");
    let crashed = crash_everywhere(&script, &Vec::from_iter(images.step_by(CRASH_EVERY)), 1);
    let checked = crashed.and_then(|_| fail_everywhere(&script, failure, (every, 0), SimDisk::new));
    record(&scheduler, trace);
    checked.unwrap_or_else(|caught| panic!("{}, call {}: {}", script.name, caught.at, caught.how));
}

#[test]
fn the_crash_scripts_lose_nothing_in_any_order_of_steps() {
    sweep("crash scripts", 8, &Vec::from_iter(Script::all().iter().map(Script::word)), run);
}

#[test]
fn the_far_script_loses_nothing_in_any_order_of_steps() {
    sweep("far script", 1, &["far"], |seed, trace| play(Script::far(seed), seed, trace));
}

#[test]
fn a_script_run_twice_leaves_equal_traces() {
    check_repeats(2..4, run);
}
