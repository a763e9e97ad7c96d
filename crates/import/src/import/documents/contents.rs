//! What the rows of one file hold, and what a collection has of it.

use std::collections::{BTreeMap, BTreeSet};

use vicinal_client::Chunk;

/// The start of each chunk of a file, by its id.
pub(super) type Places = BTreeMap<String, i64>;

/// A file as it is now. One that is gone has the default.
#[derive(Default)]
pub(super) struct Contents {
    pub(super) chunks: Vec<Chunk>,
    /// For each chunk, its page from 1. Empty unless the file has pages.
    pub(super) pages: Vec<i64>,
    pub(super) front_matter: Option<String>,
    /// The hash of the file, the tokens of a chunk, and the number of chunks. So it also tells of a missing row.
    pub(super) digest: Option<String>,
}

/// A file as the collection has it. A new one has the default.
#[derive(Default)]
pub(super) struct StoredFile {
    pub(super) places: Places,
    /// There are several after an interrupted write. Rows of a basic collection have none.
    pub(super) digests: BTreeSet<Option<String>>,
}

impl Contents {
    pub(super) fn places(&self) -> Places {
        self.chunks.iter().map(|chunk| (chunk.id.clone(), start_of(chunk))).collect()
    }

    pub(super) fn keeps_any_of(&self, stored: &StoredFile) -> bool {
        self.chunks.iter().any(|chunk| stored.places.contains_key(&chunk.id))
    }
}

pub(super) fn start_of(chunk: &Chunk) -> i64 {
    i64::try_from(chunk.start).expect("a file is shorter")
}
