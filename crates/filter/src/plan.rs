//! A filter in the form that is evaluated: a tree of `and` and `or`, without `not`. Its leaves are
//! tests of single columns where possible, and general conditions otherwise.
//!
//! SQL's logic has three values, but a row passes only if the filter is true. It is therefore
//! enough to know where a condition is true or, below a `not`, where it is false. For example,
//! `not (a and b)` is true where `a` or `b` is false. Each `not` is pushed down to the tests, and
//! everything above them has two values.

pub(crate) mod circle;
pub(crate) mod function;
pub(crate) mod operand;

use crate::exact::Exact;
use crate::number::Comparison;
use crate::pattern::Like;
use crate::regex::Regex;
use circle::Circle;
use operand::{ColumnRef, Operand};
use std::ops::Bound;
use vicinal_types::ScalarType;

/// A test of one column against constants. An index of the column can answer it.
///
/// It is true or false where the column has a value. Where the column is null it is unknown, except
/// for [`Test::IsNull`].
#[derive(Clone, Debug, PartialEq)]
pub struct Leaf {
    /// The tested column.
    pub column: ColumnRef,
    /// The type of its values; `id` is an int64 or a string.
    pub scalar: ScalarType,
    /// The test.
    pub test: Test,
}

/// A test of a column's value. Integers of all widths and timestamps are ints here,
/// floats of both widths are floats.
#[derive(Clone, Debug, PartialEq)]
pub enum Test {
    /// The value is null.
    IsNull,
    /// The value is in this set.
    In(Set),
    /// The value is between `min` and `max`, inclusive. The range is never empty.
    IntRange {
        /// The lower bound.
        min: i64,
        /// The upper bound.
        max: i64,
    },
    /// The value is between `min` and `max`, inclusive. A missing bound is infinite. The range is
    /// never empty.
    FloatRange {
        /// The lower bound.
        min: f64,
        /// The upper bound.
        max: f64,
    },
    /// The string is within these bounds, compared by bytes.
    TextRange {
        /// Where the range begins.
        min: Bound<String>,
        /// Where the range ends.
        max: Bound<String>,
    },
    /// The string begins with this prefix.
    Prefix(String),
    /// The string matches an `ilike` pattern, or one of `like` that is neither a whole string nor a
    /// prefix.
    Like(Like),
    /// The regular expression matches somewhere in the string.
    Matches(Regex),
    /// The array contains at least one member of this set.
    ContainsAny(Set),
    /// The array contains every member of this set.
    ContainsAll(Set),
}

/// Distinct constants of one type, ascending.
#[derive(Clone, Debug, PartialEq)]
pub enum Set {
    /// For a bool column.
    Bools(Vec<bool>),
    /// For an integer or timestamp column.
    Ints(Vec<i64>),
    /// For a float column.
    Floats(Vec<f64>),
    /// For a string column.
    Texts(Vec<String>),
}

impl Set {
    /// How many there are.
    pub fn len(&self) -> usize {
        match self {
            Self::Bools(values) => values.len(),
            Self::Ints(values) => values.len(),
            Self::Floats(values) => values.len(),
            Self::Texts(values) => values.len(),
        }
    }

    /// Whether there is none, so that the test is false for every value.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// A condition that is no test of a whole column.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Condition {
    Compare(Comparison, Operand, Operand),
    In(Operand, Constants),
    /// A string test on a value within JSON.
    Text(Operand, Test),
    IsNull(Operand),
    /// A test of a JSON array.
    ContainsAny(Operand, Constants),
    ContainsAll(Operand, Constants),
    /// An array has an item for which the plan is true.
    AnyItem(Operand, Box<Plan>),
}

/// Constants of several types. Each list is ascending and has no duplicates. Whole numbers are
/// stored among the ints.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Constants {
    pub(crate) bools: Vec<bool>,
    pub(crate) ints: Vec<i64>,
    pub(crate) floats: Vec<f64>,
    pub(crate) texts: Vec<String>,
    /// Whole arrays.
    pub(crate) lists: Vec<Vec<Exact>>,
}

/// The tree that is evaluated. `is_negated` selects rows where a test is false, but not where it is
/// unknown.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Plan {
    /// All rows or none.
    Constant(bool),
    And(Vec<Plan>),
    Or(Vec<Plan>),
    Leaf {
        leaf: Leaf,
        is_negated: bool,
    },
    Condition {
        condition: Condition,
        is_negated: bool,
    },
    /// A condition that an index of JSON can answer, by the filter's lookup of this number.
    Path {
        lookup: usize,
        condition: Condition,
        is_negated: bool,
    },
    /// A test of distances, which an index of places can answer. Without one, only the rows that
    /// pass `bounds` are tested.
    Near {
        circle: Box<Circle>,
        bounds: Box<Plan>,
    },
}

