//! Fetches the columns of found rows from their segments.

mod ahead;
mod size;

pub use ahead::{Stage, ask_disk, needs_disk};
pub use size::{AnswerRoom, Size};

use crate::columns::{self, IdRef, id_ref};
use crate::names::{NameRef, has_text_keys, listed};
use crate::rows::Rows;
use crate::scratches::Candidate;
use crate::vectors;
use crate::view::View;
use arrow_array::ArrayRef;
use arrow_array::cast::AsArray as _;
use arrow_array::types::Int64Type;
use std::cmp::Ordering;
use std::sync::OnceLock;
use vicinal_types::{
    Bitmap, Column, ColumnId, ColumnType, ElementType, Error, IdType, Ids, Metric, Result,
    RowBatch, ScalarType, Schema, VectorInput, VectorType,
};

/// The columns that an answer holds.
#[derive(Clone, Debug)]
pub struct Wanted<'a> {
    columns: Vec<&'a Column>,
    /// The size of each column's default, for rows older than the column. Computed on first use.
    defaults: Vec<OnceLock<Size>>,
    /// Whether cosine vectors come as the floats that are stored with the same bits again.
    is_export: bool,
}

impl<'a> Wanted<'a> {
    /// Resolves names; `*` is every scalar column, `**` every column.
    ///
    /// # Errors
    /// `Invalid`, naming the unknown column.
    pub fn new(schema: &'a Schema, names: &[String]) -> Result<Self> {
        let mut columns: Vec<&Column> = Vec::new();
        for name in names {
            match name.as_str() {
                "*" => columns.extend(
                    schema
                        .scalars()
                        .map(|(column, ..)| column)
                        .filter(|of| !of.has_listed_vectors()),
                ),
                "**" => columns.extend(schema.columns()),
                Schema::ID_NAME => {}
                name => match schema.column(name) {
                    Some(column) => columns.push(column),
                    None => {
                        let known: Vec<_> =
                            schema.columns().iter().map(|column| column.name.as_str()).collect();
                        let known = known.join("`, `");
                        return Err(Error::invalid(format!(
                            "there is no column `{name}`; there are `{known}`"
                        )));
                    }
                },
            }
        }
        let mut seen = Vec::new();
        columns.retain(|column| {
            let is_new = !seen.contains(&column.id);
            seen.push(column.id);
            is_new
        });
        let defaults = columns.iter().map(|_| OnceLock::new()).collect();
        Ok(Self { columns, defaults, is_export: false })
    }

    /// All columns, in a form that can be written again without loss.
    pub fn exported(schema: &'a Schema) -> Self {
        let defaults = schema.columns().iter().map(|_| OnceLock::new()).collect();
        Self { columns: schema.columns().iter().collect(), defaults, is_export: true }
    }

    /// The same columns in the form of an export.
    #[must_use]
    pub fn lossless(self) -> Self {
        Self { is_export: true, ..self }
    }

    /// Whether the answer has a column.
    pub fn has(&self, column: ColumnId) -> bool {
        self.columns.iter().any(|wanted| wanted.id == column)
    }

    /// The type in which the elements of a vector column come.
    fn element(&self, kind: VectorType) -> ElementType {
        if self.is_export && kind.metric() == Metric::Cosine {
            ElementType::F32
        } else {
            kind.element()
        }
    }
}

/// Where a row's columns are: a block of rows and a place in it.
pub type Source<'a> = (&'a Rows, u32);

/// The block of rows that holds a row of a view's segment.
#[inline]
pub fn source(view: &View, segment: usize, row: u32) -> Source<'_> {
    view.segments[segment].locate(row)
}

/// Borrows the name of a row.
#[inline]
pub fn name_of(view: &View, segment: usize, row: u32) -> NameRef<'_> {
    let (rows, row) = source(view, segment, row);
    rows.name(row)
}

/// The values of the shard key of rows, in the order given.
pub fn fetch_keys<'a>(key: &Column, sources: impl Iterator<Item = Source<'a>>) -> Ids {
    listed(sources.filter_map(|(rows, row)| rows.name(row).key), has_text_keys(key))
}

/// Orders candidates by distance, and ties by name regardless of segment. No name has two live rows.
pub fn by_distance(view: &View) -> impl Fn(&Candidate, &Candidate) -> Ordering {
    let name = |of: &Candidate| name_of(view, of.segment, of.row);
    move |a, b| a.key.total_cmp(&b.key).then_with(|| name(a).cmp(&name(b)))
}

