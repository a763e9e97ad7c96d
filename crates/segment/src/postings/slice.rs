//! The postings of consecutive rows, with the counts and lists that recent searches have left.

use std::ops::Range;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use vicinal_postings::{BuildError, Counts, Postings, Statistics, Union};
use vicinal_text::{Pattern, Query};
use vicinal_types::{Bitmap, Cancel};

use super::lessons::Lessons;

/// The scopes whose counts are remembered. Where there are more, most are small and quickly counted.
const SCOPES_MAX: usize = 16;

/// The unions that are remembered. A search counts and ranks with the same ones, and those of short
/// prefixes serve everybody who types.
const UNIONS_MAX: usize = 256;

/// Together they may have this part of the bytes of the lists.
const UNION_BYTES_ONE_IN: usize = 4;

#[derive(Clone, Debug)]
pub(crate) struct Slice {
    pub(crate) first_row: u32,
    shared: Arc<Shared>,
    /// Its postings with the unions of one query.
    widened: Option<Arc<Postings>>,
}

/// The key of a pattern, whether its union has positions, and that union.
type Remembered = (String, bool, Arc<Union>);

#[derive(Debug)]
struct Shared {
    postings: Postings,
    /// By the name of the scope, the latest last. Rank: before the lock of one scope, a leaf.
    counts: Mutex<Vec<(u64, Arc<Mutex<Counts>>)>>,
    /// The latest last. Rank: a leaf.
    unions: Mutex<Vec<Remembered>>,
    /// Rank: a leaf.
    lessons: Mutex<Lessons>,
}

impl Slice {
    pub(crate) fn new(first_row: u32, postings: Postings) -> Self {
        let (counts, unions, lessons) = Default::default();
        let shared = Arc::new(Shared { postings, counts, unions, lessons });
        Self { first_row, shared, widened: None }
    }

    /// The same, behind so many more rows.
    pub(crate) fn moved(&self, rows: u32) -> Self {
        Self { first_row: self.first_row + rows, ..self.clone() }
    }

    /// The same for one query, whose prefixes and typos then count and score like words.
    pub(crate) fn widened(&self, query: &Query, cancel: &Cancel) -> Result<Self, BuildError> {
        if query.patterns().len() == 0 {
            return Ok(self.clone());
        }
        let unions = query.patterns().map(|(key, pattern)| self.union(key, pattern, cancel));
        let postings = self.shared.postings.with_unions(query, unions.collect::<Result<_, _>>()?);
        Ok(Self { widened: Some(Arc::new(postings)), ..self.clone() })
    }

    pub(crate) fn lessons(&self) -> MutexGuard<'_, Lessons> {
        self.shared.lessons.lock()
    }

    pub(crate) fn postings(&self) -> &Postings {
        self.widened.as_deref().unwrap_or(&self.shared.postings)
    }

    pub(crate) fn rows(&self) -> Range<u32> {
        self.first_row..self.first_row + self.postings().row_count()
    }

    /// Counts over its rows in a scope. Scopes with one name should differ little.
    pub(crate) fn statistics(&self, query: &Query, name: u64, scope: &Arc<Bitmap>) -> Statistics {
        let mut all = self.shared.counts.lock();
        let known = all.iter().position(|(own, _)| *own == name);
        let counts = known.map_or_else(Arc::default, |at| all.remove(at).1);
        if all.len() == SCOPES_MAX {
            all.remove(0);
        }
        all.push((name, Arc::clone(&counts)));
        drop(all);
        counts.lock().statistics(self.postings(), query, scope)
    }

    pub(super) fn memory_bytes(&self, is_mapped: bool) -> usize {
        let counts = self.shared.counts.lock().clone();
        let counts: usize = counts.iter().map(|(_, counts)| counts.lock().bytes()).sum();
        let of = self.postings().sections();
        let own = of.dictionary.len() + of.lists.len() + of.positions.len() + of.lengths.len();
        let unions = bytes_of(&self.shared.unions.lock());
        counts + unions + self.lessons().bytes() + if is_mapped { 0 } else { own }
    }

    fn union(
        &self,
        key: &str,
        pattern: &Pattern,
        cancel: &Cancel,
    ) -> Result<Arc<Union>, BuildError> {
        let Shared { postings, unions, .. } = &*self.shared;
        let is_it = |of: &Remembered| of.0 == key && of.1 == pattern.is_in_phrase();
        let mut all = unions.lock();
        if let Some(at) = all.iter().position(is_it) {
            all[at..].rotate_left(1);
            return Ok(Arc::clone(&all[all.len() - 1].2));
        }
        drop(all);
        let union = Arc::new(postings.union(pattern, cancel)?);
        let room = postings.sections().lists.len() / UNION_BYTES_ONE_IN;
        let mut all = unions.lock();
        if union.bytes() <= room && !all.iter().any(is_it) {
            all.push((key.to_owned(), pattern.is_in_phrase(), Arc::clone(&union)));
            while all.len() > UNIONS_MAX || bytes_of(&all) > room {
                all.remove(0);
            }
        }
        Ok(union)
    }
}

fn bytes_of(unions: &[Remembered]) -> usize {
    unions.iter().map(|(.., union)| union.bytes()).sum()
}
