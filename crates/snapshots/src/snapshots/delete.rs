//! Removing a snapshot, and files that no snapshot needs.

use super::format::{DAMAGED, FILES, FileHash, SNAPSHOTS, SnapshotId};
use super::list::{Listed, manifests};
use super::{Snapshots, Work, blocking, id_in};
use std::collections::BTreeSet;
use vicinal_store::Store;
use vicinal_types::{Error, Result};

/// Minimum age for removing a file that no snapshot has named. A younger file may belong to a
/// snapshot in progress on a server that shares the store.
const LEFTOVER_AGE_US: u64 = 24 * 60 * 60 * 1_000_000;

/// The files removed in addition to the manifest.
#[derive(Default)]
pub struct Deleted {
    /// Files that were removed.
    pub files: u64,
    /// Their bytes.
    pub bytes: u64,
}

impl Snapshots {
    /// Removes a snapshot's manifest, then its files that no other snapshot names. Also removes
    /// leftovers of interrupted snapshots that are over a day old.
    ///
    /// # Errors
    /// `NotFound` if the snapshot does not exist. `Corrupt` if another manifest cannot be read,
    /// since the files it needs are then unknown.
    pub fn delete<'a>(&'a self, store: &'a str, id: &'a str) -> Work<'a, Deleted> {
        Box::pin(async move {
            let (id, changes) = (id_in(id)?, self.changes.lock().await);
            let store = self.open(store).await?;
            let (mut own, mut needed, mut is_there) = (BTreeSet::new(), BTreeSet::new(), false);
            let listed = manifests(&store).await?;
            let is_damaged =
                |listed: &Listed| matches!(listed, Listed::Damaged(found, _) if *found == id);
            if listed.iter().any(is_damaged) {
                // Its files are unknown. A later delete removes them as leftovers once they are a day
                // old.
                store.remove(&id.key()).await?;
                return Ok(Deleted::default());
            }
            for listed in listed {
                match listed {
                    Listed::Whole(manifest) => {
                        let is_own = manifest.id == id;
                        is_there |= is_own;
                        let hashes = if is_own { &mut own } else { &mut needed };
                        hashes.extend(manifest.files().map(|file| file.sha256));
                    }
                    Listed::Damaged(damaged, reason) => {
                        return Err(Error::corrupt(format!(
                            "nobody knows which files snapshot {damaged} needs: {reason}; delete that one first"
                        )));
                    }
                }
            }
            if !is_there {
                return Err(Error::not_found(format!("there is no snapshot {id}")));
            }
            store.remove(&id.key()).await?;
            let now = self.clock.unix_micros();
            let mut deleted = Deleted::default();
            for object in store.list(FILES).await? {
                let name = object.key.rsplit('/').next().and_then(FileHash::parse);
                let Some(hash) = name.filter(|hash| hash.key() == object.key) else {
                    continue;
                };
                let modified = u64::try_from(object.modified_us).unwrap_or_default();
                if needed.contains(&hash) || !(own.contains(&hash) || is_leftover(modified, now)) {
                    continue;
                }
                store.remove(&object.key).await?;
                deleted.files += 1;
                deleted.bytes += object.bytes;
            }
            let unfinished = remove_unfinished(&store, now).await?;
            deleted.files += unfinished.files;
            deleted.bytes += unfinished.bytes;
            forget_damage(&store, &needed).await?;
            drop(changes);
            tracing::info!(snapshot = %id, files = deleted.files, bytes = deleted.bytes, "snapshot deleted");
            Ok(deleted)
        })
    }
}

/// Whether a file that no snapshot names is old enough to count as a leftover.
fn is_leftover(modified_us: u64, now_us: u64) -> bool {
    modified_us.saturating_add(LEFTOVER_AGE_US) < now_us
}

/// Removes the leftovers of interrupted writes in a directory.
async fn remove_unfinished(store: &Store, now_us: u64) -> Result<Deleted> {
    let store = store.clone();
    blocking(move || {
        let mut deleted = Deleted::default();
        let is_ours =
            |name: &str| FileHash::parse(name).is_some() || SnapshotId::parse(name).is_some();
        let mut files = Vec::new();
        for folder in [FILES, SNAPSHOTS, DAMAGED] {
            files.extend(store.unfinished(folder, is_ours)?);
        }
        for file in files {
            if is_leftover(file.modified_us, now_us) {
                file.remove()?;
                deleted.files += 1;
                deleted.bytes += file.bytes;
            }
        }
        Ok(deleted)
    })
    .await
}

/// Removes the marks of damaged files that no snapshot needs.
async fn forget_damage(store: &Store, needed: &BTreeSet<FileHash>) -> Result<()> {
    for object in store.list(DAMAGED).await? {
        let hash = object.key.rsplit('/').next().and_then(FileHash::parse);
        if hash.is_some_and(|hash| !needed.contains(&hash)) {
            store.remove(&object.key).await?;
        }
    }
    Ok(())
}
