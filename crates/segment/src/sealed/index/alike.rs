//! The recall of an index for searches that are alike.
//!
//! A build measures few numbers of neighbours, and filters that it has made up. Its bounds must allow
//! for any other search, so they are wide. Searches for the same `k`, under filters on the same columns
//! that let about as many rows pass, are measured together. The bound is then for their mean.

use crate::recalls::Recalls;
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_types::{Bitmap, RecallCurve};
use xxhash_rust::xxh3::xxh3_64;

/// The kinds of searches that an index learns at a time.
const KINDS_MAX: usize = 16;

/// The queries of a kind that wait to be rerun. They share one pass over the rows.
const WAITING_MAX: usize = 16;

/// The recent queries that count.
const QUERIES_MAX: u16 = 2_048;

/// What searches have in common that are alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Likeness {
    pub(crate) k: u32,
    /// The form of the filter, and how often it halves the rows.
    pub(crate) filter: Option<(u64, u32)>,
}

/// What one kind of searches has taught.
#[derive(Clone, Debug, PartialEq)]
pub struct LearnedKind {
    /// The form of the filter, and how often it halves the rows.
    pub filter: Option<(u64, u32)>,
    /// The recall for its number of neighbours.
    pub curve: RecallCurve,
}

/// The kinds of searches of one index.
#[derive(Debug, Default)]
pub struct Kinds(ArcSwap<Vec<Arc<AlikeSearches>>>);

/// The searches of one kind.
#[derive(Debug)]
pub struct AlikeSearches {
    likeness: Likeness,
    /// What the reruns have found.
    pub recalls: Recalls,
    /// Whether a search came since a place for another kind was last looked for.
    is_used: AtomicBool,
    is_full: AtomicBool,
    /// Rank: a leaf.
    waiting: Mutex<Waiting>,
}

#[derive(Debug, Default)]
struct Waiting {
    queries: Vec<AskedQuery>,
    /// Hashes of recent queries. A query that comes again tells nothing new.
    seen: HashSet<u64>,
}

/// A query to be rerun.
#[derive(Debug)]
pub struct AskedQuery {
    /// As vectors are stored.
    pub vector: Vec<u8>,
    /// The rows that passed its filter.
    pub allowed: Option<Arc<Bitmap>>,
}

impl Kinds {
    /// The searches of a likeness. None if they are new and all other kinds are in use.
    pub(crate) fn of(&self, likeness: Likeness) -> Option<Arc<AlikeSearches>> {
        let all = self.0.load();
        if let Some(known) = all.iter().find(|known| known.likeness == likeness) {
            // Threads that only read do not contend for the flag.
            if !known.is_used.load(Ordering::Relaxed) {
                known.is_used.store(true, Ordering::Relaxed);
            }
            return Some(Arc::clone(known));
        }
        let mut next = Vec::clone(&all);
        if next.len() >= KINDS_MAX {
            let unused = next
                .iter()
                .enumerate()
                .filter(|(_, of)| !of.is_used.swap(false, Ordering::Relaxed));
            let known = unused.map(|(at, of)| (at, of.recalls.queries()));
            let (least_known, _) = known.min_by(|a, b| a.1.total_cmp(&b.1))?;
            next.remove(least_known);
        }
        let new = Arc::new(AlikeSearches::new(likeness));
        next.push(Arc::clone(&new));
        // If another thread was faster, the next search tries again.
        self.0.compare_and_swap(&all, Arc::new(next));
        Some(new)
    }

    /// The kinds that have a curve.
    pub fn learned(&self) -> Vec<LearnedKind> {
        let learned = |of: &Arc<AlikeSearches>| {
            let curve = of.recalls.curve().as_deref()?.clone();
            Some(LearnedKind { filter: of.likeness.filter, curve })
        };
        self.0.load().iter().filter_map(learned).collect()
    }

    /// Begins with what was learned before a restart or a merge.
    pub fn begin_with(&self, learned: &[LearnedKind]) {
        let resumed = |LearnedKind { filter, curve }: &LearnedKind| {
            let alike = AlikeSearches::new(Likeness { k: curve.k, filter: *filter });
            alike.recalls.resume(curve);
            Arc::new(alike)
        };
        self.0.store(Arc::new(learned.iter().map(resumed).collect()));
    }

    /// The kinds that have queries to be rerun.
    pub fn waiting(&self) -> Vec<Arc<AlikeSearches>> {
        self.0.load().iter().filter(|of| !of.waiting.lock().queries.is_empty()).cloned().collect()
    }

