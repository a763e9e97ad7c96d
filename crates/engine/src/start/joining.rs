//! Prepares a data directory for a node that a cluster has admitted.

use crate::peers::Welcome;
use crate::peers::format::to_json;
use std::io;
use std::path::Path;
use vicinal_storage::{Disk, IDENTITY_FILE, Identity, read_file, replace_file};
use vicinal_types::{Error, Result};

/// The [`Welcome`] as JSON. A node finds its first peers by it, until it has the catalogue.
const FILE: &str = "WELCOME";

/// Makes a directory without data that of an admitted node. It is safe to repeat.
///
/// # Errors
/// `Invalid` if the directory belongs to another node, `Unavailable` if it cannot be written.
pub fn join(disk: &dyn Disk, directory: &Path, welcome: &Welcome) -> Result<()> {
    let Welcome { cluster: cluster_id, node: node_id, incarnation, .. } = *welcome;
    let identity = Identity { cluster_id, node_id, incarnation };
    if identity_of(disk, directory)?.is_some_and(|found| found != identity) {
        return Err(Error::invalid(format!(
            "{} holds the data of another node, and a node joins empty; name an empty directory, and import the rows later",
            directory.display()
        )));
    }
    let path = directory.join(FILE);
    disk.create_dir_all(directory).map_err(|error| unusable(directory, error))?;
    replace_file(disk, &path, &to_json(welcome)).map_err(|it| unusable(&path, it.into_source()))?;
    Identity::load_or_create(disk, directory, identity).map(drop).map_err(Error::from)
}

/// The cluster and node that a directory belongs to, if it belongs to any.
///
/// # Errors
/// If its file `IDENTITY` is there and cannot be read.
pub fn identity_of(disk: &dyn Disk, directory: &Path) -> Result<Option<Identity>> {
    let path = directory.join(IDENTITY_FILE);
    let is_there = disk.exists(&path).map_err(|error| unusable(&path, error))?;
    Ok(is_there.then(|| Identity::read(disk, directory)).transpose()?)
}

/// The welcome of a node that has joined.
pub(crate) fn welcome_of(disk: &dyn Disk, directory: &Path) -> Result<Welcome> {
    let path = directory.join(FILE);
    let bytes = read_file(disk, &path).map_err(|error| unusable(&path, error))?;
    serde_json::from_slice(&bytes).map_err(|error| {
        let path = path.display();
        Error::corrupt(format!(
            "{path} is damaged; empty the directory and let the node join again"
        ))
        .caused_by(error)
    })
}

fn unusable(path: &Path, error: io::Error) -> Error {
    Error::unavailable(format!("{} cannot be used", path.display())).caused_by(error)
}
