//! The bare formats of benchmarks: .fvecs and .fbin, and their kin for other number types.

use super::{Array, ArrayTable, Block, Item, Shape, row_count};
use crate::error::{FileError, Result};
use crate::names::VECTOR;
use crate::values::packed::NumberType;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

/// Where a file says the dimension, as a 32-bit integer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::formats) enum Framing {
    /// In front of every vector.
    EachRow,
    /// At the start, behind the number of rows.
    Once,
}

pub(in crate::formats) fn open(
    file: File,
    number: NumberType,
    framing: Framing,
) -> Result<ArrayTable> {
    let integer = |offset| {
        let mut bytes = [0; 4];
        file.read_exact_at(&mut bytes, offset).map(|()| u32::from_le_bytes(bytes))
    };
    let (dim, header_bytes, prefix_bytes) = match framing {
        Framing::EachRow => (integer(0)?, 0, 4),
        Framing::Once => (integer(4)?, 8, 0),
    };
    let stride = prefix_bytes + dim as usize * number.bytes();
    let found = file.metadata()?.len().saturating_sub(header_bytes);
    let rows = if framing == Framing::Once { integer(0)?.into() } else { found / stride as u64 };
    let shape = Shape::new(&[rows, dim.into()])?;
    let expected = rows * stride as u64;
    // The true neighbours of big-ann-benchmarks are followed by their distances.
    let has_distances =
        (framing, number) == (Framing::Once, NumberType::I32) && found == 2 * expected;
    if found != expected && !has_distances {
        return Err(FileError(format!(
            "{rows} vectors of {dim} dimensions take {expected} bytes, but it has {found}; is the file whole? If its ending is wrong, give --format"
        )));
    }
    let read = move |rows: Range<u64>| -> Result<Block> {
        let mut bytes = vec![0; row_count(&rows) * stride];
        file.read_exact_at(&mut bytes, header_bytes + rows.start * stride as u64)?;
        if framing == Framing::Once {
            return Ok(Block::Packed(bytes));
        }
        let mut packed = Vec::with_capacity(bytes.len());
        for (row, bytes) in rows.zip(bytes.chunks_exact(stride)) {
            let (found, vector) = bytes.split_first_chunk().expect("a row has its prefix");
            let found = u32::from_le_bytes(*found);
            if found != dim {
                return Err(FileError::damaged(format_args!(
                    "row {row} has {found} dimensions, the first has {dim}"
                )));
            }
            packed.extend(vector);
        }
        Ok(Block::Packed(packed))
    };
    let array =
        Array { name: VECTOR.to_owned(), shape, item: Item::Number(number), read: Box::new(read) };
    Ok(ArrayTable::new(vec![array], Vec::new()))
}
