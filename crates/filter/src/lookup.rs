//! Conditions on JSON, put as questions about [terms](crate::terms).

use crate::json::{Path, Step};
use crate::number::{self, Comparison, Side};
use crate::plan::operand::{ColumnRef, Operand};
use crate::plan::{Condition, Constants, Set, Test};
use crate::terms::{
    self, ARRAY, BOOL, ITEMS, ITEMS_MAX, Json, LONG_TEXT, NUMBER, OBJECT, POSITIONS, TEXT, UNLISTED,
};
use crate::value::Value;
use std::ops::Range;
use std::sync::Arc;
use vicinal_types::Bitmap;

/// A condition on the value at one path of a JSON column. An index of the column can answer it.
#[derive(Clone, Debug, PartialEq)]
pub struct Lookup {
    /// The column.
    pub column: ColumnRef,
    /// The condition is true for the rows that have a term of each of these. There is at least one.
    pub found: Vec<Terms>,
    /// It is false for the other rows that have one of these terms. `None` stands for all rows.
    pub known: Option<Terms>,
    /// Rows with any of these terms are exceptions: only their documents can tell.
    pub unsure: Vec<Terms>,
    /// Whether the rows are wanted for which it is false.
    pub is_negated: bool,
    path: Names,
}

/// An index's answer to a [`Lookup`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Looked {
    /// The wanted rows among the sure ones.
    pub rows: Bitmap,
    /// The rows whose documents must be read, if there are any.
    pub unsure: Option<Bitmap>,
}

/// Some of the terms at one place.
#[derive(Clone, Debug, PartialEq)]
pub struct Terms {
    /// The names that lead to the place.
    pub path: Names,
    /// Ascending and disjoint.
    pub ranges: Vec<Span>,
    /// What a term in the ranges must pass besides.
    pub test: Option<TermTest>,
}

/// A test that each term must take by itself.
#[derive(Clone, Debug, PartialEq)]
pub enum TermTest {
    /// Of a string.
    Text(Test),
    /// The length of a string or an array is between these, inclusive.
    Length(i64, i64),
}

type Names = Arc<[Vec<u8>]>;
type Span = Range<Vec<u8>>;

impl TermTest {
    /// Whether a term passes.
    pub fn passes(&self, term: &[u8]) -> bool {
        let len = match (self, term) {
            (Self::Text(test), [TEXT, text @ ..]) => return test.passes_text(text),
            // Each character has one byte that does not begin with the bits 10.
            (Self::Length(..), [TEXT, text @ ..]) => {
                text.iter().map(|byte| i64::from(byte >> 6 != 2)).sum()
            }
            (Self::Length(..), [ARRAY, a, b, c, d]) => u32::from_le_bytes([*d, *c, *b, *a]).into(),
            _ => return false,
        };
        matches!(self, Self::Length(min, max) if (*min..=*max).contains(&len))
    }
}

impl Lookup {
    /// The lookup for a condition, if it tests one value within JSON against constants.
    pub(crate) fn of(condition: &Condition, is_negated: bool) -> Option<Self> {
        let at = |operand: &Operand| Self::at(operand, is_negated);
        let mut lookup = match condition {
            Condition::Compare(comparison, operand, Operand::Constant(value)) => {
                Self::compared(operand, (*comparison, Side::Right, value), is_negated)?
            }
            Condition::Compare(comparison, Operand::Constant(value), operand) => {
                Self::compared(operand, (*comparison, Side::Left, value), is_negated)?
            }
            Condition::Compare(..) | Condition::AnyItem(..) => return None,
            // An index has no terms for whole arrays.
            Condition::In(_, constants)
            | Condition::ContainsAny(_, constants)
            | Condition::ContainsAll(_, constants)
                if !constants.lists.is_empty() =>
            {
                return None;
            }
            Condition::In(operand, constants) => at(operand)?.among(&values(constants)),
            Condition::Text(operand, test) => at(operand)?.text(test),
            Condition::IsNull(Operand::Length(operand)) => at(operand)?.lacking(TEXT, ARRAY),
            Condition::IsNull(operand) => at(operand)?.lacking(BOOL, OBJECT),
            Condition::ContainsAny(operand, constants) => {
                at(operand)?.containing([&values(constants)[..]].into_iter())
            }
            Condition::ContainsAll(operand, constants) => {
                at(operand)?.containing(values(constants).chunks(1))
            }
        };
        lookup.unsure.retain(|terms| !terms.ranges.is_empty());
        Some(lookup)
    }

