//! Caches which rows of a part of a segment pass a filter.
//!
//! Each entry also holds the statistics of searches among its rows. Entries ignore deletions and
//! rows never change, so an entry is never stale. Deleted rows are removed when it is used.

use super::cache_key::FilterKey;
use super::compared::ComparedRows;
use super::places::PlaceIndexes;
use crate::sealed::FilterHistory;
use moka::sync::Cache;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::time::Duration;
use vicinal_filter::{Begun, EvaluateError};
use vicinal_tier::{LevelCounters, LevelFigures};
use vicinal_types::{Bitmap, Cancel, Clock as _, SegmentId, ShardId, SystemClock};

/// An entry that is unused for this long is dropped, with its indexes.
const IDLE_MAX: Duration = Duration::from_secs(600);

/// How long the partial result of an interrupted evaluation is kept.
const BEGUN_MAX: Duration = Duration::from_secs(60);

/// A filter is a repeated one if it comes again before so many others have come.
const RECENT: usize = 256;

/// Indexes of places may take so many times the cache's size. A row has 20 bytes there, and less than
/// one for each filter here.
const PLACES_FACTOR: u64 = 4;

/// The rows that pass, keyed by filter and part of a segment.
pub struct FilterCache {
    kept: Cache<Key, Kept>,
    /// Partial results of interrupted evaluations. Repeated attempts finish eventually, however
    /// little time each has.
    begun: Cache<Key, Arc<Begun>>,
    pub(super) places: PlaceIndexes,
    pub(super) compared: ComparedRows,
    counters: LevelCounters,
    /// A ring with a part of the hash of each recent filter, and the count of all that it has had.
    recent: [AtomicU32; RECENT],
    recent_count: AtomicUsize,
}

/// The cache entry for a set of immutable rows.
#[derive(Clone, Debug)]
pub(super) struct Kept {
    /// The rows that pass, including deleted ones.
    pub rows: Arc<Bitmap>,
    pub found: Arc<FilterHistory>,
}

/// Rows of a shard that never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Part {
    /// All of a sealed segment.
    Sealed(ShardId, SegmentId),
    /// A range of a segment in memory: first row and row count.
    Chunk(ShardId, SegmentId, u32, u32),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Key {
    asked: FilterKey,
    part: Part,
}

impl FilterCache {
    /// Forgets everything.
    pub fn clear(&self) {
        self.kept.invalidate_all();
        self.begun.invalidate_all();
        self.places.clear();
        self.compared.clear();
    }

    /// A cache of at most `bytes` bytes, and some more for indexes of places and the rows of the
    /// latest view. With zero it keeps nothing.
    pub fn new(bytes: u64) -> Self {
        let weigh = |key: &Key, kept: &Kept| {
            let sizes = size_of::<Key>() + size_of::<FilterHistory>();
            // Counts the row bitmap and a graph's form of it, which is a vertex bitmap or a list.
            let bytes = 6 * kept.rows.len() / 8 + key.asked.filter.len() + sizes;
            u32::try_from(bytes).unwrap_or(u32::MAX)
        };
        let kept = Cache::builder().max_capacity(bytes).weigher(weigh);
        let weigh = |key: &Key, begun: &Arc<Begun>| {
            let bytes = begun.rows() / 8 + key.asked.filter.len() + size_of::<Key>();
            u32::try_from(bytes).unwrap_or(u32::MAX)
        };
        let begun = Cache::builder().max_capacity(bytes / 8).weigher(weigh);
        Self {
            kept: kept.time_to_idle(IDLE_MAX).build(),
            begun: begun.time_to_live(BEGUN_MAX).build(),
            places: PlaceIndexes::new(bytes.saturating_mul(PLACES_FACTOR)),
            compared: ComparedRows::new(bytes / 4),
            counters: LevelCounters::default(),
            recent: [const { AtomicU32::new(0) }; RECENT],
            recent_count: AtomicUsize::new(0),
        }
    }

    /// Notes a request's filter, and says whether it is a repeated one. A wrong answer costs only time.
    pub(super) fn is_repeated(&self, asked: &FilterKey) -> bool {
        let hash = u32::try_from(asked.hash >> 32).unwrap_or_default();
        if self.recent.iter().any(|recent| recent.load(Ordering::Relaxed) == hash) {
            return true;
        }
        let at = self.recent_count.fetch_add(1, Ordering::Relaxed);
        self.recent[at % RECENT].store(hash, Ordering::Relaxed);
        false
    }

    /// Drops entries that are no longer used.
    pub fn tidy(&self) {
        self.kept.run_pending_tasks();
        self.begun.run_pending_tasks();
        self.places.tidy();
        self.compared.tidy();
    }