impl Plan {
    /// Builds an `and` or `or` of plans. Folds constants, flattens nested chains of the same kind,
    /// and merges ranges on one column.
    pub(crate) fn chain(plans: Vec<Self>, is_and: bool) -> Self {
        let mut kept: Vec<Self> = Vec::with_capacity(plans.len());
        for plan in plans {
            match plan {
                Self::Constant(value) if value == is_and => {}
                Self::Constant(value) => return Self::Constant(value),
                Self::And(inner) if is_and => {
                    inner.into_iter().for_each(|plan| meet(&mut kept, plan, true));
                }
                Self::Or(inner) if !is_and => {
                    inner.into_iter().for_each(|plan| meet(&mut kept, plan, false));
                }
                Self::And(_)
                | Self::Or(_)
                | Self::Leaf { .. }
                | Self::Condition { .. }
                | Self::Path { .. }
                | Self::Near { .. } => {
                    meet(&mut kept, plan, is_and);
                }
            }
        }
        match (kept.len(), is_and) {
            (0, _) => Self::Constant(is_and),
            (1, _) => kept.remove(0),
            (_, true) => Self::And(kept),
            (_, false) => Self::Or(kept),
        }
    }

    /// Rewrites a negated range as its complement, if it is unbounded at one end.
    fn complemented(mut self) -> Self {
        let Self::Leaf { leaf, is_negated } = &mut self else { return self };
        if !*is_negated {
            return self;
        }
        let complement = match &leaf.test {
            Test::IntRange { min: i64::MIN, max: i64::MAX } => return self,
            Test::IntRange { min: i64::MIN, max } => Test::ints(max + 1, i64::MAX),
            Test::IntRange { min, max: i64::MAX } => Test::ints(i64::MIN, min - 1),
            Test::FloatRange { min: f64::NEG_INFINITY, max } => {
                Test::floats(max.next_up(), f64::INFINITY)
            }
            Test::FloatRange { min, max: f64::INFINITY } => {
                Test::floats(f64::NEG_INFINITY, min.next_down())
            }
            Test::IntRange { .. }
            | Test::FloatRange { .. }
            | Test::IsNull
            | Test::In(_)
            | Test::TextRange { .. }
            | Test::Prefix(_)
            | Test::Like(_)
            | Test::Matches(_)
            | Test::ContainsAny(_)
            | Test::ContainsAll(_) => return self,
        };
        leaf.test = complement;
        *is_negated = false;
        self
    }

    /// Calls `found` for each leaf.
    pub(crate) fn leaves<'a>(&'a self, found: &mut dyn FnMut(&'a Leaf)) {
        match self {
            Self::Constant(_) | Self::Condition { .. } | Self::Path { .. } => {}
            Self::And(plans) | Self::Or(plans) => {
                plans.iter().for_each(|plan| plan.leaves(found));
            }
            Self::Leaf { leaf, .. } => found(leaf),
            Self::Near { bounds, .. } => bounds.leaves(found),
        }
    }
}

/// Adds a plan to a chain, or narrows an existing range. An `and` of two ranges is their overlap.
/// An `or` of two negated ranges is their negated overlap.
fn meet(kept: &mut Vec<Plan>, plan: Plan, is_and: bool) {
    let plan = if is_and { plan.complemented() } else { plan };
    if let Plan::Leaf { leaf, is_negated } = &plan
        && *is_negated != is_and
    {
        // Check only the last few: chains may be long, and related bounds are usually adjacent.
        for other in kept.iter_mut().rev().take(8) {
            if let Plan::Leaf { leaf: there, is_negated: there_negated } = other
                && there_negated == is_negated
                && there.column == leaf.column
                && let Some(both) = overlap(&there.test, &leaf.test)
            {
                there.test = both;
                return;
            }
        }
    }
    kept.push(plan);
}

/// The test that holds where both do, if both are ranges.
fn overlap(one: &Test, other: &Test) -> Option<Test> {
    if let (Test::IntRange { min: a, max: b }, Test::IntRange { min: c, max: d }) = (one, other) {
        return Some(Test::ints(*a.max(c), *b.min(d)));
    }
    if let (Test::FloatRange { min: a, max: b }, Test::FloatRange { min: c, max: d }) = (one, other)
    {
        return Some(Test::floats(a.max(*c), b.min(*d)));
    }
    if let (Test::TextRange { min: a, max: b }, Test::TextRange { min: c, max: d }) = (one, other) {
        let pick = |a: &Bound<String>, c: &Bound<String>| match (a, c) {
            (Bound::Unbounded, bound) | (bound, Bound::Unbounded) => Some(bound.clone()),
            (Bound::Included(_) | Bound::Excluded(_), Bound::Included(_) | Bound::Excluded(_)) => {
                None
            }
        };
        return Some(Test::TextRange { min: pick(a, c)?, max: pick(b, d)? });
    }
    None
}

