//! The branches that a node keeps: those of drops, and those that a clone or an undo is working with.
//! It also knows the snapshots that are being written, since an erasure must account for all of these.

use crate::options::EngineOptions;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use vicinal_shard::{Branch, Reversal};
use vicinal_storage::Disk;
use vicinal_tier::{Hold, Tiers};
use vicinal_types::{
    Clock, CollectionId, ColumnId, DatabaseId, Error, ErrorKind, GroupId, Result, SlotRange,
};

/// The folder in the data directory that has a branch for each shard of each drop.
const DROPPED_DIRECTORY: &str = "dropped";

/// A lease ends when it was not used for so long, because the node that asked for it has gone.
const LEASE: Duration = Duration::from_secs(600);

/// The same while an erasure waits for it. That outlasts the command of a clone.
const SHORT_LEASE: Duration = Duration::from_secs(20);

/// A drop of a collection, or of some of its columns.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Dropping {
    pub(crate) id: u64,
    pub(crate) micros: u64,
    pub(crate) collection: CollectionId,
    /// See [`Entry::family`](crate::catalogue::Entry::family).
    pub(crate) family: CollectionId,
    pub(crate) database: String,
    /// It tells the database from a later one of its name. Nodes below feature level 17 leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) database_id: Option<DatabaseId>,
    pub(crate) name: String,
    pub(crate) columns: Vec<(ColumnId, String)>,
}

/// One shard of a drop. It is the field `shard` in the label of its branch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct DroppedShard {
    pub(crate) drop: Dropping,
    pub(crate) group: GroupId,
    pub(crate) slots: SlotRange,
    pub(crate) index: u64,
    pub(crate) rows: u64,
    pub(crate) bytes: u64,
}

/// What this node has prepared of one shard, for a clone or an undo.
pub(crate) struct Lease {
    pub(crate) collection: CollectionId,
    pub(crate) reversal: Option<Arc<Reversal>>,
    pub(crate) _holds: Vec<Hold>,
}

/// While it lives, an erasure says that a snapshot of its collection is being written.
#[derive(Debug)]
pub struct SnapshotNotice {
    _notice: Notice,
}

/// A number that counts among some [`Notices`] while this lives.
pub(crate) type Notice = Arc<CollectionId>;

#[derive(Default)]
struct Notices(Mutex<Vec<Weak<CollectionId>>>);

impl Notices {
    fn add(&self, id: CollectionId) -> Notice {
        let notice = Arc::new(id);
        let mut all = self.0.lock();
        if all.len() == all.capacity() {
            all.retain(|id| id.strong_count() > 0);
        }
        all.push(Arc::downgrade(&notice));
        notice
    }

    fn all(&self) -> Vec<CollectionId> {
        self.0.lock().iter().filter_map(Weak::upgrade).map(|id| *id).collect()
    }
}

/// Ranks: leaves.
pub(crate) struct Branches {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    clock: Arc<dyn Clock>,
    tiers: Arc<Tiers>,
    dropped: Mutex<Vec<(DroppedShard, Vec<Hold>)>>,
    /// By the names of their staged folders, each with its end.
    leases: Mutex<BTreeMap<String, (Lease, Instant)>>,
    /// The family of each [`SnapshotNotice`].
    snapshotted: Notices,
    /// The collections for which a lease is being prepared.
    prepared: Notices,
}

impl Branches {
    /// Finds the drops of earlier runs, and removes those that are unfinished or damaged.
    pub(crate) fn open(options: &EngineOptions, tiers: &Arc<Tiers>) -> Result<Self> {
        let (disk, dir) = (&options.disk, options.directory.join(DROPPED_DIRECTORY));
        let names = disk
            .exists(&dir)
            .and_then(|is_there| if is_there { disk.list(&dir) } else { Ok(Vec::new()) });
        let names = names.map_err(|error| unusable(&dir, error))?;
        let (clock, tiers) = (Arc::clone(&options.clock), Arc::clone(tiers));
        let all = Self {
            disk: Arc::clone(disk),
            dir,
            clock,
            tiers,
            dropped: Mutex::default(),
            leases: Mutex::default(),
            snapshotted: Notices::default(),
            prepared: Notices::default(),
        };
        for path in names.iter().map(|name| all.dir.join(name)) {
            let branch = match Branch::open(disk, path.clone()) {
                Err(error) if error.kind() == ErrorKind::Corrupt => {
                    tracing::warn!("a drop can no longer be taken back: {error}");
                    None
                }
                opened => opened?,
            };
            let shard = |of: &Branch| DroppedShard::deserialize(&of.label()?["shard"]).ok();
            match branch.as_ref().and_then(|of| Some((shard(of)?, of))) {
                Some((shard, branch)) if branch.has_all_files()? => all.add_dropped(shard, branch),
                Some(_) | None => {
                    disk.remove_dir_all(&path).map_err(|error| unusable(&path, error))?
                }
            }
        }
        Ok(all)
    }

