//! A block of rows in memory that never changes once it is published.

mod indexes;

pub(crate) use indexes::ChunkIndexes;

use crate::columns::id_ref;
use crate::postings::Shelf;
use crate::rows::Rows;

/// Rows of a growing segment, from one write or combined from several.
#[derive(Debug)]
pub struct Chunk {
    /// The rows.
    pub rows: Rows,
    /// The hash of each row's id.
    pub hashes: Vec<u64>,
    /// The postings that were made so far.
    pub postings: Shelf,
    pub(crate) indexes: ChunkIndexes,
}

impl Chunk {
    /// The rows with their ids hashed.
    pub fn new(rows: Rows) -> Self {
        let hashes = (0..rows.ids.len()).map(|row| id_ref(&rows.ids, row).hash()).collect();
        Self { rows, hashes, postings: Shelf::default(), indexes: ChunkIndexes::default() }
    }

    /// Two chunks of the same columns as one.
    pub(crate) fn concat(a: &Self, b: &Self) -> Self {
        Self {
            rows: Rows::concat(&[&a.rows, &b.rows]),
            hashes: [a.hashes.as_slice(), &b.hashes].concat(),
            postings: Shelf::concat(&a.postings, a.len(), &b.postings),
            indexes: ChunkIndexes::default(),
        }
    }

    /// How many rows there are.
    #[inline]
    pub fn len(&self) -> u32 {
        self.rows.len()
    }

    /// Whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Bytes that it takes in memory, without the indexes of its scalar columns.
    pub fn bytes(&self) -> usize {
        self.rows.bytes() + self.hashes.len() * 8 + self.rows.versions.runs.len() * 24
    }
}
