//! The ways through a far segment.
//!
//! All far segments of a search share their trips to the store. So one segment's ways are compared
//! by their bytes, which also is right if the caches have them.

use super::calibration::Calibration;
use super::class::Route;
use super::climb::Climb;
use super::cost::Cost;
use super::effort::{CHECKED, NAMED, OUT_OF_REACH};
use super::ladder::Ladder;
use super::plan::{Candidate, Candidates, EXACT_ASKED, Prediction, SearchPlan, Way};
use super::recall::Recall;
use super::unit::EffortUnit;
use crate::RowCost;
use vicinal_types::{Among, Effort, RecallCurve};

/// The time of a byte from the store, at 100 MB/s.
const BYTE_NANOS: u64 = 10;

/// The time to find a piece in L1, and to estimate one byte of codes.
const PIECE_NANOS: f64 = 300.0;
const CODE_BYTE_NANOS: f64 = 0.06;

/// The time to choose the lists of a query.
const PROBE_NANOS: f64 = 15_000.0;

/// The pieces that share a request, as far as they do not lie closer than its gap.
const PIECES_PER_REQUEST: u64 = 4;
const REQUEST_GAP_BYTES: u64 = 256 << 10;

/// No effort is too high for the number of lists, since it also compares more rows.
const UNIT: EffortUnit = EffortUnit::Lists(u32::MAX);

/// The facts about a far segment that a search is planned by.
#[derive(Clone, Copy)]
pub struct FarSegment<'a> {
    /// Its rows, deleted ones included.
    pub rows: u64,
    /// The live rows that pass the filter.
    pub passing: u64,
    /// The rows in a piece of vectors.
    pub piece_rows: u64,
    /// The cost of comparing with a row.
    pub row: RowCost,
    /// Its lists. A small segment has none.
    pub lists: Option<FarListFacts<'a>>,
}

/// The facts about the lists of a far segment.
#[derive(Clone, Copy)]
pub struct FarListFacts<'a> {
    /// Their number.
    pub count: u64,
    /// The bytes of all their codes.
    pub code_bytes: u64,
    /// The recall by effort.
    pub curves: &'a [RecallCurve],
    /// The lists that an effort reads, and the rows that it compares.
    pub reach: &'a dyn Fn(usize) -> (usize, usize),
}

/// What a search is expected to take from the store if the caches are empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FarForecast {
    /// Waits for the store, one after another.
    pub trips: u64,
    /// Requests.
    pub requests: u64,
    /// Bytes of the pieces.
    pub bytes: u64,
}

impl FarForecast {
    /// The forecast of two reads that share their trips.
    #[must_use]
    pub fn beside(self, other: Self) -> Self {
        let (requests, bytes) = (self.requests + other.requests, self.bytes + other.bytes);
        Self { trips: self.trips.max(other.trips), requests, bytes }
    }

    /// One trip for some pieces, out of a stretch of `all_bytes`.
    fn of_pieces(pieces: u64, bytes: u64, all_bytes: u64) -> Self {
        let requests =
            pieces.div_ceil(PIECES_PER_REQUEST).min(all_bytes.div_ceil(REQUEST_GAP_BYTES));
        Self { trips: 1, requests, bytes: bytes.min(all_bytes) }
    }
}