    /// The path as filters write it.
    pub fn path_text(&self) -> String {
        terms::path_text(self.path.iter().map(Vec::as_slice))
    }

    /// A lookup that finds nothing yet.
    fn at(operand: &Operand, is_negated: bool) -> Option<Self> {
        let Operand::Json(column, Path { steps }) = operand else { return None };
        let mut unsure = vec![Terms::new(&Names::default(), vec![only(UNLISTED.to_vec())])];
        let mut names = Vec::with_capacity(steps.len());
        for step in steps {
            let mut name = Vec::new();
            match step {
                Step::Key(key) => terms::write_key(key, &mut name),
                Step::Index(position) => {
                    if *position >= POSITIONS && unsure.len() == 1 {
                        unsure.push(Terms::new(&names.clone().into(), longer_than(*position)));
                    }
                    terms::write_position(*position, &mut name);
                }
            }
            names.push(name);
        }
        let (column, path) = (*column, names.into());
        Some(Self { column, found: Vec::new(), known: None, unsure, is_negated, path })
    }

    fn compared(
        operand: &Operand,
        (comparison, side, value): (Comparison, Side, &Value),
        is_negated: bool,
    ) -> Option<Self> {
        let value = match value {
            Value::Bool(value) => Json::Bool(*value),
            Value::Int(value) => Json::Int(*value),
            Value::Float(value) => Json::Float(*value),
            Value::Text(text) => Json::Text(text),
            Value::Timestamp(_) | Value::Interval(_) | Value::List(_) => return None,
        };
        if let Operand::Length(operand) = operand {
            let (min, max) = match value {
                Json::Int(value) => number::ints_to_int(comparison, side, value),
                Json::Float(value) => number::ints_to_float(comparison, side, value),
                Json::Bool(_) | Json::Text(_) | Json::Array(_) | Json::Object => return None,
            };
            let lookup = Self::at(operand, is_negated)?.knowing(TEXT, ARRAY).without_long_texts();
            return Some(lookup.finding(classes(TEXT, ARRAY), Some(TermTest::Length(min, max))));
        }
        let lookup = Self::at(operand, is_negated)?;
        let (class, term) = (class_of(value), ordering_term(value));
        let (all, Range { start: from, end: after }) = (classes(class, class), only(term));
        let found = match (comparison, side) {
            (Comparison::Equal, _) => return Some(lookup.among(&[value])),
            (Comparison::Less, Side::Right) => all.start..from,
            (Comparison::LessOrEqual, Side::Right) => all.start..after,
            (Comparison::Less, Side::Left) => after..all.end,
            (Comparison::LessOrEqual, Side::Left) => from..all.end,
        };
        let lookup = if class == TEXT { lookup.without_long_texts() } else { lookup };
        Some(lookup.knowing(class, class).finding(found, None))
    }

