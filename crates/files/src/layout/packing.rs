//! Decides the type of the numbers in vectors that are bytes or base64.

use super::draft::Draft;
use crate::error::Result;
use crate::values::packed::NumberType;
use vicinal_types::ElementType;

/// The type for a column of the files. `dim` is the dimension, if the collection exists.
///
/// Without a flag the numbers are f32. Another type needs two signs: the look of the numbers, and
/// the element type or dimension that was asked for.
pub(super) fn number_type(
    draft: &Draft<'_>,
    at: usize,
    element: ElementType,
    dim: Option<usize>,
) -> Result<NumberType> {
    let column = draft.column(at);
    let (name, sample) = (&column.field.name, &column.profile.bytes);
    let len = column.packed_bytes();
    if let Some(wrapping) = sample.wrapping().filter(|_| len.is_some()) {
        return Err(draft.source.error(format_args!(
            "the values of `{name}` are {wrapping}; write each vector as a list, or with .tobytes()"
        )));
    }
    let len = match (draft.choices.packed, element, len) {
        (Some(stated), ..) => return Ok(stated),
        (None, ElementType::U8 | ElementType::Binary, _) => return Ok(NumberType::U8),
        (None, ElementType::I8, _) => return Ok(NumberType::I8),
        (None, ElementType::F32 | ElementType::F16 | ElementType::Bf16, None) => {
            return Ok(NumberType::F32);
        }
        (None, ElementType::F32 | ElementType::F16 | ElementType::Bf16, Some(len)) => len,
    };
    let is_asked = |number: NumberType| match dim {
        Some(dim) => dim * number.bytes() == len,
        None => number.element() == element && element != ElementType::F32,
    };
    let likely = sample.likely();
    let is_half = dim.is_some() && element == ElementType::F16 && is_asked(NumberType::F16);
    if is_half && sample.fits(NumberType::F16) {
        return Ok(NumberType::F16);
    }
    if let Some(number) = likely.filter(|number| *number == NumberType::F32 || is_asked(*number)) {
        return Ok(number);
    }
    let seeming = likely.map_or_else(
        || "do not look like little-endian floats".to_owned(),
        |number| format!("look like {number}, not like f32"),
    );
    let example = likely.unwrap_or(NumberType::I8);
    Err(draft.source.error(format_args!(
        "the bytes of `{name}` {seeming}; name the type of their numbers, as with --bytes {example}"
    )))
}
