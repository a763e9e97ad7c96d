//! The file of a sealed segment's rows: which sections it has.
//!
//! | kind            | version | what                                              |
//! |-----------------|--------:|---------------------------------------------------|
//! | 1               |       1 | ids: a column (see `columns::format`)             |
//! | 2               |       1 | id hashes, ascending: rows × u64                  |
//! | 3               |       1 | rows in the order of 2: rows × u32                |
//! | 4               |       1 | versions: runs of first row (4), ordinal (4),     |
//! |                 |         | Raft index (8)                                    |
//! | 5               |       1 | the head of a far segment (see `pack::format`)    |
//! | 0x1000000 + col |       1 | vectors of a column: rows × row bytes             |
//! | 0x2000000 + col |       1 | norms of a cosine column: rows × f32              |
//! | 0x3000000 + col |       1 | scalars of a column (see `columns::format`)       |
//! | 0x4000000 + col |       1 | unit vectors of an `any_metric` column under      |
//! |                 |         | cosine; empty if its vectors have length 1        |
//!
//! Integers are little-endian; every section begins at a multiple of 4096 bytes,
//! so that vectors and hashes are searched where they are mapped. The schema is
//! the catalogue's: columns are found by their numbers. A scalar column without a
//! section was added after the file was written; a section without a column is of one
//! that was dropped, and kept for deletes by filter that may be applied again.
//! A nullable vector column without a section is null in all rows of the file.
//! A far segment has no sections for the columns that its head names.
//! With a shard key, the rows are sorted by it, and several rows may have one id.

use super::SegmentPart;
use super::id_hashes::IdIndex;
use super::part::Kept;
use crate::arrangement::Arrangement;
use crate::columns;
use crate::pack::{self, goes_far};
use crate::rows::{Rows, Run, VectorPart, Versions};
use crate::vectors::units::unit;
use arrow_array::{Array, ArrayRef, new_null_array};
use arrow_buffer::{Buffer, ScalarBuffer};
use arrow_schema::DataType;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use vicinal_index::Vectors;
use vicinal_storage::{Disk, SectionFile, SectionWriter, SegmentError};
use vicinal_types::{
    Column, ColumnId, ColumnType, Error, Result, ScalarType, Schema, VectorForm, VectorType,
    Version,
};

const IDS: u32 = 1;
const HASHES: u32 = 2;
const HASH_ROWS: u32 = 3;
const VERSIONS: u32 = 4;
const HEAD: u32 = 5;
const VECTORS: u32 = 0x0100_0000;
const NORMS: u32 = 0x0200_0000;
const SCALARS: u32 = 0x0300_0000;
const UNITS: u32 = 0x0400_0000;
const SECTION_VERSION: u16 = 1;
const RUN_BYTES: usize = 16;

/// Maximum overhead of a row beyond its columns: its hash, its row number and a run of versions.
pub(crate) const ROW_BYTES: u64 = 8 + 4 + RUN_BYTES as u64;

/// How to treat dropped columns that the rows still have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dropped<'a> {
    /// Write them to the file. A delete by filter that reads them may be replayed, and must find
    /// the same rows. The given columns supply the defaults for older rows.
    Kept(&'a [Column]),
    /// Leave them out of the file.
    Left,
}

/// The columns of a new file.
#[derive(Clone, Copy, Debug)]
pub struct Written<'a> {
    /// The declared columns.
    pub schema: &'a Schema,
    /// What becomes of the others.
    pub dropped: Dropped<'a>,
    /// The head of a far segment's pack. The columns that go far are then left out.
    pub head: Option<&'a [u8]>,
    /// The order of the rows.
    pub order: &'a Arrangement,
}

/// The parts of a new file, and the order of their rows.
type Ordered<'a> = (&'a [SegmentPart<'a>], &'a Arrangement);

