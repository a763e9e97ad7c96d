//! The recall curve and the first ledger of a new index. Measuring takes as long as a small merge, so an
//! index keeps those of the graph that it was made from, if they still hold. Only its new rows are then audited.

use super::origin::Origin;
use rayon::prelude::*;
use std::ops::RangeInclusive;
use vicinal_index::{Calibration, Index, Vectors, calibrate_unless};
use vicinal_planner::Ledger;
use vicinal_segment::{AUDITED_TOGETHER, Auditing, Auditor};
use vicinal_types::{Among, Cancel, RecallCurve, Result};

/// The curve has enough rows for a standard error of half a percent at recall 0.95.
const CALIBRATION: [Calibration; 1] = [Calibration { k: 10, among: Among::All, queries: 256 }];

/// The rows that are audited as searches for up to ten rows, but no more than one in so many.
const AUDITED_ROWS: usize = 1_024;
const AUDITED_ONE_IN: usize = 4;

/// One in so many more is audited as a search for a hundred.
const HUNDREDS_ONE_IN: usize = 8;

/// Curves hold if a new measurement misses so many times as much. Its luck is about an eighth.
const SAME_TIMES: RangeInclusive<f32> = 0.7..=1.15;

/// That is first judged at this effort. The higher ones would take seven times as long, and have few of the misses.
const CHECKED_EFFORT: u32 = 128;

/// Up to so many times, the misses in the ledger are multiplied alike. Beyond that it is measured anew,
/// since one factor says little about each class.
const CORRECTED_TIMES_MAX: f32 = 1.3;

/// Misses that are added on both sides, so that a few neighbours decide nothing.
const MISSED_ANYWAY: f32 = 0.02;

/// A new index.
pub(super) struct Measuring<'a> {
    pub(super) index: &'a Index,
    pub(super) vectors: &'a Vectors,
    pub(super) pool: &'a rayon::ThreadPool,
    pub(super) seed: u64,
    pub(super) cancel: &'a Cancel,
}

/// What is known of an index before its first search. Both are empty for an exact one.
pub(super) struct Measured {
    pub(super) curves: Vec<RecallCurve>,
    pub(super) ledger: Ledger,
}

impl Measuring<'_> {
    /// Measures an index that was built from `origins`.
    pub(super) fn after(&self, origins: &[Origin<'_>]) -> Result<Measured> {
        let Self { index, vectors, pool, seed, cancel } = *self;
        let rows = vectors.len() as usize;
        // Rows that replace others do not make the index larger.
        let is_main =
            |origin: &&Origin<'_>| 2 * origin.kept_count() > rows && 4 * origin.rows >= 3 * rows;
        let main = origins.iter().find(is_main);
        let former = main.and_then(|main| main.measured(index));
        let known = former
            .map(|built| Measured { curves: built.curves.clone(), ledger: built.auditor.ledger() });
        let mut known = known.filter(|known| !known.ledger.classes.is_empty());
        // Recall is slightly higher among fewer of the same rows.
        if let Some(known) = known.take_if(|_| main.is_some_and(|main| main.kept_count() == rows)) {
            return Ok(known);
        }
        let is_known = |points: &[_]| known.as_ref().is_some_and(|known| known.holds_by(points));
        let curves = calibrate_unless(index, vectors, pool, &CALIBRATION, seed, &is_known, cancel)?;
        if let Some((mut known, main)) = known.and_then(|known| known.checked_by(&curves)).zip(main)
        {
            self.audit_new_rows(&main.other_rows(vectors.len()), &mut known.ledger)?;
            return Ok(known);
        }
        let ledger = if curves.is_empty() { Ledger::default() } else { self.ledger(AUDITED_ROWS)? };
        Ok(Measured { curves, ledger })
    }

    /// So many audits of rows, or fewer in a small index.
    fn affordable(&self, count: usize) -> usize {
        count.min(self.vectors.len() as usize / AUDITED_ONE_IN)
    }

    /// Audits about so many stored rows.
    pub(super) fn ledger(&self, count: usize) -> Result<Ledger> {
        let Self { index, vectors, pool, seed, cancel } = *self;
        let auditing = Auditing { auditor: &Auditor::default(), index, vectors, cancel };
        let tens = self.affordable(count) / AUDITED_TOGETHER;
        let batches = (0..tens + tens / HUNDREDS_ONE_IN).into_par_iter().map(|batch| {
            auditing.plain_rows(if batch < tens { 10 } else { 100 }, seed ^ (batch as u64) << 56)
        });
        let audits: Vec<_> = pool.install(|| batches.collect::<Result<_, _>>())?;
        let mut ledger = Ledger::default();
        audits.iter().flatten().for_each(|audit| ledger.book(audit));
        Ok(ledger)
    }

    /// Gives some rows the part of a ledger's audits that they would have in a new one. They may be a new topic,
    /// which is harder than the earlier rows of its classes. The curve of all rows does not show that.
    fn audit_new_rows(&self, new: &[u32], ledger: &mut Ledger) -> Result<()> {
        let Self { index, vectors, pool, cancel, .. } = *self;
        let auditing = Auditing { auditor: &Auditor::default(), index, vectors, cancel };
        let rows = vectors.len() as usize;
        let count = self.affordable(AUDITED_ROWS) * new.len() / rows;
        let spread = |count| Vec::from_iter((0..count).map(|at| new[at * new.len() / count]));
        let tens = spread(count);
        let hundreds = spread(count / HUNDREDS_ONE_IN);
        let batches = tens.par_chunks(AUDITED_TOGETHER).map(|rows| auditing.chosen_rows(10, rows));
        let batches = batches.chain(
            hundreds.par_chunks(AUDITED_TOGETHER).map(|rows| auditing.chosen_rows(100, rows)),
        );
        let audits: Vec<_> = pool.install(|| batches.collect::<Result<_, _>>())?;
        ledger.book_new_rows(&audits.concat(), new.len() as f32 / rows as f32);
        Ok(())
    }
}

