//! Finds the first matches in the order of some keys.
//!
//! A key is computed only for the rows that the keys before it have not ruled out. If the first key is a column,
//! its index rules out most rows before that.

use std::cmp::Ordering;
use std::collections::HashMap;
use std::ops::Range;

use parking_lot::Mutex;
use vicinal_filter::{ColumnRef, Columns, OrderKey, watched};
use vicinal_postings::{Asked, TextQuery};
use vicinal_segment::{NameRef, OrderedPage, Passing, Rows, SearchMemory, Slices, columns};
use vicinal_types::limits::ORDER_TEXT_BYTES_MAX;
use vicinal_types::{Bitmap, Cancel, Result};

use super::Job;
use super::formula::unanswered;
use super::matches::FacetFilters;
use crate::paging::top_n::TopN;
use crate::trees::forest::{Order, Role};
use crate::trees::format::{self, Load, Packed, Reply, Row};
use crate::trees::sizes::rows_bytes;

/// The rows whose keys are computed together.
const WINDOW_ROWS: u32 = 4_096;

/// A window is charged when its keys are done, and each may have a kilobyte. So with more than a few keys it
/// is short, and holds 16 MiB at most.
const FEW_KEYS: usize = 4;
const SHORT_WINDOW_ROWS: u32 = 512;

/// The scores of some ascending rows of a segment.
type Scores<'a> = &'a dyn Fn(&[u32]) -> Vec<Option<f32>>;

/// The first rows of one segment so far.
struct Walk<'a> {
    job: &'a Job<'a>,
    keys: &'a [OrderKey],
    scores: Scores<'a>,
    /// The keys, name and number of each.
    first: TopN<(Vec<u8>, NameRef<'a>, u32)>,
    /// The rows of a window with their keys. Those that are ruled out keep their memory.
    batch: Vec<(usize, Vec<u8>)>,
    /// The bytes of the keys in `first`.
    key_bytes: usize,
    memory: SearchMemory,
}

