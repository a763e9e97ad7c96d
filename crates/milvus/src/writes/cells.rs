//! The values of one column of a write, in a form whose rows can be picked.

use bytes::Bytes;
use vicinal_api::v1::{self, array_values::Items, column_values::Values, vectors::Data};
use vicinal_types::ScalarValue;

/// A column of ours, with a cell for every row.
#[derive(Clone)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) cells: Cells,
    /// Which rows are null. Empty if none is.
    pub(super) nulls: Vec<bool>,
}

#[derive(Clone, PartialEq)]
pub(super) enum Cells {
    Bools(Vec<bool>),
    Ints(Vec<i64>),
    Floats(Vec<f32>),
    Doubles(Vec<f64>),
    Strings(Vec<String>),
    Timestamps(Vec<i64>),
    Json(Vec<String>),
    /// The items of all rows, and where each row's begin. The last offset is their number.
    Arrays {
        items: Box<Cells>,
        offsets: Vec<usize>,
    },
    FloatVectors {
        dim: usize,
        elements: Vec<f32>,
    },
    PackedVectors {
        vector_bytes: usize,
        bytes: Bytes,
    },
    /// Pairs of a little-endian index and a float, as Milvus sends them.
    Sparse(Vec<Bytes>),
}

/// Bytes of an index and its value in a sparse vector.
pub(super) const PAIR_BYTES: usize = 8;

impl Column {
    pub(super) fn new(name: &str, cells: Cells) -> Self {
        Self { name: name.to_owned(), cells, nulls: Vec::new() }
    }

    /// Reads a column of an answer. None for vectors, and for arrays without any item.
    pub(super) fn of_answer(column: v1::ColumnValues) -> Option<Self> {
        let cells = match column.values? {
            Values::Bools(list) => Cells::Bools(list.values),
            Values::Ints(list) => Cells::Ints(list.values),
            Values::Floats(list) => Cells::Floats(list.values),
            Values::Doubles(list) => Cells::Doubles(list.values),
            Values::Strings(list) => Cells::Strings(list.values),
            Values::Timestamps(list) => Cells::Timestamps(list.values),
            Values::Json(list) => Cells::Json(list.values),
            Values::Arrays(list) => {
                Cells::arrays(items_in(list.items?), list.lengths.iter().map(|len| *len as usize))
            }
            Values::Vectors(_) => return None,
        };
        let bits = column.nulls.iter().flat_map(|byte| (0..8).map(move |bit| byte >> bit & 1 == 1));
        Some(Self { name: column.name, nulls: bits.take(cells.len()).collect(), cells })
    }

    pub(super) fn is_null(&self, row: usize) -> bool {
        self.nulls.get(row) == Some(&true)
    }

    pub(super) fn pick(&self, rows: &[usize]) -> Self {
        let places: Vec<_> = rows.iter().copied().map(Some).collect();
        let nulls = rows.iter().filter_map(|row| self.nulls.get(*row).copied()).collect();
        Self { name: self.name.clone(), cells: self.cells.pick(&places, None), nulls }
    }

    pub(super) fn into_message(self) -> v1::ColumnValues {
        let byte =
            |bits: &[bool]| bits.iter().rev().fold(0, |byte, bit| byte << 1 | u8::from(*bit));
        let has_nulls = self.nulls.contains(&true);
        let nulls = if has_nulls { self.nulls.chunks(8).map(byte).collect() } else { Vec::new() };
        v1::ColumnValues { name: self.name, values: Some(self.cells.into_values()), nulls }
    }
}

impl Cells {
    pub(super) fn arrays(items: Self, lengths: impl Iterator<Item = usize>) -> Self {
        let mut offsets = vec![0];
        offsets.extend(lengths.scan(0, |end, len| {
            *end += len;
            Some(*end)
        }));
        Self::Arrays { items: Box::new(items), offsets }
    }

