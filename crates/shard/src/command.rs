//! The commands that go through the Raft log, from request to apply.

mod carried;
mod clock;
mod filter;
pub mod format;
mod guard;
mod key;
mod need;
mod nulls;
mod some_rows;
mod split;
mod update;

pub(crate) use carried::{Carried, carry};
pub use clock::{CommandClock, CommandTime};
pub(crate) use filter::{decode_filter, has_slow_filter};
pub use filter::{encode_delete_where, replaced_part};
pub(crate) use guard::{Guard, decode_guard};
pub use guard::{expired, guard_parts, living, living_parts, versions_part};
pub use key::key_part;
pub use need::NeededLevel;
pub(crate) use nulls::NullVectors;
pub(crate) use split::Split;
pub use update::{CheckedUpdate, encode_update, source_part};
pub(crate) use update::{Updated, UpdatedRows, decode_update};

use arrow_array::cast::AsArray as _;
use arrow_array::{Array as _, ArrayRef};
use bytes::Bytes;
use format::{CommandError, Envelope, Kind, Part, PartKind};
use std::sync::Arc;
use vicinal_index::Vectors;
use vicinal_segment::columns::{self, array_to_ids, ids_to_array};
use vicinal_segment::vectors::Encoded;
use vicinal_segment::{Rows, VectorPart, Versions};
use vicinal_types::{
    CollectionId, Column, ColumnId, DatabaseId, Ids, RequestId, ScalarType, Schema, VectorType,
    limits,
};

/// Rows that passed validation, in stored form.
#[derive(Debug)]
pub struct CheckedRows {
    /// The ids.
    pub ids: Ids,
    /// The vectors of each column, in stored form.
    pub vectors: Vec<(ColumnId, Encoded)>,
    /// The values of all scalar columns, with defaults filled in.
    pub scalars: Vec<(ColumnId, ArrayRef)>,
}

/// The fields of a command other than its rows.
#[derive(Clone, Copy, Debug)]
pub struct Header {
    /// The database.
    pub database: DatabaseId,
    /// The collection.
    pub collection: CollectionId,
    /// The version of the schema that the command was checked against.
    pub schema_version: u32,
    /// The id by which a retry is recognised.
    pub request: Option<RequestId>,
    /// When the command was made.
    pub time: CommandTime,
}

impl Header {
    fn envelope(&self, kind: Kind, rows: usize) -> Envelope {
        Envelope {
            kind,
            database: self.database,
            collection: self.collection,
            schema_version: self.schema_version,
            rows: u32::try_from(rows).expect("validation bounds the rows of a write"),
            request: self.request,
            time: self.time,
            level: 1,
        }
    }
}

/// Encodes an insert or upsert with its guard.
pub fn encode_rows(header: &Header, kind: Kind, rows: &CheckedRows, guard: Vec<Part>) -> Bytes {
    let mut parts = vec![part(PartKind::Ids, ColumnId(0), &ids_to_array(&rows.ids))];
    push_columns(&mut parts, &rows.vectors, &rows.scalars);
    parts.extend(guard);
    let replaces = parts.iter().any(|part| part.kind == PartKind::Filter);
    let level =
        if replaces { NeededLevel::REPLACING.level } else { need::level_of_values(&rows.scalars) };
    filter::encode_write(Envelope { level, ..header.envelope(kind, rows.ids.len()) }, &parts)
}

fn push_columns(
    parts: &mut Vec<Part>,
    vectors: &[(ColumnId, Encoded)],
    scalars: &[(ColumnId, ArrayRef)],
) {
    for (column, encoded) in vectors {
        let bytes = encoded.bytes.clone();
        parts.push(Part { kind: PartKind::Vectors, column: *column, bytes });
        if let Some(nulls) = &encoded.nulls {
            parts.push(Part {
                kind: PartKind::NullVectors,
                column: *column,
                bytes: format::encode_bitmap(nulls),
            });
        }
        if let Some(norms) = &encoded.norms {
            let bytes: Bytes = norms.iter().flat_map(|norm| norm.to_le_bytes()).collect();
            parts.push(Part { kind: PartKind::Norms, column: *column, bytes });
        }
    }
    for (column, array) in scalars {
        parts.push(part(PartKind::Scalars, *column, array));
    }
}

/// Encodes a delete with its guard.
pub fn encode_delete(header: &Header, ids: &Ids, guard: Vec<Part>) -> Bytes {
    let mut parts = vec![part(PartKind::Ids, ColumnId(0), &ids_to_array(ids))];
    parts.extend(guard);
    filter::encode_write(header.envelope(Kind::Delete, ids.len()), &parts)
}

/// Encodes a catalogue command that needs the given feature level.
pub fn encode_text(header: &Header, level: u32, text: String) -> Bytes {
    let part = Part { kind: PartKind::Text, column: ColumnId(0), bytes: text.into() };
    format::encode(&Envelope { level, ..header.envelope(Kind::Catalogue, 0) }, &[part])
}

/// Encodes a fence or a layout that needs the given feature level.
pub(crate) fn encode_own(header: &Header, (kind, level): (Kind, u32), text: String) -> Bytes {
    let part = Part { kind: PartKind::Text, column: ColumnId(0), bytes: text.into() };
    format::encode(&Envelope { level, ..header.envelope(kind, 0) }, &[part])
}

fn part(kind: PartKind, column: ColumnId, array: &ArrayRef) -> Part {
    let mut bytes = Vec::new();
    columns::format::encode(array, &mut bytes);
    Part { kind, column, bytes: bytes.into() }
}

