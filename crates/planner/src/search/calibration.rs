//! One measured curve of recall by effort.

use super::recall::{BELIEF_QUERIES, Grounds, Missed, Sample};
use super::steps::WALK_EXPONENT;
use super::unit::EffortUnit;
use vicinal_types::RecallCurve;

/// What was measured when the index was built: recall at growing efforts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Calibration<'a> {
    /// Neighbours asked for by the queries of the sample.
    pub k: usize,
    /// Queries of the sample.
    pub samples: usize,
    /// Effort and mean recall, by ascending effort.
    pub points: &'a [(u32, f32)],
    /// Queries that the index was not built around: with any, the recall is that of queries as
    /// far as one can know it, else that of rows.
    pub live: usize,
    /// How many of these were rows, asked for just before they were inserted. Users asked the rest.
    pub new_rows: usize,
    /// What a query visited with each of the first efforts (see [`RecallCurve::visits`]).
    pub visits: &'a [f32],
}

impl<'a> Calibration<'a> {
    /// What a curve says.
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

    /// The same of a graph that grows, which was built around none of the queries.
    pub fn of_growing(curve: &'a RecallCurve) -> Self {
        let new_rows = curve.queries.saturating_sub(curve.live) as usize;
        Self { live: curve.queries as usize, new_rows, ..Self::of(curve) }
    }

    /// What its recalls mostly rest on.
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

    /// What a query visits, if that was counted: between two efforts what lies between them,
    /// beyond them as much more as searches usually do.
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

    /// What users' queries miss, between the measured points by straight lines.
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
