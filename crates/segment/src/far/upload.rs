//! Makes the pack of a merge. Its pieces go from the inputs to the store, and never touch the disk.

use crate::arrangement::Arrangement;
use crate::columns;
use crate::pack::format::{self, Arrays, Curve, Facts, ScalarFacts, VectorFacts};
use crate::pack::goes_far;
use crate::rows::VectorPart;
use crate::sealed::SegmentPart;
use arrow_array::ArrayRef;
use bytes::Bytes;
use std::borrow::Cow;
use vicinal_index::{BuiltLists, RowSource};
use vicinal_tier::{Content, Hold, StoredPack, Tiers};
use vicinal_types::{Cancel, Column, ColumnId, Result, ScalarType, Schema, VectorType};

/// Vectors of up to this size get no lists. One request reads them all.
const UNLISTED_BYTES_MAX: u64 = 1 << 20;

/// The sizes of pieces: the most for codes, and the usual for vectors and scalars.
const CODE_PIECE_BYTES: usize = 256 << 10;
const VECTOR_PIECE_BYTES: usize = 16 << 10;
const SCALAR_PIECE_BYTES: usize = 32 << 10;

/// A pack that is in the store, with its head.
#[derive(Debug)]
pub struct Packed {
    /// Its name, size and hash.
    pub stored: StoredPack,
    /// Its head.
    pub head: Bytes,
    /// Keeps it until somebody names it.
    pub hold: Hold,
}

/// The values of one column in the parts of a merge.
struct Gathered<'a, T> {
    /// For each part its values, and the position there of each row that it gives.
    parts: Vec<(T, Cow<'a, [u32]>)>,
    /// The first source of each part.
    firsts: Vec<u32>,
    arrangement: &'a Arrangement,
}

struct VectorColumn<'a> {
    id: ColumnId,
    kind: VectorType,
    values: Gathered<'a, &'a VectorPart>,
    built: Option<BuiltLists>,
}

struct ScalarColumn<'a> {
    id: ColumnId,
    values: Gathered<'a, ArrayRef>,
    /// The rows and the bytes of each piece.
    pieces: Vec<(u32, u32)>,
}

/// About the memory that making a pack of so many rows takes.
pub fn pack_bytes(rows: u64, schema: &Schema) -> u64 {
    let columns = schema.vectors().filter(|(column, _)| goes_far(column));
    columns.map(|(_, kind)| BuiltLists::estimate_bytes(rows, kind)).sum()
}

