//! Taking rows out of the columns of several answers.

use super::{malformed, redeclared};
use crate::convert::ids_of;
use std::mem::discriminant;
use vicinal_api::v1;
use vicinal_api::v1::array_values::Items;
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::vectors::Data;
use vicinal_engine::IdRef;
use vicinal_types::Result;

/// A row of an answer: the index of a block, and a row of that block.
pub(super) type Pick = (usize, usize);

/// The rows of one answer.
pub(super) struct Block<'a> {
    pub(super) ids: Vec<IdRef<'a>>,
    kind: Option<&'a v1::ids::Kind>,
    columns: &'a [v1::ColumnValues],
}

/// The values of one column in one block, and the range of them that each row has.
struct Run<'a, T> {
    values: &'a [T],
    /// Where the values of each row begin, and where the last ends.
    starts: Vec<usize>,
}

/// One column in all blocks, and the rows to take of it.
struct Taking<'a> {
    /// The column's values in each block, with the block's row count.
    columns: Vec<(&'a Values, usize)>,
    picks: &'a [Pick],
}

impl<'a> Block<'a> {
    pub(super) fn new(ids: Option<&'a v1::Ids>, columns: &'a [v1::ColumnValues]) -> Self {
        Self { ids: ids_of(ids), kind: ids.and_then(|ids| ids.kind.as_ref()), columns }
    }

    pub(super) fn of_rows(rows: Option<&'a v1::RowBatch>) -> Self {
        rows.map_or(Self::new(None, &[]), |rows| Self::new(rows.ids.as_ref(), &rows.columns))
    }

    fn column(&self, name: &str) -> Option<&'a v1::ColumnValues> {
        self.columns.iter().find(|column| column.name == name)
    }
}

