//! The results of a scenario.

use super::books::{Books, Errors, Outcomes, Point, known, millis};
use super::file::Scenario;
use crate::latency::Percentiles;
use serde::Serialize;
use std::collections::BTreeMap;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Memory is level if it grows by no more than this share of its mean, or by no more than a few
/// buffers, which a small process may gain at any time.
const LEVEL_SHARE: f64 = 0.05;
const LEVEL_BYTES: f64 = 8.0 * MIB;
const MIB: f64 = 1_048_576.0;

/// Fewer samples show no trend.
const SAMPLES_MIN: usize = 3;

#[derive(Debug, Serialize)]
pub(super) struct Report {
    pub(super) users: u32,
    /// Requests that were due each second.
    pub(super) rate_due: f64,
    pub(super) seconds: f64,
    pub(super) interrupted: bool,
    pub(super) success_percent_min: f64,
    pub(super) total: Summary,
    pub(super) operations: Vec<Summary>,
    pub(super) errors: BTreeMap<String, Errors>,
    /// By address, as the lists of the timeline.
    pub(super) memory: Vec<Memory>,
    pub(super) timeline: Vec<Point>,
}

/// The requests of one operation, or of all.
#[derive(Debug, Serialize)]
pub(super) struct Summary {
    name: String,
    requests: u64,
    failed: u64,
    success_percent: f64,
    /// Answers a second.
    rate: f64,
    /// Of the answered requests, if there are any.
    #[serde(flatten)]
    latency: Option<Percentiles>,
}

#[derive(Debug, Serialize)]
pub(super) struct Memory {
    address: String,
    /// None if the server has missed more than a third of the samples.
    last_half: Option<Trend>,
}

/// The straight line that fits some samples best.
#[derive(Clone, Copy, Debug, Serialize)]
struct Trend {
    mean_bytes: f64,
    growth_bytes: f64,
    is_level: bool,
}

impl Report {
    pub(super) fn new(
        scenario: &Scenario,
        books: &Books,
        timeline: Vec<Point>,
        addresses: Vec<String>,
    ) -> Result<Self, Failure> {
        let (pages, seconds) = (books.pages(), timeline.last().map_or(0.0, |last| last.at_s));
        let (mut all, mut operations) = (Outcomes::default(), Vec::new());
        for (name, outcomes) in &pages.operations {
            all.answered.add(&outcomes.answered)?;
            all.failed += outcomes.failed;
            operations.push(Summary::new(name, outcomes, seconds));
        }
        let late = &timeline[timeline.len().saturating_sub(1) / 2..];
        let memory = |(node, address): (usize, String)| {
            let sample = |point: &Point| Some((point.at_s, point.memory_bytes[node]? as f64));
            let samples: Vec<_> = late.iter().filter_map(sample).collect();
            let is_known = samples.len() >= SAMPLES_MIN && 3 * samples.len() >= 2 * late.len();
            Memory { address, last_half: is_known.then(|| Trend::of(&samples)) }
        };
        Ok(Self {
            users: scenario.users,
            rate_due: f64::from(scenario.users) * scenario.rate,
            seconds,
            interrupted: false,
            success_percent_min: scenario.success_percent,
            total: Summary::new("all", &all, seconds),
            operations,
            errors: pages.errors.clone(),
            memory: addresses.into_iter().enumerate().map(memory).collect(),
            timeline,
        })
    }

    /// Fails unless the run came to its end, and enough requests succeeded.
    pub(super) fn verdict(&self) -> Result<(), Failure> {
        let (Summary { requests, failed, success_percent, .. }, least) =
            (&self.total, self.success_percent_min);
        // 999 of 1,000 are 99.9 %, however the floats are rounded.
        if success_percent + 1e-9 < least {
            return Err(Failure::new(format!(
                "{failed} of {requests} requests failed, and the scenario asks that {least} % succeed"
            )));
        }
        if self.interrupted {
            return Err(Failure::new(format!(
                "the run was interrupted after {:.1} s",
                self.seconds
            )));
        }
        Ok(())
    }

