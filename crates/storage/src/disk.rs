//! The file system abstraction [`Disk`], with real implementations (mapped or not) and a simulated
//! one.
//!
//! Callers may rely on the following after a crash:
//! * bytes of a file are durable once [`DiskFile::sync`] returned;
//! * names (creation, rename, removal) are durable once [`Disk::sync_dir`] of
//!   their directory returned;
//! * everything else may be lost, cut, torn or flipped, in any combination; only
//!   a rename is atomic.

mod conformance;
mod file;
mod limited;
#[expect(unsafe_code, reason = "memory maps; the module gives the reasons")]
mod mmap;
pub(crate) mod planted;
mod probe;
mod replace;
mod sim;
mod spare;
mod whole;

pub use conformance::check_disk;
pub use file::FileDisk;
pub use limited::{DiskLimits, LimitedDisk, taken_bytes};
pub use mmap::{advise_scattered, page_out, part_on_disk, resident_pages};
pub use probe::{ProbeError, startup_probe};
pub use replace::{ReplaceError, replace_file};
pub(crate) use replace::{TEMPORARY_SUFFIX, temporary_path};
pub use sim::{DiskCall, DiskImage, Failure, SimDisk, Survivors};
pub use spare::SpareDisk;
pub(crate) use vicinal_os::fetch;
pub use vicinal_os::pages_read_by_thread;
pub use whole::WholeFileDisk;

use bytes::Bytes;
use std::any::Any;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use thiserror::Error;
use vicinal_types::{Error, ErrorKind};

/// The minimal file system interface that this crate's formats need.
///
/// Every implementation passes [`check_disk`].
pub trait Disk: Send + Sync + fmt::Debug {
    /// Creates an empty file; fails with `AlreadyExists` if the name is taken.
    /// The name is durable after [`Disk::sync_dir`] of its directory.
    fn create_new(&self, path: &Path) -> io::Result<Box<dyn DiskFile>>;

    /// Creates a file that occupies `bytes` of disk space. Its contents are unspecified.
    fn create_allocated(&self, path: &Path, bytes: u64) -> io::Result<()> {
        let mut file = self.create_new(path)?;
        let block = [0; 64 * 1024];
        let mut left = usize::try_from(bytes).map_err(io::Error::other)?;
        while left > 0 {
            let part = left.min(block.len());
            file.append(&block[..part])?;
            left -= part;
        }
        Ok(())
    }

    /// Reserves space for when the disk is full, if this disk supports that. Call it periodically
    /// while space is available.
    fn keep_room(&self) -> io::Result<()> {
        Ok(())
    }

    /// Opens an existing file for reading and appending; fails with `NotFound`.
    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>>;

    /// Returns the whole file, read-only and page-aligned, either mapped or read. The caller must
    /// not change or truncate the file while the bytes live.
    fn map(&self, path: &Path) -> io::Result<Bytes>;

    /// Memory held by the live results of [`Disk::map`]. Zero for real maps, whose pages the system
    /// can reclaim.
    fn held_bytes(&self) -> u64 {
        0
    }

    /// Whether files given by [`Disk::map`] take memory.
    fn holds_files(&self) -> bool {
        false
    }