/// The text of a fence, a layout or a catalogue command.
pub fn decode_text(parts: &[Part]) -> Result<&[u8], CommandError> {
    let [part] = parts else {
        return Err(CommandError::Wrong("list of parts"));
    };
    Ok(&part.bytes)
}

/// The ids of a delete or an update.
pub(crate) fn decode_ids(parts: &[Part], schema: &Schema) -> Result<Ids, CommandError> {
    let ids = parts.iter().find(|part| part.kind == PartKind::Ids);
    let array = ids.and_then(|part| columns::format::decode(&part.bytes).ok());
    array
        .and_then(|array| array_to_ids(&array, schema.id_type()))
        .ok_or(CommandError::Wrong("list of ids"))
}

/// The rows of an insert or upsert, sharing the entry's bytes.
///
/// The schema may be newer than the one that the command was checked against. Like all older rows,
/// these rows lack the columns added since. Scalar columns dropped since are kept, because a delete
/// by filter later in the log may read them.
pub(crate) fn decode_rows(
    envelope: &Envelope,
    parts: &[Part],
    schema: &Schema,
    index: u64,
) -> Result<Rows, CommandError> {
    let len = envelope.rows as usize;
    if len > limits::WRITE_ROWS_MAX {
        return Err(CommandError::Wrong("row count"));
    }
    let parts = Parts { parts, len };
    let ids = parts.find(PartKind::Ids, ColumnId(0));
    let ids = ids.and_then(|bytes| columns::format::decode(bytes).ok());
    let ids =
        ids.filter(|ids| array_to_ids(ids, schema.id_type()).is_some_and(|ids| ids.len() == len));
    let is_there = |column: &Column| {
        !column.vector.nullable || parts.find(PartKind::Vectors, column.id).is_some()
    };
    let vectors = schema
        .stored_vectors()
        .filter(|(column, _)| is_there(column))
        .map(|(column, kind)| Ok((column.id, parts.vectors(column.id, kind)?)));
    let scalars = schema.scalars().filter_map(|(column, scalar, _)| parts.scalars(column, scalar));
    let scalars = scalars.chain(parts.dropped(schema));
    Ok(Rows {
        ids: ids.ok_or(CommandError::Wrong("list of ids"))?,
        versions: Versions::of_command(index, envelope.rows),
        vectors: vectors.collect::<Result<_, _>>()?,
        scalars: scalars.collect::<Result<_, _>>()?,
        far: None,
        key: schema.shard_key().map(|key| key.id),
    })
}

/// The parts of a command of `len` rows.
struct Parts<'a> {
    parts: &'a [Part],
    len: usize,
}

impl<'a> Parts<'a> {
    fn find(&self, kind: PartKind, column: ColumnId) -> Option<&'a Bytes> {
        let is_it = |part: &&Part| part.kind == kind && part.column == column;
        self.parts.iter().find(is_it).map(|part| &part.bytes)
    }

    /// The scalar columns that the schema does not have any more.
    fn dropped(
        &self,
        schema: &Schema,
    ) -> impl Iterator<Item = Result<(ColumnId, ArrayRef), CommandError>> {
        let is_dropped = |part: &&Part| {
            let is_declared = schema.columns().iter().any(|column| column.id == part.column);
            part.kind == PartKind::Scalars && !is_declared
        };
        self.parts.iter().filter(is_dropped).map(|part| {
            let array = columns::format::decode(&part.bytes).ok();
            let array = array.filter(|array| array.len() == self.len);
            let array = array.ok_or(CommandError::Wrong("column of scalars"))?;
            Ok((part.column, without_hidden_text(array)))
        })
    }

    fn vectors(&self, column: ColumnId, kind: VectorType) -> Result<VectorPart, CommandError> {
        let bytes =
            self.find(PartKind::Vectors, column).ok_or(CommandError::Wrong("list of vectors"))?;
        let block = Vectors::new(kind, bytes.clone()).ok();
        let block = block.filter(|block| block.len() as usize == self.len);
        let norms = self.find(PartKind::Norms, column).map(|bytes| -> Arc<[f32]> {
            bytes.as_chunks().0.iter().map(|norm| f32::from_le_bytes(*norm)).collect()
        });
        if norms.as_ref().is_some_and(|norms| norms.len() != self.len) {
            return Err(CommandError::Wrong("list of norms"));
        }
        let vectors = block.ok_or(CommandError::Wrong("block of vectors"))?;
        Ok(VectorPart::new(vectors, norms))
    }

    /// `None` if the command does not contain the column.
    fn scalars(
        &self,
        column: &Column,
        scalar: ScalarType,
    ) -> Option<Result<(ColumnId, ArrayRef), CommandError>> {
        let array = columns::format::decode(self.find(PartKind::Scalars, column.id)?).ok();
        let is_right =
            |array: &ArrayRef| array.len() == self.len && array.data_type() == &scalar.arrow();
        let array = array.filter(is_right).ok_or(CommandError::Wrong("column of scalars"));
        Some(array.map(|array| (column.id, without_hidden_text(array))))
    }
}

/// Removes any text that a client sent in the place of a null. A flush would remove it later, and
/// the size of a row must be the same before and after.
fn without_hidden_text(array: ArrayRef) -> ArrayRef {
    let (Some(texts), Some(nulls)) = (array.as_string_opt::<i32>(), array.nulls()) else {
        return array;
    };
    if nulls.iter().zip(texts.offsets().lengths()).all(|(is_valid, len)| is_valid || len == 0) {
        return array;
    }
    columns::take(&array, &(0..).take(array.len()).collect::<Vec<_>>())
}

#[cfg(test)]
mod tests;
