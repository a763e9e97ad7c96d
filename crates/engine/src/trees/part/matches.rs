//! Finds all rows that the texts of a tree match, and counts them by their values.

use std::sync::Arc;

use vicinal_postings::Asked;
use vicinal_segment::{Labels, Passing, Rows, SearchMemory, Shelf, Slices};
use vicinal_types::limits::GROUP_BYTES_MAX;
use vicinal_types::{Bitmap, Cancel, ErrorKind, Result};

use super::{Job, PartSearch};
use crate::paging::scalar_column::Scalar;
use crate::reads::aggregate::{KeyColumn, row_steps};
use crate::trees::facets::{keep_first, summed};
use crate::trees::forest::{Action, CheckedFacet, NO_FILTER, Role};
use crate::trees::format::{self, Reply, Tally, Work};
use crate::trees::sizes::text_bytes;

/// About the time for a match: to find it, in a facet, and in a key of an order.
const MATCH_NANOS: u64 = 2;
const FACET_NANOS: u64 = 5;
const KEY_NANOS: u64 = 30;

/// So many rows with arrays are counted between two looks at the deadline. Full arrays take some milliseconds.
const COUNTED_ROWS: usize = 1_024;

/// The values of a facet in some rows, and the matches of each.
type Counts = (Arc<Labels>, Vec<u32>);