/// Ids and wanted columns of rows, in the order given.
///
/// # Panics
/// If a wanted value is far. It must be [brought](crate::bring) first.
pub fn fetch<'a>(
    schema: &Schema,
    wanted: &Wanted<'_>,
    sources: impl Iterator<Item = Source<'a>> + Clone,
) -> RowBatch {
    let ids = match schema.id_type() {
        IdType::Int64 => Ids::Int(int_ids(sources.clone())),
        IdType::String => Ids::Str(sources.clone().map(str_id).collect()),
    };
    let mut batch =
        RowBatch { ids, vectors: Vec::new(), null_vectors: Vec::new(), scalars: Vec::new() };
    if wanted.columns.is_empty() {
        return batch;
    }
    let sources: Vec<Source<'_>> = sources.collect();
    let (blocks, places) = by_block(&sources);
    for column in &wanted.columns {
        assert!(!blocks.iter().any(|rows| rows.is_far(column.id)), "a far value is no null");
        match column.kind {
            ColumnType::Vector(kind) => {
                let (vectors, nulls) = fetch_vectors(wanted, column, kind, &sources);
                batch.vectors.push((column.id, vectors));
                batch.null_vectors.extend(nulls.map(|nulls| (column.id, nulls)));
            }
            ColumnType::Scalar { scalar, .. } => {
                let array = fetch_scalars(column, scalar, &blocks, &places);
                batch.scalars.push((column.id, array));
            }
        }
    }
    batch
}

/// The column is looked up once for rows of one block. The reads then overlap.
fn int_ids<'a>(sources: impl Iterator<Item = Source<'a>>) -> Vec<i64> {
    let mut last: Option<(&Rows, &[i64])> = None;
    let id = |(rows, row): Source<'a>| {
        last.take_if(|(known, _)| !std::ptr::eq(*known, rows));
        let (_, ids) =
            last.get_or_insert_with(|| (rows, rows.ids.as_primitive::<Int64Type>().values()));
        ids[row as usize]
    };
    sources.map(id).collect()
}

fn str_id((rows, row): Source<'_>) -> String {
    match id_ref(&rows.ids, row as usize) {
        IdRef::Str(id) => id.to_owned(),
        IdRef::Int(_) => unreachable!("segments are opened with ids of the schema's type"),
    }
}

/// The distinct blocks, and each row's block and place.
pub fn by_block<'a>(sources: &[Source<'a>]) -> (Vec<&'a Rows>, Vec<(usize, usize)>) {
    let mut blocks: Vec<&Rows> = Vec::new();
    let places = sources.iter().map(|(rows, row)| {
        let known = blocks.iter().position(|block| std::ptr::eq(*block, *rows));
        let block = known.unwrap_or_else(|| {
            blocks.push(rows);
            blocks.len() - 1
        });
        (block, *row as usize)
    });
    let places = places.collect();
    (blocks, places)
}

/// Values of a scalar column; blocks older than it have its default in every row.
pub fn fetch_scalars(
    column: &Column,
    scalar: ScalarType,
    blocks: &[&Rows],
    places: &[(usize, usize)],
) -> ArrayRef {
    if blocks.is_empty() {
        return columns::constant(scalar, None, 0);
    }
    let default = columns::constant(scalar, column.default.as_ref(), 1);
    let arrays: Vec<_> =
        blocks.iter().map(|rows| rows.scalars(column.id).unwrap_or(&default)).collect();
    let is_default: Vec<_> = blocks.iter().map(|rows| rows.scalars(column.id).is_none()).collect();
    if !is_default.contains(&true) {
        return columns::interleave(&arrays, places);
    }
    // The one value of a default stands for all rows of its block.
    let place = |&(block, row): &(usize, usize)| (block, if is_default[block] { 0 } else { row });
    columns::interleave(&arrays, &places.iter().map(place).collect::<Vec<_>>())
}

/// Vectors of a column, and the rows that have none. Those get zeros.
fn fetch_vectors(
    wanted: &Wanted<'_>,
    column: &Column,
    kind: VectorType,
    sources: &[Source<'_>],
) -> (VectorInput, Option<Bitmap>) {
    let mut bytes = Vec::with_capacity(sources.len() * kind.row_bytes());
    let (mut norms, mut nulls) = (Vec::new(), None);
    let is_cosine = kind.metric() == Metric::Cosine && !column.vector.any_metric;
    for (at, (rows, row)) in (0..).zip(sources) {
        let part = rows.vectors(column.id);
        if let Some(part) = part {
            bytes.extend_from_slice(part.vectors.row(*row));
        } else {
            bytes.resize(bytes.len() + kind.row_bytes(), 0);
            nulls.get_or_insert_with(|| Bitmap::new(sources.len())).insert(at);
        }
        if is_cosine {
            norms.push(
                part.and_then(|part| part.norms.as_ref()).map_or(1.0, |norms| norms[*row as usize]),
            );
        }
    }
    if is_cosine && wanted.is_export {
        bytes = vectors::originals(kind, &bytes, &norms);
    } else if is_cosine {
        bytes = vectors::denormalise(kind.element(), kind.dim(), &bytes, &norms);
    } else if wanted.element(kind) != kind.element() {
        bytes =
            vectors::widen(kind.element(), &bytes).iter().flat_map(|x| x.to_le_bytes()).collect();
    }
    (VectorInput::Packed { element: wanted.element(kind), bytes: bytes.into() }, nulls)
}
