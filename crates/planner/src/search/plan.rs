//! Every way through a segment with what it costs; the cheapest is the plan.

use super::cost::Cost;
use super::effort::{Indexed, index_effort};
use super::filters::{codes_from, compared, looks_at_codes};
use super::unit::EffortUnit;
use crate::{Recall, RowCost};
use vicinal_types::{Density, Effort};

/// A segment as a search meets it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Segment<'a> {
    /// Rows that are not deleted.
    pub rows: u64,
    /// Of these, rows that pass the filter.
    pub passing: Density,
    /// The index of the column that is searched, if it has one.
    pub index: Option<Indexed<'a>>,
    /// What comparing with a row of that column takes.
    pub row: RowCost,
    /// Whether rows have codes of one bit a dimension, by which a scan leaves most of them
    /// out, as those have that wait for their index.
    pub is_coded: bool,
}

/// A way to find the nearest rows of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// Leave the segment out: none of its rows passes.
    Skip,
    /// Search the index; under a filter with the rows that pass as a mask.
    Index,
    /// Search an index that has the rows alone that pass the filter.
    PartialIndex,
    /// Look at the codes of the rows that pass, which the index keeps of every row, and
    /// compare the best.
    Codes,
    /// Compare with the rows that pass a filter, and where these stand close together with
    /// those between.
    Survivors,
    /// Compare with all rows, one block after the other.
    Scan,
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
        /// Candidates kept, at least k; or lists probed.
        effort: usize,
    },
}

/// What is predicted of a way.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Prediction {
    /// How it is gone.
    pub plan: SearchPlan,
    /// What it costs one query.
    pub cost: Cost,
    /// The recall to expect, and how sure that is.
    pub recall: Recall,
}

/// A way, and what is predicted of it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidate {
    /// The way.
    pub way: Way,
    /// What is predicted of it; none: it does not lead to what was asked for.
    pub predicted: Option<Prediction>,
    /// One clause: what it rests on, or why it does not lead there.
    pub reason: &'static str,
}

/// All ways through a segment that there are.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidates {
    ways: [Candidate; WAYS_MAX],
    count: usize,
}

/// Ways that one segment may have at once.
const WAYS_MAX: usize = 3;

impl Prediction {
    /// What leaving a segment out takes, of which no row is wanted.
    pub const SKIPPED: Self =
        Self { plan: SearchPlan::Skip, cost: Cost::NOTHING, recall: Recall::EXACT };
}

impl Candidates {
    /// None passes: there is one way.
    fn skip() -> Self {
        let reason = "no row passes the filter";
        let skip = Candidate { way: Way::Skip, predicted: Some(Prediction::SKIPPED), reason };
        Self { ways: [skip; WAYS_MAX], count: 1 }
    }

    /// The same where the index has the rows alone that pass.
    pub fn by_partial_index(mut self) -> Self {
        let ways = self.ways[..self.count].iter_mut();
        ways.filter(|way| way.way == Way::Index).for_each(|way| way.way = Way::PartialIndex);
        self
    }

    fn push(&mut self, candidate: Candidate) {
        self.ways[self.count] = candidate;
        self.count += 1;
    }

    /// All of them.
    pub fn all(&self) -> &[Candidate] {
        &self.ways[..self.count]
    }

    /// The place of the cheapest, of equally cheap ones the first.
    pub fn best_at(&self) -> usize {
        let nanos =
            |at: &usize| self.ways[*at].predicted.map_or(u64::MAX, |way| way.cost.latency_nanos);
        (0..self.count).min_by_key(nanos).unwrap_or(0)
    }

    /// What is predicted of the cheapest, which is the plan.
    pub fn best(&self) -> Prediction {
        self.ways[self.best_at()].predicted.unwrap_or(Prediction::SKIPPED)
    }
}

