//! Finds all rows that the texts of a tree match.

use vicinal_postings::Asked;
use vicinal_segment::{Passing, Slices};
use vicinal_types::{Bitmap, Cancel, Result};

use super::{Job, PartSearch};
use crate::paging::scalar_column::Scalar;
use crate::reads::aggregate::row_steps;
use crate::trees::forest::{Action, Role};
use crate::trees::format;

/// About the time for a match: to find it, in a facet, and in a key of an order.
const MATCH_NANOS: u64 = 2;
const FACET_NANOS: u64 = 5;
const KEY_NANOS: u64 = 30;

/// Counting groups takes about so many times as long as counting rows, since their hashes are sorted.
const GROUPS_TIMES: u64 = 10;

/// Whether matches must pass the filters of the facets, which hold the values that a user has ticked.
#[derive(Clone, Copy)]
pub(super) enum FacetFilters {
    Applied,
    Ignored,
}

impl PartSearch {
    /// About the time to count and order the matches of one tree.
    pub(super) fn matches_nanos(&self) -> Result<u64> {
        let match_nanos = self.match_nanos();
        let match_count = if match_nanos == 0 { 0 } else { self.match_count_max()? };
        // Large values keep the work off the threads that read requests. They add no more than that, since
        // their labels may be kept.
        let value_steps = match_count.saturating_mul(self.facet_steps()?);
        let values_nanos = value_steps.min(self.resources.inline_nanos_max() + 1);
        Ok(u64::max(match_count * match_nanos, values_nanos))
    }

    /// About the time for one match. It is 0 if matches are neither counted nor ordered.
    fn match_nanos(&self) -> u64 {
        let forest = &self.forest;
        let facets = forest.facets.as_ref();
        let mut nanos = facets.map_or(0, |facets| MATCH_NANOS + FACET_NANOS * facets.len() as u64);
        if forest.rules.counts_groups {
            nanos *= GROUPS_TIMES;
        }
        let top = &forest.stages[forest.trees[0].end - 1];
        if let Action::Order(order) = &top.action {
            nanos += KEY_NANOS + order.keys.first().map_or(0, |key| key.row_nanos());
        }
        nanos
    }

    /// A bound of the first tree's matches, by the lengths of its words' postings where those are at hand.
    fn match_count_max(&self) -> Result<u64> {
        let forest = &self.forest;
        let stages = forest.sources[0].texts.iter().map(|stage| &forest.stages[*stage]);
        let mut count = 0;
        for (recipe, text) in stages.filter_map(|stage| stage.text()) {
            let query = text.query();
            let has_plain_words = text.role != Role::MatchesAll && query.patterns().len() == 0;
            for segment in self.view.segments.iter() {
                count += if has_plain_words && segment.waiting_bytes(recipe) == 0 {
                    let slices =
                        Slices::of(segment, (recipe, Asked::Words(query)), &Cancel::never())?;
                    slices.listed_rows(query).min(segment.live_count())
                } else {
                    segment.live_count()
                };
            }
        }
        Ok(count)
    }

    /// The steps that the values of all facets take in one row.
    fn facet_steps(&self) -> Result<u64> {
        let schema = &self.live.info.spec.schema;
        let mut steps = 0;
        for facet in self.forest.facets.iter().flatten() {
            let (column, _) = Scalar::of_facet(schema, &facet.asked.by.column)?;
            steps += row_steps(column, &self.view);
        }
        Ok(steps)
    }
}

impl Job<'_> {
    /// The rows of the segment at a place of the view that any text of the task's tree matches.
    pub(super) fn text_matches(&self, place: usize, facet_filters: FacetFilters) -> Result<Bitmap> {
        let forest = &self.part.forest;
        let cancel = &self.part.cancel;
        let segment = &self.view.segments[place];
        let row_count = segment.row_count() as usize;
        let texts = &forest.sources[forest.tree_of(self.task.stage)].texts;
        let mut united = None::<Bitmap>;
        for stage in texts.iter().map(|stage| &forest.stages[*stage]) {
            let (recipe, text) = stage.text().ok_or_else(format::unfit)?;
            let filter = match facet_filters {
                FacetFilters::Applied => stage.filter,
                FacetFilters::Ignored => stage.loose,
            };
            let passing = self.passing(filter, place)?;
            if passing.count == 0 {
                continue;
            }
            let mut matches = Bitmap::new(row_count);
            if text.role == Role::MatchesAll {
                matches = matches.inverted();
            } else {
                let slices = Slices::of(segment, (recipe, Asked::Words(text.query())), cancel)?;
                slices.add_matches(text.query(), text.words_min, &mut matches, cancel)?;
            }
            restrict(&mut matches, &passing);
            assert_eq!(matches.len(), row_count, "matches have a bit for each row of the segment");
            if let Some(earlier) = &united {
                matches.unite(earlier);
            }
            united = Some(matches);
        }
        Ok(united.unwrap_or_else(|| Bitmap::new(row_count)))
    }
}

/// Keeps those of some rows of a segment that pass.
pub(super) fn restrict(rows: &mut Bitmap, passing: &Passing) {
    if passing.count == 0 {
        *rows = Bitmap::new(rows.len());
        return;
    }
    let Some(passing_rows) = passing.rows.as_deref() else { return };
    if passing_rows.len() == rows.len() {
        rows.intersect(passing_rows);
    } else {
        let row_count = u32::try_from(rows.len()).expect("rows have 32 bits");
        rows.intersect(&passing_rows.cut(0, row_count));
    }
}
