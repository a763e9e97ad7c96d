//! Sparse vectors as lists of int64. An item has an index in its upper half, and the bits of an f32
//! in its lower half. Indexes ascend.

use std::sync::Arc;

use arrow_array::cast::AsArray as _;
use arrow_array::types::Int64Type;
use arrow_array::{ArrayRef, Int64Array, ListArray};
use arrow_buffer::{NullBuffer, OffsetBuffer};
use half::f16;
use vicinal_postings::{SparseError, SparseVector};
use vicinal_types::limits::SPARSE_VALUES_MAX;
use vicinal_types::{ArrayItem, ElementType};

/// The vector that a column stores for these indexes and values.
///
/// # Errors
/// If they are no sparse vector, once they are rounded.
pub fn rounded(
    mut pairs: Vec<(u32, f32)>,
    element: ElementType,
) -> Result<SparseVector, SparseError> {
    if element == ElementType::F16 {
        pairs.iter_mut().for_each(|(_, value)| *value = f16::from_f32(*value).to_f32());
    }
    SparseVector::new(pairs)
}

/// A column of these vectors.
pub fn to_array(vectors: &[SparseVector], nulls: Option<NullBuffer>) -> ArrayRef {
    let offsets = OffsetBuffer::from_lengths(vectors.iter().map(|vector| vector.pairs().len()));
    let item = |(index, value): &(u32, f32)| i64::from(*index) << 32 | i64::from(value.to_bits());
    let items =
        Int64Array::from_iter_values(vectors.iter().flat_map(SparseVector::pairs).map(item));
    Arc::new(ListArray::new(ArrayItem::Int64.field(), offsets, Arc::new(items), nulls))
}

/// The indexes and values of one row of such a column. A null has none.
#[expect(clippy::cast_possible_truncation, reason = "an item is cut into its halves")]
pub fn pairs(array: &ArrayRef, row: usize) -> impl ExactSizeIterator<Item = (u32, f32)> {
    let lists = array.as_list::<i32>();
    let at = |row: usize| super::offset(lists.value_offsets()[row]);
    let items = &lists.values().as_primitive::<Int64Type>().values()
        [at(row)..at(row + usize::from(array.is_valid(row)))];
    items.iter().map(|item| ((item >> 32) as u32, f32::from_bits(*item as u32)))
}

/// Whether a row of a column of lists is in this form.
pub fn is_vector(array: &ArrayRef, row: usize) -> bool {
    let all = || pairs(array, row);
    all().len() <= SPARSE_VALUES_MAX
        && all().is_sorted_by(|a, b| a.0 < b.0)
        && all().all(|(_, value)| value.is_finite() && value != 0.0)
}
