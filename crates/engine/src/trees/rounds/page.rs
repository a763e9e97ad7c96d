//! Counts and orders the matches of a tree.
//!
//! The parts find those of its texts themselves. The others are handed up to here, and go back by their ids.

use std::collections::HashSet;

use vicinal_types::{Result, ScalarValue};

use super::Rounds;
use crate::request::page::{FacetCounts, FacetValue, Matches};
use crate::trees::facets::{Counted, add_unmatched, keep_distinct, keep_first, summed, united};
use crate::trees::forest::CheckedFacet;
use crate::trees::format::{self, Load, Row, Tally, Work};
use crate::trees::sizes::{FACET_VALUE_BYTES, TEXT_COPIES, tallies_bytes, text_bytes};

impl Rounds {
    /// Adds the counts that are due. Those of texts go with the first search of their tree, which has the same view.
    pub(super) fn ask_for_tallies(&mut self) {
        if self.forest.facets.is_none() || self.forest.explain.is_some() {
            return;
        }
        let finds = self.asked.iter().filter(|(_, work)| matches!(work, Work::Find | Work::Order));
        let mut due = Vec::from_iter(finds.map(|(at, _)| (self.forest.tree_of(*at), Work::Tally)));
        // A vector's search does not wait until it is known which words get typos.
        let is_spelled = |text: &usize| self.states[*text].due != Some(Work::Spell);
        due.retain(|(tree, _)| {
            let texts = &self.forest.sources[*tree].texts;
            !texts.is_empty() && texts.iter().all(is_spelled)
        });
        if self.asked.is_empty() {
            let trees = self.forest.trees.iter().enumerate();
            let with_rows =
                trees.filter(|(_, stages)| self.unsifted_matches(stages.start).next().is_some());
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

    /// The same with those that the facets' filters take out. The parts apply these to each count.
    pub(super) fn unsifted_matches(&self, at: usize) -> impl Iterator<Item = &Row> {
        let handed = &self.forest.sources[self.forest.tree_of(at)].handed;
        handed.iter().flat_map(|stage| self.unsifted(*stage))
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
        let mut total = tallies.iter().map(|tally| tally.total).sum();
        if self.forest.rules.counts_groups {
            let memory = self.memory.another();
            memory.take(tallies_bytes(tallies))?;
            let groups = tallies.iter().flat_map(|tally| &tally.groups);
            let mut all = Vec::from_iter(groups.flat_map(|groups| groups.total.hashes()));
            keep_distinct(&mut all);
            total = all.len() as u64;
        }
        let counts = |(nth, facet)| self.facet_counts(facet, nth, tallies);
        Ok(Some(Matches {
            total,
            is_bounded: self.forest.sources[tree].handed.iter().any(|at| self.is_full(*at)),
            facets: facets.iter().enumerate().map(counts).collect::<Result<_>>()?,
        }))
    }

    /// Adds up what the tallies have of the `nth` facet.
    fn facet_counts(
        &self,
        facet: &CheckedFacet,
        nth: usize,
        tallies: &[Tally],
    ) -> Result<FacetCounts> {
        let asked = &facet.asked;
        let own = tallies.iter().filter_map(|tally| tally.facets.get(nth));
        let counted = if self.forest.rules.counts_groups && !asked.is_min_max {
            let memory = self.memory.another();
            memory.take(2 * tallies_bytes(tallies))?;
            groups_of_values(nth, tallies)?
        } else {
            own.clone().flat_map(|(values, _)| values).map(|(value, rows)| (value, *rows)).collect()
        };
        let mut all = summed(asked, counted)?;
        let count = all.len() + own.map(|(_, more)| more).sum::<usize>();
        keep_first(facet, &mut all);
        add_unmatched(facet, &mut all);
        self.memory.check_time()?;
        let column = asked.by.column.clone();
        let mut counts = FacetCounts { column, values: Vec::new(), value_count: 0, min_max: None };
        if asked.is_min_max {
            let ends = all.first().zip(all.last());
            counts.min_max = ends.map(|(least, greatest)| [least.0.clone(), greatest.0.clone()]);
        } else if asked.bounds.is_empty() {
            let texts: usize = all.iter().map(|(value, _)| text_bytes(value)).sum();
            self.memory.take(FACET_VALUE_BYTES * all.len() + TEXT_COPIES * texts)?;
            let each = all.iter().map(|(value, rows)| (FacetValue::Value((*value).clone()), *rows));
            (counts.values, counts.value_count) = (each.collect(), count as u64);
        } else {
            // The ranges were charged before the search.
            counts.values = ranges(&asked.bounds, &all);
            counts.value_count = counts.values.len() as u64;
        }
        Ok(counts)
    }
}

/// The values of the `nth` facet, each with the number of its different groups.
fn groups_of_values(nth: usize, tallies: &[Tally]) -> Result<Vec<Counted<'_>>> {
    let mut all = Vec::new();
    for tally in tallies {
        let Some((values, _)) = tally.facets.get(nth) else { continue };
        let groups = tally.groups.as_ref().and_then(|groups| groups.facets.get(nth));
        let groups =
            groups.filter(|groups| groups.len() == values.len()).ok_or_else(format::unfit)?;
        all.extend(
            values.iter().zip(groups).map(|((value, _), of)| (value, of.hashes().collect())),
        );
    }
    Ok(united(all).into_iter().map(|(value, hashes)| (value, hashes.len() as u64)).collect())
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
