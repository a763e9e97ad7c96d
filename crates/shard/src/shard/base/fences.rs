//! Fences: the entries of a replicated shard's log that say which schema holds from there on.
//!
//! The catalogue is another Raft group, so each node learns of a new schema at another place of the
//! shard's log. A fence therefore carries the schema itself, and apply never looks at the catalogue.
//! The first fence also turns a shard that was alone into a replicated one.

use super::Base;
use crate::command::format::Kind;
use crate::command::{CommandTime, Header, encode_own};
use crate::shard::Settings;
use crate::shard::write::Fence;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use vicinal_segment::Recipe;
use vicinal_types::{DatabaseId, Schema};

/// The two sources of a shard's settings.
pub(super) struct Fences {
    /// The settings by this node's catalogue.
    declared: Arc<Settings>,
    /// The manifest's fence and the later ones, with their places in the log.
    applied: Vec<(u64, Fence)>,
    /// Whether a fence of this replica waits for its outcome.
    is_proposing: bool,
}

impl Fences {
    pub(super) fn new(declared: Settings, stored: Option<Fence>) -> Self {
        let applied = stored.into_iter().map(|fence| (0, fence)).collect();
        Self { declared: Arc::new(declared), applied, is_proposing: false }
    }

    fn at(&self, index: u64) -> Option<&Fence> {
        self.applied.iter().rev().find(|(at, _)| *at <= index).map(|(_, fence)| fence)
    }

    /// The version of the last fence, or zero.
    fn version(&self) -> u32 {
        self.applied.last().map_or(0, |(_, fence)| fence.version)
    }
}

impl Base {
    /// Whether the shard has or had other replicas. Its log then decides its schema and segments.
    pub(crate) fn is_replicated(&self) -> bool {
        self.is_replicated.load(Ordering::Acquire)
    }

    /// Marks the shard as replicated, under the state's lock. Says whether it was alone until now.
    pub(crate) fn become_replicated(&self) -> bool {
        !self.is_replicated.swap(true, Ordering::AcqRel)
    }

    /// The settings by this node's catalogue.
    pub(crate) fn declared(&self) -> Arc<Settings> {
        Arc::clone(&self.fences.lock().declared)
    }

    /// Takes the catalogue's settings; the next maintenance round builds what they ask for. A
    /// replicated shard keeps its schema until the next fence.
    pub(crate) fn set_settings(&self, settings: Settings) {
        let mut fences = self.fences.lock();
        fences.declared = Arc::new(settings);
        self.put_in_force(&fences);
    }

    /// Proposes a fence if this replica leads, and the catalogue has a schema that the log lacks.
    pub(crate) fn tend_fence(self: &Arc<Self>) {
        let Some(replicas) = &self.replicas else { return };
        let is_leader = replicas.leader().is_some_and(|leader| leader.replica == replicas.own());
        if !is_leader || !(self.is_replicated() || replicas.is_shared()) {
            return;
        }
        let mut fences = self.fences.lock();
        if fences.is_proposing || fences.declared.schema_version <= fences.version() {
            return;
        }
        fences.is_proposing = true;
        let declared = Arc::clone(&fences.declared);
        drop(fences);
        let fence =
            Fence { version: declared.schema_version, schema: Schema::clone(&declared.schema) };
        let text = serde_json::to_string(&fence).expect("a schema is always JSON");
        let base = Arc::downgrade(self);
        // After a failure the fence is still missing, and the next call proposes it again.
        let done = move |_| {
            base.upgrade().inspect(|base| base.fences.lock().is_proposing = false);
        };
        replicas.propose(self.encode_own((Kind::Fence, 1), text), Box::new(done));
    }

    /// Encodes a command that the shard proposes itself.
    pub(crate) fn encode_own(&self, kind: (Kind, u32), text: String) -> Bytes {
        let wall_micros = self.clock.unix_micros();
        let order_micros = wall_micros.max(self.applied_micros().saturating_add(1));
        let header = Header {
            database: DatabaseId(0),
            collection: self.collection,
            schema_version: self.settings.load().schema_version,
            request: None,
            time: CommandTime { wall_micros, order_micros },
        };
        encode_own(&header, kind, text)
    }

    /// The version of the last applied fence, or zero.
    pub(crate) fn fence_version(&self) -> u32 {
        self.fences.lock().version()
    }

    /// The last fence up to an index that is not before the manifest's.
    pub(crate) fn fence_at(&self, index: u64) -> Option<Fence> {
        self.fences.lock().at(index).cloned()
    }

    /// The settings for files that end at an index. A start opens them with the same schema, and
    /// replays the later fences.
    pub(crate) fn settings_at(&self, index: u64) -> Arc<Settings> {
        let fences = self.fences.lock();
        self.behind(fences.at(index), &fences.declared)
    }

    /// The declared settings with the schema of a manifest's fence.
    pub(crate) fn settings_behind(&self, fence: Option<&Fence>) -> Arc<Settings> {
        self.behind(fence, &self.declared())
    }

    /// Applies the fence at `index`, in a shard whose files reach up to `durable`. A former leader may
    /// have proposed it already, or a newer one.
    pub(crate) fn apply_fence(&self, (index, fence): (u64, Fence), durable: u64) {
        let mut fences = self.fences.lock();
        if fence.version <= fences.version() {
            return;
        }
        let stored = fences.applied.iter().rposition(|(at, _)| *at <= durable);
        fences.applied.drain(..stored.unwrap_or(0));
        fences.applied.push((index, fence));
        self.put_in_force(&fences);
    }

    /// Publishes the settings that follow from the catalogue and the last fence.
    pub(super) fn put_in_force(&self, fences: &Fences) {
        let schema = &fences.declared.schema;
        self.recipes.store(Arc::new(
            Recipe::all(schema).into_iter().chain(Recipe::successors(schema)).collect(),
        ));
        let multi = fences.declared.schema.multi_columns().map(|(column, kind)| (column.id, kind));
        self.multi_columns.store(Arc::new(multi.collect()));
        self.settings.store(self.behind(fences.at(u64::MAX), &fences.declared));
        self.wake();
    }

    /// The declared settings with the schema of a fence. Metrics stay as declared, since no outcome of
    /// a write depends on them.
    fn behind(&self, fence: Option<&Fence>, declared: &Arc<Settings>) -> Arc<Settings> {
        let fence = fence.filter(|_| !vicinal_storage::Bug::SchemaNotAwaited.is_on(&*self.disk));
        let Some(fence) = fence else { return Arc::clone(declared) };
        Arc::new(Settings {
            schema: Arc::new(fence.schema().with_metrics_of(&declared.schema)),
            schema_version: fence.version,
            dropped: Vec::new(),
            ..Settings::clone(declared)
        })
    }
}
