//! Runs many seeds, and reports on them.

#![expect(clippy::print_stdout, reason = "progress and counts are for the person who runs it")]

use crate::Trace;
use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::str::FromStr;
use std::time::Duration;
use vicinal_types::{Clock as _, SystemClock};

/// From so many seeds on, every expected event must have happened.
const COVERING_SEEDS_MIN: u64 = 100;

/// Time between two lines of progress.
const PROGRESS_PERIOD: Duration = Duration::from_secs(10);

/// Runs the seeds that the environment names, or else the first `seeds_default`. A run panics when
/// it finds something.
///
/// # Panics
/// At the first finding, with its seed. Also if 100 seeds or more never saw an expected event,
/// because then the simulation no longer tests what it claims to.
pub fn sweep(
    name: &str,
    seeds_default: u64,
    expected: &[&'static str],
    run: impl Fn(u64, &mut Trace),
) {
    let first: u64 = setting("VICINAL_SIM_SEED").unwrap_or(0);
    let count: u64 = setting("VICINAL_SIM_SEEDS").unwrap_or(seeds_default);
    let minutes: f64 = setting("VICINAL_SIM_MINUTES").unwrap_or(f64::INFINITY);
    assert!(count > 0 && minutes > 0.0, "the seeds and the minutes must be more than 0");
    let began = SystemClock.now();
    let mut totals: BTreeMap<_, _> = expected.iter().map(|event| (*event, (0, 0))).collect();
    let (mut done, mut told) = (0, Duration::ZERO);
    for seed in first..first.saturating_add(count) {
        let trace = attempt(seed, &run).unwrap_or_else(|finding| {
            panic!(
                "{name}, seed {seed}: {finding}\nto see it: make sim SEED={seed} SEEDS=1 TRACE=1"
            )
        });
        for (event, times) in trace.counts {
            let (all_times, seeds) = totals.entry(event).or_default();
            (*all_times, *seeds) = (*all_times + times, *seeds + 1);
        }
        done += 1;
        let elapsed = SystemClock.now() - began;
        if elapsed.as_secs_f64() >= minutes * 60.0 {
            break;
        }
        if elapsed >= told + PROGRESS_PERIOD {
            told = elapsed;
            println!("{name}: {done} of {count} seeds after {} s", elapsed.as_secs());
        }
    }
    println!("\n{:<52}{:>12}{:>10}", "event", "times", "seeds");
    totals.iter().for_each(|(event, (times, seeds))| println!("{event:<52}{times:>12}{seeds:>10}"));
    let (last, seconds) = (first + done - 1, (SystemClock.now() - began).as_secs());
    println!("\n{name}: seeds {first} to {last} found nothing, in {seconds} s");
    totals.retain(|_, (times, _)| *times == 0);
    let never: Vec<_> = totals.into_keys().collect();
    assert!(done < COVERING_SEEDS_MIN || never.is_empty(), "{name}: never happened: {never:?}");
}

/// Runs each seed twice.
///
/// # Panics
/// If the two traces differ, or if two seeds leave the same one.
pub fn check_repeats(seeds: Range<u64>, run: impl Fn(u64, &mut Trace)) {
    let digest = |seed| {
        attempt(seed, &run).unwrap_or_else(|finding| panic!("seed {seed}: {finding}")).digest()
    };
    let mut seen = BTreeMap::new();
    for seed in seeds {
        let first = digest(seed);
        assert_eq!(digest(seed), first, "seed {seed} left two different traces");
        assert_eq!(seen.insert(first, seed), None, "seed {seed} left the trace of another");
    }
}

/// The first of the seeds whose run finds something, and its message.
pub fn first_finding(
    mut seeds: Range<u64>,
    run: impl Fn(u64, &mut Trace),
) -> Option<(u64, String)> {
    seeds.find_map(|seed| Some((seed, attempt(seed, &run).err()?)))
}

fn attempt(seed: u64, run: &impl Fn(u64, &mut Trace)) -> Result<Trace, String> {
    let mut trace = Trace::default();
    let outcome = catch_unwind(AssertUnwindSafe(|| run(seed, &mut trace)));
    outcome.map(|()| trace).map_err(|panic| {
        let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
        text.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_default()
    })
}

/// A variable of the environment. An empty one counts as missing.
fn setting<T: FromStr>(name: &str) -> Option<T> {
    let text = std::env::var(name).ok().filter(|text| !text.is_empty())?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} is `{text}`; give a number such as 100")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sweep_fails_for_a_finding_and_for_an_event_that_never_happened() {
        let sweep_of = |seeds, expected: &'static [&'static str], bad_seed| {
            let run = |seed, trace: &mut Trace| {
                assert_ne!(seed, bad_seed, "lost");
                trace.count("crash");
            };
            attempt(0, &|_, _| sweep("test", seeds, expected, run)).err()
        };
        assert_eq!(sweep_of(100, &["crash"], 100), None);
        assert_eq!(sweep_of(99, &["crash", "pause"], 100), None);
        assert!(sweep_of(100, &["crash", "pause"], 100).unwrap().contains("[\"pause\"]"));
        assert!(sweep_of(100, &[], 7).unwrap().contains("SEED=7 "));
    }
}
