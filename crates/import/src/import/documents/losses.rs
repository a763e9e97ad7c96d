//! Tells another folder of the same name from a later state of the stored one.
//!
//! Where a folder lies says nothing, since checkouts move. So it goes by what an import would delete.
//! Python's `_data/losses.py` has the same rule.

/// Some files, and the rows that they have in the collection.
#[derive(Clone, Copy, Default)]
pub(super) struct Tally {
    pub(super) files: u64,
    pub(super) rows: u64,
}

/// What an import would do to a folder's stored files.
#[derive(Default)]
pub(super) struct Losses {
    pub(super) stored: Tally,
    /// Also those that are empty now.
    pub(super) gone: Tally,
    /// Those that are there, but keep none of their chunks.
    pub(super) rewritten: Tally,
    /// The files that the collection does not have.
    pub(super) new_files: u64,
}

impl Tally {
    pub(super) fn add(&mut self, rows: usize) {
        self.files += 1;
        self.rows += rows as u64;
    }
}

impl Losses {
    /// The rows that would go, if they are most of the stored ones.
    pub(super) fn most_rows(&self) -> Option<u64> {
        // An ordinary edit of a small file keeps none of its chunks.
        let lost_files = self.gone.files + self.rewritten.files;
        let is_small_edit = lost_files == 1 || lost_files == 2 && self.new_files == 0;
        let rewritten = if is_small_edit { 0 } else { self.rewritten.rows };
        Some(self.gone.rows + rewritten).filter(|rows| 2 * rows > self.stored.rows)
    }
}
