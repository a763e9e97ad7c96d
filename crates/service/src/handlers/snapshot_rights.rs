//! The rights that snapshots need. A snapshot belongs to the collections in it, by their names.

use super::Service;
use vicinal_access::{Object, Right};
use vicinal_gate::Call;
use vicinal_snapshots::{
    Create, Extent, Gap, LATEST, Listed, Manifest, ManifestCollection, Restore,
};
use vicinal_types::{Error, ErrorKind, Result};

/// No database can have this name.
const ALL_DATABASES: &str = "*";

/// A stored snapshot, as a request names it.
pub(super) struct Stored<'a> {
    pub(super) store: &'a str,
    pub(super) snapshot: &'a str,
}

impl Service {
    /// Another store is any path or bucket that the server can reach, so only admins name one.
    pub(super) fn check_store(&self, call: &Call, store: &str) -> Result<()> {
        if self.snapshots.is_own_store(store) {
            return Ok(());
        }
        call.require_right(Right::Admin, Object::Everything)
    }

    /// Also replaces `*` by the databases that the caller may manage. And it replaces aliases by names, so
    /// that a moving alias cannot bring in another collection.
    pub(super) async fn check_create(&self, call: &Call, wanted: &mut Create) -> Result<()> {
        self.check_store(call, &wanted.store)?;
        let own = wanted.databases.concat();
        if own == ALL_DATABASES {
            if !wanted.collections.is_empty() {
                return Err(Error::invalid(
                    "a snapshot of all databases takes no names of collections; name one database",
                ));
            }
            self.router.try_to_catch_up(call).await?;
            let all = self.local.engine.databases().into_iter().map(|it| it.name.clone());
            wanted.databases = all.filter(|name| call.may(Object::Database(name))).collect();
            if call.has(Right::Admin, Object::Everything) {
                wanted.extent = Extent::Cluster;
            } else if call.may(Object::Everything) {
                wanted.extent = Extent::Databases;
            }
            let is_allowed = !wanted.databases.is_empty();
            return if is_allowed { Ok(()) } else { call.require(Object::Everything) };
        }
        let database = Object::Database(&own);
        if wanted.collections.is_empty() || call.may(database) {
            return call.require(database);
        }
        for name in &mut wanted.collections {
            *name = call.own_name(&self.local.engine, &own, name)?;
        }
        Ok(())
    }

    /// Requires the right on every collection of a snapshot.
    pub(super) async fn check_snapshot(&self, call: &Call, stored: Stored<'_>) -> Result<()> {
        self.check_store(call, stored.store)?;
        call.note("snapshot", stored.snapshot);
        if call.may(Object::Everything) {
            return Ok(());
        }
        let manifest = self.snapshots.manifest(stored.store, stored.snapshot).await?;
        if is_listed(call, &Listed::Whole(manifest)) {
            Ok(())
        } else {
            call.require(Object::Everything)
        }
    }

    /// A backup, and a snapshot with users, belong to the admins.
    pub(super) async fn check_delete(&self, call: &Call, stored: Stored<'_>) -> Result<()> {
        let Stored { store, snapshot } = stored;
        self.check_snapshot(call, stored).await?;
        let manifest = self.snapshots.manifest(store, snapshot).await;
        match manifest.inspect(|manifest| note_collections(call, manifest)) {
            Ok(it) if it.access().is_some() || it.scheduled().is_some() => {
                call.require_right(Right::Admin, Object::Everything)
            }
            Err(error) if ![ErrorKind::Corrupt, ErrorKind::Invalid].contains(&error.kind()) => {
                Err(error)
            }
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// One collection needs manage on its old and new names. A whole snapshot needs admin on the
    /// old and new databases. This also replaces `latest` by an id, and returns the restore's warnings.
    pub(super) async fn check_restore(
        &self,
        call: &Call,
        wanted: &mut Restore,
    ) -> Result<Vec<String>> {
        self.check_store(call, &wanted.store)?;
        if wanted.everything {
            call.require_right(Right::Admin, Object::Everything)?;
        }
        let mut warnings = Vec::new();
        if wanted.snapshot == LATEST {
            let may_see = |stored: &ManifestCollection| call.may(object(stored));
            let found = self.snapshots.resolve_latest(wanted, &may_see).await;
            if found.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
                // There may be one that the caller has no right to.
                call.require(Object::Everything)?;
            }
            warnings = found?;
        }
        call.note("snapshot", &wanted.snapshot);
        let manifest = self.snapshots.manifest(&wanted.store, &wanted.snapshot).await?;
        warnings.extend(wanted.warnings(&manifest));
        if wanted.collection.is_none() {
            manifest.gaps().iter().try_for_each(|gap| call.require(gap_object(gap)))?;
        }
        let mut chosen = manifest.collections;
        chosen.retain(|stored| wanted.means(stored));
        call.add_details(chosen.iter().map(|stored| {
            let (database, name) = wanted.names(&stored.collection);
            format!("{} into {}", object(stored), Object::Collection(&database, &name))
        }));
        let admit = || {
            let mut names = chosen.iter().map(|stored| wanted.names(&stored.collection));
            names.try_for_each(|(database, _)| self.admit_change(call, &database))
        };
        if call.has(Right::Admin, Object::Everything) {
            return admit().map(|()| warnings);
        }
        if chosen.is_empty() {
            // The error of the restore would list the snapshot's collections.
            call.require(Object::Everything)?;
        }
        for stored in &chosen {
            let database = wanted.to.database.as_ref().unwrap_or(&stored.collection.database);
            if wanted.collection.is_none() {
                call.require_right(Right::Admin, Object::Database(&stored.collection.database))?;
                call.require_right(Right::Admin, Object::Database(database))?;
                continue;
            }
            call.require(object(stored))?;
            let name = wanted.to.collection.as_ref().unwrap_or(&stored.collection.spec.name);
            let mut names =
                stored.collection.aliases.iter().filter(|_| wanted.aliases).chain([name]);
            names.try_for_each(|name| call.require(Object::Collection(database, name)))?;
        }
        admit().map(|()| warnings)
    }
}

/// Says whether the caller may see a snapshot.
pub(super) fn is_listed(call: &Call, listed: &Listed) -> bool {
    match listed {
        Listed::Whole(manifest) => {
            manifest.collections.iter().all(|stored| call.may(object(stored)))
                && manifest.gaps().iter().all(|gap| call.may(gap_object(gap)))
        }
        Listed::Damaged(..) => call.may(Object::Everything),
    }
}

/// Tells the audit log what a snapshot holds.
pub(super) fn note_collections(call: &Call, manifest: &Manifest) {
    call.add_details(manifest.access().map(|_| "with users"));
    call.add_details(manifest.collections.iter().map(object));
}

fn object(stored: &ManifestCollection) -> Object<'_> {
    Object::Collection(&stored.collection.database, &stored.collection.spec.name)
}

fn gap_object(gap: &Gap) -> Object<'_> {
    Object::Collection(&gap.database, &gap.collection)
}
