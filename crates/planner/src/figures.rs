//! Measurements of indexes: ranking them, and finding those that no other beats.

use vicinal_types::IndexObjective;

/// The measurements of an index at one effort.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Figures {
    /// The part of the true neighbours that it finds.
    pub recall: f64,
    /// Queries answered in a second.
    pub rate: f64,
    /// The size of the index, including the rows.
    pub bytes: u64,
    /// Build time in seconds.
    pub build_s: f64,
}

/// The objective of an index and its constraints.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Wishes {
    /// The quantity to optimise.
    pub objective: IndexObjective,
    /// The minimum recall.
    pub min_recall: f64,
    /// Minimum queries per second; 0 for no limit.
    pub min_rate: f64,
    /// Maximum bytes including the rows, if limited.
    pub max_bytes: Option<u64>,
    /// Maximum build time in seconds, if limited.
    pub max_build_s: Option<f64>,
}

/// The penalty for violating a constraint. It exceeds any cost without violations.
const BROKEN: f64 = 1e9;

/// The weight of a recall shortfall relative to other violations. The last hundredth of recall is
/// expensive.
const RECALL_WEIGHT: f64 = 20.0;

/// The fraction by which a rate or size must improve to count as better.
const MARGIN: f64 = 0.05;

impl Wishes {
    /// The cost of these figures; lower is better. Figures that violate a constraint cost more than
    /// any that meet all, and the cost grows with the violation.
    pub fn cost(&self, figures: &Figures) -> f64 {
        let short = (self.min_recall - figures.recall).max(0.0) * RECALL_WEIGHT
            + beyond(self.min_rate, figures.rate)
            + self.max_bytes.map_or(0.0, |max| beyond(figures.bytes as f64, max as f64))
            + self.max_build_s.map_or(0.0, |max| beyond(figures.build_s, max));
        if short > 0.0 {
            return BROKEN * (1.0 + short);
        }
        match self.objective {
            IndexObjective::Latency | IndexObjective::Throughput => 1.0 / figures.rate.max(1e-6),
            IndexObjective::Memory => figures.bytes as f64 / 1e6,
        }
    }

    /// Whether a new index beats the old one by more than measurement noise.
    pub fn prefer(&self, new: &Figures, old: &Figures) -> bool {
        self.are_kept(new) && self.cost(new) < self.cost(old) * (1.0 - MARGIN)
    }

    /// Whether the figures meet all constraints.
    pub fn are_kept(&self, figures: &Figures) -> bool {
        self.cost(figures) < BROKEN
    }
}

/// The number of doublings by which `more` exceeds `bound`, or 0.
fn beyond(more: f64, bound: f64) -> f64 {
    if more <= bound { 0.0 } else { (more / bound.max(1e-9)).log2() }
}

/// The positions of the Pareto-optimal figures, by ascending recall and then fastest first.
///
/// Differences within measurement noise count as equal: a thousandth of recall, a twentieth of the
/// rate, a hundredth of the bytes, a fifth of the build time. Among equal figures, the first is
/// kept.
pub fn front(all: &[Figures]) -> Vec<usize> {
    let steps: Vec<_> = all.iter().map(steps).collect();
    let is_beaten = |at: usize| {
        steps.iter().enumerate().any(|(other, theirs)| {
            let is_as_good = theirs.iter().zip(&steps[at]).all(|(theirs, own)| theirs >= own);
            is_as_good && (*theirs != steps[at] || other < at)
        })
    };
    let mut front: Vec<_> = (0..all.len()).filter(|at| !is_beaten(*at)).collect();
    front.sort_by(|&a, &b| {
        let (a, b) = (&all[a], &all[b]);
        a.recall.total_cmp(&b.recall).then(b.rate.total_cmp(&a.rate))
    });
    front
}