    /// Whether the rows that pass are cached.
    pub(super) fn has(&self, asked: &FilterKey, part: Part) -> bool {
        self.kept.contains_key(&Key { asked: asked.clone(), part })
    }

    /// How many rows pass, if they are cached.
    pub(super) fn count(&self, asked: &FilterKey, part: Part) -> Option<u64> {
        let kept = self.kept.get(&Key { asked: asked.clone(), part })?;
        Some(kept.found.density_of(&kept.rows).count)
    }

    /// The rows that pass, if they are cached. It counts as a hit or a miss.
    pub(super) fn get(&self, asked: &FilterKey, part: Part) -> Option<Kept> {
        // Nothing depends on this time, so a simulation needs no clock of its own here.
        let began = SystemClock.now();
        let known = self.kept.get(&Key { asked: asked.clone(), part });
        let bytes = known.as_ref().map(|kept| kept.rows.len().div_ceil(8) as u64);
        self.counters.count(bytes, SystemClock.now().saturating_duration_since(began));
        known
    }

    /// Evaluates a filter and caches its rows. If another caller is evaluating it, this call waits.
    /// If that caller is interrupted, this one continues where it stopped.
    pub(super) fn keep(
        &self,
        asked: &FilterKey,
        part: Part,
        cancel: &Cancel,
        evaluate: impl Fn(&mut Begun) -> Result<Bitmap, EvaluateError>,
    ) -> Result<Kept, EvaluateError> {
        let key = Key { asked: asked.clone(), part };
        let keep = || {
            let mut begun =
                self.begun.remove(&key).map_or_else(Begun::default, Arc::unwrap_or_clone);
            let rows = evaluate(&mut begun).inspect_err(|_| {
                self.begun.insert(key.clone(), Arc::new(begun));
            });
            let rows = Arc::new(rows?);
            Ok(Kept { found: Arc::new(FilterHistory::new(Arc::clone(&rows))), rows })
        };
        loop {
            match self.kept.try_get_with_by_ref(&key, &keep) {
                Ok(kept) => return Ok(kept),
                Err(error) if matches!(*error, EvaluateError::Stopped(_)) => cancel.check()?,
                Err(error) => return Err((*error).clone()),
            }
        }
    }

    /// The look-ups so far. Their time does not include the evaluation after a miss.
    pub fn figures(&self) -> LevelFigures {
        self.counters.figures()
    }

    /// Approximate size in bytes.
    pub fn bytes(&self) -> u64 {
        let beside = self.places.bytes() + self.compared.bytes();
        self.kept.weighted_size() + self.begun.weighted_size() + beside
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::AtomicBool;
    use std::thread;
    use vicinal_types::{Stopped, limits};

    #[test]
    fn a_filter_is_repeated_until_many_others_have_come() {
        let cache = FilterCache::new(0);
        let is_repeated = |number: u64| {
            cache.is_repeated(&FilterKey {
                fingerprint: 0,
                schema_version: 1,
                filter: "".into(),
                hash: number << 32,
            })
        };
        assert!(!(1..=256).any(is_repeated) && (1..=256).all(is_repeated));
        assert_eq!([257, 2, 1].map(is_repeated), [false, true, false]);
    }

    #[test]
    fn who_waits_for_another_that_stops_goes_on_by_himself() {
        let cache = FilterCache::new(limits::FILTER_BYTES_MAX as u64);
        let asked =
            FilterKey { schema_version: 1, filter: "a = 1".into(), hash: 1, fingerprint: 1 };
        let (part, is_there) =
            (Part::Sealed(ShardId::default(), SegmentId(1)), AtomicBool::new(false));
        let get = |cancel: &Cancel, evaluate: &dyn Fn() -> Result<Bitmap, EvaluateError>| {
            cache.keep(&asked, part, cancel, |_| evaluate()).map(|kept| kept.rows.count())
        };
        thread::scope(|scope| {
            let first = Cancel::never();
            let stopped = get(&first, &|| {
                scope.spawn(|| {
                    is_there.store(true, Ordering::SeqCst);
                    let found = get(&Cancel::never(), &|| Ok(Bitmap::full(7)));
                    assert_eq!(found, Ok(7), "the stop is not his");
                });
                while !is_there.load(Ordering::SeqCst) {
                    thread::yield_now();
                }
                // Give the other thread time to start waiting. There is no signal for that.
                (0..1_000).for_each(|_| thread::yield_now());
                first.cancel();
                Err(Stopped::Cancelled.into())
            });
            assert_eq!(stopped, Err(EvaluateError::Stopped(Stopped::Cancelled)));
        });
    }
}
