//! What rows are grouped by, and the order of the groups.

use std::cmp::Ordering;

use vicinal_filter::{TimeUnit, compare_numbers};
use vicinal_types::ScalarValue;

/// A column to group rows by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupColumn {
    /// The column's name, or a path into JSON. Rows with the same value, including null, form a group. An array column
    /// groups by item, so a row belongs to one group per distinct item.
    pub column: String,
    /// Groups timestamps into intervals of this unit. The key is the start of the interval.
    pub unit: Option<TimeUnit>,
}

impl GroupColumn {
    /// Groups by a column's unmodified values.
    pub fn new(column: impl Into<String>) -> Self {
        Self { column: column.into(), unit: None }
    }
}

/// Which groups come first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum GroupOrder {
    /// Groups with the most rows first. Ties are ordered by key.
    #[default]
    Count,
    /// Ascending by the first key, then by the next. Nulls come last.
    Key,
    /// Groups with the fewest rows first. Ties are ordered by key.
    ReversedCount,
    /// Descending by the keys. Nulls come last.
    ReversedKey,
}

impl GroupOrder {
    /// Compares two groups by their rows. Their keys decide what this leaves equal.
    pub(crate) fn of_rows(self, a: u64, b: u64) -> Ordering {
        match self {
            Self::Count => b.cmp(&a),
            Self::ReversedCount => a.cmp(&b),
            Self::Key | Self::ReversedKey => Ordering::Equal,
        }
    }

    /// Compares two keys of one column. Those of JSON ascend as bools, numbers, strings.
    pub(crate) fn of_keys(self, a: Option<&ScalarValue>, b: Option<&ScalarValue>) -> Ordering {
        use ScalarValue::{Array, Bool, Float, Int, Text};
        let (Some(a), Some(b)) = (a, b) else { return a.is_none().cmp(&b.is_none()) };
        let kind = |key: &ScalarValue| match key {
            Bool(_) => 0,
            Int(_) | Float(_) => 1,
            Text(_) | Array(_) => 2,
        };
        let ascending = match (a, b) {
            (Text(a), Text(b)) => a.cmp(b),
            (Int(a), Int(b)) => a.cmp(b),
            (Bool(a), Bool(b)) => a.cmp(b),
            (Float(a), Float(b)) => (a + 0.0).total_cmp(&(b + 0.0)),
            (Int(a), Float(b)) => compare_numbers(*a, *b),
            (Float(a), Int(b)) => compare_numbers(*b, *a).reverse(),
            _ => kind(a).cmp(&kind(b)),
        };
        if self == Self::ReversedKey { ascending.reverse() } else { ascending }
    }
}
