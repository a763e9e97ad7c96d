//! From memory to files: a frozen segment becomes a sealed one.
//!
//! The order of the steps makes a crash harmless at any point:
//! 1. the segment's file, the tombstones against older segments and the recent
//!    request ids are written and made durable, under names nobody refers to;
//! 2. one manifest names them all together with the position up to which they
//!    hold every write;
//! 3. searches see the sealed segment in place of the frozen one;
//! 4. the log is purged up to that position, replaced files are removed.
//!
//! Only writes up to the frozen segment's position go into the files. Later tombstones are
//! recreated when their writes are replayed from the log.

use super::files::{Addition, Ended};
use super::files::{
    Body, FileKind, Files, IdRange, Layout, PinnedShard, SegmentEntry, TombstonesEntry, digest,
};
use super::write::WriteNote;
use super::write::{PastSplit, Remembered, SealedState};
use super::{Settings, Shard};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use vicinal_segment::{
    Arrangement, Dropped, KeptRows, MemorySegment, MemoryView, Retained, SealedView, SegmentFile,
    SegmentPart, Tombstone,
};
use vicinal_storage::Bug;
use vicinal_storage::LogPosition;
use vicinal_types::{Cancel, Error, Result, SegmentId};

/// Maximum number of sealed segments kept in memory until they have their index. Without a limit,
/// builds that are slower than writes would fill the memory.
const INTERIMS_MAX: usize = 4;

/// The part of the state that a flush writes: everything up to `at`.
struct Batch {
    at: LogPosition,
    /// The oldest frozen segment and its siblings.
    segments: Vec<Frozen>,
    /// All tombstones of each sealed segment up to `at`.
    tombstones: Vec<(SegmentId, Vec<Tombstone>)>,
    requests: Remembered,
    /// The digests of the sealed segments. Those from before a shard was replicated are new.
    digests: Vec<(SegmentId, u64)>,
    layout: Option<Layout>,
    splits: Vec<PastSplit>,
    notes: Vec<WriteNote>,
}

/// A segment of a batch.
struct Frozen {
    view: MemoryView,
    /// Rows to be sealed, ascending: those not deleted up to the batch's position.
    kept: Vec<u32>,
    /// Their order in the file. It is found when that is written.
    order: OnceLock<Arrangement>,
    /// The tombstones of the other rows.
    ended: Vec<Tombstone>,
}

impl Frozen {
    fn new(segment: &MemorySegment) -> Self {
        let view = segment.view.clone();
        let mut kept: Vec<u32> = (0..view.row_count).filter(|row| view.is_live(*row)).collect();
        kept.extend(segment.late_tombstones.iter().map(|tombstone| tombstone.row));
        kept.sort_unstable();
        Self { view, kept, order: OnceLock::new(), ended: segment.early_tombstones.clone() }
    }
}

impl Shard {
    /// Queues a flush unless one is queued or running. If the queue is full, the next maintenance
    /// round tries again.
    pub fn request_flush(self: &Arc<Self>) {
        let Some(background) = self.base.background.upgrade() else {
            return;
        };
        let failed_at = self.files.flush_failed_at();
        if self.base.is_soon_after(failed_at) || self.is_flushing.swap(true, Ordering::AcqRel) {
            return;
        }
        let shard = Arc::clone(self);
        let submitted = background.flushers().submit(move || shard.run_flush());
        if submitted.is_err() {
            self.is_flushing.store(false, Ordering::Release);
        }
    }

    /// Whether a frozen segment or a fork waits for a flush.
    pub fn has_files_to_write(&self) -> bool {
        self.has_frozen() || self.splits.lacks_fork()
    }

    /// Seals one segment, then queues behind the other shards for the next. Busy shards must not
    /// monopolise the workers: the log can only be purged up to the slowest shard, and would keep
    /// growing.
    fn run_flush(self: &Arc<Self>) {
        if self.has_files_to_write() && self.is_flushed() {
            let started = self.base.clock.now();
            // A panic would leave the shard "flushing" for ever.
            let flush = catch_unwind(AssertUnwindSafe(|| {
                if self.splits.has_due_fork(&self.base) {
                    self.write_fork()
                } else {
                    self.flush_oldest()
                }
            }));
            let outcome =
                flush.unwrap_or_else(|_| Err(Error::internal("the flush ended with a panic")));
            let now = self.base.clock.now();
            let seconds = now.saturating_duration_since(started).as_secs_f64();
            metrics::histogram!("vicinal_flush_seconds").record(seconds);
            // A dropped shard has lost its folder. That is no failure, and there is no next attempt.
            let failure = outcome.as_ref().err().filter(|_| self.base.cancel.check().is_ok());
            metrics::counter!("vicinal_flush_failures_total").increment(failure.is_some().into());
            if let Some(error) = failure {
                tracing::warn!(group = %self.group, "a flush failed and is tried again: {error}");
            }
            self.files.note_flush(outcome, now);
        }
        self.is_flushing.store(false, Ordering::Release);
        self.release_deletes();
        self.indexes.request_builds();
        if self.has_files_to_write() && self.is_flushed() {
            self.request_flush();
        }
    }

