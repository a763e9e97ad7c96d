//! Assigns a number to each distinct value of a column.

use super::GroupColumn;
use super::tally::{ints, texts};
use crate::paging::scalar_column::{Scalar, check_key};
use arrow_array::cast::AsArray as _;
use arrow_array::{Array as _, ArrayRef};
use std::cmp::Ordering;
use std::collections::HashMap;
use std::ops::Range;
use vicinal_filter::TimeUnit;
use vicinal_segment::{GroupTexts, Rows};
use vicinal_types::{ArrayItem, Error, Result, ScalarType, ScalarValue, Schema, limits};

/// The distinct values found so far in a column, numbered in order of appearance.
pub(super) struct KeyColumn<'a> {
    by: Scalar<'a>,
    unit: Option<TimeUnit>,
    /// Bools, integers and timestamps.
    of_ints: HashMap<i64, u32>,
    of_texts: HashMap<String, u32>,
    of_null: Option<u32>,
    keys: Vec<Option<ScalarValue>>,
    bytes: usize,
    /// Values of a batch.
    values: Vec<Option<i64>>,
}

impl<'a> KeyColumn<'a> {
    /// # Errors
    /// `Invalid` if the column's values cannot be group keys.
    pub(super) fn new(schema: &'a Schema, key: &GroupColumn) -> Result<Self> {
        let (by, unit) = (Scalar::named(schema, &key.column)?, key.unit);
        // A row with an array belongs to the group of each item.
        let item = by.scalar.item().map_or(by.scalar, ArrayItem::scalar);
        check_key(Scalar { scalar: item, ..by }, unit)?;
        Ok(Self {
            by,
            unit,
            of_ints: HashMap::new(),
            of_texts: HashMap::new(),
            of_null: None,
            keys: Vec::new(),
            bytes: 0,
            values: Vec::new(),
        })
    }

