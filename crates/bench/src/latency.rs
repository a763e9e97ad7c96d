//! Latencies by percentile.

use hdrhistogram::Histogram;
use serde::Serialize;
use std::time::Duration;
use vicinal_terminal::failure::Failure;

/// The longest latency that the histogram can distinguish.
const NANOS_MAX: u64 = 3_600_000_000_000;

/// A histogram of latencies with three significant digits.
#[derive(Clone, Debug)]
pub struct Latencies {
    nanos: Histogram<u64>,
}

/// Percentiles in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[expect(missing_docs, reason = "each field is named after its percentile")]
pub struct Percentiles {
    pub min_us: f64,
    pub mean_us: f64,
    pub p50_us: f64,
    pub p90_us: f64,
    pub p95_us: f64,
    pub p99_us: f64,
    pub p999_us: f64,
    pub max_us: f64,
}

impl Default for Latencies {
    fn default() -> Self {
        let nanos = Histogram::new_with_bounds(1, NANOS_MAX, 3).expect("the bounds are in order");
        Self { nanos }
    }
}

impl Latencies {
    /// Adds one latency.
    pub fn record(&mut self, latency: Duration) {
        let nanos = u64::try_from(latency.as_nanos()).unwrap_or(NANOS_MAX);
        self.nanos.saturating_record(nanos);
    }

    pub(crate) fn add(&mut self, other: &Self) -> Result<(), Failure> {
        let added = self.nanos.add(&other.nanos);
        added.map_err(|error| Failure::new(format!("latencies do not add up: {error}")))
    }

    pub(crate) fn count(&self) -> u64 {
        self.nanos.len()
    }

    /// The percentiles of all latencies so far.
    pub fn percentiles(&self) -> Percentiles {
        let micros = |nanos: u64| nanos as f64 / 1e3;
        let at = |percent| micros(self.nanos.value_at_percentile(percent));
        Percentiles {
            min_us: micros(self.nanos.min()),
            mean_us: self.nanos.mean() / 1e3,
            p50_us: at(50.0),
            p90_us: at(90.0),
            p95_us: at(95.0),
            p99_us: at(99.0),
            p999_us: at(99.9),
            max_us: micros(self.nanos.max()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_those_of_what_was_recorded() {
        let (mut all, mut half) = (Latencies::default(), Latencies::default());
        for micros in 1..=500 {
            all.record(Duration::from_micros(micros));
            half.record(Duration::from_micros(500 + micros));
        }
        all.add(&half).expect("the same bounds");
        let found = all.percentiles();
        let near = |found: f64, expected: f64| {
            assert!((found / expected - 1.0).abs() < 0.002, "{found} is not {expected}");
        };
        near(found.min_us, 1.0);
        near(found.mean_us, 500.5);
        near(found.p50_us, 500.0);
        near(found.p99_us, 990.0);
        near(found.p999_us, 999.0);
        near(found.max_us, 1_000.0);
    }
}