/// Every way to the `k` nearest of the rows of a segment that pass, with its cost.
///
/// No row passes: the segment is skipped. Comparing is exact, and costs by the rows that
/// pass, or by all where most do. The index is searched with the effort that the recall
/// asks for; under a filter with those that pass as a mask, which costs the more the
/// fewer they are: a walk goes on until it has kept as many of them as it keeps of all
/// rows without a filter.
pub fn plan_search(effort: Effort, k: usize, segment: &Segment<'_>) -> Candidates {
    let Segment { rows, passing: Density { count: passing, .. }, index, .. } = *segment;
    let mut candidates = Candidates::skip();
    if passing == 0 && (rows > 0 || index.is_some()) {
        return candidates;
    }
    candidates.count = 0;
    if let Some(indexed) = &index {
        push_index(&mut candidates, effort, k, indexed, segment);
    }
    candidates.push(scan(segment, effort));
    candidates
}

/// Whether a scan for an effort may go by codes, which miss one neighbour in a thousand at
/// worst. Who asks for nearly all has the rows read.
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
        // Queries that read rows together compare with all of them.
        let coded = (row.queries <= 1.0).then(|| Cost::of_coded_scan(rows, row));
        (coded.map_or(read, |coded| coded.cheaper(read)), Recall::CODED, reason)
    } else {
        (read, Recall::EXACT, reason)
    };
    Candidate { way, predicted: Some(Prediction { plan: SearchPlan::Scan, cost, recall }), reason }
}

fn push_index(
    candidates: &mut Candidates,
    asked: Effort,
    k: usize,
    indexed: &Indexed<'_>,
    segment: &Segment<'_>,
) {
    let Segment { passing: density, row, .. } = *segment;
    let passing = density.count;
    let rows = indexed.rows;
    let (effort, recall, reason) = match index_effort(asked, k, indexed, passing) {
        Ok(found) => found,
        Err(reason) => {
            return candidates.push(Candidate { way: Way::Index, predicted: None, reason });
        }
    };
    let is_masked = passing < rows && indexed.unit() != EffortUnit::Nothing;
    let is_coded = is_masked && indexed.has_codes;
    let compared = compared(effort, k);
    if is_coded && passing <= 2 * compared {
        let reason = "so few rows pass that the index compares with them, too";
        return candidates.push(Candidate { way: Way::Codes, predicted: None, reason });
    }
    let predicted = |cost| Some(Prediction { plan: SearchPlan::Index { effort }, cost, recall });
    if is_coded && looks_at_codes(effort, rows, passing) {
        let cost = Cost::of_codes(passing, compared, row);
        let reason = "the codes of the rows that pass, the best compared";
        return candidates.push(Candidate { way: Way::Codes, predicted: predicted(cost), reason });
    }
    let among = if is_masked { passing } else { rows };
    let mut cost = Cost::of_index(effort, indexed, among, row);
    if is_masked && !indexed.has_codes && indexed.unit() == EffortUnit::Candidates {
        // These graphs compare with the rows that pass where a walk would not pay. Who knows
        // that beforehand need not ask them.
        let compared = Cost::of_survivors(density, rows, row);
        let latency_nanos = compared.latency_nanos + 1;
        cost = cost.cheaper(Cost { latency_nanos, ..compared });
    }
    candidates.push(Candidate { way: Way::Index, predicted: predicted(cost), reason });
    if let (true, Effort::MinRecall(target)) = (is_coded, asked)
        && let Some(codes) = codes_instead(target, k, indexed, passing, row)
    {
        candidates.push(codes);
    }
}

/// Where a walk would do: so much more effort that codes are looked at, which may cost less.
fn codes_instead(
    target: f32,
    k: usize,
    indexed: &Indexed<'_>,
    passing: u64,
    row: RowCost,
) -> Option<Candidate> {
    let effort = Effort::Candidates(codes_from(indexed.rows, passing));
    let (effort, recall, _) = index_effort(effort, k, indexed, passing).ok()?;
    let compared = compared(effort, k);
    if recall.at_least < target || passing <= 2 * compared {
        return None;
    }
    let cost = Cost::of_codes(passing, compared, row);
    let predicted = Some(Prediction { plan: SearchPlan::Index { effort }, cost, recall });
    let reason = "more effort, which looks at the codes of the rows that pass";
    Some(Candidate { way: Way::Codes, predicted, reason })
}

#[cfg(test)]
mod tests;
