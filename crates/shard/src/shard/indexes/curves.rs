//! The recall curves of a new index. Measuring all takes as long as a merge, so an index keeps those
//! of the graph that it was made from, if they still hold.

use super::origin::Origin;
use std::ops::RangeInclusive;
use vicinal_index::{Calibration, Index, Vectors, calibrate};
use vicinal_types::{Among, Cancel, RecallCurve, Result};

/// The main number of neighbours that calibration measures.
const CALIBRATION_K: u32 = 10;
/// Rows that calibration takes as queries: enough for a standard error of half a
/// percent at recall 0.95, a second or two of one core's time.
const CALIBRATION_SAMPLES: u32 = 256;

/// The cases measured for an index: a few neighbours among all rows, many neighbours, and a few
/// under filters that leave a share of the rows. Filtered cases need only half as many queries,
/// because an estimate between two shares uses both.
const CALIBRATION: [Calibration; 13] = {
    const K: usize = CALIBRATION_K as usize;
    const SAMPLES: usize = CALIBRATION_SAMPLES as usize;
    const fn among(among: Among) -> Calibration {
        Calibration { k: K, among, queries: SAMPLES / 2 }
    }
    [
        Calibration { k: K, among: Among::All, queries: SAMPLES },
        Calibration { k: 100, among: Among::All, queries: 64 },
        Calibration { k: 1_000, among: Among::All, queries: 16 },
        among(Among::Strewn(90)),
        among(Among::Strewn(50)),
        among(Among::Strewn(25)),
        among(Among::Strewn(12)),
        among(Among::Strewn(3)),
        among(Among::Clumps(90)),
        among(Among::Clumps(50)),
        among(Among::Clumps(25)),
        among(Among::Clumps(12)),
        among(Among::Clumps(3)),
    ]
};

/// Curves hold if a new measurement misses so many times as much. Its luck is about an eighth.
const MISSED_TIMES: RangeInclusive<f32> = 0.7..=1.15;

/// Misses that are added on both sides, so that a few neighbours decide nothing.
const MISSED_ANYWAY: f32 = 0.02;

/// The curves of an index that was built from `origins`.
pub(super) fn of(
    (index, vectors): (&Index, &Vectors),
    origins: &[Origin<'_>],
    pool: &rayon::ThreadPool,
    seed: u64,
    cancel: &Cancel,
) -> Result<Vec<RecallCurve>> {
    let measure = |wishes| calibrate(index, vectors, pool, wishes, seed, cancel);
    let rows = vectors.len() as usize;
    let main = origins.iter().find(|origin| 3 * origin.kept_count() >= 2 * rows);
    if let Some((main, known)) = main.and_then(|main| Some((main, main.measured(index)?))) {
        // Recall is slightly higher among fewer of the same rows.
        if main.kept_count() == rows || holds(known.first(), measure(&CALIBRATION[..1])?.first()) {
            return Ok(known.to_vec());
        }
    }
    Ok(measure(&CALIBRATION)?)
}

/// Whether a new curve agrees with the known one, over the efforts that both have.
fn holds(known: Option<&RecallCurve>, new: Option<&RecallCurve>) -> bool {
    let Some((known, new)) = known.zip(new) else { return false };
    let missed = |of: &RecallCurve, other: &RecallCurve| {
        let is_shared = |point: &&(u32, f32)| other.points.iter().any(|of| of.0 == point.0);
        of.points.iter().filter(is_shared).map(|(_, recall)| 1.0 - recall).sum::<f32>()
            + MISSED_ANYWAY
    };
    MISSED_TIMES.contains(&(missed(new, known) / missed(known, new)))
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
        let check = |points| holds(Some(&known), Some(&curve(points)));
        assert!(check(&[(10, 0.84), (16, 0.94)]) && check(&[(4, 0.5), (10, 0.87), (16, 0.96)]));
        assert!(!check(&[(10, 0.81), (16, 0.93)]), "it got worse");
        assert!(!check(&[(10, 0.93), (16, 0.98)]), "searches would do too much");
        assert!(!holds(Some(&known), None));
    }
}
