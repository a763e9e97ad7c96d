//! Computes the size of an answer before its rows are copied.

use super::{Source, Wanted};
use crate::budget::AnswerMemory;
use crate::columns::{self, IdRef, id_ref};
use arrow_array::ArrayRef;
use arrow_array::cast::AsArray as _;
use std::ops::{AddAssign, Range};
use std::sync::atomic::{AtomicUsize, Ordering};
use vicinal_types::{ColumnType, Error, IdType, Result, ScalarType, Schema};

/// Maximum encoded size of an integer or a string length.
const NUMBER_BYTES_MAX: usize = 10;

/// The memory of an integer, which may take one byte in a message: once in its array, and once converted.
const NUMBER_MEMORY_BYTES: usize = 2 * size_of::<i64>();

/// The same for an empty text.
const TEXT_MEMORY_BYTES: usize = size_of::<i32>() + size_of::<String>();

/// So few numbers of a query are not counted. They are a million in the largest batch.
const FEW_NUMBERS: usize = 64;

/// The size of values in a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Size {
    /// Bytes of strings, floats and vectors, which are sent unchanged.
    bytes: usize,
    /// Integers and lengths, each of one to [`NUMBER_BYTES_MAX`] bytes.
    numbers: usize,
    /// The memory that the values with those numbers take besides their bytes.
    overhead: usize,
}

impl Size {
    /// Just so many bytes.
    pub fn of_bytes(bytes: usize) -> Self {
        Self { bytes, ..Self::default() }
    }

    fn of_numbers(count: usize) -> Self {
        Self { bytes: 0, numbers: count, overhead: count * NUMBER_MEMORY_BYTES }
    }

    fn of_texts(count: usize, bytes: usize) -> Self {
        Self { bytes, numbers: count, overhead: count * TEXT_MEMORY_BYTES }
    }

    /// The minimum size in bytes.
    fn least(self) -> usize {
        self.bytes + self.numbers
    }

    /// The maximum size in bytes.
    pub fn most(self) -> usize {
        self.bytes + NUMBER_BYTES_MAX * self.numbers
    }
}

impl AddAssign for Size {
    fn add_assign(&mut self, other: Self) {
        self.bytes += other.bytes;
        self.numbers += other.numbers;
        self.overhead += other.overhead;
    }
}

impl Wanted<'_> {
    /// The size that every row has in an answer, if it is only an integer id.
    pub fn size_of_any(&self, schema: &Schema) -> Option<Size> {
        let is_bare = self.columns.is_empty()
            && schema.id_type() == IdType::Int64
            && schema.shard_key().is_none();
        is_bare.then_some(Size::of_numbers(1))
    }

    /// The size of a row in an answer.
    pub fn size(&self, (rows, row): Source<'_>) -> Size {
        let at = row as usize;
        let of_value = |value| match value {
            IdRef::Int(_) => Size::of_numbers(1),
            IdRef::Str(text) => Size::of_texts(1, text.len()),
        };
        let mut size = of_value(id_ref(&rows.ids, at));
        if let Some(keys) = rows.keys() {
            size += of_value(crate::names::key_ref(keys, at));
        }
        for (column, default) in self.columns.iter().zip(&self.defaults) {
            size += match column.kind {
                ColumnType::Vector(kind) => {
                    Size::of_bytes(self.element(kind).row_bytes(kind.dim()))
                }
                ColumnType::Scalar { scalar, .. } => match rows.scalars(column.id) {
                    Some(values) if column.sparse.is_some() => {
                        let count = columns::sparse::pairs(values, at).len();
                        Size { bytes: 4 * count, ..Size::of_numbers(1 + count) }
                    }
                    Some(values) if let Some(kind) = column.multi => {
                        let bytes = columns::multi::list(values, at, kind).vectors.len();
                        Size { bytes, ..Size::of_numbers(1) }
                    }
                    Some(values) => of_values(scalar, values, at..at + 1),
                    // The row is older than the column.
                    None => *default.get_or_init(|| {
                        let default = columns::constant(scalar, column.default.as_ref(), 1);
                        of_values(scalar, &default, 0..1)
                    }),
                },
            };
        }
        size
    }
}