impl Measured {
    /// Whether the first points of a new curve suffice to show that the known one holds.
    fn holds_by(&self, points: &[(u32, f32)]) -> bool {
        let is_same =
            |known: &RecallCurve| SAME_TIMES.contains(&missed_times(&known.points, points));
        points.last().is_some_and(|(effort, _)| *effort == CHECKED_EFFORT)
            && self.curves.first().is_some_and(is_same)
    }

    /// What holds for an index with these curves, unless they differ too much from the known ones. It has
    /// none if its first points have confirmed those.
    fn checked_by(self, curves: &[RecallCurve]) -> Option<Self> {
        let known = self.curves.first()?;
        let times = curves.first().map_or(1.0, |new| missed_times(&known.points, &new.points));
        if SAME_TIMES.contains(&times) {
            return Some(self);
        }
        // A lucky sample must not lower the ledger's misses, so a better index gets a new one.
        let is_corrected = (*SAME_TIMES.end()..=CORRECTED_TIMES_MAX).contains(&times);
        is_corrected.then(|| Self { curves: curves.to_vec(), ledger: self.ledger.missing(times) })
    }
}

/// How many times as much a new curve misses, over the efforts that both have.
fn missed_times(known: &[(u32, f32)], new: &[(u32, f32)]) -> f32 {
    let missed = |of: &[(u32, f32)], other: &[(u32, f32)]| {
        let is_shared = |point: &&(u32, f32)| other.iter().any(|of| of.0 == point.0);
        of.iter().filter(is_shared).map(|(_, recall)| 1.0 - recall).sum::<f32>() + MISSED_ANYWAY
    };
    missed(new, known) / missed(known, new)
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_planner::{Cell, Class, RUNGS, Tally};

    fn curve(points: &[(u32, f32)]) -> RecallCurve {
        let points = points.to_vec();
        RecallCurve { k: 10, among: Among::All, queries: 256, live: 0, points, visits: Vec::new() }
    }

    /// The misses of a ledger that had 4, after a curve that missed 0.2 is compared with a new one.
    fn missed_after(points: &[(u32, f32)]) -> Option<f32> {
        let class = Class::from_numbers([0; 7]).expect("a class");
        let rows = Tally { audits: 100.0, owed: 100.0, missed: 4.0 };
        let cells = Box::new([Cell { rows, ..Cell::default() }; RUNGS]);
        let ledger = Ledger { classes: [(class, cells)].into() };
        let known = Measured { curves: vec![curve(&[(10, 0.85), (16, 0.95)])], ledger };
        let checked = known.checked_by(&[curve(points)])?;
        Some((checked.ledger.classes[&class][0].rows.missed * 100.0).round() / 100.0)
    }

    #[test]
    fn the_low_efforts_confirm_a_curve_once_they_are_all_measured() {
        let curves = vec![curve(&[(10, 0.85), (64, 0.97), (128, 0.98), (256, 0.99)])];
        let known = Measured { curves: curves.clone(), ledger: Ledger::default() };
        assert!(known.holds_by(&[(10, 0.84), (64, 0.97), (128, 0.98)]));
        assert!(!known.holds_by(&[(10, 0.85), (64, 0.97)]), "too early");
        assert!(
            !known.holds_by(&[(10, 0.83), (64, 0.95), (128, 0.96)]),
            "some rows are lost at all efforts"
        );
        assert!(
            !known.holds_by(&[(10, 0.85), (64, 0.97), (128, 0.98), (256, 0.99)]),
            "the whole curve decides"
        );
        assert_eq!(known.checked_by(&[]).map(|kept| kept.curves), Some(curves));
    }

    #[test]
    fn a_ledger_stays_or_is_corrected_while_about_as_much_is_missed() {
        assert_eq!(missed_after(&[(10, 0.84), (16, 0.94)]), Some(4.0));
        assert_eq!(missed_after(&[(4, 0.5), (10, 0.87), (16, 0.96)]), Some(4.0));
        assert_eq!(missed_after(&[(10, 0.82), (16, 0.925)]), Some(5.0), "0.275 instead of 0.22");
        assert_eq!(missed_after(&[(10, 0.78), (16, 0.91)]), None, "it got much worse");
        assert_eq!(missed_after(&[(10, 0.93), (16, 0.98)]), None, "searches would do too much");
    }
}
