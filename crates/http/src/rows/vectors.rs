//! Reads vectors: arrays of numbers, base64, lists of these, and the two forms of sparse ones.

use crate::json::{at, entries, items, read, shown};
use base64::Engine as _;
use base64::alphabet::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use serde::Deserialize;
use serde_json::value::RawValue;
use vicinal_api::v1;
use vicinal_api::v1::vectors::Data;
use vicinal_types::{ElementType, Schema, VectorType, limits};

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// A sparse vector as exports write it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Lists {
    #[serde(alias = "indexes")]
    indices: Vec<u32>,
    values: Vec<f32>,
}

/// The type of the elements that [`dense`] gives. The server rounds f32 for the shorter floats.
pub(super) fn sent_element(kind: VectorType) -> ElementType {
    match kind.element() {
        ElementType::F32 | ElementType::F16 | ElementType::Bf16 => ElementType::F32,
        bytes @ (ElementType::I8 | ElementType::U8 | ElementType::Binary) => bytes,
    }
}

/// The vectors of a search. The first one tells whether they are sparse, or lists.
pub(crate) fn query_vectors(
    schema: &Schema,
    column: &str,
    given: &[&RawValue],
    place: &dyn Fn(usize) -> String,
) -> vicinal_types::Result<v1::Vectors> {
    if given.first().is_some_and(|first| is_sparse(first)) {
        let mut all = v1::SparseVectors::default();
        for (number, vector) in given.iter().enumerate() {
            sparse(vector, &mut all).map_err(|reason| at(place(number), reason))?;
        }
        return Ok(v1::Vectors { data: Some(Data::Sparse(all)), element: 0 });
    }
    let may_be_multi = schema.multi_columns().any(|(of, _)| column.is_empty() || of.name == column);
    if may_be_multi && given.first().is_some_and(|first| is_list(first)) {
        let (kind, mut counts, mut bytes) =
            (schema.multi_column(column)?.1, Vec::new(), Vec::new());
        for (number, vectors) in given.iter().enumerate() {
            counts
                .push(list(vectors, kind, &mut bytes).map_err(|reason| at(place(number), reason))?);
        }
        return Ok(lists_message(kind, counts, bytes));
    }
    let (kind, mut bytes) = (schema.vector_column(column)?.1, Vec::new());
    for (number, vector) in given.iter().enumerate() {
        bytes.extend(dense(vector, kind).map_err(|reason| at(place(number), reason))?);
    }
    let element = v1::ElementType::from(sent_element(kind)).into();
    Ok(v1::Vectors { data: Some(Data::Packed(bytes.into())), element })
}

/// A vector of a column, as its packed elements.
pub(super) fn dense(value: &RawValue, kind: VectorType) -> Result<Vec<u8>, String> {
    let (element, dim) = (sent_element(kind), kind.dim());
    let row_bytes = element.row_bytes(dim);
    let numbers: Vec<f32> = match value.get().as_bytes().first() {
        Some(b'[') => floats(value, dim).ok_or_else(|| wrong_number(value))?,
        Some(b'"') => {
            let bytes = BASE64.decode(read::<String>(value)?).map_err(|_| {
                format!("{} is no base64; give an array of numbers", shown(value.get()))
            })?;
            if bytes.len() == row_bytes {
                return Ok(bytes);
            }
            if bytes.len() != 4 * dim || element == ElementType::Binary {
                let len = bytes.len();
                return Err(format!(
                    "its base64 has {len} bytes, the column takes {row_bytes}: {dim} elements of {element}"
                ));
            }
            bytes.as_chunks().0.iter().map(|bytes| f32::from_le_bytes(*bytes)).collect()
        }
        _ => {
            let given = shown(value.get());
            return Err(format!("{given} is no dense vector; give an array of numbers, or base64"));
        }
    };
    let (count, wanted) =
        (numbers.len(), if element == ElementType::Binary { row_bytes } else { dim });
    if count != wanted {
        let unit = if element == ElementType::Binary { " bytes of eight dimensions" } else { "" };
        return Err(format!("it has {count} numbers, the column takes {wanted}{unit}"));
    }
    if element == ElementType::F32 {
        let mut bytes = Vec::with_capacity(row_bytes);
        numbers.iter().for_each(|number| bytes.extend(number.to_le_bytes()));
        return Ok(bytes);
    }
    let bytes = numbers.iter().enumerate().map(|(place, number)| byte(place, *number, element));
    bytes.collect()
}

