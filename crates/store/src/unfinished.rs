//! Files that interrupted writes left in the directory of a store.
//!
//! A write goes to a file `NAME#N`, which is renamed at the end. The library omits such files from
//! listings. In a bucket, interrupted writes cannot be listed by a client that only reads and
//! writes objects, so a bucket rule must remove them.

use std::io;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};
use vicinal_storage::{Disk as _, FileDisk};
use vicinal_types::{Error, Result};

/// A file that is being written, or was when its server ended.
pub struct Unfinished {
    path: PathBuf,
    /// Its size.
    pub bytes: u64,
    /// Microseconds since 1970-01-01 UTC.
    pub modified_us: u64,
}

impl Unfinished {
    /// Removes the file. This call blocks.
    ///
    /// # Errors
    /// `Unavailable` with the system's error.
    pub fn remove(&self) -> Result<()> {
        match FileDisk.remove(&self.path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                let path = self.path.display();
                Err(Error::unavailable(format!("cannot remove {path}: {error}")))
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }
}

/// The unfinished files of a folder and its subfolders, whose final names are the caller's.
pub(crate) fn find(folder: &Path, is_ours: fn(&str) -> bool) -> io::Result<Vec<Unfinished>> {
    let entries = match std::fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut found = Vec::new();
    for entry in entries {
        let entry = entry?;
        let metadata = match entry.metadata() {
            // It was finished meanwhile.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            metadata => metadata?,
        };
        if metadata.is_dir() {
            found.extend(find(&entry.path(), is_ours)?);
        } else if entry.file_name().to_str().and_then(final_name).is_some_and(is_ours) {
            let modified_us = micros(metadata.modified()?);
            found.push(Unfinished { path: entry.path(), bytes: metadata.len(), modified_us });
        }
    }
    Ok(found)
}

/// The part of a name before `#` and a number.
fn final_name(name: &str) -> Option<&str> {
    let (name, number) = name.rsplit_once('#')?;
    (!number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit())).then_some(name)
}

fn micros(time: SystemTime) -> u64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}
