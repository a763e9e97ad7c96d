//! Removes the staged files that an earlier run left behind.
//!
//! They remain if the node stopped before they were complete, or before all were moved away. In a
//! cluster, the command of their restore may be committed without this node knowing it yet. So they
//! stay until its catalogue has caught up.

use super::Catalogue;
use super::state::Place;
use std::time::Duration;
use vicinal_cluster::{Freshness, ProposeError};
use vicinal_types::{Error, GroupId, Result};

/// The time for one attempt to catch up.
const ATTEMPT: Duration = Duration::from_secs(10);

/// The staged folders that a start found in a cluster.
#[derive(Default)]
pub(super) struct OldStages {
    names: Vec<String>,
    is_asking: bool,
    has_caught_up: bool,
}

impl Catalogue {
    /// Removes the folders that no collection needs, or notes them for later. Call it at the start.
    ///
    /// # Errors
    /// `Unavailable` if they cannot be listed or removed.
    pub(super) fn remove_stray_stages(&self) -> Result<()> {
        let dir = self.staging_dir();
        if !self.disk.exists(&dir).map_err(|error| self.stays(error))? {
            return Ok(());
        }
        let names = self.disk.list(&dir).map_err(|error| self.stays(error))?;
        if self.peers.is_in_cluster() {
            self.old_stages.lock().names = names;
            return Ok(());
        }
        self.remove_stages(names)
    }

    /// Notes further folders, whose command can no longer come.
    pub(crate) fn add_old_stages(&self, names: Vec<String>) {
        let mut old = self.old_stages.lock();
        old.has_caught_up &= names.is_empty();
        old.names.extend(names);
    }

    pub(crate) fn has_old_stages(&self) -> bool {
        !self.old_stages.lock().names.is_empty()
    }

    /// Removes the noted folders once the catalogue has caught up. Call this periodically.
    pub(crate) fn tend_old_stages(&self) {
        let mut old = self.old_stages.lock();
        if old.names.is_empty() || old.is_asking {
            return;
        }
        if old.has_caught_up {
            let names = std::mem::take(&mut old.names);
            drop(old);
            return self.remove_stages(names).unwrap_or_else(|error| tracing::warn!("{error}"));
        }
        old.is_asking = true;
        drop(old);
        let own = self.own.clone();
        let answered = move |read: Result<u64, ProposeError>| {
            if let Some(catalogue) = own.upgrade() {
                let mut old = catalogue.old_stages.lock();
                (old.is_asking, old.has_caught_up) = (false, read.is_ok());
            }
        };
        self.node.read(GroupId::CATALOGUE, Freshness::Latest, ATTEMPT, Box::new(answered));
    }

    /// Removes these folders, except those of shards that are not open yet.
    pub(crate) fn remove_stages(&self, mut names: Vec<String>) -> Result<()> {
        {
            let (state, hosted) = (self.state.read(), self.shards.read());
            let is_missing =
                |place: &&Place| hosted.get(&place.group).is_some_and(|it| it.opened.is_err());
            for (_, entry) in state.collections() {
                let Some(restored) = &entry.restored else { continue };
                for place in entry.places.iter().filter(is_missing) {
                    names.retain(|name| *name != restored.folder(place.slots));
                }
            }
        }
        let dir = self.staging_dir();
        let remove = |name: &String| match self.disk.remove_dir_all(&dir.join(name)) {
            // Its shard has been opened since.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        };
        let removed = names.iter().try_for_each(remove).and_then(|()| self.disk.sync_dir(&dir));
        removed.map_err(|error| self.stays(error))
    }

    fn stays(&self, error: std::io::Error) -> Error {
        let dir = self.staging_dir();
        Error::unavailable(format!("leftovers in {} cannot be removed", dir.display()))
            .caused_by(error)
    }
}
