//! Lists every way to search a segment with its cost. The cheapest is the plan.

mod named;
mod recalled;

use super::climb::Climb;
use super::cost::Cost;
use super::effort::Indexed;
use super::unit::{EffortUnit, USUAL_K};
use crate::{Recall, RowCost};
use vicinal_types::{Density, Effort};

/// The facts about a segment that a search is planned by.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Segment<'a> {
    /// Rows that are not deleted.
    pub rows: u64,
    /// The live rows that pass the filter.
    pub passing: Density,
    /// The index of the column that is searched, if it has one.
    pub index: Option<Indexed<'a>>,
    /// The cost of comparing with a row of the searched column.
    pub row: RowCost,
    /// Whether the rows have 1-bit codes that let a scan skip most of them. Rows that wait for
    /// their index have such codes.
    pub is_coded: bool,
}

/// The rows that a growing graph lacks. Every walk is followed by a scan of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Unlinked {
    /// Those that are compared.
    pub plain: u64,
    /// Those whose codes are read.
    pub coded: u64,
}

/// A way to find the nearest rows of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// Leave the segment out: none of its rows passes.
    Skip,
    /// Search the index; under a filter with the rows that pass as a mask.
    Index,
    /// Search an index that holds only the rows that pass the filter.
    PartialIndex,
    /// Look at the codes of the rows that pass, which the index keeps of every row, and
    /// compare the best.
    Codes,
    /// Compare with the rows that pass a filter. Where they are dense, the rows between them are
    /// compared too.
    Survivors,
    /// Compare with all rows, one block after the other.
    Scan,
    /// Read the codes of the nearest lists of a far segment, then the rows with the best estimates.
    FarCodes,
    /// Read the vectors of all rows of a far segment that pass.
    FarRows,
}

/// How one segment is searched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchPlan {
    /// Leave the segment out: no row of it is allowed.
    Skip,
    /// Compare with every allowed row.
    Scan,
    /// Search the index with this effort.
    Index {
        /// Candidates kept, or lists probed. For a recall, it is the effort of the usual rung.
        effort: usize,
    },
}

/// The prediction for one way of searching.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Prediction {
    /// How the search is run.
    pub plan: SearchPlan,
    /// The cost per query.
    pub cost: Cost,
    /// The recall to expect, and how sure that is.
    pub recall: Recall,
    /// For a recall, how each query finds its own effort. The other figures are then the usual ones.
    pub climb: Option<Climb>,
}

/// A way of searching, with its prediction.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidate {
    /// The way.
    pub way: Way,
    /// The prediction, or `None` if this way cannot meet the request.
    pub predicted: Option<Prediction>,
    /// One clause that gives the basis of the prediction, or the reason why this way cannot meet
    /// the request.
    pub reason: &'static str,
}

/// All available ways to search a segment.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidates {
    ways: [Candidate; WAYS_MAX],
    count: usize,
}

/// Ways that one segment may have at once.
const WAYS_MAX: usize = 3;

impl Way {
    /// All ways, in the order of their numbers.
    pub const ALL: [Self; 8] = [
        Self::Skip,
        Self::Index,
        Self::PartialIndex,
        Self::Codes,
        Self::Survivors,
        Self::Scan,
        Self::FarCodes,
        Self::FarRows,
    ];

    /// Its name in metrics, traces and the slow log.
    pub fn name(self) -> &'static str {
        match self {
            Self::Skip => "skip",
            Self::Index => "index",
            Self::PartialIndex => "partial_index",
            Self::Codes => "codes",
            Self::Survivors => "survivors",
            Self::Scan => "scan",
            Self::FarCodes => "far_codes",
            Self::FarRows => "far_rows",
        }
    }
}

impl Prediction {
    /// The prediction for skipping a segment in which no row passes.
    pub const SKIPPED: Self =
        Self { plan: SearchPlan::Skip, cost: Cost::NOTHING, recall: Recall::EXACT, climb: None };
}

/// Why no index is used for an exact search.
pub(super) const EXACT_ASKED: &str = "exact search was asked for";

impl Candidate {
    /// A way that cannot meet the request.
    pub(super) fn refused(way: Way, reason: &'static str) -> Self {
        Self { way, predicted: None, reason }
    }
}

impl Candidates {
    /// The only way if no row passes: skip the segment.
    pub(super) fn skip() -> Self {
        let reason = "no row passes the filter";
        let skip = Candidate { way: Way::Skip, predicted: Some(Prediction::SKIPPED), reason };
        Self { ways: [skip; WAYS_MAX], count: 1 }
    }

    /// Relabels the index search as a search of a partial index, which holds only the passing rows.
    pub fn by_partial_index(mut self) -> Self {
        let ways = self.ways[..self.count].iter_mut();
        ways.filter(|way| way.way == Way::Index).for_each(|way| way.way = Way::PartialIndex);
        self
    }

    /// Adds the scan of the rows that a growing graph lacks to the cost of its walk.
    #[must_use]
    pub fn with_unlinked(mut self, Unlinked { plain, coded }: Unlinked, row: RowCost) -> Self {
        let walks = self.ways[..self.count].iter_mut().filter(|way| way.way == Way::Index);
        for walk in walks.filter_map(|way| way.predicted.as_mut()) {
            if plain > 0 {
                walk.cost += Cost::of_scan(plain, row);
            }
            if coded > 0 {
                walk.cost += Cost::of_coded_scan(coded, row);
            }
        }
        self
    }

