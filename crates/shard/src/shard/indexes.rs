//! The indexes of a shard's segments: choosing and building them.

mod build;
mod choice;
mod extensions;
mod growing_graphs;
mod inheritance;
mod interim_codes;
mod interim_lists;
mod measuring;
mod multi;
mod offers;
mod origin;
mod partial;
mod postings;
mod renumbering;
mod scalar;
mod shadow;
mod turns;

pub use build::{Build, params_of};
pub(crate) use extensions::Relinked;
pub(crate) use inheritance::Replaced;
pub(crate) use offers::{Readiness, Taken};
pub(crate) use origin::Origin;
pub use shadow::Shadow;
pub(crate) use turns::{Lacking, Verdict};

use super::base::Base;
use super::files::Files;
use arc_swap::ArcSwap;
use build::Builds;
use choice::{Choosing, Counted};
use growing_graphs::Seen;
use parking_lot::Mutex;
use scalar::ScalarBuilds;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use turns::Turns;
use vicinal_segment::{SealedView, SegmentView};
use vicinal_types::{ColumnId, SegmentId};

/// The choices and builds of a shard's indexes.
pub struct Indexes {
    base: Arc<Base>,
    files: Arc<Files>,
    /// Counts of queries and writes, by kind.
    counted: Counted,
    /// Whether indexes are being chosen anew.
    choosing: Choosing,
    /// Columns of segments whose index is queued or being built.
    builds: Mutex<Builds>,
    /// Segments whose scalar indexes are queued or being built. Rank: a leaf.
    scalar_builds: Mutex<ScalarBuilds>,
    /// Which replica builds the indexes that are lacking.
    turns: Mutex<Turns>,
    /// Whether a job that copies indexes is queued or running.
    is_copying: AtomicBool,
    /// Whether a job that inserts rows into graphs is queued or running.
    is_growing: AtomicBool,
    /// Whether a job that makes the postings of chunks is queued.
    is_analysing: AtomicBool,
    /// The growing segment as of the last check. Rank: a leaf.
    seen_growing: Mutex<Seen>,
    /// The inputs of the merges that are queued or run.
    merging: ArcSwap<Vec<SegmentId>>,
    /// The builds of those merges, under each of their inputs. Rank: a leaf.
    merge_builds: Mutex<BTreeMap<(SegmentId, ColumnId), Weak<Build>>>,
    /// Whether new segments wait for the end of a load.
    is_holding: AtomicBool,
}

impl Indexes {
    pub(super) fn new(base: Arc<Base>, files: Arc<Files>) -> Self {
        Self {
            counted: Counted::new(files.manifest(|body| body.queries)),
            base,
            files,
            choosing: Choosing::default(),
            builds: Mutex::default(),
            scalar_builds: Mutex::default(),
            turns: Mutex::default(),
            is_copying: AtomicBool::new(false),
            is_growing: AtomicBool::new(false),
            is_analysing: AtomicBool::new(false),
            seen_growing: Mutex::default(),
            merging: ArcSwap::default(),
            merge_builds: Mutex::default(),
            is_holding: AtomicBool::new(false),
        }
    }

    /// Takes the segments that merges are about to replace. They get no new indexes.
    pub(super) fn set_merging(&self, segments: Vec<SegmentId>) {
        self.merging.store(Arc::new(segments));
    }

    pub(super) fn set_holding(&self, is_holding: bool) {
        self.is_holding.store(is_holding, Ordering::Release);
    }

    pub(super) fn is_holding(&self) -> bool {
        self.is_holding.load(Ordering::Acquire)
    }

    /// Whether a segment needs no vector index, since its rows have proxies or are deleted by now, but for a few
    /// that are scanned.
    pub fn is_represented(&self, view: &SealedView) -> bool {
        (!view.all_hosts().is_empty() || view.live_count() == 0)
            && !view.has_built_index()
            && self.are_scanned(view.live_count() - u64::from(view.successor_count()))
    }

    /// Whether so many rows are too few for an index in any column.
    pub(super) fn are_scanned(&self, rows: u64) -> bool {
        let settings = self.base.settings();
        let mut columns = settings.schema.searched_vectors();
        rows == 0 || columns.all(|(column, _)| rows < self.base.index_spec(column).flat_below_rows)
    }

    /// Whether a segment waits for its first vector index.
    pub fn is_new(&self, view: &SealedView) -> bool {
        view.indexes.iter().all(|built| built.is_interim) && !self.has_vector_indexes(view)
    }

    /// Whether a segment gets no index of its own, because a merge is about to replace it.
    pub fn awaits_merge(&self, view: &SealedView) -> bool {
        // In this order, since the merge is announced before the holding ends.
        self.is_holding() && self.is_new(view) || self.is_merging(view.file.id)
    }

    /// Whether an index, a copy or an interim structure is lacking. A partial index counts too,
    /// because it must go when its filter is forgotten.
    pub(super) fn have_pending_work(&self) -> bool {
        let Some(background) = self.base.background.upgrade() else { return false };
        let is_pending = |segment: &SegmentView| match segment {
            SegmentView::Sealed(sealed) => {
                !self.is_indexed(sealed)
                    || sealed.indexes.iter().any(|built| {
                        built.wants_copy(background.hot_memory())
                            || !built.partial.values().is_empty()
                    })
            }
            SegmentView::Memory(_) => false,
        };
        let view = self.base.view();
        self.is_growing.load(Ordering::Acquire)
            || self.is_holding()
            || self.lacks_interims(&view)
            || view.segments.iter().any(is_pending)
    }

    fn is_merging(&self, segment: SegmentId) -> bool {
        self.merging.load().contains(&segment)
    }
}
