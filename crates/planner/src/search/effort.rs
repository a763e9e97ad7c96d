//! How hard a segment's index is searched.

use super::calibration::Calibration;
use super::curves::{Near, among_all};
use super::filters::{RARITY_POWER, codes_from, looks_at_codes};
use super::recall::{Grounds, Recall};
use super::unit::{EffortUnit, USUAL_K};
use vicinal_types::limits::EFFORT_MAX;
use vicinal_types::{Among, Effort, IndexParams, RecallCurve};

/// A segment with an index, as far as its searches go.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Indexed<'a> {
    /// Rows that can be found.
    pub rows: u64,
    /// What it is.
    pub params: IndexParams,
    /// Whether the index has codes of all rows to look at where few pass.
    pub has_codes: bool,
    /// What was measured for few neighbours among all rows, if anything.
    pub calibration: Option<Calibration<'a>>,
    /// What was measured besides: for many neighbours, among some of the rows.
    pub curves: &'a [RecallCurve],
    /// What users' queries found among the rows that pass this very filter, if there were
    /// enough of them.
    pub filtered: Option<Calibration<'a>>,
}

/// An effort, the recall to expect of it, and why it is that.
pub(crate) type EffortChoice = (usize, Recall, &'static str);

impl<'a> Indexed<'a> {
    /// What an effort means there.
    pub fn unit(&self) -> EffortUnit {
        EffortUnit::of(&self.params)
    }

    /// What was measured for about `k` neighbours among all rows.
    fn measured(&self, k: usize) -> Option<Calibration<'a>> {
        let few = self.calibration.filter(|curve| !curve.points.is_empty() && curve.k > 0)?;
        let many = among_all(self.curves, k).map(Calibration::of);
        many.filter(|many| (few.k + 1..=k).contains(&many.k)).or(Some(few))
    }
}

/// Chooses the effort with which an index is searched for `k` neighbours.
///
/// A wanted recall takes the smallest effort whose recall is surely that much: what users'
/// queries miss at most is joined by straight lines between the efforts that were measured.
/// More neighbours than were measured take proportionally more candidates of a graph, and
/// more lists by the square root. Where only some rows pass a filter, that goes by what was
/// measured among about as many, or of the same filter if users' queries have shown it.
///
/// # Errors
/// Why the index does not lead to what was asked for.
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
    let filtered = indexed.filtered.filter(|_| is_masked);
    let among = match filtered {
        Some(filtered) => Some(Near::one(filtered, unit, k)),
        None if is_masked => {
            let some = Near::some(indexed.curves, share, unit, k);
            some.map(
                |near| if indexed.has_codes { near.coded(indexed.rows, passing) } else { near },
            )
        }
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
            let Some(effort) = near.effort_for(target) else {
                return Err("no measured effort promises the recall asked for");
            };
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
    match unit {
        _ if choice.0 > EFFORT_MAX => Err("the effort needed is above the limit"),
        // What so many find was never measured, and they are half of the rows.
        EffortUnit::Lists(lists) if choice.0 as u64 * 2 >= u64::from(lists) => {
            Err("half of the lists would have to be probed")
        }
        EffortUnit::Lists(_) | EffortUnit::Candidates | EffortUnit::Nothing => Ok(choice),
    }
}

/// The rows among which a recall was measured.
#[derive(Clone, Copy)]
enum Scope {
    All,
    /// About as many as pass the filter.
    Share,
    /// Those that pass this very filter.
    Filter,
}

impl Scope {
    /// Explains how the effort for a recall was chosen.
    fn reason(self, grounds: Grounds) -> &'static str {
        match (self, grounds) {
            (Self::Filter, _) => "the smallest effort that promises the recall under this filter",
            (_, Grounds::Assumed) => "nothing was measured yet: an effort that is usually enough",
            (Self::Share, _) => "the smallest effort that promises the recall among so many",
            (Self::All, _) => "the smallest effort measured to promise the recall",
        }
    }
}

/// What a query visits in an index with an effort among the rows that pass, if that was counted.
pub(crate) fn visits(effort: usize, indexed: &Indexed<'_>, passing: u64) -> Option<f64> {
    let unit = indexed.unit();
    let visits = if passing >= indexed.rows {
        let begins = |curve: &Calibration<'_>| curve.points.first().map_or(0, |point| point.0);
        // That for most neighbours which begins no later.
        let all = indexed.curves.iter().filter(|curve| curve.among == Among::All);
        let all = all.map(Calibration::of).filter(|curve| begins(curve) as usize <= effort);
        let all = all.chain(indexed.calibration).filter(|curve| !curve.visits.is_empty());
        all.max_by_key(begins)?.visits_at(effort, unit)?
    } else {
        let share = passing.max(1) as f64 / indexed.rows as f64;
        let counted = indexed.curves.iter().filter(|curve| !curve.visits.is_empty());
        let least = counted.map(|curve| curve.among.share()).fold(1.0, f64::min);
        // Below the smallest share that was counted as it usually grows.
        let power = if let EffortUnit::Lists(_) = unit { 1.0 / 3.0 } else { RARITY_POWER };
        let times = (least / share).max(1.0).powf(power);
        times * Near::some(indexed.curves, share, unit, USUAL_K)?.visits_at(effort)?
    };
    Some(match unit {
        // Whatever is kept was visited.
        EffortUnit::Candidates => visits.max(effort as f64),
        EffortUnit::Lists(_) | EffortUnit::Nothing => visits,
    })
}

/// An effort between one that was measured by a walk and one by a look at codes, which finds
/// more: nothing lies between the two, so it becomes the smallest that looks at codes.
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
