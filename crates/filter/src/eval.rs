//! Evaluates a filter on blocks of rows, one test at a time. Each test yields one bit per row.
//!
//! Indexes are asked first, and their answers are combined as whole sets. Once few rows are left,
//! the other tests read the values of those rows instead of asking.
//!
//! A chain passes the undecided rows to each of its parts, and stops when none are left. Numeric
//! tests process whole blocks without branching. Other tests examine only the rows they are given.

mod arrays;
mod bits;
mod condition;
mod leaf;
mod sets;

use crate::lookup::{Looked, Lookup};
use crate::place::Place;
use crate::plan::circle::{Circle, Circled, Places};
use crate::plan::operand::{ColumnRef, Operand};
use crate::plan::{Condition, Leaf, Plan, Test};
use crate::watch;
use arrow_array::{Array, ArrayRef};
use arrow_buffer::NullBuffer;
use bits::{BLOCK_ROWS, Bits, Block};
use condition::{At, ConditionTask, Inputs, Source};
use leaf::LeafTask;
use std::mem::take;
use std::ops::Range;
use vicinal_types::{Bitmap, Cancel, ScalarType, Stopped};

/// Rows evaluated between two deadline checks.
const ROWS_PER_LOOK: usize = 4 * BLOCK_ROWS;

/// If at most one in so many rows is left, reading their values is faster than an index of a column.
const ROWS_PER_VALUE: usize = 1_024;

/// The same for documents, which must be parsed.
const ROWS_PER_DOCUMENT: usize = 16_384;

/// Bytes of indexes' answers that one evaluation holds. Further tests read their values.
const ANSWER_BYTES_MAX: usize = 32 << 20;

/// The indexes of some rows. `None` says that there is no answer.
pub struct Indexes<'a> {
    /// Exactly the rows for which a test is true. None of them is null.
    pub of_leaf: &'a mut dyn FnMut(&Leaf) -> Option<Bitmap>,
    /// The answer to a condition on JSON.
    pub of_lookup: &'a dyn Fn(&Lookup) -> Option<Looked>,
    /// The answer to a test of distances.
    pub of_circle: &'a dyn Fn(&Circle) -> Option<Circled>,
}

/// The columns of some rows, as Arrow arrays of one length.
#[derive(Clone, Debug)]
pub struct Columns {
    row_count: usize,
    arrays: Vec<(ColumnRef, ArrayRef)>,
    /// Columns with the same value in every row, as arrays of length one.
    repeated: Vec<(ColumnRef, ArrayRef)>,
}

/// The progress of a stopped evaluation. It can be resumed on the same rows, with the same
/// selection of rows asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Begun {
    /// The result bits of the rows evaluated so far.
    words: Vec<u64>,
}

/// Why a valid filter could not be evaluated on some rows.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EvaluateError {
    /// A column that the filter reads is not there.
    #[error("{0} is read by the filter and is not among the columns given")]
    Missing(ColumnRef),
    /// An array's type differs from its column's.
    #[error("{column} has values of type {found}, its type {scalar} is held as another")]
    Type {
        /// The column.
        column: ColumnRef,
        /// Its type in the schema.
        scalar: ScalarType,
        /// The array's type.
        found: String,
    },
    /// An array or row set has the wrong length.
    #[error("{what} ranges over {found} rows, the filter is evaluated on {expected}")]
    Rows {
        /// Names the array or set.
        what: &'static str,
        /// Its row count.
        found: usize,
        /// The rows of the columns.
        expected: usize,
    },
    /// The words of the rows are not known yet.
    #[error("{0}")]
    Unready(String),
    /// The caller stopped waiting for the answer.
    #[error(transparent)]
    Stopped(#[from] Stopped),
}

impl std::fmt::Display for ColumnRef {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Id => f.write_str("the primary id"),
            Self::Words(at) => write!(f, "test {at} for words"),
            Self::Column(id) => write!(f, "column number {id}"),
        }
    }
}

impl Begun {
    /// Rows that need not be looked at again.
    pub fn rows(&self) -> usize {
        64 * self.words.len()
    }
}

