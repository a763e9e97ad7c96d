//! A filter that fits a schema, ready to be evaluated.

use crate::check;
use crate::error::FilterError;
use crate::eval::{self, Begun, Columns, EvaluateError};
use crate::expression::Expression;
use crate::operand::ColumnRef;
use crate::plan::{Leaf, Plan};
use crate::value::Parameters;
use vicinal_types::{Bitmap, Cancel, Schema};

/// A filter whose names, types and parameters fit a schema.
#[derive(Clone, Debug)]
pub struct Filter {
    plan: Plan,
    columns: Vec<ColumnRef>,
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
        let plan = check::check(expression, schema, parameters, now)?.ordered();
        let mut columns = Vec::new();
        plan.columns(&mut |column| columns.push(column));
        columns.sort_unstable();
        columns.dedup();
        Ok(Self { plan, columns })
    }

    /// The columns that are read, ascending, each once.
    pub fn columns(&self) -> &[ColumnRef] {
        &self.columns
    }

    /// Whether all rows pass, or none does, if that is known without looking.
    pub fn constant(&self) -> Option<bool> {
        match &self.plan {
            Plan::Constant(value) => Some(*value),
            Plan::And(_) | Plan::Or(_) | Plan::Leaf { .. } | Plan::Condition { .. } => None,
        }
    }

    /// The tests of single columns, in the order in which [`evaluate`](Self::evaluate)
    /// asks an index about them.
    pub fn leaves(&self) -> Vec<&Leaf> {
        let mut leaves = Vec::new();
        self.plan.leaves(&mut |leaf| leaves.push(leaf));
        leaves
    }

    /// Estimates the nanoseconds needed to evaluate `rows` rows. `is_answered` says which tests an
    /// index answers.
    pub fn nanos(&self, rows: u64, is_answered: &dyn Fn(&Leaf) -> bool) -> u64 {
        rows.saturating_mul(self.plan.picos(is_answered)) / 1_000
    }

    /// The rows that pass.
    ///
    /// Only rows in `within` can pass. Other rows are examined only where that is cheaper than
    /// skipping them. `index` may answer a leaf by returning exactly the rows where its test is
    /// true. Nulls are taken from the column.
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
        self.evaluate_until((&Cancel::never(), &mut Begun::default()), columns, within, index)
    }

    /// A cancellable [`evaluate`](Self::evaluate). If it is stopped, `begun` holds the progress.
    /// Pass it again to resume.
    ///
    /// # Errors
    /// The errors of [`evaluate`](Self::evaluate), and [`EvaluateError::Stopped`] soon after
    /// cancellation.
    pub fn evaluate_until(
        &self,
        (cancel, begun): (&Cancel, &mut Begun),
        columns: &Columns,
        within: Option<&Bitmap>,
        index: &mut dyn FnMut(&Leaf) -> Option<Bitmap>,
    ) -> Result<Bitmap, EvaluateError> {
        eval::evaluate(&self.plan, columns, within, cancel, begun, index)
    }
}
