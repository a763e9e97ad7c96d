//! Aggregates over groups of rows, computed exactly in one pass over the rows that pass a filter.

mod extremes;
mod groups;
mod keys;
mod members;
mod parts;
mod steps;
mod tally;

pub(crate) use extremes::Extremes;
pub(crate) use keys::{KeyColumn, as_written};
pub(crate) use steps::row_steps;

use super::Reading;
use crate::handle::CollectionHandle;
use crate::paging::scalar_column::Scalar;
use crate::request::Done;
use crate::request::groups::{GroupColumn, GroupOrder};
use groups::Groups;
use members::{Members, Numbered};
use tally::Tally;
use vicinal_filter::RowFilter;
use vicinal_segment::{AnswerMemory, GroupTexts, Passing, Rows, SearchMemory, SegmentView, Size};
use vicinal_shard::command::NeededLevel;
use vicinal_types::{Cancel, Error, Result, ScalarValue, Schema, limits};

/// Rows processed together, column by column. Their groups and values fit in the L1 cache.
const BATCH_ROWS: usize = 2_048;

/// Rough time per row, per key of a row, and per figure.
const ROW_NANOS: u64 = 3;
const KEY_NANOS: u64 = 10;
const FIGURE_NANOS: u64 = 4;

/// An aggregation request: how to group rows and what to compute for each group.
#[derive(Clone, Debug)]
pub struct Aggregate {
    /// Selects the rows to aggregate. `None` selects all.
    pub filter: Option<RowFilter>,
    /// Rows with equal values in all these columns form a group. An empty list gives one group of
    /// all rows, even if there are no rows.
    pub group_by: Vec<GroupColumn>,
    /// The figures to compute for each group, in addition to its row count.
    pub figures: Vec<Figure>,
    /// Which groups come first.
    pub order: GroupOrder,
    /// Maximum number of groups in the answer.
    pub limit: usize,
    /// Whether the answer may leave out the rows of damaged segments.
    pub partial_ok: bool,
}

/// A function of a column's values, nulls left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Figure {
    /// The function to compute.
    pub function: Function,
    /// The column that the function reads.
    pub column: String,
}

/// An aggregate function over the values of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Function {
    /// The number of values. Works on any column.
    Count,
    /// The minimum of numbers, timestamps or strings.
    Min,
    /// The maximum of numbers, timestamps or strings.
    Max,
    /// The sum of numbers. An integer sum is exact, but becomes a float if it does not fit in 64
    /// bits.
    Sum,
    /// The mean of numbers.
    Avg,
}

/// The result of an aggregation.
#[derive(Clone, Debug, PartialEq)]
pub struct Aggregated {
    /// Rows that pass the filter, including rows that belong to no group or to several.
    pub rows: u64,
    /// The number of groups, including those cut off by the limit.
    pub group_count: u64,
    /// The first groups, up to the limit.
    pub groups: Vec<Group>,
}

/// One group of rows.
#[derive(Clone, Debug, PartialEq)]
pub struct Group {
    /// The group's value in each grouping column. `None` means null.
    pub keys: Vec<Option<ScalarValue>>,
    /// The number of rows in the group.
    pub rows: u64,
    /// One value per figure, or `None` if all its input values are null.
    pub values: Vec<Option<ScalarValue>>,
}

impl Group {
    /// Its memory.
    fn bytes(&self) -> usize {
        let inner = |value: &ScalarValue| match value {
            ScalarValue::Text(text) => text.len(),
            ScalarValue::Array(items) => size_of_val(&items[..]),
            ScalarValue::Bool(_) | ScalarValue::Int(_) | ScalarValue::Float(_) => 0,
        };
        let values = self.keys.iter().chain(&self.values);
        let bytes = values.map(|value| size_of_val(value) + value.as_ref().map_or(0, inner));
        size_of::<Self>() + bytes.sum::<usize>()
    }
}

impl Function {
    /// Its name in messages and on command lines.
    pub fn name(self) -> &'static str {
        match self {
            Self::Count => "count",
            Self::Min => "min",
            Self::Max => "max",
            Self::Sum => "sum",
            Self::Avg => "avg",
        }
    }
}

