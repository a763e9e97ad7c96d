//! Applies committed updates. Each row is rewritten with its new and its unchanged values.

use super::copies::Copies;
use super::far_values::FarValues;
use super::live_rows::{Applied, Existing, existing, passing};
use super::state::{LiveRow, State};
use crate::command::{Updated, UpdatedRows};
use crate::shard::Settings;
use crate::write::WriteOutcome;
use arrow_array::ArrayRef;
use std::collections::BTreeMap;
use vicinal_segment::columns;
use vicinal_segment::{
    Chunk, RowNames, Rows, Sought, VectorPart, Versions, by_block, fetch_scalars,
};
use vicinal_types::{Column, ColumnId, ErrorKind, ScalarType, Version};

/// The rows to update: the place of each and the position of its new values. Also lists the ids
/// without a row.
#[derive(Default)]
pub(super) struct Targets {
    pub(super) places: Vec<LiveRow>,
    values: Vec<u32>,
    missing: Vec<u32>,
}

/// Gives live rows new versions with the columns that the update sets.
pub(super) fn apply_update(
    state: &mut State,
    index: u64,
    (update, targets, far): (&Updated, Targets, &FarValues),
    settings: &Settings,
) -> Applied {
    Copies { update, places: &targets.places, settings, far }.check(state, index)?;
    let targets = unchanged((state, far), index, (update, targets), settings);
    let chunks: Vec<_> =
        write_anew((state, far), index, update, &targets).into_iter().map(Chunk::new).collect();
    for (ordinal, place) in (0..).zip(&targets.places) {
        state.delete(*place, Version { index, ordinal });
    }
    for chunk in chunks {
        state.growing().copied_bytes += chunk.bytes() as u64;
        state.append(chunk, &update.schema);
    }
    let replaced = targets.places.len() as u64;
    Ok(WriteOutcome { replaced, left_out: targets.missing, ..WriteOutcome::default() })
}

pub(super) fn find(state: &State, update: &Updated) -> Result<Targets, (ErrorKind, String)> {
    let mut targets = Targets::default();
    match &update.rows {
        UpdatedRows::Ids { ids, guard } => {
            let ids = RowNames::new(ids, guard.key.as_ref()).iter().map(Sought::from);
            for (value, existing) in (0..).zip(existing(state, ids, guard)) {
                match existing {
                    Existing::Passing(place) => {
                        targets.places.push(place);
                        targets.values.push(value);
                    }
                    Existing::None | Existing::Refused | Existing::Expired(_) => {
                        targets.missing.push(value);
                    }
                }
            }
        }
        UpdatedRows::Where { filter, rows_max } => {
            targets.places = passing(state, filter);
            let found = targets.places.len();
            if found > *rows_max as usize {
                let reason = format!(
                    "{found} rows pass the filter of an update, and the limit for rows of this size is {rows_max}; nothing was changed: narrow the filter, or set `in_parts` (`--in-parts`)"
                );
                return Err((ErrorKind::Exhausted, reason));
            }
            targets.values = vec![0; found];
        }
    }
    Ok(targets)
}

/// Leaves out the rows that an update must not fill in: those with another text, or with a vector.
fn unchanged(
    (state, far): (&mut State, &FarValues),
    index: u64,
    (update, targets): (&Updated, Targets),
    settings: &Settings,
) -> Targets {
    if update.sources.is_empty() {
        return targets;
    }
    // A replay must find the columns, even if they were dropped since. Replicas forget them at their fence.
    state.reads(index, update.sources.iter().map(|(id, _)| *id));
    let dropped = settings.dropped.iter().filter(|_| update.copies_dropped);
    let columns = update.schema.columns().iter().chain(dropped);
    let default = |of: &Column| columns::constant(ScalarType::String, of.default.as_ref(), 1);
    let default = |id: &ColumnId| columns.clone().find(|column| column.id == *id).map(default);
    let defaults = Vec::from_iter(update.sources.iter().map(|(id, _)| default(id)));
    let mut kept = Targets { missing: targets.missing, ..Targets::default() };
    for (place, value) in targets.places.into_iter().zip(targets.values) {
        let (own, _) = state.source(place);
        let has_vector = update.vectors.iter().any(|(id, _)| own.has_vectors(*id));
        let (rows, row) = far.source(state.source(place));
        let is_same = |((id, texts), default): (&(ColumnId, ArrayRef), &Option<ArrayRef>)| {
            let stored = |default: &ArrayRef| {
                rows.scalars(*id).map_or_else(|| default.clone(), |all| all.slice(row as usize, 1))
            };
            default
                .as_ref()
                .is_some_and(|default| *stored(default) == *texts.slice(value as usize, 1))
        };
        if !has_vector && update.sources.iter().zip(&defaults).all(is_same) {
            kept.places.push(place);
            kept.values.push(value);
        } else {
            kept.missing.push(value);
        }
    }
    kept.missing.sort_unstable();
    kept
}

