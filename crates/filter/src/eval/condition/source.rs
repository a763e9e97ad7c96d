//! Operands with the arrays that they read: their values by row, and by block.

use super::RowTask;
use crate::eval::arrays::{Lists, Texts, Values};
use crate::eval::bits::{self, Bits, Block, each};
use crate::eval::{Columns, EvaluateError, check_rows};
use crate::json::{Found, Items, Path};
use crate::number;
use crate::plan::function::Function;
use crate::plan::operand::{Arithmetic, ColumnRef, Computed, Kind, Operand, int_inside};
use crate::time::TimeUnit;
use crate::value::Value;
use crate::watch;
use arrow_array::Array;
use arrow_buffer::NullBuffer;
use std::borrow::Cow;
use vicinal_types::ScalarType;

/// All that operands read.
#[derive(Clone, Copy)]
pub(in crate::eval) struct Inputs<'a> {
    pub(in crate::eval) columns: &'a Columns,
    /// The scores of a formula's rows, for each name.
    pub(in crate::eval) scores: &'a [Vec<Option<f32>>],
}

/// What a value is asked for.
#[derive(Clone, Copy)]
pub(in crate::eval) struct At<'r> {
    pub(in crate::eval) row: usize,
    /// The item of the innermost `any_item`. That of a JSON array is its text.
    pub(in crate::eval) item: Option<&'r Found<'r>>,
}