    pub(crate) fn dropped_dir(&self, drop: u64, group: GroupId) -> PathBuf {
        self.dir.join(format!("{drop}-{group}"))
    }

    /// Keeps sweeps from removing the packs of a branch.
    pub(crate) fn hold(&self, branch: &Branch) -> Vec<Hold> {
        branch.packs().map(|pack| self.tiers.hold(&pack.name)).collect()
    }

    pub(crate) fn add_dropped(&self, shard: DroppedShard, branch: &Branch) {
        let holds = self.hold(branch);
        self.dropped.lock().push((shard, holds));
    }

    /// Something of each shard of each drop.
    pub(crate) fn dropped<T>(&self, read: impl Fn(&DroppedShard) -> T) -> Vec<T> {
        self.dropped.lock().iter().map(|(shard, _)| read(shard)).collect()
    }

    /// The names of the packs that the drops of some collections have.
    pub(crate) fn dropped_packs(&self, collections: &[CollectionId]) -> Vec<String> {
        let dropped = self.dropped.lock();
        let own = dropped.iter().filter(|(shard, _)| collections.contains(&shard.drop.collection));
        own.flat_map(|(_, holds)| holds).map(|hold| hold.name().to_owned()).collect()
    }

    /// Removes some drops for good. Their packs stay held until that is durable.
    pub(crate) fn remove_dropped(&self, is_due: impl Fn(&Dropping) -> bool) -> Result<()> {
        for (drop, group) in self
            .dropped(|of| is_due(&of.drop).then_some((of.drop.id, of.group)))
            .into_iter()
            .flatten()
        {
            let dir = self.dropped_dir(drop, group);
            let removed = self.disk.remove_dir_all(&dir).or_else(|error| {
                if error.kind() == std::io::ErrorKind::NotFound { Ok(()) } else { Err(error) }
            });
            removed
                .and_then(|()| self.disk.sync_dir(&self.dir))
                .map_err(|error| unusable(&dir, error))?;
            self.dropped.lock().retain(|(of, _)| (of.drop.id, of.group) != (drop, group));
        }
        Ok(())
    }

    pub(crate) fn announce_snapshot(&self, family: CollectionId) -> SnapshotNotice {
        SnapshotNotice { _notice: self.snapshotted.add(family) }
    }

    /// The families of which a snapshot is being written.
    pub(crate) fn snapshotted(&self) -> Vec<CollectionId> {
        self.snapshotted.all()
    }

    /// Makes erasures wait as a lease does. Keep it from before the branch is made until it is lent.
    pub(crate) fn announce_lease(&self, collection: CollectionId) -> Notice {
        self.prepared.add(collection)
    }

    pub(crate) fn lend(&self, folder: String, lease: Lease) {
        self.leases.lock().insert(folder, (lease, self.clock.now() + LEASE));
    }

    /// Prolongs a lease, and reads from it.
    pub(crate) fn renew<T>(&self, folder: &str, read: impl FnOnce(&Lease) -> T) -> Result<T> {
        let mut leases = self.leases.lock();
        let lost = || {
            Error::unavailable(
                "a node has lost what it had prepared, by a restart or an erasure; try again",
            )
        };
        let (lease, end) = leases.get_mut(folder).ok_or_else(lost)?;
        *end = self.clock.now() + LEASE;
        Ok(read(lease))
    }

    /// Lets the leases of some collections run out soon, unless they are used. Says whether there are any,
    /// or one is announced.
    pub(crate) fn shorten_leases(&self, collections: &[CollectionId]) -> bool {
        // This is read first, since a notice ends only after its lease has begun.
        let is_announced = self.prepared.all().iter().any(|id| collections.contains(id));
        let (soon, mut leases) = (self.clock.now() + SHORT_LEASE, self.leases.lock());
        let own = leases.values_mut().filter(|(lease, _)| collections.contains(&lease.collection));
        own.fold(is_announced, |_, (_, end)| {
            *end = soon.min(*end);
            true
        })
    }

    /// Ends the leases of one clone or undo, or else those that have run out. Returns their folders.
    pub(crate) fn end_leases(&self, prefix: Option<&str>) -> Vec<String> {
        let now = self.clock.now();
        let is_over = |folder: &String, (_, end): &mut (Lease, Instant)| {
            prefix.map_or(now > *end, |prefix| folder.split('-').next() == Some(prefix))
        };
        self.leases.lock().extract_if(.., is_over).map(|(folder, _)| folder).collect()
    }
}

fn unusable(path: &Path, error: std::io::Error) -> Error {
    Error::unavailable(format!("{} cannot be used", path.display())).caused_by(error)
}
