//! Where an export goes. A file gets its name only when it is complete.

use std::fs::{File, Permissions};
use std::io::{self, IsTerminal as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;
use vicinal_terminal::failure::Failure;

/// How to treat a file that exists.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Existing {
    Refuse,
    Replace,
}

/// An open output. Dropping it removes an unfinished file.
pub(super) enum Destination {
    /// Standard output, a pipe or a device.
    Stream(File),
    /// A file beside `path`, which is renamed at the end.
    Temporary { file: NamedTempFile, path: PathBuf, existing: Existing },
}

impl Destination {
    pub(super) fn open(path: &Path, existing: Existing) -> Result<Self, Failure> {
        Self::try_open(path, existing).map_err(|error| Failure::file(path, error))
    }

    fn try_open(path: &Path, existing: Existing) -> io::Result<Self> {
        if path == Path::new("-") {
            return Ok(Self::Stream(io::stdout().as_fd().try_clone_to_owned()?.into()));
        }
        let (path, permissions) = match path.metadata() {
            Ok(found) if !found.is_file() => {
                return File::options().write(true).open(path).map(Self::Stream);
            }
            Ok(_) if existing == Existing::Refuse => {
                return Err(io::Error::other("exists; choose another name, or give --overwrite"));
            }
            // A link stays a link, and a private file stays private.
            Ok(found) => (path.canonicalize()?, found.permissions()),
            Err(_) => (std::path::absolute(path)?, Permissions::from_mode(0o666)),
        };
        let folder = folder_of(&path);
        if !folder.is_dir() {
            return Err(io::Error::other("its folder does not exist; create it first"));
        }
        let file = tempfile::Builder::new()
            .prefix(".vicinal-export-")
            .permissions(permissions)
            .tempfile_in(folder)?;
        Ok(Self::Temporary { file, path, existing })
    }

    pub(super) fn is_temporary(&self) -> bool {
        matches!(self, Self::Temporary { .. })
    }

    pub(super) fn is_terminal(&self) -> bool {
        matches!(self, Self::Stream(file) if file.is_terminal())
    }

    pub(super) fn file(&mut self) -> &mut File {
        match self {
            Self::Stream(file) => file,
            Self::Temporary { file, .. } => file.as_file_mut(),
        }
    }

    /// Makes the file durable under its name.
    pub(super) fn finish(self) -> Result<(), Failure> {
        let Self::Temporary { file, path, existing } = self else { return Ok(()) };
        let persist = || {
            file.as_file().sync_all()?;
            match existing {
                Existing::Refuse => file.persist_noclobber(&path)?,
                Existing::Replace => file.persist(&path)?,
            };
            File::open(folder_of(&path))?.sync_all()
        };
        persist().map_err(|error| Failure::file(&path, error))
    }
}

fn folder_of(absolute: &Path) -> &Path {
    absolute.parent().unwrap_or(absolute)
}
