//! The patterns that hold where a walk stands.
//!
//! The walker of `ignore` does not tell what it has passed over, so only its patterns are used.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use ignore::gitignore::{Gitignore, GitignoreBuilder};

use super::{ListError, Rules};

/// Patterns that name both of these in a folder name all that is in it.
const ANY_NAMES: [&str; 2] = ["any name", "any name.md"];

pub(super) struct Ignores {
    /// Where the walk begins.
    top: PathBuf,
    excluded: Gitignore,
    obeys_gitignore: bool,
    /// Those of each folder that the walk is in, the outermost first.
    levels: Vec<Gitignore>,
}

impl Ignores {
    /// For a walk from a folder on. If that lies in a repository, the patterns above it hold too.
    pub(super) fn new(folder: &Path, rules: Rules<'_>) -> Result<Self, ListError> {
        let malformed = |error| ListError(format!("a pattern to exclude is malformed: {error}"));
        let mut excluded = GitignoreBuilder::new(folder);
        for pattern in rules.excluded {
            excluded.add_line(None, pattern).map_err(malformed)?;
        }
        let excluded = excluded.build().map_err(malformed)?;
        let mut all = Self {
            top: folder.to_owned(),
            excluded,
            obeys_gitignore: rules.obeys_gitignore,
            levels: Vec::new(),
        };
        let folders = Vec::from_iter(folder.ancestors());
        let top = folders.iter().position(|folder| folder.join(".git").exists()).unwrap_or(0);
        folders[1..=top].iter().rev().try_for_each(|above| all.enter(above))?;
        Ok(all)
    }

    pub(super) fn enter(&mut self, folder: &Path) -> Result<(), ListError> {
        let file = folder.join(".gitignore");
        let bytes = match self.obeys_gitignore.then(|| std::fs::read(&file)) {
            Some(Ok(bytes)) => bytes,
            Some(Err(error)) if error.kind() != ErrorKind::NotFound => {
                return Err(ListError::at(&file, error));
            }
            Some(Err(_)) | None => Vec::new(),
        };
        let mut patterns = GitignoreBuilder::new(folder);
        for line in String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').lines() {
            // For Git too, a malformed pattern names nothing.
            _ = patterns.add_line(None, line);
        }
        let level = patterns.build().map_err(|error| ListError::at(&file, error))?;
        // Whoever imports a folder that is wholly kept out of Git wants its files.
        let names =
            |name| level.matched_path_or_any_parents(self.top.join(name), false).is_ignore();
        let is_void = self.top.starts_with(folder) && ANY_NAMES.into_iter().all(names);
        self.levels.push(if is_void { Gitignore::empty() } else { level });
        Ok(())
    }

    pub(super) fn leave(&mut self) {
        self.levels.pop();
    }

    pub(super) fn exclude(&self, path: &Path, is_folder: bool) -> bool {
        self.excluded.matched(path, is_folder).is_ignore()
    }

    pub(super) fn ignore(&self, path: &Path, is_folder: bool) -> bool {
        let mut verdicts = self.levels.iter().rev().map(|level| level.matched(path, is_folder));
        verdicts.find(|verdict| !verdict.is_none()).is_some_and(|verdict| verdict.is_ignore())
    }
}