    /// The column's name.
    pub(super) fn name(&self) -> &'a str {
        &self.by.column.name
    }

    /// How many different values there are.
    pub(super) fn len(&self) -> usize {
        self.keys.len()
    }

    /// Bytes held by string values.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The value with this number. `None` means null.
    pub(super) fn value(&self, number: u32) -> Option<&ScalarValue> {
        self.keys[number as usize].as_ref()
    }

    /// Writes the value numbers of each row of a batch to `out`. If rows can have several values or
    /// none, returns the batch position that each number belongs to. `held` counts the strings of
    /// new values.
    ///
    /// # Errors
    /// `Invalid` if the values exceed the count or byte limit.
    pub(super) fn assign(
        &mut self,
        rows: &Rows,
        batch: &[u32],
        held: &GroupTexts,
        out: &mut Vec<u32>,
    ) -> Result<Option<Vec<u32>>> {
        out.clear();
        let (array, places) = self.by.values(rows, batch);
        match self.by.scalar.item() {
            None => {
                self.number(self.by.scalar, &array, &places, held, out)?;
                Ok(None)
            }
            Some(item) => self.number_items(item.scalar(), &array, &places, held, out).map(Some),
        }
    }

    /// Appends the numbers of each array's distinct items, or the number of null for a null array.
    /// Returns the batch position that each number belongs to.
    fn number_items(
        &mut self,
        item: ScalarType,
        array: &ArrayRef,
        places: &[u32],
        held: &GroupTexts,
        out: &mut Vec<u32>,
    ) -> Result<Vec<u32>> {
        let lists = array.as_list::<i32>();
        let ends = lists.value_offsets();
        let range = |place: usize| -> Range<u32> {
            if lists.is_null(place) {
                return 0..0;
            }
            let end = |at: usize| u32::try_from(ends[at]).expect("offsets are not negative");
            end(place)..end(place + 1)
        };
        let items: Vec<_> = places.iter().flat_map(|place| range(*place as usize)).collect();
        let mut numbers = Vec::with_capacity(items.len());
        self.number(item, lists.values(), &items, held, &mut numbers)?;
        let (mut left, mut members) = (&mut numbers[..], Vec::with_capacity(places.len()));
        for (row, &place) in (0..).zip(places) {
            if lists.is_null(place as usize) {
                members.push(row);
                out.push(self.null()?);
                continue;
            }
            let (own, rest) = left.split_at_mut(range(place as usize).len());
            left = rest;
            own.sort_unstable();
            for run in own.chunk_by(|a, b| a == b) {
                members.push(row);
                out.push(run[0]);
            }
        }
        Ok(members)
    }

    /// Appends the numbers of the values at some places of an array.
    fn number(
        &mut self,
        scalar: ScalarType,
        array: &ArrayRef,
        places: &[u32],
        held: &GroupTexts,
        out: &mut Vec<u32>,
    ) -> Result<()> {
        if scalar == ScalarType::String {
            for text in texts(array, places) {
                let group = match text {
                    None => self.null()?,
                    Some(text) => self.text(text, held)?,
                };
                out.push(group);
            }
            return Ok(());
        }
        let mut values = std::mem::take(&mut self.values);
        ints(scalar, array, places, &mut values);
        debug_assert_eq!(values.len(), places.len(), "{}", array.data_type());
        for value in &values {
            let value = match (value, self.unit) {
                (Some(value), Some(unit)) => unit.truncate(*value),
                (value, _) => *value,
            };
            let group = match value {
                None => self.null()?,
                Some(value) => self.int(value, scalar)?,
            };
            out.push(group);
        }
        self.values = values;
        Ok(())
    }

    fn null(&mut self) -> Result<u32> {
        match self.of_null {
            Some(group) => Ok(group),
            None => {
                let group = self.add(None)?;
                self.of_null = Some(group);
                Ok(group)
            }
        }
    }

    fn int(&mut self, value: i64, scalar: ScalarType) -> Result<u32> {
        if let Some(&group) = self.of_ints.get(&value) {
            return Ok(group);
        }
        let is_bool = scalar == ScalarType::Bool;
        let key = if is_bool { ScalarValue::Bool(value != 0) } else { ScalarValue::Int(value) };
        let group = self.add(Some(key))?;
        self.of_ints.insert(value, group);
        Ok(group)
    }

    fn text(&mut self, text: &str, held: &GroupTexts) -> Result<u32> {
        if let Some(&group) = self.of_texts.get(text) {
            return Ok(group);
        }
        // The string is stored twice: as the key and in the lookup map.
        held.hold(2 * text.len())?;
        self.bytes += 2 * text.len();
        let group = self.add(Some(ScalarValue::Text(text.to_owned())))?;
        self.of_texts.insert(text.to_owned(), group);
        Ok(group)
    }

    fn add(&mut self, key: Option<ScalarValue>) -> Result<u32> {
        let (count, max) = (self.keys.len(), limits::GROUPS_MAX);
        if count == max {
            let name = self.name();
            return Err(Error::invalid(format!(
                "column `{name}` makes more groups than the limit of {max}; filter, or group by a column with fewer values"
            )));
        }
        self.keys.push(key);
        u32::try_from(count).map_err(|_| Error::internal("group numbers have 32 bits"))
    }
}

/// Compares two keys of one column. Nulls come last.
pub(super) fn compare(a: Option<&ScalarValue>, b: Option<&ScalarValue>) -> Ordering {
    match (a, b) {
        (None, None) => Ordering::Equal,
        (None, Some(_)) => Ordering::Greater,
        (Some(_), None) => Ordering::Less,
        (Some(ScalarValue::Bool(a)), Some(ScalarValue::Bool(b))) => a.cmp(b),
        (Some(ScalarValue::Int(a)), Some(ScalarValue::Int(b))) => a.cmp(b),
        (Some(ScalarValue::Text(a)), Some(ScalarValue::Text(b))) => a.cmp(b),
        (Some(a), Some(b)) => unreachable!("{a} and {b} are no keys of one column"),
    }
}
