//! Giving sealed segments the indexes of scalar columns that are declared.
//!
//! All scalar indexes of a segment are in one file, which is rewritten when a declaration changes.
//! That takes a second or two for a million rows. Until the file exists, filters read the
//! columns. A merge that builds its vector indexes writes this file too.
//!
//! The same job writes the postings that a segment lacks.

use super::Indexes;
use crate::background::WorkBytes;
use crate::shard::files::FileKind;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Instant;
use vicinal_segment::{ScalarIndexes, SealedView, SegmentView, StoredPostings};
use vicinal_types::{Error, Result, SegmentId};

/// Segments whose scalar indexes are queued or being built (`None`), or the time when their last
/// build failed.
pub(super) type ScalarBuilds = BTreeMap<SegmentId, Option<Instant>>;

impl Indexes {
    /// Whether all scalar columns of a segment have the indexes and postings that are declared.
    pub(crate) fn has_scalar_indexes(&self, view: &SealedView) -> bool {
        let schema = &self.base.settings().schema;
        view.scalar_indexes.are_as_declared(schema, &view.file.rows)
            && self.has_postings(&view.file)
            && self.has_multi_indexes(&view.file)
    }

    /// Whether a segment's scalar indexes are queued or being built.
    pub fn builds_scalar_indexes(&self, segment: SegmentId) -> bool {
        self.scalar_builds.lock().get(&segment).is_some_and(Option::is_none)
    }

    /// Queues the missing scalar indexes that are not queued yet.
    pub(crate) fn request_scalar_indexes(self: &Arc<Self>) {
        let Some(background) = self.base.background.upgrade() else {
            return;
        };
        for segment in &self.base.view().segments {
            let SegmentView::Sealed(view) = segment else {
                continue;
            };
            let id = view.file.id;
            if self.has_scalar_indexes(view) || self.is_merging(id) {
                continue;
            }
            let mut builds = self.scalar_builds.lock();
            match builds.get(&id) {
                Some(None) => continue,
                Some(failed_at) if self.base.is_soon_after(*failed_at) => continue,
                Some(Some(_)) | None => {}
            }
            let bytes = view.file.largest_scalar_bytes(&self.base.settings().schema);
            // Without room it is asked for again.
            let postings = self.lacking_postings_bytes(&view.file);
            let of_postings = StoredPostings::write_bytes(postings, view.file.rows.len());
            let of_multi = self.multi_cost(&view.file);
            let needed = WorkBytes {
                memory: bytes.max(of_postings).max(of_multi.memory),
                disk: bytes + postings + of_multi.disk,
                given_back: 0,
            };
            let Some(share) = background.work().take(needed) else { return };
            let (this, view) = (Arc::clone(self), view.clone());
            let job = move || {
                this.run_scalar_build(&view);
                drop(share);
            };
            if background.scalar_builders().submit(job).is_ok() {
                builds.insert(id, None);
            }
        }
    }

    fn run_scalar_build(self: &Arc<Self>, view: &SealedView) {
        let id = view.file.id;
        let started = self.base.clock.now();
        // A panic would leave it "running" for ever.
        let build = AssertUnwindSafe(|| {
            self.build_scalar_indexes(view).and_then(|()| self.build_multi_indexes(&view.file))
        });
        let outcome = catch_unwind(build)
            .unwrap_or_else(|_| Err(Error::internal("building scalar indexes ended with a panic")));
        let mut builds = self.scalar_builds.lock();
        match outcome {
            Ok(()) => {
                builds.remove(&id);
                let seconds =
                    self.base.clock.now().saturating_duration_since(started).as_secs_f64();
                metrics::histogram!("vicinal_scalar_index_build_seconds").record(seconds);
                tracing::info!(group = %self.base.group, segment = %id, seconds, "built scalar indexes");
            }
            Err(error) => {
                builds.insert(id, Some(self.base.clock.now()));
                if self.base.cancel.check().is_ok() {
                    tracing::warn!(group = %self.base.group, segment = %id, "scalar indexes were not built and are tried again: {error}");
                }
            }
        }
    }

    fn build_scalar_indexes(&self, view: &SealedView) -> Result<()> {
        self.base.cancel.check()?;
        self.files.check_manifest()?;
        let schema = Arc::clone(&self.base.settings().schema);
        self.build_postings(&view.file)?;
        if view.scalar_indexes.are_as_declared(&schema, &view.file.rows) {
            return Ok(());
        }
        let known = (&*view.scalar_indexes, &view.file.rows);
        let Some(file) = self.files.write_scalar_indexes(known, &schema, &self.base.cancel)? else {
            return self.install_scalar_indexes(view, None);
        };
        let installed = self
            .files
            .open_scalar_indexes(file, &view.file.rows, &schema)
            .and_then(|indexes| self.install_scalar_indexes(view, Some((file, indexes))));
        if installed.is_err() {
            self.files.remove_unnamed(&[self.files.path(FileKind::ScalarIndexes, file)]);
        }
        installed
    }

    /// Names the file in the manifest, then publishes it to searches. `None` removes the current
    /// file.
    pub(crate) fn install_scalar_indexes(
        &self,
        view: &SealedView,
        built: Option<(u64, ScalarIndexes)>,
    ) -> Result<()> {
        let id = view.file.id;
        let path = |file| self.files.path(FileKind::ScalarIndexes, file);
        let file = built.as_ref().map(|(file, _)| *file);
        let obsolete = self
            .files
            .commit_segment(id, |entry| std::mem::replace(&mut entry.scalar_indexes, file))?;
        let Some(obsolete) = obsolete else {
            // The segment was merged with others meanwhile.
            self.files.remove(file.map(path).as_slice());
            return Ok(());
        };
        let indexes = built.map(|(_, indexes)| indexes).unwrap_or_default();
        let indexes = Arc::new(indexes);
        let mut state = self.base.state.write();
        for sealed in state.sealed.iter_mut().filter(|sealed| sealed.view.file.id == id) {
            sealed.view.scalar_indexes = Arc::clone(&indexes);
        }
        self.base.publish(&mut state);
        drop(state);
        self.files.remove(obsolete.map(path).as_slice());
        Ok(())
    }
}
