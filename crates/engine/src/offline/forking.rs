//! Makes a cluster of its own from copies of data directories.

use crate::start::opening::check_directory;
use std::path::Path;
use vicinal_storage::{Disk, Identity};
use vicinal_types::{Error, Result};

/// So many bytes at the start of a cluster's id are replaced. The others are the same in a cluster
/// and in all its forks. So each directory can be changed alone, and more than once.
const NAMED_BYTES: usize = 8;

/// Moves a stopped node into the cluster with this name, and returns its new identity. Copies of
/// one cluster's nodes that get the same name belong together. It is safe to repeat.
///
/// # Errors
/// `Invalid` if the name is empty or this is no data directory. `Unavailable` if a server uses the
/// directory or it cannot be written.
pub fn fork(disk: &dyn Disk, directory: &Path, name: &str) -> Result<Identity> {
    if name.trim().is_empty() {
        return Err(Error::invalid("the new cluster's name is empty; give it one, such as `test`"));
    }
    check_directory(disk, directory)?;
    let _lock = disk.lock(directory)?;
    let mut identity = Identity::read(disk, directory)?;
    let (named, kept) = identity.cluster_id.split_at_mut(NAMED_BYTES);
    let hash = xxhash_rust::xxh3::xxh3_64(&[&kept[..], name.as_bytes()].concat());
    named.copy_from_slice(&hash.to_le_bytes());
    identity.write(disk, directory)?;
    Ok(identity)
}
