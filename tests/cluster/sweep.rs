//! Runs many seeds, and reports on them.

use crate::{Trace, known};
use std::collections::{BTreeMap, BTreeSet};
use std::num::{NonZeroU64, NonZeroUsize};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::str::FromStr;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};
use vicinal_types::{Clock as _, SystemClock};

/// A sweep that may take so many seeds must see every expected event.
const COVERING_SEEDS_MIN: u64 = 100;

/// Time between two lines of progress.
const PROGRESS_PERIOD: Duration = Duration::from_secs(10);

const UNPOISONED: &str = "no run holds the lock of the tally";

/// The seeds of a sweep, and what ends it early.
struct Plan {
    seeds: Range<u64>,
    /// Those of the seeds that are run first.
    known: Vec<u64>,
    /// After so many, a sweep goes on only for events that have not happened yet.
    seeds_min: u64,
    minutes: f64,
    findings_max: usize,
    threads: usize,
}

/// The outcomes of the seeds so far. Their order does not matter.
struct Tally {
    /// The seeds that are not begun yet, in their order. Each that is begun is finished.
    waiting: Box<dyn Iterator<Item = u64> + Send>,
    begun: u64,
    events: BTreeMap<&'static str, Occurrences>,
    findings: BTreeMap<u64, String>,
    /// The time of all runs together.
    spent: Duration,
    /// When the last line of progress was printed.
    told: Duration,
}

/// How often an event happened, and in which seeds.
#[derive(Default)]
struct Occurrences {
    times: u64,
    seeds: BTreeSet<u64>,
}

