//! HDF5 as ann-benchmarks writes it: data sets at the top level, and the metric as an attribute.

use super::{Array, ArrayTable, Block, Item, STACK, Shape, row_count};
use crate::error::{FileError, Result, listed, shown};
use crate::options::{ReadOptions, Side};
use crate::values::cell::Cell;
use crate::values::packed::NumberType;
use hdf5_pure::{
    DType, Dataset, Datatype, DatatypeByteOrder, Error, FormatError, Layout, ReadSeekSource,
};
use std::fs::File;
use std::ops::Range;
use vicinal_types::Metric;
use vicinal_types::limits::DIM_MAX;

/// Bytes that a string is assumed to have when the size of a block is chosen.
const TEXT_BYTES: usize = 4_096;

pub(in crate::formats) fn open(
    file: File,
    options: &ReadOptions,
    side: Side,
) -> Result<ArrayTable> {
    let source = ReadSeekSource::new(file).map_err(FileError::damaged)?;
    let root = hdf5_pure::File::from_source(source).map_err(unread)?.root();
    let (mut arrays, mut notes) = (Vec::new(), Vec::new());
    let names = root.datasets().map_err(unread)?;
    if names.len() > DIM_MAX as usize {
        return Err(FileError(format!("it has more than {DIM_MAX} arrays; {STACK}")));
    }
    for name in names {
        match array(&name, root.dataset(&name).map_err(unread)?) {
            Ok(array) => arrays.push(array),
            Err(error) => notes.push(format!("array {} is left out: {error}", shown(&name))),
        }
    }
    let groups = root.groups().map_err(unread)?;
    if !groups.is_empty() {
        notes.push(format!(
            "groups are not read: {}; save a table of pandas with to_parquet",
            listed(groups)
        ));
    }
    let mut table = ArrayTable::choose(arrays, notes, options, side)?;
    let attributes = root.attrs().map_err(unread)?;
    table.header.metric = match attributes.get("distance").and_then(|value| value.as_str()) {
        Some("euclidean") => Some(Metric::L2),
        Some("angular" | "cosine") => Some(Metric::Cosine),
        Some("dot" | "ip") => Some(Metric::InnerProduct),
        Some(_) | None => None,
    };
    Ok(table)
}

#[expect(clippy::wildcard_enum_match_arm, reason = "HDF5's types are a foreign set")]
fn item(dataset: &Dataset, datatype: &Datatype, shape: Shape) -> Result<Item> {
    let is_half = matches!(datatype, Datatype::FloatingPoint(float) if float.size().get() == 2 && float.layout().exponent_size() == 5);
    Ok(match dataset.dtype().map_err(unread)? {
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
    })
}

#[expect(clippy::wildcard_enum_match_arm, reason = "HDF5's types are a foreign set")]
fn byte_order(datatype: &Datatype) -> Option<DatatypeByteOrder> {
    match datatype {
        Datatype::FloatingPoint(float) => Some(float.byte_order()),
        Datatype::FixedPoint(integer) => Some(integer.byte_order()),
        _ => None,
    }
}

fn array(name: &str, dataset: Dataset) -> Result<Array> {
    let shape = Shape::new(&dataset.shape().map_err(unread)?)?;
    let datatype = dataset.datatype().map_err(unread)?;
    let item = item(&dataset, &datatype, shape)?;
    let is_big_endian = byte_order(&datatype) == Some(DatatypeByteOrder::BigEndian);
    let shown_name = shown(name);
    let read = move |rows: Range<u64>| -> Result<Block> {
        let unread = |error| FileError(format!("array {shown_name}: {}", unread(error)));
        let count = row_count(&rows);
        let (is_whole, block) = if matches!(item, Item::Text(_)) {
            let texts = dataset.read_string_rows(rows.start, count as u64).map_err(unread)?;
            (
                texts.len() == count,
                Block::Cells(texts.into_iter().map(|text| Cell::Text(text.into())).collect()),
            )
        } else {
            let mut bytes = dataset.read_raw_rows(rows.start, count as u64).map_err(unread)?;
            if is_big_endian {
                bytes.chunks_exact_mut(item.bytes()).for_each(<[u8]>::reverse);
            }
            (bytes.len() == count * item.bytes() * shape.dim.unwrap_or(1), Block::Packed(bytes))
        };
        if rows.start == 0 {
            let named = |error| FileError(format!("array {shown_name}: {error}"));
            check_written(&dataset).map_err(named)?;
        }
        is_whole
            .then_some(block)
            .ok_or_else(|| FileError::damaged("an array does not fit its shape"))
    };
    Ok(Array { name: name.to_owned(), shape, item, read: Box::new(read) })
}

/// Refuses a data set with parts that were never written. They would be read as zeros.
#[expect(clippy::wildcard_enum_match_arm, reason = "the library's layouts are a foreign set")]
fn check_written(dataset: &Dataset) -> Result<()> {
    let (stored, needed) = match dataset.layout().map_err(unread)? {
        Layout::Contiguous { address, .. } => (u64::from(address.is_some()), 1),
        Layout::Chunked { chunk_shape, .. } => {
            let sizes = dataset.shape().map_err(unread)?.into_iter().zip(chunk_shape);
            let needed = sizes.map(|(size, chunk)| size.div_ceil(chunk.max(1)));
            (dataset.chunks().map_err(unread)?.len() as u64, needed.fold(1, u64::saturating_mul))
        }
        _ => return Ok(()),
    };
    if stored >= needed {
        return Ok(());
    }
    Err(FileError(format!(
        "only {stored} of its {needed} chunks were ever written; write all its rows, or resize it to those that were"
    )))
}

/// Tells damage from the parts of HDF5 that the library lacks.
#[expect(clippy::wildcard_enum_match_arm, reason = "the library's errors are a foreign set")]
fn unread(error: Error) -> FileError {
    const COPY: &str = "copy its values into an ordinary data set";
    const GZIP: &str = "write it again with compression=\"gzip\", or without compression";
    let Error::Format(fault) = &error else { return FileError::damaged(error) };
    match fault {
        // HDF5 2.0 writes this for compressed data.
        FormatError::InvalidLayoutVersion(5) => FileError::unsupported(
            "the data layout of HDF5 2.0",
            "write the file again without `libver`",
        ),
        FormatError::InvalidLayoutVersion(1 | 2) => {
            FileError::unsupported("the data layout of HDF5 before 1.6.3", COPY)
        }
        FormatError::UnsupportedFilter(4) => FileError::unsupported("compression with szip", GZIP),
        FormatError::UnsupportedFilter(id) => {
            FileError::unsupported(format_args!("HDF5's filter {id}"), GZIP)
        }
        FormatError::UnsupportedVirtualLayout => FileError::unsupported("a virtual data set", COPY),
        FormatError::UnsupportedExternalStorage => {
            FileError::unsupported("storage in other files", COPY)
        }
        _ => FileError::damaged(&error),
    }
}
