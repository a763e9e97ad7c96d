//! Files of rectangular arrays. Arrays with equally many rows are the columns of one table.

#[cfg(feature = "hdf5")]
pub(super) mod hdf5;
pub(super) mod npy;
pub(super) mod npz;
pub(super) mod safetensors;
pub(super) mod vecs;

use super::table::{Field, Header, Table};
use crate::error::{FileError, Result, listed, shown};
use crate::names::{is_dimension, suggests_vectors};
use crate::options::{Arrangement, ReadOptions, Side};
use crate::values::cell::Cell;
use crate::values::packed::NumberType;
use std::ops::Range;
use vicinal_types::ScalarType;
use vicinal_types::limits::{DIM_MAX, MULTI_BYTES_MAX, MULTI_VECTORS_MAX};

/// Bytes of all arrays that are read at once.
const BLOCK_BYTES: usize = 4 << 20;

/// The arrays of ann-benchmarks. They are never columns of the same rows.
const BENCHMARK_ARRAYS: [&str; 4] = ["train", "test", "neighbors", "distances"];

/// The way out for a file with an array for each row.
const STACK: &str =
    "save them as np.savez(file, ids=list(arrays), vectors=np.stack(list(arrays.values())))";

/// Reads some rows of an array. The ranges follow each other from row 0 on.
type ReadBlock = Box<dyn FnMut(Range<u64>) -> Result<Block> + Send>;

/// One array of a file.
struct Array {
    name: String,
    shape: Shape,
    item: Item,
    read: ReadBlock,
}

#[derive(Clone, Copy)]
struct Shape {
    rows: u64,
    /// Numbers of a row; none if a row is a single value.
    dim: Option<usize>,
    /// How many vectors share these numbers.
    vectors: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Item {
    Number(NumberType),
    Bool,
    /// Strings of about so many bytes.
    Text(usize),
}

enum Block {
    Packed(Vec<u8>),
    Cells(Vec<Cell<'static>>),
}

/// Arrays as rows.
pub(super) struct ArrayTable {
    header: Header,
    arrays: Vec<Array>,
    wanted: Vec<bool>,
    blocks: Vec<Option<Block>>,
    /// The rows that the blocks hold.
    loaded: Range<u64>,
    /// The current row, counted from the start of the blocks.
    row: usize,
}

impl Shape {
    fn new(sizes: &[u64]) -> Result<Self> {
        match *sizes {
            [rows] => Ok(Self { rows, dim: None, vectors: 1 }),
            [rows, dim] | [rows, 1, dim] | [rows, dim, 1] => match u32::try_from(dim) {
                Ok(dim @ 1..=DIM_MAX) => Ok(Self { rows, dim: Some(dim as usize), vectors: 1 }),
                Ok(_) | Err(_) => Err(FileError(format!(
                    "its rows have {dim} dimensions, and vectors have 1 to {DIM_MAX}; check the format, and whether the array is transposed"
                ))),
            },
            [rows, vectors, dim] => {
                let dim = Self::new(&[rows, dim])?.dim;
                let most = MULTI_VECTORS_MAX.min(MULTI_BYTES_MAX / 2 / dim.unwrap_or(1));
                match usize::try_from(vectors) {
                    Ok(vectors @ 2..) if vectors <= most => {
                        Ok(Self { rows, dim: dim.map(|dim| dim * vectors), vectors })
                    }
                    Ok(_) | Err(_) => Err(FileError(format!(
                        "its rows have {vectors} vectors, and take 1 to {most} of this length; save it as rows × vectors × dimensions"
                    ))),
                }
            }
            _ => Err(FileError(format!(
                "the shape is {sizes:?}; reshape the array to rows × dimensions, or to rows × vectors × dimensions"
            ))),
        }
    }
}

impl Item {
    fn bytes(self) -> usize {
        match self {
            Self::Number(number) => number.bytes(),
            Self::Bool => 1,
            Self::Text(bytes) => bytes,
        }
    }
}

impl Array {
    fn row_bytes(&self) -> usize {
        self.item.bytes() * self.shape.dim.unwrap_or(1)
    }

