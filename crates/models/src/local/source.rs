//! Where the files of a model are.

use serde_json::Value;
use std::path::PathBuf;
use vicinal_hub::{Snapshot, is_plain_path, is_repository};

/// The setting `source`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Folder(PathBuf),
    Hub { repository: String, revision: String },
}

/// The files of one model.
pub(super) enum Files<'a> {
    Folder(PathBuf),
    Hub(Snapshot<'a>),
}

impl Source {
    /// A folder that exists goes before a name on the hub.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let folder = match text.strip_prefix("~/").zip(std::env::home_dir()) {
            Some((rest, home)) => home.join(rest),
            None => PathBuf::from(text),
        };
        if folder.is_dir() {
            let whole = folder.canonicalize().map_err(|error| format!("{text}: {error}"))?;
            return Ok(Self::Folder(whole));
        } else if folder.is_file() {
            return Err(format!("{text} is a file; name the folder that has tokenizer.json"));
        }
        let name = text.strip_prefix("https://huggingface.co/").unwrap_or(text);
        let name = name.trim_end_matches('/');
        let (repository, revision) = name.split_once('@').unwrap_or((name, "main"));
        if !is_repository(repository) || !is_plain_path(revision) {
            return Err(format!(
                "{text} is neither a folder that may be read, nor a name on the hub like Xenova/all-MiniLM-L6-v2"
            ));
        }
        Ok(Self::Hub { repository: repository.to_owned(), revision: revision.to_owned() })
    }
}

impl Files<'_> {
    /// None if the model has no such file.
    pub(super) async fn path(&self, name: &str) -> Result<Option<PathBuf>, String> {
        if !is_plain_path(name) {
            return Err(format!("{name} is no path within the model's folder"));
        }
        match self {
            Self::Folder(folder) => {
                let path = folder.join(name);
                let exists =
                    path.try_exists().map_err(|error| format!("{}: {error}", path.display()))?;
                Ok(exists.then_some(path))
            }
            Self::Hub(snapshot) => snapshot.file(name).await.map_err(|error| error.to_string()),
        }
    }

    /// A file of settings. A missing one is null.
    pub(super) async fn json(&self, name: &str) -> Result<Value, String> {
        let Some(path) = self.path(name).await? else { return Ok(Value::Null) };
        let bytes = std::fs::read(&path).map_err(|error| format!("{}: {error}", path.display()))?;
        let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
        serde_json::from_slice(bytes).map_err(|error| format!("{name} is no JSON: {error}"))
    }

    /// Keeps later starts at these files.
    pub(super) fn pin(&self) -> Result<(), String> {
        match self {
            Self::Folder(_) => Ok(()),
            Self::Hub(snapshot) => snapshot.pin().map_err(|error| error.to_string()),
        }
    }
}
