//! The postings of some rows.

use crate::error::OpenError;
use crate::format::{self, Dictionary, Head, Kind, Lengths, List, Sections, Union, Writer};
use std::sync::Arc;
use vicinal_text::{Query, end_key};

/// For each key, the rows that have it. Rows count from 0. It never changes, and clones are cheap.
#[derive(Clone, Debug)]
pub struct Postings {
    head: Head,
    sections: Sections,
    /// Those of its dictionary.
    fences: Arc<[u64]>,
    /// The rows that have a word, and the sum of their lengths.
    pub(crate) totals: (u64, u64),
    /// Whether some word is a whole name with parts.
    pub(crate) has_names: bool,
    /// The lists of one query's patterns, by their ascending keys.
    pub(crate) unions: Vec<(String, Arc<Union>)>,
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

    /// The same postings for one query, with the [union](Self::union) of each of its patterns in their
    /// order. Each then counts and scores like a word.
    ///
    /// # Panics
    /// If the query has another number of patterns.
    pub fn with_unions(&self, query: &Query, unions: Vec<Arc<Union>>) -> Self {
        assert_eq!(query.patterns().len(), unions.len(), "a union for each pattern");
        let keys = query.patterns().map(|(key, _)| key.to_owned());
        Self { unions: keys.zip(unions).collect(), ..self.clone() }
    }

    pub(crate) fn written(writer: Writer) -> Self {
        let (head, sections) = writer.finish();
        Self::new(head, sections)
    }

    pub(crate) fn dictionary(&self) -> Dictionary<'_> {
        Dictionary::new(&self.sections, self.head.key_count)
            .expect("it was checked or written")
            .with_fences(&self.fences)
    }

    /// The list of a key. That of an unknown key is empty.
    pub(crate) fn list(&self, key: impl AsRef<[u8]>) -> List<'_> {
        let (dictionary, key) = (self.dictionary(), key.as_ref());
        let list = match self.unions.binary_search_by(|(own, _)| own.as_bytes().cmp(key)) {
            Ok(at) => self.unions[at].1.list(dictionary),
            Err(_) => dictionary.find(key),
        };
        list.unwrap_or_default()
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
        let postings = Self {
            head,
            sections,
            fences: Arc::default(),
            totals: (0, 0),
            has_names: false,
            unions: Vec::new(),
        };
        let (start, mut entries) = (end_key(""), postings.dictionary().entries());
        let has_names = entries.advance_to(start.as_bytes()).is_some()
            && entries.key().starts_with(start.as_bytes());
        let fences = postings.dictionary().fences().collect();
        Self { totals: postings.totals_of(0..postings.row_count()), has_names, fences, ..postings }
    }
}
