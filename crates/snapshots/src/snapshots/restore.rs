//! Restoring collections.

use super::format::{Manifest, ManifestCollection, Whole};
use super::job::Job;
use super::list::manifest;
use super::transfer::{Target, fetch, fetch_pack, for_each};
use super::{Snapshots, Work, blocking, id_in};
use std::collections::BTreeSet;
use std::sync::Arc;
use vicinal_engine::{Engine, RestoreAs, SnapshotCollection, Staging};
use vicinal_store::Store;
use vicinal_types::{CollectionId, Error, Result};

/// The collections to restore, and their target names.
pub struct Restore {
    /// The store's URL; empty for the configured one.
    pub store: String,
    /// The snapshot's id.
    pub snapshot: String,
    /// None: all.
    pub collection: Option<String>,
    /// Where the collections go.
    pub to: RestoreAs,
    /// Whether their aliases are restored, too.
    pub aliases: bool,
    /// Whether databases are restored too, and collections that came from this snapshot are passed over.
    pub everything: bool,
}

impl Restore {
    /// The database and the name that a collection gets.
    pub fn names(&self, of: &SnapshotCollection) -> (String, String) {
        let RestoreAs { database, collection } = self.to.clone();
        (
            database.unwrap_or_else(|| of.database.clone()),
            collection.unwrap_or_else(|| of.spec.name.clone()),
        )
    }

    /// Names the collections that it asks for, and that its snapshot lacks or has in an older state.
    pub fn warnings(&self, manifest: &Manifest) -> Vec<String> {
        let gaps = manifest.gaps().iter().filter(|gap| {
            self.collection.is_none()
                || manifest.collections.iter().any(|stored| gap.names(stored) && self.means(stored))
        });
        gaps.map(ToString::to_string).collect()
    }

    /// Whether it asks for a collection of its snapshot: for all, by `NAME` or by `DATABASE/NAME`.
    pub fn means(&self, of: &ManifestCollection) -> bool {
        self.collection
            .as_ref()
            .is_none_or(|name| *name == of.collection.spec.name || *name == full_name(of))
    }
}

/// A restored collection.
pub struct Restored {
    /// Its new id.
    pub id: CollectionId,
    /// Its database.
    pub database: String,
    /// Its name.
    pub collection: String,
    /// Its rows.
    pub rows: u64,
    /// Bytes of its files.
    pub bytes: u64,
    /// Whether an earlier call had restored it.
    pub was_there: bool,
}

impl Snapshots {
    /// Restores a snapshot's collections one after another, each atomically.
    ///
    /// # Errors
    /// `NotFound` for the snapshot or the collection, `AlreadyExists` for a name
    /// that is taken, before anything is copied; `Corrupt` naming a file.
    pub fn restore(&self, wanted: Restore, job: Arc<Job>) -> Work<'_, Vec<Restored>> {
        Box::pin(async move {
            let (id, store) = (id_in(&wanted.snapshot)?, self.open(&wanted.store).await?);
            let (_restoring, mut manifest) =
                (self.restores.read().await, manifest(&store, &id).await?);
            let whole =
                manifest.whole.take().filter(|_| wanted.everything && wanted.to.database.is_none());
            let (mut chosen, mut restored, engine) = (Vec::new(), Vec::new(), self.engine.clone());
            let engine = blocking(move || engine.catch_up().map(|()| engine)).await?;
            for of in choose(manifest, &wanted)? {
                let database = wanted.names(&of.collection).0;
                match engine.restored_from(&of.collection, &database).filter(|_| wanted.everything)
                {
                    Some(id) => restored.push(self.pass_over(of, id, database).await?),
                    None => chosen.push(of),
                }
            }
            let bytes = chosen.iter().fold(0, |sum: u64, of| sum.saturating_add(of.bytes()));
            job.expect(chosen.iter().map(|of| of.files.len() as u64).sum(), bytes);
            let mut staged = Vec::new();
            let near = chosen.iter().map(near_bytes).collect::<Result<Vec<_>>>()?;
            let mut left = near.iter().fold(0, |sum: u64, bytes| sum.saturating_add(*bytes));
            for (of, bytes) in chosen.into_iter().zip(near) {
                let staging = self.stage(&of, &wanted.to, left).await?;
                left = left.saturating_sub(bytes);
                staged.push((of, staging));
            }
            blocking(move || whole.map_or(Ok(()), |whole| restore_databases(&engine, whole)))
                .await
                .map_err(Error::in_doubt)?;
            for (of, staging) in staged {
                let collection = self.bring(&store, of, staging, &wanted, &job);
                restored.push(collection.await.map_err(Error::in_doubt)?);
            }
            Ok(restored)
        })
    }

    /// Gives a collection of an earlier call those of its aliases that are free.
    async fn pass_over(
        &self,
        of: ManifestCollection,
        id: CollectionId,
        database: String,
    ) -> Result<Restored> {
        let (engine, bytes) = (self.engine.clone(), of.bytes());
        let SnapshotCollection { spec, aliases, rows, .. } = of.collection;
        blocking(move || {
            for alias in aliases.iter().filter(|it| engine.collection(&database, it).is_err()) {
                engine.set_alias(&database, alias, &spec.name, None)?;
            }
            Ok(Restored { id, database, collection: spec.name, rows, bytes, was_there: true })
        })
        .await
    }

    async fn stage(&self, of: &ManifestCollection, to: &RestoreAs, bytes: u64) -> Result<Staging> {
        let (engine, collection, to) = (self.engine.clone(), of.collection.clone(), to.clone());
        let staging = blocking(move || engine.stage(&collection, &to, bytes)).await?;
        let brought: BTreeSet<&str> = of.files.iter().map(|file| file.name.as_str()).collect();
        match staging.names().iter().find(|name| !brought.contains(name.as_str())) {
            None => Ok(staging),
            Some(name) => Err(Error::corrupt(format!(
                "the snapshot lacks file {name} of collection `{}`",
                of.collection.spec.name
            ))),
        }
    }

    /// Copies a collection's files and creates the collection from them.
    async fn bring(
        &self,
        store: &Store,
        of: ManifestCollection,
        staging: Staging,
        wanted: &Restore,
        job: &Arc<Job>,
    ) -> Result<Restored> {
        let bytes = of.bytes();
        let ManifestCollection { collection, files } = of;
        let staging = Arc::new(staging);
        let copied = for_each(files, |file| {
            let (store, job) = (store.clone(), Arc::clone(job));
            let staging = Arc::clone(&staging);
            async move {
                let name = file.name.clone();
                if staging.is_pack(&name) {
                    return fetch_pack(&store, &file, &job, move |parts, cancel| {
                        staging.upload(&name, parts, cancel)
                    })
                    .await;
                }
                let into = blocking(move || staging.create(&name)).await?;
                fetch(&store, &file, Target::File(into), &job).await
            }
        });
        copied.await?;
        let staging = Arc::into_inner(staging);
        let staging = staging.ok_or_else(|| Error::internal("a copy outlived its end"))?;
        job.cancel().check()?;
        let (engine, aliases) = (self.engine.clone(), collection.aliases.clone());
        let (database, name) = wanted.names(&collection);
        let aliases = if wanted.aliases { aliases } else { Vec::new() };
        let (home, target) = (database.clone(), name.clone());
        let id = blocking(move || {
            let id = staging.install()?;
            for alias in &aliases {
                engine.set_alias(&home, alias, &target, None)?;
            }
            Ok(id)
        })
        .await?;
        tracing::info!(collection = name, bytes, "restored from a snapshot");
        Ok(Restored {
            id,
            database,
            collection: name,
            rows: collection.rows,
            bytes,
            was_there: false,
        })
    }
}