impl Job<'_> {
    /// Orders the matches of the texts, or the given rows of each segment.
    pub(super) fn order(&self, order: &Order, among: Option<&[Passing]>) -> Result<Reply> {
        let (forest, schema) = (&self.part.forest, &self.part.live.info.spec.schema);
        if self.is_only_planned() {
            return Ok(Reply::default());
        }
        let memory = forest.memory.another();
        let other_time = self.task.now.filter(|now| *now != forest.now);
        let other = other_time
            .map(|now| Order::new(&order.written, schema, now, order.nearer, &memory))
            .transpose()?;
        let keys = &other.as_ref().unwrap_or(order).keys;
        let given = HashMap::<_, _>::from_iter(self.task.rows.iter().filter_map(|row| {
            let Load::Scores(scores) = row.load.as_deref()? else { return None };
            Some((row.place?, f32::from_bits((*scores.first()?)?)))
        }));
        let text = forest.stages[self.stage.inputs[0]]
            .text()
            .filter(|(_, text)| text.role == Role::IsOrdered);
        if text.is_some_and(|(_, text)| {
            text.query().words().len() != self.task.statistics.word_rows.len()
        }) {
            return Err(format::unfit());
        }
        let of_segment = |at: usize| {
            if let Some(among) = among {
                let scores =
                    |rows: &[u32]| rows.iter().map(|row| given.get(&(at, *row)).copied()).collect();
                return among[at]
                    .rows
                    .as_ref()
                    .map(|rows| self.first_of(at, rows, keys, &scores))
                    .transpose();
            }
            self.in_time(at, || {
                let rows = &self.text_matches(at, FacetFilters::Applied)?;
                let Some((recipe, text)) = text else {
                    return self.first_of(at, rows, keys, &|rows| vec![None; rows.len()]);
                };
                let slices = Slices::of(
                    &self.view.segments[at],
                    (recipe, Asked::Words(text.query())),
                    &self.part.cancel,
                )?;
                let text = TextQuery {
                    query: text.query(),
                    statistics: &self.task.statistics,
                    bm25: text.bm25,
                    words_min: text.words_min,
                };
                self.first_of(at, rows, keys, &|rows| {
                    slices.scores(&text, rows).into_iter().map(Some).collect()
                })
            })
        };
        self.first_of_all(of_segment)
    }

    /// The first rows of all segments. Only so many as are wanted stay in memory after each.
    fn first_of_all(
        &self,
        of_segment: impl Fn(usize) -> Result<Option<Vec<Row>>> + Sync,
    ) -> Result<Reply> {
        // Rank: a leaf.
        let first = Mutex::new((Vec::<Row>::new(), self.part.forest.memory.another()));
        self.threads.map(self.view.segments.len(), |at| {
            let Some(mut more) = of_segment(at)? else { return Ok(()) };
            let (rows, memory) = &mut *first.lock();
            rows.append(&mut more);
            if rows.len() > self.depth {
                rows.select_nth_unstable_by(self.depth, |a, b| self.stage.order(a, b));
                rows.truncate(self.depth);
            }
            memory.set(rows_bytes(rows))
        })?;
        let (mut rows, _memory) = first.into_inner();
        rows.sort_unstable_by(|a, b| self.stage.order(a, b));
        Ok(Reply { rows, ..Reply::default() })
    }

    fn first_of(
        &self,
        at: usize,
        matches: &Bitmap,
        keys: &[OrderKey],
        scores: Scores<'_>,
    ) -> Result<Vec<Row>> {
        self.until().check()?;
        let narrowed = keys.first().map(|key| self.narrow(at, matches, key)).transpose()?.flatten();
        let matches = narrowed.as_ref().unwrap_or(matches);
        let mut walk = Walk {
            job: self,
            keys,
            scores,
            first: TopN::new(self.depth),
            batch: Vec::new(),
            key_bytes: 0,
            memory: self.part.forest.memory.another(),
        };
        let window_rows = if keys.len() > FEW_KEYS { SHORT_WINDOW_ROWS } else { WINDOW_ROWS };
        for (first, _, rows) in self.view.segments[at].shelves() {
            for start in (0..rows.len()).step_by(window_rows as usize) {
                let window = start..rows.len().min(start + window_rows);
                if matches.iter_in(first + window.start..first + window.end).next().is_some() {
                    let own = matches.cut(first + start, window.end - start);
                    walk.window(rows, first, &window, &own)?;
                }
            }
        }
        let mut first = walk.first.into_sorted();
        first.sort_unstable_by_key(|(.., row)| *row);
        let scores = scores(&Vec::from_iter(first.iter().map(|(.., row)| *row)));
        let row = |((key, _, row), score): ((Vec<u8>, _, u32), Option<f32>)| {
            let mut row = self.row((at, row), score.unwrap_or_default());
            row.load = Some(Box::new(Load::Order(Packed(key.into()))));
            row
        };
        Ok(first.into_iter().zip(scores).map(row).collect())
    }

    /// What ends the work on an order.
    fn until(&self) -> Cancel {
        let is_late = self.part.forest.common.partial_ok && self.task.work.is_by_id();
        if is_late { self.overtime() } else { self.part.cancel.clone() }
    }

    /// The matches of a segment that may come first by a key, if an index tells that.
    fn narrow(&self, at: usize, matches: &Bitmap, key: &OrderKey) -> Result<Option<Bitmap>> {
        let columns = self.part.live.info.spec.schema.columns();
        let column = match key.plain_column() {
            Some(ColumnRef::Id) => None,
            Some(ColumnRef::Column(id)) => {
                Some(columns.iter().find(|of| of.id == id).ok_or_else(format::unfit)?)
            }
            Some(ColumnRef::Words(_)) | None => return Ok(None),
        };
        let cursor = self.part.forest.cursor().and_then(|cursor| cursor.key.as_ref());
        let against = cursor.map(|cursor| {
            move |rows: &Rows, row: u32| -> Result<Ordering> {
                let values = self.values_of(key, rows, &(row..row + 1))?;
                let mut own = Vec::new();
                let only = std::iter::once((0, &mut own));
                key.append(&values, &[Vec::new()], only).map_err(unanswered)?;
                // The cursor goes on with the later keys.
                Ok(own[..].cmp(&cursor[..own.len().min(cursor.len())]))
            }
        });
        let page = OrderedPage {
            column,
            descends: key.descends(),
            rows_max: self.depth,
            text_bytes: ORDER_TEXT_BYTES_MAX,
            against_cursor: against.as_ref().map(|against| against as _),
        };
        page.narrow(&self.view.segments[at], Some(matches), &self.until())
    }

    /// The values that a key reads in some rows of a block.
    fn values_of(&self, key: &OrderKey, rows: &Rows, window: &Range<u32>) -> Result<Columns> {
        let (start, mut values) = (window.start as usize, Columns::new(window.len()));
        if key.columns().contains(&ColumnRef::Id) {
            values
                .insert(ColumnRef::Id, rows.ids.slice(start, window.len()))
                .map_err(unanswered)?;
        }
        for (column, scalar, _) in self.part.live.info.spec.schema.scalars() {
            let read = ColumnRef::Column(column.id);
            match key.columns().contains(&read).then(|| rows.scalars(column.id)) {
                Some(Some(array)) => values.insert(read, array.slice(start, window.len())),
                Some(None) => values
                    .insert_repeated(read, columns::constant(scalar, column.default.as_ref(), 1)),
                None => Ok(()),
            }
            .map_err(unanswered)?;
        }
        Ok(values)
    }
}

