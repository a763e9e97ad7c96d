//! Fences: the entries of a replicated shard's log that say which schema holds from there on.
//!
//! The catalogue is another Raft group, so each node learns of a new schema at another place of the
//! shard's log. A fence therefore carries the schema itself, and apply never looks at the catalogue.
//! The first fence also turns a shard that was alone into a replicated one.

use super::{Settings, Shard};
use crate::command::format::{self, Kind};
use crate::command::{CommandTime, Header, encode_own};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use vicinal_types::limits::CLOCK_AHEAD_MAX;
use vicinal_types::{DatabaseId, Error, Result, Schema};

/// A fence takes one commit, so a write that waits for it may soon be repeated.
const RETRY_AFTER: Duration = Duration::from_millis(10);

/// A version of the collection's schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fence {
    pub(crate) version: u32,
    pub(super) schema: Schema,
}

/// The two sources of a shard's settings.
pub(super) struct Fences {
    /// The settings by this node's catalogue.
    declared: Arc<Settings>,
    /// The manifest's fence and the later ones, with their places in the log.
    applied: Vec<(u64, Fence)>,
    /// Whether a fence of this replica waits for its outcome.
    is_proposing: bool,
}

impl Fence {
    /// The schema by which rows are read and stored behind this fence.
    ///
    /// Any vector column may be missing. Before its first fence a shard follows the catalogue, which
    /// may drop a column while that fence is on its way.
    pub(crate) fn schema(&self) -> Schema {
        self.schema.with_nullable_vectors()
    }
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

impl Shard {
    /// Whether the shard has or had other replicas. Its log then decides its schema and segments.
    pub fn is_replicated(&self) -> bool {
        self.is_replicated.load(Ordering::Acquire)
    }

    /// The settings by this node's catalogue.
    pub fn declared(&self) -> Arc<Settings> {
        Arc::clone(&self.fences.lock().declared)
    }

    /// Takes the catalogue's settings; the next maintenance round builds what they ask for. A
    /// replicated shard keeps its schema until the next fence.
    pub fn set_settings(&self, settings: Settings) {
        let mut fences = self.fences.lock();
        fences.declared = Arc::new(settings);
        self.put_in_force(&fences);
    }

    /// Readies the leader for a write that is about to be proposed. The fence of the write's schema
    /// is proposed if the log lacks it.
    ///
    /// # Errors
    /// `Unavailable` if the write should be repeated shortly. `Conflict` if its clock is wrong.
    pub fn prepare(self: &Arc<Self>, command: &[u8]) -> Result<()> {
        let Some(replicas) = &self.replicas else { return Ok(()) };
        let stamp = format::stamp_of(command).map_err(|error| Error::invalid(error.to_string()))?;
        if stamp.has_expiry {
            self.check_clock(stamp.wall_micros)?;
        }
        let known = if self.is_replicated() || replicas.is_shared() {
            self.fence_version()
        } else {
            self.settings.load().schema_version
        };
        let (shard, version) = (self.group, stamp.schema_version);
        if version <= known {
            return Ok(());
        }
        self.tend_fence();
        Err(Error::unavailable(format!(
            "shard {shard} does not have version {version} of the schema yet; retry"
        ))
        .retry_after(RETRY_AFTER))
    }

    /// Proposes a fence if this replica leads, and the catalogue has a schema that the log lacks.
    pub(super) fn tend_fence(self: &Arc<Self>) {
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
        let shard = Arc::downgrade(self);
        // After a failure the fence is still missing, and the next call proposes it again.
        let done = move |_| {
            shard.upgrade().inspect(|shard| shard.fences.lock().is_proposing = false);
        };
        replicas.propose(self.encode_own(Kind::Fence, text), Box::new(done));
    }

    /// Encodes a command that the shard proposes itself.
    pub(crate) fn encode_own(&self, kind: Kind, text: String) -> Bytes {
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

    /// The settings for files that replace some of the manifest's.
    pub(crate) fn durable_settings(&self) -> Arc<Settings> {
        let fence = self.manifest.lock().body.fence.clone();
        self.behind(fence.as_ref(), &self.declared())
    }

    /// Applies the fence at `index`, in a shard whose files reach up to `durable`. A former leader may
    /// have proposed it already, or a newer one.
    pub(super) fn apply_fence(&self, (index, fence): (u64, Fence), durable: u64) {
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
        self.settings.store(self.behind(fences.at(u64::MAX), &fences.declared));
    }

    /// The declared settings with the schema of a fence.
    fn behind(&self, fence: Option<&Fence>, declared: &Arc<Settings>) -> Arc<Settings> {
        let fence = fence.filter(|_| !vicinal_storage::Bug::SchemaNotAwaited.is_on(&*self.disk));
        let Some(fence) = fence else { return Arc::clone(declared) };
        Arc::new(Settings {
            schema: Arc::new(fence.schema()),
            schema_version: fence.version,
            dropped: Vec::new(),
            ..Settings::clone(declared)
        })
    }

    /// Refuses a write that would take rows for expired long before the leader does.
    fn check_clock(&self, wall_micros: u64) -> Result<()> {
        let ahead = Duration::from_micros(wall_micros.saturating_sub(self.clock.unix_micros()));
        if ahead <= CLOCK_AHEAD_MAX {
            return Ok(());
        }
        let (shard, ahead, max) = (self.group, ahead.as_secs(), CLOCK_AHEAD_MAX.as_secs());
        Err(Error::conflict(format!(
            "the clock of the node that took this write is {ahead} s ahead of the leader of shard {shard}, and a collection with a ttl allows {max} s; synchronise the nodes' clocks"
        )))
    }
}