/// Creates the databases that are missing. Those that have notes of their own keep them.
fn restore_databases(engine: &Engine, whole: Whole) -> Result<()> {
    for (name, notes) in whole.databases {
        match (engine.database(&name), (!notes.is_unset()).then(|| notes.bytes())) {
            (Err(_), notes) => engine.create_database(&name, notes, None)?,
            (Ok(now), Some(notes)) if now.notes.is_unset() => {
                engine.set_database_notes(&now, notes)?
            }
            (Ok(_), _) => {}
        }
    }
    Ok(())
}

/// The bytes that a collection's files take on the disk.
fn near_bytes(of: &ManifestCollection) -> Result<u64> {
    let packs = of.collection.packs()?;
    Ok(packs.iter().fold(of.bytes(), |left, pack| left.saturating_sub(pack.bytes)))
}

/// The collections of a snapshot that are asked for.
pub(super) fn choose(manifest: Manifest, wanted: &Restore) -> Result<Vec<ManifestCollection>> {
    let Manifest { id, mut collections, .. } = manifest;
    if let Some(name) = &wanted.collection {
        let is_mixed =
            collections.windows(2).any(|of| of[0].collection.database != of[1].collection.database);
        let shown = |of: &ManifestCollection| {
            if is_mixed { full_name(of) } else { of.collection.spec.name.clone() }
        };
        let known: Vec<_> = collections.iter().map(shown).collect();
        collections.retain(|of| wanted.means(of));
        if collections.is_empty() {
            let known = known.join("`, `");
            return Err(Error::not_found(format!(
                "snapshot {id} has no collection `{name}`; it has `{known}`"
            )));
        }
    }
    let mut names = BTreeSet::new();
    if (wanted.collection.is_some() || wanted.to.database.is_some())
        && let Some(twin) = collections.iter().find(|of| !names.insert(&of.collection.spec.name))
    {
        let (name, full) = (&twin.collection.spec.name, full_name(twin));
        return Err(Error::invalid(format!(
            "several databases of snapshot {id} have a collection `{name}`; restore one at a time, such as `{full}`"
        )));
    }
    if wanted.to.collection.is_some() && collections.len() != 1 {
        let count = collections.len();
        return Err(Error::invalid(format!(
            "{count} collections of snapshot {id} cannot get one name; name the collection to restore"
        )));
    }
    Ok(collections)
}

pub(super) fn full_name(of: &ManifestCollection) -> String {
    format!("{}/{}", of.collection.database, of.collection.spec.name)
}
