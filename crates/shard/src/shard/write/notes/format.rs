//! The notes of the writes of one flush, as a section file.
//!
//! Section 1, version 1, has one record for each write, in the order of the log:
//!
//! | offset | bytes | field                        |
//! |-------:|------:|------------------------------|
//! |      0 |     8 | log index                    |
//! |      8 |     8 | microseconds since 1970      |
//! |     16 |     4 | rows that it ended           |
//! |     20 |     1 | its [`WriteKind`]            |
//! |     21 |     1 | 1 if it had a filter, else 0 |
//!
//! Section 2 is there if some are writes of an undo. For each of these it has the log index (8), and the
//! first index that it has taken back (8). A program that does not know it passes it over.
//!
//! Integers are little-endian.

use super::{WriteKind, WriteNote};
use bytes::Buf;
use std::num::NonZeroU64;
use std::path::Path;
use std::sync::Arc;
use vicinal_storage::{Disk, SectionFile, SectionWriter};
use vicinal_types::{Error, Result};

const NOTES: u32 = 1;
const UNDOS: u32 = 2;
const UNDO_BYTES: usize = 16;
const SECTION_VERSION: u16 = 1;
const BYTES: usize = 22;

/// Writes the notes and makes the file durable; returns its bytes.
pub(crate) fn write_notes(
    disk: &Arc<dyn Disk>,
    path: &Path,
    file: u64,
    notes: &[WriteNote],
) -> Result<u64> {
    let mut writer = SectionWriter::create(Arc::clone(disk), path, file)?;
    writer.begin(NOTES, SECTION_VERSION)?;
    for note in notes {
        writer.write(&note.index.to_le_bytes())?;
        writer.write(&note.micros.to_le_bytes())?;
        writer.write(&note.ended.to_le_bytes())?;
        writer.write(&[note.kind as u8, note.has_filter.into()])?;
    }
    let undos = notes.iter().filter_map(|note| Some([note.index, note.undone?.get()]));
    let undos = Vec::from_iter(undos.flatten().flat_map(u64::to_le_bytes));
    if !undos.is_empty() {
        writer.section(UNDOS, SECTION_VERSION, &undos)?;
    }
    Ok(writer.finish()?)
}

pub(crate) fn read_notes(disk: &dyn Disk, path: &Path, file: u64) -> Result<Vec<WriteNote>> {
    let file = SectionFile::open(disk, path, file)?;
    let section = file.section(NOTES)?;
    let (records, rest) = section.bytes.as_chunks::<BYTES>();
    let notes = records.iter().map(|record| decode(record)).collect::<Option<_>>();
    let mut notes = notes.filter(|_| rest.is_empty() && section.version == SECTION_VERSION);
    if file.has_section(UNDOS) {
        let undos = file.section(UNDOS)?.bytes;
        notes = notes.and_then(|notes| with_undos(notes, &undos));
    }
    notes.ok_or_else(|| Error::corrupt(format!("{} has no notes of writes", path.display())))
}

fn with_undos(mut notes: Vec<WriteNote>, section: &[u8]) -> Option<Vec<WriteNote>> {
    let (records, []) = section.as_chunks::<UNDO_BYTES>() else { return None };
    for record in records {
        let mut record = &record[..];
        let at = notes.binary_search_by_key(&record.get_u64_le(), |note| note.index).ok()?;
        notes[at].undone = NonZeroU64::new(record.get_u64_le());
    }
    Some(notes)
}

fn decode(mut record: &[u8]) -> Option<WriteNote> {
    let kinds = [WriteKind::Insert, WriteKind::Upsert, WriteKind::Update, WriteKind::Delete];
    Some(WriteNote {
        index: record.get_u64_le(),
        micros: record.get_u64_le(),
        ended: record.get_u32_le(),
        kind: *kinds.get(usize::from(record.get_u8()))?,
        has_filter: *[false, true].get(usize::from(record.get_u8()))?,
        undone: None,
    })
}
