//! The nearest rows, and the nearest groups of rows, among those that were found.
//!
//! A row is any handle with an order: a candidate of a segment, or a hit in the answer of a node.

use crate::request::HitGroup;
use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::HashMap;
use vicinal_types::{Error, Result, ScalarValue};

/// The value that the rows of a group share.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum GroupKey<'a> {
    Null,
    Bool(bool),
    /// An integer, or a timestamp.
    Int(i64),
    /// The bits of a fraction in JSON.
    Float(u64),
    Text(Cow<'a, str>),
}

/// Rows by their group.
///
/// Invariant: each group has at least one row.
pub(crate) struct Groups<'a, R> {
    numbers: HashMap<GroupKey<'a>, usize>,
    groups: Vec<(GroupKey<'a>, Vec<R>)>,
    is_closed: bool,
}

/// Keeps the `count` nearest rows, in order.
pub(crate) fn keep_nearest<R>(rows: &mut Vec<R>, count: usize, order: impl Fn(&R, &R) -> Ordering) {
    rows.sort_unstable_by(order);
    rows.truncate(count);
}

impl<'a, R: Copy> Groups<'a, R> {
    pub(crate) fn new() -> Self {
        Self { numbers: HashMap::new(), groups: Vec::new(), is_closed: false }
    }

    /// Adds a row. Once the groups are closed, one of another group is dropped.
    pub(crate) fn add(&mut self, key: GroupKey<'a>, row: R) {
        match self.numbers.get(&key) {
            Some(&number) => self.groups[number].1.push(row),
            None if self.is_closed => {}
            None => {
                self.numbers.insert(key.clone(), self.groups.len());
                self.groups.push((key, vec![row]));
            }
        }
    }

    /// Drops rows that were added before. `place` is the same for the same row.
    pub(crate) fn drop_repeats<P: Ord>(&mut self, place: impl Fn(&R) -> P) {
        for (_, rows) in &mut self.groups {
            rows.sort_unstable_by_key(&place);
            rows.dedup_by_key(|row| place(row));
        }
    }

    /// Keeps the `size` nearest rows of each group, in order.
    pub(crate) fn trim(&mut self, size: usize, order: impl Fn(&R, &R) -> Ordering) {
        self.groups.iter_mut().for_each(|(_, rows)| keep_nearest(rows, size, &order));
    }

    /// Keeps the `count` nearest groups, in order, and accepts no new ones. They must be trimmed.
    pub(crate) fn close(&mut self, count: usize, order: impl Fn(&R, &R) -> Ordering) {
        self.is_closed = true;
        keep_nearest(&mut self.groups, count, |(_, a), (_, b)| order(&a[0], &b[0]));
        let keys = self.groups.iter().enumerate().map(|(number, (key, _))| (key.clone(), number));
        self.numbers = keys.collect();
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// The groups after the first `offset`, each with its rows.
    pub(crate) fn after(&self, offset: usize) -> &[(GroupKey<'a>, Vec<R>)] {
        &self.groups[offset.min(self.groups.len())..]
    }

    /// The same groups as an answer has them: all rows, group after group, and the groups.
    pub(crate) fn answer(&self, offset: usize) -> (Vec<R>, Vec<HitGroup>) {
        let groups = self.after(offset).iter();
        let rows = groups.clone().flat_map(|(_, rows)| rows).copied().collect();
        (rows, groups.map(|(key, rows)| HitGroup { key: key.value(), rows: rows.len() }).collect())
    }
}

impl<'a> GroupKey<'a> {
    pub(crate) fn of(value: Option<&'a ScalarValue>) -> Result<Self> {
        match value {
            None => Ok(Self::Null),
            Some(ScalarValue::Bool(value)) => Ok(Self::Bool(*value)),
            Some(ScalarValue::Int(value)) => Ok(Self::Int(*value)),
            Some(ScalarValue::Text(text)) => Ok(Self::Text(text.into())),
            Some(ScalarValue::Float(value)) => Ok(Self::Float(value.to_bits())),
            Some(other @ ScalarValue::Array(_)) => Err(Error::invalid(format!(
                "{other} is no key of a group; keys are bools, integers or strings"
            ))),
        }
    }

    /// Bytes of its text.
    pub(crate) fn text_bytes(&self) -> usize {
        match self {
            GroupKey::Null | GroupKey::Bool(_) | GroupKey::Int(_) | GroupKey::Float(_) => 0,
            GroupKey::Text(text) => text.len(),
        }
    }

    /// The value; none for null.
    pub(crate) fn value(&self) -> Option<ScalarValue> {
        match self {
            GroupKey::Null => None,
            GroupKey::Bool(value) => Some(ScalarValue::Bool(*value)),
            GroupKey::Int(value) => Some(ScalarValue::Int(*value)),
            GroupKey::Float(bits) => Some(ScalarValue::Float(f64::from_bits(*bits))),
            GroupKey::Text(text) => Some(ScalarValue::Text(text.to_string())),
        }
    }
}
