//! One model's folder in the cache.
//!
//! | path | holds |
//! |---|---|
//! | `blobs/HASH` | a file's bytes; `HASH.incomplete` while they arrive |
//! | `snapshots/COMMIT/FILE` | a link to them |
//! | `.no_exist/COMMIT/FILE` | nothing, and says that the commit has no such file |
//! | `refs/REVISION` | a commit; other programs move it when they find a later one |
//! | `refs/vicinal/REVISION` | the commit that a server took first |

#![expect(clippy::disallowed_methods, reason = "the cache is no data directory")]

use crate::error::HubError;
use ring::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY, SHA256};
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, ErrorKind};
use std::path::{Path, PathBuf};

/// The folder of a model.
pub(crate) struct Cache {
    folder: PathBuf,
    locks: PathBuf,
}

impl Cache {
    pub(crate) fn new(root: &Path, repository: &str) -> Self {
        let name = folder_name(repository);
        Self { folder: root.join(&name), locks: root.join(".locks").join(name) }
    }

    /// Fails if the model's folder may exist, and cannot be read.
    pub(crate) fn check_readable(&self) -> Result<(), HubError> {
        self.folder.join("refs").try_exists().map(drop).map_err(HubError::at(&self.folder))
    }

    pub(crate) fn commit_of(&self, reference: &str) -> Option<String> {
        let text = fs::read_to_string(self.folder.join("refs").join(reference)).ok()?;
        Some(text.trim().to_owned()).filter(|commit| is_commit(commit))
    }

    /// Writes a reference unless it exists.
    pub(crate) fn name_commit(&self, reference: &str, commit: &str) -> Result<(), HubError> {
        if self.commit_of(reference).is_some() {
            return Ok(());
        }
        let path = self.folder.join("refs").join(reference);
        make_parent(&path)?;
        fs::write(&path, commit).map_err(HubError::at(&path))
    }

    pub(crate) fn file(&self, commit: &str, name: &str) -> PathBuf {
        self.folder.join("snapshots").join(commit).join(name)
    }

    pub(crate) fn lacks(&self, commit: &str, name: &str) -> bool {
        self.folder.join(".no_exist").join(commit).join(name).exists()
    }

    pub(crate) fn note_lack(&self, commit: &str, name: &str) -> Result<(), HubError> {
        let path = self.folder.join(".no_exist").join(commit).join(name);
        make_parent(&path)?;
        fs::write(&path, "").map_err(HubError::at(&path))
    }

    pub(crate) fn blob(&self, hash: &str) -> PathBuf {
        self.folder.join("blobs").join(hash)
    }

    /// The file that programs lock while they write a blob.
    pub(crate) fn lock_file(&self, hash: &str) -> Result<File, HubError> {
        let path = self.locks.join(format!("{hash}.lock"));
        make_parent(&path)?;
        File::options().append(true).create(true).open(&path).map_err(HubError::at(&path))
    }

    pub(crate) fn link(&self, commit: &str, name: &str, hash: &str) -> Result<(), HubError> {
        let path = self.file(commit, name);
        make_parent(&path)?;
        let target = format!("{}../blobs/{hash}", "../".repeat(name.split('/').count()));
        match std::os::unix::fs::symlink(target, &path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists && path.exists() => Ok(()),
            linked => linked.map_err(HubError::at(&path)),
        }
    }
}

/// The blob that a file of a snapshot leads to, if its bytes no longer have the hash that names it. A
/// file that is no link cannot be checked.
pub(crate) fn damaged_blob(file: &Path) -> Result<Option<PathBuf>, HubError> {
    let blob = file.canonicalize().map_err(HubError::at(file))?;
    let Some(hash) = blob.file_name().and_then(|name| name.to_str()).filter(|name| is_hash(name))
    else {
        return Ok(None);
    };
    Ok((!has_hash(&blob, hash)?).then_some(blob))
}

/// Whether a text is SHA-256, as for a large file, or Git's hash, as for a small one.
pub(crate) fn is_hash(text: &str) -> bool {
    [40, 64].contains(&text.len()) && text.bytes().all(|letter| letter.is_ascii_hexdigit())
}

pub(crate) fn has_hash(path: &Path, wanted: &str) -> Result<bool, HubError> {
    let found = hash_of(path, wanted).map_err(HubError::at(path))?;
    Ok(found.eq_ignore_ascii_case(wanted))
}

/// A file's hash, of the same kind as another.
fn hash_of(path: &Path, like: &str) -> io::Result<String> {
    let file = File::open(path)?;
    let is_of_git = like.len() == 40;
    let mut hash = Context::new(if is_of_git { &SHA1_FOR_LEGACY_USE_ONLY } else { &SHA256 });
    if is_of_git {
        hash.update(format!("blob {}\0", file.metadata()?.len()).as_bytes());
    }
    let mut file = BufReader::with_capacity(1 << 20, file);
    while let piece @ [_, ..] = file.fill_buf()? {
        let length = piece.len();
        hash.update(piece);
        file.consume(length);
    }
    Ok(hash.finish().as_ref().iter().map(|byte| format!("{byte:02x}")).collect())
}

pub(crate) fn folder_name(repository: &str) -> String {
    format!("models--{}", repository.replace('/', "--"))
}

pub(crate) fn is_commit(revision: &str) -> bool {
    revision.len() == 40 && revision.bytes().all(|letter| letter.is_ascii_hexdigit())
}

pub(crate) fn make_parent(path: &Path) -> Result<(), HubError> {
    let folder = path.parent().expect("it lies in the cache");
    fs::create_dir_all(folder).map_err(HubError::at(folder))
}
