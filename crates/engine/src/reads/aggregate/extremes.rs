//! The least and the greatest number of a facet.

use super::BATCH_ROWS;
use super::keys::as_written;
use super::steps::fitting;
use super::tally::{floats, ints, texts};
use crate::paging::scalar_column::Scalar;
use crate::request::groups::{GroupColumn, GroupOrder};
use arrow_array::cast::AsArray as _;
use arrow_array::{Array as _, ArrayRef};
use vicinal_filter::{JsonKey, JsonPath};
use vicinal_segment::Rows;
use vicinal_types::{ArrayItem, Cancel, Error, Result, ScalarType, ScalarValue, Schema};

/// The ends of the numbers that a column or a path has in the rows so far.
pub(crate) struct Extremes<'a> {
    by: Scalar<'a>,
    path: Option<JsonPath>,
    ends: Option<[ScalarValue; 2]>,
}

impl<'a> Extremes<'a> {
    /// # Errors
    /// `Invalid` if the column has no numbers.
    pub(crate) fn new(schema: &'a Schema, key: &GroupColumn) -> Result<Self> {
        let (by, path) = Scalar::of_facet(schema, &key.column)?;
        let extremes = Self { by, path, ends: None };
        let item = extremes.item();
        if extremes.path.is_none()
            && matches!(item, ScalarType::Bool | ScalarType::String | ScalarType::Json)
        {
            return Err(Error::invalid(format!(
                "column `{}` holds {item} values; `min_max` is for numbers and timestamps",
                key.column
            )));
        }
        Ok(extremes)
    }

    /// Looks at some rows of a block.
    ///
    /// # Errors
    /// If it is cancelled.
    pub(crate) fn add(&mut self, rows: &Rows, mut asked: &[u32], cancel: &Cancel) -> Result<()> {
        while !asked.is_empty() {
            cancel.check()?;
            let count = fitting(self.by, rows, &asked[..asked.len().min(BATCH_ROWS)]);
            let (array, places) = self.by.values(rows, &asked[..count]);
            asked = &asked[count..];
            if let Some(path) = self.path.clone() {
                for key in texts(&array, &places).flatten().flat_map(|text| path.keys(text)) {
                    match key {
                        JsonKey::Int(value) => self.offer(ScalarValue::Int(value)),
                        JsonKey::Float(value) => self.offer(ScalarValue::Float(value)),
                        JsonKey::Null | JsonKey::Bool(_) | JsonKey::Text(_) => {}
                    }
                }
            } else if let Some(lists) = array.as_list_opt::<i32>() {
                let end = |at: u32| lists.value_offsets()[at as usize].cast_unsigned();
                let filled = places.iter().filter(|place| lists.is_valid(**place as usize));
                let items = Vec::from_iter(filled.flat_map(|place| end(*place)..end(place + 1)));
                self.add_numbers(lists.values(), &items);
            } else {
                self.add_numbers(&array, &places);
            }
        }
        Ok(())
    }

    /// The least and the greatest. None if no row had a finite number.
    pub(crate) fn ends(self) -> Option<[ScalarValue; 2]> {
        self.ends
    }

    fn item(&self) -> ScalarType {
        self.by.scalar.item().map_or(self.by.scalar, ArrayItem::scalar)
    }

    fn add_numbers(&mut self, array: &ArrayRef, places: &[u32]) {
        let item = self.item();
        if matches!(item, ScalarType::Float32 | ScalarType::Float64) {
            let mut values = Vec::new();
            floats(item, array, places, &mut values);
            let finite = values.iter().flatten().copied().filter(|value| value.is_finite());
            for end in
                [finite.clone().reduce(f64::min), finite.reduce(f64::max)].into_iter().flatten()
            {
                self.offer(ScalarValue::Float(as_written(end, item)));
            }
        } else {
            let mut values = Vec::new();
            ints(item, array, places, &mut values);
            let all = values.iter().flatten().copied();
            for end in [all.clone().min(), all.max()].into_iter().flatten() {
                self.offer(ScalarValue::Int(end));
            }
        }
    }

    fn offer(&mut self, value: ScalarValue) {
        let [least, greatest] = self.ends.get_or_insert_with(|| [value.clone(), value.clone()]);
        if GroupOrder::Key.of_keys(Some(&value), Some(least)).is_lt() {
            *least = value;
        } else if GroupOrder::Key.of_keys(Some(&value), Some(greatest)).is_gt() {
            *greatest = value;
        }
    }
}
