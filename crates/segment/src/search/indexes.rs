//! Asking an index for the nearest rows within a range of keys.
//!
//! An index returns the nearest n rows, and the number of rows within a radius is unknown. So it is
//! asked for a few rows, then for four times as many while all of them are near enough. The last
//! round costs more than all earlier ones together. Rows inside the inner radius come first and
//! are dropped.

use super::climbs::Climbing;
use super::ways::file_indexed;
use super::{Question, SegmentPlan, Target, go_on_without};
use crate::auditor::{Auditor, Find};
use crate::scratches::Buffers;
use crate::sealed::{PartialIndex, SealedView};
use std::sync::Arc;
use vicinal_index::{
    Attempt, Guide, Index, KeyRange, KnownRows, Scratch, Search as IndexSearch, SearchError,
    Vectors, Work,
};
use vicinal_planner::{Climb, EffortUnit, Prediction, Recall, SearchPlan};
use vicinal_types::{Bitmap, Result, Stopped};

/// Rows that an index is asked for at first.
const FIRST: usize = 32;

/// Factor by which the request grows when too few of the results are wanted.
const GROWTH: usize = 4;

/// One request to an index.
#[derive(Clone, Copy)]
pub(super) struct Round {
    pub(super) wanted: usize,
    pub(super) effort: usize,
    pub(super) climb: Option<Climb>,
}

/// A built index, and the rows of it that may be found.
struct Searched<'a> {
    index: &'a Index,
    vectors: &'a Vectors,
    auditor: &'a Auditor,
    allowed: Option<&'a Arc<Bitmap>>,
    known: Option<&'a KnownRows>,
    passing: u64,
    /// Whether fresh rows extend it.
    is_extended: bool,
}

impl Question {
    /// How many rows an index is asked for at first.
    pub(super) fn first_k(&self, unit: EffortUnit) -> usize {
        if let Some(passed_over) = self.passed_over {
            return self.k.saturating_add(passed_over);
        }
        match unit {
            EffortUnit::Candidates | EffortUnit::Lists(_) if self.keys != KeyRange::ALL => {
                self.k.min(FIRST)
            }
            EffortUnit::Candidates | EffortUnit::Lists(_) | EffortUnit::Nothing => self.k,
        }
    }

    /// The `k` nearest rows in the wanted key range, found by a sealed segment's index. There are none
    /// if a scan is cheaper or the index failed.
    pub(super) fn search_index(
        &self,
        query: &[u8],
        sealed: &SealedView,
        target: Target<'_>,
        buffers: &mut Buffers,
    ) -> Result<Attempt, Stopped> {
        let passing = &target.part.passing;
        if let Some(partial) = &passing.partial {
            return self.search_partial_index(query, sealed, partial, target, buffers);
        }
        let part = sealed.file.rows.vectors(self.column);
        let Some((part, built)) = part.zip(sealed.shared_index(self.column)) else {
            return Ok(Attempt::default());
        };
        let index = built.index();
        // What an index knows of a filter holds only for subsets of its rows.
        let history = passing.found.as_ref().filter(|_| passing.newcomers == 0);
        let known = history.and_then(|history| history.known(built));
        let searched = Searched {
            index: &index,
            vectors: &part.vectors,
            auditor: &built.auditor,
            allowed: passing.rows.as_ref(),
            known: known.as_deref(),
            passing: passing.count,
            is_extended: built.is_extended(),
        };
        let replan = |wanted| {
            let verdicts = built.auditor.verdicts();
            self.choose(
                &file_indexed(sealed, built, &verdicts),
                passing.count,
                wanted,
                self.cost_in(sealed),
            )
        };
        self.widen(EffortUnit::of(&index.params()), target, replan, |round| {
            self.ask(query, &searched, round, buffers)
                .or_else(|error| go_on_without(error, sealed, &index).map(|()| Attempt::default()))
        })
    }