impl Columns {
    /// An empty set of columns for `row_count` rows.
    pub fn new(row_count: usize) -> Self {
        Self { row_count, arrays: Vec::new(), repeated: Vec::new() }
    }

    /// Adds a column, in its [`ScalarType::arrow`] type; ids as int64 or strings.
    ///
    /// # Errors
    /// [`EvaluateError::Rows`] if the array has another length.
    pub fn insert(&mut self, column: ColumnRef, array: ArrayRef) -> Result<(), EvaluateError> {
        check_rows("a column", array.len(), self.row_count)?;
        self.arrays.push((column, array));
        Ok(())
    }

    /// Adds a column with the same value in every row, given as an array of length one. Its size
    /// does not depend on the row count.
    ///
    /// # Errors
    /// [`EvaluateError::Rows`] if the array's length is not 1.
    pub fn insert_repeated(
        &mut self,
        column: ColumnRef,
        array: ArrayRef,
    ) -> Result<(), EvaluateError> {
        check_rows("a column of one value", array.len(), 1)?;
        self.repeated.push((column, array));
        Ok(())
    }

    /// The place of each of some rows, if it has one.
    ///
    /// # Errors
    /// [`EvaluateError`] if a column is missing or has another type.
    ///
    /// # Panics
    /// If there are no such rows.
    pub fn places<'a>(
        &'a self,
        places: &'a Places,
        rows: Range<usize>,
    ) -> Result<impl Iterator<Item = Option<Place>> + 'a, EvaluateError> {
        let [latitude, longitude] = &places.coordinates;
        let latitude = Source::bind(latitude, self.inputs())?;
        let longitude = Source::bind(longitude, self.inputs())?;
        Ok(rows.map(At::row).map(move |at| Place::new(latitude.float(at)?, longitude.float(at)?)))
    }

    fn inputs(&self) -> Inputs<'_> {
        Inputs { columns: self, scores: &[] }
    }

    fn array(&self, column: ColumnRef) -> Result<&ArrayRef, EvaluateError> {
        let mut all = self.arrays.iter().chain(&self.repeated);
        let found = all.find(|(own, _)| *own == column);
        found.map(|(_, array)| array).ok_or(EvaluateError::Missing(column))
    }

    fn is_repeated(&self, column: ColumnRef) -> bool {
        self.repeated.iter().any(|(own, _)| *own == column)
    }

    /// Evaluates a plan just once, if every column it reads is the same in all rows.
    fn answer_once(&self, plan: &Plan, lookups: &[Lookup]) -> Result<Option<bool>, EvaluateError> {
        if self.repeated.is_empty() {
            return Ok(None);
        }
        let mut is_one = true;
        plan.columns(&mut |column| is_one &= self.is_repeated(column));
        if !is_one {
            return Ok(None);
        }
        let one = Self { row_count: 1, arrays: self.repeated.clone(), repeated: Vec::new() };
        let until = (&Cancel::never(), &mut Begun::default());
        let none = Indexes { of_leaf: &mut |_| None, of_lookup: &|_| None, of_circle: &|_| None };
        Ok(Some(evaluate((plan, lookups), &one, None, until, none)?.contains(0)))
    }
}

fn check_rows(what: &'static str, found: usize, expected: usize) -> Result<(), EvaluateError> {
    if found == expected { Ok(()) } else { Err(EvaluateError::Rows { what, found, expected }) }
}

/// The number that an operand gives for each row, if it gives one.
pub(crate) fn numbers<'a>(
    operand: &'a Operand,
    columns: &'a Columns,
    scores: &'a [Vec<Option<f32>>],
) -> Result<impl Iterator<Item = Option<f64>> + 'a, EvaluateError> {
    let source = Source::bind(operand, Inputs { columns, scores })?;
    Ok((0..columns.row_count).map(move |row| source.float(At::row(row))))
}

