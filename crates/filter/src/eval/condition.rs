//! Conditions on several columns, on computed values and on JSON.

mod source;

pub(super) use source::{At, Inputs, Source};

use super::EvaluateError;
use super::bits::{self, Bits, Block, each, pack_pairs};
use super::leaf::LeafTask;
use crate::json::{Found, Items};
use crate::number::{self, Comparison};
use crate::place::Place;
use crate::plan::circle::Circle;
use crate::plan::operand::Kind;
use crate::plan::{Condition, Constants, Plan, Test};
use crate::watch;
use arrow_array::Array as _;
use arrow_buffer::NullBuffer;
use std::collections::BTreeSet;

/// A condition with the arrays that it reads.
pub(super) enum ConditionTask<'a> {
    /// Both sides are numbers of one kind, computed a block at a time.
    Ints(Comparison, Source<'a>, Source<'a>),
    Floats(Comparison, Source<'a>, Source<'a>),
    /// Row by row.
    Compare(Comparison, Source<'a>, Source<'a>),
    In(Source<'a>, &'a Constants),
    Text(Source<'a>, &'a Test),
    IsNull(Source<'a>),
    Any(Source<'a>, &'a Constants),
    All(Source<'a>, &'a Constants),
    AnyItem(Source<'a>, Box<RowTask<'a>>),
    /// True for the places that the circle wants, by their latitudes and longitudes.
    Near(&'a Circle, Source<'a>, Source<'a>),
}

impl<'a> ConditionTask<'a> {
    /// # Errors
    /// [`EvaluateError`] if a column is missing or has another type.
    pub(super) fn bind(
        condition: &'a Condition,
        inputs: Inputs<'a>,
    ) -> Result<Self, EvaluateError> {
        let bind = |operand| Source::bind(operand, inputs);
        Ok(match condition {
            Condition::Compare(comparison, left, right) => {
                let (a, b) = (bind(left)?, bind(right)?);
                let is_int = |kind| matches!(kind, Kind::Int | Kind::Timestamp | Kind::Interval);
                match (left.kind(), right.kind()) {
                    (Kind::Float, Kind::Float) => Self::Floats(*comparison, a, b),
                    (left, right) if is_int(left) && is_int(right) => Self::Ints(*comparison, a, b),
                    _ => Self::Compare(*comparison, a, b),
                }
            }
            Condition::In(operand, constants) => Self::In(bind(operand)?, constants),
            Condition::Text(operand, test) => Self::Text(bind(operand)?, test),
            Condition::IsNull(operand) => Self::IsNull(bind(operand)?),
            Condition::ContainsAny(operand, constants) => Self::Any(bind(operand)?, constants),
            Condition::ContainsAll(operand, constants) => Self::All(bind(operand)?, constants),
            Condition::AnyItem(operand, plan) => {
                Self::AnyItem(bind(operand)?, Box::new(RowTask::bind(plan, inputs)?))
            }
        })
    }

    /// # Errors
    /// As [`bind`](Self::bind).
    pub(super) fn near(circle: &'a Circle, inputs: Inputs<'a>) -> Result<Self, EvaluateError> {
        let [latitude, longitude] = &circle.places.coordinates;
        Ok(Self::Near(circle, Source::bind(latitude, inputs)?, Source::bind(longitude, inputs)?))
    }

    /// Sets `out` to the rows of `mask` for which the condition is true, or false if
    /// `is_negated`.
    pub(super) fn run(&self, block: Block, mask: &Bits, is_negated: bool, out: &mut Bits) {
        match self {
            Self::Ints(comparison, left, right) => {
                let (mut a, mut b) = (Vec::new(), Vec::new());
                *out = *mask;
                left.ints(block, &mut a, out);
                right.ints(block, &mut b, out);
                let mut found: Bits = [0; _];
                pack_pairs(&a, &b, &mut found, |a, b| comparison.holds(a.cmp(&b)));
                bits::resolve(out, &found, is_negated);
            }
            Self::Floats(comparison, left, right) => {
                let (mut a, mut b) = (Vec::new(), Vec::new());
                *out = *mask;
                left.floats(block, &mut a, out);
                right.floats(block, &mut b, out);
                let mut found: Bits = [0; _];
                pack_pairs(&a, &b, &mut found, |a, b| {
                    a.partial_cmp(&b).is_some_and(|ordering| comparison.holds(ordering))
                });
                bits::resolve(out, &found, is_negated);
            }
            Self::Compare(..)
            | Self::In(..)
            | Self::Text(..)
            | Self::IsNull(_)
            | Self::Any(..)
            | Self::All(..)
            | Self::AnyItem(..)
            | Self::Near(..) => {
                each(mask, out, |row| self.holds(At::row(block.start + row)) == Some(!is_negated));
            }
        }
    }

    /// Whether the condition holds for one row or item; none if that is unknown.
    #[inline]
    pub(super) fn holds(&self, at: At<'_>) -> Option<bool> {
        // Arrays are read as deep as the constants need.
        let deep = |constants: &Constants, otherwise| {
            if constants.lists.is_empty() { otherwise } else { Items::ReadAll }
        };
        match self {
            Self::Ints(comparison, left, right)
            | Self::Floats(comparison, left, right)
            | Self::Compare(comparison, left, right) => {
                Some(comparison.holds(left.cell(at).order(&right.cell(at))?))
            }
            Self::In(operand, constants) => {
                operand.read(at, deep(constants, Items::Counted)).is_in(constants)
            }
            Self::Text(operand, test) => {
                let Found::Text(text) = operand.cell(at) else { return None };
                Some(test.passes_text(text.as_bytes()))
            }
            Self::IsNull(operand) => Some(matches!(operand.cell(at), Found::Null)),
            Self::Any(operand, constants) => {
                Some(has_any(&operand.items(at, deep(constants, Items::Read))?, constants))
            }
            Self::All(operand, constants) => {
                Some(has_all(&operand.items(at, deep(constants, Items::Read))?, constants))
            }
            Self::AnyItem(operand, task) => {
                let items = operand.items(at, Items::Spelled)?;
                Some(items.iter().any(|item| task.passes(At { row: at.row, item: Some(item) })))
            }
            Self::Near(circle, latitude, longitude) => {
                Some(circle.wants(Place::new(latitude.float(at)?, longitude.float(at)?)?))
            }
        }
    }
}

/// A plan that is evaluated for one row or one item: the condition of an `if` or an `any_item`.
pub(super) enum RowTask<'a> {
    Constant(bool),
    And(Vec<RowTask<'a>>),
    Or(Vec<RowTask<'a>>),
    Leaf {
        /// None tests for null.
        task: Option<LeafTask<'a>>,
        nulls: Option<&'a NullBuffer>,
        /// Whether the column's one value stands for all rows.
        is_repeated: bool,
        is_negated: bool,
    },
    Condition {
        task: ConditionTask<'a>,
        is_negated: bool,
    },
}

impl<'a> RowTask<'a> {
    /// # Errors
    /// [`EvaluateError`] if a column is missing or has another type.
    pub(super) fn bind(plan: &'a Plan, inputs: Inputs<'a>) -> Result<Self, EvaluateError> {
        let all = |plans: &'a [Plan]| {
            plans.iter().map(|plan| Self::bind(plan, inputs)).collect::<Result<_, _>>()
        };
        Ok(match plan {
            Plan::Constant(value) => Self::Constant(*value),
            Plan::And(plans) => Self::And(all(plans)?),
            Plan::Or(plans) => Self::Or(all(plans)?),
            Plan::Leaf { leaf, is_negated } => {
                let array = inputs.columns.array(leaf.column)?;
                let task = (leaf.test != Test::IsNull).then(|| LeafTask::bind(leaf, array));
                Self::Leaf {
                    task: task.transpose()?,
                    nulls: array.nulls(),
                    is_repeated: inputs.columns.is_repeated(leaf.column),
                    is_negated: *is_negated,
                }
            }
            Plan::Condition { condition, is_negated }
            | Plan::Path { condition, is_negated, .. } => Self::Condition {
                task: ConditionTask::bind(condition, inputs)?,
                is_negated: *is_negated,
            },
            Plan::Near { circle, .. } => {
                Self::Condition { task: ConditionTask::near(circle, inputs)?, is_negated: false }
            }
        })
    }

    /// Whether the plan is true.
    pub(super) fn passes(&self, at: At<'_>) -> bool {
        if !watch::spend(0) {
            return false;
        }
        match self {
            Self::Constant(value) => *value,
            Self::And(tasks) => tasks.iter().all(|task| task.passes(at)),
            Self::Or(tasks) => tasks.iter().any(|task| task.passes(at)),
            Self::Leaf { task, nulls, is_repeated, is_negated } => {
                let row = if *is_repeated { 0 } else { at.row };
                let is_null = nulls.is_some_and(|nulls| nulls.is_null(row));
                match task {
                    Some(task) => !is_null && task.passes(row) != *is_negated,
                    None => is_null != *is_negated,
                }
            }
            Self::Condition { task, is_negated } => task.holds(at) == Some(!is_negated),
        }
    }
}

impl Found<'_> {
    /// Whether it equals one of the constants. As with an `or` of comparisons, the result is
    /// unknown if none is equal and one has a different type.
    fn is_in(&self, constants: &Constants) -> Option<bool> {
        let has_numbers = !constants.ints.is_empty() || !constants.floats.is_empty();
        let (has_texts, has_bools) = (!constants.texts.is_empty(), !constants.bools.is_empty());
        let (is_in, has_others) = match self {
            Self::Bool(value) => (constants.bools.contains(value), has_numbers || has_texts),
            Self::Int(value) => (constants.has_int(*value), has_bools || has_texts),
            Self::Float(value) => (constants.has_float(*value), has_bools || has_texts),
            Self::Text(text) => (constants.has_text(text), has_bools || has_numbers),
            Self::Array(_, items) => {
                (constants.find_list(items).is_some(), has_bools || has_numbers || has_texts)
            }
            Self::Object => (false, has_bools || has_numbers || has_texts),
            Self::Null => return None,
        };
        let has_others =
            has_others || !(constants.lists.is_empty() || matches!(self, Self::Array(..)));
        (is_in || !has_others).then_some(is_in)
    }
}

