//! A shard as one of several replicas: its view of the others, and the calls that it takes.

use super::Shard;
use crate::command::format;
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use vicinal_storage::Member;
use vicinal_types::limits::CLOCK_AHEAD_MAX;
use vicinal_types::{Error, NodeId, ReplicaId, Result};

/// A fence takes one commit, so a write that waits for it may soon be repeated.
const RETRY_AFTER: Duration = Duration::from_millis(10);

/// Takes an answer. It is called exactly once, on any thread, and must not block.
pub type Reply<T> = Box<dyn FnOnce(Result<T>) + Send>;

/// The replicas of a shard's group, as one of them sees them. No method waits.
pub trait Replicas: Send + Sync {
    /// The number of this replica.
    fn own(&self) -> ReplicaId;

    /// Whether this replica began as one of several. It is the same at every start.
    fn began_shared(&self) -> bool;

    /// Whether the catalogue names more than one replica now.
    fn is_shared(&self) -> bool;

    /// The leader, as far as this replica knows.
    fn leader(&self) -> Option<Member>;

    /// The current term.
    fn term(&self) -> u64;

    /// The voters and learners by the log, and whether the node of each is alive.
    fn members(&self) -> Vec<(Member, bool)>;

    /// Whether a replica on another node votes, and so can lead without this one.
    fn has_other_voter(&self) -> bool;

    /// Proposes a command. It fails unless this replica leads.
    fn propose(&self, command: Bytes, done: Reply<()>);

    /// Sends a request to [`Shard::answer`] of the replica on another node. Requests for files are
    /// bulk, and travel apart from the others.
    fn ask(&self, to: NodeId, is_bulk: bool, request: Bytes, done: Reply<Bytes>);

    /// Says that this replica is damaged, or differs from the others. It stops leading and
    /// answering, and a new replica takes its place.
    fn give_up(&self, reason: String);
}

impl Shard {
    /// Does the periodic work of a replica. Call it about every 100 ms.
    pub fn tend(self: &Arc<Self>) {
        if self.check_replica().is_err() || self.is_busy() {
            return;
        }
        self.watch_group();
        self.base.tend_fence();
        self.tend_seeds();
        self.tend_layout();
    }

    /// Gives this replica up if it is damaged and others can take its place. It would otherwise
    /// apply commands to other rows than they do.
    ///
    /// # Errors
    /// `Corrupt` if it must apply no further command.
    pub fn check_replica(&self) -> Result<()> {
        if !self.is_replicated() {
            return Ok(());
        }
        let lost = || "the outcomes of recent requests are missing".to_owned();
        match self.base.view.load().damage().or_else(|| self.has_lost_requests.then(lost)) {
            Some(reason) if self.base.give_up_if_replaceable(&reason) => {
                Err(Error::corrupt(reason))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Readies the leader for a write that is about to be proposed. The fence of the write's schema
    /// is proposed if the log lacks it.
    ///
    /// # Errors
    /// `Unavailable` if the write should be repeated shortly. `Conflict` if its clock is wrong.
    pub fn prepare(self: &Arc<Self>, command: &[u8]) -> Result<()> {
        let Some(replicas) = &self.base.replicas else { return Ok(()) };
        let stamp = format::stamp_of(command).map_err(|error| Error::invalid(error.to_string()))?;
        if stamp.has_expiry {
            self.check_clock(stamp.wall_micros)?;
        }
        let known = if self.is_replicated() || replicas.is_shared() {
            self.base.fence_version()
        } else {
            self.base.settings.load().schema_version
        };
        let (shard, version) = (self.group, stamp.schema_version);
        if version <= known {
            return Ok(());
        }
        self.base.tend_fence();
        Err(Error::unavailable(format!(
            "shard {shard} does not have version {version} of the schema yet; retry"
        ))
        .retry_after(RETRY_AFTER))
    }

    /// Whether apply will take a write, unless a fence or a split comes first. An update may always
    /// be refused for its size.
    pub fn is_sure_of(&self, command: &[u8]) -> bool {
        let is_current = |stamp: format::Stamp| stamp.schema_version == self.base.fence_version();
        !format::is_update(command)
            // Its caller must learn whether its rows had the versions.
            && format::level_of(command) != crate::command::NeededLevel::VERSIONS.level
            && format::stamp_of(command).is_ok_and(is_current)
            && !self.splits.is_open()
            && format::is_cut_for(command, self.view().splits)
    }

    /// Refuses a write that would take rows for expired long before the leader does.
    fn check_clock(&self, wall_micros: u64) -> Result<()> {
        let ahead =
            Duration::from_micros(wall_micros.saturating_sub(self.base.clock.unix_micros()));
        if ahead <= CLOCK_AHEAD_MAX {
            return Ok(());
        }
        let (shard, ahead, max) = (self.group, ahead.as_secs(), CLOCK_AHEAD_MAX.as_secs());
        Err(Error::conflict(format!(
            "the clock of the node that took this write is {ahead} s ahead of the leader of shard {shard}, and a collection with a ttl allows {max} s; synchronise the nodes' clocks"
        )))
    }
}
