//! Bugs planted on purpose: the harness notices each.

use super::failures::fail_everywhere;
use super::points::{Caught, crash_everywhere, record};
use super::say;
use super::script::Script;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use vicinal_storage::{Bug, Failure, SimDisk};

/// The search passes over a script's calls this often, each time over others. A bug that shows at
/// several calls is then found early, wherever they are.
const PASSES: u64 = 11;

/// A sync that is tried again shows soon after so many calls of its script.
const CALLS_BEFORE_RETRIED_SYNC: usize = 378;

fn planted(bug: Bug, seed: u64) -> SimDisk {
    let disk = SimDisk::new(seed);
    disk.plant(Some(bug));
    disk
}

/// The script that runs the code with a bug.
fn script_of(bug: Bug) -> Script {
    type Make = fn() -> Script;
    let scripts: [(&[Bug], Make); 5] = [
        (&[Bug::TornTailAccepted, Bug::LogNameNotSynced], Script::log),
        (&[Bug::RequestsForgotten], Script::requests),
        (&[Bug::MergeDropsTombstones, Bug::MergeKeepsOld], Script::compaction),
        (&[Bug::CatalogueUnsaved], Script::catalogue),
        (&[Bug::StagedNotSynced, Bug::MovesNotSynced, Bug::StageRemovedEarly], Script::snapshot),
    ];
    scripts
        .iter()
        .find(|(bugs, _)| bugs.contains(&bug))
        .map_or_else(Script::seal, |(_, make)| make())
}

/// The call near which a bug shows, if it shows at few. The search begins there.
fn call_of(bug: Bug) -> Option<u64> {
    let calls = [
        (Bug::MergeDropsTombstones, 293),
        (Bug::FileNameNotSynced, 219),
        (Bug::TornTailAccepted, 287),
        (Bug::RemoveBeforeManifest, 305),
        (Bug::MovesNotSynced, 1_756),
    ];
    calls.into_iter().find_map(|(of, call)| (of == bug).then_some(call))
}

/// Runs the harness on a script with a bug enabled. A panic counts as catching the bug.
fn try_script(bug: Bug, script: &Script) -> Result<(), Caught> {
    let guarded = |what: &mut dyn FnMut() -> Result<(), Caught>| {
        catch_unwind(AssertUnwindSafe(what)).unwrap_or_else(|panic| {
            let text = panic.downcast_ref::<String>().cloned().unwrap_or_default();
            Err(Caught { at: 0, how: format!("panic: {text}") })
        })
    };
    if bug == Bug::SyncTriedAgain {
        let fail = |skipped| {
            fail_everywhere(script, Failure::Io, (1, skipped), |seed| planted(bug, seed)).map(drop)
        };
        return guarded(&mut || fail(CALLS_BEFORE_RETRIED_SYNC).and_then(|()| fail(0)));
    }
    guarded(&mut || {
        let mut images = record(script, &planted(bug, 1));
        images.sort_by_key(|image| {
            call_of(bug).map_or(image.at % PASSES, |at| at.abs_diff(image.at))
        });
        crash_everywhere(script, &images, 4).map(|_| ())
    })
}

/// Panics unless a script passes without a bug, up to a crash at the call where one was caught.
fn check_without_bug(script: &Script, calls: &[usize]) {
    let mut images = record(script, &SimDisk::new(1));
    images.retain(|image| calls.iter().any(|at| *at as u64 == image.at));
    if let Err(Caught { at, how }) = crash_everywhere(script, &images, 4) {
        panic!("{} fails at call {at} without a bug: {how}", script.name);
    }
}

#[test]
fn every_planted_bug_is_caught() {
    say(&format!("{:<22} {:<10} {:>5}  how", "planted bug", "caught by", "call"));
    let mut calls = BTreeMap::new();
    let is_missed = |bug: &Bug| {
        let script = script_of(*bug);
        let Err(Caught { at, how }) = try_script(*bug, &script) else { return true };
        say(&format!("{:<22} {:<10} {at:>5}  {how:.150}", format!("{bug:?}"), script.word()));
        calls.entry(script.name).or_insert((*bug, Vec::new())).1.push(at);
        false
    };
    let missed =
        Vec::from_iter(Bug::ALL.into_iter().chain([Bug::FlushForgetsDeadRows]).filter(is_missed));
    assert_eq!(missed, [], "bugs that the harness does not notice");
    calls.values().for_each(|(bug, calls)| check_without_bug(&script_of(*bug), calls));
}

#[test]
fn planted_bugs_of_tiers_are_caught() {
    for bug in Bug::OF_TIERS {
        let caught = try_script(bug, &Script::far(1)).err();
        let Caught { at, how } = caught.unwrap_or_else(|| panic!("{bug:?} is not noticed"));
        say(&format!("{bug:?}, call {at}: {how:.150}"));
        check_without_bug(&Script::far(1), &[at]);
    }
}
