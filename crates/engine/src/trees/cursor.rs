//! The cursor of a walk by a text or a sparse vector.
//!
//! | bytes | field |
//! |------:|-------|
//! | 1 | [`BY_KEYS`] |
//! | 8 | a hash of the search |
//! | 4 | the score of the page's last row |
//! | 8 each | rows in scope, the sum of their lengths, then the rows of each word |
//! | 4 + … | only in a walk by `order_by`: the length of that row's key, and the key |
//! | … | the name of that row |
//!
//! Numbers are little-endian. With the statistics of the first page, writes shift no score.
//!
//! If some words of the first page got no typos, all this stands behind [`WITH_FOUND_WORDS`], the number of
//! words (4 bytes), and a byte for each that says whether rows had it.

use vicinal_postings::Statistics;
use vicinal_segment::RowName;

use crate::paging::cursor::{BY_KEYS, WITH_FOUND_WORDS, decode_name, encode_name};

/// Where a page ended.
pub(super) struct Cursor {
    pub(super) statistics: Statistics,
    pub(super) score: f32,
    pub(super) key: Option<Vec<u8>>,
    pub(super) id: RowName,
}

impl Cursor {
    pub(super) fn encode(&self, search: u64) -> Vec<u8> {
        let Statistics { row_count, length_sum, word_rows } = &self.statistics;
        let mut bytes = [&[BY_KEYS][..], &search.to_le_bytes(), &self.score.to_le_bytes()].concat();
        bytes.extend(
            [row_count, length_sum]
                .into_iter()
                .chain(word_rows)
                .flat_map(|count| count.to_le_bytes()),
        );
        if let Some(key) = &self.key {
            bytes.extend(u32::try_from(key.len()).expect("keys are short").to_le_bytes());
            bytes.extend(key);
        }
        encode_name(self.id.borrowed(), &mut bytes);
        bytes
    }

    /// Puts before an encoded cursor which words rows had.
    pub(super) fn with_found_words(is_found: &[bool], cursor: Vec<u8>) -> Vec<u8> {
        let count = u32::try_from(is_found.len()).expect("a query has few words");
        let start = [WITH_FOUND_WORDS].into_iter().chain(count.to_le_bytes());
        start.chain(is_found.iter().copied().map(u8::from)).chain(cursor).collect()
    }

    /// The reverse of that. None for a cursor without such a start.
    pub(super) fn take_found_words(bytes: &mut &[u8]) -> Option<Vec<bool>> {
        let (count, rest) = bytes.strip_prefix(&[WITH_FOUND_WORDS])?.split_first_chunk()?;
        let (is_found, cursor) = rest.split_at_checked(u32::from_le_bytes(*count) as usize)?;
        *bytes = Some(cursor).filter(|cursor| !cursor.is_empty())?;
        Some(is_found.iter().map(|byte| *byte != 0).collect())
    }

    /// The hash of the search that a cursor is of.
    pub(super) fn search_hash(bytes: &[u8]) -> Option<u64> {
        Some(u64::from_le_bytes(*bytes.strip_prefix(&[BY_KEYS])?.first_chunk()?))
    }

    /// None unless it is of this search, which has `word_count` words.
    pub(super) fn decode(
        bytes: &[u8],
        search: u64,
        word_count: usize,
        has_key: bool,
    ) -> Option<Self> {
        let rest = bytes.strip_prefix(&[BY_KEYS])?.strip_prefix(&search.to_le_bytes())?;
        let (score, rest) = rest.split_first_chunk()?;
        let (numbers, mut id) = rest.split_at_checked(8 * (2 + word_count))?;
        let mut numbers = numbers.as_chunks().0.iter().map(|bytes| u64::from_le_bytes(*bytes));
        let statistics = Statistics {
            row_count: numbers.next()?,
            length_sum: numbers.next()?,
            word_rows: numbers.collect(),
        };
        let mut key = None;
        if has_key {
            let len = u32::from_le_bytes(*id.split_off(..4)?.as_array()?);
            key = Some(id.split_off(..len as usize)?.to_vec());
        }
        Some(Self { statistics, score: f32::from_le_bytes(*score), key, id: decode_name(id)? })
    }
}
