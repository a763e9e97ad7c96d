//! Writes one tenant's rows from a snapshot into a collection. Only one segment is on the disk at a time.

use super::restore::unusable;
use super::{SnapshotCollection, StagedFile, file_name, pack_file_name};
use crate::admin::batches::first_rows;
use crate::admin::changes::MARKER_TIME;
use crate::catalogue::ErasureCommand;
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use bytes::Bytes;
use std::path::PathBuf;
use vicinal_segment::{SealedView, has_text_keys};
use vicinal_shard::{StagedSegment, Write};
use vicinal_tier::{Fetcher, Hold, Reach};
use vicinal_types::{
    Cancel, ColumnId, Error, ErrorKind, Result, Schema, SlotRange, TenantKey, limits,
};

/// How often in a row a write is repeated that a node has asked to send later.
const REPEATS_MAX: usize = 20;

/// The restore of a tenant from one segment. Its methods block, and are called in their order.
pub struct TenantRestore {
    engine: Engine,
    /// It has the names of the target.
    of: std::sync::Arc<SnapshotCollection>,
    key: TenantKey,
    slots: SlotRange,
    segment: StagedSegment,
    dir: Option<PathBuf>,
    /// Keeps the copy of the pack. Sweeps remove it afterwards.
    hold: Option<Hold>,
}

impl Engine {
    /// Plans to write a tenant's rows to the collection that `of` names: a step for each segment of its shard.
    ///
    /// # Errors
    /// `Invalid` if the key does not fit, or if far rows find no store.
    pub fn restore_tenant(&self, of: SnapshotCollection, key: &str) -> Result<Vec<TenantRestore>> {
        let column = of.spec.schema.shard_key().ok_or_else(|| {
            Error::invalid("the snapshot's collection has no shard key, so it has no tenants")
        })?;
        let key = match has_text_keys(column) {
            true => TenantKey::Str(key.to_owned()),
            false => TenantKey::Int(key.parse().map_err(|_| {
                Error::invalid(format!(
                    "the shard key `{}` holds integers, and the key is {key:?}",
                    column.name
                ))
            })?),
        };
        self.catch_up()?;
        if !self.packs_to_restore(&of)?.is_empty() {
            self.use_store(&self.cluster().within(MARKER_TIME))?;
        }
        let (of, slot) = (std::sync::Arc::new(of), SlotRange::slot_of(key.hash()));
        let shard = of.states().into_iter().find(|(slots, _)| slots.contains(slot));
        let (slots, state) = shard.ok_or_else(|| Error::corrupt("the snapshot lacks a shard"))?;
        let step = |segment| {
            let (engine, of, key) = (self.clone(), of.clone(), key.clone());
            TenantRestore { engine, of, key, slots, segment, dir: None, hold: None }
        };
        Ok(StagedSegment::all(state)?.into_iter().map(step).collect())
    }
}

impl TenantRestore {
    /// The names of the files that it needs on the disk.
    pub fn names(&self) -> Vec<String> {
        self.segment.names().map(|name| file_name(self.slots, name)).collect()
    }

    /// Begins these files, which take `bytes`.
    ///
    /// # Errors
    /// `Exhausted` if the disk has no room, `Unavailable` if it fails.
    pub fn create(&mut self, bytes: u64) -> Result<Vec<StagedFile>> {
        let (disk, root) = (&*self.engine.options().disk, self.engine.catalogue().staging_dir());
        disk.create_dir_all(&root).map_err(|error| unusable(&root, error))?;
        self.engine.check_room(&root, bytes)?;
        let dir = self.dir.insert(root.join(self.engine.unused_folder(&root)?));
        disk.create_dir_all(dir).map_err(|error| unusable(dir, error))?;
        self.segment.names().map(|name| StagedFile::new(disk, dir.join(name))).collect()
    }

    /// The name of the pack, if that has values of the tenant.
    ///
    /// # Errors
    /// `Corrupt` naming what is wrong with the files.
    pub fn needed_pack(&mut self) -> Result<Option<String>> {
        let Some(name) = self.segment.pack().map(|pack| pack_file_name(pack)) else {
            return Ok(None);
        };
        Ok((!self.open()?.1.is_empty()).then_some(name))
    }

