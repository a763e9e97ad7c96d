//! Replaces a small file atomically: it has either the old contents or the new.

use super::{Disk, parent_of};
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

/// Ends the name of a file that is still being written.
pub(crate) const TEMPORARY_SUFFIX: &str = ".tmp";

/// The name that a file has until it is complete and durable.
pub(crate) fn temporary_path(path: &Path) -> PathBuf {
    let mut name = OsString::from(path.as_os_str());
    name.push(TEMPORARY_SUFFIX);
    PathBuf::from(name)
}

/// How far a replacement came before it failed.
#[derive(Debug)]
pub enum ReplaceError {
    /// The file is unchanged.
    Unchanged(io::Error),
    /// The rename was attempted, so a crash may leave the old or the new contents.
    Unknown(io::Error),
}

impl ReplaceError {
    /// The disk's error.
    pub fn into_source(self) -> io::Error {
        match self {
            Self::Unchanged(source) | Self::Unknown(source) => source,
        }
    }
}

/// Replaces a file atomically: writes and syncs a temporary file, renames it, and syncs the
/// directory. A leftover from an earlier attempt is removed first.
///
/// # Errors
/// [`ReplaceError`], which says what the file may be now.
pub fn replace_file(disk: &dyn Disk, path: &Path, contents: &[u8]) -> Result<(), ReplaceError> {
    let temporary = temporary_path(path);
    write_aside(disk, &temporary, contents).map_err(ReplaceError::Unchanged)?;
    disk.rename(&temporary, path).map_err(ReplaceError::Unknown)?;
    if crate::Bug::ManifestNameNotSynced.is_on(disk) {
        return Ok(());
    }
    disk.sync_dir(parent_of(path)).map_err(ReplaceError::Unknown)
}

fn write_aside(disk: &dyn Disk, temporary: &Path, contents: &[u8]) -> io::Result<()> {
    if disk.exists(temporary)? {
        disk.remove(temporary)?;
    }
    let mut file = disk.create_new(temporary)?;
    file.append(contents)?;
    file.sync()
}
