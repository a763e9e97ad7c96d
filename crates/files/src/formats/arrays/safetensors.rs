//! safetensors: the length of a JSON header, the header, and the little-endian arrays that it names.
//!
//! The crate `safetensors` needs the whole file in memory or mapped.

use super::{Array, ArrayTable, Block, Item, STACK, Shape, row_count};
use crate::error::{FileError, Result, shown};
use crate::options::{ReadOptions, Side};
use crate::values::packed::NumberType;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;
use vicinal_types::PlainJson;

const LENGTH_BYTES: usize = 8;

/// Bytes of a header: some forty thousand arrays.
const HEADER_BYTES_MAX: usize = 4 << 20;

/// Whether the bytes begin like such a file.
pub(in crate::formats) fn begins(head: &[u8]) -> bool {
    matches!(head, [_, _, _, _, 0, 0, 0, 0, b'{', b'"' | b'}' | b' ', ..])
}

pub(in crate::formats) fn open(
    file: &File,
    options: &ReadOptions,
    side: Side,
) -> Result<ArrayTable> {
    let mut start = [0; LENGTH_BYTES + 2];
    file.read_exact_at(&mut start, 0)?;
    if !begins(&start) {
        return Err(FileError::damaged("it does not begin like safetensors"));
    }
    let len = u32::from_le_bytes([start[0], start[1], start[2], start[3]]) as usize;
    if len > HEADER_BYTES_MAX {
        let limit = HEADER_BYTES_MAX >> 20;
        return Err(FileError(format!("its list of arrays has more than {limit} MiB; {STACK}")));
    }
    let mut header = vec![0; len];
    file.read_exact_at(&mut header, LENGTH_BYTES as u64)?;
    let header: BTreeMap<String, PlainJson> =
        serde_json::from_slice(&header).map_err(FileError::damaged)?;
    let (file, data) = (Arc::new(file.try_clone()?), (LENGTH_BYTES + len) as u64);
    let (file_bytes, mut arrays, mut notes) = (file.metadata()?.len(), Vec::new(), Vec::new());
    for (name, PlainJson(entry)) in header.iter().filter(|(name, _)| *name != "__metadata__") {
        let place = |at: usize| entry["data_offsets"][at].as_u64()?.checked_add(data);
        let bytes =
            place(0).zip(place(1)).filter(|(start, end)| start <= end && *end <= file_bytes);
        let Some((start, end)) = bytes else {
            return Err(FileError::damaged(format_args!(
                "array {} lies beyond its end",
                shown(name)
            )));
        };
        match array(name, entry, Arc::clone(&file), start..end) {
            Ok(array) => arrays.push(array),
            Err(error) => notes.push(format!("array {} is left out: {error}", shown(name))),
        }
    }
    ArrayTable::choose(arrays, notes, options, side)
}

fn array(name: &str, entry: &Value, file: Arc<File>, bytes: Range<u64>) -> Result<Array> {
    let sizes = entry["shape"].as_array().into_iter().flatten().filter_map(Value::as_u64);
    let shape = Shape::new(&sizes.collect::<Vec<_>>())?;
    let item =
        match entry["dtype"].as_str().unwrap_or_default() {
            "BOOL" => shape.dim.map_or(Item::Bool, |_| Item::Number(NumberType::U8)),
            dtype => Item::Number(dtype.parse().map_err(|_| {
                FileError(format!("its type is {}; save it as float32", shown(dtype)))
            })?),
        };
    let row_bytes = item.bytes() * shape.dim.unwrap_or(1);
    if shape.rows.checked_mul(row_bytes as u64) != Some(bytes.end - bytes.start) {
        return Err(FileError::damaged("its bytes do not fit its shape"));
    }
    let read = move |rows: Range<u64>| -> Result<Block> {
        let mut block = vec![0; row_count(&rows) * row_bytes];
        file.read_exact_at(&mut block, bytes.start + rows.start * row_bytes as u64)?;
        Ok(Block::Packed(block))
    };
    Ok(Array { name: name.to_owned(), shape, item, read: Box::new(read) })
}
