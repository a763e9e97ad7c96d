//! Giving sealed segments the indexes that they should have.

use super::Indexes;
use super::measuring::{Measured, Measuring};
use super::origin::Origin;
use crate::background::{Background, BuildPlace, WorkBytes};
use crate::shard::files::{FileKind, IndexEntry};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;
use vicinal_index::{Index, Known, Progress, RowMap, Vectors};
use vicinal_planner::{Learned, shortfall};
use vicinal_segment::{BuiltIndex, SealedView, SegmentFile, SegmentView};
use vicinal_types::{Cancel, ColumnId, Error, IndexParams, Result, SegmentId, VectorType};

/// Indexes that are queued or being built, by segment and column.
pub(super) type Builds = BTreeMap<(SegmentId, ColumnId), Arc<Build>>;

/// An index build that is queued or running.
#[derive(Debug)]
pub struct Build {
    params: IndexParams,
    pub(crate) progress: Progress,
    is_running: AtomicBool,
    place: BuildPlace,
    /// When it failed, if it did; it is tried again after a while. Rank: a leaf.
    failed_at: Mutex<Option<Instant>>,
    /// Bytes that the build takes, estimated.
    bytes: u64,
    /// Cancelled when the shard stops or the index is no longer needed.
    cancel: Cancel,
}

impl Build {
    fn new(params: IndexParams, place: BuildPlace, bytes: u64, cancel: Cancel) -> Arc<Self> {
        let (progress, is_running, failed_at) = Default::default();
        Arc::new(Self { params, progress, is_running, place, failed_at, bytes, cancel })
    }

    /// The name of the index being built.
    pub fn name(&self) -> String {
        self.params.to_string()
    }

    /// The progress, 0 to 1.
    pub fn progress(&self) -> f64 {
        let total = self.progress.total();
        if total == 0 { 0.0 } else { self.progress.done() as f64 / total as f64 }
    }

    /// Bytes that it takes in memory now.
    pub fn bytes(&self) -> u64 {
        if self.is_running.load(Ordering::Relaxed) { self.bytes } else { 0 }
    }
}

impl Indexes {
    /// The vector columns of a sealed segment whose index differs from the chosen one.
    pub(crate) fn missing_indexes(&self, view: &SealedView) -> Vec<(ColumnId, IndexParams)> {
        if self.base.awaits_pack(view) || self.is_represented(view) {
            return Vec::new();
        }
        let settings = self.base.settings();
        let wanted = settings.schema.searched_vectors().filter_map(|(column, _)| {
            let params = view.choice(column)?.choice.params;
            (params_of(view.index(column)) != params).then_some((column, params))
        });
        // An index for a former metric is taken away.
        let former =
            view.indexes.iter().filter(|of| !of.is_interim && settings.schema.has_left(of.column));
        former.map(|built| (built.column, IndexParams::Flat)).chain(wanted).collect()
    }

    /// Whether all vector columns of a segment have the indexes that are declared.
    pub(crate) fn has_vector_indexes(&self, view: &SealedView) -> bool {
        self.has_choices(view) && self.missing_indexes(view).is_empty()
    }

    /// Whether a segment has all indexes that it should have, and is in its tier.
    pub fn is_indexed(&self, view: &SealedView) -> bool {
        self.has_vector_indexes(view)
            && self.has_scalar_indexes(view)
            && !self.base.is_misplaced(view)
    }

    /// Whether a segment is in the other tier than it should be.
    pub fn is_misplaced(&self, view: &SealedView) -> bool {
        self.base.is_misplaced(view)
    }

    /// The queued or running build for a column of a segment.
    pub fn build_of(&self, segment: SegmentId, column: ColumnId) -> Option<Arc<Build>> {
        let build = self.builds.lock().get(&(segment, column)).cloned();
        build.filter(|build| build.failed_at.lock().is_none())
    }

    /// The running build of the merge that will replace a segment.
    pub fn merge_build_of(&self, segment: SegmentId, column: ColumnId) -> Option<Arc<Build>> {
        self.merge_builds.lock().get(&(segment, column))?.upgrade()
    }

    /// Shows the build of a merge under its inputs, until the result is dropped.
    pub(crate) fn show_merge_build(
        &self,
        inputs: &[SegmentId],
        column: ColumnId,
        params: IndexParams,
    ) -> Arc<Build> {
        let build = Build::new(params, BuildPlace::Queue, 0, Cancel::never());
        let mut shown = self.merge_builds.lock();
        shown.retain(|_, build| build.strong_count() > 0);
        shown.extend(inputs.iter().map(|input| ((*input, column), Arc::downgrade(&build))));
        build
    }

