//! A key that rows are ordered by.

use crate::check;
use crate::error::FilterError;
use crate::eval::{self, Columns, EvaluateError};
use crate::expression::Expression;
use crate::json::Found;
use crate::json_path::JsonPath;
use crate::number;
use crate::plan::operand::{ColumnRef, Operand};
use crate::row_filter::RowFilter;
use crate::tree::{NodeKind, Operator};
use vicinal_types::limits::ORDER_TEXT_BYTES_MAX;
use vicinal_types::{Nearer, Schema};

/// What a key calls a row's score.
const SCORE: &str = "score";

/// The first byte of a value. Kinds ascend in this order, and null is last in both directions.
const BOOL: u8 = 1;
const NUMBER: u8 = 2;
const TEXT: u8 = 3;
const NULL: u8 = u8::MAX;

/// An expression that fits a schema, with its direction.
#[derive(Clone, Debug)]
pub struct OrderKey {
    operand: Operand,
    columns: Vec<ColumnRef>,
    reads_score: bool,
    descends: bool,
    memory_bytes: usize,
}

impl OrderKey {
    /// Checks a key. It descends if it has a minus before it. `score` alone puts the `nearer` scores first.
    ///
    /// # Errors
    /// [`FilterError`] at what does not fit.
    pub fn new(
        key: &RowFilter,
        schema: &Schema,
        now: i64,
        nearer: Nearer,
    ) -> Result<Self, FilterError> {
        let mut descends = false;
        let mut root = key.expression.root();
        if let NodeKind::Call(Operator::Negate, inner) = root.kind() {
            (descends, root) = (true, &inner[0]);
        }
        let mut root = root.clone();
        if let NodeKind::Column(name) = root.kind() {
            descends = if name == SCORE { nearer == Nearer::Higher } else { descends };
            root = JsonPath::dotted(schema, name).unwrap_or(root);
        }
        let key =
            RowFilter { expression: Expression::new(root)?, parameters: key.parameters.clone() };
        let check::Valued { operand, scores, memory_bytes } =
            check::check_key(&key, schema, now, &[SCORE])?;
        let mut columns = Vec::new();
        operand.columns(&mut |column| columns.push(column));
        columns.sort_unstable();
        columns.dedup();
        Ok(Self { operand, columns, reads_score: !scores.is_empty(), descends, memory_bytes })
    }

    /// The columns that it reads, each once.
    pub fn columns(&self) -> &[ColumnRef] {
        &self.columns
    }

    /// Its column, if it is nothing more than that.
    pub fn plain_column(&self) -> Option<ColumnRef> {
        if let Operand::Column(column, _) = self.operand { Some(column) } else { None }
    }

    /// Whether the largest values come first.
    pub fn descends(&self) -> bool {
        self.descends
    }

    /// Whether it reads the score.
    pub fn reads_score(&self) -> bool {
        self.reads_score
    }

    /// About the memory of its operands, constants and patterns.
    pub fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// Estimates the nanoseconds that a row takes.
    pub fn row_nanos(&self) -> u64 {
        self.operand.picos().div_ceil(1_000)
    }

    /// Appends to the bytes of some rows their value, so that the bytes ascend as the rows do. No value's
    /// bytes begin with those of another.
    ///
    /// # Errors
    /// [`EvaluateError`] if a column is missing or has another type.
    pub fn append<'a>(
        &self,
        columns: &Columns,
        scores: &[Vec<Option<f32>>; 1],
        rows: impl Iterator<Item = (usize, &'a mut Vec<u8>)>,
    ) -> Result<(), EvaluateError> {
        let value_of = eval::values(&self.operand, columns, scores)?;
        for (row, bytes) in rows {
            let start = bytes.len();
            encode(&value_of(row), bytes);
            if self.descends && bytes[start] != NULL {
                bytes[start..].iter_mut().for_each(|byte| *byte = !*byte);
            }
        }
        Ok(())
    }
}

fn encode(value: &Found<'_>, bytes: &mut Vec<u8>) {
    // An integer is the nearest float, and what that leaves over.
    let mut number = |float: f64, rest: i128| {
        let bits = (float + 0.0).to_bits();
        let bits = if bits >> 63 == 0 { bits | 1 << 63 } else { !bits };
        let rest = u16::try_from(rest + 0x8000).expect("floats below 2^64 are at most 2,048 apart");
        bytes.push(NUMBER);
        bytes.extend(bits.swap_bytes().to_le_bytes());
        bytes.extend(rest.swap_bytes().to_le_bytes());
    };
    match value {
        Found::Int(value) => {
            let float = number::nearest_float(*value);
            #[expect(clippy::cast_possible_truncation, reason = "it is whole")]
            number(float, i128::from(*value) - float as i128);
        }
        Found::Float(value) if !value.is_nan() => number(*value, 0),
        Found::Bool(value) => bytes.extend([BOOL, u8::from(*value)]),
        Found::Text(text) => {
            // UTF-8 has no byte 255, so 0 is free for the end.
            bytes.push(TEXT);
            bytes.extend(text.bytes().take(ORDER_TEXT_BYTES_MAX).map(|byte| byte + 1));
            bytes.push(0);
        }
        Found::Null | Found::Float(_) | Found::Array(..) | Found::Object => bytes.push(NULL),
    }
}
