//! Updates: the rows, and new values of some of their columns.

use super::filter::{self, decode_filter};
use super::format::{CommandError, Envelope, Kind, Part, PartKind};
use super::guard::{Guard, decode_guard};
use super::need::level_of_values;
use super::nulls::NullVectors;
use super::{Carried, Header, Parts, decode_ids, part, push_columns};
use crate::write::Selection;
use arrow_array::ArrayRef;
use bytes::Bytes;
use std::sync::Arc;
use vicinal_segment::columns::ids_to_array;
use vicinal_segment::vectors::Encoded;
use vicinal_segment::{CompiledFilter, VectorPart, goes_far};
use vicinal_types::{ColumnId, Ids, Result, Schema, limits};

/// New values that passed validation, in stored form.
#[derive(Debug)]
pub struct CheckedUpdate {
    /// Maximum number of rows that the update may change.
    pub rows_max: usize,
    /// The new vectors of each column, in stored form.
    pub vectors: Vec<(ColumnId, Encoded)>,
    pub(crate) scalars: Vec<(ColumnId, ArrayRef)>,
    /// Bytes of vectors that the update copies, as far as known.
    pub copied_bytes: u64,
}

/// An update as it is applied.
pub(crate) struct Updated {
    pub(crate) rows: UpdatedRows,
    /// At least as new as the schema that the update was checked against.
    pub(crate) schema: Arc<Schema>,
    pub(crate) vectors: Vec<(ColumnId, VectorPart)>,
    /// Which of the new vectors are null.
    pub(crate) nulls: NullVectors,
    /// Includes columns dropped since, because the filter of a later write in the log may read
    /// them.
    pub(crate) scalars: Vec<(ColumnId, ArrayRef)>,
    /// Whether the rows keep their values in dropped columns. Behind a fence no write reads those.
    pub(crate) copies_dropped: bool,
    /// If it fills in vectors: the columns that they were made of, and the values of each.
    pub(crate) sources: Vec<(ColumnId, ArrayRef)>,
    /// Values that it copies, and that may be in the store.
    pub(crate) carried: Carried,
}

/// Which rows are updated.
pub(crate) enum UpdatedRows {
    /// Rows selected by id. Each column has one value per id.
    Ids { ids: Ids, guard: Guard },
    /// Rows selected by a filter. Each column has a single value. Nothing is updated if more than
    /// `rows_max` rows pass.
    Where { filter: Box<CompiledFilter>, rows_max: u32 },
}

impl Updated {
    /// Whether the rows keep the values that they have in a scalar column.
    pub(crate) fn copies(&self, column: ColumnId) -> bool {
        self.scalars(column).is_none()
            && (self.copies_dropped || self.schema.columns().iter().any(|of| of.id == column))
    }

    /// The columns that the rows keep, and that go to the store with a segment.
    pub(crate) fn movable_copies(&self) -> Vec<ColumnId> {
        let movable = self.schema.columns().iter().filter(|column| goes_far(column));
        let is_kept = |id: &ColumnId| self.vectors(*id).is_none() && self.scalars(*id).is_none();
        movable.map(|column| column.id).filter(is_kept).collect()
    }

    /// New values of a vector column.
    pub(crate) fn vectors(&self, column: ColumnId) -> Option<&VectorPart> {
        self.vectors.iter().find(|(id, _)| *id == column).map(|(_, part)| part)
    }

    /// New values of a scalar column.
    pub(crate) fn scalars(&self, column: ColumnId) -> Option<&ArrayRef> {
        self.scalars.iter().find(|(id, _)| *id == column).map(|(_, array)| array)
    }
}

/// The guard of an update whose vectors were made of its values of this column. It sets them only in
/// rows that still have these values, and no vector yet.
pub fn source_part(column: ColumnId) -> Part {
    Part { kind: PartKind::Source, column, bytes: Bytes::new() }
}

/// Encodes an update with its guard.
///
/// # Errors
/// `Invalid` with the place in the filter's text.
pub fn encode_update(
    header: &Header,
    schema: &Schema,
    rows: &Selection,
    update: &CheckedUpdate,
    guard: Vec<Part>,
) -> Result<Bytes> {
    let ids_part = |ids: &Ids| part(PartKind::Ids, ColumnId(0), &ids_to_array(ids));
    let filter_part = |kind, filter| filter::filter_part(header, schema, kind, filter);
    let (count, mut parts) = match rows {
        Selection::Ids(ids) => (ids.len(), vec![ids_part(ids)]),
        Selection::IdsIf(ids, condition) => {
            (ids.len(), vec![ids_part(ids), filter_part(PartKind::Condition, condition)?])
        }
        Selection::Where(condition) => {
            (update.rows_max, vec![filter_part(PartKind::Filter, condition)?])
        }
    };
    push_columns(&mut parts, &update.vectors, &update.scalars);
    parts.extend(guard);
    let level = level_of_values(&update.scalars);
    Ok(filter::encode_write(Envelope { level, ..header.envelope(Kind::Update, count) }, &parts))
}

/// Reads an update. The schema may be newer than the one that it was checked against:
/// new values of vector columns that were dropped since are left out.
pub(crate) fn decode_update(
    envelope: &Envelope,
    parts: &[Part],
    schema: &Arc<Schema>,
) -> Result<Updated, CommandError> {
    if envelope.rows as usize > limits::WRITE_ROWS_MAX {
        return Err(CommandError::Wrong("row count"));
    }
    let is_by_filter = parts.iter().any(|part| part.kind == PartKind::Filter);
    let (rows, len) = if is_by_filter {
        let filter = Box::new(decode_filter(envelope, parts, schema)?);
        (UpdatedRows::Where { filter, rows_max: envelope.rows }, 1)
    } else {
        let ids = decode_ids(parts, schema)?;
        let len = ids.len();
        (UpdatedRows::Ids { ids, guard: decode_guard(envelope, parts, schema)? }, len)
    };
    let given = Parts { parts, len };
    let has = |column| given.find(PartKind::Vectors, column).is_some();
    let vectors = schema.stored_vectors().filter(|(column, _)| has(column.id));
    let vectors = vectors.map(|(column, kind)| Ok((column.id, given.vectors(column.id, kind)?)));
    let scalars = schema.scalars().filter_map(|(column, scalar, _)| given.scalars(column, scalar));
    let mut scalars: Vec<_> = scalars.chain(given.dropped(schema)).collect::<Result<_, _>>()?;
    let sources = parts.iter().filter(|part| part.kind == PartKind::Source).map(|part| {
        let at = scalars.iter().position(|(id, _)| *id == part.column && !is_by_filter);
        at.map(|at| scalars.remove(at)).ok_or(CommandError::Wrong("source of vectors"))
    });
    let sources = sources.collect::<Result<_, _>>()?;
    Ok(Updated {
        rows,
        copies_dropped: true,
        schema: Arc::clone(schema),
        nulls: NullVectors::decode(parts, schema, len)?,
        vectors: vectors.collect::<Result<_, _>>()?,
        scalars,
        sources,
        carried: Carried::decode(parts, schema)?,
    })
}
