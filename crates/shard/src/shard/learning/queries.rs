//! Queries that users asked lately.
//!
//! The queries are used in trials of indexes, and shown on maps. They are
//! kept only in memory, so a restart forgets them.

use super::Learning;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use vicinal_segment::{CompiledFilter, SegmentView, Worth};
use vicinal_types::ColumnId;

/// Maximum number of queries kept. It is enough to tell recall 0.99 from 0.992.
const KEPT_MAX: usize = 1_024;

/// Maximum bytes of the kept query vectors, so that a node can have thousands of shards.
const KEPT_BYTES_MAX: usize = 512 * 1024;

/// This many queries at the start are all considered, because they may be a few distinct ones
/// repeated often.
const LOOKED_AT_FIRST: u64 = 4 * KEPT_MAX as u64;

/// After `LOOKED_AT_FIRST` queries, one in this many is considered.
const LOOKED_AT_ONE_IN: u64 = 64;

/// The queries of a shard.
#[derive(Debug, Default)]
pub(super) struct Recorded {
    /// Queries without a filter.
    plain: Queries,
    /// Queries with frequent filters.
    filtered: Queries,
}

/// Queries of one kind, without duplicates.
#[derive(Debug, Default)]
pub(super) struct Queries {
    seen: AtomicU64,
    /// Rank: a leaf.
    kept: Mutex<Kept>,
}

#[derive(Debug, Default)]
struct Kept {
    /// Oldest first.
    queries: VecDeque<Arc<RecordedQuery>>,
}

/// A query.
#[derive(Debug)]
pub struct RecordedQuery {
    /// The vector column.
    pub column: ColumnId,
    /// Neighbours that were asked for.
    pub k: usize,
    /// The filter that the rows had to pass.
    pub filter: Option<Arc<CompiledFilter>>,
    /// The hash of the key of the only tenant that it searched.
    pub tenant: Option<u64>,
    /// As vectors are stored.
    pub vector: Vec<u8>,
}

/// A query's column, neighbour count, filter and tenant.
pub type AskedFor<'a> = (ColumnId, usize, Option<&'a Arc<CompiledFilter>>, Option<u64>);

impl RecordedQuery {
    fn is(&self, asked: AskedFor<'_>, vector: &[u8]) -> bool {
        self.vector == vector && self.is_of(asked)
    }

    /// Whether both queries search the same rows and column.
    pub fn is_alike(&self, other: &Self) -> bool {
        self.is_of((other.column, other.k, other.filter.as_ref(), other.tenant))
    }

    fn is_of(&self, (column, _, filter, tenant): AskedFor<'_>) -> bool {
        let is_same_filter = || match (&self.filter, filter) {
            (None, None) => true,
            (Some(own), Some(other)) => own.is_same(other),
            (None, Some(_)) | (Some(_), None) => false,
        };
        self.column == column && self.tenant == tenant && is_same_filter()
    }
}

impl Queries {
    /// Records all of the first queries and then a sample, unless all are worth keeping. Batched
    /// queries count individually. Each of the `vectors` has `row_bytes` bytes.
    fn add(&self, asked: AskedFor<'_>, worth: Worth, vectors: &[u8], row_bytes: usize) {
        let vectors = vectors.chunks_exact(row_bytes);
        let seen = self.seen.fetch_add(vectors.len() as u64, Ordering::Relaxed);
        for (number, vector) in (seen..).zip(vectors) {
            if worth == Worth::Everything || number < LOOKED_AT_FIRST || is_drawn(number) {
                self.kept.lock().add(asked, vector);
            }
        }
    }

    fn of(&self, column: ColumnId) -> Vec<Arc<RecordedQuery>> {
        let kept = self.kept.lock();
        kept.queries.iter().filter(|query| query.column == column).cloned().collect()
    }

    fn bytes(&self) -> usize {
        self.kept.lock().queries.iter().map(|query| query.vector.capacity()).sum()
    }
}

impl Kept {
    /// Adds a query unless it is already kept. At the limit it replaces the oldest.
    fn add(&mut self, asked: AskedFor<'_>, vector: &[u8]) {
        if self.queries.iter().any(|query| query.is(asked, vector)) {
            return;
        }
        let most = (KEPT_BYTES_MAX / vector.len().max(1)).clamp(1, KEPT_MAX);
        while self.queries.len() >= most {
            self.queries.pop_front();
        }
        let ((column, k, filter, tenant), vector) = (asked, vector.to_vec());
        let query = RecordedQuery { column, k, filter: filter.cloned(), tenant, vector };
        self.queries.push_back(Arc::new(query));
    }
}

