//! The postings of some rows.

use crate::error::OpenError;
use crate::format::{self, Dictionary, Head, Kind, Lengths, List, Sections, Writer};

/// For each key, the rows that have it. Rows count from 0. It never changes, and clones are cheap.
#[derive(Clone, Debug)]
pub struct Postings {
    head: Head,
    sections: Sections,
    /// The rows that have a word, and the sum of their lengths.
    pub(crate) totals: (u64, u64),
}

impl Postings {
    /// Checks stored postings. It reads all sections but the positions, and copies none.
    ///
    /// # Errors
    /// See [`OpenError`].
    pub fn open(sections: Sections) -> Result<Self, OpenError> {
        Ok(Self::new(format::check(&sections)?, sections))
    }

    /// Its stored form.
    pub fn sections(&self) -> &Sections {
        &self.sections
    }

    /// What it is made of.
    pub fn kind(&self) -> &Kind {
        &self.head.kind
    }

    /// Its rows, with those that have no key.
    pub fn row_count(&self) -> u32 {
        self.head.row_count
    }

    pub(crate) fn written(writer: Writer) -> Self {
        let (head, sections) = writer.finish();
        Self::new(head, sections)
    }

    pub(crate) fn dictionary(&self) -> Dictionary<'_> {
        Dictionary::new(&self.sections, self.head.key_count).expect("it was checked or written")
    }

    /// The list of a key. That of an unknown key is empty.
    pub(crate) fn list(&self, key: impl AsRef<[u8]>) -> List<'_> {
        self.dictionary().find(key.as_ref()).unwrap_or_default()
    }

    /// None for sparse vectors.
    pub(crate) fn lengths(&self) -> Option<Lengths<'_>> {
        Lengths::decode(&self.head, &self.sections.lengths)
    }

    /// Those of the rows that have a word, and the sum of their lengths.
    pub(crate) fn totals_of(&self, rows: impl Iterator<Item = u32>) -> (u64, u64) {
        let Some(lengths) = self.lengths() else { return (0, 0) };
        let each = rows.map(|row| u64::from(lengths.of(row)));
        each.fold((0, 0), |(count, sum), length| (count + u64::from(length > 0), sum + length))
    }

    fn new(head: Head, sections: Sections) -> Self {
        let postings = Self { head, sections, totals: (0, 0) };
        Self { totals: postings.totals_of(0..postings.row_count()), ..postings }
    }
}
