//! Restoring one tenant.

use super::format::ManifestFile;
use super::list::manifest;
use super::restore::choose;
use super::transfer::{Target, fetch, fetch_pack};
use super::{Job, Restore, Snapshots, Work, blocking, id_in};
use std::sync::Arc;
use vicinal_engine::TenantRestore;
use vicinal_store::Store;
use vicinal_types::{Error, Result};

/// A restored tenant.
pub struct RestoredTenant {
    /// The database that it went to.
    pub database: String,
    /// The collection.
    pub collection: String,
    /// Rows that were written.
    pub rows: u64,
    /// The snapshot's columns that the collection lacks.
    pub left_out: Vec<String>,
}

impl Snapshots {
    /// Upserts the rows that a tenant has in one collection of a snapshot.
    ///
    /// # Errors
    /// `NotFound` if there are none, `Corrupt` naming a file, and those of a write.
    pub fn restore_tenant(
        &self,
        wanted: Restore,
        key: String,
        job: Arc<Job>,
    ) -> Work<'_, RestoredTenant> {
        Box::pin(async move {
            let (id, store) = (id_in(&wanted.snapshot)?, self.open(&wanted.store).await?);
            let _restoring = self.restores.read().await;
            let absent = || {
                Error::not_found(format!(
                    "snapshot {id} has no row of tenant {key:?}; `vicinal snapshot list` shows earlier ones"
                ))
            };
            let of = choose(manifest(&store, &id).await?, &wanted)?.pop().ok_or_else(absent)?;
            let ((database, collection), mut renamed) =
                (wanted.names(&of.collection), of.collection.clone());
            (renamed.database, renamed.spec.name) = (database.clone(), collection.clone());
            let (engine, text, mut rows) = (self.engine.clone(), key.clone(), 0);
            let steps = blocking(move || engine.restore_tenant(renamed, &text)).await?;
            for name in steps.iter().flat_map(TenantRestore::names) {
                job.expect(1, named(&of.files, &name)?.bytes);
            }
            for step in steps {
                rows += take_step(&store, &of.files, step, &job).await.map_err(Error::in_doubt)?;
            }
            if rows == 0 {
                return Err(absent());
            }
            let target = self.engine.collection(&database, &collection)?;
            let columns = of.collection.spec.schema.columns().iter().map(|it| it.name.clone());
            let left_out =
                columns.filter(|name| target.spec.schema.column(name).is_none()).collect();
            tracing::info!(collection, rows, "a tenant was restored from a snapshot");
            Ok(RestoredTenant { database, collection, rows, left_out })
        })
    }
}

async fn take_step(
    store: &Store,
    all: &[ManifestFile],
    mut step: TenantRestore,
    job: &Job,
) -> Result<u64> {
    let files = step.names().iter().map(|name| named(all, name)).collect::<Result<Vec<_>>>()?;
    let bytes = files.iter().fold(0, |sum: u64, file| sum.saturating_add(file.bytes));
    let (staged, mut step) = blocking(move || Ok((step.create(bytes)?, step))).await?;
    for (file, into) in files.into_iter().zip(staged) {
        fetch(store, file, Target::File(into), job).await?;
    }
    let (pack, mut step) = blocking(move || Ok((step.needed_pack()?, step))).await?;
    if let Some(name) = pack {
        let file = named(all, &name)?;
        job.expect(1, file.bytes);
        step =
            fetch_pack(store, file, job, |parts, cancel| step.upload(parts, cancel).map(|()| step))
                .await?;
    }
    let cancel = job.cancel().clone();
    blocking(move || step.write(&cancel)).await
}

fn named<'a>(files: &'a [ManifestFile], name: &str) -> Result<&'a ManifestFile> {
    let found = files.iter().find(|file| file.name == name);
    found.ok_or_else(|| Error::corrupt(format!("the snapshot lacks file {name}")))
}