impl Test {
    /// The integers of a range, which may be empty.
    pub(crate) fn ints(min: i64, max: i64) -> Self {
        if min > max { Self::In(Set::Ints(Vec::new())) } else { Self::IntRange { min, max } }
    }

    /// The floats of a range, which may be empty.
    pub(crate) fn floats(min: f64, max: f64) -> Self {
        if min > max { Self::In(Set::Floats(Vec::new())) } else { Self::FloatRange { min, max } }
    }
}

impl Plan {
    /// Puts cheap tests first, so that expensive ones see only the remaining rows.
    pub(crate) fn ordered(self) -> Self {
        let sort = |plans: Vec<Self>| {
            let mut plans: Vec<Self> = plans.into_iter().map(Self::ordered).collect();
            plans.sort_by_cached_key(Self::row_picos);
            plans
        };
        match self {
            Self::And(plans) => Self::And(sort(plans)),
            Self::Or(plans) => Self::Or(sort(plans)),
            Self::Near { circle, bounds } => {
                Self::Near { circle, bounds: Box::new(bounds.ordered()) }
            }
            plan @ (Self::Constant(_)
            | Self::Leaf { .. }
            | Self::Condition { .. }
            | Self::Path { .. }) => plan,
        }
    }

    /// Marks the conditions that `number` has a lookup for.
    pub(crate) fn with_lookups(
        self,
        number: &mut dyn FnMut(&Condition, bool) -> Option<usize>,
    ) -> Self {
        let mut all =
            |plans: Vec<Self>| plans.into_iter().map(|of| of.with_lookups(number)).collect();
        match self {
            Self::And(plans) => Self::And(all(plans)),
            Self::Or(plans) => Self::Or(all(plans)),
            Self::Near { circle, bounds } => {
                Self::Near { circle, bounds: Box::new(bounds.with_lookups(number)) }
            }
            Self::Condition { condition, is_negated } => match number(&condition, is_negated) {
                Some(lookup) => Self::Path { lookup, condition, is_negated },
                None => Self::Condition { condition, is_negated },
            },
            plan @ (Self::Constant(_) | Self::Leaf { .. } | Self::Path { .. }) => plan,
        }
    }

    /// Whether it asks for single values, which few rows usually have.
    pub(crate) fn is_narrow(&self) -> bool {
        match self {
            Self::Constant(value) => !value,
            Self::And(plans) => plans.iter().any(Self::is_narrow),
            Self::Or(plans) => plans.iter().all(Self::is_narrow),
            Self::Near { circle, .. } => !circle.is_negated,
            Self::Leaf { leaf, is_negated } => {
                let is_point = matches!(leaf.test, Test::IntRange { min, max } if min == max);
                let is_set =
                    matches!(leaf.test, Test::In(_) | Test::ContainsAny(_) | Test::ContainsAll(_));
                !is_negated && (is_point || is_set)
            }
            Self::Condition { condition, is_negated }
            | Self::Path { condition, is_negated, .. } => {
                let is_range = matches!(
                    condition,
                    Condition::Compare(Comparison::Less | Comparison::LessOrEqual, ..)
                        | Condition::IsNull(_)
                        | Condition::Text(..)
                );
                !is_negated && !is_range
            }
        }
    }

    /// Calls `found` for each column that is read.
    pub(crate) fn columns(&self, found: &mut dyn FnMut(ColumnRef)) {
        match self {
            Self::Constant(_) => {}
            Self::And(plans) | Self::Or(plans) => plans.iter().for_each(|plan| plan.columns(found)),
            Self::Leaf { leaf, .. } => found(leaf.column),
            Self::Condition { condition, .. } | Self::Path { condition, .. } => {
                condition.operands(&mut |operand| operand.columns(found));
                if let Condition::AnyItem(_, plan) = condition {
                    plan.columns(found);
                }
            }
            Self::Near { circle, .. } => circle.places.columns(found),
        }
    }
}

impl Condition {
    pub(crate) fn operands(&self, found: &mut dyn FnMut(&Operand)) {
        match self {
            Self::Compare(_, left, right) => {
                found(left);
                found(right);
            }
            Self::In(operand, _)
            | Self::Text(operand, _)
            | Self::IsNull(operand)
            | Self::ContainsAny(operand, _)
            | Self::ContainsAll(operand, _)
            | Self::AnyItem(operand, _) => found(operand),
        }
    }
}
