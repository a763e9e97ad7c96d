//! Reads the columns of the hits, and finds the words in their texts.

use std::ops::Range;

use vicinal_segment::{
    AnswerRoom, Recipe, SearchMemory, Size, Source, Stage, View, Wanted, ask_disk, columns, fetch,
    fetch_keys, source,
};
use vicinal_text::{Query, joined, snippet};
use vicinal_types::{Cancel, Column, Result};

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

    /// The queries among some stages whose words are shown in a column, each with its number for the column.
    fn highlighted(&self, stages: Range<usize>, column: &Column) -> Vec<(usize, &Query)> {
        let texts = self.forest.stages[stages]
            .iter()
            .filter(|_| self.forest.highlight)
            .filter_map(Checked::text);
        let place = |recipe: &Recipe| recipe.columns().position(|read| read.id == column.id);
        texts.filter_map(|(recipe, text)| Some((place(recipe)?, text.query()))).collect()
    }

    /// Whether a hit without highlights may have its snippet in a column.
    fn is_previewed(&self, column: &Column) -> bool {
        self.forest.snippets.as_ref().is_some_and(|(_, columns)| columns.contains(&column.name))
    }

    fn highlights(
        &self,
        tree: &Range<usize>,
        hits: &[Source<'_>],
        room: &AnswerRoom,
        memory: &SearchMemory,
    ) -> Result<Vec<Highlight>> {
        // A partial answer may get here only after its deadline.
        let cancel =
            &if self.forest.common.partial_ok { Cancel::never() } else { self.cancel.clone() };
        let read = self.live.info.spec.schema.scalars().filter_map(|(column, scalar, _)| {
            let (queries, is_previewed) =
                (self.highlighted(tree.clone(), column), self.is_previewed(column));
            let default = || columns::constant(scalar, column.default.as_ref(), 1);
            (is_previewed || !queries.is_empty())
                .then(|| (column, queries, is_previewed, default()))
        });
        let (read, mut all) = (Vec::from_iter(read), Vec::new());
        for (hit, (rows, row)) in (0..).zip(hits) {
            memory.check_time()?;
            let of_hit = memory.another();
            let (mut marked, mut longest) = (Vec::new(), None::<(&Column, u32, &str, _)>);
            for (column, queries, is_previewed, default) in &read {
                let (array, at) =
                    rows.scalars(column.id).map_or((default, 0), |array| (array, *row as usize));
                for (item, text) in (0..).zip(Recipe::texts(array, at)) {
                    let bytes = marks_in(text, queries, cancel)?;
                    if !bytes.is_empty() {
                        of_hit.take(size_of::<Range<usize>>() * bytes.capacity())?;
                        marked.push((*column, item, text, bytes));
                    } else if *is_previewed
                        && text.len() > longest.as_ref().map_or(0, |longest| longest.2.len())
                    {
                        longest = Some((column, item, text, bytes));
                    }
                }
            }
            marked.extend(longest.filter(|_| marked.is_empty()));
            for (column, item, text, bytes) in marked {
                let (snippet, bytes) = match self.forest.snippets {
                    Some((characters, _)) => snippet(text, &bytes, characters),
                    None => (String::new(), bytes),
                };
                if !room.take(
                    [Size::of_bytes(column.name.len() + 4 * bytes.len() + snippet.len())]
                        .into_iter(),
                ) {
                    room.check()?;
                }
                let own = size_of::<Range<usize>>() * bytes.capacity() + snippet.len();
                memory.take(2 * size_of::<Highlight>() + column.name.len() + own)?;
                all.push(Highlight { hit, column: column.name.clone(), item, bytes, snippet });
            }
        }
        Ok(all)
    }
}

/// The bytes of a text that some queries mark. They are joined after each, since all may mark every word.
fn marks_in(text: &str, queries: &[(usize, &Query)], cancel: &Cancel) -> Result<Vec<Range<usize>>> {
    let mut all = Vec::new();
    for (place, query) in queries {
        cancel.check()?;
        all.append(&mut query.highlights_in(*place, text, cancel)?);
        all = joined(all);
    }
    Ok(all)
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
                    || part.is_previewed(column)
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
        let memory = forest.memory.another();
        for (task, tree) in tasks.iter().zip(&forest.trees) {
            let own = rest.split_off(..task.rows.len()).expect("a source for each row");
            fetched.push((
                fetch(schema, &wanted, own.iter().copied()),
                key.map(|key| fetch_keys(key, own.iter().copied())),
                part.highlights(tree, own, &room, &memory)?,
            ));
        }
        let mut gathered = self.gathered.lock();
        gathered.marked = Some(memory);
        (gathered.fetched, gathered.room) = (fetched, Some(room));
        Ok(tasks.into_iter().map(|task| Reply { rows: task.rows, ..Reply::default() }).collect())
    }
}
