//! Which searches have cursors, and what these are tied to.
//!
//! A cursor has a hash of its search, which nodes of all releases must compute alike. For a text,
//! its upper half is of what the caller sent, and its lower half of what the index makes of that.
//! Below [`HALVES_LEVEL`] it is one hash of the analysed query. Both forms are always accepted.

use std::fmt::{self, Display, Write as _};

use vicinal_filter::RowFilter;
use vicinal_segment::{Recipe, SearchMemory};
use vicinal_text::Reading;
use vicinal_types::frozen::{float, list, optional, quoted};
use vicinal_types::{CollectionId, ColumnId, Error, Result, TextIndex};
use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};

use super::{Action, Checked, Forest, Text};
use crate::request::Collection;
use crate::request::trees::{StageKind, TreeSearch};
use crate::trees::cursor::Cursor;

/// From this feature level on, every node knows the hash in two halves.
const HALVES_LEVEL: u32 = 17;

/// The half that is of the request.
const SENT_HALF: u64 = u64::MAX << 32;

const OF_ANOTHER_SEARCH: &str =
    "the cursor is of another search; repeat the query and the filter, or begin with an empty one";

/// A search for a page, as its caller sent it.
pub(super) struct Sent {
    cursor: Vec<u8>,
    /// The text of its top stage with its options. Empty for another kind of stage.
    text: String,
    /// The feature level in force.
    level: u32,
}

/// What a cursor is tied to, apart from its query.
struct Walk<'a> {
    collection: CollectionId,
    /// The keys of `order_by`, if the rows have an order.
    order: Option<String>,
    filter: String,
    memory: &'a SearchMemory,
}

/// Hashes a text piece by piece, until its search is stopped.
struct Hashing<'a> {
    hasher: Xxh3Default,
    memory: &'a SearchMemory,
    stop: Option<Error>,
}

impl Sent {
    /// None for a search without pages.
    pub(super) fn new(search: &TreeSearch, level: u32) -> Option<Self> {
        let cursor = search.common.cursor.clone()?;
        let top = search.trees.first().map(|top| &top.kind);
        // The index is hashed by its resolved name, and the scope as a part of the filter.
        let Some(StageKind::Text { text, reading, words_min, percent_min, index: _, scope: _ }) =
            top
        else {
            return Some(Self { cursor, text: String::new(), level });
        };
        // An option that is not set must add nothing, so that a new one ends no cursor.
        let Reading { has_syntax, has_typos, ends_in_prefix, needs_all: _, guesses_synonyms: _ } =
            *reading;
        let letters =
            [has_syntax.then_some('s'), has_typos.then_some('t'), ends_in_prefix.then_some('p')];
        let options = String::from_iter(letters.into_iter().flatten());
        let text = format!("{options} {words_min} {percent_min} {} {text}", text.len());
        Some(Self { cursor, text, level })
    }
}

impl Forest {
    /// The hash for the next cursor, and where the last page ended.
    pub(super) fn paging(
        &self,
        collection: &Collection,
        sent: &Sent,
    ) -> Result<(u64, Option<Cursor>)> {
        let cursor = sent.cursor.as_slice();
        if self.common.offset > 0 || self.grouping.is_some() || self.explain.is_some() {
            return Err(Error::invalid(
                "`cursor` does not go with offset, group_by or explain; leave one out",
            ));
        }
        let (stages, order) = match &self.stages[..] {
            [first @ .., Checked { action: Action::Order(order), .. }] => (first, Some(order)),
            all => (all, None),
        };
        if (order.is_some() || self.facets.is_some()) && !self.sources[0].handed.is_empty() {
            return Err(Error::invalid(
                "with `order_by`, `total` or `facets`, `cursor` needs a single text without a radius; page with `offset`",
            ));
        }
        let filter = self.filters[self.stages[0].filter].as_ref();
        let walk = Walk {
            collection: collection.id,
            order: order.map(|order| order.written.iter().map(RowFilter::key).collect()),
            filter: optional(filter.map(|filter| quoted(&filter.key()))),
            memory: &self.memory,
        };
        match stages {
            [Checked { examples: Some(_), .. }] => Err(Error::invalid(
                "`cursor` does not go with examples, whose vectors may change; page with `offset`",
            )),
            [Checked { action: Action::Multi(query, _), .. }] => {
                walk.by_vectors(query.column, &xxh3_64(query.list().vectors).to_string(), cursor)
            }
            [Checked { action: Action::Sparse(recipe, vector, _), .. }] => {
                let pairs = vector.pairs().iter();
                let pairs =
                    list(pairs.map(|(index, value)| format!("({index}, {})", float(*value))));
                walk.by_vectors(recipe.id, &pairs, cursor)
            }
            [Checked { action: Action::Text(recipe, text), .. }] => {
                walk.by_text(collection.spec.schema.text_index(&recipe.name)?, recipe, text, sent)
            }
            _ => Err(Error::invalid(
                "`cursor` needs a single stage without inputs; page through a tree with `offset`, and raise `depth` for more rows",
            )),
        }
    }
}

