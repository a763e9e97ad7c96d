//! Times of requests in buckets. A histogram of the recorder would keep each value until its next upkeep.

use std::fmt::Display;
use std::time::Duration;
use vicinal_observe::Scrape;

/// The upper bounds for whole requests, in microseconds.
pub(crate) const REQUEST_BOUNDS_US: [u64; 17] = [
    50, 100, 200, 400, 700, 1_000, 2_000, 4_000, 7_000, 10_000, 20_000, 50_000, 100_000, 250_000,
    1_000_000, 2_500_000, 10_000_000,
];

/// Those for phases. They are few, since there is a series for each phase.
pub(crate) const PHASE_BOUNDS_US: [u64; 7] =
    [10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000];

/// The times up to each bound and then those above, with their sum.
#[derive(Clone, Copy)]
pub(crate) struct Histogram<const BOUNDS: usize> {
    bounds_us: &'static [u64; BOUNDS],
    counts: [u64; BOUNDS],
    above: u64,
    nanos: u128,
}

impl<const BOUNDS: usize> Histogram<BOUNDS> {
    pub(crate) fn new(bounds_us: &'static [u64; BOUNDS]) -> Self {
        Self { bounds_us, counts: [0; BOUNDS], above: 0, nanos: 0 }
    }

    pub(crate) fn note(&mut self, nanos: u64) {
        // Most times are in the first buckets.
        let at = self.bounds_us.iter().position(|us| nanos <= us.saturating_mul(1_000));
        *at.map_or(&mut self.above, |at| &mut self.counts[at]) += 1;
        self.nanos += u128::from(nanos);
    }

    pub(crate) fn add(&mut self, more: &Self) {
        self.counts.iter_mut().zip(more.counts).for_each(|(sum, count)| *sum += count);
        self.above += more.above;
        self.nanos += more.nanos;
    }

    /// Adds its series, once it has a value.
    pub(crate) fn scrape(
        &self,
        name: &'static str,
        labels: &[(&'static str, &dyn Display)],
        scrape: &mut Scrape,
    ) {
        let (bounds, counts) =
            (self.bounds_us.map(|us| us as f64 / 1e6), [&self.counts[..], &[self.above]].concat());
        if counts.iter().any(|count| *count > 0) {
            scrape.histogram(name, labels, (&bounds, &counts), self.nanos as f64 / 1e9);
        }
    }
}

/// A time in the unit of histograms.
pub(crate) fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bound_belongs_to_its_bucket() {
        let (mut histogram, mut scrape, mut text) =
            (Histogram::new(&PHASE_BOUNDS_US), Scrape::default(), String::new());
        [10_000, 10_001, 11_000_000_000].into_iter().for_each(|nanos| histogram.note(nanos));
        histogram.scrape(vicinal_observe::PHASE_SECONDS, &[], &mut scrape);
        scrape.write(&mut text);
        for end in
            [r#"0.00001"} 1"#, r#"0.0001"} 2"#, r#""10"} 2"#, r#"+Inf"} 3"#, "sum 11.000020001"]
        {
            assert!(text.lines().any(|line| line.ends_with(end)), "{end}: {text}");
        }
    }
}
