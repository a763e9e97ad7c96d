//! Tells hard queries from easy ones during a walk, and gives them more effort.
//!
//! A query's *contrast* says how much nearer its tenth neighbour is than an average row. It is
//! proportional to the cosine between the query and that neighbour, seen from the rows' mean. Where
//! it is low, many rows are almost as near as the answer, and a walk misses more. That is true of
//! some rows, and of most queries from another domain.
//!
//! Each graph knows the usual contrast of its own rows. A query with less gets a multiple of the
//! effort that was asked for. No query gets less.

use super::query::Query;
use crate::Vectors;
use crate::codes::floats;
use crate::neighbors::Ranked;
use crate::rivals::TIMES_MAX;
use vicinal_distance::kernels;
use vicinal_types::Metric;

/// The neighbour whose key counts.
pub(super) const NEIGHBOR: usize = 10;

/// Rows from which the usual contrast is taken.
pub(super) const SAMPLE_ROWS: usize = 128;

/// The percentage of the rows with less than the usual contrast.
const HARD_PERCENT: usize = 30;

/// The effort grows with this power of the lack of contrast.
const POWER: i32 = 3;

/// Rows from which the spread is taken.
const SPREAD_ROWS: u32 = 256;

/// The contrast that is usual among the rows of a graph.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Contrast {
    /// An average row's key minus the key of the mean. It is 0 unless keys are squared distances.
    pub(super) spread: f32,
    /// 0 if it is unknown. All queries then get the same effort.
    pub(super) usual: f32,
}

impl Contrast {
    /// Measures the spread of rows around their mean. The usual contrast is still unknown.
    pub(super) fn around(mean: &[f32], vectors: &Vectors) -> Self {
        let kind = vectors.vector_type();
        if kind.metric() != Metric::L2 {
            return Self::default();
        }
        let (mut values, mut spread, mut count) = (vec![0.0; kind.dim()], 0.0, 0.0);
        for row in floats::sample(vectors, SPREAD_ROWS) {
            floats::decode(kind.element(), vectors.row(row), &mut values);
            count += 1.0;
            spread += (kernels().l2_f32(&values, mean) - spread) / count;
        }
        Self { spread: if spread.is_finite() { spread } else { 0.0 }, usual: 0.0 }
    }

    /// The contrast of a query from the vertices that its walk found, if these are enough.
    pub(super) fn of_walk(self, query: &Query, found: &mut [Ranked]) -> Option<f32> {
        let neighbor =
            (found.len() >= NEIGHBOR).then(|| found.select_nth_unstable(NEIGHBOR - 1))?;
        self.of(query, *neighbor.1)
    }

    /// The contrast of a query with this neighbour.
    pub(super) fn of(self, query: &Query, neighbor: Ranked) -> Option<f32> {
        let contrast = (query.mean_key + self.spread - neighbor.key()) / query.distance_to_mean();
        contrast.is_finite().then_some(contrast)
    }

    /// Takes the usual contrast from those of some rows.
    pub(super) fn among(self, sample: &mut [f32]) -> Self {
        sample.sort_unstable_by(f32::total_cmp);
        let usual = sample.get(sample.len() * HARD_PERCENT / 100);
        Self { usual: usual.map_or(0.0, |usual| usual.max(0.0)), ..self }
    }

    /// Prepares the judgement of one query, if the usual contrast is known.
    pub(super) fn gauge(self, query: &Query) -> Option<Gauge> {
        (self.usual > 0.0).then(|| Gauge {
            average: query.mean_key + self.spread,
            usual_lead: self.usual * query.distance_to_mean(),
        })
    }
}

/// Judges one query by the key of its neighbour.
#[derive(Clone, Copy, Debug)]
pub(super) struct Gauge {
    /// The key of an average row.
    average: f32,
    /// How far below that the neighbour's key is at the usual contrast.
    usual_lead: f32,
}

impl Gauge {
    /// The factor on the effort, from 1 to [`TIMES_MAX`].
    #[inline]
    pub(super) fn times(self, key: f32) -> f32 {
        let lead = (self.average - key).max(0.0);
        if lead < self.usual_lead {
            (self.usual_lead / lead).powi(POWER).min(TIMES_MAX)
        } else {
            1.0
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_effort_grows_only_below_the_usual_contrast_and_within_bounds() {
        let gauge = Gauge { average: 10.0, usual_lead: 6.0 };
        let times = [0.0, 4.0, 6.0, 7.0, 10.0, 99.0, f32::INFINITY].map(|key| gauge.times(key));
        assert_eq!(times, [1.0, 1.0, 3.375, 4.0, 4.0, 4.0, 4.0]);
        let at_the_mean = Gauge { usual_lead: 0.0, ..gauge };
        let overflowed = Gauge { usual_lead: f32::NAN, ..gauge };
        assert_eq!([at_the_mean.times(10.0), overflowed.times(7.0)], [1.0; 2]);
    }

    #[test]
    fn rows_without_contrast_leave_it_unknown() {
        let usual = |sample: &mut [f32]| Contrast::default().among(sample).usual;
        let mut sample = [9.0, 1.0, 8.0, 2.0, 7.0, 3.0, 6.0, 4.0, 5.0, 0.0];
        assert_eq!([usual(&mut sample), usual(&mut [-1.0]), usual(&mut [])], [3.0, 0.0, 0.0]);
    }
}
