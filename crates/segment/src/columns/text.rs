//! Formats values as readable text.

use arrow_array::cast::AsArray as _;
use arrow_array::types::{Float32Type, Float64Type, Int8Type, Int16Type, Int32Type, Int64Type};
use arrow_array::{Array as _, ArrayRef};
use vicinal_filter::print_timestamp;
use vicinal_types::ScalarType;

/// Maximum number of characters shown of a string.
const TEXT_CHARS_MAX: usize = 32;

/// The value at a row, as text. Arrays have no text form.
pub fn text_of(scalar: ScalarType, values: &ArrayRef, row: usize) -> String {
    if values.is_null(row) {
        return "null".to_owned();
    }
    match scalar {
        ScalarType::Bool => values.as_boolean().value(row).to_string(),
        ScalarType::Int8 => values.as_primitive::<Int8Type>().value(row).to_string(),
        ScalarType::Int16 => values.as_primitive::<Int16Type>().value(row).to_string(),
        ScalarType::Int32 => values.as_primitive::<Int32Type>().value(row).to_string(),
        ScalarType::Int64 => values.as_primitive::<Int64Type>().value(row).to_string(),
        ScalarType::Timestamp => {
            let micros = values.as_primitive::<Int64Type>().value(row);
            print_timestamp(micros).unwrap_or_else(|| micros.to_string())
        }
        ScalarType::Float32 => values.as_primitive::<Float32Type>().value(row).to_string(),
        ScalarType::Float64 => values.as_primitive::<Float64Type>().value(row).to_string(),
        ScalarType::String | ScalarType::Json => {
            let text = values.as_string::<i32>().value(row);
            match text.char_indices().nth(TEXT_CHARS_MAX) {
                Some((end, _)) => format!("{}…", &text[..end]),
                None => text.to_owned(),
            }
        }
        ScalarType::Array(_) => String::new(),
    }
}
