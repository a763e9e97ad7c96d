//! Listing snapshots.

use super::format::{MANIFEST_BYTES_MAX, Manifest, SNAPSHOTS, SnapshotId};
use super::transfer::{damage, for_each};
use super::{Snapshots, Work};
use vicinal_store::{PART_BYTES, Store};
use vicinal_types::{Error, ErrorKind, Result};

/// A snapshot of a store.
pub enum Listed {
    /// Its manifest can be read.
    Whole(Manifest),
    /// Its manifest cannot be read, and why.
    Damaged(SnapshotId, String),
}

impl Listed {
    /// Its manifest, if that can be read.
    pub fn manifest(&self) -> Option<&Manifest> {
        match self {
            Self::Whole(manifest) => Some(manifest),
            Self::Damaged(..) => None,
        }
    }
}

impl Snapshots {
    /// The snapshots of a store, oldest first.
    ///
    /// # Errors
    /// `Unavailable` with the store's error.
    pub fn list<'a>(&'a self, store: &'a str) -> Work<'a, Vec<Listed>> {
        Box::pin(async move { manifests(&self.open(store).await?).await })
    }
}

/// Reads all manifests of a store, oldest first.
pub(super) async fn manifests(store: &Store) -> Result<Vec<Listed>> {
    let ids = ids(store).await?;
    let all = for_each(ids, |id| {
        let store = store.clone();
        async move {
            match manifest(&store, &id).await {
                Ok(manifest) => Ok(Some(Listed::Whole(manifest))),
                // It was deleted meanwhile.
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
                Err(error) if error.kind() == ErrorKind::Invalid => {
                    Ok(Some(Listed::Damaged(id, error.to_string())))
                }
                Err(error) => damage(error).map(|reason| Some(Listed::Damaged(id, reason))),
            }
        }
    });
    Ok(all.await?.into_iter().flatten().collect())
}

/// The ids of a store's snapshots. Objects with other names are ignored.
async fn ids(store: &Store) -> Result<Vec<SnapshotId>> {
    let objects = store.list(SNAPSHOTS).await?;
    let name = |key: &str| key.strip_prefix(SNAPSHOTS)?.strip_prefix('/').map(str::to_owned);
    let names = objects.iter().filter_map(|object| name(&object.key));
    Ok(names.filter_map(|name| SnapshotId::parse(&name)).collect())
}

/// The manifest of a snapshot.
///
/// # Errors
/// `NotFound` if there is none, or `Corrupt` if it is damaged.
pub(super) async fn manifest(store: &Store, id: &SnapshotId) -> Result<Manifest> {
    let key = id.key();
    let Some(bytes) = store.size(&key).await? else {
        return Err(Error::not_found(format!(
            "there is no snapshot {id}; `vicinal snapshot list` shows those there are"
        )));
    };
    if bytes > MANIFEST_BYTES_MAX {
        return Err(Error::corrupt(format!(
            "the manifest of snapshot {id} has {bytes} bytes, the limit is {MANIFEST_BYTES_MAX}"
        )));
    }
    let mut text = Vec::new();
    let mut at = 0;
    while at < bytes {
        let end = bytes.min(at + PART_BYTES as u64);
        text.extend_from_slice(&store.read(&key, at..end).await?);
        at = end;
    }
    Manifest::decode(&text, id)
}
