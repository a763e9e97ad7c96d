//! A filter that fits a schema, ready to be evaluated.

use crate::allowance::Allowance;
use crate::check;
use crate::check::WordTest;
use crate::cost::Help;
use crate::error::FilterError;
use crate::eval::{self, Begun, Columns, EvaluateError, Indexes};
use crate::expression::Expression;
use crate::lookup::Lookup;
use crate::parameters::Parameters;
use crate::plan::circle::Places;
use crate::plan::operand::ColumnRef;
use crate::plan::{Leaf, Plan};
use crate::row_filter::RowFilter;
use crate::watch::watched;
use vicinal_types::{Bitmap, Cancel, Schema};

/// A filter whose names, types and parameters fit a schema.
#[derive(Clone, Debug)]
pub struct Filter {
    plan: Plan,
    columns: Vec<ColumnRef>,
    lookups: Vec<Lookup>,
    words: Vec<WordTest>,
    memory_bytes: usize,
}

impl Filter {
    /// Checks a filter against a schema. `now` is the value of `now()`, in microseconds since 1970.
    /// It is the time of the command, so that every replica gets the same result.
    ///
    /// # Errors
    /// [`FilterError`] at the name, operand or parameter that does not fit; also for a
    /// parameter that is given and not used.
    pub fn new(
        expression: &Expression,
        schema: &Schema,
        parameters: &Parameters,
        now: i64,
    ) -> Result<Self, FilterError> {
        let allowance = Allowance::of_request(parameters);
        check::check(expression, schema, parameters, now, allowance).map(Self::of_plan)
    }

    /// Like [`new`](Self::new), for a filter of the log. Nothing bounds its cost.
    ///
    /// # Errors
    /// As [`new`](Self::new).
    pub fn of_log(filter: &RowFilter, schema: &Schema, now: i64) -> Result<Self, FilterError> {
        let RowFilter { expression, parameters } = filter;
        check::check(expression, schema, parameters, now, Allowance::of_log()).map(Self::of_plan)
    }

    fn of_plan(check::Planned { plan, words, memory_bytes }: check::Planned) -> Self {
        let (mut columns, mut lookups) = (Vec::new(), Vec::new());
        let plan = plan.ordered().with_lookups(&mut |condition, is_negated| {
            lookups.push(Lookup::of(condition, is_negated)?);
            Some(lookups.len() - 1)
        });
        plan.columns(&mut |column| columns.push(column));
        columns.sort_unstable();
        columns.dedup();
        Self { plan, columns, lookups, words, memory_bytes }
    }

    /// About the memory of its operands, constants and patterns.
    pub fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// Its tests for words, by the numbers of [`ColumnRef::Words`].
    pub fn words(&self) -> &[WordTest] {
        &self.words
    }

    /// The columns that are read, ascending, each once.
    pub fn columns(&self) -> &[ColumnRef] {
        &self.columns
    }

    /// Whether all rows pass, or none does, if that is known without looking.
    pub fn constant(&self) -> Option<bool> {
        match &self.plan {
            Plan::Constant(value) => Some(*value),
            Plan::And(_)
            | Plan::Or(_)
            | Plan::Leaf { .. }
            | Plan::Condition { .. }
            | Plan::Path { .. }
            | Plan::Near { .. } => None,
        }
    }

    /// The tests of single columns, the cheapest first.
    pub fn leaves(&self) -> Vec<&Leaf> {
        let mut leaves = Vec::new();
        self.plan.leaves(&mut |leaf| leaves.push(leaf));
        leaves
    }

    /// The conditions on JSON that an index can answer.
    pub fn lookups(&self) -> &[Lookup] {
        &self.lookups
    }

    /// Estimates the nanoseconds needed to evaluate `rows` rows. `is_answered` says which tests an
    /// index answers. For a lookup that one answers, `values_read` gives the values that must be read
    /// one by one. `has_index` says which places have an index.
    pub fn nanos(
        &self,
        rows: u64,
        is_answered: &dyn Fn(&Leaf) -> bool,
        values_read: &dyn Fn(&Lookup) -> Option<usize>,
        has_index: &dyn Fn(&Places) -> bool,
    ) -> u64 {
        let values_read = &|lookup: usize| values_read(&self.lookups[lookup]);
        self.plan.picos(rows, &Help { is_answered, values_read, has_index }) / 1_000
    }

    /// The rows that pass.
    ///
    /// Only rows in `within` can pass. Other rows are examined only where that is cheaper than
    /// skipping them. `index` may answer a leaf by returning exactly the rows where its test is
    /// true. Nulls are taken from the column. Only [`watched`] can stop it.
    ///
    /// # Errors
    /// [`EvaluateError`] if a column is missing or does not match the schema, or if a set has the
    /// wrong number of rows.
    pub fn evaluate(
        &self,
        columns: &Columns,
        within: Option<&Bitmap>,
        index: &mut dyn FnMut(&Leaf) -> Option<Bitmap>,
    ) -> Result<Bitmap, EvaluateError> {
        let indexes = Indexes { of_leaf: index, of_lookup: &|_| None, of_circle: &|_| None };
        let until = (&Cancel::never(), &mut Begun::default());
        eval::evaluate((&self.plan, &self.lookups), columns, within, until, indexes)
    }

    /// A cancellable [`evaluate`](Self::evaluate) that also asks indexes of JSON and of places.
    /// If it is stopped,
    /// `begun` holds the progress. Pass it again to resume.
    ///
    /// # Errors
    /// The errors of [`evaluate`](Self::evaluate), and [`EvaluateError::Stopped`] soon after
    /// cancellation.
    pub fn evaluate_until(
        &self,
        (cancel, begun): (&Cancel, &mut Begun),
        columns: &Columns,
        within: Option<&Bitmap>,
        indexes: Indexes<'_>,
    ) -> Result<Bitmap, EvaluateError> {
        watched(cancel, || {
            eval::evaluate((&self.plan, &self.lookups), columns, within, (cancel, begun), indexes)
        })?
    }
}
