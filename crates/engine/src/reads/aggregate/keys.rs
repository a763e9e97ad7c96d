//! Assigns a number to each distinct value of a column.

use super::BATCH_ROWS;
use super::steps::fitting;
use super::tally::{floats, ints, texts};
use crate::paging::scalar_column::{Scalar, check_key};
use crate::request::groups::{GroupColumn, GroupOrder};
use arrow_array::cast::AsArray as _;
use arrow_array::{Array as _, ArrayRef};
use std::collections::HashMap;
use std::ops::Range;
use vicinal_filter::{JsonKey, JsonPath, TimeUnit};
use vicinal_segment::{GroupTexts, Labels, Rows, SearchMemory};
use vicinal_types::{ArrayItem, Cancel, Error, Result, ScalarType, ScalarValue, Schema, limits};

/// About the memory of a value without its text, in the list and in a map that is half full.
const VALUE_BYTES: usize = 96;

/// So many labels get their final numbers between two looks at the deadline, in about a millisecond.
const RENUMBERED_LABELS: usize = 1 << 20;

/// A float of a column as a person writes it: 4.3, and not the 4.30000019 that 32 bits make of that.
#[expect(clippy::cast_possible_truncation, reason = "the column has no more bits")]
pub(crate) fn as_written(value: f64, scalar: ScalarType) -> f64 {
    let shortest = (scalar == ScalarType::Float32).then(|| (value as f32).to_string().parse().ok());
    shortest.flatten().unwrap_or(value) + 0.0
}