    /// Renames a file atomically, replacing any file with the new name.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Gives a file that no longer changes a second name, which must be new. Its bytes last until
    /// both names are removed. The name is durable once its directory is synced.
    fn link(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file; open handles and maps of it stay usable.
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// The names in a directory, sorted; `NotFound` if there is no directory.
    fn list(&self, dir: &Path) -> io::Result<Vec<String>>;

    /// Creates a directory and its missing parents, readable by the owner only
    /// and durable on return.
    fn create_dir_all(&self, dir: &Path) -> io::Result<()>;

    /// Removes a directory with everything in it. After a crash any part of it
    /// may be back unless [`Disk::sync_dir`] of its parent returned.
    fn remove_dir_all(&self, dir: &Path) -> io::Result<()>;

    /// Makes every creation, rename and removal in the directory durable.
    fn sync_dir(&self, dir: &Path) -> io::Result<()>;

    /// Whether a file or directory has that name.
    fn exists(&self, path: &Path) -> io::Result<bool>;

    /// Bytes that can still be written below the directory.
    fn available_bytes(&self, dir: &Path) -> io::Result<u64>;

    /// What a limit on the disk's use leaves at this moment, if there is one. It does no IO.
    fn left_of_limit(&self) -> Option<u64> {
        None
    }

    /// Locks the directory until the lock is dropped or the process ends. The file `LOCK` contains
    /// the holder's process id.
    ///
    /// # Errors
    /// [`LockError::Held`] naming the holder, if the directory is already locked.
    fn lock(&self, dir: &Path) -> Result<DirLock, LockError>;

    /// The bug that a test planted, if any.
    fn bug(&self) -> Option<crate::Bug> {
        None
    }
}

/// An open file of a [`Disk`].
///
/// After a failed [`append`](DiskFile::append) or [`sync`](DiskFile::sync), everything written
/// since the last successful sync is in an unknown state. Syncing again proves nothing, because the
/// kernel may have dropped the pages.
pub trait DiskFile: Send + fmt::Debug {
    /// Writes all bytes at the end of the file.
    fn append(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Makes all bytes and the length durable.
    fn sync(&mut self) -> io::Result<()>;

    /// Rewrites the current bytes from the offset to the end. After a failed sync the kernel treats
    /// unsaved pages as clean, and a restarted process can still read them. This call, followed by
    /// a sync, makes them durable.
    fn rewrite(&mut self, from: u64) -> io::Result<()>;

    /// Fills the buffer from the offset; `UnexpectedEof` if the file is shorter.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()>;

    /// Bytes in the file now.
    fn bytes_len(&self) -> io::Result<u64>;

    /// Truncates the file. This is durable after [`sync`](DiskFile::sync).
    fn truncate(&mut self, bytes: u64) -> io::Result<()>;
}

/// A lock on a directory, released on drop.
pub struct DirLock {
    _guard: Box<dyn Any + Send + Sync>,
}

impl DirLock {
    fn new(guard: impl Any + Send + Sync) -> Self {
        Self { _guard: Box::new(guard) }
    }
}

impl fmt::Debug for DirLock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DirLock")
    }
}

/// The name of the lock file in a data directory.
pub const LOCK_FILE: &str = "LOCK";

/// Why a directory could not be locked.
#[derive(Debug, Error)]
pub enum LockError {
    /// The directory is already locked.
    #[error(
        "directory {} is in use by {}: stop it, or choose another directory",
        dir.display(),
        holder(*pid)
    )]
    Held {
        /// The directory asked for.
        dir: PathBuf,
        /// The holder's process id, if its lock file says it.
        pid: Option<u32>,
    },
    /// The lock file could not be opened or written.
    #[error("cannot lock directory {}: {source}", dir.display())]
    Io {
        /// The directory asked for.
        dir: PathBuf,
        /// The system's error.
        source: io::Error,
    },
}

fn holder(pid: Option<u32>) -> String {
    pid.map_or_else(|| "another process".to_owned(), |pid| format!("process {pid}"))
}

impl From<LockError> for Error {
    fn from(error: LockError) -> Self {
        Self::new(ErrorKind::Unavailable, error.to_string())
    }
}

/// The error kind that the upper crates see for a failed disk call.
pub(crate) fn kind_of(error: &io::Error) -> ErrorKind {
    if is_full(error) { ErrorKind::Exhausted } else { ErrorKind::Unavailable }
}

pub(crate) fn is_full(error: &io::Error) -> bool {
    let full = [io::ErrorKind::StorageFull, io::ErrorKind::QuotaExceeded];
    full.contains(&error.kind())
}

/// The directory that contains a file.
pub(crate) fn parent_of(path: &Path) -> &Path {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    }
}

/// The whole contents of a file.
///
/// # Errors
/// Any error from the disk.
pub fn read_file(disk: &dyn Disk, path: &Path) -> io::Result<Vec<u8>> {
    let file = disk.open(path)?;
    let len = usize::try_from(file.bytes_len()?).map_err(io::Error::other)?;
    let mut bytes = vec![0; len];
    file.read_at(0, &mut bytes)?;
    Ok(bytes)
}