    /// Seals the oldest frozen segment and its siblings.
    fn flush_oldest(&self) -> Result<()> {
        let _sealing = self.files.lock_sealing();
        let Some(batch) = self.batch() else {
            return Ok(());
        };
        self.files.check_manifest()?;
        if let Some(background) = self.base.background.upgrade() {
            let bytes = batch.segments.iter().map(|frozen| frozen.view.row_bytes() as u64).sum();
            background.disk_room().check_flush(bytes)?;
        }
        let mut written = Written::default();
        let files = self.write_files(&batch, &mut written);
        self.files.misorder(batch.at, files.as_ref().map_or(&[], |(_, obsolete)| obsolete));
        let named = files.and_then(|files| {
            self.name_files(&batch, &written)?;
            Ok(files)
        });
        let (sealed, obsolete) = match named {
            Ok(files) => files,
            Err(error) => {
                // The next attempt writes new files, and a full disk needs the space.
                self.files.remove_unnamed(&written.paths(&self.files));
                return Err(error);
            }
        };
        self.install(sealed, &batch, &written);
        self.files.report_durable(batch.at);
        self.files.remove(&obsolete);
        metrics::counter!("vicinal_flushes_total").increment(1);
        Ok(())
    }

    /// One manifest edit makes durable everything up to the batch's position.
    fn name_files(&self, batch: &Batch, written: &Written) -> Result<()> {
        // Index builds may have added files since, so change only this flush's entries.
        self.files.commit_past(&written.past, |body| {
            body.set_applied(batch.at);
            body.applied_micros = self.applied_micros();
            body.written_micros = batch.notes.last().map_or(body.written_micros, |of| of.micros);
            body.needs.has_long_texts |= self.has_long_texts();
            let next = batch.segments.iter().map(|frozen| SegmentId(frozen.view.id.0 + 1));
            body.next_segment = next.fold(body.next_segment, SegmentId::max);
            body.splits.clone_from(&batch.splits);
            body.queries = self.indexes.queries();
            body.fence = self.base.fence_at(batch.at.index);
            body.layout = batch.layout.clone().filter(|_| body.fence.is_some());
            for (segment, digest) in &batch.digests {
                body.segment(*segment).into_iter().for_each(|entry| entry.digest = Some(*digest));
            }
            self.files.misname(body, |body| written.enter(body));
        })
    }

    fn batch(&self) -> Option<Batch> {
        let state = self.base.state.read();
        // A verify may have found damage while this flush waited for its lock.
        let oldest = state.memory.first().filter(|_| state.damaged.is_empty())?;
        let at = oldest.frozen_at.filter(|at| !self.splits.holds_back(at.index))?;
        let siblings = state.memory[1..].iter().take_while(|segment| segment.view.is_sibling);
        let segments: Vec<_> = std::iter::once(oldest).chain(siblings).map(Frozen::new).collect();
        let of_segment = |segment: &SealedState| {
            (segment.view.file.id, segment.tombstones_up_to(at.index).to_vec())
        };
        let tombstones = state.sealed.iter().map(of_segment).collect();
        let requests = state.requests.up_to(at.index);
        let digests = state.digests().collect();
        let layout =
            self.base.peers().map(|_| self.merges.layout(state.memory[segments.len()].view.id));
        let splits = state.splits.iter().copied().filter(|of| of.index <= at.index).collect();
        let notes = state.notes.iter().copied().take_while(|of| of.index <= at.index).collect();
        Some(Batch { at, segments, tombstones, requests, digests, layout, splits, notes })
    }

