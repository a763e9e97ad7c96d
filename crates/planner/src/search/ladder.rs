//! The efforts at which a search for a recall may end.

use super::class::{Group, Rivalry, Route, Sorter, recall_band};
use super::unit::{EffortUnit, rounded_up};
use vicinal_types::limits::EFFORT_MAX;
use vicinal_types::{Bearing, MaskedSearch};

/// The rungs of a ladder. Each has √2 times the effort of the one before.
pub const RUNGS: usize = 16;

/// The lowest beam of a walk, and the fewest rows that a scan of codes compares, for each wanted row.
const BEAM_PER_ROW: f32 = 0.6;
const COMPARED_PER_ROW: f32 = 2.0;

/// No rung keeps or compares more than one in so many of the passing rows.
const ROWS_PER_CANDIDATE: u64 = 4;

/// The rungs of one kind of search through one index. Stored ledgers depend on their efforts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Ladder {
    /// The searches that it is for.
    pub group: Group,
    /// The rows of the index, deleted ones included.
    pub(crate) rows: u64,
    /// Those that may be found.
    pub passing: u64,
    /// The effort of rung 0.
    lowest: f32,
    /// Beyond this effort, the index is of no use.
    highest: usize,
    /// For an onward walk, the band of the recall that was asked for.
    recall_band: Option<i8>,
}

impl Ladder {
    /// The ladder for `k` of `passing` rows, in an index of `rows` rows whose effort has this unit.
    pub fn new(route: Route, unit: EffortUnit, k: usize, rows: u64, passing: u64) -> Self {
        let share = passing as f32 / rows as f32;
        let group = Group::new(route, k, share);
        let wanted = group.wanted() as f32;
        let lowest = match (route, unit) {
            (Route::Walk | Route::Gather | Route::Onward, _) => BEAM_PER_ROW * wanted,
            (Route::Codes, _) => COMPARED_PER_ROW * wanted,
            // The lists that hold the nearest rows grow with the fourth root of their number.
            (Route::Lists, _) => (wanted / share).sqrt().sqrt(),
            (Route::Own, EffortUnit::Lists(lists)) => {
                (wanted / 10.0 * (lists as f32 / 256.0).max(2.0)).sqrt()
            }
            (Route::Far, EffortUnit::Lists(lists)) => {
                ((wanted / 10.0).sqrt() * lists as f32).sqrt() / 3.0
            }
            (Route::Own | Route::Far, EffortUnit::Candidates | EffortUnit::Nothing) => wanted,
        };
        let highest = match (route, unit) {
            (Route::Lists, _) => rows.isqrt() / 4,
            // Beyond all lists, it still compares more rows.
            (Route::Far, _) => u64::MAX,
            (Route::Own, EffortUnit::Lists(lists)) => u64::from(lists.saturating_sub(1) / 2),
            (Route::Walk | Route::Gather | Route::Onward | Route::Codes | Route::Own, _) => {
                passing / ROWS_PER_CANDIDATE
            }
        };
        let highest = usize::try_from(highest).unwrap_or(usize::MAX).min(EFFORT_MAX);
        Self { group, rows, passing, lowest, highest, recall_band: None }
    }

    /// The ladder of the same search on another route of a graph of records.
    pub(crate) fn by(&self, route: Route) -> Self {
        Self::new(route, EffortUnit::Candidates, self.group.k(), self.rows, self.passing)
    }

    /// The ladder of the same search, if it goes on from a walk that has ended at this beam.
    pub(crate) fn onward(&self, beam: usize, asked: f32) -> Self {
        Self {
            lowest: beam as f32,
            recall_band: Some(recall_band(asked)),
            ..self.by(Route::Onward)
        }
    }

    /// The effort of a rung in one of the far segments that share this ladder, which has so many lists.
    pub fn far_effort(&self, rung: usize, lists: u32) -> usize {
        let unit = EffortUnit::Lists(lists);
        Self::new(Route::Far, unit, self.group.k(), self.rows, self.passing).effort(rung)
    }

    /// Adds the rows of another far segment.
    pub(crate) fn join(&mut self, other: &Self) {
        self.rows += other.rows;
        self.passing += other.passing;
        self.group = Group::new(Route::Far, self.group.k(), self.passing as f32 / self.rows as f32);
    }

    /// The same search at an effort that need not be a rung's.
    pub(crate) fn masked(&self, effort: usize) -> MaskedSearch {
        MaskedSearch::new(effort, self.group.wanted(), self.rows, self.passing)
    }

    /// The highest rung that is of use, or else the first.
    pub(crate) fn top(&self) -> usize {
        (0..RUNGS).rfind(|rung| self.has(*rung)).unwrap_or(0)
    }

    /// The effort of a rung.
    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "it saturates")]
    pub fn effort(&self, rung: usize) -> usize {
        let step = if rung % 2 == 1 { std::f32::consts::SQRT_2 } else { 1.0 };
        (self.lowest * step * (1_u32 << (rung / 2)) as f32 + 0.5) as usize
    }

    /// Whether the index is of use at a rung.
    #[inline]
    pub fn has(&self, rung: usize) -> bool {
        rung < RUNGS && self.effort(rung) <= self.highest
    }

    /// The lowest rung with at least this effort, or else the last.
    pub(crate) fn rung_of(&self, effort: usize) -> usize {
        let rung = 2.0 * (effort as f64 / f64::from(self.lowest)).log2();
        (rounded_up(rung) as usize).min(RUNGS - 1)
    }

    /// The sorter for one query.
    pub fn sorter(&self, bearing: Bearing, rivalry: Rivalry) -> Sorter {
        let share = self.passing as f32 / self.rows as f32;
        let mut sorter = Sorter::new(self.group, share, bearing, rivalry);
        sorter.recall_band = self.recall_band;
        sorter
    }
}
