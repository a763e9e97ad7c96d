//! Manifests: one document per Raft group, replaced as a whole.
//!
//! Every commit creates a file `MANIFEST-<sequence>`. It is written under a temporary name, synced
//! and renamed, and then its directory is synced. The last two are kept, and opening uses the
//! newest. If that one is damaged, opening fails even if an older one exists. A manifest is renamed
//! only after its sync, so a crash cannot leave a bad one under a final name. Other state may
//! already depend on it: the log may be purged, and files named by the older one removed. Falling
//! back silently would lose acknowledged rows. Leftovers of crashes have temporary names and are
//! removed.

mod format;

use crate::disk::{Disk, ReplaceError, TEMPORARY_SUFFIX, kind_of, read_file, replace_file};
use format::Seen;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use thiserror::Error;
use vicinal_types::{Error, ErrorKind};

/// Manifests that are kept: the current one, and its predecessor for investigating accidents.
const KEPT: usize = 2;

/// Why a manifest could not be read or replaced.
#[derive(Debug, Error)]
pub enum ManifestError {
    /// A disk call failed. The manifest in force is still the old one.
    #[error("cannot {action} {}: {source}", path.display())]
    Io {
        /// The failed action: create, list, read, replace or remove.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// The newest manifest is damaged.
    #[error(
        "manifest {} is damaged: {reason}; if no other node has this group, \
         restore it from a copy or a snapshot",
        path.display()
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// A description of the damage.
        reason: String,
    },
    /// The newest manifest is of another format version.
    #[error(
        "manifest {} has format version {found}, this program reads version {supported}: \
         start the program that wrote it",
        path.display()
    )]
    UnknownVersion {
        /// The file.
        path: PathBuf,
        /// The version in the file.
        found: u32,
        /// The version of this program.
        supported: u32,
    },
    /// The new body exceeds the limit.
    #[error("a manifest of {bytes} bytes is too large, the limit is {bytes_max}")]
    TooLarge {
        /// Bytes of the body.
        bytes: usize,
        /// The limit.
        bytes_max: usize,
    },
    /// An earlier commit failed half-way: old or new may be in force.
    #[error(
        "manifests in {} stopped after a failure ({reason}): \
         restart the server to read what is on disk",
        dir.display()
    )]
    Poisoned {
        /// The directory.
        dir: PathBuf,
        /// The first failure.
        reason: String,
    },
}

impl ManifestError {
    fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::Io { action, path: path.to_owned(), source }
    }

    /// The error's kind, which tells the caller what to do next.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Io { source, .. } => kind_of(source),
            Self::Damaged { .. } => ErrorKind::Corrupt,
            Self::UnknownVersion { .. } => ErrorKind::Invalid,
            Self::TooLarge { .. } => ErrorKind::Exhausted,
            Self::Poisoned { .. } => ErrorKind::Unavailable,
        }
    }
}

impl From<ManifestError> for Error {
    fn from(error: ManifestError) -> Self {
        Self::new(error.kind(), error.to_string())
    }
}

/// A manifest file as [`ManifestStore::inspect`] found it.
#[derive(Debug)]
pub struct InspectedManifest {
    /// The file.
    pub path: PathBuf,
    /// Its body, or what is wrong with it.
    pub body: Result<Vec<u8>, ManifestError>,
}

/// The manifests of one group. One owner; calls block.
#[derive(Debug)]
pub struct ManifestStore {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    /// Sequences of the manifests on disk, ascending; the last is in force.
    sequences: Vec<u64>,
    poisoned: Option<String>,
}

