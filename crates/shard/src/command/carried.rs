//! The values that an update carries through the log: those that it copies, and that are or may come to
//! be in the store. A replica or a replay then needs no store to apply it.

use super::format::{self, CommandError, Envelope, Kind, Part, PartKind};
use super::{Parts, part};
use arrow_array::ArrayRef;
use bytes::Bytes;
use std::collections::{BTreeMap, HashMap};
use vicinal_segment::{Rows, Source, VectorPart, by_block, columns};
use vicinal_types::limits::COMMAND_BYTES_MAX;
use vicinal_types::{ColumnId, Schema, Version};

/// The carried values of an update, by the versions of their rows.
#[derive(Default)]
pub(crate) struct Carried {
    blocks: Vec<Block>,
    places: HashMap<Version, (usize, u32)>,
    /// Whether they were too many for a command, and are missing.
    pub(crate) are_too_many: bool,
}

/// Rows that have the same columns.
struct Block {
    vectors: Vec<(ColumnId, VectorPart)>,
    scalars: Vec<(ColumnId, ArrayRef)>,
}

/// An update that carries the wanted columns of some rows, whose values are at hand. Without rows, or
/// if they do not fit, it only says that they are too many.
pub(crate) fn carry(
    update: &Bytes,
    sources: Option<&[Source<'_>]>,
    is_wanted: &dyn Fn(ColumnId) -> bool,
) -> Result<Bytes, CommandError> {
    let carried = |bytes| Part { kind: PartKind::Carried, column: ColumnId(0), bytes };
    let fits = |sources: &&[Source<'_>]| {
        let bytes = sources.iter().map(|source| value_bytes(*source, is_wanted));
        update.len() + bytes.sum::<usize>() <= COMMAND_BYTES_MAX
    };
    if let Some(sources) = sources.filter(fits) {
        let envelope = format::decode(update)?.0;
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for source in sources {
            let Rows { vectors, scalars, .. } = source.0;
            let ids = vectors.iter().map(|of| of.0).chain(scalars.iter().map(|of| of.0));
            groups
                .entry(Vec::from_iter(ids.filter(|id| is_wanted(*id))))
                .or_default()
                .push(*source);
        }
        let blocks = groups.iter().map(|(ids, rows)| carried(encode_block(&envelope, ids, rows)));
        let whole = format::with_parts(update, blocks.collect())?;
        if whole.len() <= COMMAND_BYTES_MAX {
            return Ok(whole);
        }
    }
    let marked = format::with_parts(update, vec![carried(Bytes::new())])?;
    Ok(if marked.len() <= COMMAND_BYTES_MAX { marked } else { update.clone() })
}

fn value_bytes((rows, row): Source<'_>, is_wanted: &dyn Fn(ColumnId) -> bool) -> usize {
    let vectors = rows.vectors.iter().filter(|of| is_wanted(of.0));
    let scalars = rows.scalars.iter().filter(|of| is_wanted(of.0));
    let vectors = vectors.map(|(_, part)| part.vectors.vector_type().row_bytes());
    vectors.chain(scalars.map(|(_, array)| columns::value_bytes(array, row as usize))).sum()
}

/// Writes some columns of rows that all have them.
fn encode_block(update: &Envelope, ids: &[ColumnId], sources: &[Source<'_>]) -> Bytes {
    let (blocks, places) = by_block(sources);
    let mut parts =
        vec![super::versions_part(sources.iter().map(|(of, row)| of.versions.get(*row)))];
    for &column in ids {
        let vectors = blocks.iter().map(|rows| rows.stored_vectors(column));
        if let Some(vectors) = vectors.collect::<Option<Vec<_>>>() {
            let VectorPart { vectors, norms, .. } = VectorPart::interleave(&vectors, &places);
            parts.push(Part { kind: PartKind::Vectors, column, bytes: vectors.bytes().clone() });
            parts.extend(norms.map(|norms| {
                let bytes = norms.iter().flat_map(|norm| norm.to_le_bytes()).collect();
                Part { kind: PartKind::Norms, column, bytes }
            }));
        } else {
            let arrays = Vec::from_iter(blocks.iter().filter_map(|rows| rows.scalars(column)));
            parts.push(part(PartKind::Scalars, column, &columns::interleave(&arrays, &places)));
        }
    }
    let rows = u32::try_from(sources.len()).expect("an update's rows are few");
    format::encode(&Envelope { kind: Kind::Upsert, rows, request: None, ..*update }, &parts)
}

impl Carried {
    /// Reads what an update carries. Vector columns that were dropped since are left out.
    pub(super) fn decode(update: &[Part], schema: &Schema) -> Result<Self, CommandError> {
        let mut carried = Self::default();
        for Part { bytes, .. } in update.iter().filter(|part| part.kind == PartKind::Carried) {
            if bytes.is_empty() {
                carried.are_too_many = true;
                continue;
            }
            let (envelope, parts) = format::decode(bytes)?;
            let given = Parts { parts: &parts, len: envelope.rows as usize };
            let versions = given.find(PartKind::Versions, ColumnId(0));
            let versions = format::decode_versions(versions.map_or(&[], |of| &of[..]), given.len)?;
            let at = carried.blocks.len();
            carried.places.extend(versions.into_iter().zip((0..).map(|row| (at, row))));
            let has = |column| given.find(PartKind::Vectors, column).is_some();
            let vectors = schema.stored_vectors().filter(|(column, _)| has(column.id));
            let vectors =
                vectors.map(|(column, kind)| Ok((column.id, given.vectors(column.id, kind)?)));
            let scalars =
                schema.scalars().filter_map(|(column, kind, _)| given.scalars(column, kind));
            carried.blocks.push(Block {
                vectors: vectors.collect::<Result<_, _>>()?,
                scalars: scalars.chain(given.dropped(schema)).collect::<Result<_, _>>()?,
            });
        }
        Ok(carried)
    }

    /// Whether the values of a row are here. A far column that they lack has its default.
    pub(crate) fn has(&self, (rows, row): Source<'_>) -> bool {
        !self.places.is_empty() && self.places.contains_key(&rows.versions.get(row))
    }

    /// Copies of the far rows among these whose values are here, in which those values are near.
    pub(crate) fn join<'a>(&self, sources: impl Iterator<Item = Source<'a>>) -> Vec<Rows> {
        let sources = Vec::from_iter(sources.filter(|of| of.0.far.is_some() && self.has(*of)));
        let (blocks, places) = by_block(&sources);
        let mut groups = BTreeMap::<_, (Vec<u32>, Vec<u32>)>::new();
        for ((rows, row), (own, _)) in sources.iter().zip(places) {
            let (block, at) = self.places[&rows.versions.get(*row)];
            let (rows, values) = groups.entry((own, block)).or_default();
            rows.push(*row);
            values.push(at);
        }
        let copies = groups.into_iter().map(|((own, block), (rows, values))| {
            let (own, Block { vectors, scalars }) = (blocks[own], &self.blocks[block]);
            let mut copy = own.take_near(&rows, &|_| true);
            let vectors = vectors.iter().filter(|(id, _)| own.is_far(*id));
            copy.vectors.extend(vectors.map(|(id, part)| (*id, part.take(&values))));
            let scalars = scalars.iter().filter(|(id, _)| own.is_far(*id));
            copy.scalars.extend(scalars.map(|(id, array)| (*id, columns::take(array, &values))));
            copy
        });
        copies.collect()
    }
}