/// The value that an operand gives for a row.
pub(crate) fn values<'a>(
    operand: &'a Operand,
    columns: &'a Columns,
    scores: &'a [Vec<Option<f32>>],
) -> Result<impl Fn(usize) -> crate::json::Found<'a>, EvaluateError> {
    let source = Source::bind(operand, Inputs { columns, scores })?;
    Ok(move |row| source.cell(At::row(row)))
}

/// The rows for which a plan is true.
pub(crate) fn evaluate(
    (plan, lookups): (&Plan, &[Lookup]),
    columns: &Columns,
    within: Option<&Bitmap>,
    (cancel, begun): (&Cancel, &mut Begun),
    indexes: Indexes<'_>,
) -> Result<Bitmap, EvaluateError> {
    let row_count = columns.row_count;
    if let Some(within) = within {
        check_rows("the set of rows asked for", within.len(), row_count)?;
    }
    let mut task = Binder { columns, lookups, indexes, held: 0 }.bind(plan, None)?;
    watch::check()?;
    if let Task::Rows(rows) = &mut task {
        within.inspect(|within| rows.intersect(within));
        *begun = Begun::default();
        return Ok(std::mem::replace(rows, Bitmap::new(0)));
    }
    let first_row = begun.rows();
    let words = &mut begun.words;
    words.reserve(row_count.div_ceil(64).saturating_sub(words.len()));
    for start in (first_row..row_count).step_by(BLOCK_ROWS) {
        // Always evaluate some rows first, so that each resumption makes progress.
        if start > first_row && start % ROWS_PER_LOOK == 0 {
            cancel.check()?;
        }
        let block = Block { start, len: BLOCK_ROWS.min(row_count - start) };
        if task.rules_out(block) {
            words.resize(words.len() + block.len.div_ceil(64), 0);
            continue;
        }
        let mut mask = block.full();
        if let Some(within) = within {
            let asked = &within.words()[start / 64..];
            mask.iter_mut().zip(asked).for_each(|(word, asked)| *word &= asked);
        }
        let mut found: Bits = [0; _];
        task.run(block, &mask, &mut found);
        watch::check()?;
        words.extend_from_slice(&found[..block.len.div_ceil(64)]);
    }
    Ok(Bitmap::from_words(take(words), row_count))
}

