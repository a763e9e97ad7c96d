//! Why a file is not at hand.

use std::path::{Path, PathBuf};

/// Why a file of the hub is not at hand.
#[derive(Debug, thiserror::Error)]
pub enum HubError {
    /// The hub has no such model, revision or file, or does not show it to this caller.
    #[error(
        "the hub answers {status} for {what}; check the name and its revision, and set HF_TOKEN for a private or gated model"
    )]
    Missing {
        /// The file and its model.
        what: String,
        /// The status of the answer.
        status: u16,
    },
    /// The hub cannot be asked, or its answer is of no use.
    #[error("{what} is not in the cache, and {cause}")]
    Unreached {
        /// The file and its model.
        what: String,
        /// What has happened.
        cause: String,
    },
    /// A file of the cache has changed, and cannot be downloaded again.
    #[error("{} is damaged; copy it again, or let the server download it ({cause})", path.display())]
    Damaged {
        /// The blob.
        path: PathBuf,
        /// Why the download has failed.
        cause: Box<HubError>,
    },
    /// The cache cannot be read or written.
    #[error("{}: {source}; HF_HOME names another folder for the hub's cache", path.display())]
    Cache {
        /// The file or folder.
        path: PathBuf,
        /// What the system says.
        source: std::io::Error,
    },
    /// A variable of the environment is wrong or missing.
    #[error("{0}")]
    Variable(String),
}

impl HubError {
    /// For `map_err`.
    pub(crate) fn at(path: &Path) -> impl Fn(std::io::Error) -> Self + '_ {
        move |source| Self::Cache { path: path.to_owned(), source }
    }
}
