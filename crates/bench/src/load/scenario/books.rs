//! The outcomes of a scenario's requests. Their memory does not grow with the run.

use crate::latency::Latencies;
use crate::nodes::Usage;
use serde::Serialize;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use vicinal_terminal::output;

/// The lock guards all counts, and is held for one entry.
pub(super) struct Books(Mutex<Pages>);

pub(super) struct Pages {
    /// In the order of the mix.
    pub(super) operations: Vec<(String, Outcomes)>,
    pub(super) errors: BTreeMap<String, Errors>,
    /// Since the last point of the timeline.
    interval: Outcomes,
}

#[derive(Default)]
pub(super) struct Outcomes {
    pub(super) answered: Latencies,
    pub(super) failed: u64,
}

/// The failures with one code.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Errors {
    pub(super) count: u64,
    pub(super) first_message: String,
}

/// One interval of the timeline. The lists have an entry for each address.
#[derive(Debug, Serialize)]
pub(super) struct Point {
    /// The end of the interval.
    pub(super) at_s: f64,
    /// Answers a second.
    pub(super) rate: f64,
    pub(super) failed: u64,
    pub(super) p50_us: Option<f64>,
    pub(super) p99_us: Option<f64>,
    pub(super) cores: Vec<Option<f64>>,
    pub(super) memory_bytes: Vec<Option<u64>>,
}

impl Books {
    pub(super) fn new(names: Vec<String>) -> Self {
        let operations = names.into_iter().map(|name| (name, Outcomes::default())).collect();
        let (errors, interval) = Default::default();
        Self(Mutex::new(Pages { operations, errors, interval }))
    }

    pub(super) fn pages(&self) -> MutexGuard<'_, Pages> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn answered(&self, operation: usize, latency: Duration) {
        let mut pages = self.pages();
        pages.operations[operation].1.answered.record(latency);
        pages.interval.answered.record(latency);
    }

    pub(super) fn failed(&self, operation: usize, code: String, message: impl FnOnce() -> String) {
        let mut pages = self.pages();
        pages.operations[operation].1.failed += 1;
        pages.interval.failed += 1;
        let first = || Errors { count: 0, first_message: message() };
        pages.errors.entry(code).or_insert_with(first).count += 1;
    }

    pub(super) fn take_interval(&self) -> Outcomes {
        let next = Outcomes::default();
        std::mem::replace(&mut self.pages().interval, next)
    }
}

impl Point {
    /// `nodes` has the usage of each server at the start and at the end of the interval.
    pub(super) fn new<'a>(
        seconds: Range<f64>,
        outcomes: &Outcomes,
        nodes: impl Iterator<Item = (&'a Option<Usage>, &'a Option<Usage>)>,
    ) -> Self {
        let (length, answered) = (seconds.end - seconds.start, outcomes.answered.count());
        let latency = (answered > 0).then(|| outcomes.answered.percentiles());
        let figures = |(before, now): (&Option<Usage>, &Option<Usage>)| {
            let cores = now.zip(*before).and_then(|(to, from)| to.cores_since(from));
            (cores, now.map(|now| now.memory_bytes))
        };
        let (cores, memory_bytes) = nodes.map(figures).unzip();
        Self {
            at_s: seconds.end,
            rate: answered as f64 / length,
            failed: outcomes.failed,
            p50_us: latency.map(|latency| latency.p50_us),
            p99_us: latency.map(|latency| latency.p99_us),
            cores,
            memory_bytes,
        }
    }

    pub(super) fn progress(&self, duration: Duration) -> String {
        let Self { at_s, failed, .. } = self;
        let (all, rate, p99) =
            (duration.as_secs_f64(), output::rate(self.rate), millis(self.p99_us));
        let memory: Vec<_> =
            self.memory_bytes.iter().map(|of| known(of.map(output::bytes))).collect();
        let memory = memory.join(" + ");
        format!("{at_s:.1} of {all} s: {rate}/s, {failed} failed, p99 {p99} ms, memory {memory}")
    }
}

pub(super) fn millis(micros: Option<f64>) -> String {
    known(micros.map(|micros| format!("{:.2}", micros / 1e3)))
}

pub(super) fn known(cell: Option<String>) -> String {
    cell.unwrap_or_else(|| "–".to_owned())
}