/// Rounds figures to steps the size of their uncertainty; higher is better.
fn steps(figures: &Figures) -> [i64; 4] {
    #[expect(clippy::cast_possible_truncation, reason = "some thousand steps at most")]
    let step = |value: f64| value.round() as i64;
    let of_ratio = |value: f64, ratio: f64| step(value.max(1e-6).ln() / ratio.ln_1p());
    [
        step(figures.recall * 1_000.0),
        of_ratio(figures.rate, 0.05),
        -of_ratio(figures.bytes as f64, 0.01),
        -of_ratio(figures.build_s, 0.2),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn figures(recall: f64, rate: f64, bytes: u64, build_s: f64) -> Figures {
        Figures { recall, rate, bytes, build_s }
    }

    const WISHES: Wishes = Wishes {
        objective: IndexObjective::Latency,
        min_recall: 0.95,
        min_rate: 0.0,
        max_bytes: Some(1_000_000),
        max_build_s: Some(60.0),
    };

    #[test]
    fn the_front_has_what_nothing_beats() {
        let all = [
            figures(0.99, 1_000.0, 500, 10.0),
            // Slower, and better in nothing.
            figures(0.99, 800.0, 500, 10.0),
            // Slower, and smaller.
            figures(0.99, 800.0, 400, 10.0),
            figures(0.90, 5_000.0, 500, 10.0),
            // The same as the first, as far as one can tell.
            figures(0.9901, 1_010.0, 501, 10.5),
            // Built faster.
            figures(0.90, 5_000.0, 500, 2.0),
        ];
        assert_eq!(front(&all), [5, 0, 2]);
        assert!(front(&[]).is_empty());
    }

    #[test]
    fn every_measured_point_is_on_the_front_or_beaten_by_one_that_is() {
        let mut seed = 1_u64;
        let mut next = |range: u64| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(99);
            (seed >> 33) % range
        };
        let all: Vec<_> = (0..200)
            .map(|_| {
                let recall = next(100) as f64 / 100.0;
                figures(recall, 10.0 + next(1_000) as f64, 1 + next(1_000), 1.0 + next(50) as f64)
            })
            .collect();
        let front = front(&all);
        assert!(!front.is_empty() && front.len() < all.len());
        for point in &all {
            let beats =
                |at: &usize| steps(&all[*at]).iter().zip(steps(point)).all(|(a, b)| *a >= b);
            assert!(front.iter().any(beats), "{point:?}");
        }
    }

    #[test]
    fn a_broken_wish_costs_more_than_any_that_keeps_all() {
        let fast = WISHES.cost(&figures(0.96, 9_000.0, 900_000, 50.0));
        let slow = WISHES.cost(&figures(1.0, 1.0, 900_000, 50.0));
        assert!(fast < slow);
        let broken = [
            figures(0.94, 9_000.0, 900_000, 50.0),
            figures(0.90, 9_000.0, 900_000, 50.0),
            figures(0.96, 9_000.0, 1_100_000, 50.0),
            figures(0.96, 9_000.0, 900_000, 61.0),
        ];
        let costs = broken.map(|figures| WISHES.cost(&figures));
        assert!(costs.iter().all(|cost| *cost > slow), "{costs:?}");
        assert!(costs[0] < costs[1], "nearer is better");
        assert!(broken.iter().all(|figures| !WISHES.are_kept(figures)));
        let memory = Wishes { objective: IndexObjective::Memory, min_rate: 100.0, ..WISHES };
        assert!(!memory.are_kept(&figures(1.0, 99.0, 1, 1.0)));
        let [small, large] = [10_000, 20_000].map(|bytes| figures(0.96, 200.0, bytes, 1.0));
        assert!(memory.cost(&small) < memory.cost(&large));
    }

    #[test]
    fn a_new_index_is_preferred_when_it_is_clearly_better() {
        let old = figures(0.96, 1_000.0, 1_000, 1.0);
        let prefer = |recall, rate| WISHES.prefer(&figures(recall, rate, 1_000, 1.0), &old);
        assert!(prefer(0.95, 1_100.0) && !prefer(0.95, 1_040.0) && !prefer(0.94, 9_000.0));
        let poor = figures(0.5, 9_000.0, 1_000, 1.0);
        assert!(WISHES.prefer(&old, &poor), "whatever it takes, the recall comes first");
    }
}