    /// Writes the batch's files; returns the sealed segments and the files that
    /// they replace.
    fn write_files(
        &self,
        batch: &Batch,
        written: &mut Written,
    ) -> Result<(Vec<Option<SegmentFile>>, Vec<PathBuf>)> {
        let mut obsolete = Vec::new();
        let before = self.files.manifest(Body::clone);
        // Read the settings after the batch, so that they know every column of its rows.
        let settings = self.base.settings_at(batch.at.index);
        let sealed =
            batch.segments.iter().map(|frozen| self.write_rows(frozen, &settings, written));
        let sealed = sealed.collect::<Result<_>>()?;
        for (segment, tombstones) in &batch.tombstones {
            let entry = before.segments.iter().find(|entry| entry.id == *segment);
            let old = entry.and_then(|entry| entry.tombstones);
            if tombstones.len() as u64 == old.map_or(0, |old| old.count) {
                continue;
            }
            written.tombstones.push((*segment, self.files.write_tombstones(tombstones)?));
            obsolete.extend(old.map(|old| self.files.path(FileKind::Tombstones, old.file)));
        }
        if !batch.requests.is_empty() {
            written.requests = Some(self.files.write_requests(&batch.requests)?);
            let old = before.requests_file;
            obsolete.extend(old.map(|old| self.files.path(FileKind::Requests, old)));
        }
        for frozen in &batch.segments {
            self.write_ended(frozen, &settings, &mut written.past)?;
        }
        self.files.add_notes(&mut written.past, &batch.notes)?;
        Ok((sealed, obsolete))
    }

    /// Gives the past the rows that ended before their segment was frozen.
    fn write_ended(&self, frozen: &Frozen, settings: &Settings, past: &mut Addition) -> Result<()> {
        let (view, mut ended) = (&frozen.view, frozen.ended.clone());
        if ended.is_empty() || Bug::FlushForgetsDeadRows.is_on(&**self.files.disk()) {
            return Ok(());
        }
        let row_bytes = view.row_bytes() as u64 / u64::from(view.row_count);
        self.files.add_past(past, Ended::of(&ended, row_bytes), |past| {
            ended.sort_unstable_by_key(|of| of.row);
            let parts =
                SegmentPart::of_memory(view, &Vec::from_iter(ended.iter().map(|of| of.row)));
            self.files.copy_to_past(past, &parts, &ended, &settings.schema)
        })
    }

    /// Writes the file of a segment, unless all its rows are deleted.
    fn write_rows(
        &self,
        frozen: &Frozen,
        settings: &Settings,
        written: &mut Written,
    ) -> Result<Option<SegmentFile>> {
        let Frozen { view, kept, order, .. } = frozen;
        if kept.is_empty() {
            return Ok(None);
        }
        let file = self.files.take_file();
        let (schema, dropped) = (&settings.schema, Dropped::Kept(&settings.dropped));
        let parts = SegmentPart::of_memory(view, kept);
        let order = order.get_or_init(|| SegmentPart::arrange(&parts));
        self.files.write_rows(
            file,
            &parts,
            vicinal_segment::Written { schema, dropped, head: None, order },
        )?;
        let rows = u32::try_from(kept.len()).expect("rows have 32-bit offsets");
        let sealed = self.files.open_rows(file, view.id, schema, None);
        // The file is noted even if it cannot be opened, so that it is removed then.
        let ids = sealed.as_ref().ok().and_then(|sealed| IdRange::of(&sealed.rows.ids));
        let digest = self.base.peers().and(sealed.as_ref().ok()).map(|sealed| digest(&sealed.rows));
        let entry = written.segments.push_mut(SegmentEntry {
            ids,
            digest,
            ..SegmentEntry::new(view.id, file, rows)
        });
        let sealed = sealed?;
        self.indexes.code_sealed(view, &sealed);
        let kept = view.chunks.iter().zip(&parts).map(|(of, part)| KeptRows {
            shelf: &of.chunk.postings,
            rows: part.rows,
            kept: &part.kept,
        });
        entry.postings = self.files.write_all_postings(
            (&Vec::from_iter(kept), order),
            &sealed,
            &Cancel::never(),
        )?;
        Ok(Some(sealed))
    }

    /// Lets searches see the sealed segments in place of the oldest frozen ones.
    fn install(&self, sealed: Vec<Option<SegmentFile>>, batch: &Batch, written: &Written) {
        let mut state = self.base.state.write();
        state.durable = batch.at.index;
        batch.notes.last().inspect(|last| state.flushed_write_micros = last.micros);
        state.notes = state.notes.split_off(batch.notes.len());
        for (sealed, Frozen { kept, order, .. }) in sealed.into_iter().zip(&batch.segments) {
            let frozen = state.memory.remove(0);
            let Some((sealed, order)) = sealed.zip(order.get()) else { continue };
            let mut view = SealedView {
                file: Arc::new(sealed),
                indexes: Vec::new(),
                scalar_indexes: Arc::default(),
                // Profiling the vectors takes longer than writing them. It happens right after the
                // flush, so that writers do not wait for it.
                choices: Arc::default(),
                live: None,
                deleted_count: 0,
                retained: None,
                succession: None,
            };
            let mut tombstones = frozen.late_tombstones;
            for tombstone in &mut tombstones {
                let place = kept.binary_search(&tombstone.row);
                let place = place.expect("rows deleted after the freeze were kept");
                tombstone.row =
                    order.place(u32::try_from(place).expect("rows have 32-bit offsets"));
                view.delete(tombstone.row);
            }
            if frozen.view.succession.is_some() {
                let source = |row| order.sources().map_or(row, |sources| sources[row] as usize);
                let proxies = (0..kept.len()).map(|row| frozen.view.proxy_of(kept[source(row)]));
                view.set_proxies(proxies.collect());
            }
            // The interim already has these deletions, and is told of later ones.
            let interims = state.sealed.iter().filter(|of| of.view.retained.is_some()).count();
            let is_in_order = order.sources().is_none();
            if is_in_order && interims < INTERIMS_MAX && !self.indexes.has_vector_indexes(&view) {
                view.retained = Retained::new(frozen.view, kept);
            }
            let entry = written.segments.iter().find(|entry| entry.id == view.file.id);
            let digest = entry.and_then(|entry| entry.digest);
            state.sealed.push(SealedState { view, tombstones, digest, moved: Vec::new() });
        }
        self.base.publish(&mut state);
    }