#[expect(clippy::cast_possible_truncation, reason = "the number is whole and in range")]
fn byte(place: usize, number: f32, element: ElementType) -> Result<u8, String> {
    let (min, max) = if element == ElementType::I8 { (-128.0, 127.0) } else { (0.0, 255.0) };
    if number.fract() != 0.0 || !(min..=max).contains(&number) {
        return Err(format!("item {place}: {number} is no whole number from {min} to {max}"));
    }
    Ok((number as i16).to_le_bytes()[0])
}

/// The numbers of an array. It is valid JSON, so whatever lies between its commas and parses is a
/// number of it. This is several times as fast as serde's exact floats.
fn floats(array: &RawValue, expected: usize) -> Option<Vec<f32>> {
    let within = array.get().strip_prefix('[')?.strip_suffix(']')?.trim_ascii();
    let mut numbers = Vec::with_capacity(expected);
    for item in within.split_terminator(',') {
        numbers.push(item.trim_ascii().parse().ok().filter(|number: &f32| number.is_finite())?);
        if numbers.len() > limits::DIM_MAX as usize {
            return None;
        }
    }
    Some(numbers)
}

/// Says what is wrong with an array that is not one of floats.
fn wrong_number(value: &RawValue) -> String {
    let items = match items(value, limits::DIM_MAX as usize) {
        Ok(items) => items,
        Err(reason) => return reason,
    };
    let wrong = items.iter().enumerate().find(|(_, item)| read::<f32>(item).is_err());
    let (place, item) = wrong.map_or((0, value), |(place, item)| (place, item));
    format!("item {place}: {} is no finite float32", shown(item.get()))
}

/// Whether it is an array that begins with a vector.
fn is_list(value: &RawValue) -> bool {
    value
        .get()
        .strip_prefix('[')
        .is_some_and(|rest| rest.trim_ascii_start().starts_with(['[', '"']))
}

/// Adds the elements of a list of vectors to `bytes`, and returns how many vectors it has.
pub(super) fn list(value: &RawValue, kind: VectorType, bytes: &mut Vec<u8>) -> Result<u32, String> {
    let is_empty = || value.get().strip_prefix('[').is_some_and(|rest| rest.trim_ascii() == "]");
    if !is_list(value) && !is_empty() {
        return Err(format!(
            "{} is no list of vectors; write [[1, 2], [3, 4]]",
            shown(value.get())
        ));
    }
    let vectors = items(value, limits::MULTI_VECTORS_MAX)?;
    for (number, vector) in vectors.iter().enumerate() {
        bytes.extend(dense(vector, kind).map_err(|reason| format!("vector {number}: {reason}"))?);
    }
    Ok(u32::try_from(vectors.len()).expect("lists have a limit"))
}

pub(super) fn lists_message(kind: VectorType, counts: Vec<u32>, bytes: Vec<u8>) -> v1::Vectors {
    let lists = v1::MultiVectors { counts, packed: bytes.into(), floats: Vec::new() };
    v1::Vectors {
        data: Some(Data::Multi(lists)),
        element: v1::ElementType::from(sent_element(kind)).into(),
    }
}

fn is_sparse(value: &RawValue) -> bool {
    value.get().starts_with('{')
}

/// Adds a sparse vector to those of a message.
pub(super) fn sparse(value: &RawValue, all: &mut v1::SparseVectors) -> Result<(), String> {
    if !is_sparse(value) {
        let given = shown(value.get());
        return Err(format!("{given} is no sparse vector; write {{\"7\": 0.5}}"));
    }
    let (max, entries) = (limits::SPARSE_VALUES_MAX, entries(value, limits::SPARSE_VALUES_MAX)?);
    let Lists { indices, values } = if entries.iter().any(|(key, _)| key == "values") {
        // Too long a list is refused before it is built.
        let count = |list: &RawValue| memchr::memchr_iter(b',', list.get().as_bytes()).count() + 1;
        if entries.iter().any(|(_, list)| count(list) > max) {
            return Err(format!("it has more than {max} values, the limit"));
        }
        read(value)?
    } else {
        let pair = |(index, value): &(std::borrow::Cow<'_, str>, &RawValue)| {
            let wrong = |_| format!("{:?} is no index from 0 to {}", shown(index), u32::MAX);
            Ok((index.parse::<u32>().map_err(wrong)?, read::<f32>(value)?))
        };
        let (indices, values) = entries.iter().map(pair).collect::<Result<_, String>>()?;
        Lists { indices, values }
    };
    if indices.len() != values.len() {
        return Err(format!("it has {} indices and {} values", indices.len(), values.len()));
    }
    all.lengths.push(u32::try_from(values.len()).expect("both forms have a limit"));
    all.indexes.extend(indices);
    all.values.extend(values);
    Ok(())
}