fn has_any(items: &[Found<'_>], constants: &Constants) -> bool {
    items.iter().any(|item| match item {
        Found::Bool(value) => constants.bools.contains(value),
        Found::Int(value) => constants.has_int(*value),
        Found::Float(value) => constants.has_float(*value),
        Found::Text(text) => constants.has_text(text),
        Found::Array(_, items) => constants.find_list(items).is_some(),
        Found::Null | Found::Object => false,
    })
}

fn has_all(items: &[Found<'_>], constants: &Constants) -> bool {
    let (mut found, mut lists) = (Constants::default(), BTreeSet::new());
    for item in items {
        match item {
            Found::Bool(value) => found.bools.push(*value),
            Found::Int(value) => found.ints.push(*value),
            Found::Float(value) => match number::exact_int(*value) {
                Some(value) => found.ints.push(value),
                None => found.floats.push(*value),
            },
            Found::Text(text) if constants.has_text(text) => {
                found.texts.push(text.clone().into_owned());
            }
            Found::Array(_, items) => lists.extend(constants.find_list(items)),
            Found::Text(_) | Found::Null | Found::Object => {}
        }
    }
    found.sort();
    lists.len() == constants.lists.len()
        && constants.bools.iter().all(|value| found.bools.contains(value))
        && constants.ints.iter().all(|value| found.has_int(*value))
        && constants.floats.iter().all(|value| found.has_float(*value))
        && constants.texts.iter().all(|value| found.has_text(value))
}
