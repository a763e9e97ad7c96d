//! A node's snapshots, and the store that a request means.

mod create;
mod delete;
mod format;
mod gaps;
mod job;
mod latest;
mod list;
mod namesakes;
mod restore;
mod schedule;
mod tenant;
mod transfer;
mod verify;

#[cfg(test)]
mod tests;

pub use create::{Create, Created, Extent};
pub use delete::Deleted;
use format::SnapshotId;
pub use format::{Gap, Manifest, ManifestCollection, Whole};
pub use job::Job;
pub use latest::LATEST;
pub use list::Listed;
pub use restore::{Restore, Restored};
pub use schedule::Backups;
pub use tenant::RestoredTenant;
pub use verify::{Damaged, Verified};
use vicinal_observe::Tag;

use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::{Mutex, RwLock, watch};
use vicinal_config::{SnapshotsConfig, StorageConfig, shown_url};
use vicinal_engine::Engine;
use vicinal_store::Store;
use vicinal_types::{Clock, Error, Result};

/// Work on a store. The body of an `async fn` would be compiled in the crate that calls it. The box
/// keeps it here.
pub type Work<'a, T> = Pin<Box<dyn Future<Output = Result<T>> + Send + 'a>>;

/// Everything about snapshots on this node.
pub struct Snapshots {
    engine: Engine,
    clock: Arc<dyn Clock>,
    config: SnapshotsConfig,
    /// Whether the configured store lies in the data directory.
    is_beside_data: bool,
    /// Bytes that snapshots leave free on a disk.
    reserve: u64,
    /// Held while files are written to or removed from a store, so that a delete cannot remove a
    /// file that a new snapshot reuses. Held across IO, and no other lock is taken under it.
    changes: Mutex<()>,
    /// Read during a restore. The schedule then deletes nothing.
    restores: RwLock<()>,
    schedule: watch::Sender<schedule::State>,
}

impl Snapshots {
    /// Snapshots of an engine's collections, in the store of `config`, else below the
    /// data directory.
    pub fn new(
        engine: Engine,
        clock: Arc<dyn Clock>,
        mut config: SnapshotsConfig,
        data: &StorageConfig,
    ) -> Self {
        if config.store.is_empty() {
            let folder = data.directory.join("snapshots");
            // Without a working directory the relative path is refused when it is used.
            let folder = std::path::absolute(&folder).unwrap_or(folder);
            config.store = folder.display().to_string();
        }
        let folder = Path::new(config.store.trim_start_matches("file://"));
        let is_beside_data =
            std::path::absolute(&data.directory).is_ok_and(|data| folder.starts_with(data));
        let reserve = data.disk_reserve_bytes;
        let schedule = watch::Sender::new(schedule::State::new(clock.as_ref()));
        let (changes, restores) = Default::default();
        Self { engine, clock, config, is_beside_data, reserve, changes, restores, schedule }
    }

    /// Says whether a request's URL means the configured store.
    pub fn is_own_store(&self, url: &str) -> bool {
        url.is_empty() || url == self.config.store
    }

    /// Reads the manifest of one snapshot.
    pub fn manifest<'a>(&'a self, store: &'a str, id: &'a str) -> Work<'a, Manifest> {
        Box::pin(async move { list::manifest(&self.open(store).await?, &id_in(id)?).await })
    }

    /// This cluster's id, as manifests have it.
    fn cluster(&self) -> String {
        self.engine.identity().cluster_id.map(|byte| format!("{byte:02x}")).concat()
    }

    /// The store of a URL; the configured one for the empty URL.
    async fn open(&self, url: &str) -> Result<Store> {
        let configured = self.config.store.as_str();
        let url = if url.is_empty() { configured } else { url };
        if url != configured && !self.config.other_stores {
            let (url, configured) = (shown_url(url), shown_url(configured));
            return Err(Error::invalid(format!(
                "store {url} is not this server's, {configured}, and snapshots.other_stores is false; set snapshots.store to it, or leave it out"
            )));
        }
        let url = url.to_owned();
        blocking(move || Store::open(&url)).await
    }
}

/// The id of a snapshot that a request names.
fn id_in(text: &str) -> Result<SnapshotId> {
    SnapshotId::parse(text).ok_or_else(|| {
        Error::invalid(format!(
            "{text:?} is no snapshot's id, which looks like 20261121T140000Z-1a2b3c4d; `vicinal snapshot list` shows those there are"
        ))
    })
}

/// Runs work on tokio's blocking pool.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    let tag = Tag::current();
    let task = tokio::task::spawn_blocking(move || tag.during(work));
    task.await.unwrap_or_else(|error| {
        Err(Error::internal("work on a snapshot ended in a bug").caused_by(error))
    })
}