    pub(super) fn len(&self) -> usize {
        match self {
            Self::Bools(list) => list.len(),
            Self::Ints(list) | Self::Timestamps(list) => list.len(),
            Self::Floats(list) => list.len(),
            Self::Doubles(list) => list.len(),
            Self::Strings(list) | Self::Json(list) => list.len(),
            Self::Arrays { offsets, .. } => offsets.len() - 1,
            Self::FloatVectors { dim, elements } => elements.len() / dim,
            Self::PackedVectors { vector_bytes, bytes } => bytes.len() / vector_bytes,
            Self::Sparse(list) => list.len(),
        }
    }

    /// About the bytes that a row takes in a write.
    pub(super) fn row_bytes(&self, row: usize) -> usize {
        const NUMBER_BYTES: usize = 8;
        match self {
            Self::Bools(_)
            | Self::Ints(_)
            | Self::Floats(_)
            | Self::Doubles(_)
            | Self::Timestamps(_) => NUMBER_BYTES,
            Self::Strings(list) | Self::Json(list) => NUMBER_BYTES + list[row].len(),
            Self::Arrays { items, offsets } => (offsets[row]..offsets[row + 1])
                .fold(NUMBER_BYTES, |sum, item| sum + items.row_bytes(item)),
            Self::FloatVectors { dim, .. } => dim * size_of::<f32>(),
            Self::PackedVectors { vector_bytes, .. } => *vector_bytes,
            Self::Sparse(list) => NUMBER_BYTES + list[row].len(),
        }
    }

    /// The cells at some places. Where there is no place it has the default, or else a filler.
    pub(super) fn pick(&self, places: &[Option<usize>], default: Option<&ScalarValue>) -> Self {
        let (mut flag, mut int, mut float, mut text) = (false, 0, 0.0, String::new());
        match default {
            Some(ScalarValue::Bool(value)) => flag = *value,
            Some(ScalarValue::Int(value)) => int = *value,
            Some(ScalarValue::Float(value)) => float = *value,
            Some(ScalarValue::Text(value)) => text.clone_from(value),
            Some(ScalarValue::Array(_)) | None => {}
        }
        match self {
            Self::Bools(list) => Self::Bools(picked(list, places, &flag)),
            Self::Ints(list) => Self::Ints(picked(list, places, &int)),
            #[expect(clippy::cast_possible_truncation, reason = "the default of a 32-bit column")]
            Self::Floats(list) => Self::Floats(picked(list, places, &(float as f32))),
            Self::Doubles(list) => Self::Doubles(picked(list, places, &float)),
            Self::Strings(list) => Self::Strings(picked(list, places, &text)),
            Self::Timestamps(list) => Self::Timestamps(picked(list, places, &int)),
            Self::Json(list) => Self::Json(picked(list, places, &text)),
            Self::Arrays { items, offsets } => {
                let ranges =
                    places.iter().map(|at| at.map_or(0..0, |at| offsets[at]..offsets[at + 1]));
                let kept: Vec<_> = ranges.clone().flatten().map(Some).collect();
                Self::arrays(items.pick(&kept, None), ranges.map(|range| range.len()))
            }
            Self::FloatVectors { dim, elements } => {
                Self::FloatVectors { dim: *dim, elements: picked_runs(elements, places, *dim) }
            }
            Self::PackedVectors { vector_bytes, bytes } => Self::PackedVectors {
                vector_bytes: *vector_bytes,
                bytes: picked_runs(bytes, places, *vector_bytes).into(),
            },
            Self::Sparse(list) => Self::Sparse(picked(list, places, &Bytes::new())),
        }
    }

    /// Adds single values of the same type. Says whether they had it.
    pub(super) fn append(&mut self, more: Self) -> bool {
        match (self, more) {
            (Self::Bools(list), Self::Bools(more)) => list.extend(more),
            (Self::Ints(list), Self::Ints(more))
            | (Self::Timestamps(list), Self::Timestamps(more)) => list.extend(more),
            (Self::Floats(list), Self::Floats(more)) => list.extend(more),
            (Self::Doubles(list), Self::Doubles(more)) => list.extend(more),
            (Self::Strings(list), Self::Strings(more)) => list.extend(more),
            _ => return false,
        }
        true
    }

