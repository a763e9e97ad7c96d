//! Rows to write, and their division into writes of ours.

use super::cells::Column;
use crate::proto::schema::{IDs, LongArray, StringArray, i_ds::IdField};
use std::collections::{HashMap, HashSet};
use std::ops::Range;
use vicinal_api::v1::{self, ids::Kind};
use vicinal_types::limits;

/// Bytes of one write. It leaves room within the limit of a message.
const WRITE_BYTES_MAX: usize = limits::MESSAGE_BYTES_MAX / 4 * 3;

#[derive(Clone)]
pub(super) struct Batch {
    pub(super) keys: Keys,
    pub(super) columns: Vec<Column>,
}

#[derive(Clone)]
pub(super) enum Keys {
    Ints(Vec<i64>),
    Strings(Vec<String>),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Key<'a> {
    Int(i64),
    String(&'a str),
}

impl Batch {
    pub(super) fn pick(&self, rows: &[usize]) -> Self {
        let columns = self.columns.iter().map(|column| column.pick(rows)).collect();
        Self { keys: self.keys.pick(rows), columns }
    }

    pub(super) fn last_of_each_key(self) -> Self {
        let rows = self.keys.last_places();
        if rows.len() == self.keys.len() { self } else { self.pick(&rows) }
    }

    /// Cuts it into parts that one write takes. Each part is made when it is asked for.
    pub(super) fn parts(self, rows_max: usize) -> impl Iterator<Item = v1::RowBatch> + Send {
        let (ranges, mut whole) = (self.ranges(rows_max), Some(self));
        let is_one = ranges.len() == 1;
        ranges.into_iter().filter_map(move |rows| {
            let part = match is_one {
                true => whole.take()?,
                false => whole.as_ref()?.pick(&Vec::from_iter(rows)),
            };
            let columns = part.columns.into_iter().map(Column::into_message).collect();
            Some(v1::RowBatch { ids: Some(part.keys.into_message()), columns })
        })
    }

    fn ranges(&self, rows_max: usize) -> Vec<Range<usize>> {
        let (mut ranges, mut start, mut bytes) = (Vec::new(), 0, 0);
        for (row, key) in self.keys.iter().enumerate() {
            let cells: usize = self.columns.iter().map(|column| column.cells.row_bytes(row)).sum();
            let row_bytes = cells + key.bytes();
            if row > start && (row - start == rows_max || bytes + row_bytes > WRITE_BYTES_MAX) {
                ranges.push(start..row);
                (start, bytes) = (row, 0);
            }
            bytes += row_bytes;
        }
        ranges.extend(Some(start..self.keys.len()).filter(|last| !last.is_empty()));
        ranges
    }
}

impl Keys {
    pub(super) fn of_message(ids: Option<v1::Ids>) -> Self {
        match ids.and_then(|ids| ids.kind) {
            Some(Kind::Ints(ids)) => Self::Ints(ids.values),
            Some(Kind::Strings(ids)) => Self::Strings(ids.values),
            None => Self::Ints(Vec::new()),
        }
    }

    pub(super) fn len(&self) -> usize {
        match self {
            Self::Ints(ids) => ids.len(),
            Self::Strings(ids) => ids.len(),
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Key<'_>> {
        (0..self.len()).map(move |row| match self {
            Self::Ints(ids) => Key::Int(ids[row]),
            Self::Strings(ids) => Key::String(&ids[row]),
        })
    }

    pub(super) fn pick(&self, rows: &[usize]) -> Self {
        match self {
            Self::Ints(ids) => Self::Ints(rows.iter().map(|row| ids[*row]).collect()),
            Self::Strings(ids) => Self::Strings(rows.iter().map(|row| ids[*row].clone()).collect()),
        }
    }

    /// Puts other keys of the same type at some rows.
    pub(super) fn put(&mut self, rows: &[usize], other: Self) {
        match (self, other) {
            (Self::Ints(ids), Self::Ints(new)) => {
                rows.iter().zip(new).for_each(|(row, key)| ids[*row] = key)
            }
            (Self::Strings(ids), Self::Strings(new)) => {
                rows.iter().zip(new).for_each(|(row, key)| ids[*row] = key)
            }
            _ => unreachable!("a collection has keys of one type"),
        }
    }

    /// The last row of each key.
    pub(super) fn places(&self) -> HashMap<Key<'_>, usize> {
        self.iter().zip(0..).collect()
    }

    /// The last row of each key, in order.
    pub(super) fn last_places(&self) -> Vec<usize> {
        if matches!(self, Self::Ints(ids) if ids.is_sorted_by(|a, b| a < b)) {
            return (0..self.len()).collect();
        }
        let mut rows = Vec::from_iter(self.places().into_values());
        rows.sort_unstable();
        rows
    }

    pub(super) fn without(&self, other: &Self) -> Self {
        let other: HashSet<_> = other.iter().collect();
        self.retained(|key| !other.contains(&key))
    }

    /// Those that a row can have, each once.
    pub(super) fn possible(&self) -> Self {
        self.pick(&self.last_places()).retained(Key::is_possible)
    }

    pub(super) fn into_message(self) -> v1::Ids {
        let kind = match self {
            Self::Ints(values) => Kind::Ints(v1::IntIds { values }),
            Self::Strings(values) => Kind::Strings(v1::StringIds { values }),
        };
        v1::Ids { kind: Some(kind) }
    }

    pub(super) fn into_answer(self) -> IDs {
        let id_field = match self {
            Self::Ints(data) => IdField::IntId(LongArray { data }),
            Self::Strings(data) => IdField::StrId(StringArray { data }),
        };
        IDs { id_field: Some(id_field) }
    }

    fn retained<'a>(&'a self, is_kept: impl Fn(Key<'a>) -> bool) -> Self {
        let rows = self.iter().enumerate().filter(|(_, key)| is_kept(*key)).map(|(row, _)| row);
        self.pick(&Vec::from_iter(rows))
    }
}

impl Key<'_> {
    pub(super) fn is_possible(self) -> bool {
        (1..=limits::ID_BYTES_MAX).contains(&self.bytes())
    }

    pub(super) fn bytes(self) -> usize {
        match self {
            Self::Int(_) => size_of::<i64>(),
            Self::String(key) => key.len(),
        }
    }
}
