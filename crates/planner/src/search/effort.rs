//! How hard a segment's index is searched.

use super::calibration::Calibration;
use super::curves::{Near, among_all};
use super::filters::{RARITY_POWER, codes_from, looks_at_codes, on_its_side};
use super::recall::{Grounds, Recall};
use super::unit::{EffortUnit, USUAL_K};
use vicinal_types::limits::EFFORT_MAX;
use vicinal_types::{Among, Effort, IndexParams, RecallCurve};

/// The facts about an indexed segment that matter for searching it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Indexed<'a> {
    /// Rows that can be found.
    pub rows: u64,
    /// The index's kind and parameters.
    pub params: IndexParams,
    /// Whether the index has codes of all rows, which it can scan when few pass.
    pub has_codes: bool,
    /// Whether it also has lists, with which it scans only the codes of near rows.
    pub has_lists: bool,
    /// The curve for few neighbours over all rows, if measured.
    pub calibration: Option<Calibration<'a>>,
    /// Further curves: for many neighbours, and over subsets of the rows.
    pub curves: &'a [RecallCurve],
    /// The curve from users' queries under this exact filter, if there were enough of them.
    pub filtered: Option<Calibration<'a>>,
    /// The curve from users' searches that are like this one, if there were enough of them.
    pub alike: Option<Calibration<'a>>,
}

/// An effort, its expected recall, and the reason for choosing it.
pub(crate) type EffortChoice = (usize, Recall, &'static str);

impl<'a> Indexed<'a> {
    /// The unit of effort for this index.
    pub fn unit(&self) -> EffortUnit {
        EffortUnit::of(&self.params)
    }

    /// The curve for about `k` neighbours over all rows.
    fn measured(&self, k: usize) -> Option<Calibration<'a>> {
        let few = self.calibration.filter(|curve| !curve.points.is_empty() && curve.k > 0)?;
        let many = among_all(self.curves, k).map(Calibration::of);
        many.filter(|many| (few.k + 1..=k).contains(&many.k)).or(Some(few))
    }
}

/// Chooses the effort with which an index is searched for `k` neighbours.
///
/// A recall target gets the smallest effort that surely reaches it. The upper bound on misses is
/// interpolated linearly between measured efforts. For more neighbours than were measured, a
/// graph's candidates grow proportionally and the number of lists by the square root. Under a
/// filter, the curves for a similar share of rows are used, or the filter's own curve if users'
/// queries have provided one.
///
/// # Errors
/// The reason why the index cannot meet the request.
pub(crate) fn index_effort(
    effort: Effort,
    k: usize,
    indexed: &Indexed<'_>,
    passing: u64,
) -> Result<EffortChoice, &'static str> {
    let (unit, measured) = (indexed.unit(), indexed.measured(k));
    let usual = unit.usual_points();
    let usual =
        Calibration { k: USUAL_K, samples: 0, points: &usual, live: 0, new_rows: 0, visits: &[] };
    let is_masked = passing < indexed.rows && unit != EffortUnit::Nothing;
    let share = passing.max(1) as f64 / indexed.rows as f64;
    let share = if indexed.has_lists { on_its_side(share) } else { share };
    let filtered = indexed.filtered.filter(|_| is_masked);
    let among = match filtered {
        Some(filtered) => Some(Near::one(filtered, unit, k)),
        None if is_masked => Near::some(indexed.curves, share, unit, k)
            .map(|near| if indexed.has_codes { near.coded(indexed.rows, passing) } else { near }),
        None => None,
    };
    let scope = match (filtered, among) {
        (Some(_), _) => Scope::Filter,
        (None, Some(_)) => Scope::Share,
        (None, None) => Scope::All,
    };
    let near = among.unwrap_or_else(|| Near::one(measured.unwrap_or(usual), unit, k));
    let choice = match effort {
        Effort::Exact => return Err("exact search was asked for"),
        Effort::Candidates(_) | Effort::MinRecall(_) if unit == EffortUnit::Nothing => {
            (k.max(1), Recall::EXACT, "the index is exact")
        }
        Effort::Candidates(candidates) => {
            let named = unit.bounded(candidates, k);
            (named, near.recall_at(named), "the request names the effort")
        }
        Effort::MinRecall(target) => {
            let effort = near.effort_for(target);
            let alike = indexed.alike.map(|alike| Near::one(alike, unit, k));
            let (near, scope, effort) = match alike.filter(|of| knows_better(of, effort, target)) {
                Some(alike) => (alike, Scope::Alike, alike.effort_for(target)),
                None => (near, scope, effort),
            };
            let effort = effort.ok_or("no measured effort promises the recall asked for")?;
            let effort = match filtered {
                Some(filtered) if indexed.has_codes => {
                    whole_way(effort, &filtered, indexed.rows, passing)
                }
                Some(_) | None => effort,
            };
            let recall = near.recall_at(effort);
            (effort, recall, scope.reason(recall.grounds))
        }
    };
    within_limits(choice, unit)
}

