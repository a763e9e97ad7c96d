//! The limit on the bytes that an update copies from the columns that it does not set.
//!
//! A row that is older than a column has no value in it until a flush or a merge writes the default
//! there. Both forms must count the same, so a value that equals its column's default counts
//! nothing. Defaults have their own bound: validation limits the rows of an update by their size.
//!
//! In a shard that is alone, a dropped column counts for as long as a segment holds it. A replay is
//! safe, because a refusal keeps those columns until it is durable. Replicas merge at different
//! times, so for them a column stops counting at its fence.

use super::far_values::FarValues;
use super::state::{LiveRow, State};
use crate::command::Updated;
use crate::shard::Settings;
use arrow_array::{ArrayRef, new_null_array};
use std::collections::BTreeMap;
use vicinal_segment::columns;
use vicinal_types::limits::UPDATED_BYTES_MAX;
use vicinal_types::{ColumnId, ColumnType, ErrorKind};

/// An update with the rows that it would rewrite.
pub(super) struct Copies<'a> {
    pub(super) update: &'a Updated,
    pub(super) places: &'a [LiveRow],
    pub(super) settings: &'a Settings,
    pub(super) far: &'a FarValues,
}

impl Copies<'_> {
    /// Refuses the update at `index` if it would copy too many bytes.
    pub(super) fn check(&self, state: &mut State, index: u64) -> Result<(), (ErrorKind, String)> {
        // Comparing values is slow. Most updates fit even if their defaults are counted.
        let stored = self.values(state).map(|(_, array, row)| columns::value_bytes(array, row));
        if stored.sum::<usize>() <= UPDATED_BYTES_MAX && !self.far.are_too_many {
            return Ok(());
        }
        let (mut bytes, mut defaults) = (0, BTreeMap::new());
        for (id, array, row) in self.values(state) {
            let default = defaults.entry(id).or_insert_with(|| self.default(id, array));
            if *array.slice(row, 1) != **default {
                bytes += columns::value_bytes(array, row);
            }
        }
        if bytes <= UPDATED_BYTES_MAX && !self.far.are_too_many {
            return Ok(());
        }
        // A replay after a crash must find all these columns, including any dropped since.
        state.reads(index, defaults.into_keys());
        let rows = self.places.len();
        Err((
            ErrorKind::Exhausted,
            format!(
                "{rows} rows of an update have {bytes} bytes in columns that it does not set, which are copied; the limit is {UPDATED_BYTES_MAX}; nothing was changed: update fewer rows at once, or by a filter with `in_parts` (`--in-parts`)"
            ),
        ))
    }

    /// Each stored value that is copied: its column, its array and its place there.
    fn values<'s>(
        &'s self,
        state: &'s State,
    ) -> impl Iterator<Item = (ColumnId, &'s ArrayRef, usize)> {
        self.places.iter().flat_map(move |place| {
            let (rows, row) = self.far.source(state.source(*place));
            let kept = rows.scalars.iter().filter(|(id, _)| self.update.copies(*id));
            kept.map(move |(id, array)| (*id, array, row as usize))
        })
    }

    /// The value that a file gets for rows without the column.
    fn default(&self, id: ColumnId, array: &ArrayRef) -> ArrayRef {
        let mut known = self.settings.schema.columns().iter().chain(&self.settings.dropped);
        match known.find(|column| column.id == id).map(|column| (column.kind, &column.default)) {
            Some((ColumnType::Scalar { scalar, .. }, default)) => {
                columns::constant(scalar, default.as_ref(), 1)
            }
            Some((ColumnType::Vector(_), _)) | None => new_null_array(array.data_type(), 1),
        }
    }
}