/// The rows as they are after the update. Those of blocks with different dropped columns
/// stay apart: what a row has that lacks such a column is not known any more, and a
/// filter of the log that is applied again may yet read it.
/// Rows that lack different vectors stay apart too, because they go into different segments.
fn write_anew(
    (state, far): (&State, &FarValues),
    index: u64,
    update: &Updated,
    targets: &Targets,
) -> Vec<Rows> {
    let sources: Vec<_> =
        targets.places.iter().map(|place| far.source(state.source(*place))).collect();
    let (blocks, places) = by_block(&sources);
    let dropped: Vec<_> = blocks.iter().map(|rows| dropped_columns(rows, update)).collect();
    let nullable: Vec<_> = update.schema.nullable_vectors().collect();
    let mut groups: BTreeMap<(&[ColumnId], Vec<ColumnId>), Vec<u32>> = BTreeMap::new();
    for (at, place) in (0..).zip(&places) {
        let is_null = |id: &ColumnId| match update.vectors(*id) {
            Some(_) => update.nulls.contains(*id, targets.values[at as usize]),
            None => blocks[place.0].vectors(*id).is_none(),
        };
        let lacking = nullable.iter().copied().filter(is_null).collect();
        groups.entry((&dropped[place.0], lacking)).or_default().push(at);
    }
    let count = u32::try_from(sources.len()).expect("an update's rows are few");
    let versions = Versions::of_command(index, count);
    let rows = groups.into_iter().map(|((dropped, lacking), members)| {
        let group = Group {
            update,
            lacking,
            blocks: &blocks,
            places: members.iter().map(|&at| places[at as usize]).collect(),
            values: members.iter().map(|&at| targets.values[at as usize]).collect(),
        };
        group.rows(dropped, versions.take(&members))
    });
    rows.collect()
}

/// Scalar columns of rows that are copied although the schema does not have them any more.
fn dropped_columns(rows: &Rows, update: &Updated) -> Vec<ColumnId> {
    if !update.copies_dropped {
        return Vec::new();
    }
    let is_dropped = |id: &ColumnId| update.schema.scalars().all(|(column, ..)| column.id != *id);
    let mut dropped: Vec<_> = rows.scalars.iter().map(|(id, _)| *id).filter(is_dropped).collect();
    dropped.sort_unstable();
    dropped
}

/// Rows whose blocks have the same dropped columns.
struct Group<'a> {
    update: &'a Updated,
    /// The vector columns that are null in all of them after the update.
    lacking: Vec<ColumnId>,
    blocks: &'a [&'a Rows],
    /// Block of each row, and place in it.
    places: Vec<(usize, usize)>,
    /// For each row, the position of its new values.
    values: Vec<u32>,
}

impl Group<'_> {
    fn rows(&self, dropped: &[ColumnId], versions: Versions) -> Rows {
        let ids: Vec<_> = self.blocks.iter().map(|rows| &rows.ids).collect();
        let schema = &self.update.schema;
        let vectors = schema.vectors().filter(|(column, _)| !self.lacking.contains(&column.id));
        let vectors = vectors.map(|(column, _)| (column.id, self.vectors(column.id)));
        // A column that none of the rows has may be newer than the update, if the log is replayed.
        // Its default would then take bytes that the update was never checked for.
        let is_there = |id| {
            self.update.scalars(id).is_some()
                || self.blocks.iter().any(|rows| rows.scalars(id).is_some())
        };
        let scalars = schema.scalars().filter(|(column, ..)| is_there(column.id));
        let scalars = scalars.map(|(column, scalar, _)| {
            let given = self.update.scalars(column.id);
            let kept = || fetch_scalars(column, scalar, self.blocks, &self.places);
            (column.id, given.map_or_else(kept, |array| columns::take(array, &self.values)))
        });
        let given = self.update.scalars.iter().filter(|(id, _)| {
            !dropped.contains(id) && schema.scalars().all(|(column, ..)| column.id != *id)
        });
        let given = given.map(|(id, array)| (*id, columns::take(array, &self.values)));
        let dropped = dropped.iter().map(|id| (*id, self.dropped(*id)));
        Rows {
            ids: columns::interleave(&ids, &self.places),
            versions,
            vectors: vectors.collect(),
            scalars: scalars.chain(dropped).chain(given).collect(),
            far: None,
            key: schema.shard_key().map(|key| key.id),
        }
    }

    fn vectors(&self, column: ColumnId) -> VectorPart {
        if let Some(part) = self.update.vectors(column) {
            return part.take(&self.values);
        }
        let own = self.blocks[self.places[0].0].vectors(column);
        let own = own.expect("the group's blocks have the column");
        // Blocks of other groups may lack the column, but no row is read from them.
        let parts: Vec<_> =
            self.blocks.iter().map(|rows| rows.vectors(column).unwrap_or(own)).collect();
        VectorPart::interleave(&parts, &self.places)
    }

    /// The values of the group's rows in a dropped column.
    fn dropped(&self, column: ColumnId) -> ArrayRef {
        if let Some(array) = self.update.scalars(column) {
            return columns::take(array, &self.values);
        }
        let own = self.blocks[self.places[0].0].scalars(column);
        let own = own.expect("the group's blocks have the column");
        // Blocks of other groups may lack the column, but no row is read from them.
        let arrays: Vec<_> =
            self.blocks.iter().map(|rows| rows.scalars(column).unwrap_or(own)).collect();
        columns::interleave(&arrays, &self.places)
    }
}
