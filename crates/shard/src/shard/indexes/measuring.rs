//! The recall curve and the first ledger of a new index. Measuring takes as long as a small merge, so an
//! index keeps those of the graph that it was made from, if they still hold.

use super::origin::Origin;
use rayon::prelude::*;
use std::ops::RangeInclusive;
use vicinal_index::{Calibration, Index, Vectors, calibrate};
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
const MISSED_TIMES: RangeInclusive<f32> = 0.7..=1.15;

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
        let main = origins.iter().find(|origin| 4 * origin.kept_count() >= 3 * rows);
        let former = main.and_then(|main| main.measured(index));
        let known = former
            .map(|built| Measured { curves: built.curves.clone(), ledger: built.auditor.ledger() });
        let mut known = known.filter(|known| !known.ledger.classes.is_empty());
        // Recall is slightly higher among fewer of the same rows.
        if let Some(known) = known.take_if(|_| main.is_some_and(|main| main.kept_count() == rows)) {
            return Ok(known);
        }
        let curves = calibrate(index, vectors, pool, &CALIBRATION, seed, cancel)?;
        if let Some(known) = known
            && self.confirms(known.curves.first(), curves.first())?
        {
            return Ok(known);
        }
        let ledger = if curves.is_empty() { Ledger::default() } else { self.ledger(AUDITED_ROWS)? };
        Ok(Measured { curves, ledger })
    }

    /// Whether a known curve still holds. One sample may disagree by luck, and a second one costs
    /// a fraction of a new ledger.
    fn confirms(&self, known: Option<&RecallCurve>, first: Option<&RecallCurve>) -> Result<bool> {
        let Self { index, vectors, pool, seed, cancel } = *self;
        let Some((known, first)) = known.zip(first) else { return Ok(false) };
        if holds(known, &[first]) {
            return Ok(true);
        }
        let second = calibrate(index, vectors, pool, &CALIBRATION, !seed, cancel)?;
        Ok(second.first().is_some_and(|second| holds(known, &[first, second])))
    }

    /// Audits about so many stored rows.
    pub(super) fn ledger(&self, count: usize) -> Result<Ledger> {
        let Self { index, vectors, pool, seed, cancel } = *self;
        let auditing = Auditing { auditor: &Auditor::default(), index, vectors, cancel };
        let tens = count.min(vectors.len() as usize / AUDITED_ONE_IN) / AUDITED_TOGETHER;
        let batches = (0..tens + tens / HUNDREDS_ONE_IN).into_par_iter().map(|batch| {
            auditing.plain_rows(if batch < tens { 10 } else { 100 }, seed ^ (batch as u64) << 56)
        });
        let audits: Vec<_> = pool.install(|| batches.collect::<Result<_, _>>())?;
        let mut ledger = Ledger::default();
        audits.iter().flatten().for_each(|audit| ledger.book(audit));
        Ok(ledger)
    }
}

/// Whether new samples agree with the known curve in the mean, over the efforts that both have.
fn holds(known: &RecallCurve, samples: &[&RecallCurve]) -> bool {
    let missed = |of: &RecallCurve, other: &RecallCurve| {
        let is_shared = |point: &&(u32, f32)| other.points.iter().any(|of| of.0 == point.0);
        of.points.iter().filter(is_shared).map(|(_, recall)| 1.0 - recall).sum::<f32>()
            + MISSED_ANYWAY
    };
    let times = samples.iter().map(|new| missed(new, known) / missed(known, new));
    MISSED_TIMES.contains(&(times.sum::<f32>() / samples.len() as f32))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn curves_hold_while_about_as_much_is_missed() {
        let curve = |points: &[(u32, f32)]| {
            let (points, visits) = (points.to_vec(), Vec::new());
            RecallCurve { k: 10, among: Among::All, queries: 256, live: 0, points, visits }
        };
        let known = curve(&[(10, 0.85), (16, 0.95)]);
        let check = |points| holds(&known, &[&curve(points)]);
        assert!(check(&[(10, 0.84), (16, 0.94)]) && check(&[(4, 0.5), (10, 0.87), (16, 0.96)]));
        assert!(!check(&[(10, 0.81), (16, 0.93)]), "it got worse");
        assert!(!check(&[(10, 0.93), (16, 0.98)]), "searches would do too much");
        let unlucky = curve(&[(10, 0.82), (16, 0.94)]);
        let worse = curve(&[(10, 0.79), (16, 0.92)]);
        assert!(!holds(&known, &[&unlucky]) && holds(&known, &[&unlucky, &known]));
        assert!(!holds(&known, &[&worse, &known]), "one lucky sample does not outweigh it");
    }
}
