//! The work of reading values, in steps of about one lookup in a hash map.
//!
//! A count of rows bounds no work: one value may have thousands of items or megabytes of text, and one
//! default may stand for millions of rows.

use crate::paging::scalar_column::Scalar;
use arrow_array::ArrayRef;
use arrow_array::cast::AsArray as _;
use std::ops::Range;
use vicinal_segment::{Rows, View};
use vicinal_types::ScalarType;

/// The steps between two looks at the deadline and the budget. They take about a millisecond.
const PIECE_STEPS: usize = 65_536;

/// So many bytes of a string are hashed, compared or copied in one step.
const TEXT_STEP_BYTES: usize = 32;

/// The shortest item of a JSON array, with its comma.
const JSON_STEP_BYTES: usize = 2;

/// How many of the first rows of a batch make one piece of work. The first row always fits.
pub(super) fn fitting(column: Scalar<'_>, rows: &Rows, batch: &[u32]) -> usize {
    if !varies(column.scalar) {
        return batch.len();
    }
    let (array, places) = column.values(rows, batch);
    // Most batches fit together with all rows between theirs, which is known at once.
    if let [first, .., last] = places[..]
        && places.is_sorted_by(|a, b| a < b)
        && steps(column.scalar, &array, first as usize..last as usize + 1) <= PIECE_STEPS
    {
        return batch.len();
    }
    let mut sum = 0;
    let is_beyond = |&place: &u32| {
        sum += steps(column.scalar, &array, place as usize..place as usize + 1);
        sum > PIECE_STEPS
    };
    places.iter().position(is_beyond).map_or(batch.len(), |count| count.max(1))
}

/// The mean steps for the items and texts of one row, in the block of a view that has the largest.
pub(crate) fn row_steps(column: Scalar<'_>, view: &View) -> u64 {
    if !varies(column.scalar) {
        return 0;
    }
    let mut most = 0;
    for (_, _, rows) in view.segments.iter().flat_map(|segment| segment.shelves()) {
        let (array, _) = column.values(rows, &[]);
        most = most.max(steps(column.scalar, &array, 0..array.len()) / array.len().max(1));
    }
    most as u64
}

/// Whether the values of a type differ in size.
fn varies(scalar: ScalarType) -> bool {
    matches!(scalar, ScalarType::String | ScalarType::Json | ScalarType::Array(_))
}

/// The steps for the items and texts of some values.
fn steps(scalar: ScalarType, array: &ArrayRef, places: Range<usize>) -> usize {
    let between = |offsets: &[i32]| {
        let offset = |place: usize| offsets[place].cast_unsigned() as usize;
        offset(places.start)..offset(places.end)
    };
    if let Some(item) = scalar.item() {
        let lists = array.as_list::<i32>();
        let items = between(lists.value_offsets());
        return items.len() + steps(item.scalar(), lists.values(), items);
    }
    let step_bytes = if scalar == ScalarType::Json { JSON_STEP_BYTES } else { TEXT_STEP_BYTES };
    array
        .as_string_opt::<i32>()
        .map_or(0, |texts| between(texts.value_offsets()).len() / step_bytes)
}
