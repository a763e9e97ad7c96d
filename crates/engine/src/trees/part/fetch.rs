//! Reads the columns of the hits, and finds the words in their texts.

use std::ops::Range;

use vicinal_segment::{
    AnswerRoom, Recipe, Size, Source, Stage, View, Wanted, ask_disk, columns, fetch, fetch_keys,
    source,
};
use vicinal_text::Query;
use vicinal_types::{Column, Result};

use super::{Attempt, PartSearch};
use crate::request::trees::Highlight;
use crate::trees::forest::Checked;
use crate::trees::format::{Reply, Task};

impl PartSearch {
    /// About the time to analyse the hits of one tree again.
    pub(super) fn highlight_nanos(&self) -> u64 {
        let stages = self.forest.stages[self.forest.trees[0].clone()].iter();
        let of_recipe = |(recipe, _): (&Recipe, _)| -> u64 {
            let blocks = self.view.segments.iter().flat_map(|segment| segment.shelves());
            blocks.map(|(.., rows)| recipe.value_bytes(rows)).sum()
        };
        let bytes: u64 =
            stages.filter(|_| self.forest.highlight).filter_map(Checked::text).map(of_recipe).sum();
        Recipe::BYTE_NANOS * bytes / self.view.live_count().max(1) * self.forest.common.k as u64
    }

    /// The queries among some stages whose words are shown in a column.
    fn highlighted(&self, stages: Range<usize>, column: &Column) -> Vec<&Query> {
        let texts = self.forest.stages[stages]
            .iter()
            .filter(|_| self.forest.highlight)
            .filter_map(Checked::text);
        texts
            .filter(|(recipe, _)| recipe.columns().any(|read| read.id == column.id))
            .map(|(_, text)| &text.query)
            .collect()
    }

    fn highlights(
        &self,
        tree: &Range<usize>,
        hits: &[Source<'_>],
        room: &AnswerRoom,
    ) -> Result<Vec<Highlight>> {
        let mut all = Vec::new();
        for (column, scalar, _) in self.live.info.spec.schema.scalars() {
            let queries = self.highlighted(tree.clone(), column);
            if queries.is_empty() {
                continue;
            }
            let default = columns::constant(scalar, column.default.as_ref(), 1);
            for (hit, (rows, row)) in (0..).zip(hits) {
                // A partial answer may get here only after its deadline.
                if !self.forest.common.partial_ok {
                    self.cancel.check()?;
                }
                let (array, at) =
                    rows.scalars(column.id).map_or((&default, 0), |array| (array, *row as usize));
                for (item, text) in (0..).zip(Recipe::texts(array, at)) {
                    let bytes =
                        joined(queries.iter().flat_map(|query| query.highlights(text)).collect());
                    if !bytes.is_empty() {
                        if !room
                            .take([Size::of_bytes(column.name.len() + 4 * bytes.len())].into_iter())
                        {
                            room.check()?;
                        }
                        all.push(Highlight { hit, column: column.name.clone(), item, bytes });
                    }
                }
            }
        }
        all.sort_by_key(|highlight| highlight.hit);
        Ok(all)
    }
}

impl Attempt<'_> {
    /// Does one task for each tree. Their far values come in one trip.
    pub(super) fn fetch(&self, view: &View, mut tasks: Vec<Task>) -> Result<Vec<Reply>> {
        let (part, forest, schema) =
            (self.part, &self.part.forest, &self.part.live.info.spec.schema);
        for task in &mut tasks {
            task.rows.retain(|row| row.place.is_some_and(|(at, _)| !self.is_lost(view, at)));
        }
        let places = tasks.iter().flat_map(|task| &task.rows).filter_map(|row| row.place);
        let mut sources = Vec::from_iter(places.map(|(at, row)| source(view, at, row)));
        let (wanted, room, brought);
        (wanted, room) = (Wanted::new(schema, &forest.common.columns)?, part.resources.room());
        if let Some(fetcher) = self.fetcher.filter(|_| view.has_far()) {
            let is_read = |column: &&Column| {
                wanted.has(column.id)
                    || !part.highlighted(0..forest.stages.len(), column).is_empty()
            };
            let read = Vec::from_iter(
                schema.columns().iter().filter(is_read).map(|column| column.name.clone()),
            );
            brought = part.resources.bring_all(&sources, &Wanted::new(schema, &read)?, fetcher)?;
            sources = brought.sources(&sources);
        }
        ask_disk(&wanted, sources.iter().copied(), Stage::Places);
        if !room.take(sources.iter().map(|source| wanted.size(*source))) {
            room.check()?;
        }
        ask_disk(&wanted, sources.iter().copied(), Stage::Contents);
        let key = schema.shard_key().filter(|_| forest.tenant.is_none());
        let (mut fetched, mut rest) = (Vec::new(), &sources[..]);
        for (task, tree) in tasks.iter().zip(&forest.trees) {
            let own = rest.split_off(..task.rows.len()).expect("a source for each row");
            fetched.push((
                fetch(schema, &wanted, own.iter().copied()),
                key.map(|key| fetch_keys(key, own.iter().copied())),
                part.highlights(tree, own, &room)?,
            ));
        }
        let mut gathered = self.gathered.lock();
        (gathered.fetched, gathered.room) = (fetched, Some(room));
        Ok(tasks.into_iter().map(|task| Reply { rows: task.rows, ..Reply::default() }).collect())
    }
}

/// The same bytes in ranges that ascend and do not touch.
fn joined(mut ranges: Vec<Range<usize>>) -> Vec<Range<usize>> {
    ranges.sort_by_key(|range| range.start);
    ranges.dedup_by(|next, last| {
        let touches = next.start <= last.end;
        last.end = if touches { last.end.max(next.end) } else { last.end };
        touches
    });
    ranges
}