    /// Freezes the growing segment. Returns the position that files must reach to hold every write
    /// acknowledged so far, or `None` if they already do.
    pub fn freeze_up_to_now(&self) -> Option<LogPosition> {
        self.base.freeze_if(|state| state.first_change.is_some()).or_else(|| {
            self.base.state.read().memory.iter().rev().find_map(|segment| segment.frozen_at)
        })
    }

    /// Pins the files if they hold the log up to an index. Otherwise it sees to it that they will,
    /// and the caller asks again.
    ///
    /// # Errors
    /// As [`Files::pin`], and `Unavailable` if the last flush failed or the log seals nothing.
    pub fn pin_from(self: &Arc<Self>, index_min: u64) -> Result<Option<PinnedShard>> {
        if !self.seal_up_to(index_min)? {
            return self.is_freezing().map(|_| None);
        }
        self.files.pin().map(Some)
    }

    /// Says whether the files hold the log up to an index. Otherwise it sees to it that they will.
    ///
    /// # Errors
    /// `Corrupt` if a segment is damaged, `Unavailable` if the last flush failed.
    pub fn seal_up_to(self: &Arc<Self>, index: u64) -> Result<bool> {
        let is_sealed = self.files.manifest(Body::applied).index >= index;
        if !is_sealed && self.base.state.read().applied.index >= index {
            self.seal_for_pin()?;
        }
        Ok(is_sealed)
    }

    /// Begins to seal all writes that are applied. Returns an index that is not before any of them.
    pub fn begin_sealing(self: &Arc<Self>) -> u64 {
        self.files.forget_flush_failure();
        let position = self.freeze_up_to_now().inspect(|_| self.request_flush());
        position.unwrap_or_else(|| self.files.manifest(Body::applied)).index
    }

    /// Lets the manifest reach the position that is applied now, even if nothing was written since
    /// the last flush. It never waits.
    fn seal_soon(self: &Arc<Self>) {
        self.base.freeze_if(|_| true);
        self.request_flush();
    }

    /// Moves the manifest on. A flush that is under way may be enough, so a caller that keeps asking
    /// does not make many small segments.
    pub(crate) fn seal_for_pin(self: &Arc<Self>) -> Result<()> {
        self.view().check_whole()?;
        if !self.has_frozen() {
            self.seal_soon();
            return Ok(());
        }
        self.request_flush();
        self.files.flush_failure().map_or(Ok(()), |failure| {
            Err(Error::unavailable(format!("shard {} cannot be sealed: {failure}", self.group)))
        })
    }
}

/// Files that are durable but not yet in the manifest.
#[derive(Default)]
struct Written {
    segments: Vec<SegmentEntry>,
    tombstones: Vec<(SegmentId, TombstonesEntry)>,
    requests: Option<u64>,
    past: Addition,
}

impl Written {
    /// The files' paths.
    fn paths(&self, folder: &Files) -> Vec<PathBuf> {
        let rows = self.segments.iter().flat_map(SegmentEntry::files);
        let tombstones =
            self.tombstones.iter().map(|(_, entry)| (FileKind::Tombstones, entry.file));
        let requests = self.requests.iter().map(|file| (FileKind::Requests, *file));
        let files = rows.chain(tombstones).chain(requests);
        files
            .map(|(kind, file)| folder.path(kind, file))
            .chain(self.past.paths.iter().cloned())
            .collect()
    }

    fn enter(&self, body: &mut Body) {
        for (segment, tombstones) in &self.tombstones {
            if let Some(entry) = body.segment(*segment) {
                entry.tombstones = Some(*tombstones);
            }
        }
        body.segments.extend(self.segments.iter().cloned());
        if self.requests.is_some() {
            body.requests_file = self.requests;
        }
    }
}