    /// Bytes of the queries that wait, and of the hashes.
    pub fn bytes(&self) -> usize {
        let of_query = |of: &AskedQuery| {
            of.vector.len() + of.allowed.as_ref().map_or(0, |rows| rows.len() / 8)
        };
        let of_kind = |of: &Arc<AlikeSearches>| {
            let waiting = of.waiting.lock();
            waiting.queries.iter().map(of_query).sum::<usize>() + 9 * waiting.seen.capacity()
        };
        self.0.load().iter().map(of_kind).sum()
    }
}

impl AlikeSearches {
    fn new(likeness: Likeness) -> Self {
        let recalls = Recalls::new(likeness.k, QUERIES_MAX.into());
        let (is_used, is_full) = (AtomicBool::new(true), AtomicBool::new(false));
        Self { likeness, recalls, is_used, is_full, waiting: Mutex::default() }
    }

    /// The neighbours that they ask for.
    pub fn k(&self) -> usize {
        self.likeness.k as usize
    }

    /// Keeps a query for a rerun, unless enough are waiting. `passing` counts the `allowed` rows.
    pub fn offer(&self, vector: &[u8], allowed: Option<&Arc<Bitmap>>, passing: u64) {
        if self.is_full.load(Ordering::Relaxed) {
            return;
        }
        let allowed = allowed.filter(|_| self.likeness.filter.is_some());
        let hash = xxh3_64(vector) ^ allowed.map_or(0, |_| passing);
        let mut waiting = self.waiting.lock();
        if waiting.seen.len() >= usize::from(QUERIES_MAX) {
            waiting.seen.clear();
        }
        if waiting.queries.len() < WAITING_MAX && waiting.seen.insert(hash) {
            waiting.queries.push(AskedQuery { vector: vector.to_vec(), allowed: allowed.cloned() });
            self.is_full.store(waiting.queries.len() == WAITING_MAX, Ordering::Relaxed);
        }
    }

    /// Takes the queries that wait.
    pub fn take(&self) -> Vec<AskedQuery> {
        let mut waiting = self.waiting.lock();
        self.is_full.store(false, Ordering::Relaxed);
        std::mem::take(&mut waiting.queries)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_index::Neighbor;

    fn of(kinds: &Kinds, k: u32) -> Option<Arc<AlikeSearches>> {
        kinds.of(Likeness { k, filter: None })
    }

    #[test]
    fn a_new_kind_takes_the_place_of_one_that_is_not_used() {
        let kinds = Kinds::default();
        let first: Vec<_> = (1..=16).filter_map(|k| of(&kinds, k)).collect();
        assert!(of(&kinds, 17).is_none(), "all were used");
        (1..=16).filter(|k| *k != 5).for_each(|k| drop(of(&kinds, k)));
        assert!(of(&kinds, 17).is_some());
        let stays =
            |known: &Arc<AlikeSearches>| kinds.0.load().iter().any(|of| Arc::ptr_eq(of, known));
        assert_eq!(Vec::from_iter(first.iter().filter(|of| !stays(of)).map(|of| of.k())), [5]);
    }

    #[test]
    fn an_heir_has_the_recalls_but_no_queries_that_wait() {
        let (former, heir) = (Kinds::default(), Kinds::default());
        let (alike, truth) =
            (of(&former, 1).expect("there is room"), [Neighbor { row: 0, key: 0.0 }]);
        (0..200).for_each(|_| {
            assert_eq!(alike.recalls.ask::<()>(&truth, |_| Ok(truth.to_vec())), Ok(()))
        });
        alike.offer(&[1], None, 0);
        heir.begin_with(&former.learned());
        let recalls = &of(&heir, 1).expect("it is known").recalls;
        assert_eq!((recalls.queries(), &*recalls.curve()), (200.0, &*alike.recalls.curve()));
        assert!(heir.waiting().is_empty());
    }

    #[test]
    fn few_queries_wait_and_none_twice() {
        let kinds = Kinds::default();
        let alike = of(&kinds, 1).expect("there is room");
        let taken = || {
            (0..20).for_each(|number| alike.offer(&[number], None, 0));
            alike.take().len()
        };
        assert_eq!([taken(), taken(), taken()], [16, 4, 0]);
        assert!(kinds.waiting().is_empty());
    }
}