impl CollectionHandle {
    /// Computes figures for groups of rows. A cheap request finishes before this returns. Others
    /// run on a pool.
    pub fn aggregate(&self, asked: Aggregate, cancel: Cancel, done: Done<Aggregated>) {
        let checked = asked.check_limits(self.engine.catalogue().level_in_force());
        let reading =
            checked.and_then(|()| self.reading(asked.filter.as_ref(), asked.partial_ok, &cancel));
        let reading = match reading {
            Ok(reading) => reading,
            Err(error) => return done(Err(error)),
        };
        let mut nanos = asked.nanos(reading.view.live_count());
        let inline_nanos_max = self.engine.resources().inline_nanos_max();
        if nanos <= inline_nanos_max && asked.may_exceed(inline_nanos_max, &reading) {
            nanos = inline_nanos_max + 1;
        }
        let memory = self.engine.resources().searches.begin(cancel.clone());
        let texts = self.engine.resources().group_texts(limits::GROUP_BYTES_MAX);
        self.engine.read(reading, nanos, cancel, done, move |reading, cancel| {
            let schema = &reading.live.info.spec.schema;
            let mut pass = Pass::new(schema, &asked, texts, memory, cancel)?;
            for segment in &reading.view.segments {
                let passing = reading.passing(segment, cancel)?;
                match segment {
                    SegmentView::Sealed(sealed) => pass.block(&sealed.file.rows, 0, &passing)?,
                    SegmentView::Memory(memory) => {
                        for placed in &memory.chunks {
                            pass.block(&placed.chunk.rows, placed.first_row, &passing)?;
                        }
                    }
                }
            }
            if reading.live.shards.is_part() { pass.share() } else { pass.finish(&asked) }
        });
    }

    /// Reserves the memory of groups whose message has so many bytes, until it is sent.
    ///
    /// # Errors
    /// `Exhausted` if other answers leave no room.
    pub fn reserve_groups(&self, bytes: usize) -> Result<AnswerMemory> {
        let room = self.engine.resources().room().unbounded();
        room.take(std::iter::once(Size::of_bytes(bytes)));
        room.check()
    }
}

impl Aggregate {
    /// Estimated time to aggregate `rows` rows.
    fn nanos(&self, rows: u64) -> u64 {
        let (keys, figures) = (self.group_by.len() as u64, self.figures.len() as u64);
        rows.saturating_mul(ROW_NANOS + keys * KEY_NANOS + figures * FIGURE_NANOS)
    }

    /// Whether large values may make it take longer than `nanos`, however few the rows are.
    fn may_exceed(&self, nanos: u64, reading: &Reading) -> bool {
        let keys = self.group_by.iter().map(|key| &key.column);
        let figures = self.figures.iter().filter(|figure| figure.function != Function::Count);
        let mut steps = 0;
        for name in keys.chain(figures.map(|figure| &figure.column)) {
            match Scalar::named(&reading.live.info.spec.schema, name) {
                Ok(column) if column.scalar.item().is_none() => {
                    steps += row_steps(column, &reading.view)
                }
                // By arrays or paths, a single row may be in all groups. The pass refuses a wrong name.
                Ok(_) | Err(_) => return true,
            }
        }
        reading.view.live_count().saturating_mul(steps * KEY_NANOS) > nanos
    }

    fn check_limits(&self, level: u32) -> Result<()> {
        if matches!(self.order, GroupOrder::ReversedCount | GroupOrder::ReversedKey) {
            NeededLevel { level: 16, feature: "reversed orders of groups" }.check(level)?;
        }
        let (limit, max) = (self.limit, limits::GROUPS_MAX);
        if limit == 0 || limit > max {
            return Err(Error::invalid(format!("limit {limit} is not between 1 and {max}")));
        }
        let (figures, max) = (self.figures.len(), limits::FIGURES_MAX);
        if figures > max {
            return Err(Error::invalid(format!(
                "{figures} figures of each group are more than the limit of {max}; ask twice"
            )));
        }
        Ok(())
    }
}

/// A pass over the rows.
struct Pass<'a> {
    groups: Groups<'a>,
    figures: Vec<(Scalar<'a>, Tally)>,
    /// Row counts, in total and per group.
    total: u64,
    rows: Vec<u64>,
    texts: GroupTexts,
    memory: SearchMemory,
    cancel: &'a Cancel,
}

/// Some rows of a block, with their values in each grouping column.
struct Batch<'a> {
    block: &'a Rows,
    rows: &'a [u32],
    columns: Vec<Numbered>,
}

impl<'a> Pass<'a> {
    fn new(
        schema: &'a Schema,
        asked: &Aggregate,
        texts: GroupTexts,
        memory: SearchMemory,
        cancel: &'a Cancel,
    ) -> Result<Self> {
        let figure = |figure: &Figure| -> Result<(Scalar<'a>, Tally)> {
            let column = Scalar::named(schema, &figure.column)?;
            Ok((column, Tally::new(figure, column.scalar)?))
        };
        let figures = asked.figures.iter().map(figure).collect::<Result<_>>()?;
        let groups = Groups::new(schema, &asked.group_by)?;
        let mut pass = Self { groups, figures, total: 0, rows: Vec::new(), texts, memory, cancel };
        pass.make_room()?;
        Ok(pass)
    }

