//! The file that marks a data directory as older than what its node has acknowledged.
//!
//! Only the running processes of other nodes can tell that. Without the mark, the node would vote
//! again once they have all restarted.

use std::io;
use std::path::Path;
use vicinal_storage::{Disk, Identity, read_file, replace_file};
use vicinal_types::{Error, Result};

/// It names the cluster and the incarnation, so it means nothing to a node that joins anew.
const FILE: &str = "OUTDATED";

pub(crate) fn mark(disk: &dyn Disk, directory: &Path, identity: Identity) -> Result<()> {
    let path = directory.join(FILE);
    replace_file(disk, &path, &contents(identity)).map_err(|it| unusable(&path, it.into_source()))
}

pub(crate) fn is_marked(disk: &dyn Disk, directory: &Path, identity: Identity) -> Result<bool> {
    let path = directory.join(FILE);
    let is_there = disk.exists(&path).map_err(|error| unusable(&path, error))?;
    Ok(is_there && read_file(disk, &path).map_err(|it| unusable(&path, it))? == contents(identity))
}

/// Removes the mark, if there is one.
pub(crate) fn unmark(disk: &dyn Disk, directory: &Path) -> Result<()> {
    let path = directory.join(FILE);
    let removed = disk.exists(&path).and_then(|is_there| match is_there {
        true => disk.remove(&path).and_then(|()| disk.sync_dir(directory)),
        false => Ok(()),
    });
    removed.map_err(|error| unusable(&path, error))
}

fn contents(identity: Identity) -> Vec<u8> {
    [identity.cluster_id, identity.incarnation].concat()
}

fn unusable(path: &Path, error: io::Error) -> Error {
    Error::unavailable(format!("{} cannot be used", path.display())).caused_by(error)
}
