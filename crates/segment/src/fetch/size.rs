//! How large an answer gets, known before its rows are copied.

use super::{Source, Wanted};
use crate::budget::AnswerMemory;
use crate::columns::{self, IdRef, id_ref};
use arrow_array::ArrayRef;
use arrow_array::cast::AsArray as _;
use std::ops::{AddAssign, Range};
use std::sync::atomic::{AtomicUsize, Ordering};
use vicinal_types::{ColumnType, Error, Result, ScalarType};

/// What an integer, or the length of a text, takes at most.
const NUMBER_BYTES_MAX: usize = 10;

/// What values take in a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Size {
    /// Bytes that are sent as they are: of texts, floats and vectors.
    bytes: usize,
    /// Integers and lengths, each of one to [`NUMBER_BYTES_MAX`] bytes.
    numbers: usize,
}

impl Size {
    /// Bytes that they take at least.
    fn least(self) -> usize {
        self.bytes + self.numbers
    }

    /// Bytes that they take at most.
    pub fn most(self) -> usize {
        self.bytes + NUMBER_BYTES_MAX * self.numbers
    }
}

impl AddAssign for Size {
    fn add_assign(&mut self, other: Self) {
        self.bytes += other.bytes;
        self.numbers += other.numbers;
    }
}

impl Wanted<'_> {
    /// What a row takes in an answer.
    pub fn size(&self, (rows, row): Source<'_>) -> Size {
        let at = row as usize;
        let mut size = match id_ref(&rows.ids, at) {
            IdRef::Int(_) => Size { bytes: 0, numbers: 1 },
            IdRef::Str(id) => Size { bytes: id.len(), numbers: 1 },
        };
        for (column, default) in self.columns.iter().zip(&self.defaults) {
            size += match column.kind {
                ColumnType::Vector(kind) => {
                    Size { bytes: self.element(kind).row_bytes(kind.dim()), numbers: 0 }
                }
                ColumnType::Scalar { scalar, .. } => match rows.scalars(column.id) {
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
        | ScalarType::Timestamp => Size { bytes: 0, numbers: count },
        ScalarType::Float32 => Size { bytes: 4 * count, numbers: 0 },
        ScalarType::Float64 => Size { bytes: 8 * count, numbers: 0 },
        ScalarType::String | ScalarType::Json => {
            let texts = between(values.as_string::<i32>().value_offsets());
            Size { bytes: texts.len(), numbers: count }
        }
        ScalarType::Array(item) => {
            let lists = values.as_list::<i32>();
            let mut size = of_values(item.scalar(), lists.values(), between(lists.value_offsets()));
            size += Size { bytes: 0, numbers: count };
            size
        }
    }
}

/// What the rows of an answer may take, all of its queries together.
#[derive(Debug)]
pub struct AnswerRoom {
    bytes_max: usize,
    taken: AtomicUsize,
    memory: AnswerMemory,
}

impl AnswerRoom {
    /// Room for so many bytes, in this memory.
    pub fn new(bytes_max: usize, memory: AnswerMemory) -> Self {
        Self { bytes_max, taken: AtomicUsize::new(0), memory }
    }

    /// As much for another answer.
    pub fn another(&self) -> Self {
        Self::new(self.bytes_max, self.memory.another())
    }

    /// The same without a limit but that of the memory: for pages, which end where they must.
    pub fn unbounded(self) -> Self {
        Self { bytes_max: usize::MAX, ..self }
    }

    /// Takes room for some rows; whether there was enough. If not, they need not be copied:
    /// there will be no answer.
    pub fn take(&self, rows: impl Iterator<Item = Size>) -> bool {
        let bytes: usize = rows.map(Size::least).sum();
        let before = self.taken.fetch_add(bytes, Ordering::Relaxed);
        before.saturating_add(bytes) <= self.bytes_max && self.memory.take(bytes)
    }

    /// Refuses an answer that is too large for a message or for the memory that is left.
    /// Else its memory is that of the one who sends it.
    ///
    /// # Errors
    /// `Exhausted` naming the limit.
    pub fn check(&self) -> Result<AnswerMemory> {
        let (bytes, max) = (self.taken.load(Ordering::Relaxed), self.bytes_max);
        if bytes <= max {
            self.memory.check()?;
            return Ok(self.memory.hand_over());
        }
        Err(Error::exhausted(format!(
            "the answer has {bytes} bytes at least, more than the {max} of one message; ask for fewer rows or columns"
        )))
    }
}