    /// Whether the last attempt to build an index of a segment failed.
    pub(super) fn has_failed_build(&self, segment: SegmentId) -> bool {
        let builds = self.builds.lock();
        builds.iter().any(|((of, _), build)| *of == segment && build.failed_at.lock().is_some())
    }

    /// Stops the builds of segments that a merge will replace. They would delay the merge, and
    /// their indexes would be discarded.
    pub(crate) fn stop_builds(&self, segments: &[SegmentId]) {
        let builds = self.builds.lock();
        let of_segments = builds.iter().filter(|((of, _), _)| segments.contains(of));
        of_segments.for_each(|(_, build)| build.cancel.cancel());
    }

    /// Stops the builds for metrics that their columns no longer have, unless they take an index away.
    fn stop_former_builds(&self) {
        let (settings, builds) = (self.base.settings(), self.builds.lock());
        let former = builds.iter().filter(|((_, column), build)| {
            build.params != IndexParams::Flat && settings.schema.has_left(*column)
        });
        former.for_each(|(_, build)| build.cancel.cancel());
    }

    /// Bytes that running builds take.
    pub(crate) fn build_bytes(&self) -> u64 {
        self.builds.lock().values().map(|build| build.bytes()).sum()
    }

    /// Forgets the builds of segments that a merge has replaced.
    pub(crate) fn forget_builds(&self, is_replaced: impl Fn(SegmentId) -> bool) {
        self.builds.lock().retain(|(segment, _), _| !is_replaced(*segment));
    }

    /// Queues the builds of all missing indexes that are not queued yet.
    pub fn request_builds(self: &Arc<Self>) {
        self.stop_former_builds();
        self.request_scalar_indexes();
        self.request_analysis();
        self.request_choices();
        let Some(background) = self.base.background.upgrade() else {
            return;
        };
        for segment in &self.base.view().segments {
            let SegmentView::Sealed(view) = segment else {
                continue;
            };
            if self.awaits_merge(view) || !self.has_choices(view) {
                continue;
            }
            for (column, params) in self.missing_indexes(view) {
                // Taking an index away is no build, so every replica does it.
                if params == IndexParams::Flat || self.is_builder(view.file.id) {
                    self.request_build(&background, view, column, params);
                }
            }
        }
    }

    /// Copies indexes to faster memory in the background, while there is room.
    pub fn request_copies(self: &Arc<Self>) {
        let Some(background) = self.base.background.upgrade() else {
            return;
        };
        let memory = Arc::clone(background.hot_memory());
        let wanted: Vec<_> = self
            .base
            .view()
            .segments
            .iter()
            .filter_map(|segment| match segment {
                SegmentView::Sealed(view) => Some(view.clone()),
                SegmentView::Memory(_) => None,
            })
            .filter(|view| view.indexes.iter().any(|built| built.wants_copy(&memory)))
            .collect();
        if wanted.is_empty() || self.is_copying.swap(true, Ordering::AcqRel) {
            return;
        }
        let this = Arc::clone(self);
        let pools = Arc::clone(background.pools());
        let submitted = background.flushers().submit(move || {
            for view in wanted {
                let built = view.indexes.iter().filter(|built| built.wants_copy(&memory));
                // Memory is allocated on the node of the thread that touches it first.
                pools.on_node(view.file.node(&pools), || {
                    built.for_each(|built| built.copy_to(&memory, &view.file, &*this.base.clock));
                });
            }
            this.is_copying.store(false, Ordering::Release);
        });
        if submitted.is_err() {
            self.is_copying.store(false, Ordering::Release);
        }
    }

    fn request_build(
        self: &Arc<Self>,
        background: &Arc<Background>,
        view: &SealedView,
        column: ColumnId,
        params: IndexParams,
    ) {
        let key = (view.file.id, column);
        let mut builds = self.builds.lock();
        if let Some(known) = builds.get(&key) {
            let failed_at = *known.failed_at.lock();
            if failed_at.is_none() || self.base.is_soon_after(failed_at) {
                return;
            }
        }
        let Some(part) = view.file.rows.stored_vectors(column) else { return };
        let kind = view.file.rows.vectors_at_hand(column).unwrap_or(part).vectors.vector_type();
        let rows = u64::from(view.file.rows.len());
        let work = WorkBytes::of_index(rows, kind, &params);
        let under_way = builds.values().find(|build| build.failed_at.lock().is_none());
        let Some(place) = background.build_place(under_way.map(|build| build.place)) else {
            return;
        };
        let build = Build::new(params, place, work.memory, self.base.cancel.part());
        let (this, view, job) = (Arc::clone(self), view.clone(), Arc::clone(&build));
        let run = move |pool: &rayon::ThreadPool| this.run_build(&view, column, &job, pool);
        if background.start_build(place, work, run) {
            builds.insert(key, build);
        }
    }

