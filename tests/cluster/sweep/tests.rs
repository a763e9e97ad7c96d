//! Sweeps over runs that only pretend.

use super::*;
use std::sync::Barrier;

fn failure(
    plan: &Plan,
    expected: &[&'static str],
    run: impl Fn(u64, &mut Trace) + Sync,
) -> Option<String> {
    attempt(0, &|_, _| drop(plan.sweep("test", expected, &run))).err()
}

fn plan(seeds: u64, threads: usize) -> Plan {
    Plan {
        seeds: 0..seeds,
        known: Vec::new(),
        seeds_min: seeds,
        minutes: f64::INFINITY,
        findings_max: 1,
        threads,
    }
}

#[test]
fn a_sweep_fails_for_a_finding_and_for_an_event_that_never_happened() {
    for threads in [1, 3] {
        let sweep_of = |seeds, expected: &[&'static str], bad_seed| {
            failure(&plan(seeds, threads), expected, |seed, trace| {
                assert_ne!(seed, bad_seed, "lost");
                trace.count("crash");
            })
        };
        assert_eq!(sweep_of(100, &["crash"], 100), None);
        assert_eq!(sweep_of(99, &["crash", "pause"], 100), None);
        assert!(sweep_of(100, &["crash", "pause"], 100).unwrap().contains("[\"pause\"]"));
        assert!(sweep_of(100, &[], 7).unwrap().contains("SEED=7 "));
    }
}

#[test]
fn seeds_run_side_by_side_and_the_lowest_finding_is_told() {
    let both = Barrier::new(2);
    // Seed 0 ends only after the other thread has finished seed 1, with a finding.
    let run = |seed, _: &mut Trace| {
        if seed == 0 || seed == 2 {
            both.wait();
        }
        panic!("lost");
    };
    let told = failure(&Plan { findings_max: 2, ..plan(100, 2) }, &[], run).unwrap();
    let seeds: Vec<_> = told.lines().filter(|line| line.starts_with("test")).collect();
    assert_eq!(seeds, ["test, seed 0: lost", "test, seed 1: lost"]);
}

/// The seeds that a sweep of a fifth runs, if only seed 70 has the rare event.
fn seeds_of_a_fifth(known: &[u64], expected: &[&'static str]) -> (Vec<u64>, Option<String>) {
    let ran = Mutex::new(Vec::new());
    let plan = Plan { known: known.to_vec(), seeds_min: 20, ..plan(100, 1) };
    let failure = failure(&plan, expected, |seed, trace| {
        ran.lock().unwrap().push(seed);
        trace.count(if seed == 70 { "rare" } else { "usual" });
    });
    (ran.into_inner().unwrap(), failure)
}

#[test]
fn a_part_of_the_seeds_goes_on_until_every_event_has_happened() {
    assert_eq!(seeds_of_a_fifth(&[], &["usual"]), (Vec::from_iter(0..20), None));
    assert_eq!(seeds_of_a_fifth(&[], &["usual", "rare"]), (Vec::from_iter(0..=70), None));
    let known_first = Vec::from_iter([70].into_iter().chain(0..19));
    assert_eq!(seeds_of_a_fifth(&[70], &["usual", "rare"]), (known_first, None));
    let (stale, _) = seeds_of_a_fifth(&[50], &["rare"]);
    assert_eq!((stale.len(), stale[0], stale[70]), (71, 50, 70));
    let (all, failure) = seeds_of_a_fifth(&[70], &["never"]);
    assert_eq!(all.len(), 100);
    assert!(failure.unwrap().contains("never happened: [\"never\"]"));
}

#[test]
fn the_recorded_seeds_show_every_expected_event() {
    let run = |seed, trace: &mut Trace| {
        trace.count(if seed == 70 { "rare" } else { "usual" });
        trace.count(if seed == 90 { "unexpected" } else { "always" });
    };
    assert_eq!(plan(100, 1).sweep("test", &["usual", "rare", "always"], &run), [0, 70]);
}