    pub(super) fn print(&self) -> Result<(), Failure> {
        let Self { users, rate_due, seconds, success_percent_min, .. } = self;
        output::line(format_args!(
            "{users} users, {rate_due:.1} requests/s due, {seconds:.1} s\n"
        ))?;
        self.print_timeline()?;
        output::line("")?;
        let mut columns = vec![("operation", Align::Left)];
        let figures =
            ["requests", "failed", "rate/s", "p50 ms", "p90 ms", "p99 ms", "p99.9 ms", "max ms"];
        columns.extend(figures.map(|header| (header, Align::Right)));
        let mut grid = Grid::new(&columns);
        for summary in self.operations.iter().chain([&self.total]) {
            grid.row(summary.cells());
        }
        grid.print()?;
        output::line("")?;
        for (code, Errors { count, first_message }) in &self.errors {
            output::line(format_args!("errors {code} {count}, first: {first_message}"))?;
        }
        for Memory { address, last_half } in &self.memory {
            let trend = last_half.map_or_else(|| "too few samples".to_owned(), Trend::text);
            output::line(format_args!("memory of {address} over the last half: {trend}"))?;
        }
        let percent = (self.total.success_percent * 1e3 + 1e-6).floor() / 1e3;
        output::line(format_args!("{percent} % succeeded, {success_percent_min} % must"))
    }

    fn print_timeline(&self) -> Result<(), Failure> {
        let mut headers = ["s", "rate/s", "failed", "p50 ms", "p99 ms"].map(String::from).to_vec();
        for node in 1..=self.memory.len() {
            let number = if self.memory.len() > 1 { format!(" {node}") } else { String::new() };
            headers.extend([format!("cores{number}"), format!("MiB{number}")]);
        }
        let columns: Vec<_> =
            headers.iter().map(|header| (header.as_str(), Align::Right)).collect();
        let mut grid = Grid::new(&columns);
        for point in &self.timeline {
            let mut cells = vec![format!("{:.1}", point.at_s), output::rate(point.rate)];
            cells.extend([output::count(point.failed), millis(point.p50_us), millis(point.p99_us)]);
            for (cores, bytes) in point.cores.iter().zip(&point.memory_bytes) {
                cells.push(known(cores.map(|cores| format!("{cores:.2}"))));
                cells.push(known(bytes.map(|bytes| output::rate(bytes as f64 / MIB))));
            }
            grid.row(cells);
        }
        grid.print()
    }
}

impl Summary {
    fn new(name: &str, Outcomes { answered, failed }: &Outcomes, seconds: f64) -> Self {
        let requests = answered.count() + failed;
        Self {
            name: name.to_owned(),
            requests,
            failed: *failed,
            success_percent: 100.0 - 100.0 * *failed as f64 / requests.max(1) as f64,
            rate: answered.count() as f64 / seconds,
            latency: (answered.count() > 0).then(|| answered.percentiles()),
        }
    }

    fn cells(&self) -> Vec<String> {
        let mut cells = vec![self.name.clone(), output::count(self.requests)];
        cells.extend([output::count(self.failed), format!("{:.1}", self.rate)]);
        let micros =
            self.latency.map(|of| [of.p50_us, of.p90_us, of.p99_us, of.p999_us, of.max_us]);
        cells.extend(micros.map_or([None; 5], |micros| micros.map(Some)).map(millis));
        cells
    }
}

impl Trend {
    /// Fits pairs of seconds and bytes by least squares. Memory rises and falls with each flush, so
    /// the first and the last sample alone would say little.
    fn of(samples: &[(f64, f64)]) -> Self {
        let mean = |of: &dyn Fn(&(f64, f64)) -> f64| {
            samples.iter().map(of).sum::<f64>() / samples.len() as f64
        };
        let (middle, mean_bytes) = (mean(&|(at, _)| *at), mean(&|(_, bytes)| *bytes));
        let slope = mean(&|(at, bytes)| (at - middle) * (bytes - mean_bytes))
            / mean(&|(at, _)| (at - middle).powi(2));
        let growth_bytes = slope * (samples[samples.len() - 1].0 - samples[0].0);
        let is_level = growth_bytes <= LEVEL_BYTES.max(LEVEL_SHARE * mean_bytes);
        Self { mean_bytes, growth_bytes, is_level }
    }

    fn text(self) -> String {
        let word = if self.is_level { "level" } else { "growing" };
        let (growth, mean) = (self.growth_bytes / MIB, self.mean_bytes / MIB);
        format!("{word}, {growth:+.1} MiB at a mean of {mean:.1} MiB")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leak_is_told_from_the_teeth_of_flushes() {
        let is_level = |mib: fn(f64) -> f64| {
            let samples: Vec<_> = (0..30).map(f64::from).map(|at| (at, mib(at) * MIB)).collect();
            Trend::of(&samples).is_level
        };
        assert!(is_level(|_| 400.0) && is_level(|at| 400.0 - 5.0 * at));
        assert!(is_level(|at| 400.0 + 20.0 * (at % 3.0)), "the last is 10 % above the first");
        assert!(is_level(|at| 20.0 + 0.2 * at), "a few buffers");
        assert!(!is_level(|at| 400.0 + at));
    }
}