/// Writes the kept rows of the parts, in the given order, with the columns of
/// the schema, and makes the file durable; returns its bytes.
///
/// # Panics
/// If there are no parts.
pub fn write_segment(
    disk: &Arc<dyn Disk>,
    path: &Path,
    file: u64,
    parts: &[SegmentPart<'_>],
    Written { schema, dropped, head, order }: Written<'_>,
) -> Result<u64, SegmentError> {
    let create = if head.is_some() { SectionWriter::create_far } else { SectionWriter::create };
    let mut writer = create(Arc::clone(disk), path, file)?;
    let is_near = |column: &Column| head.is_none() || !goes_far(column);
    // Vectors are most of the data, so they are written straight from where they are.
    for (column, _) in schema.vectors().filter(|(column, _)| is_near(column)) {
        write_vectors(&mut writer, (parts, order), column.search_id())?;
    }
    for (column, scalar, _) in schema.scalars().filter(|(column, ..)| is_near(column)) {
        write_scalars(&mut writer, (parts, order), column, scalar)?;
    }
    if let Some(head) = head {
        writer.section(HEAD, pack::format::VERSION, head)?;
    }
    if let Dropped::Kept(known) = dropped {
        write_dropped(&mut writer, (parts, order), schema, known)?;
    }
    write_ids(&mut writer, (parts, order))?;
    writer.finish()
}

/// Writes rows that have [only their names](Rows::names_of), and makes the file durable; returns its bytes.
pub fn write_names(
    disk: &Arc<dyn Disk>,
    path: &Path,
    file: u64,
    rows: &Rows,
) -> Result<u64, SegmentError> {
    let kept = Vec::from_iter(0..rows.len());
    let parts = [SegmentPart { rows, hashes: None, kept, downloaded: None }];
    let order = &SegmentPart::arrange(&parts);
    assert!((0..rows.len()).all(|row| order.place(row) == row), "the names come from one file");
    let mut writer = SectionWriter::create(Arc::clone(disk), path, file)?;
    for (column, keys) in &rows.scalars {
        write_column(&mut writer, SCALARS + column.0, (std::slice::from_ref(keys), order))?;
    }
    write_ids(&mut writer, (&parts, order))?;
    writer.finish()
}

/// Reads what [`write_names`] has written.
///
/// # Errors
/// `Corrupt` if a section is missing, damaged or contradicts the others.
pub fn read_names(file: &SectionFile, schema: &Schema) -> Result<Rows> {
    let file = Reader { file };
    let ids = file.column(IDS)?;
    if columns::array_to_ids(&ids, schema.id_type()).is_none() {
        return Err(file.wrong("the id column"));
    }
    let mut scalars = Vec::new();
    for (key, scalar, _) in schema.scalars().filter(|(column, ..)| column.is_shard_key) {
        let keys = file.column(SCALARS + key.id.0)?;
        if keys.len() != ids.len() || keys.data_type() != &scalar.arrow() {
            return Err(file.wrong("the shard key"));
        }
        scalars.push((key.id, keys));
    }
    let versions = read_versions(&file.section(VERSIONS)?, ids.len());
    let versions = versions.ok_or_else(|| file.wrong("the version section"))?;
    let key = schema.shard_key().map(|key| key.id);
    Ok(Rows { ids, versions, vectors: Vec::new(), scalars, far: None, key })
}

fn write_vectors(
    writer: &mut SectionWriter,
    (parts, order): Ordered<'_>,
    search_id: ColumnId,
) -> Result<(), SegmentError> {
    let column = search_id.stored();
    let Some(parts) = SegmentPart::all_vectors(parts, column) else { return Ok(()) };
    let parts = match order.sources() {
        None => parts,
        Some(sources) => in_order(&parts, sources),
    };
    writer.begin(VECTORS + column.0, SECTION_VERSION)?;
    for (part, kept) in &parts {
        let row_bytes = part.vectors.vector_type().row_bytes();
        for run in kept.chunk_by(|a, b| a + 1 == *b) {
            let first = run[0] as usize * row_bytes;
            writer.write(&part.vectors.bytes()[first..][..run.len() * row_bytes])?;
        }
    }
    if search_id.form() == VectorForm::Units {
        writer.begin(UNITS + column.0, SECTION_VERSION)?;
        write_units(writer, &parts)?;
    }
    if parts[0].0.norms.is_some() {
        writer.begin(NORMS + column.0, SECTION_VERSION)?;
        for (part, kept) in &parts {
            for &row in &**kept {
                let norm = part.norms.as_ref().map_or(1.0, |norms| norms[row as usize]);
                writer.write(&norm.to_le_bytes())?;
            }
        }
    }
    Ok(())
}

fn write_units(
    writer: &mut SectionWriter,
    parts: &[Kept<'_, VectorPart>],
) -> Result<(), SegmentError> {
    if parts.iter().all(|(part, kept)| part.are_units(kept.iter().copied())) {
        return Ok(());
    }
    for (part, kept) in parts {
        for &row in &**kept {
            writer.write(&unit(part.vectors.vector_type(), part.vectors.row(row)))?;
        }
    }
    Ok(())
}

/// The same rows in another order, as stretches that come from one part each.
fn in_order<'a>(parts: &[Kept<'a, VectorPart>], sources: &[u32]) -> Vec<Kept<'a, VectorPart>> {
    let all = parts.iter().flat_map(|(part, kept)| kept.iter().map(move |row| (*part, *row)));
    let (all, mut stretches) = (Vec::from_iter(all), Vec::<Kept<'a, VectorPart>>::new());
    for (part, row) in sources.iter().map(|source| all[*source as usize]) {
        match stretches.last_mut().filter(|(last, _)| std::ptr::eq(*last, part)) {
            Some((_, rows)) => rows.to_mut().push(row),
            None => stretches.push((part, vec![row].into())),
        }
    }
    stretches
}

