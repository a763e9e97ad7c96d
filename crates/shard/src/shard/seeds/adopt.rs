//! Replaces a shard with its staged seed.
//!
//! One commit of the shard's manifest does it, since the files are in place. A new [`Shard`] then
//! takes over the folder. Jobs of the old one may still run, but they can no longer commit a
//! manifest, remove a file of the seed, or take a number that the new shard will give.

use crate::shard::files::{Body, SEED_DIRECTORY, remove_folder};
use crate::shard::write::State;
use crate::shard::{Shard, ShardOptions};
use crate::transfers::unusable;
use std::path::Path;
use std::sync::Arc;
use vicinal_storage::{Disk, LogPosition, ManifestStore};
use vicinal_types::{Error, Result};

/// A seed whose files and manifest are durable.
pub(super) struct Staged {
    pub(super) body: Body,
    /// Its opened files, unless the node has restarted since. Opening reads all of them, which is
    /// too slow for the apply thread.
    pub(super) state: Option<State>,
}

/// Looks for a seed beyond the shard's durable position, and removes an older one. Also says
/// whether the folder for seeds is still there.
pub(super) fn find_staged(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    durable: LogPosition,
) -> Result<(Option<Staged>, bool)> {
    let dir = dir.join(SEED_DIRECTORY);
    if !disk.exists(&dir).map_err(|error| unusable(&dir, error))? {
        return Ok((None, false));
    }
    let (_, document) = ManifestStore::open(Arc::clone(disk), &dir)?;
    let body = document.map(|document| Body::decode(&document, &dir)).transpose()?;
    // A crash may have come in the middle of the folder's removal.
    let is_empty = disk.list(&dir).map_err(|error| unusable(&dir, error))?.is_empty();
    if is_empty || body.as_ref().is_some_and(|body| body.applied().index <= durable.index) {
        remove_folder(&**disk, &dir);
        return Ok((None, false));
    }
    Ok((body.map(|body| Staged { body, state: None }), true))
}

impl Shard {
    /// Stops this shard, and opens the seed that is staged at a position in its place.
    ///
    /// # Errors
    /// If there is no such seed, the shard is stopped, or the disk fails. The next start tries again.
    pub fn adopt(&self, position: LogPosition, options: ShardOptions) -> Result<Arc<Self>> {
        // A stopped shard has lost its folder, and the options may be those of its successor.
        self.base.cancel.check()?;
        let is_it = |staged: &mut Staged| staged.body.applied() == position;
        let staged = self.seeds.incoming.lock().staged.take_if(is_it);
        let Staged { body, state } = staged.ok_or_else(|| {
            let (group, index) = (self.group, position.index);
            Error::internal(format!("shard {group} has no staged seed at entry {index}"))
        })?;
        self.stop();
        self.files.hand_over(body)?;
        let (shard, _) = Self::open_with(options, state)?;
        // Caches tell views apart by their numbers, so these must go on growing.
        let mut state = shard.base.state.write();
        state.published = self.view_number();
        shard.base.publish(&mut state);
        drop(state);
        metrics::counter!("vicinal_seeds_adopted_total").increment(1);
        tracing::info!(group = %self.group, index = position.index, "a shard took a seed");
        Ok(shard)
    }
}