impl PartSearch {
    /// About the time to count and order the matches of one tree.
    pub(super) fn matches_nanos(&self) -> Result<u64> {
        let forest = &self.forest;
        let mut each =
            forest.facets.as_ref().map_or(0, |all| MATCH_NANOS + FACET_NANOS * all.len() as u64);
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
                && text.query.patterns().len() == 0
                && segment.waiting_bytes(recipe) == 0;
            let slices = is_known.then(|| {
                Slices::of(segment, (recipe, Asked::Words(&text.query)), &Cancel::never())
            });
            rows += slices
                .transpose()?
                .map_or(u64::MAX, |of| of.listed_rows(&text.query))
                .min(segment.live_count());
        }
        // Large values keep the work off the threads that read requests. They add no more than that, since
        // their labels may be kept.
        let mut steps = 0;
        for facet in forest.facets.iter().flatten() {
            let (column, _) = Scalar::or_path(&self.live.info.spec.schema, &facet.asked.by.column)?;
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
            let passing = self.passing(if is_loose { text.loose } else { stage.filter }, at)?;
            if passing.count == 0 {
                continue;
            }
            let mut rows = Bitmap::new(len);
            if text.role == Role::MatchesAll {
                rows = rows.inverted();
            } else {
                let slices = Slices::of(segment, (recipe, Asked::Words(&text.query)), cancel)?;
                slices.add_matches(&text.query, text.words_min, &mut rows, cancel)?;
            }
            restrict(&mut rows, &passing);
            all.inspect(|all| rows.unite(all));
            all = Some(rows);
        }
        Ok(all.unwrap_or_else(|| Bitmap::new(len)))
    }

    /// Counts the matches of the texts, or the task's other rows.
    pub(super) fn tally(&self) -> Result<Reply> {
        let forest = &self.part.forest;
        let facets = forest.facets.as_ref().ok_or_else(format::unfit)?;
        let given = (self.task.work == Work::TallyRows)
            .then(|| self.sets_of(self.task.rows.iter().filter_map(|row| row.place)));
        let memory = &forest.memory.another();
        let segments = self.threads.map(self.view.segments.len(), |at| {
            if given.as_ref().is_some_and(|given| given[at].count == 0) {
                return Ok(None);
            }
            self.in_time(at, || {
                let mut rows = self.text_matches(at, true)?;
                if let Some(given) = &given {
                    rows = rows.inverted();
                    restrict(&mut rows, &given[at]);
                }
                self.tally_segment(at, &rows, facets, memory)
            })
        })?;
        // If no other counts will be added, only the first values are copied.
        let is_all = !self.part.live.shards.is_part()
            && forest.sources[forest.tree_of(self.task.stage)].handed.is_empty();
        let mut tally = Tally {
            total: segments.iter().flatten().map(|(total, _)| total).sum(),
            facets: Vec::new(),
        };
        for (nth, facet) in facets.iter().enumerate() {
            memory.check_time()?;
            let mut of_facet = memory.another();
            let mut all = Vec::new();
            for (labels, counts) in segments.iter().flatten().flat_map(|(_, facets)| &facets[nth]) {
                let found = labels.values.iter().zip(counts).filter(|(_, rows)| **rows > 0);
                all.extend(
                    found.filter_map(|(value, rows)| Some((value.as_ref()?, u64::from(*rows)))),
                );
                // Sorting takes as much again.
                of_facet.set(2 * size_of_val(&all[..]))?;
            }
            let mut all = summed(&facet.asked, all)?;
            let count = all.len();
            if is_all {
                keep_first(&facet.asked, &mut all);
            }
            memory.take(
                all.iter()
                    .map(|(value, rows)| {
                        size_of_val(*value) + size_of_val(rows) + text_bytes(value)
                    })
                    .sum(),
            )?;
            tally.facets.push((
                all.iter().map(|(value, rows)| ((*value).clone(), *rows)).collect(),
                count - all.len(),
            ));
        }
        Ok(Reply { tallies: vec![tally], ..Reply::default() })
    }

    /// The total of a segment, and for each facet the counts of its blocks.
    fn tally_segment(
        &self,
        at: usize,
        matches: &Bitmap,
        facets: &[CheckedFacet],
        memory: &SearchMemory,
    ) -> Result<(u64, Vec<Vec<Counts>>)> {
        let chosen = facets.iter().filter(|facet| facet.filter != NO_FILTER);
        let chosen = chosen
            .map(|facet| Ok((facet.filter, self.passing(facet.filter, at)?)))
            .collect::<Result<Vec<_>>>()?;
        let without = |own: usize| {
            let mut rows = matches.clone();
            chosen
                .iter()
                .filter(|(filter, _)| *filter != own)
                .for_each(|(_, passing)| restrict(&mut rows, passing));
            Vec::from_iter(rows.iter())
        };
        if facets.is_empty() {
            return Ok((matches.count() as u64, Vec::new()));
        }
        let (strict, mut all) = (without(NO_FILTER), Vec::new());
        for facet in facets {
            memory.check_time()?;
            let loose = (facet.filter != NO_FILTER).then(|| without(facet.filter));
            let (mut rest, mut counts) = (&loose.as_ref().unwrap_or(&strict)[..], Vec::new());
            for block @ (first, _, rows) in self.view.segments[at].shelves() {
                if let Some(own @ [_, ..]) =
                    rest.split_off(..rest.partition_point(|row| *row < first + rows.len()))
                {
                    let (first, shelf, rows) = block;
                    counts.push(self.tally_block(facet, first, shelf, rows, own, memory)?);
                }
            }
            all.push(counts);
        }
        Ok((strict.len() as u64, all))
    }

    fn tally_block(
        &self,
        facet: &CheckedFacet,
        first: u32,
        shelf: &Shelf,
        rows: &Rows,
        asked: &[u32],
        memory: &SearchMemory,
    ) -> Result<Counts> {
        let PartSearch { live, resources, cancel, .. } = self.part;
        let labels_of = |some: &mut dyn Iterator<Item = u32>| {
            let column =
                KeyColumn::new(&live.info.spec.schema, &facet.asked.by, &facet.asked.bounds)?;
            let texts = resources.group_texts(GROUP_BYTES_MAX);
            let labels = column.labels(rows, some, &texts, memory.another(), cancel)?;
            memory.take(labels.bytes()).map(|()| labels)
        };
        let kept =
            shelf.labels.get(
                &facet.key,
                [asked.len(), rows.len() as usize],
                || match labels_of(&mut (0..rows.len())) {
                    Err(error) if error.kind() == ErrorKind::Invalid => Ok(None),
                    made => made.map(Some),
                },
            )?;
        let (mut own, is_of_all) = (asked.iter().map(|row| row - first), kept.is_some());
        let labels = kept.map_or_else(|| labels_of(&mut own).map(Arc::new), Ok)?;
        memory.take(size_of::<u32>() * labels.values.len())?;
        let mut counts = vec![0; labels.values.len()];
        let piece_rows = if labels.starts.is_empty() { asked.len() } else { COUNTED_ROWS };
        for (start, piece) in (0..).step_by(piece_rows).zip(asked.chunks(piece_rows)) {
            if start > 0 {
                cancel.check()?;
            }
            if is_of_all {
                labels.count(piece.iter().map(|row| row - first), &mut counts);
            } else {
                labels.count((start..).take(piece.len()), &mut counts);
            }
        }
        Ok((labels, counts))
    }
}

/// Keeps those of some rows of a segment that pass.
fn restrict(rows: &mut Bitmap, passing: &Passing) {
    match passing.rows.as_deref() {
        _ if passing.count == 0 => *rows = Bitmap::new(rows.len()),
        Some(all) if all.len() == rows.len() => rows.intersect(all),
        Some(all) => {
            rows.intersect(&all.cut(0, u32::try_from(rows.len()).expect("rows have 32 bits")))
        }
        None => {}
    }
}
