//! Maps the values of the grouping columns to group numbers.
//!
//! Each column numbers its values. With two columns, a group is a pair of such numbers. With more,
//! it is a pair of the group of the preceding columns and a number from the last column.

use super::keys::KeyColumn;
use crate::request::groups::{GroupColumn, GroupOrder};
use std::cmp::Ordering;
use std::collections::HashMap;
use vicinal_segment::{GroupTexts, Rows};
use vicinal_types::{Error, Result, ScalarValue, Schema, limits};

/// The groups found so far, numbered as they were met.
pub(super) struct Groups<'a> {
    columns: Vec<KeyColumn<'a>>,
    /// For each column but the first: its groups.
    joined: Vec<Joined>,
    /// The value numbers of the current batch.
    numbers: Vec<u32>,
}

/// Groups of some columns.
#[derive(Default)]
struct Joined {
    /// Group numbers, keyed by the group of the preceding columns and the value number in the last.
    of_pairs: HashMap<(u32, u32), u32>,
    pairs: Vec<(u32, u32)>,
}

impl<'a> Groups<'a> {
    /// # Errors
    /// `Invalid` if there are too many columns, or a column's values cannot be group keys.
    pub(super) fn new(schema: &'a Schema, by: &[GroupColumn]) -> Result<Self> {
        let (count, max) = (by.len(), limits::GROUP_COLUMNS_MAX);
        if count > max {
            return Err(Error::invalid(format!(
                "{count} columns to group by are more than the limit of {max}"
            )));
        }
        let columns =
            by.iter().map(|key| KeyColumn::new(schema, key, &[])).collect::<Result<_>>()?;
        let joined = by.iter().skip(1).map(|_| Joined::default()).collect();
        Ok(Self { columns, joined, numbers: Vec::new() })
    }

    /// How many groups there are.
    pub(super) fn len(&self) -> usize {
        match (self.joined.last(), self.columns.last()) {
            (Some(joined), _) => joined.pairs.len(),
            (None, Some(column)) => column.len(),
            (None, None) => 1,
        }
    }

    /// How many columns make a group's key.
    pub(super) fn column_count(&self) -> usize {
        self.columns.len()
    }

    /// Bytes of the string keys of all groups.
    pub(super) fn bytes(&self) -> usize {
        self.columns.iter().map(KeyColumn::bytes).sum()
    }

    /// The keys of a group, one per column.
    pub(super) fn keys(&self, group: usize) -> Vec<Option<ScalarValue>> {
        let numbers = self.numbers_of(group);
        let value = |(column, number): (&KeyColumn<'_>, u32)| column.value(number).cloned();
        self.columns.iter().zip(numbers).map(value).collect()
    }

    /// Bytes of the string keys of one group.
    pub(super) fn text_bytes(&self, group: usize) -> usize {
        let numbers = self.numbers_of(group);
        let bytes = |(column, number): (&KeyColumn<'_>, u32)| match column.value(number) {
            Some(ScalarValue::Text(text)) => text.len(),
            Some(_) | None => 0,
        };
        self.columns.iter().zip(numbers).map(bytes).sum()
    }

    /// Compares two groups by the first key that differs. Nulls come last.
    pub(super) fn compare(&self, by: GroupOrder, a: usize, b: usize) -> Ordering {
        let (of_a, of_b) = (self.numbers_of(a), self.numbers_of(b));
        let orders = self.columns.iter().zip(of_a.into_iter().zip(of_b));
        let order = |(column, (a, b)): (&KeyColumn<'_>, (u32, u32))| {
            by.of_keys(column.value(a), column.value(b))
        };
        orders.map(order).find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
    }

    /// The numbers of a group's values; those beyond the last column are 0.
    fn numbers_of(&self, group: usize) -> [u32; limits::GROUP_COLUMNS_MAX] {
        let mut numbers = [0; limits::GROUP_COLUMNS_MAX];
        let mut group = u32::try_from(group).expect("group numbers have 32 bits");
        for (at, joined) in self.joined.iter().enumerate().rev() {
            (group, numbers[at + 1]) = joined.pairs[group as usize];
        }
        numbers[0] = group;
        numbers
    }

    /// Finds the group of each row in a batch. Afterwards a row appears in the batch once for each
    /// of its groups, or not at all if it has none. `held` counts the strings of new groups.
    ///
    /// # Errors
    /// `Invalid` if the groups exceed the count or byte limit.
    pub(super) fn assign(
        &mut self,
        rows: &Rows,
        batch: &mut Vec<u32>,
        held: &GroupTexts,
        out: &mut Vec<u32>,
    ) -> Result<()> {
        out.clear();
        out.resize(batch.len(), 0);
        for (at, column) in self.columns.iter_mut().enumerate() {
            if let Some(members) = column.assign(rows, batch, held, &mut self.numbers)? {
                let of_members = |of: &[u32]| members.iter().map(|row| of[*row as usize]).collect();
                (*batch, *out) = (of_members(batch), of_members(out));
            }
            match at.checked_sub(1) {
                None => std::mem::swap(out, &mut self.numbers),
                Some(at) => self.joined[at].join(out, &self.numbers, column.name())?,
            }
        }
        Ok(())
    }
}

impl Joined {
    /// Replaces each group of the preceding columns with the group that includes this column.
    fn join(&mut self, groups: &mut [u32], numbers: &[u32], column: &str) -> Result<()> {
        for (group, &number) in groups.iter_mut().zip(numbers) {
            let pair = (*group, number);
            if let Some(&known) = self.of_pairs.get(&pair) {
                *group = known;
                continue;
            }
            let (count, max) = (self.pairs.len(), limits::GROUPS_MAX);
            if count == max {
                return Err(Error::invalid(format!(
                    "with column `{column}` there are more groups than the limit of {max}; filter, or group by fewer columns"
                )));
            }
            *group = u32::try_from(count).expect("group numbers have 32 bits");
            self.of_pairs.insert(pair, *group);
            self.pairs.push(pair);
        }
        Ok(())
    }
}
