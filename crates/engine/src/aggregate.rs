//! Figures of groups of rows: one pass over the rows that pass a filter, exact.

mod groups;
mod keys;
mod tally;

use crate::handle::CollectionHandle;
use crate::request::Done;
use crate::scalar_column::Scalar;
use groups::Groups;
use tally::Tally;
use vicinal_filter::{RowFilter, TimeUnit};
use vicinal_segment::{GroupTexts, Passing, Rows, SegmentView};
use vicinal_types::{Cancel, Error, Result, ScalarValue, Schema, limits};

/// Rows that are looked at together, column by column: their groups and values stay
/// in the first cache.
const BATCH_ROWS: usize = 2_048;

/// What a row takes, each of its keys, and each figure, roughly.
const ROW_NANOS: u64 = 3;
const KEY_NANOS: u64 = 10;
const FIGURE_NANOS: u64 = 4;

/// Which groups, and what of each.
#[derive(Clone, Debug)]
pub struct Aggregate {
    /// Which rows count; none: all.
    pub filter: Option<RowFilter>,
    /// Which rows are one group: those that have all of this in common; of nothing all rows,
    /// even if there are none.
    pub group_by: Vec<GroupColumn>,
    /// What is computed of each group, beside the number of its rows.
    pub figures: Vec<Figure>,
    /// Which groups come first.
    pub order: GroupOrder,
    /// Groups of the answer, at most.
    pub limit: usize,
    /// Whether an answer without the rows of damaged segments is welcome.
    pub partial_ok: bool,
}

/// What rows of a group have in common.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupColumn {
    /// The column: rows with the same value in it, null included; of arrays those that have
    /// an item in common, so that a row is of as many groups as it has distinct items.
    pub column: String,
    /// Of timestamps, those in the same stretch of time, named by its begin.
    pub unit: Option<TimeUnit>,
}

impl GroupColumn {
    /// The values of a column as they are.
    pub fn new(column: impl Into<String>) -> Self {
        Self { column: column.into(), unit: None }
    }
}

/// A function of a column's values, nulls left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Figure {
    /// What is computed.
    pub function: Function,
    /// Of which column.
    pub column: String,
}

/// What is computed of the values of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Function {
    /// How many there are, of any column.
    Count,
    /// The least, of numbers, timestamps and strings.
    Min,
    /// The greatest, of the same.
    Max,
    /// The sum, of numbers; of integers exact, a float if 64 bits do not hold it.
    Sum,
    /// The mean, of numbers.
    Avg,
}

/// Which groups come first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum GroupOrder {
    /// Those with the most rows, then by their keys.
    #[default]
    Count,
    /// Those with the least first key, null last, then by the next.
    Key,
}

/// The groups that there are.
#[derive(Clone, Debug, PartialEq)]
pub struct Aggregated {
    /// Rows that pass the filter, those included that are of no group or of several.
    pub rows: u64,
    /// Groups, those included that the limit left out.
    pub group_count: u64,
    /// The first of them.
    pub groups: Vec<Group>,
}

/// One group of rows.
#[derive(Clone, Debug, PartialEq)]
pub struct Group {
    /// What its rows have in common, key by key; none: null.
    pub keys: Vec<Option<ScalarValue>>,
    /// Its rows.
    pub rows: u64,
    /// One for each figure; none where all values are null.
    pub values: Vec<Option<ScalarValue>>,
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
    /// Computes figures of groups of rows. What takes little is done before this returns, all
    /// else on a pool.
    pub fn aggregate(&self, asked: Aggregate, cancel: Cancel, done: Done<Aggregated>) {
        let checked = asked.check_limits();
        let reading = checked.and_then(|()| self.reading(asked.filter.as_ref(), asked.partial_ok));
        let reading = match reading {
            Ok(reading) => reading,
            Err(error) => return done(Err(error)),
        };
        let nanos = asked.nanos(reading.view.live_count());
        let texts = self.engine.resources().group_texts(limits::GROUP_BYTES_MAX);
        self.engine.read(reading, nanos, cancel, done, move |reading, cancel| {
            let schema = &reading.live.info.spec.schema;
            let mut pass = Pass::new(schema, &asked, texts, cancel)?;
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
            pass.finish(&asked)
        });
    }
}

