//! What all parts of a shard stand on: its segments, the settings in force, and its place among
//! the replicas. It knows no files, no index builds and no merges.

mod fences;
mod freezes;
mod replicas;
mod tier;

pub(super) use replicas::Decision;

use super::replica::Replicas;
use super::write::{Fence, State};
use super::{RETRY_PAUSE, Settings, ShardOptions};
use crate::background::Background;
use arc_swap::ArcSwap;
use fences::Fences;
use freezes::WantedFreeze;
use parking_lot::{Mutex, RwLock};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use vicinal_segment::{Recipe, View};
use vicinal_storage::Disk;
use vicinal_types::{
    Cancel, Clock, CollectionId, ColumnId, Error, GroupId, IndexSpec, Result, SegmentId, VectorType,
};

/// The state that the parts of a shard share.
pub(crate) struct Base {
    pub(super) group: GroupId,
    pub(super) collection: CollectionId,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) background: Weak<Background>,
    pub(super) replicas: Option<Arc<dyn Replicas>>,
    /// Set when the shard is dropped or the node stops: builds end early.
    pub(super) cancel: Cancel,
    /// Guards segments and id maps, rank 2: never held across IO.
    pub(super) state: RwLock<State>,
    /// Only [`publish`](Self::publish) replaces it.
    pub(super) view: ArcSwap<View>,
    /// The ordering timestamp of the last applied command.
    pub(super) applied_micros: AtomicU64,
    /// Only the fences replace them.
    pub(super) settings: ArcSwap<Settings>,
    /// The text indexes and sparse columns by this node's catalogue, which searches go by.
    pub(super) recipes: ArcSwap<Vec<Recipe>>,
    /// The same for the columns with several vectors a row.
    pub(super) multi_columns: ArcSwap<Vec<(ColumnId, VectorType)>>,
    /// Guards the sources of the settings. Rank: a leaf.
    fences: Mutex<Fences>,
    /// Set under the state's lock, and never cleared.
    is_replicated: AtomicBool,
    /// Rank: a leaf.
    wanted_freeze: Mutex<Option<WantedFreeze>>,
    /// Whether something has happened since the ticker last looked.
    pub(super) is_woken: AtomicBool,
    /// Each is called at the next view, with the state locked. Rank: a leaf.
    pub(super) watchers: Mutex<Vec<Weak<dyn Fn() + Send + Sync>>>,
    /// Only asked for planted bugs.
    disk: Arc<dyn Disk>,
}

impl Base {
    /// The base of a shard whose manifest has this state, fence and timestamp.
    pub(super) fn new(
        options: &ShardOptions,
        state: State,
        fence: Option<Fence>,
        applied_micros: u64,
    ) -> Self {
        let ShardOptions { settings, clock, replicas, .. } = options;
        let began_shared = replicas.as_ref().is_some_and(|replicas| replicas.began_shared());
        let base = Self {
            group: options.group,
            collection: options.collection,
            clock: Arc::clone(clock),
            background: options.background.clone(),
            replicas: replicas.clone(),
            cancel: Cancel::new(Arc::clone(clock), None),
            view: ArcSwap::from_pointee(state.view()),
            state: RwLock::new(state),
            applied_micros: AtomicU64::new(applied_micros),
            settings: ArcSwap::from_pointee(settings.clone()),
            recipes: ArcSwap::default(),
            multi_columns: ArcSwap::default(),
            is_replicated: AtomicBool::new(began_shared || fence.is_some()),
            fences: Mutex::new(Fences::new(settings.clone(), fence)),
            wanted_freeze: Mutex::default(),
            watchers: Mutex::default(),
            is_woken: AtomicBool::new(true),
            disk: Arc::clone(&options.disk),
        };
        base.put_in_force(&base.fences.lock());
        base
    }

    /// The current view for searches.
    pub(crate) fn view(&self) -> Arc<View> {
        self.view.load_full()
    }

    /// The settings in force.
    pub(crate) fn settings(&self) -> Arc<Settings> {
        self.settings.load_full()
    }

    /// The ordering timestamp of the last applied command.
    pub(crate) fn applied_micros(&self) -> u64 {
        self.applied_micros.load(Ordering::Acquire)
    }

    /// Cancels builds because the shard is closing.
    pub(crate) fn stop(&self) {
        self.cancel.cancel();
    }

    /// Whether frozen segments may be flushed. They may not while a segment is damaged: the
    /// commands that deleted its rows must stay in the log until it is repaired.
    pub(crate) fn is_flushed(&self) -> bool {
        self.view.load().damaged.is_empty()
    }

    /// Whether a frozen segment waits for its file.
    pub(crate) fn has_frozen(&self) -> bool {
        self.view.load().frozen_count() > 0
    }

    /// Lets searches see the state; called with the state locked.
    pub(crate) fn publish(&self, state: &mut State) {
        state.published += 1;
        self.view.store(Arc::new(state.view()));
        self.watchers.lock().drain(..).filter_map(|of| of.upgrade()).for_each(|watcher| watcher());
        self.wake();
    }

    /// Brings the shard back into the ticker's rounds. Call it after the change.
    pub(crate) fn wake(&self) {
        self.is_woken.store(true, Ordering::Release);
    }

    /// Whether something failed so recently that it should not be tried again yet.
    pub(crate) fn is_soon_after(&self, failed_at: Option<Instant>) -> bool {
        failed_at.is_some_and(|at| self.clock.now().saturating_duration_since(at) < RETRY_PAUSE)
    }

    /// Whether work that can wait should leave the CPU to writes.
    pub(crate) fn is_held_back(&self) -> bool {
        self.background.upgrade().is_some_and(|all| all.rush.holds_back(self.clock.now()))
    }

    /// Runs a job on a worker for transfers, or drops it if there is no room. Says which.
    pub(crate) fn on_worker(&self, job: impl FnOnce() + Send + 'static) -> bool {
        self.background.upgrade().is_some_and(|all| all.transfers().submit(job).is_ok())
    }

    /// The declared index of a column.
    pub(crate) fn index_spec(&self, column: ColumnId) -> IndexSpec {
        self.settings().indexes.get(&column).copied().unwrap_or_default()
    }

    /// The digest of a sealed segment: a hash over the ids and versions of its rows, in order. Only
    /// replicated shards compute it.
    pub(crate) fn digest(&self, segment: SegmentId) -> Option<u64> {
        let state = self.state.read();
        state.sealed[state.sealed_at(segment)?].digest
    }

    /// Checks that a view has all rows of the slots that the shard has after so many splits.
    pub(crate) fn check_all_rows(&self, view: &View, splits: u32) -> Result<()> {
        view.check_whole()?;
        if view.splits != splits {
            let reason = format!("shard {} is ending a split on this node; retry", self.group);
            return Err(Error::unavailable(reason).retry_after(Duration::from_millis(10)));
        }
        Ok(())
    }
}