/// The distinct values found so far in a column, numbered in order of appearance.
pub(crate) struct KeyColumn<'a> {
    by: Scalar<'a>,
    path: Option<JsonPath>,
    unit: Option<TimeUnit>,
    /// With these, a number stands for its range: the count of the bounds that it reaches.
    bounds: &'a [ScalarValue],
    /// Floats, and the bools of JSON, by their bits.
    of_others: HashMap<(bool, u64), u32>,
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
        let (by, path) = Scalar::or_path(schema, &key.column)?;
        if path.is_none() {
            let scalar = by.scalar.item().map_or(by.scalar, ArrayItem::scalar);
            check_key(Scalar { scalar, ..by }, key.unit)?;
        }
        Self::checked(by, path, key, &[])
    }

    /// The values of a facet, which may be floats too.
    ///
    /// # Errors
    /// `Invalid` if they cannot be counted so.
    pub(crate) fn of_facet(
        schema: &'a Schema,
        key: &GroupColumn,
        bounds: &'a [ScalarValue],
    ) -> Result<Self> {
        let (by, path) = Scalar::of_facet(schema, &key.column)?;
        Self::checked(by, path, key, bounds)
    }

    fn checked(
        by: Scalar<'a>,
        path: Option<JsonPath>,
        key: &GroupColumn,
        bounds: &'a [ScalarValue],
    ) -> Result<Self> {
        use ScalarType::{Bool, Float32, Float64, Json, String};
        let unit = key.unit;
        // A row with an array belongs to the group of each item.
        let item = by.scalar.item().map_or(by.scalar, ArrayItem::scalar);
        let name = &key.column;
        if unit.is_some() && (path.is_some() || !bounds.is_empty()) {
            return Err(Error::invalid(format!(
                "`{name}`: a time unit goes with no path and no bounds"
            )));
        } else if path.is_none() && bounds.is_empty() {
            if unit.is_some() || !matches!(item, Float32 | Float64) {
                check_key(Scalar { scalar: item, ..by }, unit)?;
            }
        } else if path.is_none() && matches!(item, Bool | String | Json) {
            return Err(Error::invalid(format!(
                "column `{name}` holds {item} values; ranges are those of numbers and timestamps"
            )));
        }
        Ok(Self {
            by,
            path,
            unit,
            bounds,
            of_others: HashMap::new(),
            of_ints: HashMap::new(),
            of_texts: HashMap::new(),
            of_null: None,
            keys: Vec::new(),
            bytes: 0,
            values: Vec::new(),
        })
    }

    /// The column.
    pub(crate) fn column(&self) -> Scalar<'a> {
        self.by
    }

    /// The values of some rows of a block, which count from 0 in them. The values ascend.
    ///
    /// # Errors
    /// `Invalid` if they exceed the count or byte limit, and `Exhausted` if they outgrow `memory`.
    pub(crate) fn labels(
        mut self,
        rows: &Rows,
        mut asked: impl Iterator<Item = u32>,
        held: &GroupTexts,
        mut memory: SearchMemory,
        cancel: &Cancel,
    ) -> Result<Labels> {
        let (mut labels, mut numbers) = (Labels::default(), Vec::new());
        let short = |number: usize| u16::try_from(number).expect("there are at most 65,536 values");
        let mut waiting = Vec::from_iter(asked.by_ref().take(BATCH_ROWS));
        while !waiting.is_empty() {
            cancel.check()?;
            let count = fitting(self.by, rows, &waiting);
            if let Some(members) = self.assign(rows, &waiting[..count], held, &mut numbers)? {
                labels.starts.pop();
                for row in (0..).take(count + 1) {
                    let start =
                        labels.numbers.len() + members.partition_point(|member| *member < row);
                    labels.starts.push(u32::try_from(start).map_err(|_| self.too_many_items())?);
                }
            }
            labels.numbers.extend(numbers.iter().map(|number| short(*number as usize)));
            // A list that grows has room for up to twice its items.
            memory.set(self.memory_bytes() + 2 * labels.bytes())?;
            waiting.drain(..count);
            waiting.extend(asked.by_ref().take(count));
        }
        let mut keys = Vec::from_iter(self.keys.into_iter().enumerate());
        keys.sort_unstable_by(|a, b| GroupOrder::Key.of_keys(a.1.as_ref(), b.1.as_ref()));
        let mut places = vec![0; keys.len()];
        keys.iter().enumerate().for_each(|(place, (number, _))| places[*number] = short(place));
        for numbers in labels.numbers.chunks_mut(RENUMBERED_LABELS) {
            cancel.check()?;
            numbers.iter_mut().for_each(|number| *number = places[usize::from(*number)]);
        }
        labels.numbers.shrink_to_fit();
        // Copies lie in memory in the order in which they are compared.
        Ok(Labels { values: keys.iter().map(|(_, key)| key.clone()).collect(), ..labels })
    }

    fn too_many_items(&self) -> Error {
        Error::invalid(format!(
            "column `{}` has more than {} items in the matches of one segment; filter",
            self.name(),
            u32::MAX
        ))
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

    /// About all its memory.
    pub(super) fn memory_bytes(&self) -> usize {
        self.bytes + VALUE_BYTES * self.keys.len()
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
        if let Some(path) = self.path.clone() {
            let mut members = Vec::with_capacity(places.len());
            for (row, document) in (0..).zip(texts(&array, &places)) {
                let keys =
                    document.map_or_else(|| vec![JsonKey::Null], |document| path.keys(document));
                let mut own =
                    keys.into_iter().map(|key| self.json(key, held)).collect::<Result<Vec<_>>>()?;
                own.sort_unstable();
                own.dedup();
                members.extend(own.iter().map(|_| row));
                out.extend(own);
            }
            return Ok(Some(members));
        }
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
        if matches!(scalar, ScalarType::Float32 | ScalarType::Float64) {
            let mut values = Vec::new();
            floats(scalar, array, places, &mut values);
            return self.number_floats(scalar, values, out);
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
                Some(value) if self.bounds.is_empty() => self.int(value, scalar)?,
                Some(value) => self.range(self.bounds, &ScalarValue::Int(value))?,
            };
            out.push(group);
        }
        self.values = values;
        Ok(())
    }

    fn number_floats(
        &mut self,
        scalar: ScalarType,
        values: Vec<Option<f64>>,
        out: &mut Vec<u32>,
    ) -> Result<()> {
        // A bound of 0.7 means the f32 that 0.7 is stored as.
        #[expect(clippy::cast_possible_truncation, reason = "as a write does")]
        let stored = |bound: &ScalarValue| match bound {
            ScalarValue::Float(bound) if scalar == ScalarType::Float32 => {
                ScalarValue::Float(f64::from(*bound as f32))
            }
            other @ (ScalarValue::Bool(_)
            | ScalarValue::Int(_)
            | ScalarValue::Float(_)
            | ScalarValue::Text(_)
            | ScalarValue::Array(_)) => other.clone(),
        };
        let bounds = Vec::from_iter(self.bounds.iter().map(stored));
        for value in values {
            out.push(match value.filter(|value| !value.is_nan()) {
                None => self.null()?,
                Some(value) if bounds.is_empty() => self.float(value, scalar)?,
                Some(value) => self.range(&bounds, &ScalarValue::Float(value))?,
            });
        }
        Ok(())
    }

    fn json(&mut self, key: JsonKey<'_>, held: &GroupTexts) -> Result<u32> {
        let (bits, key) = match (key, self.bounds) {
            (JsonKey::Int(value), []) => return self.int(value, ScalarType::Int64),
            (JsonKey::Text(text), []) => return self.text(&text, held),
            (JsonKey::Bool(value), []) => ((true, value.into()), ScalarValue::Bool(value)),
            (JsonKey::Float(value), []) => ((false, value.to_bits()), ScalarValue::Float(value)),
            (JsonKey::Int(value), bounds) => return self.range(bounds, &ScalarValue::Int(value)),
            (JsonKey::Float(value), bounds) => {
                return self.range(bounds, &ScalarValue::Float(value));
            }
            (JsonKey::Null | JsonKey::Text(_) | JsonKey::Bool(_), _) => return self.null(),
        };
        if let Some(&group) = self.of_others.get(&bits) {
            return Ok(group);
        }
        self.add(Some(key)).inspect(|group| _ = self.of_others.insert(bits, *group))
    }

    /// No infinity passes between nodes, so it counts as null.
    fn float(&mut self, value: f64, scalar: ScalarType) -> Result<u32> {
        let bits = (false, (value + 0.0).to_bits());
        if !value.is_finite() {
            return self.null();
        } else if let Some(&group) = self.of_others.get(&bits) {
            return Ok(group);
        }
        let key = ScalarValue::Float(as_written(value, scalar));
        self.add(Some(key)).inspect(|group| _ = self.of_others.insert(bits, *group))
    }

    fn range(&mut self, bounds: &[ScalarValue], value: &ScalarValue) -> Result<u32> {
        let reached = bounds
            .partition_point(|bound| GroupOrder::Key.of_keys(Some(bound), Some(value)).is_le());
        self.int(i64::try_from(reached).expect("bounds are few"), ScalarType::Int64)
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
