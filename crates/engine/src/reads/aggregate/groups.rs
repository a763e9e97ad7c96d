//! Maps the values of the grouping columns to group numbers.
//!
//! Each column numbers its values. With two columns, a group is a pair of such numbers. With more,
//! it is a pair of the group of the preceding columns and a number from the last column.

use super::keys::KeyColumn;
use super::members::Numbered;
use super::steps::fitting;
use crate::request::groups::{GroupColumn, GroupOrder};
use std::cmp::Ordering;
use std::collections::HashMap;
use vicinal_segment::{GroupTexts, Rows};
use vicinal_types::{Cancel, Error, Result, ScalarValue, Schema, limits};

/// About the memory of a pair, in its list and in a map that is half full.
const PAIR_BYTES: usize = 40;

/// The groups found so far, numbered as they were met.
pub(super) struct Groups<'a> {
    columns: Vec<KeyColumn<'a>>,
    /// For each column but the first: its groups.
    joined: Vec<Joined>,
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
        let columns = by.iter().map(|key| KeyColumn::new(schema, key)).collect::<Result<_>>()?;
        let joined = by.iter().skip(1).map(|_| Joined::default()).collect();
        Ok(Self { columns, joined })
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

    /// About all their memory.
    pub(super) fn memory_bytes(&self) -> usize {
        let pair_count: usize = self.joined.iter().map(|joined| joined.pairs.len()).sum();
        PAIR_BYTES * pair_count + self.columns.iter().map(KeyColumn::memory_bytes).sum::<usize>()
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

    /// The place of each group in the order of the keys. Nulls come last.
    ///
    /// Thousands of groups may share a long string, so only the values of each column are compared.
    pub(super) fn ranks(&self, by: GroupOrder, cancel: &Cancel) -> Result<Vec<u32>> {
        let of_column = |column: &KeyColumn<'_>| {
            ranks(column.len(), cancel, |a, b| by.of_keys(column.value(a), column.value(b)))
        };
        let Some((first, others)) = self.columns.split_first() else { return Ok(vec![0]) };
        let mut of_groups = of_column(first)?;
        for (column, joined) in others.iter().zip(&self.joined) {
            let of_values = of_column(column)?;
            let key = |group: u32| {
                let (before, number) = joined.pairs[group as usize];
                (of_groups[before as usize], of_values[number as usize])
            };
            of_groups = ranks(joined.pairs.len(), cancel, |a, b| key(a).cmp(&key(b)))?;
        }
        Ok(of_groups)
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

    /// How many of the first rows of a batch can be numbered at once.
    pub(super) fn fitting(&self, rows: &Rows, batch: &[u32]) -> usize {
        self.columns
            .iter()
            .fold(batch.len(), |count, key| fitting(key.column(), rows, &batch[..count]))
    }

    /// Numbers the values of a batch in each column. `held` counts the strings of new values.
    ///
    /// # Errors
    /// `Invalid` if the values exceed the count or byte limit.
    pub(super) fn number(
        &mut self,
        rows: &Rows,
        batch: &[u32],
        held: &GroupTexts,
        cancel: &Cancel,
    ) -> Result<Vec<Numbered>> {
        Numbered::all(&mut self.columns, rows, batch, held, cancel)
    }

    /// Replaces groups of the columns before `column` with those that also have its `numbers`.
    ///
    /// # Errors
    /// `Invalid` if the groups exceed their limit.
    pub(super) fn join(
        &mut self,
        column: usize,
        groups: &mut [u32],
        numbers: &[u32],
    ) -> Result<()> {
        match column.checked_sub(1) {
            None => groups.copy_from_slice(numbers),
            Some(at) => self.joined[at].join(groups, numbers, self.columns[column].name())?,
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

/// The place of each number below `count` in an order.
fn ranks(
    count: usize,
    cancel: &Cancel,
    compare: impl Fn(u32, u32) -> Ordering,
) -> Result<Vec<u32>> {
    cancel.check()?;
    let mut sorted: Vec<u32> = (0..).take(count).collect();
    sorted.sort_unstable_by(|a, b| compare(*a, *b));
    let mut ranks = vec![0; count];
    for (rank, number) in (0..).zip(sorted) {
        ranks[number as usize] = rank;
    }
    Ok(ranks)
}