impl FarSegment<'_> {
    /// Lists every way to the `k` nearest passing rows.
    pub fn ways(&self, asked: Effort, k: usize) -> Candidates {
        if self.passing == 0 {
            return Candidates::skip();
        }
        let mut ways = Candidates::none();
        let predict =
            |plan, recall| Prediction { plan, cost: self.cost(plan), recall, climb: None };
        let predicted = Some(predict(SearchPlan::Scan, Recall::EXACT));
        ways.push(Candidate {
            way: Way::FarRows,
            predicted,
            reason: "exact; reads the rows that pass",
        });
        if let Some(FarListFacts { curves, count, .. }) = self.lists {
            let plain = curves.iter().filter(|curve| curve.among == Among::All);
            let plain = plain.filter(|curve| curve.k as usize <= k).max_by_key(|curve| curve.k);
            let plain = plain.or(curves.first()).map(Calibration::of);
            let (effort, reason) = match asked {
                Effort::Exact => (None, EXACT_ASKED),
                Effort::Candidates(effort) => (Some(UNIT.bounded(effort, k)), NAMED),
                Effort::MinRecall(target) => {
                    let effort = plain.and_then(|plain| self.effort_for(target, k, &plain, curves));
                    (effort, effort.map_or(OUT_OF_REACH, |_| CHECKED))
                }
            };
            let predicted = effort.map(|effort| {
                let found = plain.map(|curve| curve.recall_at(UNIT.unscaled(effort, k, curve.k)));
                let recall = Recall::assumed(found.unwrap_or(0.0));
                let unit = EffortUnit::Lists(u32::try_from(count).unwrap_or(u32::MAX));
                let ladder = Ladder::new(Route::Far, unit, k, self.rows, self.passing);
                let climb = match asked {
                    Effort::MinRecall(target) => Some(Climb::far(ladder, target, effort)),
                    Effort::Exact | Effort::Candidates(_) => None,
                };
                Prediction { climb, ..predict(SearchPlan::Index { effort }, recall) }
            });
            ways.push(Candidate { way: Way::FarCodes, predicted, reason });
        }
        ways
    }

    /// The largest effort that rows need: among all, and among about as many as pass.
    fn effort_for(
        &self,
        target: f32,
        k: usize,
        plain: &Calibration<'_>,
        curves: &[RecallCurve],
    ) -> Option<usize> {
        let share = self.passing as f64 / self.rows as f64;
        let gap = |curve: &RecallCurve| (curve.among.share() / share).ln().abs();
        let least = curves.iter().map(gap).fold(f64::INFINITY, f64::min);
        let mut near =
            curves.iter().filter(|curve| curve.among != Among::All && gap(curve) == least);
        near.try_fold(plain.effort_for(target, k, UNIT)?, |effort, curve| {
            Some(effort.max(Calibration::of(curve).effort_for(target, k, UNIT)?))
        })
    }

    /// What a plan takes from the store for one query.
    pub fn forecast(&self, plan: SearchPlan) -> FarForecast {
        let piece_bytes = self.piece_rows * self.row.bytes;
        let vectors = |rows: u64| {
            let pieces = rows.min(self.passing);
            FarForecast::of_pieces(pieces, pieces * piece_bytes, self.rows * self.row.bytes)
        };
        match (plan, self.lists) {
            (SearchPlan::Skip, _) => FarForecast::default(),
            (SearchPlan::Index { effort }, Some(lists)) => {
                let (probed, compared) = (lists.reach)(effort);
                let bytes = lists.code_bytes * probed as u64 / lists.count;
                let codes = FarForecast::of_pieces(probed as u64, bytes, lists.code_bytes);
                FarForecast { trips: 2, ..codes.beside(vectors(compared as u64)) }
            }
            (SearchPlan::Scan | SearchPlan::Index { .. }, _) => vectors(self.passing),
        }
    }

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
    fn cost(&self, plan: SearchPlan) -> Cost {
        let bytes = self.forecast(plan).bytes;
        let rows = |rows: u64| {
            let pieces = rows.min(self.rows.div_ceil(self.piece_rows));
            rows as f64 * self.row.scattered_nanos + pieces as f64 * PIECE_NANOS
        };
        let nanos = match (plan, self.lists) {
            (SearchPlan::Index { effort }, Some(lists)) => {
                let (probed, compared) = (lists.reach)(effort);
                let list = PIECE_NANOS + (lists.code_bytes / lists.count) as f64 * CODE_BYTE_NANOS;
                PROBE_NANOS + probed as f64 * list + rows(self.passing.min(compared as u64))
            }
            (SearchPlan::Skip | SearchPlan::Scan | SearchPlan::Index { .. }, _) => {
                rows(self.passing)
            }
        } as u64;
        Cost { nanos, latency_nanos: nanos + bytes * BYTE_NANOS, memory_bytes: bytes, pages: 0 }
    }
}