/// Writes a scalar column. Rows older than it get its default. If all rows are older, the column is
/// left out, as in a file that predates it.
fn write_scalars(
    writer: &mut SectionWriter,
    (parts, order): Ordered<'_>,
    column: &Column,
    scalar: ScalarType,
) -> Result<(), SegmentError> {
    if parts.iter().all(|part| part.scalars(column.id).is_none()) {
        return Ok(());
    }
    let of_part = |part: &SegmentPart<'_>| match part.scalars(column.id) {
        Some((array, kept)) => columns::take(array, &kept),
        None => columns::constant(scalar, column.default.as_ref(), part.kept.len()),
    };
    let arrays: Vec<ArrayRef> = parts.iter().map(of_part).collect();
    write_column(writer, SCALARS + column.id.0, (&arrays, order))
}

fn write_dropped(
    writer: &mut SectionWriter,
    (parts, order): Ordered<'_>,
    schema: &Schema,
    known: &[Column],
) -> Result<(), SegmentError> {
    for (column, scalar) in dropped(parts, schema) {
        let default = |rows| match known.iter().find(|of| of.id == column) {
            Some(Column { kind: ColumnType::Scalar { scalar, .. }, default, .. }) => {
                columns::constant(*scalar, default.as_ref(), rows)
            }
            Some(_) | None => new_null_array(&scalar, rows),
        };
        let of_part = |part: &SegmentPart<'_>| match part.rows.scalars(column) {
            Some(array) => columns::take(array, &part.kept),
            None => default(part.kept.len()),
        };
        let arrays: Vec<ArrayRef> = parts.iter().map(of_part).collect();
        write_column(writer, SCALARS + column.0, (&arrays, order))?;
    }
    Ok(())
}

