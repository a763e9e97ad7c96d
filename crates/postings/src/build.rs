//! Builds postings from rows.

use crate::error::BuildError;
use crate::format::bits::{put_varint, take_varint};
use crate::format::{Kind, Writer, first_bytes, sparse_key};
use crate::postings::Postings;
use crate::sparse::SparseVector;
use crate::unpacked::Unpacked;
use hashbrown::HashTable;
use std::hash::{BuildHasher as _, Hasher as _, RandomState};
use vicinal_text::{Analyser, column_key, end_key};
use vicinal_types::Cancel;
use vicinal_types::limits::{PHRASE_SLOP_MAX, TEXT_WEIGHT_MAX};

/// The positions that stay empty between two texts of a row, so that no phrase spans them. Two
/// words of a phrase are at most two positions apart without slop.
const TEXT_GAP: u32 = 128;
const _: () = assert!(TEXT_GAP > PHRASE_SLOP_MAX + 2);

/// Gathers rows of texts.
pub struct TextBuilder {
    analyser: Analyser,
    has_positions: bool,
    lengths: Vec<u32>,
    keys: Keys,
}

/// Gathers sparse vectors.
#[derive(Default)]
pub struct SparseBuilder {
    row_count: usize,
    keys: Keys,
}

impl TextBuilder {
    /// A builder that keeps the positions of words.
    pub fn new(analyser: Analyser) -> Self {
        Self { analyser, has_positions: true, lengths: Vec::new(), keys: Keys::default() }
    }

    /// A builder that does not.
    pub fn without_positions(analyser: Analyser) -> Self {
        Self { has_positions: false, ..Self::new(analyser) }
    }

    /// Adds a row: the text of each column or item, with its weight. No query can ask for a column.
    ///
    /// # Panics
    /// If a weight is 0 or above [`TEXT_WEIGHT_MAX`].
    pub fn push<'a>(&mut self, texts: impl IntoIterator<Item = (&'a str, u8)>) {
        self.push_columns([texts]);
    }

    /// Adds a row: for each column its texts with their weights.
    ///
    /// # Panics
    /// As [`push`](Self::push).
    pub fn push_columns<'a, T: IntoIterator<Item = (&'a str, u8)>>(
        &mut self,
        columns: impl IntoIterator<Item = T>,
    ) {
        let (row, mut length, mut first, mut starts) = (self.lengths.len(), 0, 0_u32, Vec::new());
        let has_markers = self.has_positions && !self.analyser.is_first();
        for (column, texts) in columns.into_iter().enumerate() {
            starts.extend((column > 0 && has_markers).then_some(first));
            for (text, weight) in texts {
                assert!((1..=TEXT_WEIGHT_MAX).contains(&weight), "a weight of {weight}");
                let count = self.analyser.each_word(text, &mut |word| {
                    let position = first.saturating_add(word.position);
                    word.forms().for_each(|form| {
                        self.keys.add(form.as_bytes(), row, [weight.into(), position])
                    });
                    length = counted(length, weight.into());
                    for form in word.forms().filter(|_| has_markers && word.parts > 1) {
                        self.keys.add(
                            end_key(form).as_bytes(),
                            row,
                            [1, position.saturating_add(word.parts - 1)],
                        );
                    }
                });
                if count > 0 {
                    first = first.saturating_add(count).saturating_add(TEXT_GAP);
                }
            }
        }
        for (column, start) in (1..).zip(starts).filter(|_| length > 0) {
            self.keys.add(column_key(column).as_bytes(), row, [1, start]);
        }
        self.lengths.push(length);
    }

    /// Packs the rows.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn finish(self, cancel: &Cancel) -> Result<Postings, BuildError> {
        let kind =
            Kind::Text { analyser: self.analyser.label(), has_positions: self.has_positions };
        self.keys.write(Writer::new(kind, self.lengths.len(), self.lengths)?, cancel)
    }
}

impl SparseBuilder {
    /// Adds a row. A null is an empty vector.
    pub fn push(&mut self, vector: &SparseVector) {
        for (index, value) in vector.pairs() {
            self.keys.add(&sparse_key(*index), self.row_count, [value.to_bits(), 0]);
        }
        self.row_count += 1;
    }

    /// Packs the rows.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn finish(self, cancel: &Cancel) -> Result<Postings, BuildError> {
        self.keys.write(Writer::new(Kind::Sparse, self.row_count, Vec::new())?, cancel)
    }
}

/// A count with one more word. It stays within 31 bits, which become a float in one instruction.
fn counted(count: u32, weight: u32) -> u32 {
    (count + weight).min(i32::MAX.cast_unsigned())
}

/// The keys so far. Their order here is random, so that no text can make them collide.
#[derive(Default)]
struct Keys {
    all: HashTable<Occurrences>,
    state: RandomState,
}

struct Occurrences {
    /// The key. Then for each occurrence the step to its row, its value and its position, as varints.
    bytes: Vec<u8>,
    key_bytes: usize,
    last_row: usize,
}

impl Occurrences {
    fn key(&self) -> &[u8] {
        &self.bytes[..self.key_bytes]
    }

    fn unpack(&self, list: &mut Unpacked, positions: &mut Vec<u32>) {
        let (mut rest, mut row, mut count) = (&self.bytes[self.key_bytes..], 0, 0);
        list.clear();
        while let [Some(step), Some(value), Some(position)] =
            [(); 3].map(|()| take_varint::<u32>(&mut rest))
        {
            // A count starts from a sparse value too, which may have all 32 bits.
            (row, count) =
                (row + step, if positions.is_empty() { value } else { counted(count, value) });
            positions.push(position);
            if rest.first() != Some(&0) {
                positions.sort_unstable();
                list.push(row, count, positions);
                positions.clear();
            }
        }
    }
}

impl Keys {
    fn add(&mut self, key: &[u8], row: usize, [value, position]: [u32; 2]) {
        let hash = |key: &[u8]| {
            let mut hasher = self.state.build_hasher();
            hasher.write(key);
            hasher.finish()
        };
        let new = || {
            let mut bytes = Vec::with_capacity(key.len() + 8);
            bytes.extend_from_slice(key);
            Occurrences { bytes, key_bytes: key.len(), last_row: 0 }
        };
        let entry = self.all.entry(hash(key), |of| of.key() == key, |of| hash(of.key()));
        let known = entry.or_insert_with(new).into_mut();
        for number in [(row - known.last_row) as u64, value.into(), position.into()] {
            put_varint(&mut known.bytes, number);
        }
        known.last_row = row;
    }

    fn write(self, mut writer: Writer, cancel: &Cancel) -> Result<Postings, BuildError> {
        let (mut list, mut positions) = Default::default();
        let mut all = Vec::from_iter(self.all.into_iter().map(|of| (first_bytes(of.key()), of)));
        all.sort_unstable_by(|a, b| a.0.cmp(&b.0).then_with(|| a.1.key().cmp(b.1.key())));
        for (_, occurrences) in all {
            cancel.check()?;
            occurrences.unpack(&mut list, &mut positions);
            writer.push(&list)?;
            writer.end_list(occurrences.key());
        }
        Ok(Postings::written(writer))
    }
}