/// A plan with the arrays that it reads.
enum Task<'a> {
    Constant(bool),
    And(Vec<Task<'a>>),
    Or(Vec<Task<'a>>),
    /// Where the column is null, or where it is not.
    Null {
        nulls: Option<&'a NullBuffer>,
        is_negated: bool,
    },
    /// The rows that indexes have found. In a chain they come first.
    Rows(Bitmap),
    Leaf {
        task: LeafTask<'a>,
        nulls: Option<&'a NullBuffer>,
        is_negated: bool,
    },
    Condition {
        task: ConditionTask<'a>,
        is_negated: bool,
    },
}

/// Turns plans into tasks.
struct Binder<'a, 'i> {
    columns: &'a Columns,
    lookups: &'a [Lookup],
    indexes: Indexes<'i>,
    /// The answers of indexes that are kept beside other tasks.
    held: usize,
}

impl<'a> Binder<'a, '_> {
    /// `left` is the number of rows that can still pass, if they are known to be few.
    fn bind(&mut self, plan: &'a Plan, left: Option<usize>) -> Result<Task<'a>, EvaluateError> {
        if let Some(answer) = self.columns.answer_once(plan, self.lookups)? {
            return Ok(Task::Constant(answer));
        }
        let row_count = self.columns.row_count;
        // An index's answer takes about a step for each word of its bitmap.
        if !watch::spend(row_count / 64) {
            watch::check()?;
        }
        let has_room = self.held * row_count / 8 < ANSWER_BYTES_MAX;
        let are_many =
            |one_in: usize| has_room && left.is_none_or(|left| left > row_count / one_in);
        match plan {
            Plan::Constant(value) => Ok(Task::Constant(*value)),
            Plan::And(plans) => self.and(plans, left),
            Plan::Or(plans) => self.or(plans, left),
            Plan::Leaf { leaf, is_negated } => {
                self.leaf(leaf, *is_negated, are_many(ROWS_PER_VALUE))
            }
            Plan::Condition { condition, is_negated } => self.condition(condition, *is_negated),
            Plan::Path { lookup, condition, is_negated } => {
                let (read, lookup) =
                    (self.condition(condition, *is_negated)?, &self.lookups[*lookup]);
                let looked = are_many(ROWS_PER_DOCUMENT).then(|| (self.indexes.of_lookup)(lookup));
                let Some(Looked { rows, unsure }) = looked.flatten() else { return Ok(read) };
                check_rows("an index's answer", rows.len(), row_count)?;
                self.held += usize::from(unsure.is_some());
                let unsure = unsure.map(|unsure| Task::And(vec![Task::Rows(unsure), read]));
                Ok(self.chain(Some(rows), Vec::from_iter(unsure), Task::Or))
            }
            Plan::Near { circle, bounds } => {
                let task = ConditionTask::near(circle, self.columns.inputs())?;
                match are_many(ROWS_PER_VALUE).then(|| (self.indexes.of_circle)(circle)).flatten() {
                    Some(circled) => self.circled(circled, task),
                    None => {
                        let read = Task::Condition { task, is_negated: false };
                        Ok(Task::And(vec![self.bind(bounds, left)?, read]))
                    }
                }
            }
        }
    }

    /// Completes an index's answer. Usually a few rows are unsure, and are tested at once.
    fn circled(
        &mut self,
        Circled { mut rows, unsure }: Circled,
        task: ConditionTask<'a>,
    ) -> Result<Task<'a>, EvaluateError> {
        check_rows("an index's answer", rows.len(), self.columns.row_count)?;
        if unsure.len() <= BLOCK_ROWS {
            let is_wanted = |row: &u32| task.holds(At::row(*row as usize)) == Some(true);
            unsure.into_iter().filter(is_wanted).for_each(|row| _ = rows.insert(row));
            return Ok(Task::Rows(rows));
        }
        self.held += 2;
        let mut left = Bitmap::new(rows.len());
        unsure.into_iter().for_each(|row| _ = left.insert(row));
        let read = Task::And(vec![Task::Rows(left), Task::Condition { task, is_negated: false }]);
        Ok(Task::Or(vec![Task::Rows(rows), read]))
    }

    /// Asks about the parts that probably leave few rows first. The tasks keep the order of the plans.
    fn and(
        &mut self,
        plans: &'a [Plan],
        mut left: Option<usize>,
    ) -> Result<Task<'a>, EvaluateError> {
        let mut order: Vec<_> = plans.iter().enumerate().collect();
        order.sort_by_cached_key(|(_, plan)| !plan.is_narrow());
        let (mut all, mut tasks) = (None::<Bitmap>, Vec::new());
        for (asked, (at, plan)) in (1..).zip(order) {
            match self.bind(plan, left)? {
                Task::Rows(mut rows) => {
                    all.inspect(|all| rows.intersect(all));
                    if asked < plans.len() && left.is_none() {
                        left = rows.count_up_to(rows.len() / ROWS_PER_VALUE);
                    }
                    all = Some(rows);
                }
                task @ (Task::Constant(_)
                | Task::And(_)
                | Task::Or(_)
                | Task::Null { .. }
                | Task::Leaf { .. }
                | Task::Condition { .. }) => tasks.push((at, task)),
            }
        }
        tasks.sort_by_key(|(at, _)| *at);
        Ok(self.chain(all, tasks.into_iter().map(|(_, task)| task).collect(), Task::And))
    }

    fn or(&mut self, plans: &'a [Plan], left: Option<usize>) -> Result<Task<'a>, EvaluateError> {
        let (mut all, mut tasks) = (None::<Bitmap>, Vec::new());
        for plan in plans {
            match (self.bind(plan, left)?, &mut all) {
                (Task::Rows(rows), Some(all)) => all.unite(&rows),
                (Task::Rows(rows), None) => all = Some(rows),
                (task, _) => tasks.push(task),
            }
        }
        Ok(self.chain(all, tasks, Task::Or))
    }

    /// A chain of the rows that indexes found, and of other tasks.
    fn chain(
        &mut self,
        rows: Option<Bitmap>,
        others: Vec<Task<'a>>,
        join: fn(Vec<Task<'a>>) -> Task<'a>,
    ) -> Task<'a> {
        match rows {
            Some(rows) if others.is_empty() => Task::Rows(rows),
            Some(_) | None => {
                self.held += usize::from(rows.is_some());
                join(rows.map(Task::Rows).into_iter().chain(others).collect())
            }
        }
    }

    fn leaf(
        &mut self,
        leaf: &'a Leaf,
        is_negated: bool,
        asks: bool,
    ) -> Result<Task<'a>, EvaluateError> {
        let array = self.columns.array(leaf.column)?;
        let nulls = array.nulls();
        if leaf.test == Test::IsNull {
            return Ok(Task::Null { nulls, is_negated });
        }
        let Some(rows) = asks.then(|| (self.indexes.of_leaf)(leaf)).flatten() else {
            return Ok(Task::Leaf { task: LeafTask::bind(leaf, array)?, nulls, is_negated });
        };
        check_rows("an index's answer", rows.len(), self.columns.row_count)?;
        if !is_negated {
            return Ok(Task::Rows(rows));
        }
        let mut words = rows.inverted().into_words();
        if let Some(nulls) = nulls {
            let valid = nulls.inner().bit_chunks();
            words.iter_mut().zip(valid.iter_padded()).for_each(|(word, valid)| *word &= valid);
        }
        Ok(Task::Rows(Bitmap::from_words(words, self.columns.row_count)))
    }

    fn condition(
        &self,
        condition: &'a Condition,
        is_negated: bool,
    ) -> Result<Task<'a>, EvaluateError> {
        Ok(Task::Condition {
            task: ConditionTask::bind(condition, self.columns.inputs())?,
            is_negated,
        })
    }
}

