//! The files that a check of a data directory has seen, and their problems.

use crate::command::format;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_storage::{Disk, LogEntry, LogInspection, LogPosition, ManifestStore};
use vicinal_types::{CollectionId, Error, GroupId, Result};

/// A file of a data directory.
#[derive(Clone, Debug)]
pub struct VerifiedFile {
    /// Where it is.
    pub path: PathBuf,
    /// What it is.
    pub kind: FileRole,
    /// The file's size, or `None` if it cannot be opened.
    pub bytes: Option<u64>,
    /// What is wrong with it.
    pub problem: Option<String>,
    /// A remark that is not a problem.
    pub note: Option<String>,
}

/// The role of a file in a data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileRole {
    /// The identity of the directory's owner.
    Identity,
    /// How fast the machine is.
    Machine,
    /// Writes that no segment holds yet.
    Log,
    /// The current durable state of a group.
    Manifest,
    /// The rows of a segment.
    Rows,
    /// An index over a segment.
    Index,
    /// Indexes over the scalar columns of a segment.
    ScalarIndexes,
    /// Deletions from a segment.
    Tombstones,
    /// Outcomes of recent requests.
    Requests,
    /// Deleted rows or notes of writes. Only undo and clones need them.
    Past,
    /// A file of a restore that the next start completes.
    Staged,
    /// An unreferenced file left by a crash. The next start removes it.
    Leftover,
}

impl FileRole {
    /// The role's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Identity => "identity",
            Self::Machine => "machine",
            Self::Past => "past",
            Self::Log => "log",
            Self::Manifest => "manifest",
            Self::Rows => "rows",
            Self::Index => "index",
            Self::ScalarIndexes => "scalars",
            Self::Tombstones => "tombstones",
            Self::Requests => "requests",
            Self::Staged => "staged",
            Self::Leftover => "leftover",
        }
    }
}

/// The error for a directory that cannot be read.
pub fn unlisted(directory: &Path, error: &std::io::Error) -> Error {
    Error::unavailable(format!("{} cannot be read: {error}", directory.display()))
}

/// Calls `command` for each command in the log after a position. Fails if some entries are neither
/// in the files nor in the log.
pub fn check_log_tail(
    log: &LogInspection,
    group: GroupId,
    applied: LogPosition,
    mut command: impl FnMut(&LogEntry) -> Result<(), String>,
) -> Result<(), String> {
    let purged = log.purged(group).index;
    if purged > applied.index {
        return Err(format!(
            "it holds writes up to entry {}, but the log of group {group} was purged up to entry {purged}: those between are lost",
            applied.index
        ));
    }
    for entry in log.entries_after(group, applied.index) {
        let entry = entry.map_err(|error| error.to_string())?;
        // Other entries are raft's own.
        if entry.kind == 0 && !entry.data.is_empty() {
            let index = entry.index;
            command(&entry)
                .map_err(|error| format!("log entry {index} of group {group}: {error}"))?;
        }
    }
    Ok(())
}

/// Whether a log entry is a command of a collection's shard.
pub(crate) fn check_command(entry: &LogEntry, collection: CollectionId) -> Result<(), String> {
    let (envelope, _) = format::decode(&entry.data).map_err(|error| error.to_string())?;
    let found = envelope.collection;
    if found == collection {
        Ok(())
    } else {
        Err(format!("it is of collection {found} instead of {collection}"))
    }
}

/// Files looked at so far.
pub struct Findings {
    /// The disk that holds them.
    pub disk: Arc<dyn Disk>,
    /// The files, in the order of their checks.
    pub files: Vec<VerifiedFile>,
}

impl Findings {
    /// Adds a file to the report.
    pub fn file(&mut self, path: PathBuf, kind: FileRole, problem: Option<String>) {
        let bytes = self.disk.open(&path).and_then(|file| file.bytes_len()).ok();
        self.files.push(VerifiedFile { path, kind, bytes, problem, note: None });
    }

    /// Adds a problem to a file's entry. The file may be missing.
    pub fn problem(&mut self, path: &Path, kind: FileRole, problem: String) {
        match self.files.iter_mut().find(|file| file.path == path) {
            Some(VerifiedFile { problem: Some(text), .. }) => {
                text.push_str("; ");
                text.push_str(&problem);
            }
            Some(file) => file.problem = Some(problem),
            None => self.file(path.to_owned(), kind, Some(problem)),
        }
    }

    /// Whether a directory exists.
    pub fn exists(&self, dir: &Path) -> Result<bool> {
        self.disk.exists(dir).map_err(|error| unlisted(dir, &error))
    }

    /// The names in a directory; none if it is missing.
    pub fn names(&self, dir: &Path) -> Result<Vec<String>> {
        if !self.exists(dir)? {
            return Ok(Vec::new());
        }
        self.disk.list(dir).map_err(|error| unlisted(dir, &error))
    }

    /// Adds a directory's manifests to the report. Returns the newest with its body, if it is
    /// intact.
    pub fn manifests(&mut self, dir: &Path) -> Result<Option<(PathBuf, Vec<u8>)>> {
        if self.names(dir)?.is_empty() {
            return Ok(None);
        }
        let mut newest = None;
        for manifest in ManifestStore::inspect(Arc::clone(&self.disk), dir)? {
            let problem = manifest.body.as_ref().err().map(ToString::to_string);
            self.file(manifest.path.clone(), FileRole::Manifest, problem);
            newest = Some(manifest);
        }
        Ok(newest.and_then(|manifest| Some((manifest.path, manifest.body.ok()?))))
    }

    /// Whether a directory has a manifest.
    pub fn has_manifest(&self, dir: &Path) -> Result<bool> {
        let names = self.names(dir)?;
        Ok(names.iter().any(|name| name.starts_with("MANIFEST-") && !name.ends_with(".tmp")))
    }

    /// Reports the files of unknown directories below `dir` as leftovers.
    pub fn strays(&mut self, dir: &Path, is_known: impl Fn(&str) -> bool) -> Result<()> {
        for name in self.names(dir)? {
            if !is_known(&name) {
                for file in self.names(&dir.join(&name))? {
                    self.file(dir.join(&name).join(file), FileRole::Leftover, None);
                }
            }
        }
        Ok(())
    }
}
