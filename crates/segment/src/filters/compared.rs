//! Keeps the rows that searches compare under a frequent filter, until the view changes.
//!
//! Handing the bits of [successors](crate::Succession) to their proxies costs by their number, which grows
//! until the next merge. Most searches come between the same two writes, and so would get the same rows.

use super::cache_key::FilterKey;
use super::passing::Passing;
use crate::view::View;
use moka::sync::Cache;
use std::sync::{Arc, Weak};
use std::time::Duration;
use vicinal_types::{ColumnId, ShardId};

/// An entry is useless after the next write, so none is kept for long.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// The rows of the latest view for each of some searches.
pub(super) struct ComparedRows(Cache<Asked, Latest>);

/// All that decides which rows of a view are compared.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Asked {
    /// The search's filter, and those that rows must also pass.
    pub(super) filters: Vec<FilterKey>,
    /// One of the collection, since all collections share the cache.
    pub(super) shard: ShardId,
    pub(super) column: ColumnId,
}

#[derive(Clone)]
struct Latest {
    /// No other view gets its address while this is kept.
    view: Weak<View>,
    /// For each of its segments.
    passing: Arc<[Passing]>,
}

/// The entry for one search in one view.
pub struct ComparedEntry<'a> {
    cache: &'a Cache<Asked, Latest>,
    asked: Asked,
    view: &'a Arc<View>,
}

impl ComparedEntry<'_> {
    /// The rows of each segment, if a search of this view has left them.
    pub fn get(&self) -> Option<Arc<[Passing]>> {
        let latest = self.cache.get(&self.asked)?;
        std::ptr::eq(latest.view.as_ptr(), Arc::as_ptr(self.view)).then_some(latest.passing)
    }

    /// Leaves the rows of each segment for the next search.
    pub fn put(self, passing: Arc<[Passing]>) {
        assert_eq!(passing.len(), self.view.segments.len(), "each segment has its rows");
        self.cache.insert(self.asked, Latest { view: Arc::downgrade(self.view), passing });
    }
}

impl ComparedRows {
    pub(super) fn new(bytes: u64) -> Self {
        let weigh = |asked: &Asked, latest: &Latest| {
            let sets = latest.passing.iter().filter_map(|of| of.rows.as_ref());
            let bytes = sets.map(|rows| size_of_val(rows.words())).sum::<usize>()
                + asked.filters.iter().map(|key| key.filter.len()).sum::<usize>()
                + size_of_val(&*latest.passing);
            u32::try_from(bytes).unwrap_or(u32::MAX)
        };
        Self(Cache::builder().max_capacity(bytes).weigher(weigh).time_to_idle(IDLE_MAX).build())
    }

    pub(super) fn of<'a>(&'a self, asked: Asked, view: &'a Arc<View>) -> ComparedEntry<'a> {
        ComparedEntry { cache: &self.0, asked, view }
    }

    pub(super) fn clear(&self) {
        self.0.invalidate_all();
    }

    pub(super) fn tidy(&self) {
        self.0.run_pending_tasks();
    }

    pub(super) fn bytes(&self) -> u64 {
        self.0.weighted_size()
    }
}
