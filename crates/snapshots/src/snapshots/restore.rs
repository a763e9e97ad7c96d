//! Restoring collections.

use super::format::{Manifest, ManifestCollection};
use super::job::Job;
use super::list::manifest;
use super::transfer::{Target, fetch, fetch_pack, for_each};
use super::{Snapshots, Work, blocking, id_in};
use std::collections::BTreeSet;
use std::sync::Arc;
use vicinal_engine::{RestoreAs, Staging};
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
}

impl Restore {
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
            let chosen = choose(manifest(&store, &id).await?, &wanted)?;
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
            let mut restored = Vec::new();
            for (of, staging) in staged {
                let collection = self.bring(&store, of, staging, &wanted, &job);
                restored.push(collection.await?);
            }
            Ok(restored)
        })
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
                if staging.is_pack(&file.name) {
                    return fetch_pack(&store, &file, staging, &job).await;
                }
                let name = file.name.clone();
                let into = blocking(move || staging.create(&name)).await?;
                fetch(&store, &file, Target::File(into), &job).await
            }
        });
        copied.await?;
        let staging = Arc::into_inner(staging);
        let staging = staging.ok_or_else(|| Error::internal("a copy outlived its end"))?;
        job.cancel().check()?;
        let (engine, aliases) = (self.engine.clone(), collection.aliases.clone());
        let name = wanted.to.collection.clone().unwrap_or(collection.spec.name);
        let database = wanted.to.database.clone().unwrap_or(collection.database);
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
        Ok(Restored { id, database, collection: name, rows: collection.rows, bytes })
    }
}

/// The bytes that a collection's files take on the disk.
fn near_bytes(of: &ManifestCollection) -> Result<u64> {
    let packs = of.collection.packs()?;
    Ok(packs.iter().fold(of.bytes(), |left, pack| left.saturating_sub(pack.bytes)))
}

/// The collections of a snapshot that are asked for.
fn choose(manifest: Manifest, wanted: &Restore) -> Result<Vec<ManifestCollection>> {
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

fn full_name(of: &ManifestCollection) -> String {
    format!("{}/{}", of.collection.database, of.collection.spec.name)
}
