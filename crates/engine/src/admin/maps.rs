//! What a map of a collection needs besides its rows.

use crate::engine::Engine;
use crate::handle::CollectionHandle;
use rayon::ThreadPool;
use std::sync::Arc;
use vicinal_types::{ColumnId, Error, Result};

impl Engine {
    /// A pool with the size and priority of the build pool, for one job that a user waits for. In
    /// the build pool itself, that job and the builds would wait for each other's end.
    ///
    /// # Errors
    /// `Exhausted` if the system starts no more threads.
    pub fn own_build_pool(&self) -> Result<Arc<ThreadPool>> {
        self.pools().another_build().map_err(|error| Error::exhausted(error.to_string()))
    }
}

impl CollectionHandle {
    /// The queries on a column that this node has sampled lately, as stored vectors. They are those
    /// of all callers, so the handle's row rule says nothing about them.
    ///
    /// # Errors
    /// `NotFound` if it was dropped.
    pub fn recent_queries(&self, column: ColumnId) -> Result<Vec<Vec<u8>>> {
        // Each shard samples the searches that reach it, so the shards have nearly the same.
        let live = self.live()?;
        let of_shards = live.shards.open().map(|shard| shard.learning().recorded(column));
        let most = of_shards.max_by_key(Vec::len).unwrap_or_default();
        Ok(most.iter().map(|query| query.vector.clone()).collect())
    }
}
