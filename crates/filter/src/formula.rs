//! An expression that gives each row a number, from its columns and its scores.

use crate::check;
use crate::error::FilterError;
use crate::eval::{self, Columns, EvaluateError};
use crate::plan::operand::{ColumnRef, Operand};
use crate::row_filter::RowFilter;
use vicinal_types::Schema;

/// A formula whose names, types and parameters fit a schema.
#[derive(Clone, Debug)]
pub struct Formula {
    operand: Operand,
    columns: Vec<ColumnRef>,
    scores: Vec<usize>,
    memory_bytes: usize,
}

impl Formula {
    /// Checks a formula against a schema. `now` is the value of `now()`, in microseconds since 1970.
    ///
    /// `scores` are the names that stand for scores. They hide columns of the same name, which are
    /// then written `row.NAME`.
    ///
    /// # Errors
    /// [`FilterError`] at the name, operand or parameter that does not fit, or if the result is no
    /// number.
    pub fn new(
        formula: &RowFilter,
        schema: &Schema,
        now: i64,
        scores: &[&str],
    ) -> Result<Self, FilterError> {
        let check::Valued { operand, mut scores, memory_bytes } =
            check::check_formula(formula, schema, now, scores).map_err(FilterError::in_formula)?;
        let mut columns = Vec::new();
        operand.columns(&mut |column| columns.push(column));
        columns.sort_unstable();
        columns.dedup();
        scores.sort_unstable();
        scores.dedup();
        Ok(Self { operand, columns, scores, memory_bytes })
    }

    /// The columns that are read, ascending, each once. None is a vector column or a test for words.
    pub fn columns(&self) -> &[ColumnRef] {
        &self.columns
    }

    /// The scores that are read, by their places among the names, ascending, each once.
    pub fn scores(&self) -> &[usize] {
        &self.scores
    }

    /// About the memory of its operands, constants and patterns.
    pub fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// Estimates the nanoseconds that a row takes.
    pub fn row_nanos(&self) -> u64 {
        self.operand.picos().div_ceil(1_000)
    }

    /// The number of each row. None is null.
    ///
    /// `scores` has the scores of all rows for each name. Those that are not read may be empty.
    ///
    /// # Errors
    /// [`EvaluateError`] if a column is missing or does not match the schema, or if a score has the
    /// wrong number of rows.
    pub fn evaluate(
        &self,
        columns: &Columns,
        scores: &[Vec<Option<f32>>],
    ) -> Result<Vec<Option<f64>>, EvaluateError> {
        Ok(eval::numbers(&self.operand, columns, scores)?.collect())
    }
}
