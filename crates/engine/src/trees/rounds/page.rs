//! Counts and orders the matches of a tree.
//!
//! The parts find those of its texts themselves. The others are handed up to here, and go back by their ids.

use std::collections::HashSet;

use vicinal_types::{Result, ScalarValue};

use super::Rounds;
use crate::request::page::{FacetCounts, FacetValue, Matches};
use crate::trees::facets::{keep_first, summed};
use crate::trees::forest::CheckedFacet;
use crate::trees::format::{Load, Row, Work};
use crate::trees::sizes::{FACET_VALUE_BYTES, TEXT_COPIES, text_bytes};

impl Rounds {
    /// Adds the counts that are due. Those of texts go with the first search of their tree, which has the same view.
    pub(super) fn ask_for_tallies(&mut self) {
        if self.forest.facets.is_none() || self.forest.explain.is_some() {
            return;
        }
        let finds = self.asked.iter().filter(|(_, work)| matches!(work, Work::Find | Work::Order));
        let mut due = Vec::from_iter(finds.map(|(at, _)| (self.forest.tree_of(*at), Work::Tally)));
        due.retain(|(tree, _)| !self.forest.sources[*tree].texts.is_empty());
        if self.asked.is_empty() {
            let trees = self.forest.trees.iter().enumerate();
            let with_rows =
                trees.filter(|(_, stages)| self.handed_matches(stages.start).next().is_some());
            due.extend(with_rows.map(|(tree, _)| (tree, Work::TallyRows)));
        }
        for (tree, work) in due {
            let top = self.forest.trees[tree].end - 1;
            if !self.states[top].tallied.contains(&work) {
                self.states[top].tallied.push(work);
                self.asked.push((top, work));
            }
        }
    }

    /// The matches in the tree of a stage that are handed up. Some may come twice.
    pub(super) fn handed_matches(&self, at: usize) -> impl Iterator<Item = &Row> {
        self.forest.sources[self.forest.tree_of(at)]
            .handed
            .iter()
            .flat_map(|stage| &self.states[*stage].rows)
    }

    /// The rows that an order gets by their ids, each once. Those of its input bring their scores.
    pub(super) fn rows_to_order(&self, at: usize) -> Vec<Row> {
        let scored = self.states[self.forest.stages[at].inputs[0]].rows.iter();
        let scored = scored.map(|row| (row, (!row.is_null()).then(|| row.score().to_bits())));
        let (all, mut seen) =
            (scored.chain(self.handed_matches(at).map(|row| (row, None))), HashSet::new());
        let loaded = |(row, score): (&Row, _)| {
            let mut row = Row::new(row.id.clone(), 0.0, row.place);
            row.load = Some(Box::new(Load::Scores(vec![score])));
            row
        };
        all.filter(|(row, _)| seen.insert(&row.id)).map(loaded).collect()
    }

    /// Takes the first matches of the texts, or then those of the rows that went by their ids.
    pub(super) fn take_ordered(&mut self, at: usize, mut rows: Vec<Row>, work: Work) {
        let by_id = if work == Work::Order { self.rows_to_order(at) } else { Vec::new() };
        let later = HashSet::<_>::from_iter(by_id.iter().map(|row| &row.id));
        rows.retain(|row| !later.contains(&row.id));
        rows.append(&mut self.states[at].rows);
        self.keep(at, rows, Work::Score, 1);
        let (depth, state) = (self.depth(at), &mut self.states[at]);
        state.rows.truncate(depth);
        state.due = if by_id.is_empty() { state.due } else { Some(Work::Score) };
    }

    /// The counts of a tree, if they were asked for.
    pub(super) fn matches(&self, tree: usize) -> Result<Option<Matches>> {
        let Some(facets) = &self.forest.facets else { return Ok(None) };
        let tallies = &self.states[self.forest.trees[tree].end - 1].tallies;
        let counts = |(at, CheckedFacet { asked, .. }): (usize, &CheckedFacet)| {
            let own = tallies.iter().filter_map(|tally| tally.facets.get(at));
            let values =
                own.clone().flat_map(|(values, _)| values).map(|(value, rows)| (value, *rows));
            let mut all = summed(asked, values.collect())?;
            let count = all.len() + own.map(|(_, more)| more).sum::<usize>();
            keep_first(asked, &mut all);
            self.memory.check_time()?;
            // The ranges were charged before the search.
            if asked.bounds.is_empty() {
                let texts: usize = all.iter().map(|(value, _)| text_bytes(value)).sum();
                self.memory.take(FACET_VALUE_BYTES * all.len() + TEXT_COPIES * texts)?;
            }
            let (values, count) = match &asked.bounds[..] {
                [] => (
                    all.iter()
                        .map(|(value, rows)| (FacetValue::Value((*value).clone()), *rows))
                        .collect(),
                    count,
                ),
                bounds => (ranges(bounds, &all), bounds.len() + 1),
            };
            Ok(FacetCounts { column: asked.by.column.clone(), values, value_count: count as u64 })
        };
        Ok(Some(Matches {
            total: tallies.iter().map(|tally| tally.total).sum(),
            is_bounded: self.forest.sources[tree].handed.iter().any(|at| self.is_full(*at)),
            facets: facets.iter().enumerate().map(counts).collect::<Result<_>>()?,
        }))
    }
}

/// All ranges, given the ascending numbers of those that have rows.
fn ranges(bounds: &[ScalarValue], counts: &[(&ScalarValue, u64)]) -> Vec<(FacetValue, u64)> {
    let mut counts = counts.iter().peekable();
    let range = |(number, at): (i64, usize)| {
        let ends = [at.checked_sub(1), Some(at)].map(|at| bounds.get(at?).cloned());
        let own = counts.next_if(|(value, _)| **value == ScalarValue::Int(number));
        (FacetValue::Range(ends), own.map_or(0, |(_, rows)| *rows))
    };
    (0..).zip(0..=bounds.len()).map(range).collect()
}