/// Scalar columns that the rows have but the schema no longer has.
pub fn dropped(parts: &[SegmentPart<'_>], schema: &Schema) -> BTreeMap<ColumnId, DataType> {
    let of_parts = parts.iter().flat_map(|part| &part.rows.scalars);
    let is_declared = |id: ColumnId| schema.columns().iter().any(|column| column.id == id);
    let dropped = of_parts.filter(|(id, _)| !is_declared(*id));
    dropped.map(|(id, array)| (*id, array.data_type().clone())).collect()
}

fn write_ids(writer: &mut SectionWriter, (parts, order): Ordered<'_>) -> Result<(), SegmentError> {
    let ids: Vec<_> = parts.iter().map(|part| columns::take(&part.rows.ids, &part.kept)).collect();
    write_column(writer, IDS, (&ids, order))?;
    let hashes = parts.iter().flat_map(|part| part.kept.iter().map(|row| part.hash(*row)));
    let mut sorted: Vec<(u64, u32)> = hashes.zip((0..).map(|source| order.place(source))).collect();
    sorted.sort_unstable();
    writer.begin(HASHES, SECTION_VERSION)?;
    for (hash, _) in &sorted {
        writer.write(&hash.to_le_bytes())?;
    }
    writer.begin(HASH_ROWS, SECTION_VERSION)?;
    for (_, row) in &sorted {
        writer.write(&row.to_le_bytes())?;
    }
    writer.begin(VERSIONS, SECTION_VERSION)?;
    let taken = parts.iter().map(|part| (part.rows.versions.take(&part.kept), part.kept.len()));
    let (mut taken, mut base) = (Vec::from_iter(taken), 0);
    if let Some(sources) = order.sources() {
        let count =
            |rows: usize| u32::try_from(rows).expect("a segment's rows have 32-bit offsets");
        let all = Versions::concat(taken.iter().map(|(versions, rows)| (versions, count(*rows))));
        taken = vec![(all.take(sources), sources.len())];
    }
    for (versions, rows) in taken {
        for run in &versions.runs {
            writer.write(&(base + run.first_row).to_le_bytes())?;
            writer.write(&run.first.ordinal.to_le_bytes())?;
            writer.write(&run.first.index.to_le_bytes())?;
        }
        base += u32::try_from(rows).expect("a segment's rows have 32-bit offsets");
    }
    Ok(())
}

fn write_column(
    writer: &mut SectionWriter,
    kind: u32,
    (parts, order): (&[ArrayRef], &Arrangement),
) -> Result<(), SegmentError> {
    let mut array = columns::concat(&parts.iter().collect::<Vec<_>>());
    if let Some(sources) = order.sources() {
        array = columns::take(&array, sources);
    }
    let mut bytes = Vec::new();
    columns::format::encode(&array, &mut bytes);
    writer.section(kind, columns::format::SECTION_VERSION, &bytes)
}

/// Bytes of each column's sections; a column may have several.
pub(crate) fn column_bytes(file: &SectionFile) -> Vec<(ColumnId, u64)> {
    let kinds = VECTORS..UNITS + VECTORS;
    let sections = file.sections().into_iter().filter(|section| kinds.contains(&section.kind));
    sections.map(|section| (ColumnId(section.kind % VECTORS), section.bytes)).collect()
}

/// Reads the rows of a mapped file, without copying them; all checksums are
/// verified here.
///
/// # Errors
/// `Corrupt` if a section is missing, damaged or contradicts the others.
pub(crate) fn read_segment(
    file: &SectionFile,
    schema: &Schema,
    pack: Option<&str>,
) -> Result<(Rows, IdIndex)> {
    let file = Reader { file };
    let ids = file.column(IDS)?;
    if columns::array_to_ids(&ids, schema.id_type()).is_none() {
        return Err(file.wrong("the id column"));
    }
    let len = ids.len();
    let far = file.far(pack, len, schema)?;
    let is_there = |column: &Column| {
        let is_far = far.as_ref().is_some_and(|far| far.has(column.id));
        !is_far && (!column.vector.nullable || file.file.has_section(VECTORS + column.id.0))
    };
    let vectors = schema
        .stored_vectors()
        .filter(|(column, _)| is_there(column))
        .map(|(column, kind)| Ok((column.id, file.vectors(column.id, kind, len)?)));
    let vectors = vectors.collect::<Result<Vec<_>>>()?;
    let mut scalars: Vec<(ColumnId, ArrayRef)> = Vec::new();
    for (declared, scalar, _) in schema.scalars() {
        if !file.file.has_section(SCALARS + declared.id.0) {
            continue;
        }
        let array = file.column(SCALARS + declared.id.0)?;
        if array.len() != len || array.data_type() != &scalar.arrow() {
            return Err(file.wrong("a scalar section"));
        }
        scalars.push((declared.id, array));
    }
    for section in file.file.sections() {
        let column = ColumnId(section.kind.wrapping_sub(SCALARS));
        let is_scalar = section.kind >= SCALARS && column.0 < SCALARS - NORMS;
        if is_scalar && !schema.columns().iter().any(|declared| declared.id == column) {
            let array = file.column(section.kind)?;
            if array.len() != len {
                return Err(file.wrong("a scalar section"));
            }
            scalars.push((column, array));
        }
    }
    let versions = read_versions(&file.section(VERSIONS)?, len);
    let versions = versions.ok_or_else(|| file.wrong("the version section"))?;
    let index = read_id_index(file.section(HASHES)?, file.section(HASH_ROWS)?, len);
    let index = index.ok_or_else(|| file.wrong("the id index"))?;
    let key = schema.shard_key().map(|key| key.id);
    Ok((Rows { ids, versions, vectors, scalars, far, key }, index))
}

/// The sections of a file, with errors that name it.
struct Reader<'a> {
    file: &'a SectionFile,
}

