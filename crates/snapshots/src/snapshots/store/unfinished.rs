//! Files that interrupted writes left in the directory of a store.
//!
//! A write goes to a file `NAME#N`, which is renamed at the end. The library omits such files from
//! listings. In a bucket, interrupted writes cannot be listed by a client that only reads and
//! writes objects, so a bucket rule must remove them.

use super::Store;
use crate::snapshots::format::{DAMAGED, FILES, FileHash, SNAPSHOTS, SnapshotId};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};
use vicinal_storage::{Disk as _, FileDisk};
use vicinal_types::{Error, Result};

/// A file that is being written, or was when its server ended.
pub(in crate::snapshots) struct Unfinished {
    path: PathBuf,
    pub(in crate::snapshots) bytes: u64,
    /// Microseconds since 1970-01-01 UTC.
    pub(in crate::snapshots) modified_us: u64,
}

impl Store {
    /// The unfinished files of a directory; empty for a bucket. This call blocks.
    ///
    /// # Errors
    /// `Unavailable` with the system's error.
    pub(in crate::snapshots) fn unfinished(&self) -> Result<Vec<Unfinished>> {
        let Some(directory) = &self.directory else { return Ok(Vec::new()) };
        let mut found = Vec::new();
        for folder in [FILES, SNAPSHOTS, DAMAGED] {
            look(&directory.join(folder), &mut found).map_err(|error| {
                Error::unavailable(format!("cannot list {folder} in store {}: {error}", self.url))
            })?;
        }
        Ok(found)
    }
}

impl Unfinished {
    /// Removes the file. This call blocks.
    ///
    /// # Errors
    /// `Unavailable` with the system's error.
    pub(in crate::snapshots) fn remove(&self) -> Result<()> {
        match FileDisk.remove(&self.path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                let path = self.path.display();
                Err(Error::unavailable(format!("cannot remove {path}: {error}")))
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }
}

/// Collects the unfinished files of a folder and its subfolders.
fn look(folder: &Path, found: &mut Vec<Unfinished>) -> io::Result<()> {
    let entries = match std::fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        let metadata = match entry.metadata() {
            // It was finished meanwhile.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            metadata => metadata?,
        };
        if metadata.is_dir() {
            look(&entry.path(), found)?;
        } else if entry.file_name().to_str().is_some_and(is_unfinished) {
            let modified_us = micros(metadata.modified()?);
            found.push(Unfinished { path: entry.path(), bytes: metadata.len(), modified_us });
        }
    }
    Ok(())
}

/// Whether a name is one of ours followed by `#` and a number.
fn is_unfinished(name: &str) -> bool {
    name.rsplit_once('#').is_some_and(|(name, number)| {
        !number.is_empty()
            && number.bytes().all(|byte| byte.is_ascii_digit())
            && (FileHash::parse(name).is_some() || SnapshotId::parse(name).is_some())
    })
}

fn micros(time: SystemTime) -> u64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}