impl ManifestStore {
    /// Opens the manifests in a directory, creating it if it is missing. Returns the current body,
    /// or `None` if nothing was ever committed.
    ///
    /// # Errors
    /// [`ManifestError::Damaged`] if the newest manifest is damaged.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path) -> Result<(Self, Option<Vec<u8>>), ManifestError> {
        disk.create_dir_all(dir).map_err(ManifestError::io("create", dir))?;
        let names = disk.list(dir).map_err(ManifestError::io("list", dir))?;
        for name in &names {
            let is_leftover = name
                .strip_suffix(TEMPORARY_SUFFIX)
                .is_some_and(|name| format::parse_file_name(name).is_some());
            if is_leftover {
                let path = dir.join(name);
                disk.remove(&path).map_err(ManifestError::io("remove", &path))?;
            }
        }
        let mut sequences: Vec<u64> =
            names.iter().filter_map(|n| format::parse_file_name(n)).collect();
        sequences.sort_unstable();
        let mut store = Self { disk, dir: dir.to_owned(), sequences, poisoned: None };
        let Some(&newest) = store.sequences.last() else {
            return Ok((store, None));
        };
        let body = store.read(newest)?;
        // After a killed process the name may be only in the page cache. Make it durable before
        // anything relies on it.
        store.disk.sync_dir(dir).map_err(ManifestError::io("sync", dir))?;
        store.remove_old()?;
        Ok((store, Some(body)))
    }

    /// Reads all manifests in a directory, oldest first, and changes nothing.
    ///
    /// # Errors
    /// [`ManifestError::Io`] if the directory cannot be listed.
    pub fn inspect(
        disk: Arc<dyn Disk>,
        dir: &Path,
    ) -> Result<Vec<InspectedManifest>, ManifestError> {
        let names = disk.list(dir).map_err(ManifestError::io("list", dir))?;
        let mut sequences: Vec<u64> =
            names.iter().filter_map(|n| format::parse_file_name(n)).collect();
        sequences.sort_unstable();
        let store = Self { disk, dir: dir.to_owned(), sequences, poisoned: None };
        let inspected = |sequence: &u64| InspectedManifest {
            path: store.path(*sequence),
            body: store.read(*sequence),
        };
        Ok(store.sequences.iter().map(inspected).collect())
    }

    /// Commits a new body and returns its sequence. A crash during the call leaves either the old
    /// or the new body. After it returns, the new one is durable.
    ///
    /// # Errors
    /// [`ManifestError::Io`] if the disk fails before the rename. The old manifest then stays, and
    /// the commit can be retried. If the rename step fails, it is unknown which one is current, and
    /// every later commit returns [`ManifestError::Poisoned`].
    pub fn commit(&mut self, body: &[u8]) -> Result<u64, ManifestError> {
        if let Some(reason) = self.poisoned.clone() {
            let dir = self.dir.clone();
            return Err(ManifestError::Poisoned { dir, reason });
        }
        if body.len() > format::BODY_BYTES_MAX {
            return Err(ManifestError::TooLarge {
                bytes: body.len(),
                bytes_max: format::BODY_BYTES_MAX,
            });
        }
        let sequence = self.sequence() + 1;
        let path = self.path(sequence);
        let replaced = replace_file(&*self.disk, &path, &format::encode(sequence, body));
        replaced.map_err(|error| {
            let is_unknown = matches!(error, ReplaceError::Unknown(_));
            let error = ManifestError::io("replace", &path)(error.into_source());
            if is_unknown {
                self.poisoned = Some(error.to_string());
            }
            error
        })?;
        self.sequences.push(sequence);
        self.remove_old().inspect_err(|error| {
            // The new one is in force; do not let the caller think otherwise.
            self.poisoned = Some(error.to_string());
        })?;
        Ok(sequence)
    }

    /// Reads the kept manifests again, and returns the bytes of their bodies.
    ///
    /// # Errors
    /// `Corrupt` for the first that is damaged or cannot be read. Two commits replace it.
    pub fn reread(&self) -> Result<u64, Error> {
        let bytes = self.sequences.iter().map(|sequence| match self.read(*sequence) {
            Ok(body) => Ok(crate::fields::to_u64(body.len())),
            Err(ManifestError::Damaged { path, reason }) => {
                Err(Error::corrupt(format!("manifest {} is damaged: {reason}", path.display())))
            }
            Err(error) => Err(Error::corrupt(error.to_string())),
        });
        bytes.sum()
    }

    /// Refuses all later commits, because another store takes over the directory.
    pub fn close(&mut self, reason: &str) {
        self.poisoned.get_or_insert_with(|| reason.to_owned());
    }

    /// The failure that blocks all commits until a restart; `None` if there is none.
    #[must_use]
    pub fn failure(&self) -> Option<&str> {
        self.poisoned.as_deref()
    }

    /// The sequence in force; 0 before the first commit.
    #[must_use]
    pub fn sequence(&self) -> u64 {
        self.sequences.last().copied().unwrap_or(0)
    }

    fn path(&self, sequence: u64) -> PathBuf {
        self.dir.join(format::file_name(sequence))
    }

    fn read(&self, sequence: u64) -> Result<Vec<u8>, ManifestError> {
        let path = self.path(sequence);
        let bytes = read_file(&*self.disk, &path).map_err(ManifestError::io("read", &path))?;
        match format::decode(&bytes, sequence) {
            Seen::Body(body) => Ok(body.to_vec()),
            Seen::UnknownVersion { found } => {
                Err(ManifestError::UnknownVersion { path, found, supported: format::VERSION })
            }
            Seen::Bad(reason) => Err(ManifestError::Damaged { path, reason }),
        }
    }

    /// Removes all but the last two. This need not be durable: a file that reappears is older than
    /// the newest, and is removed again.
    fn remove_old(&mut self) -> Result<(), ManifestError> {
        while self.sequences.len() > KEPT {
            let path = self.path(self.sequences[0]);
            match self.disk.remove(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                removed => removed.map_err(ManifestError::io("remove", &path))?,
            }
            self.sequences.remove(0);
        }
        Ok(())
    }
}