    fn into_values(self) -> Values {
        let vectors = |data| Values::Vectors(v1::Vectors { data: Some(data), element: 0 });
        let count = |len: usize| u32::try_from(len).expect("a message is shorter than 4 GiB");
        match self {
            Self::Bools(values) => Values::Bools(v1::BoolValues { values }),
            Self::Ints(values) => Values::Ints(v1::IntValues { values }),
            Self::Floats(values) => Values::Floats(v1::FloatValues { values }),
            Self::Doubles(values) => Values::Doubles(v1::DoubleValues { values }),
            Self::Strings(values) => Values::Strings(v1::StringValues { values }),
            Self::Timestamps(values) => Values::Timestamps(v1::IntValues { values }),
            Self::Json(values) => Values::Json(v1::StringValues { values }),
            Self::Arrays { items, offsets } => Values::Arrays(v1::ArrayValues {
                lengths: offsets.windows(2).map(|ends| count(ends[1] - ends[0])).collect(),
                items: items_out(items.into_values()),
            }),
            Self::FloatVectors { elements, .. } => {
                vectors(Data::Floats(v1::FloatValues { values: elements }))
            }
            Self::PackedVectors { bytes, .. } => vectors(Data::Packed(bytes)),
            Self::Sparse(rows) => {
                let lengths = rows.iter().map(|row| count(row.len() / PAIR_BYTES)).collect();
                let (indexes, values) = rows.iter().flat_map(|row| pairs(row)).unzip();
                vectors(Data::Sparse(v1::SparseVectors { lengths, indexes, values }))
            }
        }
    }
}

/// The indexes and values of a sparse vector.
pub(super) fn pairs(row: &[u8]) -> impl Iterator<Item = (u32, f32)> {
    let (halves, _) = row.as_chunks::<{ PAIR_BYTES / 2 }>();
    let (pairs, _) = halves.as_chunks();
    pairs.iter().map(|[index, value]| (u32::from_le_bytes(*index), f32::from_le_bytes(*value)))
}

fn picked<T: Clone>(values: &[T], places: &[Option<usize>], filler: &T) -> Vec<T> {
    places.iter().map(|at| at.map_or(filler, |at| &values[at]).clone()).collect()
}

fn picked_runs<T: Copy + Default>(values: &[T], places: &[Option<usize>], run: usize) -> Vec<T> {
    let mut picked = Vec::with_capacity(places.len() * run);
    for at in places {
        match at {
            Some(at) => picked.extend_from_slice(&values[at * run..][..run]),
            None => picked.resize(picked.len() + run, T::default()),
        }
    }
    picked
}

fn items_in(items: Items) -> Cells {
    match items {
        Items::Bools(list) => Cells::Bools(list.values),
        Items::Ints(list) => Cells::Ints(list.values),
        Items::Floats(list) => Cells::Floats(list.values),
        Items::Doubles(list) => Cells::Doubles(list.values),
        Items::Strings(list) => Cells::Strings(list.values),
        Items::Timestamps(list) => Cells::Timestamps(list.values),
    }
}

fn items_out(values: Values) -> Option<Items> {
    match values {
        Values::Bools(list) => Some(Items::Bools(list)),
        Values::Ints(list) => Some(Items::Ints(list)),
        Values::Floats(list) => Some(Items::Floats(list)),
        Values::Doubles(list) => Some(Items::Doubles(list)),
        Values::Strings(list) => Some(Items::Strings(list)),
        Values::Timestamps(list) => Some(Items::Timestamps(list)),
        Values::Json(_) | Values::Arrays(_) | Values::Vectors(_) => None,
    }
}