impl Reader<'_> {
    fn section(&self, kind: u32) -> Result<Bytes> {
        let section = self.file.section(kind)?;
        if section.version != SECTION_VERSION {
            let (path, found) = (self.file.path().display(), section.version);
            return Err(Error::corrupt(format!(
                "section {kind:#x} of {path} has version {found}, this program reads {SECTION_VERSION}"
            )));
        }
        Ok(section.bytes)
    }

    fn wrong(&self, what: &str) -> Error {
        let path = self.file.path().display();
        Error::corrupt(format!("{what} of segment file {path} contradicts the rest of it"))
    }

    /// The far columns. The manifest names a pack just if the file has a head.
    fn far(
        &self,
        pack: Option<&str>,
        len: usize,
        schema: &Schema,
    ) -> Result<Option<Arc<pack::FarColumns>>> {
        let Some(name) = pack else {
            return if self.file.has_section(HEAD) {
                Err(self.wrong("a head without a pack"))
            } else {
                Ok(None)
            };
        };
        let far = pack::format::decode(self.section(HEAD)?, name, len, schema);
        far.map(|far| Some(Arc::new(far))).ok_or_else(|| self.wrong("the head"))
    }

    fn column(&self, kind: u32) -> Result<ArrayRef> {
        let bytes = self.section(kind)?;
        columns::format::decode(&bytes).map_err(|error| self.wrong("a column").caused_by(error))
    }

    fn vectors(&self, column: ColumnId, kind: VectorType, len: usize) -> Result<VectorPart> {
        let vectors = Vectors::new(kind, self.section(VECTORS + column.0)?).ok();
        let vectors = vectors.filter(|vectors| vectors.len() as usize == len);
        let vectors = vectors.ok_or_else(|| self.wrong("a vector section"))?;
        let norms = if self.file.has_section(NORMS + column.0) {
            let norms = read_norms(&self.section(NORMS + column.0)?, len);
            Some(norms.ok_or_else(|| self.wrong("a norm section"))?)
        } else {
            None
        };
        let part = VectorPart::new(vectors, norms);
        if !self.file.has_section(UNITS + column.0) {
            return Ok(part);
        }
        part.with_stored_units(self.section(UNITS + column.0)?)
            .ok_or_else(|| self.wrong("a section of unit vectors"))
    }
}

fn read_norms(bytes: &Bytes, len: usize) -> Option<Arc<[f32]>> {
    let (norms, rest) = bytes.as_chunks::<4>();
    let is_whole = rest.is_empty() && norms.len() == len;
    is_whole.then(|| norms.iter().map(|norm| f32::from_le_bytes(*norm)).collect())
}

fn read_versions(bytes: &Bytes, len: usize) -> Option<Versions> {
    let (runs, rest) = bytes.as_chunks::<RUN_BYTES>();
    let number = |bytes: &[u8]| bytes.try_into().ok().map(u32::from_le_bytes);
    let run = |run: &[u8; RUN_BYTES]| {
        let index = u64::from_le_bytes(run[8..].try_into().ok()?);
        let first = Version { index, ordinal: number(&run[4..8])? };
        Some(Run { first_row: number(&run[..4])?, first })
    };
    let runs: Vec<Run> = runs.iter().map(run).collect::<Option<_>>()?;
    let is_rising = runs.is_sorted_by(|a, b| a.first_row < b.first_row);
    let is_whole = match (runs.first(), runs.last()) {
        (Some(first), Some(last)) => first.first_row == 0 && (last.first_row as usize) < len,
        _ => len == 0,
    };
    (rest.is_empty() && is_rising && is_whole).then_some(Versions { runs })
}

fn read_id_index(hashes: Bytes, rows: Bytes, len: usize) -> Option<IdIndex> {
    if hashes.len() != len * 8 || rows.len() != len * 4 {
        return None;
    }
    // Sections begin at page boundaries, so both are aligned.
    let hashes = ScalarBuffer::<u64>::new(Buffer::from(hashes), 0, len);
    let rows = ScalarBuffer::<u32>::new(Buffer::from(rows), 0, len);
    let is_right = hashes.is_sorted() && rows.iter().all(|row| (*row as usize) < len);
    is_right.then_some(IdIndex { hashes, rows })
}

#[cfg(test)]
mod tests;
