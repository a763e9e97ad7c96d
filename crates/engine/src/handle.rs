//! A collection as one request uses it: its name is looked up once.

use crate::catalogue::LiveCollection;
use crate::engine::Engine;
use crate::explanation::{Explain, Explanation};
use crate::request::{Collection, Done, Search, SearchAnswer};
use crate::search::Request;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;
use vicinal_types::{Cancel, Error, Result};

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

    /// Finds the nearest rows of each query vector. A cheap search runs before this returns, and
    /// others run on the search pool.
    pub fn search(&self, search: Search, cancel: Cancel, done: Done<SearchAnswer>) {
        match self.request(search, cancel) {
            Ok(request) => self.engine.dispatcher().start(request, done),
            Err(error) => done(Err(error)),
        }
    }

    /// Says how a search would go, and how it went if it is also run. The filter is always
    /// evaluated, because plans depend on the rows that pass.
    pub fn explain(
        &self,
        search: Search,
        explain: Explain,
        cancel: Cancel,
        done: Done<Explanation>,
    ) {
        if search.cursor.is_some() {
            return done(Err(Error::invalid(
                "a walk in pages cannot be explained; leave out `cursor` and ask for the rows of a page",
            )));
        }
        match self.request(search, cancel) {
            Ok(request) => request.submit_explained(explain, self.engine.queues(), done),
            Err(error) => done(Err(error)),
        }
    }

    fn request(&self, search: Search, cancel: Cancel) -> Result<Request> {
        Request::new(Arc::clone(self.engine.resources()), self.live()?, search, cancel)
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
