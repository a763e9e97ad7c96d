//! The catalogue's seed, which is its document.

use super::Catalogue;
use super::state::State;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_cluster::{Seed, Staging};
use vicinal_storage::{Disk, LogPosition, ManifestStore};
use vicinal_types::{Error, ErrorKind, Result};

/// Holds the last staged seed as a manifest, beside the folder of all groups.
const FOLDER: &str = "catalogue-seed";

impl Catalogue {
    pub(super) fn seed(&self, index_min: u64) -> Option<Seed> {
        let state = self.state.read();
        let position = state.applied();
        (position.index >= index_min).then(|| Seed {
            position,
            data: state.encode().into(),
            pin: None,
        })
    }

    /// A full disk only delays a seed.
    pub(super) fn stage(&self, seed: &Seed) -> Result<Staging> {
        let dir = folder(&self.dir);
        State::decode(&seed.data, &dir)?;
        // The last staged seed may be the only durable copy of the documents.
        let saved = if self.is_settled() { Ok(()) } else { self.save() };
        let replace = |()| {
            let (mut store, _) = ManifestStore::open(Arc::clone(&self.disk), &dir)?;
            store.commit(&seed.data).map_err(Error::from)
        };
        match saved.and_then(replace) {
            Ok(_) => Ok(Staging::Done),
            Err(error) if error.kind() == ErrorKind::Exhausted => Ok(Staging::Later),
            Err(error) => Err(error),
        }
    }

    pub(super) fn adopt(&self, position: LogPosition) -> Result<()> {
        let staged = staged(&self.disk, &self.dir)?.filter(|state| state.applied() == position);
        let staged = staged.ok_or_else(|| Error::corrupt("the catalogue's staged seed is gone"))?;
        {
            let mut state = self.state.write();
            *state = staged;
            self.note_change(&state);
        }
        // The staged copy stays, and a start adopts it again if this fails. After a full disk the
        // ticker saves the documents.
        match self.save() {
            Err(error) if error.kind() == ErrorKind::Exhausted => {
                tracing::warn!("the catalogue stays in its seed for now: {error}");
            }
            saved => saved?,
        }
        self.reconcile();
        Ok(())
    }
}

/// The documents of the last staged seed, if there is one.
pub(super) fn staged(disk: &Arc<dyn Disk>, groups: &Path) -> Result<Option<State>> {
    let dir = folder(groups);
    let is_there = disk.exists(&dir).map_err(|error| {
        Error::unavailable(format!("{} cannot be looked for", dir.display())).caused_by(error)
    })?;
    if !is_there {
        return Ok(None);
    }
    let (_, document) = ManifestStore::open(Arc::clone(disk), &dir)?;
    document.map(|document| State::decode(&document, &dir)).transpose()
}

fn folder(groups: &Path) -> PathBuf {
    groups.with_file_name(FOLDER)
}