    /// Adds the rows of a block that pass the filter. The block starts at `first_row` in its
    /// segment.
    fn block(&mut self, rows: &Rows, first_row: u32, passing: &Passing) -> Result<()> {
        let mut left =
            passing.rows_in(first_row..first_row + rows.len()).map(|row| row - first_row);
        let mut waiting = Vec::new();
        loop {
            self.cancel.check()?;
            waiting.extend(left.by_ref().take(BATCH_ROWS - waiting.len()));
            if waiting.is_empty() {
                return Ok(());
            }
            let count = self.groups.fitting(rows, &waiting);
            let columns = self.groups.number(rows, &waiting[..count], &self.texts, self.cancel)?;
            let members =
                Members { positions: (0..).take(count).collect(), groups: vec![0; count] };
            self.divide(&Batch { block: rows, rows: &waiting[..count], columns }, 0, members)?;
            self.total += count as u64;
            waiting.drain(..count);
        }
    }

    /// Divides members of the groups of the columns before `column` by the other columns, and adds them.
    fn divide(&mut self, batch: &Batch<'_>, column: usize, members: Members) -> Result<()> {
        let Some(numbered) = batch.columns.get(column) else { return self.add(batch, members) };
        let cancel = self.cancel;
        numbered.spread(members, cancel, |mut piece, numbers| {
            self.groups.join(column, &mut piece.groups, &numbers)?;
            self.divide(batch, column + 1, piece)
        })
    }

    /// Adds members to the counts and figures of their groups.
    fn add(&mut self, batch: &Batch<'_>, members: Members) -> Result<()> {
        self.make_room()?;
        let Members { positions, groups } = members;
        for &group in &groups {
            self.rows[group as usize] += 1;
        }
        let rows: Vec<_> = positions.into_iter().map(|at| batch.rows[at as usize]).collect();
        let mut bytes = self.groups.bytes();
        for (column, tally) in &mut self.figures {
            let mut start = 0;
            while start < rows.len() {
                let mut end = rows.len();
                if matches!(tally, Tally::Texts { .. }) {
                    // Each member may copy its text.
                    self.cancel.check()?;
                    end = start + steps::fitting(*column, batch.block, &rows[start..]);
                }
                let (array, places) = column.values(batch.block, &rows[start..end]);
                tally.add(column.scalar, &array, &places, &groups[start..end]);
                self.texts.replace(bytes + tally.bytes())?;
                start = end;
            }
            bytes += tally.bytes();
        }
        self.texts.replace(bytes)
    }

    /// Charges and initialises the counts and figures of new groups.
    fn make_room(&mut self) -> Result<()> {
        let count = self.groups.len();
        let figures =
            self.figures.iter().map(|(_, tally)| count * tally.group_bytes() + tally.bytes());
        self.memory
            .set(self.groups.memory_bytes() + count * size_of::<u64>() + figures.sum::<usize>())?;
        self.rows.resize(count, 0);
        self.figures.iter_mut().for_each(|(_, tally)| tally.make_room(count));
        Ok(())
    }

    fn finish(self, asked: &Aggregate) -> Result<Aggregated> {
        let count = self.groups.len();
        let ranks = self.groups.ranks(asked.order, self.cancel)?;
        let mut order: Vec<usize> = (0..count).collect();
        order.sort_unstable_by(|&a, &b| {
            asked.order.of_rows(self.rows[a], self.rows[b]).then_with(|| ranks[a].cmp(&ranks[b]))
        });
        order.truncate(asked.limit);
        self.answer(&order, Tally::value)
    }

    /// The answer of a part. Any of its groups may be among the first of the whole collection.
    fn share(self) -> Result<Aggregated> {
        self.answer(&(0..self.groups.len()).collect::<Vec<_>>(), Tally::share)
    }

    fn answer(
        &self,
        order: &[usize],
        figure: fn(&Tally, usize) -> Option<ScalarValue>,
    ) -> Result<Aggregated> {
        if self.groups.column_count() > 1 {
            // Groups share strings, but the answer holds a copy for each group.
            let bytes = order.iter().map(|&group| self.groups.text_bytes(group)).sum();
            self.texts.hold(bytes)?;
        }
        let group = |&at: &usize| Group {
            keys: self.groups.keys(at),
            rows: self.rows[at],
            values: self.figures.iter().map(|(_, tally)| figure(tally, at)).collect(),
        };
        let charged = |group: Group| self.memory.take(group.bytes()).map(|()| group);
        Ok(Aggregated {
            rows: self.total,
            group_count: self.groups.len() as u64,
            groups: order.iter().map(group).map(charged).collect::<Result<_>>()?,
        })
    }
}