fn of_values(scalar: ScalarType, values: &ArrayRef, range: Range<usize>) -> Size {
    let count = range.len();
    let between = |offsets: &[i32]| {
        let offset = |at: usize| offsets[at].cast_unsigned() as usize;
        offset(range.start)..offset(range.end)
    };
    match scalar {
        ScalarType::Bool
        | ScalarType::Int8
        | ScalarType::Int16
        | ScalarType::Int32
        | ScalarType::Int64
        | ScalarType::Timestamp => Size::of_numbers(count),
        ScalarType::Float32 => Size::of_bytes(4 * count),
        ScalarType::Float64 => Size::of_bytes(8 * count),
        ScalarType::String | ScalarType::Json => {
            let texts = between(values.as_string::<i32>().value_offsets());
            Size::of_texts(count, texts.len())
        }
        ScalarType::Array(item) => {
            let lists = values.as_list::<i32>();
            let mut size = of_values(item.scalar(), lists.values(), between(lists.value_offsets()));
            size += Size::of_numbers(count);
            size
        }
    }
}

/// The size budget for the rows of an answer, shared by all its queries.
#[derive(Debug)]
pub struct AnswerRoom {
    bytes_max: usize,
    taken: AtomicUsize,
    numbers: AtomicUsize,
    overhead: AtomicUsize,
    memory: AnswerMemory,
}

impl AnswerRoom {
    /// Room for `bytes_max` bytes, charged to `memory`.
    pub fn new(bytes_max: usize, memory: AnswerMemory) -> Self {
        let zero = AtomicUsize::default;
        Self { bytes_max, taken: zero(), numbers: zero(), overhead: zero(), memory }
    }

    /// A budget of the same size for another answer.
    pub fn another(&self) -> Self {
        Self::new(self.bytes_max, self.memory.another())
    }

    /// Removes the size limit, leaving only the memory limit. Used for pages, which are already cut
    /// to size.
    pub fn unbounded(self) -> Self {
        Self { bytes_max: usize::MAX, ..self }
    }

    /// Reserves room for some rows and returns whether they fit. If not, the answer will be
    /// refused, so they need not be copied.
    pub fn take(&self, rows: impl Iterator<Item = Size>) -> bool {
        let mut size = Size::default();
        rows.for_each(|row| size += row);
        let bytes = size.least();
        let before = self.taken.fetch_add(bytes, Ordering::Relaxed);
        before.saturating_add(bytes) <= self.bytes_max
            && (size.numbers <= FEW_NUMBERS || self.take_overhead(size))
            && self.memory.take(bytes)
    }

    fn take_overhead(&self, size: Size) -> bool {
        self.numbers.fetch_add(size.numbers, Ordering::Relaxed);
        self.holds(self.overhead.fetch_add(size.overhead, Ordering::Relaxed) + size.overhead)
    }

    /// Whether the values of one request may have this overhead. A page is already cut to size.
    fn holds(&self, overhead: usize) -> bool {
        self.bytes_max == usize::MAX || overhead <= self.memory.request_bytes_max()
    }

    /// Refuses an answer that is too large for a message or for the remaining memory. Otherwise
    /// hands its memory reservation to the sender.
    ///
    /// # Errors
    /// `Exhausted` naming the limit.
    pub fn check(&self) -> Result<AnswerMemory> {
        let (bytes, max) = (self.taken.load(Ordering::Relaxed), self.bytes_max);
        if bytes <= max {
            let numbers = self.numbers.load(Ordering::Relaxed);
            if numbers > 0 && !self.holds(self.overhead.load(Ordering::Relaxed)) {
                return Err(Error::exhausted(format!(
                    "the {numbers} values of the answer need more than {} bytes of memory, its share of memory.limit_bytes; ask for fewer rows or columns",
                    self.memory.request_bytes_max()
                )));
            }
            self.memory.check()?;
            return Ok(self.memory.hand_over());
        }
        Err(Error::exhausted(format!(
            "the answer has {bytes} bytes at least, more than the {max} of one message; ask for fewer rows or columns"
        )))
    }
}
