//! Keeps the postings of all segments as they are declared.
//!
//! Apply analyses nothing, so a worker follows it. A flush and a merge write the files of their
//! segment. Here they are written only for an index that is new, or whose file was lost.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use vicinal_segment::{
    Arrangement, KeptRows, Recipe, Rows, SegmentFile, SegmentView, Shelf, View, analyse_far, delay,
};
use vicinal_tier::{Fetcher, Reach};
use vicinal_types::{ColumnId, Error, Result};

use super::Indexes;
use crate::shard::files::FileKind;

/// Writers are delayed while more text waits for its postings. A search would have to analyse it.
const WAITING_BYTES_MAX: u64 = 8 << 20;

/// With so many bytes more, the delay is the longest.
const WAITING_BYTES_ROOM: u64 = 32 << 20;

impl Indexes {
    /// Queues the making of postings for the rows in memory, if they lack some.
    pub(crate) fn request_analysis(self: &Arc<Self>) {
        let recipes = self.base.recipes.load();
        if recipes.is_empty() || self.is_analysing.load(Ordering::Acquire) {
            return;
        }
        let is_settled =
            |(shelf, rows): (&Shelf, &Rows)| recipes.iter().all(|of| shelf.is_settled(of, rows));
        if chunks(&self.base.view()).all(is_settled)
            || self.is_analysing.swap(true, Ordering::AcqRel)
        {
            return;
        }
        let this = Arc::clone(self);
        let job = move || {
            // From here on, new rows queue the next job.
            this.is_analysing.store(false, Ordering::Release);
            if let Err(error) = this.analyse_chunks()
                && this.base.cancel.check().is_ok()
            {
                tracing::warn!(group = %this.base.group, "new rows lack their postings: {error}");
            }
        };
        if self.base.background.upgrade().is_none_or(|all| all.analysers().submit(job).is_err()) {
            self.is_analysing.store(false, Ordering::Release);
        }
    }

    /// How long to delay a write, so that analysis keeps up.
    pub(crate) fn analysis_delay(&self) -> Duration {
        let of_recipe = |recipe: &Recipe| -> u64 {
            chunks(&self.base.view()).map(|(shelf, rows)| shelf.waiting_bytes(recipe, rows)).sum()
        };
        let waiting: u64 = self.base.recipes.load().iter().map(of_recipe).sum();
        delay(waiting.saturating_sub(WAITING_BYTES_MAX), WAITING_BYTES_ROOM)
    }

    /// Whether a segment has the files that are declared, and no others.
    pub(super) fn has_postings(&self, file: &SegmentFile) -> bool {
        self.lacking_postings_bytes(file) == 0
            && file.postings.others(&self.base.recipes.load()).is_empty()
    }

    /// About the bytes of the postings that a segment should have.
    pub(crate) fn postings_bytes(&self, file: &SegmentFile) -> u64 {
        file.postings.file_bytes() + self.lacking_postings_bytes(file)
    }

    /// The same, for those that have no file yet.
    pub(super) fn lacking_postings_bytes(&self, file: &SegmentFile) -> u64 {
        let recipes = self.base.recipes.load();
        let lacking = recipes.iter().filter(|recipe| file.postings.stored_bytes(recipe).is_none());
        lacking.map(|recipe| recipe.value_bytes(&file.rows)).sum()
    }

    /// Writes the files that a segment lacks, and removes those of dropped indexes.
    pub(super) fn build_postings(&self, segment: &SegmentFile) -> Result<()> {
        let (recipes, cancel) = (self.base.recipes.load_full(), &self.base.cancel);
        let (shelf, rows) = (&segment.postings, &segment.rows);
        for index in shelf.others(&recipes) {
            self.name_postings(segment, index, None)?;
            shelf.forget(index);
        }
        for recipe in recipes.iter().filter(|recipe| shelf.stored_bytes(recipe).is_none()) {
            if recipe.is_far(rows) && !shelf.is_complete(recipe, rows) {
                let tiers = self
                    .base
                    .tiers()
                    .ok_or_else(|| Error::unavailable("this node has no store"))?;
                analyse_far(
                    segment,
                    recipe,
                    &Fetcher::new(&tiers, Reach::Store, cancel.clone()),
                    cancel,
                )?;
            }
            let all = KeptRows { shelf, rows, kept: &Vec::from_iter(0..rows.len()) };
            let (file, stored) =
                self.files.write_postings(recipe, (&[all], &Arrangement::default()), cancel)?;
            self.name_postings(segment, recipe.id, Some(file)).inspect_err(|_| {
                self.files.remove_unnamed(&[self.files.path(FileKind::Postings, file)]);
            })?;
            shelf.store(recipe.id, stored);
        }
        Ok(())
    }

    fn analyse_chunks(&self) -> Result<()> {
        let recipes = self.base.recipes.load_full();
        for (shelf, rows) in chunks(&self.base.view()) {
            recipes.iter().try_for_each(|recipe| shelf.settle(recipe, rows, &self.base.cancel))?;
        }
        Ok(())
    }

    /// Replaces the file of an index in the manifest, and removes the one that is left over.
    pub(crate) fn name_postings(
        &self,
        segment: &SegmentFile,
        index: ColumnId,
        file: Option<u64>,
    ) -> Result<()> {
        let replaced = self.files.commit_segment(segment.id, |entry| {
            let old = entry.postings.extract_if(.., |(own, _)| *own == index).next();
            entry.postings.extend(file.map(|file| (index, file)));
            old.map(|(_, file)| file)
        })?;
        // If a merge has replaced the segment, that is the new one.
        let left = replaced.unwrap_or(file).map(|file| self.files.path(FileKind::Postings, file));
        self.files.remove(left.as_slice());
        Ok(())
    }
}

fn chunks(view: &View) -> impl Iterator<Item = (&Shelf, &Rows)> {
    let in_memory =
        view.segments.iter().filter(|segment| matches!(segment, SegmentView::Memory(_)));
    in_memory.flat_map(SegmentView::shelves).map(|(_, shelf, rows)| (shelf, rows))
}