    /// Why a build cannot start, if it lacks memory or disk space.
    pub fn build_waits(
        &self,
        sealed: &SegmentFile,
        kind: VectorType,
        params: &IndexParams,
    ) -> Option<String> {
        let work = WorkBytes::of_index(sealed.rows.len().into(), kind, params);
        let what = format!("building {params}");
        let refused = self.base.background.upgrade()?.check_job(&what, work).err()?;
        Some(refused.to_string())
    }

    fn run_build(
        self: &Arc<Self>,
        view: &SealedView,
        column: ColumnId,
        build: &Build,
        pool: &rayon::ThreadPool,
    ) {
        build.is_running.store(true, Ordering::Relaxed);
        if self.is_merging(view.file.id) || build.cancel.check().is_err() {
            // The merge makes an index of its own.
            self.builds.lock().remove(&(view.file.id, column));
            return;
        }
        let started = self.base.clock.now();
        // A panic of the build would leave it "running" for ever.
        let build_it = AssertUnwindSafe(|| self.build(view, column, build, pool));
        let outcome = catch_unwind(build_it)
            .unwrap_or_else(|_| Err(Error::internal("the index build ended with a panic")));
        let seconds = self.base.clock.now().saturating_duration_since(started).as_secs_f64();
        build.is_running.store(false, Ordering::Relaxed);
        let is_stopped = build.cancel.check().is_err();
        match &outcome {
            Err(_) if !is_stopped => *build.failed_at.lock() = Some(self.base.clock.now()),
            Ok(()) | Err(_) => drop(self.builds.lock().remove(&(view.file.id, column))),
        }
        match outcome {
            Ok(()) => {
                metrics::histogram!("vicinal_index_build_seconds").record(seconds);
                metrics::counter!("vicinal_index_builds_total").increment(1);
                let (segment, rows) = (view.file.id, view.file.rows.len());
                tracing::info!(group = %self.base.group, %segment, rows, seconds, "built {}", build.name());
            }
            Err(_) if is_stopped => {}
            Err(error) => {
                metrics::counter!("vicinal_index_build_failures_total").increment(1);
                tracing::warn!(group = %self.base.group, "an index build failed and is tried again: {error}");
            }
        }
    }

    fn build(
        &self,
        view: &SealedView,
        column: ColumnId,
        build: &Build,
        pool: &rayon::ThreadPool,
    ) -> Result<()> {
        let params = build.params;
        if params == IndexParams::Flat {
            return self.install_index(view.file.id, column, None);
        }
        let (progress, cancel) = (&build.progress, &build.cancel);
        let rows = RowMap::consecutive(&Vec::from_iter(0..view.file.rows.len()), 0);
        let origin = Vec::from_iter(Origin::new(view, column, &rows));
        let column_of = (column, &origin[..]);
        let built = self.write_index(&view.file, column_of, &params, progress, cancel, pool)?;
        let Some((file, mut built)) = built else { return Ok(()) };
        self.move_to_memory(&mut built, &view.file);
        let installed = self.install_index(view.file.id, column, Some((file, built)));
        if installed.is_err() {
            self.files.remove_unnamed(&[self.files.path(FileKind::Index, file)]);
        }
        installed
    }

    /// Copies a new index to faster memory before searches arrive, if there is room.
    pub(crate) fn move_to_memory(&self, built: &mut BuiltIndex, sealed: &SegmentFile) {
        let Some(background) = self.base.background.upgrade() else { return };
        let (memory, pools) = (background.hot_memory(), background.pools());
        if built.wants_copy(memory) {
            pools.on_node(sealed.node(pools), || built.move_to(memory, sealed, &*self.base.clock));
        }
    }

