//! One curve of recall by effort, measured with stored rows as queries. It gives forecasts, and never a
//! bound: real queries may be much harder.

use super::steps::WALK_EXPONENT;
use super::unit::{EffortUnit, rounded_up};
use vicinal_types::RecallCurve;

/// An effort is forecast for queries that miss so many times as much as rows, and for a sample that
/// was lucky by this part of one answer. Queries like the rows miss 1 to 2.2 times as much.
const MISSED_TIMES: f32 = 2.5;
const LUCK: f32 = 0.6;

/// Recall at increasing efforts, measured when the index was built.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Calibration<'a> {
    /// Neighbours asked for by the queries of the sample.
    pub k: usize,
    /// Queries of the sample. 0 for a curve that is only assumed.
    pub samples: usize,
    /// Effort and mean recall, by ascending effort.
    pub points: &'a [(u32, f32)],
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
            visits: &curve.visits,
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

    /// The recall at an effort, interpolated linearly between the measured points.
    pub(crate) fn recall_at(&self, effort: usize) -> f32 {
        let at = self.points.partition_point(|point| (point.0 as usize) < effort);
        match (self.points[..at].last(), self.points.get(at)) {
            (Some(low), Some(high)) => {
                low.1 + (high.1 - low.1) * (effort as f32 - low.0 as f32) / (high.0 - low.0) as f32
            }
            (low, high) => low.or(high).map_or(0.0, |point| point.1),
        }
    }

    /// The recall that rows must have, so that queries like them reach a target.
    pub(crate) fn needed(&self, target: f32) -> f32 {
        match self.samples {
            0 => target,
            samples => 1.0 - (1.0 - target - LUCK / samples as f32) / MISSED_TIMES,
        }
    }

    /// The effort with which queries like the rows should reach a recall of `k` neighbours.
    pub fn effort_for(&self, target: f32, k: usize, unit: EffortUnit) -> Option<usize> {
        let needed = self.needed(target);
        let at = self.points.iter().position(|point| point.1 >= needed)?;
        let high = self.points[at];
        let effort = self.points[..at].last().map_or(high.0, |low| {
            let part = f64::from((needed - low.1) / (high.1 - low.1));
            low.0 + rounded_up(f64::from(high.0.saturating_sub(low.0)) * part)
        });
        Some(unit.scaled(effort as usize, k, self.k))
    }
}
