//! The file of `--out`. It keeps its old key until the new one is there.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// A file that only its owner can read, ready to take the place of `path`.
pub(super) struct KeyFile {
    file: NamedTempFile,
    path: PathBuf,
}

impl KeyFile {
    /// Call this before the key is made, so that a wrong path costs no key.
    pub(super) fn prepare(path: &Path) -> Result<Self, Failure> {
        let prepare = || {
            let old = path.metadata().ok();
            if path == Path::new("-") || old.as_ref().is_some_and(|old| !old.is_file()) {
                return Err(io::Error::other("it is no file; without --out the key is printed"));
            }
            // A link stays a link.
            let path =
                if old.is_some() { path.canonicalize()? } else { std::path::absolute(path)? };
            let folder = path.parent().unwrap_or(&path);
            let file = tempfile::Builder::new().prefix(".vicinal-key-").tempfile_in(folder)?;
            // Root often does this for a service.
            fchown(file.as_file(), old.map(|old| old.uid()), None)?;
            Ok(Self { file, path })
        };
        prepare().map_err(|error: io::Error| Failure::file(path, error))
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Writes the key. If that fails it prints the key, which nobody could show again.
    pub(super) fn write(self, secret: &str) -> Result<(), Failure> {
        let (path, mut file) = (self.path, self.file);
        let write = || {
            writeln!(file, "{secret}")?;
            file.as_file().sync_all()?;
            file.persist(&path)?;
            File::open(path.parent().unwrap_or(&path))?.sync_all()
        };
        let Err(error) = write() else { return Ok(()) };
        output::line(secret)?;
        Err(Failure::file(&path, format!("{error}; the new key was printed instead, so save it")))
    }
}