impl Aggregate {
    /// About how long it takes to go over so many rows.
    fn nanos(&self, rows: u64) -> u64 {
        let (keys, figures) = (self.group_by.len() as u64, self.figures.len() as u64);
        rows.saturating_mul(ROW_NANOS + keys * KEY_NANOS + figures * FIGURE_NANOS)
    }

    fn check_limits(&self) -> Result<()> {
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
    /// All of them, and those of each group.
    total: u64,
    rows: Vec<u64>,
    /// Of a batch: its rows, and the group of each; a row of several groups is there as
    /// often.
    batch: Vec<u32>,
    group_of: Vec<u32>,
    texts: GroupTexts,
    cancel: &'a Cancel,
}

impl<'a> Pass<'a> {
    fn new(
        schema: &'a Schema,
        asked: &Aggregate,
        texts: GroupTexts,
        cancel: &'a Cancel,
    ) -> Result<Self> {
        let figure = |figure: &Figure| -> Result<(Scalar<'a>, Tally)> {
            let column = Scalar::named(schema, &figure.column)?;
            Ok((column, Tally::new(figure, column.scalar)?))
        };
        let figures = asked.figures.iter().map(figure).collect::<Result<_>>()?;
        let groups = Groups::new(schema, &asked.group_by)?;
        let (rows, batch, group_of) = (Vec::new(), Vec::new(), Vec::new());
        let mut pass = Self { groups, figures, total: 0, rows, batch, group_of, texts, cancel };
        pass.make_room();
        Ok(pass)
    }

    /// Takes the rows of a block that pass; its first is the segment's `first_row`.
    fn block(&mut self, rows: &Rows, first_row: u32, passing: &Passing) -> Result<()> {
        let passing = passing.rows.as_deref();
        let passes = |row: &u32| passing.is_none_or(|passing| passing.contains(first_row + *row));
        let mut left = (0..rows.len()).filter(passes);
        loop {
            self.cancel.check()?;
            self.batch.clear();
            self.batch.extend(left.by_ref().take(BATCH_ROWS));
            if self.batch.is_empty() {
                return Ok(());
            }
            self.take_batch(rows)?;
        }
    }

    fn take_batch(&mut self, rows: &Rows) -> Result<()> {
        self.total += self.batch.len() as u64;
        self.groups.assign(rows, &mut self.batch, &self.texts, &mut self.group_of)?;
        self.make_room();
        for &group in &self.group_of {
            self.rows[group as usize] += 1;
        }
        let mut bytes = self.groups.bytes();
        for (column, tally) in &mut self.figures {
            let (array, places) = column.values(rows, &self.batch);
            tally.add(column.scalar, &array, &places, &self.group_of);
            bytes += tally.bytes();
            self.texts.replace(bytes)?;
        }
        self.texts.replace(bytes)
    }

    /// Begins what is computed of groups that are new.
    fn make_room(&mut self) {
        let count = self.groups.len();
        self.rows.resize(count, 0);
        self.figures.iter_mut().for_each(|(_, tally)| tally.make_room(count));
    }

    fn finish(self, asked: &Aggregate) -> Result<Aggregated> {
        let count = self.groups.len();
        let mut order: Vec<usize> = (0..count).collect();
        let by_key = |a: usize, b: usize| self.groups.compare(a, b);
        match asked.order {
            GroupOrder::Count => {
                order.sort_unstable_by(|&a, &b| self.rows[b].cmp(&self.rows[a]).then(by_key(a, b)))
            }
            GroupOrder::Key => order.sort_unstable_by(|&a, &b| by_key(a, b)),
        }
        order.truncate(asked.limit);
        if asked.group_by.len() > 1 {
            // Groups have texts in common, and each has them as its own in the answer.
            let bytes = order.iter().map(|&group| self.groups.text_bytes(group)).sum();
            self.texts.hold(bytes)?;
        }
        let group = |&at: &usize| Group {
            keys: self.groups.keys(at),
            rows: self.rows[at],
            values: self.figures.iter().map(|(_, tally)| tally.value(at)).collect(),
        };
        Ok(Aggregated {
            rows: self.total,
            group_count: count as u64,
            groups: order.iter().map(group).collect(),
        })
    }
}
