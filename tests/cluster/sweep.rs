//! Runs many seeds, and reports on them.

#![expect(clippy::print_stdout, reason = "progress and counts are for the person who runs it")]

use crate::Trace;
use std::collections::BTreeMap;
use std::num::{NonZeroU64, NonZeroUsize};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::str::FromStr;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};
use vicinal_types::{Clock as _, SystemClock};

/// From so many seeds on, every expected event must have happened.
const COVERING_SEEDS_MIN: u64 = 100;

/// Time between two lines of progress.
const PROGRESS_PERIOD: Duration = Duration::from_secs(10);

const UNPOISONED: &str = "no run holds the lock of the tally";

/// The seeds of a sweep, and what ends it early.
struct Plan {
    seeds: Range<u64>,
    minutes: f64,
    findings_max: usize,
    threads: usize,
}

/// The outcomes of the seeds so far. Their order does not matter.
#[derive(Default)]
struct Tally {
    /// Seeds are begun in their order, and each is finished.
    begun: u64,
    /// How often each event happened, and in how many seeds.
    events: BTreeMap<&'static str, (u64, u64)>,
    findings: BTreeMap<u64, String>,
    /// The time of all runs together.
    spent: Duration,
    /// When the last line of progress was printed.
    told: Duration,
}

/// Runs the seeds that the environment names on all cores, or else the first `seeds_default` on
/// one. A run panics when it finds something.
///
/// # Panics
/// With the lowest seed that finds something. Also if 100 seeds or more never saw an expected event,
/// because then the simulation no longer tests what it claims to.
pub fn sweep(
    name: &str,
    seeds_default: u64,
    expected: &[&'static str],
    run: impl Fn(u64, &mut Trace) + Sync,
) {
    Plan::of_environment(seeds_default).sweep(name, expected, &run);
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

/// The first of the seeds that finds a planted bug, and its message. `run` hears whether to plant it.
///
/// # Panics
/// If no seed finds anything, or if that seed finds something without the bug too.
pub fn find_planted(
    bug: impl std::fmt::Debug,
    seeds: Range<u64>,
    run: impl Fn(u64, bool, &mut Trace),
) -> (u64, String) {
    let found = first_finding(seeds, |seed, trace| run(seed, true, trace));
    let (seed, how) = found.unwrap_or_else(|| panic!("{bug:?} is not found"));
    let without = first_finding(seed..seed + 1, |seed, trace| run(seed, false, trace));
    assert_eq!(without, None, "the finding of {bug:?} has another cause");
    (seed, how)
}

impl Plan {
    fn of_environment(seeds_default: u64) -> Self {
        let first: u64 = setting("VICINAL_SIM_SEED").unwrap_or(0);
        let count: Option<NonZeroU64> = setting("VICINAL_SIM_SEEDS");
        let minutes: f64 = setting("VICINAL_SIM_MINUTES").unwrap_or(f64::INFINITY);
        assert!(minutes > 0.0, "the minutes must be more than 0");
        // The default seeds run beside other tests, and the notes of two runs must not mix.
        let is_alone = count.is_some() && !Trace::default().is_printed();
        let cores = || thread::available_parallelism().ok().filter(|_| is_alone);
        Self {
            seeds: first..first.saturating_add(count.map_or(seeds_default, NonZeroU64::get)),
            minutes,
            findings_max: setting("VICINAL_SIM_FINDINGS").map_or(1, NonZeroUsize::get),
            threads: setting("VICINAL_SIM_THREADS").or_else(cores).map_or(1, NonZeroUsize::get),
        }
    }

    fn sweep(
        &self,
        name: &str,
        expected: &[&'static str],
        run: &(impl Fn(u64, &mut Trace) + Sync),
    ) {
        let began = SystemClock.now();
        let events = expected.iter().map(|event| (*event, (0, 0))).collect();
        let tally = Mutex::new(Tally { events, ..Tally::default() });
        thread::scope(|scope| {
            for _ in 0..self.threads {
                let worker = thread::Builder::new().name("seeds".to_owned());
                let work = || self.work(name, began, &tally, run);
                worker.spawn_scoped(scope, work).expect("a thread can be started");
            }
        });
        let Tally { begun, mut events, findings, spent, .. } =
            tally.into_inner().expect(UNPOISONED);
        println!("\n{:<52}{:>12}{:>10}", "event", "times", "seeds");
        for (event, (times, seeds)) in &events {
            println!("{event:<52}{times:>12}{seeds:>10}");
        }
        let tell = |(seed, finding): (&u64, &String)| {
            format!(
                "{name}, seed {seed}: {finding}\nto see it: make sim SEED={seed} SEEDS=1 TRACE=1"
            )
        };
        // Other threads may have found more meanwhile, which would depend on their speed.
        let findings: Vec<_> = findings.iter().take(self.findings_max).map(tell).collect();
        assert!(findings.is_empty(), "{}", findings.join("\n"));
        let (first, seconds) = (self.seeds.start, (SystemClock.now() - began).as_secs());
        let (last, each) = (first + begun - 1, spent.as_millis() / u128::from(begun));
        println!(
            "\n{name}: seeds {first} to {last} found nothing, in {seconds} s; {each} ms a seed"
        );
        events.retain(|_, (times, _)| *times == 0);
        let never: Vec<_> = events.into_keys().collect();
        assert!(
            begun < COVERING_SEEDS_MIN || never.is_empty(),
            "{name}: never happened: {never:?}"
        );
    }

    /// Runs one seed after another, until none is left or the sweep ends early.
    fn work(
        &self,
        name: &str,
        began: Instant,
        tally: &Mutex<Tally>,
        run: &impl Fn(u64, &mut Trace),
    ) {
        loop {
            let now = SystemClock.now();
            let next = self.next_seed(name, now - began, &mut tally.lock().expect(UNPOISONED));
            let Some(seed) = next else { return };
            let outcome = attempt(seed, run);
            let spent = SystemClock.now() - now;
            tally.lock().expect(UNPOISONED).add(seed, outcome, spent);
        }
    }

    fn next_seed(&self, name: &str, elapsed: Duration, tally: &mut Tally) -> Option<u64> {
        let (begun, count) = (tally.begun, self.seeds.end - self.seeds.start);
        let is_late = begun > 0 && elapsed.as_secs_f64() >= self.minutes * 60.0;
        if begun == count || is_late || tally.findings.len() >= self.findings_max {
            return None;
        }
        if elapsed >= tally.told + PROGRESS_PERIOD {
            tally.told = elapsed;
            println!("{name}: {begun} of {count} seeds after {} s", elapsed.as_secs());
        }
        tally.begun += 1;
        Some(self.seeds.start + begun)
    }
}

impl Tally {
    fn add(&mut self, seed: u64, outcome: Result<Trace, String>, spent: Duration) {
        self.spent += spent;
        match outcome {
            Ok(trace) => {
                for (event, times) in trace.counts {
                    let (all_times, seeds) = self.events.entry(event).or_default();
                    (*all_times, *seeds) = (*all_times + times, *seeds + 1);
                }
            }
            Err(finding) => drop(self.findings.insert(seed, finding)),
        }
    }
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
    use std::sync::Barrier;

    fn failure(
        plan: &Plan,
        expected: &[&'static str],
        run: impl Fn(u64, &mut Trace) + Sync,
    ) -> Option<String> {
        attempt(0, &|_, _| plan.sweep("test", expected, &run)).err()
    }

    fn plan(seeds: u64, threads: usize) -> Plan {
        Plan { seeds: 0..seeds, minutes: f64::INFINITY, findings_max: 1, threads }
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
}
