//! From the values of some columns to the numbers of groups.
//!
//! Each column numbers its values; a group of two columns is a pair of such numbers, and one
//! of more columns a group of the columns before and a number of the last.

use super::GroupColumn;
use super::keys::{self, KeyColumn};
use std::cmp::Ordering;
use std::collections::HashMap;
use vicinal_segment::{GroupTexts, Rows};
use vicinal_types::{Error, Result, ScalarValue, Schema, limits};

/// The groups found so far, numbered as they were met.
pub(super) struct Groups<'a> {
    columns: Vec<KeyColumn<'a>>,
    /// For each column but the first: its groups.
    joined: Vec<Joined>,
    /// Numbers of a batch.
    numbers: Vec<u32>,
}

/// Groups of some columns.
#[derive(Default)]
struct Joined {
    /// By the group of the columns before and the number in the last.
    of_pairs: HashMap<(u32, u32), u32>,
    pairs: Vec<(u32, u32)>,
}

impl<'a> Groups<'a> {
    /// # Errors
    /// `Invalid` for too many columns, or one whose values are no keys.
    pub(super) fn new(schema: &'a Schema, by: &[GroupColumn]) -> Result<Self> {
        let (count, max) = (by.len(), limits::GROUP_COLUMNS_MAX);
        if count > max {
            return Err(Error::invalid(format!(
                "{count} columns to group by are more than the limit of {max}"
            )));
        }
        let columns = by.iter().map(|key| KeyColumn::new(schema, key)).collect::<Result<_>>()?;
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

    /// Bytes of the texts of their keys.
    pub(super) fn bytes(&self) -> usize {
        self.columns.iter().map(KeyColumn::bytes).sum()
    }

    /// What the rows of a group have in common, column by column.
    pub(super) fn keys(&self, group: usize) -> Vec<Option<ScalarValue>> {
        let numbers = self.numbers_of(group);
        let value = |(column, number): (&KeyColumn<'_>, u32)| column.value(number).cloned();
        self.columns.iter().zip(numbers).map(value).collect()
    }

    /// Bytes of the texts among them.
    pub(super) fn text_bytes(&self, group: usize) -> usize {
        let numbers = self.numbers_of(group);
        let bytes = |(column, number): (&KeyColumn<'_>, u32)| match column.value(number) {
            Some(ScalarValue::Text(text)) => text.len(),
            Some(_) | None => 0,
        };
        self.columns.iter().zip(numbers).map(bytes).sum()
    }

    /// The order of two groups: that of their first keys that differ, null last.
    pub(super) fn compare(&self, a: usize, b: usize) -> Ordering {
        let (of_a, of_b) = (self.numbers_of(a), self.numbers_of(b));
        let orders = self.columns.iter().zip(of_a.into_iter().zip(of_b));
        let order = |(column, (a, b)): (&KeyColumn<'_>, (u32, u32))| {
            keys::compare(column.value(a), column.value(b))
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

    /// The group of each row of a batch; a row of several groups takes as many places in
    /// the batch from then on, one of none takes none; `held` counts the texts of those
    /// that are new.
    ///
    /// # Errors
    /// `Invalid` if there are too many groups, or bytes of them.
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
    /// Puts the group of its columns in the place of that of the columns before.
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