impl Walk<'_> {
    fn by_vectors(
        &self,
        column: ColumnId,
        query: &str,
        cursor: &[u8],
    ) -> Result<(u64, Option<Cursor>)> {
        let hash = self.hash(column, query)?;
        Ok((hash, self.resume(cursor, hash, 0)?))
    }

    fn by_text(
        &self,
        index: &TextIndex,
        recipe: &Recipe,
        text: &Text,
        sent: &Sent,
    ) -> Result<(u64, Option<Cursor>)> {
        let name = &index.name;
        let sent_half = self.hash(name, &sent.text)? & SENT_HALF;
        let halves = sent_half | (scoring_hash(index, text) & !SENT_HALF);
        let next =
            if sent.level < HALVES_LEVEL { self.analysed_hash(index, text)? } else { halves };
        let mut cursor = &sent.cursor[..];
        let is_found = Cursor::take_found_words(&mut cursor);
        let given = Cursor::search_hash(cursor).unwrap_or(next);
        if given == next || given == halves || given == self.analysed_hash(index, text)? {
            if let Some(is_found) = is_found.filter(|_| text.has_typos()) {
                text.spare(recipe, &is_found, self.memory)?;
            }
            return Ok((next, self.resume(cursor, given, text.query().words().len())?));
        }
        Err(Error::invalid(if given & SENT_HALF == sent_half {
            format!(
                "the cursor is of another search, since text index `{name}` was built anew or changed after its first page; begin with an empty one"
            )
        } else {
            format!(
                "{OF_ANOTHER_SEARCH}; a cursor also ends when text index `{name}` is built anew, as after an upgrade"
            )
        }))
    }

    /// The hash of a text as its index reads it.
    fn analysed_hash(&self, index: &TextIndex, text: &Text) -> Result<u64> {
        let bm25 = format!("Bm25 {{ k1: {}, b: {} }}", float(index.k1), float(index.b));
        let query = fmt::from_fn(|out| text.asked.write_fingerprint(out));
        self.hash(index.id, format_args!("{query} {bm25} {}", text.words_min))
    }

    fn hash(&self, searched: impl Display, query: impl Display) -> Result<u64> {
        let order = self.order.as_deref().unwrap_or_default();
        let mut out = Hashing { hasher: Xxh3Default::new(), memory: self.memory, stop: None };
        match write!(out, "{} {searched} {query}{order} {}", self.collection, self.filter) {
            Ok(()) => Ok(out.hasher.digest()),
            Err(fmt::Error) => Err(out.stop.expect("only a stopped search fails to write")),
        }
    }

    /// None for the first page.
    fn resume(&self, cursor: &[u8], hash: u64, word_count: usize) -> Result<Option<Cursor>> {
        if cursor.is_empty() {
            return Ok(None);
        }
        let decoded = Cursor::decode(cursor, hash, word_count, self.order.is_some());
        decoded.map(Some).ok_or_else(|| Error::invalid(OF_ANOTHER_SEARCH))
    }
}

impl fmt::Write for Hashing<'_> {
    fn write_str(&mut self, piece: &str) -> fmt::Result {
        self.hasher.update(piece.as_bytes());
        self.stop = self.memory.check_time().err();
        if self.stop.is_some() { Err(fmt::Error) } else { Ok(()) }
    }
}

/// A hash of all that gives the score and the statistics of a cursor their meaning.
fn scoring_hash(index: &TextIndex, text: &Text) -> u64 {
    let mut hasher = Xxh3Default::new();
    hasher.update(&index.id.0.to_le_bytes());
    hasher.update(&index.k1.to_le_bytes());
    hasher.update(&index.b.to_le_bytes());
    for (key, word) in text.asked.words() {
        hasher.update(&xxh3_64(key.as_bytes()).to_le_bytes());
        hasher.update(&word.count.to_le_bytes());
    }
    hasher.digest()
}