    /// Lowers the cost of the walk through an extension to that of going on from its base's walk. For a
    /// recall, it expands about as many vertices as it wants rows.
    #[must_use]
    pub fn going_onward(mut self, k: usize, index: &Indexed<'_>, row: RowCost) -> Self {
        let walks = self.ways[..self.count].iter_mut().filter(|way| way.way == Way::Index);
        for walk in walks.filter_map(|way| way.predicted.as_mut()) {
            let visits = match (walk.plan, walk.climb) {
                (SearchPlan::Index { effort }, None) => effort / 2,
                _ => k.max(USUAL_K),
            };
            walk.cost = walk.cost.cheaper(Cost::of_visits(visits, visits as f64, index, row));
        }
        self
    }

    /// No way yet.
    pub(super) fn none() -> Self {
        Self { count: 0, ..Self::skip() }
    }

    pub(super) fn push(&mut self, candidate: Candidate) {
        self.ways[self.count] = candidate;
        self.count += 1;
    }

    /// All candidates.
    pub fn all(&self) -> &[Candidate] {
        &self.ways[..self.count]
    }

    /// The position of the cheapest candidate. Ties go to the first.
    pub fn best_at(&self) -> usize {
        let nanos =
            |at: &usize| self.ways[*at].predicted.map_or(u64::MAX, |way| way.cost.latency_nanos);
        (0..self.count).min_by_key(nanos).unwrap_or(0)
    }

    /// The prediction of the cheapest candidate, which is the plan.
    pub fn best(&self) -> Prediction {
        self.ways[self.best_at()].predicted.unwrap_or(Prediction::SKIPPED)
    }
}

/// Lists every way to find the `k` nearest passing rows of a segment, with its cost.
///
/// If no row passes, the segment is skipped. A scan is exact. Its cost follows the number of
/// passing rows, or of all rows if most pass. The index is searched with the effort that the recall
/// needs, using the passing rows as a mask. That costs more the fewer rows pass, because a walk
/// must keep as many candidates as it would without a filter.
pub fn plan_search(effort: Effort, k: usize, segment: &Segment<'_>) -> Candidates {
    let Segment { rows, passing: Density { count: passing, .. }, index, .. } = *segment;
    let mut candidates = Candidates::skip();
    if passing == 0 && (rows > 0 || index.is_some()) {
        return candidates;
    }
    candidates.count = 0;
    let scan = scan(segment, effort);
    match (&index, effort) {
        (None, _) => {}
        (Some(_), Effort::Exact) => candidates.push(Candidate::refused(Way::Index, EXACT_ASKED)),
        (Some(indexed), _) if indexed.unit() == EffortUnit::Nothing => {
            let plan = SearchPlan::Index { effort: k.max(1) };
            let cost = Cost::of_index(k.max(1), indexed, indexed.rows, segment.row);
            let predicted = Some(Prediction { plan, cost, recall: Recall::EXACT, climb: None });
            candidates.push(Candidate { way: Way::Index, predicted, reason: "the index is exact" });
        }
        (Some(indexed), Effort::Candidates(effort)) => {
            candidates.push(named::way(effort, k, indexed, segment));
        }
        (Some(indexed), Effort::MinRecall(asked)) => {
            let scan_nanos = scan.predicted.map_or(0, |scan| scan.cost.latency_nanos);
            recalled::Wish { asked, k, indexed, segment, scan_nanos }.push_ways(&mut candidates);
        }
    }
    candidates.push(scan);
    candidates
}

/// Whether a scan at this effort may use codes, which miss one neighbour in a thousand at worst.
/// Requests for nearly perfect recall read the rows instead.
pub fn codes_suffice(effort: Effort) -> bool {
    match effort {
        Effort::Exact => false,
        Effort::MinRecall(recall) => recall <= CODED_RECALL,
        Effort::Candidates(_) => true,
    }
}

/// The recall up to which codes are enough.
const CODED_RECALL: f32 = 0.995;

/// Comparing with the rows that pass, or with those that their codes do not rule out.
fn scan(segment: &Segment<'_>, effort: Effort) -> Candidate {
    let Segment { rows, passing, row, .. } = *segment;
    let (way, read, reason) = if passing.count < rows {
        let cost = Cost::of_survivors(passing, rows, row);
        (Way::Survivors, cost, "exact; reads the rows that pass")
    } else {
        (Way::Scan, Cost::of_scan(rows, row), "exact; reads all rows")
    };
    let (cost, recall, reason) = if segment.is_coded && codes_suffice(effort) {
        let reason = "codes leave most rows out, one neighbour in a thousand at worst";
        (Cost::of_coded_scan(rows, row).cheaper(read), Recall::CODED, reason)
    } else {
        (read, Recall::EXACT, reason)
    };
    Candidate {
        way,
        predicted: Some(Prediction { plan: SearchPlan::Scan, cost, recall, climb: None }),
        reason,
    }
}

#[cfg(test)]
mod tests;
