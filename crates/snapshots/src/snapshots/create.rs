//! Taking a snapshot.

use super::format::{FileHash, Gap, Manifest, ManifestCollection, SNAPSHOTS, SnapshotId, Whole};
use super::job::Job;
use super::list::{Listed, manifests};
use super::transfer::{Sent, for_each, put, send};
use super::{Snapshots, Work, blocking};
use std::collections::BTreeSet;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use vicinal_engine::{CollectionHandle, Engine, Pinned, PinnedFile, SnapshotNotice};
use vicinal_store::Store;
use vicinal_types::{Cancel, Error, ErrorKind, Result};

/// Bytes of a label.
const LABEL_BYTES_MAX: usize = 1_024;

/// A request to create a snapshot.
pub struct Create {
    /// The store's URL; empty for the configured one.
    pub store: String,
    /// The databases. With named collections there is one.
    pub databases: Vec<String>,
    /// Empty means all collections of the databases.
    pub collections: Vec<String>,
    /// The user's words for it.
    pub label: String,
    /// Whether `databases` are all.
    pub extent: Extent,
}

/// How much of a cluster a snapshot has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// Some collections.
    Part,
    /// All databases.
    Databases,
    /// Also users, keys and roles, if `snapshots.access` says so and the store is the configured one.
    Cluster,
}

/// A snapshot that was taken.
pub struct Created {
    /// Its manifest.
    pub manifest: Manifest,
    /// Files that the store did not have.
    pub written_files: u64,
    /// Bytes of those files.
    pub written_bytes: u64,
    pub(super) written: BTreeSet<FileHash>,
    /// They last until the manifest is written.
    notices: Vec<SnapshotNotice>,
}

/// What a collection that cannot be read does to a snapshot.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unreadable {
    Fails,
    LeavesGap,
}

impl Snapshots {
    /// Takes a snapshot; it is in the store, whole, when this returns. A snapshot of all collections
    /// leaves out those that are dropped before their files are read.
    ///
    /// # Errors
    /// `NotFound` for a collection, `Corrupt` if one of its files is damaged, `Exhausted` if the
    /// store's disk has no room, or `Unavailable` with the store's error.
    pub fn create(&self, wanted: Create, job: Arc<Job>) -> Work<'_, Created> {
        Box::pin(async move {
            let _changes = self.changes.lock().await;
            let store = self.open(&wanted.store).await?;
            let mut created = self.copy(&store, wanted, Unreadable::Fails, &job).await?;
            publish(&store, &created, &job).await?;
            created.notices.clear();
            Ok(created)
        })
    }

    /// What a snapshot in a store has besides its collections.
    fn whole(&self, extent: Extent, url: &str) -> Option<Whole> {
        let has_access = extent == Extent::Cluster && self.config.access && self.is_own_store(url);
        let declared = self.engine.databases();
        (extent != Extent::Part).then(|| Whole {
            cluster: self.cluster(),
            databases: declared.iter().map(|it| (it.name.clone(), it.notes.clone())).collect(),
            access: has_access
                .then(|| self.engine.access_records().texts().map(str::to_owned).collect()),
            scheduled: None,
            gaps: Vec::new(),
        })
    }

    /// Writes the files of a snapshot, but not its manifest. The caller holds `changes`.
    pub(super) async fn copy(
        &self,
        store: &Store,
        wanted: Create,
        unreadable: Unreadable,
        job: &Arc<Job>,
    ) -> Result<Created> {
        let Create { store: url, databases, collections, label, extent } = wanted;
        check_label(&label)?;
        let (engine, cancel) = (self.engine.clone(), job.cancel().clone());
        let is_of_all = collections.is_empty();
        let pinning = blocking(move || {
            let mut gaps = Gaps { unreadable, is_of_all, all: Vec::new() };
            let all = look_up(&engine, &databases, &collections)?;
            let notices = all.iter().filter_map(CollectionHandle::announce_snapshot).collect();
            Ok((pin(all, &mut gaps, &cancel)?, gaps, notices))
        });
        let (pinned, mut gaps, notices) = pinning.await?;
        let (handles, pinned): (Vec<_>, Vec<_>) = pinned.into_iter().unzip();
        let whole = self.whole(extent, &url);
        let files = || pinned.iter().flat_map(|pinned| &pinned.files);
        let bytes = files().map(PinnedFile::bytes_len).sum();
        job.expect(files().count() as u64, bytes);
        let new_bytes = new_bytes(&pinned, &manifests(store).await?);
        store.check_room(new_bytes, self.reserve)?;
        let (mut kept, mut seen) = (Vec::new(), BTreeSet::new());
        let (mut written_files, mut written_bytes) = (0, 0);
        for (handle, Pinned { collection, files }) in handles.into_iter().zip(pinned) {
            let sent = for_each(files, |file| send(store.clone(), file, Arc::clone(job))).await;
            let asked = handle.clone();
            if sent.is_err() && is_of_all && blocking(move || Ok(is_left_out(&asked))).await? {
                continue;
            }
            let sent = match sent {
                // Other failures may be the store's, which no collection escapes.
                Err(error) if error.kind() == ErrorKind::Corrupt => {
                    gaps.add(&handle, error)?;
                    continue;
                }
                sent => sent?,
            };
            for Sent { file, is_new } in &sent {
                if *is_new && seen.insert(file.sha256) {
                    written_files += 1;
                    written_bytes += file.bytes;
                }
            }
            let files = sent.into_iter().map(|sent| sent.file).collect();
            kept.push(ManifestCollection { collection, files });
        }
        if kept.is_empty() {
            return Err(gaps.nothing_read());
        }
        let whole = whole.map(|whole| Whole { gaps: gaps.all, ..whole });
        let manifest = self.new_manifest(label, kept, whole);
        Ok(Created { manifest, written_files, written_bytes, written: seen, notices })
    }

    fn new_manifest(
        &self,
        label: String,
        collections: Vec<ManifestCollection>,
        whole: Option<Whole>,
    ) -> Manifest {
        let created_us = self.clock.unix_micros();
        let random = RandomState::new().hash_one(created_us);
        Manifest {
            id: SnapshotId::new(created_us, u32::try_from(random >> 32).unwrap_or_default()),
            created_us,
            label,
            server_version: vicinal_types::release().to_owned(),
            collections,
            whole,
        }
    }
}