/// An operand with the arrays that it reads.
pub(in crate::eval) enum Source<'a> {
    Constant(&'a Value),
    Unknown,
    /// A value that is the same in every row, while other parts of the condition vary. With its
    /// source of one row.
    Repeated(Found<'a>, Box<Source<'a>>),
    Column(Values<'a>, Option<&'a NullBuffer>),
    Arithmetic(Arithmetic, Kind, Box<[Source<'a>; 2]>),
    Length(Box<Source<'a>>),
    Truncate(TimeUnit, Box<Source<'a>>),
    Json(Texts<'a>, Option<&'a NullBuffer>, &'a Path),
    Item(Lists<'a>, Option<&'a NullBuffer>, usize),
    Computed(Kind, Box<Computation<'a>>),
}

/// A [`Computed`] with the arrays that it reads.
pub(in crate::eval) enum Computation<'a> {
    Call(Function, Vec<Source<'a>>),
    If(RowTask<'a>, Vec<Source<'a>>),
    Score(&'a [Option<f32>]),
    Item,
    InItem(&'a Path),
}

impl At<'_> {
    pub(in crate::eval) fn row(row: usize) -> Self {
        Self { row, item: None }
    }
}

impl<'a> Source<'a> {
    /// # Errors
    /// [`EvaluateError`] if a column is missing or has another type.
    pub(in crate::eval) fn bind(
        operand: &'a Operand,
        inputs: Inputs<'a>,
    ) -> Result<Self, EvaluateError> {
        let column = |column: ColumnRef, scalar: ScalarType| {
            let array = inputs.columns.array(column)?;
            Ok::<_, EvaluateError>((Values::bind(column, scalar, array)?, array.nulls()))
        };
        let source = match operand {
            Operand::Constant(value) => Self::Constant(value),
            Operand::Unknown(_) => Self::Unknown,
            Operand::Column(at, scalar) => {
                let (values, nulls) = column(*at, *scalar)?;
                Self::Column(values, nulls)
            }
            Operand::Arithmetic(operator, kind, operands) => {
                let [left, right] = &**operands;
                let operands = [Self::bind(left, inputs)?, Self::bind(right, inputs)?];
                Self::Arithmetic(*operator, *kind, Box::new(operands))
            }
            Operand::Length(operand) => Self::Length(Box::new(Self::bind(operand, inputs)?)),
            Operand::Truncate(unit, operand) => {
                Self::Truncate(*unit, Box::new(Self::bind(operand, inputs)?))
            }
            Operand::Json(at, path) => match column(*at, ScalarType::Json)? {
                (Values::Texts(texts), nulls) => Self::Json(texts, nulls, path),
                _ => Self::Unknown,
            },
            Operand::Item(at, item, place) => match column(*at, ScalarType::Array(*item))? {
                (Values::Lists(lists), nulls) => Self::Item(lists, nulls, *place),
                _ => Self::Unknown,
            },
            Operand::Computed(kind, computed) => {
                Self::Computed(*kind, Box::new(Computation::bind(computed, inputs)?))
            }
        };
        if let Operand::Column(at, _) | Operand::Json(at, _) | Operand::Item(at, ..) = operand
            && inputs.columns.is_repeated(*at)
        {
            return Ok(Self::Repeated(source.cell(At::row(0)), Box::new(source)));
        }
        Ok(source)
    }

    /// The value of a row. An array comes with its length only.
    #[inline]
    pub(in crate::eval) fn cell<'r>(&self, at: At<'r>) -> Found<'r>
    where
        'a: 'r,
    {
        self.read(at, Items::Counted)
    }

    /// The number of a row.
    #[inline]
    pub(in crate::eval) fn float(&self, at: At<'_>) -> Option<f64> {
        if let Self::Column(Values::Floats(values), nulls) = self {
            return nulls.is_none_or(|nulls| nulls.is_valid(at.row)).then(|| values.get(at.row));
        }
        self.cell(at).float()
    }

    /// The items of a row's array; none if there is no array.
    pub(in crate::eval) fn items<'r>(&self, at: At<'r>, items: Items) -> Option<Vec<Found<'r>>>
    where
        'a: 'r,
    {
        let Found::Array(_, items) = self.read(at, items) else { return None };
        Some(items)
    }

    /// The value of a row, with as much of an array as `items` says.
    pub(in crate::eval) fn read<'r>(&self, at: At<'r>, items: Items) -> Found<'r>
    where
        'a: 'r,
    {
        if !watch::spend(0) {
            return Found::Null;
        }
        let found = self.unwatched(at, items);
        if let Found::Text(text) = &found {
            watch::spend(text.len());
        }
        found
    }

    #[inline]
    fn unwatched<'r>(&self, at: At<'r>, items: Items) -> Found<'r>
    where
        'a: 'r,
    {
        let row = at.row;
        match self {
            Self::Constant(value) => Found::of(value),
            Self::Unknown => Found::Null,
            Self::Repeated(cell, _) if items == Items::Counted => cell.clone(),
            Self::Repeated(_, source) => source.read(At::row(0), items),
            Self::Column(_, Some(nulls))
            | Self::Item(_, Some(nulls), _)
            | Self::Json(_, Some(nulls), _)
                if nulls.is_null(row) =>
            {
                Found::Null
            }
            Self::Column(Values::Lists(lists), _) if items == Items::Counted => {
                Found::Array(lists.range(row).len(), Vec::new())
            }
            Self::Column(values, _) => values.get(row),
            Self::Item(lists, _, place) => {
                lists.range(row).nth(*place).map_or(Found::Null, |at| lists.items.get(at))
            }
            Self::Arithmetic(operator, _, operands) => {
                let result = match (operands[0].cell(at), operands[1].cell(at)) {
                    (Found::Int(a), Found::Int(b)) => operator.ints(a, b).map(Found::Int),
                    (a, b) => a
                        .float()
                        .zip(b.float())
                        .and_then(|(a, b)| operator.floats(a, b))
                        .map(Found::Float),
                };
                result.unwrap_or(Found::Null)
            }
            Self::Length(operand) => operand.cell(at).length().map_or(Found::Null, Found::Int),
            Self::Truncate(unit, operand) => {
                let start = operand.cell(at).int().and_then(|micros| unit.truncate(micros));
                start.map_or(Found::Null, Found::Int)
            }
            Self::Json(texts, _, path) => find(path, texts.text(row), items),
            Self::Computed(kind, computation) => kind.widen(computation.read(at, items)),
        }
    }

    /// Appends a block's integers, and clears `valid` for rows without a value.
    pub(in crate::eval) fn ints(&self, block: Block, out: &mut Vec<i64>, valid: &mut Bits) {
        if !watch::spend(block.len) {
            return out.resize(block.len, 0);
        }
        match self {
            Self::Constant(value) => {
                out.resize(block.len, int_inside(value).unwrap_or_default());
            }
            Self::Column(Values::Ints(values), nulls) => {
                values.extend(block, out);
                bits::keep_valid(valid, *nulls, block);
            }
            Self::Arithmetic(operator, kind, operands) if *kind != Kind::Json => {
                let [left, right] = &**operands;
                let mut other = Vec::new();
                left.ints(block, out, valid);
                right.ints(block, &mut other, valid);
                for (row, (a, b)) in out.iter_mut().zip(other).enumerate() {
                    set(a, operator.ints(*a, b), row, valid);
                }
            }
            Self::Truncate(unit, operand) => {
                operand.ints(block, out, valid);
                let starts = out.iter_mut().enumerate();
                starts.for_each(|(row, micros)| set(micros, unit.truncate(*micros), row, valid));
            }
            Self::Arithmetic(..)
            | Self::Item(..)
            | Self::Column(..)
            | Self::Unknown
            | Self::Repeated(..)
            | Self::Length(_)
            | Self::Json(..)
            | Self::Computed(..) => {
                out.resize(block.len, 0);
                let mask = *valid;
                each(&mask, valid, |row| {
                    let value = self.cell(At::row(block.start + row)).int();
                    out[row] = value.unwrap_or_default();
                    value.is_some()
                });
            }
        }
    }

    /// Appends a block's floats, and clears `valid` for rows without a value.
    pub(in crate::eval) fn floats(&self, block: Block, out: &mut Vec<f64>, valid: &mut Bits) {
        if !watch::spend(block.len) {
            return out.resize(block.len, 0.0);
        }
        match self {
            Self::Constant(Value::Float(value)) | Self::Repeated(Found::Float(value), _) => {
                out.resize(block.len, *value);
            }
            Self::Column(Values::Floats(values), nulls) => {
                values.extend(block, out);
                bits::keep_valid(valid, *nulls, block);
            }
            Self::Arithmetic(operator, Kind::Float, operands) => {
                let [left, right] = &**operands;
                let mut other = Vec::new();
                left.floats(block, out, valid);
                right.floats(block, &mut other, valid);
                for (row, (a, b)) in out.iter_mut().zip(other).enumerate() {
                    set(a, operator.floats(*a, b), row, valid);
                }
            }
            Self::Item(..) | Self::Computed(..) => {
                out.resize(block.len, 0.0);
                let mask = *valid;
                each(&mask, valid, |row| {
                    let value = self.cell(At::row(block.start + row)).float();
                    out[row] = value.unwrap_or_default();
                    value.is_some()
                });
            }
            Self::Constant(_)
            | Self::Column(..)
            | Self::Arithmetic(..)
            | Self::Truncate(..)
            | Self::Length(_)
            | Self::Json(..)
            | Self::Repeated(..)
            | Self::Unknown => {
                let mut ints = Vec::new();
                self.ints(block, &mut ints, valid);
                out.extend(ints.into_iter().map(number::nearest_float));
            }
        }
    }
}

impl<'a> Computation<'a> {
    fn bind(computed: &'a Computed, inputs: Inputs<'a>) -> Result<Self, EvaluateError> {
        let all = |operands: &'a [Operand]| {
            operands.iter().map(|of| Source::bind(of, inputs)).collect::<Result<Vec<_>, _>>()
        };
        Ok(match computed {
            Computed::Call(function, arguments) => Self::Call(*function, all(arguments)?),
            Computed::If(plan, branches) => Self::If(RowTask::bind(plan, inputs)?, all(branches)?),
            Computed::Score(at) => {
                let scores = inputs.scores.get(*at).map_or(&[][..], Vec::as_slice);
                check_rows("a score", scores.len(), inputs.columns.row_count)?;
                Self::Score(scores)
            }
            Computed::Item(_) => Self::Item,
            Computed::InItem(path) => Self::InItem(path),
        })
    }

    fn read<'r>(&self, at: At<'r>, items: Items) -> Found<'r>
    where
        'a: 'r,
    {
        match (self, at.item) {
            (Self::Call(function, arguments), _) => {
                function.apply(&mut arguments.iter().map(|of| of.read(at, items)))
            }
            (Self::If(task, branches), _) => {
                branches[usize::from(!task.passes(at))].read(at, items)
            }
            (Self::Score(scores), _) => {
                let score = scores[at.row].filter(|score| score.is_finite());
                score.map_or(Found::Null, |score| Found::Float(score.into()))
            }
            (Self::Item, Some(Found::Text(text))) => Found::Text(Cow::Borrowed(text)),
            (Self::Item, Some(item)) => item.clone(),
            (Self::InItem(path), Some(Found::Text(json))) => find(path, json, items),
            (Self::Item | Self::InItem(_), _) => Found::Null,
        }
    }
}

fn find<'r>(path: &Path, json: &'r str, items: Items) -> Found<'r> {
    if watch::spend(json.len()) { path.find(json, items) } else { Found::Null }
}

/// Stores a result, or clears the row's bit in `valid` if there is none.
#[inline]
fn set<T: Default>(value: &mut T, result: Option<T>, row: usize, valid: &mut Bits) {
    valid[row / 64] &= !(u64::from(result.is_none()) << (row % 64));
    *value = result.unwrap_or_default();
}
