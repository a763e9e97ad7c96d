//! The bytes of postings: their sections, the head and the lengths.
//!
//! | offset | bytes | field of the head                                    |
//! |-------:|------:|------------------------------------------------------|
//! |      0 |     1 | version                                              |
//! |      1 |     1 | kind: 1 sparse, 2 text, 3 text with positions        |
//! |      2 |     2 | zero                                                 |
//! |      4 |     4 | rows                                                 |
//! |      8 |     8 | keys                                                 |
//! |     16 |       | the analyser's label                                 |
//!
//! Texts have a length for each row: 2 bytes, or 4 if one needs them. Integers are little-endian.
//! The length and the checksum of a section are those of the file that holds it.

pub(crate) mod bits;
mod block;
mod dictionary;
mod list;
mod union;
mod writer;

pub(crate) use block::{BLOCK_ROWS, Block, END, LAST, PLAIN_SPAN, Positions};
pub(crate) use dictionary::{Dictionary, Entries, first_bytes};
pub(crate) use list::List;
pub use union::Union;
pub(crate) use writer::Writer;

use crate::error::OpenError;
use bytes::Bytes;
use vicinal_types::limits::SEGMENT_ROWS_MAX;

const VERSION: u8 = 1;

/// The stored form of postings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sections {
    /// The version, the kind and the counts.
    pub head: Bytes,
    /// The keys, with the places of their lists.
    pub dictionary: Bytes,
    /// The rows and values of each key, with their bounds.
    pub lists: Bytes,
    /// Where words stand in their rows. Only phrases read them.
    pub positions: Bytes,
    /// The weighted number of each row's words.
    pub lengths: Bytes,
}

/// What postings are made of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Sparse vectors.
    Sparse,
    /// Texts.
    Text {
        /// The [label](vicinal_text::Analyser::label) of their analyser.
        analyser: String,
        /// Whether the order of words is known. Without it a phrase asks only for all its words.
        has_positions: bool,
    },
}

#[derive(Clone, Debug)]
pub(crate) struct Head {
    pub(crate) kind: Kind,
    pub(crate) row_count: u32,
    pub(crate) key_count: usize,
}

/// The length of each row.
#[derive(Clone, Copy)]
pub(crate) enum Lengths<'a> {
    Short(&'a [[u8; 2]]),
    Long(&'a [[u8; 4]]),
}

impl Sections {
    /// The bytes of all sections together.
    pub fn bytes(&self) -> usize {
        let Self { head, dictionary, lists, positions, lengths } = self;
        [head, dictionary, lists, positions, lengths].map(Bytes::len).iter().sum()
    }
}

impl Kind {
    pub(crate) fn has_positions(&self) -> bool {
        matches!(self, Self::Text { has_positions: true, .. })
    }
}

impl Head {
    fn encode(&self) -> Vec<u8> {
        let (code, label) = match &self.kind {
            Kind::Sparse => (1, ""),
            Kind::Text { analyser, has_positions } => (2 + u8::from(*has_positions), &analyser[..]),
        };
        let (rows, keys) = (self.row_count.to_le_bytes(), (self.key_count as u64).to_le_bytes());
        [&[VERSION, code, 0, 0], &rows[..], &keys, label.as_bytes()].concat()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let [VERSION, code, 0, 0, rest @ ..] = bytes else { return None };
        let (rows, rest) = rest.split_first_chunk()?;
        let (keys, label) = rest.split_first_chunk()?;
        let kind = match (code, str::from_utf8(label).ok()?) {
            (1, "") => Kind::Sparse,
            (2 | 3, label) => Kind::Text { analyser: label.to_owned(), has_positions: *code == 3 },
            _ => return None,
        };
        let (row_count, key_count) = (u32::from_le_bytes(*rows), u64::from_le_bytes(*keys));
        let head = Self { kind, row_count, key_count: key_count.try_into().ok()? };
        (row_count as usize <= SEGMENT_ROWS_MAX).then_some(head)
    }
}

impl<'a> Lengths<'a> {
    fn encode(lengths: &[u32]) -> Vec<u8> {
        let width = if lengths.iter().all(|length| *length <= u16::MAX.into()) { 2 } else { 4 };
        let mut bytes = Vec::with_capacity(width * lengths.len());
        lengths.iter().for_each(|length| bytes.extend(&length.to_le_bytes()[..width]));
        bytes
    }

    /// None for sparse vectors, or if the bytes do not fit the rows.
    pub(crate) fn decode(head: &Head, bytes: &'a [u8]) -> Option<Self> {
        match head.row_count as usize {
            _ if head.kind == Kind::Sparse => None,
            rows if bytes.len() == 2 * rows => Some(Self::Short(bytes.as_chunks().0)),
            rows => (bytes.len() == 4 * rows).then_some(Self::Long(bytes.as_chunks().0)),
        }
    }

    #[inline]
    pub(crate) fn of(self, row: u32) -> u32 {
        match self {
            Self::Short(all) => u16::from_le_bytes(all[row as usize]).into(),
            Self::Long(all) => u32::from_le_bytes(all[row as usize]),
        }
    }
}

/// The key of a sparse index. Its highest byte comes first, so keys sort as indexes do.
pub(crate) fn sparse_key(index: u32) -> [u8; 4] {
    index.swap_bytes().to_le_bytes()
}

/// Checks all that readers rely on: the order of keys, each offset, and each row.
pub(crate) fn check(sections: &Sections) -> Result<Head, OpenError> {
    if let Some(version) = sections.head.first().filter(|version| **version != VERSION) {
        return Err(OpenError::Version(*version));
    }
    let head = Head::decode(&sections.head).ok_or(OpenError::Wrong("head"))?;
    let needs_none = head.kind == Kind::Sparse && sections.lengths.is_empty();
    if !needs_none && Lengths::decode(&head, &sections.lengths).is_none() {
        return Err(OpenError::Wrong("lengths"));
    }
    let (wrong, mut rows) = (OpenError::Wrong("dictionary"), [0; BLOCK_ROWS]);
    let mut entries = Dictionary::new(sections, head.key_count).ok_or(wrong)?.entries();
    let mut last_key = Vec::new();
    for _ in 0..head.key_count {
        let list = entries.advance().filter(|_| entries.key() > &last_key[..]).ok_or(wrong)?;
        list.check(head.row_count, &mut rows).ok_or(OpenError::Wrong("lists"))?;
        entries.key().clone_into(&mut last_key);
    }
    Ok(head)
}
