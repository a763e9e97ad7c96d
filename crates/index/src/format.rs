//! The parts of the format that all stored indexes share.
//!
//! An index consists of sections. In every version, its [`section::HEADER`] begins with the number
//! of its [`Form`]. The rest is described in that form's `format.rs`.
//!
//! Each form has its own version, which all its sections carry, so a new version does not affect
//! other forms. The version also covers values that code derives from the header: rotations from
//! the seed, record sizes, and the default number of subvectors. If you change such a derivation,
//! give each affected form a new version and keep the old behaviour for the old version. Tests pin
//! the behaviour of version 1.

use crate::IndexError;
use crate::words::Words;
use bytes::Bytes;

/// The kinds of sections that indexes are stored as.
pub mod section {
    /// The index's kind and parameters. Every index has this section.
    pub const HEADER: u32 = 1;
    /// HNSW: the links of the ground layer.
    pub const HNSW_GROUND: u32 = 2;
    /// HNSW: the layers above the ground.
    pub const HNSW_UPPER: u32 = 3;
    /// HNSW: rows whose vector another row has as well.
    pub const HNSW_DUPLICATES: u32 = 4;
    /// Graph: the record of every vertex.
    pub const GRAPH_RECORDS: u32 = 10;
    /// Graph: the row of every vertex.
    pub const GRAPH_ORDER: u32 = 11;
    /// Graph: the mean of the rows.
    pub const GRAPH_MEAN: u32 = 12;
    /// Graph: the landmarks that searches begin at.
    pub const GRAPH_LANDMARKS: u32 = 13;
    /// Graph: the contrast that is usual among the rows. It may be absent.
    pub const GRAPH_CONTRAST: u32 = 14;
    /// Compact graph: the first code of every vertex.
    pub const GRAPH_CODES: u32 = 15;
    /// Compact graph: the centres of the regions.
    pub const GRAPH_REGIONS: u32 = 16;
    /// Compact graph: the handicap of hubs. It may be absent.
    pub const GRAPH_HANDICAP: u32 = 17;
    /// Graph: the header of its lists, whose other sections are those of IVF. It may be absent.
    pub const GRAPH_LISTS: u32 = 18;
    /// IVF: how many rows each list has and how far they reach.
    pub const IVF_LISTS: u32 = 20;
    /// IVF: the centroids of the lists.
    pub const IVF_CENTROIDS: u32 = 21;
    /// IVF: the codewords of product codes.
    pub const IVF_CODEBOOK: u32 = 22;
    /// IVF: the rows and codes of the lists.
    pub const IVF_BLOCKS: u32 = 23;
    /// FLAT over codes: the center that the codes are relative to.
    pub const FLAT_CENTER: u32 = 30;
    /// FLAT over codes: the codes.
    pub const FLAT_BLOCKS: u32 = 31;
    /// `hnsw_rs`: the levels and links of the vertices.
    pub const HNSW_RS_LINKS: u32 = 50;
    /// faiss: the index as faiss writes it.
    pub const FAISS_FILE: u32 = 51;
    /// HNSW: the codes of all rows, if it has any.
    pub const HNSW_CODES: u32 = 40;
    /// HNSW: the centre of 1-bit codes.
    pub const HNSW_CENTRE: u32 = 41;
    /// Paged graph: the records of the vertices, links and row.
    pub const PAGED_RECORDS: u32 = 44;
    /// Paged graph: the row of every vertex.
    pub const PAGED_ROWS: u32 = 45;
    /// Truncated index: the header of the index inside.
    pub const INNER_HEADER: u32 = 60;
}

/// A stored part of an index: its kind, its format version, its bytes.
pub type Section = (u32, u16, Bytes);

/// Reads a section by its kind.
pub(crate) type Read<'a> = dyn FnMut(u32) -> Result<Bytes, IndexError> + 'a;

/// How an index is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    Flat,
    Hnsw,
    Graph,
    Ivf,
    FlatCoded,
    HnswRs,
    Faiss,
    Paged,
    Truncated,
}

/// The number that the header begins with, and the latest version.
const FORMS: [(Form, u32, u16); 9] = [
    (Form::Flat, 1, 1),
    (Form::Hnsw, 2, 1),
    (Form::Graph, 3, 4),
    (Form::Ivf, 4, 1),
    (Form::FlatCoded, 5, 1),
    (Form::HnswRs, 6, 1),
    (Form::Faiss, 7, 1),
    (Form::Paged, 8, 1),
    (Form::Truncated, 9, 1),
];

impl Form {
    /// The form of the index that has this header.
    ///
    /// # Errors
    /// [`IndexError::Damaged`] if the header names no known form.
    pub(crate) fn of(header: &[u8]) -> Result<Self, IndexError> {
        let found = header.first_chunk().map(|word| u32::from_le_bytes(*word));
        let form = FORMS.iter().find(|(_, number, _)| Some(*number) == found);
        form.map(|(form, ..)| *form).ok_or_else(|| {
            let reason = format!("index kind {found:?} is unknown");
            IndexError::Damaged { section: section::HEADER, reason }
        })
    }

    /// The number that the header begins with.
    pub(crate) fn number(self) -> u32 {
        self.entry().0
    }

    /// Checks the version of a section.
    ///
    /// # Errors
    /// [`IndexError::Version`] if this program does not know it.
    pub(crate) fn check(self, section: u32, found: u16) -> Result<(), IndexError> {
        let (_, supported) = self.entry();
        if (1..=supported).contains(&found) {
            return Ok(());
        }
        Err(IndexError::Version { section, found, supported })
    }

    /// Gives the sections of an index the version of its form.
    pub(crate) fn sections(self, parts: impl IntoIterator<Item = (u32, Bytes)>) -> Vec<Section> {
        let (_, version) = self.entry();
        parts.into_iter().map(|(section, bytes)| (section, version, bytes)).collect()
    }

    fn entry(self) -> (u32, u16) {
        let entry = FORMS.iter().find(|(form, ..)| *form == self);
        entry.map(|(_, number, version)| (*number, *version)).expect("every form has its entry")
    }
}

/// Reads a section of whole words, and checks their number if one is expected.
pub(crate) fn words(
    section: u32,
    read: &mut Read<'_>,
    expected: Option<usize>,
) -> Result<Words, IndexError> {
    let bytes = read(section)?;
    let found = bytes.len();
    let words = Words::new(bytes)
        .filter(|words| expected.is_none_or(|expected| words.get().len() == expected));
    words.ok_or_else(|| {
        let expected =
            expected.map_or_else(|| "whole words".into(), |words| format!("{words} words"));
        damaged(section, format!("it has {found} bytes, not {expected}"))
    })
}

pub(crate) fn damaged(section: u32, reason: String) -> IndexError {
    IndexError::Damaged { section, reason }
}

#[cfg(test)]
mod tests;