impl<'a> Walk<'a> {
    /// Offers the matches among some rows of a block, which begins at `first` in its segment.
    fn window(
        &mut self,
        rows: &'a Rows,
        first: u32,
        window: &Range<u32>,
        matches: &Bitmap,
    ) -> Result<()> {
        let (job, mut count) = (self.job, matches.count());
        let until = job.until();
        until.check()?;
        self.batch.resize_with(count.max(self.batch.len()), Default::default);
        for ((row, key), found) in self.batch.iter_mut().zip(matches.iter()) {
            *row = found as usize;
            key.clear();
        }
        let in_block = |row: usize| window.start + u32::try_from(row).expect("a window is short");
        for key in self.keys {
            let (batch @ [_, ..], mut scores) = (&mut self.batch[..count], [Vec::new()]) else {
                break;
            };
            if key.reads_score() {
                scores[0].resize(window.len(), None);
                let found = (self.scores)(&Vec::from_iter(
                    batch.iter().map(|(row, _)| first + in_block(*row)),
                ));
                batch.iter().zip(found).for_each(|((row, _), score)| scores[0][*row] = score);
            }
            let (values, each) =
                (job.values_of(key, rows, window)?, batch.iter_mut().map(|(row, key)| (*row, key)));
            watched(&until, || key.append(&values, &scores, each))?.map_err(unanswered)?;
            let (end, mut kept) = (self.first.end().map(|end| &end.0), 0);
            for at in 0..count {
                // What a key begins with comes before it.
                if end.is_none_or(|end| batch[at].1 <= *end) {
                    batch.swap(kept, at);
                    kept += 1;
                }
            }
            count = kept;
        }
        let after = job
            .part
            .forest
            .cursor()
            .and_then(|cursor| Some((cursor.key.as_ref()?, cursor.id.borrowed())));
        for (row, key) in &self.batch[..count] {
            let own = (key, rows.name(in_block(*row)));
            if after.is_none_or(|after| own > after)
                && self.first.end().is_none_or(|end| own < (&end.0, end.1))
            {
                self.key_bytes += key.len();
                self.key_bytes -= self.first.end().map_or(0, |end| end.0.len());
                self.first.offer((key.clone(), own.1, first + in_block(*row)));
            }
        }
        let window_bytes: usize = self.batch.iter().map(|(_, key)| key.capacity()).sum();
        self.memory.set(self.key_bytes + window_bytes)
    }
}