    fn field(&self) -> Field {
        let (scalar, element) = match (self.item, self.shape.dim) {
            (Item::Number(_), _) if self.shape.vectors > 1 => (Some(ScalarType::Json), None),
            (Item::Number(number), Some(_)) => (number.scalar().array(), Some(number.element())),
            (Item::Number(number), None) => (Some(number.scalar()), None),
            (Item::Bool, _) => (Some(ScalarType::Bool), None),
            (Item::Text(_), _) => (Some(ScalarType::String), None),
        };
        Field { scalar, element, is_nullable: false, ..Field::untyped(&self.name) }
    }
}

/// Whether each array seems to be one row's vector, under that row's id.
fn are_rows(arrays: &[Array]) -> bool {
    let is_vector = |array: &Array| {
        let (Shape { rows, dim, .. }, first) = (array.shape, arrays[0].shape);
        matches!(array.item, Item::Number(number) if number.is_float() || number.bytes() == 1)
            && (rows, dim) == (first.rows, first.dim)
            && (dim.is_none() || rows == 1)
    };
    let is_column = |array: &&Array| match array.shape.dim {
        None => is_dimension(&array.name),
        Some(_) => suggests_vectors(&array.name) || BENCHMARK_ARRAYS.contains(&&*array.name),
    };
    arrays.len() > 1
        && arrays.iter().all(is_vector)
        && arrays.iter().filter(is_column).count() * 2 < arrays.len()
}

/// Leaves out arrays of rows × vectors × dimensions that may be pictures beside the vectors.
fn without_pictures(arrays: &mut Vec<Array>, notes: &mut Vec<String>, options: &ReadOptions) {
    let has_matrix = arrays.iter().any(|of| of.shape.dim.is_some() && of.shape.vectors == 1);
    let is_picture = |Array { name, shape, .. }: &mut Array| {
        has_matrix && shape.vectors > 1 && !suggests_vectors(name) && !options.multi.contains(name)
    };
    notes.extend(arrays.extract_if(.., is_picture).map(|Array { name, .. }| {
        format!(
            "array {} has three dimensions; only --multi imports it, as several vectors a row",
            shown(&name)
        )
    }));
}

/// The vectors of a row, without the zeros that pad it to the length of the longest.
fn unpadded(number: NumberType, bytes: &[u8], count: usize) -> Cell<'_> {
    let is_zero = |one: &[u8]| {
        let value = Cell::number(number, one);
        [Cell::Int(0), Cell::Float32(0.0), Cell::Float64(0.0)].contains(&value)
    };
    let mut vectors: Vec<_> = bytes.chunks_exact(bytes.len() / count).collect();
    while vectors.pop_if(|last| last.chunks_exact(number.bytes()).all(is_zero)).is_some() {}
    Cell::Lists(number, vectors)
}

fn row_count(rows: &Range<u64>) -> usize {
    usize::try_from(rows.end - rows.start).expect("a block is small")
}

impl ArrayTable {
    fn new(arrays: Vec<Array>, mut notes: Vec<String>) -> Self {
        if arrays.iter().any(|array| array.shape.vectors > 1) {
            notes.push(crate::values::multi::PADDING.to_owned());
        }
        let fields = arrays.iter().map(Array::field).collect();
        let header =
            Header { fields, rows: Some(arrays[0].shape.rows), notes, ..Header::default() };
        Self {
            header,
            wanted: vec![true; arrays.len()],
            arrays,
            blocks: Vec::new(),
            loaded: 0..0,
            row: 0,
        }
    }

    /// The array that most likely holds the vectors, with the others of its length. `notes` name
    /// the arrays that could not be opened.
    fn choose(
        mut arrays: Vec<Array>,
        mut notes: Vec<String>,
        options: &ReadOptions,
        side: Side,
    ) -> Result<Self> {
        without_pictures(&mut arrays, &mut notes, options);
        let mut names = options.arrays.iter().chain(&options.multi);
        let named = names.find_map(|name| arrays.iter().find(|array| array.name == *name));
        let is_stated = named.is_some()
            || side == Side::Beside
            || options.arrays.iter().any(|name| name.contains(".."));
        if options
            .arrangement
            .map_or(!is_stated && are_rows(&arrays), |it| it == Arrangement::Keyed)
        {
            return Err(FileError(format!(
                "each of its arrays seems to be one vector; {STACK}, or give --rows-as columns if they are columns"
            )));
        }
        let likely = arrays.iter().max_by_key(|array| {
            let Shape { rows, dim, .. } = array.shape;
            (dim.is_some(), array.name == "train", suggests_vectors(&array.name), rows)
        });
        let Some(main) =
            named.or(likely).filter(|main| main.shape.dim.is_some() || notes.is_empty())
        else {
            notes.insert(0, "it has no array of rows × dimensions at its top level".to_owned());
            return Err(FileError(notes.join("; ")));
        };
        let (name, rows) = (main.name.clone(), main.shape.rows);
        let (columns, others): (Vec<_>, Vec<_>) = arrays.into_iter().partition(|array| {
            array.name == name
                || array.shape.rows == rows && !BENCHMARK_ARRAYS.contains(&&*array.name)
        });
        if !others.is_empty() {
            let (name, others) = (listed([name]), listed(others.iter().map(|array| &array.name)));
            notes.push(format!("the rows are those of array {name}; left out: {others}; --vector chooses another array"));
        }
        Ok(Self::new(columns, notes))
    }
}

impl Table for ArrayTable {
    fn header(&self) -> &Header {
        &self.header
    }

    fn select(&mut self, wanted: &[bool]) {
        self.wanted = wanted.to_vec();
    }

    fn advance(&mut self) -> Result<bool> {
        self.row += 1;
        if self.row < row_count(&self.loaded) {
            return Ok(true);
        }
        let row_bytes = self.arrays.iter().map(|array| array.row_bytes() + size_of::<Cell<'_>>());
        let end = self.loaded.end + BLOCK_BYTES.div_ceil(row_bytes.sum()) as u64;
        (self.row, self.loaded) = (0, self.loaded.end..end.min(self.arrays[0].shape.rows));
        if self.loaded.is_empty() {
            return Ok(false);
        }
        self.blocks.clear();
        for (array, is_wanted) in self.arrays.iter_mut().zip(&self.wanted) {
            self.blocks.push(is_wanted.then(|| (array.read)(self.loaded.clone())).transpose()?);
        }
        Ok(true)
    }

    fn cell(&self, field: usize) -> Cell<'_> {
        let array = &self.arrays[field];
        let bytes = match &self.blocks[field] {
            None => return Cell::Absent,
            Some(Block::Cells(cells)) => return cells[self.row].clone(),
            Some(Block::Packed(bytes)) => {
                &bytes[self.row * array.row_bytes()..][..array.row_bytes()]
            }
        };
        match array.item {
            Item::Number(number) if array.shape.vectors > 1 => {
                unpadded(number, bytes, array.shape.vectors)
            }
            Item::Number(number) if array.shape.dim.is_some() => Cell::Numbers(number, bytes),
            Item::Number(number) => Cell::number(number, bytes),
            Item::Bool => Cell::Bool(bytes[0] != 0),
            Item::Text(_) => Cell::Bytes(
                &bytes[..bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)],
            ),
        }
    }
}