/// Runs the seeds that the environment names on all cores, or else the [share](share_of) of the
/// first `seeds_default` on one. A run panics when it finds something.
///
/// # Panics
/// With the lowest seed that finds something. Also if 100 seeds or more never saw an expected event,
/// because then the simulation no longer tests what it claims to. A share of so many seeds grows until
/// it has seen them all.
pub fn sweep(
    name: &str,
    seeds_default: u64,
    expected: &[&'static str],
    run: impl Fn(u64, &mut Trace) + Sync,
) {
    let plan = Plan::of_environment(name, seeds_default);
    let covering = plan.sweep(name, expected, &run);
    if plan.must_cover() {
        known::record(name, &covering);
    }
}

/// This run takes one in so many seeds: all in CI, and a fifth in `make test`.
pub fn seeds_one_in() -> u64 {
    setting("VICINAL_SEEDS_ONE_IN").map_or(1, NonZeroU64::get)
}

/// How many of a test's seeds this run takes.
pub fn share_of(seeds: u64) -> u64 {
    seeds.div_ceil(seeds_one_in())
}

/// Runs the [share](share_of) of some seeds twice, and at least two if there are so many.
///
/// # Panics
/// If the two traces differ, or if two seeds leave the same one.
pub fn check_repeats(seeds: Range<u64>, run: impl Fn(u64, &mut Trace)) {
    let digest = |seed| {
        attempt(seed, &run).unwrap_or_else(|finding| panic!("seed {seed}: {finding}")).digest()
    };
    let mut seen = BTreeMap::new();
    let count = share_of(seeds.end - seeds.start).max(2);
    for seed in seeds.start..seeds.end.min(seeds.start + count) {
        let first = digest(seed);
        assert_eq!(digest(seed), first, "seed {seed} left two different traces");
        assert_eq!(seen.insert(first, seed), None, "seed {seed} left the trace of another");
    }
}

/// The first of the seeds whose run finds something, and its message.
pub fn first_finding(
    mut seeds: impl Iterator<Item = u64>,
    run: impl Fn(u64, &mut Trace),
) -> Option<(u64, String)> {
    seeds.find_map(|seed| Some((seed, attempt(seed, &run).err()?)))
}

/// A seed that finds a planted bug, and its message. `run` hears whether to plant it. The seed that
/// last found the bug in this simulation is tried first.
///
/// # Panics
/// If no seed finds anything, or if that seed finds something without the bug too.
pub fn find_planted(
    simulation: &str,
    bug: impl std::fmt::Debug,
    seeds: Range<u64>,
    run: impl Fn(u64, bool, &mut Trace),
) -> (u64, String) {
    let purpose = format!("{simulation} finds {bug:?}");
    let seeds = known::first(known::seeds_for(&purpose, &seeds), seeds);
    let found = first_finding(seeds, |seed, trace| run(seed, true, trace));
    let (seed, how) = found.unwrap_or_else(|| panic!("{bug:?} is not found"));
    let without = first_finding(seed..seed + 1, |seed, trace| run(seed, false, trace));
    assert_eq!(without, None, "the finding of {bug:?} has another cause");
    known::record(&purpose, &[seed]);
    (seed, how)
}

impl Plan {
    fn of_environment(name: &str, seeds_default: u64) -> Self {
        let first: u64 = setting("VICINAL_SIM_SEED").unwrap_or(0);
        let count: Option<NonZeroU64> = setting("VICINAL_SIM_SEEDS");
        let minutes: f64 = setting("VICINAL_SIM_MINUTES").unwrap_or(f64::INFINITY);
        assert!(minutes > 0.0, "the minutes must be more than 0");
        // The default seeds run beside other tests, and the notes of two runs must not mix.
        let is_alone = count.is_some() && !Trace::default().is_printed();
        let cores = || thread::available_parallelism().ok().filter(|_| is_alone);
        let seeds = first..first.saturating_add(count.map_or(seeds_default, NonZeroU64::get));
        let seeds_min = count.map_or_else(|| share_of(seeds_default), NonZeroU64::get);
        let is_share = seeds_min < seeds.end - seeds.start;
        Self {
            known: if is_share { known::seeds_for(name, &seeds) } else { Vec::new() },
            seeds,
            seeds_min,
            minutes,
            findings_max: setting("VICINAL_SIM_FINDINGS").map_or(1, NonZeroUsize::get),
            threads: setting("VICINAL_SIM_THREADS").or_else(cores).map_or(1, NonZeroUsize::get),
        }
    }

    fn must_cover(&self) -> bool {
        self.seeds.end - self.seeds.start >= COVERING_SEEDS_MIN
    }

    /// Returns a few seeds that together show all the expected events that happened.
    fn sweep(
        &self,
        name: &str,
        expected: &[&'static str],
        run: &(impl Fn(u64, &mut Trace) + Sync),
    ) -> Vec<u64> {
        let began = SystemClock.now();
        let tally = Mutex::new(Tally {
            waiting: Box::new(known::first(self.known.clone(), self.seeds.clone())),
            begun: 0,
            events: expected.iter().map(|event| (*event, Occurrences::default())).collect(),
            findings: BTreeMap::new(),
            spent: Duration::ZERO,
            told: Duration::ZERO,
        });
        thread::scope(|scope| {
            for _ in 0..self.threads {
                let worker = thread::Builder::new().name("seeds".to_owned());
                let work = || self.work(name, began, &tally, run);
                worker.spawn_scoped(scope, work).expect("a thread can be started");
            }
        });
        let tally = tally.into_inner().expect(UNPOISONED);
        let Tally { begun, ref events, ref findings, spent, .. } = tally;
        println!("\n{:<52}{:>12}{:>10}", "event", "times", "seeds");
        for (event, Occurrences { times, seeds }) in events {
            println!("{event:<52}{times:>12}{:>10}", seeds.len());
        }
        let tell = |(seed, finding): (&u64, &String)| {
            format!(
                "{name}, seed {seed}: {finding}\nto see it: make sim SEED={seed} SEEDS=1 TRACE=1"
            )
        };
        // Other threads may have found more meanwhile, which would depend on their speed.
        let findings: Vec<_> = findings.iter().take(self.findings_max).map(tell).collect();
        assert!(findings.is_empty(), "{}", findings.join("\n"));
        let first = self.seeds.start;
        let seconds = (SystemClock.now() - began).as_secs();
        let each_ms = spent.as_millis() / u128::from(begun);
        println!(
            "\n{name}: {begun} seeds from {first} on found nothing, in {seconds} s; {each_ms} ms a seed"
        );
        let never = tally.missing_events();
        assert!(
            begun < COVERING_SEEDS_MIN || never.is_empty(),
            "{name}: never happened: {never:?}"
        );
        covering_seeds(expected.iter().map(|event| &events[event].seeds).collect())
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
        let begun = tally.begun;
        let is_covered = !self.must_cover() || tally.missing_events().is_empty();
        let is_done = begun >= self.seeds_min && is_covered;
        let is_late = begun > 0 && elapsed.as_secs_f64() >= self.minutes * 60.0;
        if is_done || is_late || tally.findings.len() >= self.findings_max {
            return None;
        }
        if elapsed >= tally.told + PROGRESS_PERIOD {
            tally.told = elapsed;
            println!("{name}: {begun} of {} seeds after {} s", self.seeds_min, elapsed.as_secs());
        }
        let seed = tally.waiting.next()?;
        tally.begun += 1;
        Some(seed)
    }
}

impl Tally {
    fn missing_events(&self) -> Vec<&'static str> {
        let missing = self.events.iter().filter(|(_, occurrences)| occurrences.times == 0);
        missing.map(|(event, _)| *event).collect()
    }

    fn add(&mut self, seed: u64, outcome: Result<Trace, String>, spent: Duration) {
        self.spent += spent;
        match outcome {
            Ok(trace) => {
                for (event, times) in trace.counts {
                    let occurrences = self.events.entry(event).or_default();
                    occurrences.times += times;
                    occurrences.seeds.insert(seed);
                }
            }
            Err(finding) => drop(self.findings.insert(seed, finding)),
        }
    }
}

/// A few seeds, among which is one of each set that has any. Small sets choose first.
fn covering_seeds(mut sets: Vec<&BTreeSet<u64>>) -> Vec<u64> {
    sets.sort_by_key(|seeds| seeds.len());
    let mut chosen = BTreeSet::new();
    for seeds in sets {
        if seeds.is_disjoint(&chosen) {
            chosen.extend(seeds.first());
        }
    }
    chosen.into_iter().collect()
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
mod tests;