/// Copies the picked rows into one batch. A column that is being added or dropped may be missing
/// from some blocks, and is then left out.
///
/// # Errors
/// `Unavailable` if a name stands for columns of different types.
pub(super) fn take(blocks: &[Block<'_>], picks: &[Pick]) -> Result<v1::RowBatch> {
    let Some(first) = blocks.first() else { return Ok(v1::RowBatch::default()) };
    let (mut ints, mut texts) = (Vec::new(), Vec::new());
    for &(block, row) in picks {
        match blocks.get(block).and_then(|block| block.ids.get(row)).ok_or_else(malformed)? {
            IdRef::Int(id) => ints.push(*id),
            IdRef::Str(id) => texts.push((*id).to_owned()),
        }
    }
    let kind = first.kind.map(|kind| match kind {
        v1::ids::Kind::Ints(_) => v1::ids::Kind::Ints(v1::IntIds { values: ints }),
        v1::ids::Kind::Strings(_) => v1::ids::Kind::Strings(v1::StringIds { values: texts }),
    });
    let mut columns = Vec::with_capacity(first.columns.len());
    for v1::ColumnValues { name, .. } in first.columns {
        let all: Option<Vec<_>> = blocks.iter().map(|block| block.column(name)).collect();
        let Some(all) = all else { continue };
        let with_rows = all.iter().zip(blocks);
        let with_rows =
            with_rows.map(|(column, block)| Some((column.values.as_ref()?, block.ids.len())));
        let with_rows = with_rows.collect::<Option<_>>().ok_or_else(malformed)?;
        let values = Some(Taking { columns: with_rows, picks }.values()?);
        columns.push(v1::ColumnValues { name: name.clone(), values, nulls: nulls(&all, picks) });
    }
    Ok(v1::RowBatch { ids: Some(v1::Ids { kind }), columns })
}

fn nulls(columns: &[&v1::ColumnValues], picks: &[Pick]) -> Vec<u8> {
    let mut nulls = Vec::new();
    for (at, &(block, row)) in picks.iter().enumerate() {
        if columns[block].nulls.get(row / 8).is_some_and(|byte| byte & (1 << (row % 8)) != 0) {
            nulls.resize(picks.len().div_ceil(8), 0);
            nulls[at / 8] |= 1 << (at % 8);
        }
    }
    nulls
}

/// Takes the values of a column whose messages have one variant with a field `values`.
macro_rules! taken {
    ($taking:expr, $variant:path, $message:ident) => {
        $variant(v1::$message {
            values: $taking.even(|values| match values {
                $variant(part) => Some(&part.values[..]),
                _ => None,
            })?,
        })
    };
}

/// Like [`taken`], for the items of arrays.
macro_rules! taken_items {
    ($taking:expr, $variant:path, $message:ident) => {
        $variant(v1::$message {
            values: $taking.items(|items| match items {
                $variant(part) => Some(&part.values[..]),
                _ => None,
            })?,
        })
    };
}

impl<'a> Taking<'a> {
    fn values(&self) -> Result<Values> {
        let first = self.columns[0].0;
        if self.columns.iter().any(|(values, _)| discriminant(*values) != discriminant(first)) {
            return Err(redeclared());
        }
        Ok(match first {
            Values::Bools(_) => taken!(self, Values::Bools, BoolValues),
            Values::Ints(_) => taken!(self, Values::Ints, IntValues),
            Values::Floats(_) => taken!(self, Values::Floats, FloatValues),
            Values::Doubles(_) => taken!(self, Values::Doubles, DoubleValues),
            Values::Strings(_) => taken!(self, Values::Strings, StringValues),
            Values::Timestamps(_) => taken!(self, Values::Timestamps, IntValues),
            Values::Json(_) => taken!(self, Values::Json, StringValues),
            Values::Vectors(vectors) => Values::Vectors(self.vectors(vectors)?),
            Values::Arrays(_) => Values::Arrays(self.arrays()?),
        })
    }

    fn vectors(&self, first: &v1::Vectors) -> Result<v1::Vectors> {
        let element = first.element;
        let data_of = |values: &'a Values| {
            let Values::Vectors(part) = values else { return None };
            part.data.as_ref().filter(|_| part.element == element)
        };
        let data = match first.data.as_ref().ok_or_else(malformed)? {
            Data::Packed(_) => {
                let bytes = self.even(|values| match data_of(values)? {
                    Data::Packed(bytes) => Some(&bytes[..]),
                    Data::Floats(_) | Data::Sparse(_) | Data::Multi(_) => None,
                });
                Data::Packed(bytes?.into())
            }
            Data::Sparse(_) => {
                let part = |values| {
                    if let Data::Sparse(part) = data_of(values)? { Some(part) } else { None }
                };
                Data::Sparse(v1::SparseVectors {
                    lengths: self.even(|values| Some(&part(values)?.lengths[..]))?,
                    indexes: self.uneven(|values| {
                        part(values).map(|sparse| (&sparse.lengths[..], &sparse.indexes[..]))
                    })?,
                    values: self.uneven(|values| {
                        part(values).map(|sparse| (&sparse.lengths[..], &sparse.values[..]))
                    })?,
                })
            }
            Data::Multi(_) => Data::Multi(self.lists(|values| {
                if let Data::Multi(part) = data_of(values)? { Some(part) } else { None }
            })?),
            Data::Floats(_) => {
                let floats = self.even(|values| match data_of(values)? {
                    Data::Floats(part) => Some(&part.values[..]),
                    Data::Packed(_) | Data::Sparse(_) | Data::Multi(_) => None,
                });
                Data::Floats(v1::FloatValues { values: floats? })
            }
        };
        Ok(v1::Vectors { data: Some(data), element })
    }

    /// Takes packed lists of vectors. A block without vectors does not tell their size.
    fn lists(
        &self,
        part: impl Fn(&'a Values) -> Option<&'a v1::MultiVectors>,
    ) -> Result<v1::MultiVectors> {
        let (mut runs, mut known_width) = (Vec::with_capacity(self.columns.len()), None);
        for &(values, _) in &self.columns {
            let v1::MultiVectors { counts, packed, .. } = part(values).ok_or_else(redeclared)?;
            let width = packed.len().checked_div(counts.iter().map(|count| *count as usize).sum());
            if width.is_some_and(|width| *known_width.get_or_insert(width) != width) {
                return Err(redeclared());
            }
            let mut starts = vec![0];
            for (row, count) in counts.iter().enumerate() {
                starts.push(starts[row] + *count as usize * width.unwrap_or(0));
            }
            runs.push(Run { values: &packed[..], starts });
        }
        let counts = self.even(|values| Some(&part(values)?.counts[..]))?;
        Ok(v1::MultiVectors { counts, packed: self.copy(&runs)?.into(), floats: Vec::new() })
    }

    fn arrays(&self) -> Result<v1::ArrayValues> {
        let lengths = self.even(|values| arrays_of(values).map(|arrays| &arrays.lengths[..]))?;
        let first = self.columns.iter().find_map(|(values, _)| arrays_of(values)?.items.as_ref());
        let items = match first {
            None => None,
            Some(Items::Bools(_)) => Some(taken_items!(self, Items::Bools, BoolValues)),
            Some(Items::Ints(_)) => Some(taken_items!(self, Items::Ints, IntValues)),
            Some(Items::Floats(_)) => Some(taken_items!(self, Items::Floats, FloatValues)),
            Some(Items::Doubles(_)) => Some(taken_items!(self, Items::Doubles, DoubleValues)),
            Some(Items::Strings(_)) => Some(taken_items!(self, Items::Strings, StringValues)),
            Some(Items::Timestamps(_)) => Some(taken_items!(self, Items::Timestamps, IntValues)),
        };
        Ok(v1::ArrayValues { lengths, items })
    }

    /// Takes from a column in which all rows have the same number of values.
    fn even<T: Clone + 'a>(&self, part: impl Fn(&'a Values) -> Option<&'a [T]>) -> Result<Vec<T>> {
        let (mut runs, mut known_width) = (Vec::with_capacity(self.columns.len()), None);
        for &(values, row_count) in &self.columns {
            let values = part(values).ok_or_else(redeclared)?;
            let width = values.len().checked_div(row_count).unwrap_or(0);
            if row_count > 0 && *known_width.get_or_insert(width) != width {
                return Err(redeclared());
            }
            runs.push(Run { values, starts: (0..=row_count).map(|row| row * width).collect() });
        }
        self.copy(&runs)
    }

    /// Takes the items of arrays.
    fn items<T: Clone + 'a>(&self, part: impl Fn(&'a Items) -> Option<&'a [T]>) -> Result<Vec<T>> {
        self.uneven(|values| {
            let arrays = arrays_of(values)?;
            Some((&arrays.lengths[..], arrays.items.as_ref().map_or(Some(&[][..]), &part)?))
        })
    }

    /// Takes from a column that gives the number of values in each row.
    fn uneven<T: Clone + 'a>(
        &self,
        part: impl Fn(&'a Values) -> Option<(&'a [u32], &'a [T])>,
    ) -> Result<Vec<T>> {
        let run = |&(values, _): &(&'a Values, usize)| {
            let (lengths, values) = part(values)?;
            let mut starts = vec![0];
            for (row, len) in lengths.iter().enumerate() {
                starts.push(starts[row] + *len as usize);
            }
            Some(Run { values, starts })
        };
        self.copy(&self.columns.iter().map(run).collect::<Option<Vec<_>>>().ok_or_else(redeclared)?)
    }

    fn copy<T: Clone>(&self, runs: &[Run<'_, T>]) -> Result<Vec<T>> {
        let mut taken = Vec::new();
        for &(block, row) in self.picks {
            let Run { values, starts } = &runs[block];
            let of_row = starts.get(row + 1).and_then(|end| values.get(starts[row]..*end));
            taken.extend_from_slice(of_row.ok_or_else(malformed)?);
        }
        Ok(taken)
    }
}

fn arrays_of(values: &Values) -> Option<&v1::ArrayValues> {
    if let Values::Arrays(arrays) = values { Some(arrays) } else { None }
}