    /// Puts a copy of that pack into the store.
    ///
    /// # Errors
    /// As [`Staging::upload`](super::Staging::upload).
    pub fn upload(
        &mut self,
        parts: &mut dyn Iterator<Item = Result<Bytes>>,
        cancel: &Cancel,
    ) -> Result<()> {
        let pack = self.segment.pack().expect("it has asked for its pack");
        let (copy, hold) = self.engine.background().tiers().upload_copy(pack, parts, cancel)?;
        (*pack, self.hold) = (copy, Some(hold));
        Ok(())
    }

    /// Upserts the tenant's rows, and counts them. Columns are matched by name.
    ///
    /// # Errors
    /// `Invalid` if the rows do not fit the target, and those of a write.
    pub fn write(mut self, cancel: &Cancel) -> Result<u64> {
        let ((view, rows), mut done) = (self.open()?, 0);
        let (schema, background) = (&self.of.spec.schema, self.engine.background());
        while done < rows.len() {
            let target = self.target()?;
            self.note_origins(&target)?;
            let sources =
                rows[done..].iter().take(limits::FETCH_ROWS_MAX).map(|row| (&view.file.rows, *row));
            let fetcher = Fetcher::new(background.tiers(), Reach::Store, cancel.clone());
            let mut batch = first_rows(schema, sources.collect(), &fetcher)?;
            let renumber = |id: &mut ColumnId| {
                let then = schema.columns().iter().find(|column| column.id == *id);
                let now = then.and_then(|column| target.spec.schema.column(&column.name));
                now.inspect(|column| *id = column.id).is_some()
            };
            batch.vectors.retain_mut(|(id, _)| renumber(id));
            batch.null_vectors.retain_mut(|(id, _)| renumber(id));
            batch.scalars.retain_mut(|(id, _)| renumber(id));
            for repeats in 0.. {
                background.pause(target.write_delay());
                cancel.check()?;
                let Err(error) = target.write_blocking(Write::Upsert(batch.clone()), None) else {
                    break;
                };
                background
                    .pause(error.retry_hint().filter(|_| repeats < REPEATS_MAX).ok_or(error)?);
            }
            done += batch.ids.len();
        }
        Ok(done as u64)
    }

    /// Lets an erasure in the snapshot's collection name the target, and the other way round.
    fn note_origins(&self, target: &CollectionHandle) -> Result<()> {
        let origins = self.of.origins_of(target.live()?.entry.family(target.id));
        if self.engine.catalogue().read(|state| state.erasures.origins.contains(&origins)) {
            return Ok(());
        }
        self.engine.note_erasure(ErasureCommand::Restored(origins)).map(drop)
    }

    /// The segment, and the tenant's rows in the order in which their values are stored.
    fn open(&mut self) -> Result<(SealedView, Vec<u32>)> {
        let dir = self.dir.as_ref().expect("its files were created");
        let view = self.segment.open(&*self.engine.options().disk, dir, &self.of.spec.schema)?;
        let mut rows =
            Vec::from_iter(view.file.run_of((&self.key).into()).filter(|row| view.is_live(*row)));
        if let Some(far) = &view.file.rows.far {
            rows.sort_unstable_by_key(|row| far.position_of(*row));
        }
        Ok((view, rows))
    }

    /// The collection to write to, which is created if it is missing.
    fn target(&self) -> Result<CollectionHandle> {
        let (SnapshotCollection { database, spec, notes, .. }, engine) = (&*self.of, &self.engine);
        if engine.collection(database, &spec.name).is_err_and(|it| it.kind() == ErrorKind::NotFound)
        {
            let notes = (!notes.is_unset()).then(|| notes.bytes());
            engine.create_with_notes(database, spec.clone(), notes, None)?;
        }
        let target = engine.collection(database, &spec.name)?;
        let (then, now) = (&spec.schema, &target.spec.schema);
        let key = |of: &Schema| of.shard_key().map(|column| column.name.clone());
        let has_other_model = then.embeddings().any(|(column, old)| {
            now.embeddings().any(|(it, new)| it.name == column.name && new.own_name != old.own_name)
        });
        // Rights were checked by this name, so it must not lead elsewhere.
        let fault = if target.spec.name != spec.name {
            "is an alias"
        } else if key(then) != key(now) || has_other_model {
            "has another shard key or model than in the snapshot"
        } else {
            return Ok(target);
        };
        Err(Error::invalid(format!("`{}` {fault}; restore into another name", spec.name)))
    }
}

impl Drop for TenantRestore {
    fn drop(&mut self) {
        if let Some(dir) = &self.dir
            && let Err(error) = self.engine.options().disk.remove_dir_all(dir)
        {
            tracing::warn!("{} is left for the next start to remove: {error}", dir.display());
        }
    }
}