impl Task<'_> {
    /// Whether indexes have left no row of a block.
    fn rules_out(&self, block: Block) -> bool {
        let Self::And(tasks) = self else { return false };
        let Some(Self::Rows(rows)) = tasks.first() else { return false };
        let words = &rows.words()[block.start / 64..][..block.len.div_ceil(64)];
        words.iter().fold(0, |any, word| any | word) == 0
    }

    /// Sets `out` to the rows of `mask` that pass.
    fn run(&self, block: Block, mask: &Bits, out: &mut Bits) {
        if !watch::spend(block.len) {
            return;
        }
        match self {
            Self::Constant(true) => *out = *mask,
            Self::Constant(false) => *out = [0; _],
            Self::And(tasks) => {
                *out = *mask;
                for task in tasks {
                    if bits::is_empty(out) {
                        return;
                    }
                    let rest = *out;
                    task.run(block, &rest, out);
                }
            }
            Self::Or(tasks) => {
                let (mut rest, mut found): (Bits, Bits) = (*mask, [0; _]);
                *out = [0; _];
                for task in tasks {
                    if bits::is_empty(&rest) {
                        return;
                    }
                    task.run(block, &rest, &mut found);
                    for ((out, rest), found) in out.iter_mut().zip(&mut rest).zip(&found) {
                        *out |= found;
                        *rest &= !found;
                    }
                }
            }
            Self::Null { nulls, is_negated } => {
                *out = *mask;
                let mut valid = *mask;
                bits::keep_valid(&mut valid, *nulls, block);
                bits::resolve(out, &valid, !is_negated);
            }
            Self::Rows(rows) => {
                *out = *mask;
                let words = &rows.words()[block.start / 64..];
                out.iter_mut().zip(words).for_each(|(out, word)| *out &= word);
            }
            Self::Leaf { task, nulls, is_negated } => {
                *out = *mask;
                bits::keep_valid(out, *nulls, block);
                let mut found: Bits = [0; _];
                task.run(block, out, &mut found);
                bits::resolve(out, &found, *is_negated);
            }
            Self::Condition { task, is_negated } => task.run(block, mask, *is_negated, out),
        }
    }
}
