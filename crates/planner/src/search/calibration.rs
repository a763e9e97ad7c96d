//! One measured curve of recall by effort.

use super::recall::{BELIEF_QUERIES, Grounds, Missed, Sample};
use super::steps::WALK_EXPONENT;
use super::unit::EffortUnit;
use vicinal_types::RecallCurve;

/// Recall at increasing efforts, measured when the index was built.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Calibration<'a> {
    /// Neighbours asked for by the queries of the sample.
    pub k: usize,
    /// Queries of the sample.
    pub samples: usize,
    /// Effort and mean recall, by ascending effort.
    pub points: &'a [(u32, f32)],
    /// The number of queries that the index was not built around. If there are any, the curve
    /// estimates the recall of real queries. Otherwise it is the recall of stored rows.
    pub live: usize,
    /// How many `live` queries were rows searched for just before their insertion. The rest came
    /// from users.
    pub new_rows: usize,
    /// The visits per query at each of the first efforts (see [`RecallCurve::visits`]).
    pub visits: &'a [f32],
}

impl<'a> Calibration<'a> {
    /// The calibration given by a curve.
    pub fn of(curve: &'a RecallCurve) -> Self {
        Self {
            k: curve.k as usize,
            samples: curve.queries as usize,
            points: &curve.points,
            live: curve.live as usize,
            new_rows: 0,
            visits: &curve.visits,
        }
    }

    /// The calibration of a growing graph, which was built around none of the queries.
    pub fn of_growing(curve: &'a RecallCurve) -> Self {
        let new_rows = curve.queries.saturating_sub(curve.live) as usize;
        Self { live: curve.queries as usize, new_rows, ..Self::of(curve) }
    }

    /// The main source of evidence for the recalls.
    pub(crate) fn grounds(&self) -> Grounds {
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let users = self.live.saturating_sub(self.new_rows);
        if self.samples == 0 {
            Grounds::Assumed
        } else if users >= self.new_rows && users as f32 >= BELIEF_QUERIES {
            Grounds::Queries(count(users))
        } else {
            Grounds::Rows(count(self.samples))
        }
    }

    /// The visits per query, if they were counted. Interpolates between measured efforts and
    /// extrapolates with the usual growth.
    pub(crate) fn visits_at(&self, effort: usize, unit: EffortUnit) -> Option<f64> {
        let power = match unit {
            EffortUnit::Candidates | EffortUnit::Nothing => WALK_EXPONENT,
            EffortUnit::Lists(_) => 1.0,
        };
        let effort = effort as f64;
        let beyond = |(known, visits): (f64, f64)| visits * (effort / known).powf(power);
        let mut before: Option<(f64, f64)> = None;
        for ((known, _), visits) in self.points.iter().zip(self.visits) {
            let (known, visits) = (f64::from(*known), f64::from(*visits));
            if known >= effort {
                return Some(before.map_or(beyond((known, visits)), |(low_effort, low)| {
                    low + (visits - low) * (effort - low_effort) / (known - low_effort)
                }));
            }
            before = Some((known, visits));
        }
        before.map(beyond)
    }

    /// The miss rate of users' queries, interpolated linearly between the measured points.
    pub(crate) fn missed_at(&self, effort: usize) -> Missed {
        let sample =
            Sample { queries: self.samples as f32, k: self.k as f32, live: self.live as f32 };
        let missed = |recall: f32| sample.missed(1.0 - recall);
        let mut before: Option<(u32, f32)> = None;
        for &(high_effort, high) in self.points {
            if high_effort as usize >= effort {
                let high = missed(high);
                return before.map_or(high, |(low_effort, low)| {
                    let part =
                        (effort as f32 - low_effort as f32) / (high_effort - low_effort) as f32;
                    missed(low).toward(high, part)
                });
            }
            before = Some((high_effort, high));
        }
        before.map_or(Missed { likely: 1.0, most: 1.0 }, |(_, recall)| missed(recall))
    }
}
