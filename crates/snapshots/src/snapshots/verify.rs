//! Reading a snapshot to check that it is intact.

use super::format::{FileHash, Manifest, ManifestFile};
use super::job::Job;
use super::list::manifest;
use super::transfer::{Target, damage, fetch, for_each, put};
use super::{Snapshots, Work, id_in};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use vicinal_store::Store;
use vicinal_types::Result;

/// The result of a verification.
pub struct Verified {
    /// Files that were read.
    pub files: u64,
    /// Their bytes.
    pub bytes: u64,
    /// Those that are not intact.
    pub damaged: Vec<Damaged>,
}

/// A damaged file.
pub struct Damaged {
    /// Its place in the store.
    pub key: String,
    /// The database of its collection.
    pub database: String,
    /// Its collection.
    pub collection: String,
    /// Its name in the collection.
    pub name: String,
    /// What is wrong with it.
    pub reason: String,
}

impl Snapshots {
    /// Reads every file of a snapshot, and marks the damaged ones in the store. The next snapshot
    /// with the same file rewrites it, which repairs every snapshot that uses it.
    ///
    /// # Errors
    /// `NotFound` for the snapshot, `Corrupt` for its manifest, or `Unavailable` with the store's
    /// error. A damaged file is not an error.
    pub fn verify<'a>(&'a self, store: &'a str, id: &'a str, job: Arc<Job>) -> Work<'a, Verified> {
        Box::pin(async move {
            let (id, store) = (id_in(id)?, self.open(store).await?);
            read_back(&store, &manifest(&store, &id).await?, &BTreeSet::new(), job).await
        })
    }
}

/// Reads the files of a manifest but for the trusted ones, and marks those that are damaged.
pub(super) async fn read_back(
    store: &Store,
    manifest: &Manifest,
    trusted: &BTreeSet<FileHash>,
    job: Arc<Job>,
) -> Result<Verified> {
    let mut files: Vec<ManifestFile> = distinct(manifest).into_values().cloned().collect();
    files.retain(|file| !trusted.contains(&file.sha256));
    let bytes = files.iter().fold(0, |sum: u64, file| sum.saturating_add(file.bytes));
    job.expect(files.len() as u64, bytes);
    let (count, names) = (files.len() as u64, files.clone());
    let reasons = for_each(files, |file| {
        let (store, job) = (store.clone(), Arc::clone(&job));
        async move {
            let Err(error) = fetch(&store, &file, Target::Nowhere, &job).await else {
                return Ok(None);
            };
            let reason = damage(error)?;
            // Mark it right away, because later steps may fail.
            let marked = put(&store, &file.sha256.mark(), Bytes::new(), &job).await;
            Ok(Some(marked.err().map_or(reason.clone(), |error| {
                format!("{reason}; later snapshots will rely on it all the same: {error}")
            })))
        }
    });
    let mut damaged = Vec::new();
    for (file, reason) in names.iter().zip(reasons.await?) {
        let Some(reason) = reason else { continue };
        damaged.extend(uses(manifest, file).map(|(of, name)| Damaged {
            key: file.sha256.key(),
            database: of.collection.database.clone(),
            collection: of.collection.spec.name.clone(),
            name: name.to_owned(),
            reason: reason.clone(),
        }));
    }
    Ok(Verified { files: count, bytes, damaged })
}

/// Each file once, however many collections have it.
fn distinct(manifest: &Manifest) -> BTreeMap<FileHash, &ManifestFile> {
    manifest.files().map(|file| (file.sha256, file)).collect()
}

/// The collections that use a file, with their names for it.
fn uses<'a>(
    manifest: &'a Manifest,
    file: &ManifestFile,
) -> impl Iterator<Item = (&'a super::format::ManifestCollection, &'a str)> {
    let hash = file.sha256;
    manifest.collections.iter().flat_map(move |of| {
        let same = of.files.iter().filter(move |file| file.sha256 == hash);
        same.map(move |file| (of, file.name.as_str()))
    })
}
