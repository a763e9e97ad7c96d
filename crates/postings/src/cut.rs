//! Cuts the lists of a query out of postings, for a range of rows.

use crate::SparseVector;
use crate::error::BuildError;
use crate::format::{Writer, sparse_key};
use crate::postings::Postings;
use crate::reader::PositionReader;
use crate::unpacked::Unpacked;
use std::collections::BTreeMap;
use std::ops::Range;
use vicinal_text::{Query, end_key};
use vicinal_types::Cancel;

/// What a search or a condition reads of postings.
#[derive(Clone, Copy)]
pub enum Asked<'a> {
    /// The words of a query, also the excluded ones.
    Words(&'a Query),
    /// The indexes of a sparse vector.
    Indexes(&'a SparseVector),
}

impl Asked<'_> {
    /// The keys of its lists, ascending.
    pub fn keys(self) -> Vec<Vec<u8>> {
        let mut keys: Vec<Vec<u8>> = match self {
            Self::Words(query) => query.keys().into_iter().map(Vec::from).collect(),
            Self::Indexes(vector) => {
                vector.pairs().iter().map(|(index, _)| sparse_key(*index).to_vec()).collect()
            }
        };
        keys.sort_unstable();
        keys.dedup();
        keys
    }
}

impl Postings {
    /// The postings of a range of its rows, with only the lists that are asked for. It reads no
    /// block that lies outside the range.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn cut(
        &self,
        rows: Range<u32>,
        asked: Asked<'_>,
        cancel: &Cancel,
    ) -> Result<Self, BuildError> {
        let mut lists =
            BTreeMap::from_iter(asked.keys().into_iter().map(|key| (key.clone(), self.list(key))));
        if let Asked::Words(query) = asked {
            for (_, pattern) in query.patterns() {
                let forms = pattern.forms();
                lists.extend(self.lists_of(forms, cancel)?);
                let words = forms
                    .phrases
                    .iter()
                    .flat_map(|phrase| phrase.keys())
                    .flat_map(|key| [key.to_owned(), end_key(key)]);
                lists.extend(
                    words
                        .chain(forms.spellings.iter().cloned())
                        .map(|key| (key.clone().into(), self.list(key))),
                );
            }
        }
        let lengths = self.lengths().map(|all| rows.clone().map(|row| all.of(row)).collect());
        let mut writer = Writer::new(self.kind().clone(), rows.len(), lengths.unwrap_or_default())?;
        let (mut list, mut positions) = (Unpacked::default(), Vec::new());
        for (key, whole) in &lists {
            cancel.check()?;
            let mut reader = PositionReader::new(*whole);
            let mut row = reader.seek(rows.start);
            list.clear();
            while row < rows.end {
                positions.clear();
                positions.extend(reader.positions());
                list.push(row - rows.start, reader.rows.value(), &positions);
                row = reader.seek(row + 1);
            }
            writer.push(&list)?;
            writer.end_list(key);
        }
        Ok(Self::written(writer))
    }
}