/// The collections that a snapshot has failed to read so far.
struct Gaps {
    /// Whether it is of all collections, so that a dropped one is no gap.
    is_of_all: bool,
    unreadable: Unreadable,
    all: Vec<Gap>,
}

impl Gaps {
    /// Notes a collection, or gives the error back if it ends the snapshot.
    fn add(&mut self, collection: &CollectionHandle, error: Error) -> Result<()> {
        if self.unreadable == Unreadable::Fails || error.kind() == ErrorKind::Cancelled {
            return Err(error);
        }
        self.all.push(Gap {
            database: collection.database.clone(),
            collection: collection.spec.name.clone(),
            id: collection.id,
            reason: error.to_string(),
            copy_from: None,
        });
        Ok(())
    }

    fn nothing_read(&self) -> Error {
        match self.all.first() {
            Some(gap) => Error::unavailable(format!("no collection can be read: {}", gap.reason)),
            None => Error::not_found("there is no collection to take a snapshot of"),
        }
    }
}

fn check_label(label: &str) -> Result<()> {
    let bytes = label.len();
    if bytes > LABEL_BYTES_MAX {
        return Err(Error::invalid(format!(
            "the label has {bytes} bytes, the limit is {LABEL_BYTES_MAX}"
        )));
    }
    Ok(())
}

/// Writes the manifest, with which the snapshot appears.
pub(super) async fn publish(store: &Store, created: &Created, job: &Job) -> Result<()> {
    let Created { manifest, written_files, written_bytes, .. } = created;
    if manifest.access().is_some() {
        let store = store.clone();
        blocking(move || store.hide_from_others(SNAPSHOTS)).await?;
    }
    put(store, &manifest.id.key(), manifest.encode().into(), job).await?;
    tracing::info!(snapshot = %manifest.id, written_files, written_bytes, "snapshot taken");
    Ok(())
}

/// Bytes of the files that no earlier snapshot has. Hashes are not known yet, so files are matched
/// by collection, name and length. That works because files never change.
fn new_bytes(pinned: &[Pinned], earlier: &[Listed]) -> u64 {
    let mut known = BTreeSet::new();
    for listed in earlier {
        let Listed::Whole(manifest) = listed else { continue };
        for ManifestCollection { collection, files } in &manifest.collections {
            let of = (collection.database.as_str(), collection.spec.name.as_str());
            known.extend(files.iter().map(|file| (of, file.name.as_str(), file.bytes)));
        }
    }
    let of_collection = |Pinned { collection, files }: &Pinned| {
        let of = (collection.database.as_str(), collection.spec.name.as_str());
        let new = files.iter().filter(|file| !known.contains(&(of, &file.name, file.bytes_len())));
        new.map(PinnedFile::bytes_len).sum::<u64>()
    };
    pinned.iter().map(of_collection).sum()
}

/// The named collections, or else all of the databases.
fn look_up(
    engine: &Engine,
    databases: &[String],
    names: &[String],
) -> Result<Vec<CollectionHandle>> {
    // A node that is behind would leave out a new collection without a word.
    engine.catch_up()?;
    let is_of_all = names.is_empty();
    // All are looked up first, so that one that is renamed meanwhile is not missed.
    let mut all = Vec::new();
    for database in databases {
        let named = names.iter().map(|name| engine.collection(database, name));
        all.extend(if is_of_all {
            engine.collections(database)
        } else {
            named.collect::<Result<_>>()?
        });
    }
    Ok(all)
}

/// Pins the collections in quick succession.
fn pin(
    all: Vec<CollectionHandle>,
    gaps: &mut Gaps,
    cancel: &Cancel,
) -> Result<Vec<(CollectionHandle, Pinned)>> {
    let mut pinned: Vec<(CollectionHandle, Pinned)> = Vec::with_capacity(all.len());
    for collection in all {
        // Pin a collection only once, even if two aliases name it.
        if pinned.iter().any(|(earlier, _)| earlier.id == collection.id) {
            continue;
        }
        match collection.pin(cancel) {
            Ok(files) => pinned.push((collection, files)),
            Err(_) if gaps.is_of_all && is_left_out(&collection) => {}
            Err(error) => gaps.add(&collection, error)?,
        }
    }
    Ok(pinned)
}

/// Says whether work on a collection has failed because it was dropped. This blocks.
fn is_left_out(collection: &CollectionHandle) -> bool {
    let was_dropped = collection.was_dropped();
    if was_dropped {
        let collection = &collection.spec.name;
        tracing::info!(collection, "the snapshot leaves out a collection that was dropped");
    }
    was_dropped
}
