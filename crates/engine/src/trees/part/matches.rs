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

impl PartSearch {
    /// About the time to count and order the matches of one tree.
    pub(super) fn matches_nanos(&self) -> Result<u64> {
        let forest = &self.forest;
        let mut each =
            forest.facets.as_ref().map_or(0, |all| MATCH_NANOS + FACET_NANOS * all.len() as u64);
        if forest.rules.counts_groups {
            each *= GROUPS_TIMES;
        }
        if let Action::Order(order) = &forest.stages[forest.trees[0].end - 1].action {
            each += KEY_NANOS + order.keys.first().map_or(0, |key| key.row_nanos());
        }
        let texts = forest.sources[0]
            .texts
            .iter()
            .filter(|_| each > 0)
            .filter_map(|at| forest.stages[*at].text());
        let mut rows = 0;
        for ((recipe, text), segment) in
            texts.flat_map(|text| self.view.segments.iter().map(move |of| (text, of)))
        {
            let is_known = text.role != Role::MatchesAll
                && text.query().patterns().len() == 0
                && segment.waiting_bytes(recipe) == 0;
            let slices = is_known.then(|| {
                Slices::of(segment, (recipe, Asked::Words(text.query())), &Cancel::never())
            });
            rows += slices
                .transpose()?
                .map_or(u64::MAX, |of| of.listed_rows(text.query()))
                .min(segment.live_count());
        }
        // Large values keep the work off the threads that read requests. They add no more than that, since
        // their labels may be kept.
        let mut steps = 0;
        for facet in forest.facets.iter().flatten() {
            let (column, _) =
                Scalar::of_facet(&self.live.info.spec.schema, &facet.asked.by.column)?;
            steps += row_steps(column, &self.view);
        }
        if steps == 0 {
            return Ok(rows * each);
        }
        Ok(u64::max(
            rows * each,
            u64::saturating_mul(rows, steps).min(self.resources.inline_nanos_max() + 1),
        ))
    }
}

impl Job<'_> {
    /// The rows of a segment that the texts of the task's tree match. `is_loose` leaves out the facets' filters.
    pub(super) fn text_matches(&self, at: usize, is_loose: bool) -> Result<Bitmap> {
        let (forest, segment, cancel) =
            (&self.part.forest, &self.view.segments[at], &self.part.cancel);
        let (len, mut all) = (segment.row_count() as usize, None::<Bitmap>);
        for stage in forest.sources[forest.tree_of(self.task.stage)]
            .texts
            .iter()
            .map(|at| &forest.stages[*at])
        {
            let (recipe, text) = stage.text().ok_or_else(format::unfit)?;
            let passing = self.passing(if is_loose { stage.loose } else { stage.filter }, at)?;
            if passing.count == 0 {
                continue;
            }
            let mut rows = Bitmap::new(len);
            if text.role == Role::MatchesAll {
                rows = rows.inverted();
            } else {
                let slices = Slices::of(segment, (recipe, Asked::Words(text.query())), cancel)?;
                slices.add_matches(text.query(), text.words_min, &mut rows, cancel)?;
            }
            restrict(&mut rows, &passing);
            all.inspect(|all| rows.unite(all));
            all = Some(rows);
        }
        Ok(all.unwrap_or_else(|| Bitmap::new(len)))
    }
}

/// Keeps those of some rows of a segment that pass.
pub(super) fn restrict(rows: &mut Bitmap, passing: &Passing) {
    match passing.rows.as_deref() {
        _ if passing.count == 0 => *rows = Bitmap::new(rows.len()),
        Some(all) if all.len() == rows.len() => rows.intersect(all),
        Some(all) => {
            rows.intersect(&all.cut(0, u32::try_from(rows.len()).expect("rows have 32 bits")))
        }
        None => {}
    }
}
