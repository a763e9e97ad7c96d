//! The files of a model at one commit.

use crate::cache::{Cache, damaged_blob, folder_name, is_commit};
use crate::error::HubError;
use crate::remote::{Place, Remote};
use crate::transfer::Transfer;
use crate::variables::Variables;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::OnceLock;

/// The hub, and its cache on this machine.
pub struct Hub {
    variables: Variables,
    /// It is made at the first request, since a small system may have no authorities for TLS.
    remote: OnceLock<Remote>,
}

/// A model at one commit.
pub struct Snapshot<'a> {
    hub: &'a Hub,
    cache: Cache,
    repository: String,
    revision: String,
    commit: String,
}

impl Hub {
    /// Reads the hub's variables from the environment. It calls nobody.
    ///
    /// # Errors
    /// If none of them says where the cache is.
    pub fn of_environment() -> Result<Self, HubError> {
        let variables = Variables::read(&|name| std::env::var(name).ok())?;
        Ok(Self { variables, remote: OnceLock::new() })
    }

    /// Finds the commit of a revision: the [pinned](Snapshot::pin) one, or else the hub's. `needed` is a
    /// file that the model must have.
    ///
    /// # Errors
    /// If the hub lacks that file, or if neither it nor the cache knows the revision.
    pub async fn snapshot(
        &self,
        repository: &str,
        revision: &str,
        needed: &str,
    ) -> Result<Snapshot<'_>, HubError> {
        assert!(is_repository(repository) && is_plain_path(revision), "the caller checks them");
        let cache = Cache::new(&self.variables.cache, repository);
        cache.check_readable()?;
        let place = Place { repository, revision, name: needed };
        let named = is_commit(revision).then(|| revision.to_lowercase());
        let commit = match named.or_else(|| cache.commit_of(&pin_of(revision))) {
            Some(commit) => commit,
            None => match async { self.remote(place)?.head(place).await }.await {
                Ok(head) => head.commit,
                Err(error @ HubError::Unreached { .. }) => {
                    cache.commit_of(revision).ok_or(error)?
                }
                Err(error) => return Err(error),
            },
        };
        let repository = repository.to_owned();
        Ok(Snapshot { hub: self, cache, repository, revision: revision.to_owned(), commit })
    }

    fn remote(&self, place: Place<'_>) -> Result<&Remote, HubError> {
        if self.variables.is_offline {
            return Err(place.unreached("HF_HUB_OFFLINE forbids a download".to_owned()));
        }
        if let Some(remote) = self.remote.get() {
            return Ok(remote);
        }
        let remote = Remote::new(&self.variables)?;
        Ok(self.remote.get_or_init(|| remote))
    }
}

impl Snapshot<'_> {
    /// The commit's 40 digits.
    pub fn commit(&self) -> &str {
        &self.commit
    }

    /// The path of a file, which is downloaded if need be. None if the model has no such file. Under
    /// `HF_HUB_OFFLINE`, it has only those of the cache.
    ///
    /// # Errors
    /// If the file is not at hand, though the model may have it.
    pub async fn file(&self, name: &str) -> Result<Option<PathBuf>, HubError> {
        assert!(is_plain_path(name), "the caller checks it");
        let path = self.cache.file(&self.commit, name);
        if path.is_file() {
            if let Some(blob) = damaged_blob(&path)? {
                tracing::warn!("{} is damaged, and must be downloaded again", blob.display());
                let damaged = |cause| HubError::Damaged { path: blob, cause: Box::new(cause) };
                self.download(name).await.map_err(damaged)?;
            }
            return Ok(Some(path));
        } else if self.cache.lacks(&self.commit, name) || self.hub.variables.is_offline {
            return Ok(None);
        }
        match self.download(name).await {
            Err(HubError::Missing { status: 404, .. }) => {
                unless_read_only(self.cache.note_lack(&self.commit, name)).map(|()| None)
            }
            downloaded => downloaded.map(|()| Some(path)),
        }
    }

    async fn download(&self, name: &str) -> Result<(), HubError> {
        let place = Place { repository: &self.repository, revision: &self.commit, name };
        let remote = self.hub.remote(place)?;
        let head = remote.head(place).await?;
        let transferred = Transfer { remote, place, head: &head }.run(&self.cache).await;
        // The hub has the file, so this refusal must not be noted as its lack.
        if let Err(HubError::Missing { status, .. }) = transferred {
            return Err(place.unreached(format!("its download gets {status}")));
        }
        transferred?;
        self.cache.link(&self.commit, name, &head.hash)
    }

    /// Another model that this one names, if the hub has it with the file `needed`.
    ///
    /// # Errors
    /// If that is not known.
    pub async fn relative(&self, repository: &str, needed: &str) -> Result<Option<Self>, HubError> {
        let mark = folder_name(repository);
        if self.cache.lacks(&self.commit, &mark) {
            return Ok(None);
        }
        match self.hub.snapshot(repository, "main", needed).await {
            Err(HubError::Missing { .. }) => {
                unless_read_only(self.cache.note_lack(&self.commit, &mark)).map(|()| None)
            }
            found => found.map(Some),
        }
    }

    /// Makes the revision stand for this commit from now on, whatever the hub gets later.
    ///
    /// # Errors
    /// If the cache cannot be written. One that is only for reading does not change, and needs no pin.
    pub fn pin(&self) -> Result<(), HubError> {
        if is_commit(&self.revision) {
            return Ok(());
        }
        unless_read_only(self.cache.name_commit(&pin_of(&self.revision), &self.commit))?;
        unless_read_only(self.cache.name_commit(&self.revision, &self.commit))
    }
}

/// Whether a name has the form `OWNER/MODEL`.
pub fn is_repository(name: &str) -> bool {
    let is_part = |part: &str| {
        part.starts_with(|first: char| first.is_ascii_alphanumeric() || first == '_')
            && part.bytes().all(|it| it.is_ascii_alphanumeric() || b"_.-".contains(&it))
    };
    name.split_once('/').is_some_and(|(owner, model)| is_part(owner) && is_part(model))
}

/// Whether a path stays within the folder that it is joined to.
pub fn is_plain_path(path: &str) -> bool {
    path.split('/').all(|part| !["", ".", ".."].contains(&part))
}

fn pin_of(revision: &str) -> String {
    format!("vicinal/{revision}")
}

fn unless_read_only(written: Result<(), HubError>) -> Result<(), HubError> {
    let kinds = [ErrorKind::PermissionDenied, ErrorKind::ReadOnlyFilesystem];
    match written {
        Err(HubError::Cache { source, .. }) if kinds.contains(&source.kind()) => Ok(()),
        written => written,
    }
}