/// Writes the far columns of the kept rows to the store, under a new name that begins with
/// `prefix`. `digest` is that of these rows. Lists are built on the pool that it is called in.
/// Rows of several tenants get none, so that those of each stay together.
///
/// # Errors
/// As [`Tiers::upload`].
///
/// # Panics
/// If no row is kept, or a far part is not downloaded.
pub fn upload(
    (parts, arrangement): (&[SegmentPart<'_>], &Arrangement),
    (schema, digest): (&Schema, u64),
    (tiers, prefix): (&Tiers, &str),
    cancel: &Cancel,
) -> Result<Packed> {
    let rows = parts.iter().map(|part| part.kept.len()).sum::<usize>();
    let rows = u32::try_from(rows).expect("a segment's rows have 32-bit offsets");
    let mut vectors = Vec::new();
    for (column, kind) in schema.vectors().filter(|(column, _)| goes_far(column)) {
        vectors.extend(VectorColumn::new(
            (parts, arrangement),
            (column.id, kind),
            (rows, digest),
            cancel,
        )?);
    }
    let unlisted: Vec<u32> = (0..rows).collect();
    let orders: Vec<&[u32]> =
        vectors.iter().map(|of| of.built.as_ref().map_or(&unlisted[..], |of| &of.rows)).collect();
    let first = orders.first().copied().unwrap_or(&unlisted);
    let far = schema.scalars().filter(|(column, ..)| column.is_far);
    let scalars: Vec<_> = far
        .filter_map(|(column, scalar, _)| {
            ScalarColumn::new((parts, arrangement), column, scalar, first)
        })
        .collect();
    let of_vectors = vectors.iter().zip(&orders).flat_map(|(column, order)| column.pieces(order));
    let of_scalars = scalars.iter().flat_map(|column| column.contents(first));
    let vector_bytes = vectors.iter().map(|of| u64::from(rows) * (of.kind.row_bytes() as u64 + 16));
    let scalar_bytes = scalars.iter().flat_map(|of| &of.pieces).map(|(_, bytes)| u64::from(*bytes));
    let place = (prefix, vector_bytes.chain(scalar_bytes).sum());
    let uploaded = tiers.upload(place, &mut of_vectors.chain(of_scalars).map(Ok), cancel)?;

    let mut arrays = Arrays::default();
    std::iter::once(&first).chain(orders.iter().skip(1)).for_each(|order| arrays.order(order));
    vectors.iter().filter_map(|of| of.built.as_ref()).for_each(|built| arrays.lists(&built.lists));
    for ScalarColumn { pieces, .. } in &scalars {
        arrays.words(
            pieces.iter().map(|(rows, _)| *rows).chain(pieces.iter().map(|(_, bytes)| *bytes)),
        );
    }
    let scalar_facts =
        |of: &ScalarColumn<'_>| ScalarFacts { column: of.id, pieces: narrow(of.pieces.len()) };
    let facts = Facts {
        id: format!("{:032x}", uploaded.id),
        digest,
        rows,
        pieces: narrow(uploaded.ends.len()),
        vectors: vectors.iter().map(VectorColumn::facts).collect(),
        scalars: scalars.iter().map(scalar_facts).collect(),
    };
    let head = format::encode(&facts, &uploaded.ends, &arrays).into();
    Ok(Packed { stored: uploaded.stored, head, hold: uploaded.hold })
}

impl<'a, T> Gathered<'a, T> {
    fn new(parts: Vec<(T, Cow<'a, [u32]>)>, arrangement: &'a Arrangement) -> Self {
        let firsts = parts
            .iter()
            .scan(0, |next, (_, kept)| Some(std::mem::replace(next, *next + narrow(kept.len()))));
        Self { firsts: firsts.collect(), parts, arrangement }
    }

    /// The part that has a row of the new segment, and its position there.
    fn locate(&self, row: u32) -> (usize, u32) {
        let row = self.arrangement.source(row);
        let part = self.firsts.partition_point(|first| *first <= row) - 1;
        (part, self.parts[part].1[(row - self.firsts[part]) as usize])
    }
}

impl<'a> VectorColumn<'a> {
    /// None if the rows have no vectors in the column.
    fn new(
        (parts, arrangement): (&'a [SegmentPart<'a>], &'a Arrangement),
        (id, kind): (ColumnId, VectorType),
        (count, seed): (u32, u64),
        cancel: &Cancel,
    ) -> Result<Option<Self>> {
        let Some(values) = SegmentPart::all_vectors(parts, id) else { return Ok(None) };
        let values = Gathered::new(values, arrangement);
        let row = |row| {
            let (part, at) = values.locate(row);
            values.parts[part].0.vectors.row(at)
        };
        let has_lists = !arrangement.is_shared()
            && u64::from(count) * kind.row_bytes() as u64 > UNLISTED_BYTES_MAX;
        let build = || BuiltLists::new(RowSource { kind, count, row: &row }, seed, cancel);
        let built = has_lists.then(build).transpose()?;
        Ok(Some(Self { id, kind, values, built }))
    }

    fn has_norms(&self) -> bool {
        self.values.parts[0].0.norms.is_some()
    }

    fn facts(&self) -> VectorFacts {
        let lists = self.built.as_ref().map(|built| &built.lists);
        VectorFacts {
            column: self.id,
            kind: self.kind,
            has_norms: self.has_norms(),
            piece_rows: narrow((VECTOR_PIECE_BYTES / self.kind.row_bytes()).max(1)),
            lists: lists.map_or(0, |lists| lists.list_count()),
            code_rows: lists.map_or(1, |lists| lists.rows_within(CODE_PIECE_BYTES)),
            depth: lists.map_or(0, |lists| lists.depth()),
            curves: self.built.iter().flat_map(|built| &built.curves).map(Curve::new).collect(),
        }
    }

    /// The pieces of its codes, then those of its vectors.
    fn pieces<'s>(&'s self, order: &'s [u32]) -> impl Iterator<Item = Content> + 's {
        let VectorFacts { piece_rows, code_rows, has_norms, .. } = self.facts();
        let codes = self.built.iter().flat_map(move |built| {
            built
                .codes
                .iter()
                .flat_map(move |codes| codes.chunks(built.lists.code_bytes(code_rows)))
        });
        let vectors = order.chunks(piece_rows as usize).map(move |rows| {
            let (mut bytes, mut norms) = (Vec::with_capacity(2 * VECTOR_PIECE_BYTES), Vec::new());
            for (part, at) in rows.iter().map(|row| self.values.locate(*row)) {
                let part = self.values.parts[part].0;
                bytes.extend_from_slice(part.vectors.row(at));
                let norm = part.norms.as_ref().map_or(1.0, |norms| norms[at as usize]);
                norms.extend(has_norms.then_some(norm.to_le_bytes()).into_iter().flatten());
            }
            bytes.extend(norms);
            bytes
        });
        codes.map(<[u8]>::to_vec).chain(vectors).map(Content::Dense)
    }
}

impl<'a> ScalarColumn<'a> {
    /// None if all rows are older than the column.
    fn new(
        (parts, arrangement): (&'a [SegmentPart<'a>], &'a Arrangement),
        column: &Column,
        scalar: ScalarType,
        order: &[u32],
    ) -> Option<Self> {
        parts.iter().find_map(|part| part.scalars(column.id))?;
        let of_part = |part: &'a SegmentPart<'a>| match part.scalars(column.id) {
            Some((array, kept)) => (ArrayRef::clone(array), kept),
            None => (
                columns::constant(scalar, column.default.as_ref(), 1),
                vec![0; part.kept.len()].into(),
            ),
        };
        let values = Gathered::new(parts.iter().map(of_part).collect(), arrangement);
        let mut pieces: Vec<(u32, u32)> = Vec::new();
        for (part, at) in order.iter().map(|row| values.locate(*row)) {
            let bytes = narrow(columns::value_bytes(&values.parts[part].0, at as usize).max(1));
            match pieces.last_mut().filter(|last| (last.1 + bytes) as usize <= SCALAR_PIECE_BYTES) {
                Some(last) => *last = (last.0 + 1, last.1 + bytes),
                None => pieces.push((1, bytes)),
            }
        }
        Some(Self { id: column.id, values, pieces })
    }

    fn contents<'s>(&'s self, mut order: &'s [u32]) -> impl Iterator<Item = Content> + 's {
        let arrays: Vec<_> = self.values.parts.iter().map(|(array, _)| array).collect();
        self.pieces.iter().map(move |(count, _)| {
            let rows = order.split_off(..*count as usize).expect("the pieces have all rows");
            let places = rows.iter().map(|row| self.values.locate(*row));
            let places: Vec<_> = places.map(|(part, at)| (part, at as usize)).collect();
            let mut bytes = Vec::new();
            columns::format::encode(&columns::interleave(&arrays, &places), &mut bytes);
            Content::Packable(bytes)
        })
    }
}

fn narrow(count: usize) -> u32 {
    u32::try_from(count)
        .expect("the rows and pieces of a segment, and the bytes of a value, fit 32 bits")
}