    /// [`search_index`](Self::search_index) for rows that have a partial index.
    fn search_partial_index(
        &self,
        query: &[u8],
        sealed: &SealedView,
        partial: &PartialIndex,
        target: Target<'_>,
        buffers: &mut Buffers,
    ) -> Result<Attempt, Stopped> {
        let passing = &target.part.passing;
        let count = passing.indexed_count();
        let mask = partial.mask(passing.rows.as_deref(), count).map(Arc::new);
        let index = partial.index();
        let searched = Searched {
            index,
            vectors: partial.vectors(),
            auditor: &partial.auditor,
            allowed: mask.as_ref(),
            known: None,
            is_extended: false,
            passing: count,
        };
        let replan = |wanted| {
            self.choose(&partial.indexed(&partial.auditor.verdicts()), count, wanted, self.cost)
        };
        let mut found = self.widen(EffortUnit::of(&index.params()), target, replan, |round| {
            self.ask(query, &searched, round, buffers)
                .or_else(|error| go_on_without(error, sealed, index).map(|()| Attempt::default()))
        })?;
        partial.renumber(found.neighbors.as_deref_mut().unwrap_or_default());
        Ok(found)
    }

    fn ask(
        &self,
        query: &[u8],
        &Searched { index, vectors, auditor, allowed, known, passing, is_extended }: &Searched<'_>,
        round: Round,
        buffers: &mut Buffers,
    ) -> Result<Attempt, SearchError> {
        let search = IndexSearch {
            allowed: allowed.map(|rows| &**rows),
            allowed_count: usize::try_from(passing).ok(),
            known,
            partial_ok: self.takes_partial,
            keeps_vicinity: is_extended && buffers.competes,
            ..IndexSearch::new(round.wanted, round.effort)
        };
        let Some(climb) = round.climb else {
            let search =
                IndexSearch { within: self.keys.most, competes: buffers.competes, ..search };
            return Ok(index
                .search(vectors, query, &search, &mut buffers.scratch, &self.cancel)?
                .into());
        };
        // A walk that has given up may have ended anywhere. Only one that answers leaves its vicinity.
        let forget_vicinity = |scratch: &mut Scratch| {
            if let Index::Graph(graph) = index {
                scratch.forget_vicinity(graph);
            }
        };
        let find: Find<'_> = &|effort, guide: Guide<'_>, scratch| {
            forget_vicinity(scratch);
            let search = IndexSearch { k: climb.ladder.group.wanted(), effort, ..search };
            index.attempt(vectors, query, &search, guide, scratch, &self.cancel)
        };
        let gauge = auditor.gauge(vectors);
        let climbing =
            Climbing { query, auditor, gauge, rows: vectors.len(), allowed, vicinity: None };
        let attempt = self.climb(climb, &climbing, find, buffers)?;
        if attempt.neighbors.is_none() {
            forget_vicinity(&mut buffers.scratch);
        }
        Ok(attempt)
    }

    /// The `k` nearest rows in the wanted key range, found by calling `find` for more and more rows.
    /// There are none if it gives none, or if a plan does not use the index.
    pub(super) fn widen(
        &self,
        unit: EffortUnit,
        target: Target<'_>,
        replan: impl Fn(usize) -> Prediction,
        mut find: impl FnMut(Round) -> Result<Attempt, Stopped>,
    ) -> Result<Attempt, Stopped> {
        let &SegmentPlan { mut plan, mut climb, .. } = target.part;
        let k = target.k;
        let mut wanted = self.first_k(unit);
        if self.passed_over.is_none() {
            wanted = wanted.min(k);
        }
        let mut work = Work::default();
        while let SearchPlan::Index { effort } = plan {
            let attempt = find(Round { wanted, effort, climb })?;
            work += attempt.work;
            let Some(mut found) = attempt.neighbors else { break };
            found.truncate(wanted);
            let came = found.len();
            let nearer = found.partition_point(|found| found.key < self.keys.least);
            let near = found.partition_point(|found| found.key <= self.keys.most);
            if work.is_cut || came < wanted || near < came || near - nearer >= k {
                found.truncate(near.min(nearer + k));
                found.drain(..nearer);
                return Ok(Attempt { neighbors: Some(found), work });
            }
            wanted = wanted.saturating_mul(GROWTH);
            Prediction { plan, climb, .. } = replan(wanted);
        }
        if target.part.climb.is_some() {
            let is_coded = self.may_use_codes() && self.is_coded(target.segment);
            self.note_scan(target.part, if is_coded { Recall::CODED } else { Recall::EXACT });
        }
        Ok(Attempt { neighbors: None, work })
    }
}