impl Learning {
    /// Records some or all queries of a search with a recall target. Each has `row_bytes` bytes.
    pub fn record(&self, asked: AskedFor<'_>, worth: Worth, vectors: &[u8], row_bytes: usize) {
        let queries =
            if asked.2.is_some() { &self.recorded.filtered } else { &self.recorded.plain };
        queries.add(asked, worth, vectors, row_bytes);
    }

    /// The recent queries on a column: first the unfiltered ones, then those with frequent filters,
    /// grouped by filter.
    pub fn recorded(&self, column: ColumnId) -> Vec<Arc<RecordedQuery>> {
        let mut recorded = self.recorded.plain.of(column);
        let mut filtered = self.recorded.filtered.of(column);
        while let Some(first) = filtered.first().cloned() {
            recorded.extend(filtered.extract_if(.., |query| query.is_alike(&first)));
        }
        recorded
    }

    /// Bytes of the queries that are remembered, and of the ledgers.
    pub(crate) fn recorded_bytes(&self) -> usize {
        let view = self.base.view();
        let audited = view.segments.iter().flat_map(SegmentView::audited);
        let audited: usize = audited.map(|index| index.auditor().bytes()).sum();
        self.recorded.plain.bytes() + self.recorded.filtered.bytes() + audited
    }
}

/// Whether a query is in the later sample. Taking every 64th would pick the same few again and
/// again if queries repeat in a cycle.
fn is_drawn(number: u64) -> bool {
    // 2^64 over the golden ratio spreads numbers evenly.
    number.wrapping_mul(0x9E37_79B9_7F4A_7C15) < u64::MAX / LOOKED_AT_ONE_IN
}

#[cfg(test)]
mod tests {
    use super::*;

    const COLUMN: ColumnId = ColumnId(1);

    /// Records one batch of queries whose vectors are their numbers.
    fn ask(recorded: &Queries, numbers: std::ops::Range<u64>) {
        let vectors: Vec<u8> = numbers.flat_map(u64::to_le_bytes).collect();
        recorded.add((COLUMN, 10, None, None), Worth::Sample, &vectors, 8);
    }

    fn kept(recorded: &Queries) -> Vec<u64> {
        let number = |query: &Arc<RecordedQuery>| {
            u64::from_le_bytes(query.vector[..].try_into().expect("a number"))
        };
        recorded.of(COLUMN).iter().map(number).collect()
    }

    #[test]
    fn the_first_queries_are_kept_and_then_some_in_place_of_the_oldest() {
        let recorded = Queries::default();
        ask(&recorded, 0..100);
        (100..1_024).for_each(|number| ask(&recorded, number..number + 1));
        assert_eq!(kept(&recorded), Vec::from_iter(0..1_024));
        ask(&recorded, 1_024..LOOKED_AT_FIRST);
        assert_eq!(kept(&recorded), Vec::from_iter(3_072..4_096));
        // Any query in a cycle of a thousand can be drawn.
        let before = kept(&recorded);
        (0..100).for_each(|_| ask(&recorded, 10_000..11_000));
        let drawn = kept(&recorded).iter().filter(|number| !before.contains(number)).count();
        assert!((600..=1_000).contains(&drawn), "{drawn}");
        assert!(recorded.of(ColumnId(2)).is_empty());
        recorded.add((ColumnId(2), 10, None, None), Worth::Everything, &[1; 80], 8);
        recorded.add((ColumnId(2), 10, None, None), Worth::Everything, &[2; 8], 8);
        assert_eq!(recorded.of(ColumnId(2)).len(), 2);
    }

    #[test]
    fn what_is_asked_over_and_over_is_kept_once() {
        let recorded = Queries::default();
        (0..100).for_each(|_| ask(&recorded, 0..3));
        assert_eq!(kept(&recorded), [0, 1, 2]);
    }

    #[test]
    fn long_vectors_are_fewer() {
        let (recorded, bytes) = (Queries::default(), 128 * 1024);
        let vector = |number: u8| vec![number; bytes];
        (0..200).for_each(|number| {
            recorded.add((COLUMN, 1, None, None), Worth::Sample, &vector(number), bytes)
        });
        assert_eq!(recorded.of(COLUMN).len(), 4);
        assert!(recorded.bytes() <= KEPT_BYTES_MAX);
    }
}