/// Refuses an effort with which an index is of no use.
fn within_limits(choice: EffortChoice, unit: EffortUnit) -> Result<EffortChoice, &'static str> {
    match unit {
        _ if choice.0 > EFFORT_MAX => Err("the effort needed is above the limit"),
        // Recall was never measured for this many lists, and they hold half of the rows.
        EffortUnit::Lists(lists) if choice.0 as u64 * 2 >= u64::from(lists) => {
            Err("half of the lists would have to be probed")
        }
        EffortUnit::Lists(_) | EffortUnit::Candidates | EffortUnit::Nothing => Ok(choice),
    }
}

/// Whether searches that are alike should decide instead of the curves that gave `effort`. They do if
/// they promise the target for less, or if they surely miss it with that effort. Few of them promise
/// little, which alone is no reason for more.
fn knows_better(alike: &Near<'_>, effort: Option<usize>, target: f32) -> bool {
    let Some(effort) = effort else { return true };
    let Recall { expected, at_least, .. } = alike.recall_at(effort);
    at_least >= target || expected + (expected - at_least) < target
}

/// The rows among which a recall was measured.
#[derive(Clone, Copy)]
enum Scope {
    All,
    /// About as many as pass the filter.
    Share,
    /// Those that pass this very filter.
    Filter,
    /// Those of searches like this one.
    Alike,
}

impl Scope {
    /// Explains how the effort for a recall was chosen.
    fn reason(self, grounds: Grounds) -> &'static str {
        match (self, grounds) {
            (Self::Filter, _) => "the smallest effort that promises the recall under this filter",
            (Self::Alike, _) => {
                "the smallest effort that promises the recall to searches like this one"
            }
            (_, Grounds::Assumed) => "nothing was measured yet: an effort that is usually enough",
            (Self::Share, _) => "the smallest effort that promises the recall among so many",
            (Self::All, _) => "the smallest effort measured to promise the recall",
        }
    }
}

/// The visits per query for an effort and a number of passing rows, if they were counted.
pub(crate) fn visits(effort: usize, indexed: &Indexed<'_>, passing: u64) -> Option<f64> {
    let unit = indexed.unit();
    let visits = if passing >= indexed.rows {
        let begins = |curve: &Calibration<'_>| curve.points.first().map_or(0, |point| point.0);
        // Use the curve for the most neighbours that starts at or below this effort.
        let all = indexed.curves.iter().filter(|curve| curve.among == Among::All);
        let all = all.map(Calibration::of).filter(|curve| begins(curve) as usize <= effort);
        let all = all.chain(indexed.calibration).filter(|curve| !curve.visits.is_empty());
        all.max_by_key(begins)?.visits_at(effort, unit)?
    } else {
        let share = passing.max(1) as f64 / indexed.rows as f64;
        let counted = indexed.curves.iter().filter(|curve| !curve.visits.is_empty());
        let least = counted.map(|curve| curve.among.share()).fold(1.0, f64::min);
        // Below the smallest measured share, extrapolate with the usual growth.
        let power = if let EffortUnit::Lists(_) = unit { 1.0 / 3.0 } else { RARITY_POWER };
        let times = (least / share).max(1.0).powf(power);
        times * Near::some(indexed.curves, share, unit, USUAL_K)?.visits_at(effort)?
    };
    Some(match unit {
        // Every kept candidate was visited.
        EffortUnit::Candidates => visits.max(effort as f64),
        EffortUnit::Lists(_) | EffortUnit::Nothing => visits,
    })
}

/// Adjusts an effort that lies between one measured with a walk and one measured with a code scan,
/// which finds more. Recall jumps between the two, so this returns the smallest effort that scans
/// codes.
fn whole_way(effort: usize, measured: &Calibration<'_>, rows: u64, passing: u64) -> usize {
    let mut efforts = measured.points.iter().map(|point| point.0 as usize);
    let next = efforts.find(|measured| *measured >= effort).unwrap_or(effort);
    if looks_at_codes(effort, rows, passing) || !looks_at_codes(next, rows, passing) {
        return effort;
    }
    codes_from(rows, passing).clamp(effort, next)
}

#[cfg(test)]
mod tests;