    /// Equal to one of some values. Beside a value of another type, only that is known.
    fn among(mut self, values: &[Json<'_>]) -> Self {
        let (found, long) = Terms::of_values(&self.path, values);
        let class = values.first().copied().map(class_of);
        self = match class {
            None => self.knowing(BOOL, OBJECT),
            _ if values.iter().any(|value| Some(class_of(*value)) != class) => {
                Self { known: Some(found.clone()), ..self }
            }
            Some(TEXT) => self.knowing(TEXT, LONG_TEXT),
            Some(class) => self.knowing(class, class),
        };
        self.found.push(found);
        self.unsure.push(long);
        self
    }

    fn text(self, test: &Test) -> Self {
        let (prefix, rest) = match test {
            Test::In(Set::Texts(texts)) if !texts.is_empty() => {
                return self.among(&Vec::from_iter(texts.iter().map(|text| Json::Text(text))));
            }
            Test::Prefix(prefix) => (prefix.as_str(), None),
            Test::Like(like) => (like.prefix(), Some(test)),
            Test::IsNull
            | Test::In(_)
            | Test::IntRange { .. }
            | Test::FloatRange { .. }
            | Test::TextRange { .. }
            | Test::Matches(_)
            | Test::ContainsAny(_)
            | Test::ContainsAll(_) => ("", Some(test)),
        };
        let start = ordering_term(Json::Text(prefix));
        // No byte of UTF-8 is that high.
        let end = [&start[..], &[u8::MAX]].concat();
        let lookup = self.knowing(TEXT, TEXT).without_long_texts();
        lookup.finding(start..end, rest.cloned().map(TermTest::Text))
    }

    /// True for every row without a value of these classes.
    fn lacking(self, first: u8, last: u8) -> Self {
        Self { is_negated: !self.is_negated, ..self }.finding(classes(first, last), None)
    }

    /// An array with an item of each of some lists.
    fn containing<'a>(mut self, lists: impl Iterator<Item = &'a [Json<'a>]>) -> Self {
        let items: Names = self.path.iter().cloned().chain([ITEMS.to_vec()]).collect();
        self.unsure.push(Terms::new(&self.path, longer_than(ITEMS_MAX)));
        for values in lists {
            let (found, long) = Terms::of_values(&items, values);
            self.found.push(found);
            self.unsure.push(long);
        }
        let lookup = self.knowing(ARRAY, ARRAY);
        if lookup.found.is_empty() { lookup.finding(classes(ARRAY, ARRAY), None) } else { lookup }
    }

    fn finding(mut self, span: Span, test: Option<TermTest>) -> Self {
        self.found.push(Terms { test, ..Terms::new(&self.path, vec![span]) });
        self
    }

    fn knowing(self, first: u8, last: u8) -> Self {
        Self { known: Some(Terms::new(&self.path, vec![classes(first, last)])), ..self }
    }

    /// Leaves long strings to their documents.
    fn without_long_texts(mut self) -> Self {
        self.unsure.push(Terms::new(&self.path, vec![classes(LONG_TEXT, LONG_TEXT)]));
        self
    }
}

impl Terms {
    fn new(path: &Names, ranges: Vec<Span>) -> Self {
        Self { path: Arc::clone(path), ranges, test: None }
    }

    /// The terms of some values, and those among them that are only hashes.
    fn of_values(path: &Names, values: &[Json<'_>]) -> (Self, Self) {
        let mut terms: Vec<_> = values.iter().map(|value| value.term()).collect();
        terms.sort_unstable();
        terms.dedup();
        let long = terms.iter().filter(|term| term[0] == LONG_TEXT).cloned().map(only).collect();
        (Self::new(path, terms.into_iter().map(only).collect()), Self::new(path, long))
    }
}

fn values(constants: &Constants) -> Vec<Json<'_>> {
    let bools = constants.bools.iter().copied().map(Json::Bool);
    let ints = constants.ints.iter().copied().map(Json::Int);
    let floats = constants.floats.iter().copied().map(Json::Float);
    let texts = constants.texts.iter().map(|text| Json::Text(text));
    bools.chain(ints).chain(floats).chain(texts).collect()
}

/// Strings of any length count as one class.
fn class_of(value: Json<'_>) -> u8 {
    match value {
        Json::Bool(_) => BOOL,
        Json::Int(_) | Json::Float(_) => NUMBER,
        Json::Text(_) => TEXT,
        Json::Array(_) => ARRAY,
        Json::Object => OBJECT,
    }
}

/// Where a value stands among the terms. A long string stands among the short ones.
fn ordering_term(value: Json<'_>) -> Vec<u8> {
    if let Json::Text(text) = value { [&[TEXT], text.as_bytes()].concat() } else { value.term() }
}

fn only(term: Vec<u8>) -> Span {
    let after = [&term[..], &[0]].concat();
    term..after
}

fn classes(first: u8, last: u8) -> Span {
    vec![first]..vec![last + 1]
}

/// The arrays with more than `len` items.
fn longer_than(len: usize) -> Vec<Span> {
    vec![only(Json::Array(len).term()).end..classes(ARRAY, ARRAY).end]
}
