//! A collection as one request uses it: its name is looked up once.

use crate::catalogue::LiveCollection;
use crate::engine::Engine;
use crate::request::Collection;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;
use vicinal_types::{Error, Result};

/// A collection that was found by its name. Whatever becomes of the name, everything that is
/// done with a handle is done with this collection, and is refused once it is dropped.
///
/// It shows the [`Collection`] as it was when it was found. Columns may come and go
/// meanwhile; writes name theirs by numbers, which are never given to another.
#[derive(Clone)]
pub struct CollectionHandle {
    pub(crate) engine: Engine,
    info: Arc<Collection>,
}

impl Deref for CollectionHandle {
    type Target = Collection;

    fn deref(&self) -> &Collection {
        &self.info
    }
}

impl Engine {
    /// The collection of a name or alias; the empty database is `default`.
    ///
    /// # Errors
    /// `NotFound` naming what was looked for.
    pub fn collection(&self, database: &str, name: &str) -> Result<CollectionHandle> {
        let info = Arc::clone(&self.catalogue().names().get(database, name)?.info);
        Ok(CollectionHandle { engine: self.clone(), info })
    }
}

impl CollectionHandle {
    /// What it was when it was found.
    pub fn info(&self) -> &Arc<Collection> {
        &self.info
    }

    /// Whether it is still there.
    pub fn is_there(&self) -> bool {
        self.live().is_ok()
    }

    /// The collection as it is now.
    ///
    /// # Errors
    /// `NotFound` if it was dropped.
    pub(crate) fn live(&self) -> Result<Arc<LiveCollection>> {
        let names = self.engine.catalogue().names();
        names.numbered(self.info.id).cloned().ok_or_else(|| {
            let (database, name) = (&self.info.database, &self.info.spec.name);
            Error::not_found(format!(
                "collection `{name}` of database `{database}` was dropped meanwhile"
            ))
        })
    }

    /// Lets a request of so many bytes in, as far as quotas go.
    ///
    /// # Errors
    /// `Exhausted` naming the quota, with when to come again.
    pub fn admit(&self, bytes: u64) -> Result<()> {
        self.engine.quotas().admit(&self.info, bytes)
    }

    /// How long a write should wait before it is handed in, so that segments are
    /// not filled faster than their files are written, nor memory or the disk to its end.
    /// Zero while there is room.
    pub fn write_delay(&self) -> Duration {
        let live = self.live();
        let shard = live.as_ref().ok().and_then(|live| live.shard().ok());
        let of_shard = shard.map_or(Duration::ZERO, |shard| shard.write_delay());
        let background = self.engine.background();
        of_shard.max(background.budget().write_delay()).max(background.disk_room().write_delay())
    }

    /// Changes whenever what a search of the collection can see changes.
    ///
    /// # Errors
    /// `NotFound` if it was dropped.
    pub fn snapshot_number(&self) -> Result<u64> {
        Ok(self.live()?.shard()?.view().number)
    }

    /// The rows that cannot be read: for each damaged segment its file, how many rows it has
    /// and from which id to which. They stay so until a restart.
    ///
    /// # Errors
    /// `NotFound` if it was dropped.
    pub fn missing_rows(&self) -> Result<Vec<String>> {
        Ok(self.live()?.shard()?.view().damaged.clone())
    }
}
