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
//! Integers are little-endian.

use super::{WriteKind, WriteNote};
use bytes::Buf;
use std::path::Path;
use std::sync::Arc;
use vicinal_storage::{Disk, SectionFile, SectionWriter};
use vicinal_types::{Error, Result};

const NOTES: u32 = 1;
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
    Ok(writer.finish()?)
}

pub(crate) fn read_notes(disk: &dyn Disk, path: &Path, file: u64) -> Result<Vec<WriteNote>> {
    let section = SectionFile::open(disk, path, file)?.section(NOTES)?;
    let (records, rest) = section.bytes.as_chunks::<BYTES>();
    let notes = records.iter().map(|record| decode(record)).collect::<Option<_>>();
    let notes = notes.filter(|_| rest.is_empty() && section.version == SECTION_VERSION);
    notes.ok_or_else(|| Error::corrupt(format!("{} has no notes of writes", path.display())))
}

fn decode(mut record: &[u8]) -> Option<WriteNote> {
    let kinds = [WriteKind::Insert, WriteKind::Upsert, WriteKind::Update, WriteKind::Delete];
    Some(WriteNote {
        index: record.get_u64_le(),
        micros: record.get_u64_le(),
        ended: record.get_u32_le(),
        kind: *kinds.get(usize::from(record.get_u8()))?,
        has_filter: *[false, true].get(usize::from(record.get_u8()))?,
    })
}