    /// Builds and measures an index, and makes its file durable. Does nothing if the column was
    /// dropped. Earlier graphs of the same rows speed up the build.
    pub(crate) fn write_index(
        &self,
        sealed: &SegmentFile,
        (column, origins): (ColumnId, &[Origin<'_>]),
        params: &IndexParams,
        progress: &Progress,
        cancel: &Cancel,
        pool: &rayon::ThreadPool,
    ) -> Result<Option<(u64, BuiltIndex)>> {
        self.files.check_manifest()?;
        let Some(part) = sealed.rows.vectors(column) else {
            return Ok(None);
        };
        let background = self.base.background.upgrade();
        let _metering = background.as_ref().and_then(|background| background.meter().begin(pool));
        let random_seed = self.base.group.0 << 32 | sealed.id.0;
        let params = params.with_seed(random_seed);
        let index = self.make_index(&params, &part.vectors, origins, pool, progress, cancel)?;
        // The build may have pushed rows out of memory, and measuring reads them here and there.
        sealed.look_for_pages();
        let measuring =
            Measuring { index: &index, vectors: &part.vectors, pool, seed: random_seed, cancel };
        let Measured { curves, ledger } = measuring.after(origins)?;
        let spec = self.base.index_spec(column);
        if let Some(reached) = curves.first().and_then(|curve| shortfall(&curve.points, &spec)) {
            metrics::counter!("vicinal_index_recall_shortfalls_total").increment(1);
            let wanted = spec.min_recall.get();
            tracing::warn!(group = %self.base.group, segment = %sealed.id, "{params} reaches recall {reached:.3} where min_recall is {wanted}: searches that ask for more compare every row, unless another index does better");
        }
        let file = self.files.write_index(&index)?;
        drop(index);
        let remove = |_: &_| self.files.remove(&[self.files.path(FileKind::Index, file)]);
        let (index, file_bytes) = self.files.open_index(file, part).inspect_err(remove)?;
        background.inspect(|background| background.meter().count_build());
        let built = BuiltIndex::new(column, index, curves, Learned::default(), file_bytes);
        built.auditor.amend(|own| *own = ledger);
        Ok(Some((file, built)))
    }

    /// Builds an index in memory. The build starts from earlier graphs of its rows, or from a
    /// device's results if a device has room.
    pub(crate) fn make_index(
        &self,
        params: &IndexParams,
        vectors: &Vectors,
        origins: &[Origin<'_>],
        pool: &rayon::ThreadPool,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Index> {
        let formers = origins.iter().filter_map(Origin::former).collect();
        let mut known = Known::of(formers, params, vectors.len());
        let is_of_graphs = u64::from(matches!(known, Known::Formers(_)));
        metrics::counter!("vicinal_index_builds_of_graphs_total").increment(is_of_graphs);
        let background = self.base.background.upgrade();
        let inserted = vectors.len() as usize - known.placed_rows();
        background.as_ref().inspect(|background| background.meter().count_inserts(inserted as u64));
        let devices = background.and_then(|background| background.devices().cloned());
        if let (Known::Nothing, Some(devices)) = (&known, devices) {
            known = devices.known(params, vectors, pool, cancel)?;
        }
        Ok(Index::build_knowing(params, (vectors, known), pool, progress, cancel)?)
    }

    /// Names the index in the manifest, then lets searches see it; `None` takes
    /// the column's index away.
    pub(crate) fn install_index(
        &self,
        segment: SegmentId,
        column: ColumnId,
        built: Option<(u64, BuiltIndex)>,
    ) -> Result<()> {
        let path = |file| self.files.path(FileKind::Index, file);
        let obsolete = self.files.commit_segment(segment, |entry| {
            let replaced = entry.indexes.extract_if(.., |index| index.column == column);
            let obsolete: Vec<_> = replaced.map(|index| path(index.file)).collect();
            if let Some((file, built)) = &built {
                entry.indexes.push(IndexEntry::new(*file, built));
            }
            obsolete
        })?;
        let Some(obsolete) = obsolete else {
            // A merge has replaced the segment, and the new one has its own index.
            let unused = built.map(|(file, _)| path(file));
            self.files.remove(unused.as_slice());
            return Ok(());
        };
        let mut state = self.base.state.write();
        for sealed in state.sealed.iter_mut().filter(|sealed| sealed.view.file.id == segment) {
            sealed.view.indexes.retain(|index| index.column != column);
        }
        if let Some((_, built)) = built {
            let built = Arc::new(built);
            for sealed in state.sealed.iter_mut().filter(|sealed| sealed.view.file.id == segment) {
                sealed.view.indexes.push(Arc::clone(&built));
                if let Some(part) = sealed.view.file.rows.vectors(column) {
                    part.codes.clear();
                }
            }
        }
        for sealed in state.sealed.iter_mut().filter(|sealed| sealed.view.file.id == segment) {
            if self.missing_indexes(&sealed.view).is_empty() {
                sealed.view.forget_interims();
            }
        }
        self.base.publish(&mut state);
        drop(state);
        self.files.remove(&obsolete);
        Ok(())
    }

    /// Gives the copy of one index back, if there is any.
    pub fn give_back_copy(&self) -> bool {
        let view = self.base.view.load();
        let sealed = view.segments.iter().filter_map(|segment| match segment {
            SegmentView::Sealed(sealed) => Some(sealed),
            SegmentView::Memory(_) => None,
        });
        let mut indexes = sealed.flat_map(|sealed| &sealed.indexes);
        let copied = indexes.find(|index| index.copied_bytes() > 0);
        copied.inspect(|index| index.give_back_copy()).is_some()
    }
}

/// The planner's parameters for a column's index. A missing or interim index counts as a scan.
pub fn params_of(built: Option<&BuiltIndex>) -> IndexParams {
    let to_stay = built.filter(|built| !built.is_interim);
    to_stay.map_or(IndexParams::Flat, |built| built.index().params().with_seed(0))
}
