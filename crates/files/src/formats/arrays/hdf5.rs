//! HDF5 as ann-benchmarks writes it: data sets at the top level, and the metric as an attribute.

use super::{Array, ArrayTable, Block, Item, Shape, row_count};
use crate::error::{FileError, Result, listed, shown};
use crate::options::ReadOptions;
use crate::values::cell::Cell;
use crate::values::packed::NumberType;
use hdf5_pure::{DType, Dataset, Datatype, DatatypeByteOrder, ReadSeekSource};
use std::fs::File;
use std::ops::Range;
use vicinal_types::Metric;

/// Bytes that a string is assumed to have when the size of a block is chosen.
const TEXT_BYTES: usize = 4_096;

pub(in crate::formats) fn open(file: File, options: &ReadOptions) -> Result<ArrayTable> {
    let source = ReadSeekSource::new(file).map_err(FileError::damaged)?;
    let root = hdf5_pure::File::from_source(source).map_err(FileError::damaged)?.root();
    let (mut arrays, mut notes) = (Vec::new(), Vec::new());
    for name in root.datasets().map_err(FileError::damaged)? {
        match array(&name, root.dataset(&name).map_err(FileError::damaged)?) {
            Ok(array) => arrays.push(array),
            Err(error) => notes.push(format!("array {} is left out: {error}", shown(&name))),
        }
    }
    let groups = root.groups().map_err(FileError::damaged)?;
    if !groups.is_empty() {
        notes.push(format!(
            "groups are not read: {}; save a table of pandas with to_parquet",
            listed(groups)
        ));
    }
    let mut table = ArrayTable::choose(arrays, notes, options)?;
    let attributes = root.attrs().map_err(FileError::damaged)?;
    table.header.metric = match attributes.get("distance").and_then(|value| value.as_str()) {
        Some("euclidean") => Some(Metric::L2),
        Some("angular" | "cosine") => Some(Metric::Cosine),
        Some("dot" | "ip") => Some(Metric::InnerProduct),
        Some(_) | None => None,
    };
    Ok(table)
}

#[expect(clippy::wildcard_enum_match_arm, reason = "HDF5's types are a foreign set")]
fn array(name: &str, dataset: Dataset) -> Result<Array> {
    let shape = Shape::new(&dataset.shape().map_err(FileError::damaged)?)?;
    let datatype = dataset.datatype().map_err(FileError::damaged)?;
    let is_half = matches!(&datatype, Datatype::FloatingPoint { size: 2, layout, .. } if layout.exponent_size == 5);
    let item = match dataset.dtype().map_err(FileError::damaged)? {
        _ if is_half => Item::Number(NumberType::F16),
        DType::F32 => Item::Number(NumberType::F32),
        DType::F64 => Item::Number(NumberType::F64),
        DType::I8 => Item::Number(NumberType::I8),
        DType::I16 => Item::Number(NumberType::I16),
        DType::I32 => Item::Number(NumberType::I32),
        DType::I64 => Item::Number(NumberType::I64),
        DType::U8 => Item::Number(NumberType::U8),
        DType::U16 => Item::Number(NumberType::U16),
        DType::U32 => Item::Number(NumberType::U32),
        DType::U64 => Item::Number(NumberType::U64),
        DType::Enum(names) if names == ["FALSE", "TRUE"] => {
            shape.dim.map_or(Item::Bool, |_| Item::Number(NumberType::U8))
        }
        DType::String | DType::VariableLengthString if shape.dim.is_none() => {
            Item::Text(TEXT_BYTES)
        }
        other => {
            return Err(FileError(format!(
                "its type is {}; save it as float32",
                shown(&other.to_string())
            )));
        }
    };
    let is_big_endian = matches!(
        datatype,
        Datatype::FloatingPoint { byte_order: DatatypeByteOrder::BigEndian, .. }
            | Datatype::FixedPoint { byte_order: DatatypeByteOrder::BigEndian, .. }
    );
    let read = move |rows: Range<u64>| -> Result<Block> {
        let count = row_count(&rows);
        let (is_whole, block) = if matches!(item, Item::Text(_)) {
            let texts =
                dataset.read_string_rows(rows.start, count as u64).map_err(FileError::damaged)?;
            (
                texts.len() == count,
                Block::Cells(texts.into_iter().map(|text| Cell::Text(text.into())).collect()),
            )
        } else {
            let mut bytes =
                dataset.read_raw_rows(rows.start, count as u64).map_err(FileError::damaged)?;
            if is_big_endian {
                bytes.chunks_exact_mut(item.bytes()).for_each(<[u8]>::reverse);
            }
            (bytes.len() == count * item.bytes() * shape.dim.unwrap_or(1), Block::Packed(bytes))
        };
        is_whole
            .then_some(block)
            .ok_or_else(|| FileError::damaged("an array does not fit its shape"))
    };
    Ok(Array { name: name.to_owned(), shape, item, read: Box::new(read) })
}
