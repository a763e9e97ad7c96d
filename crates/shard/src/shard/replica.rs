//! A shard as one of several replicas: its view of the others, and the calls that it takes.

use super::Shard;
use bytes::Bytes;
use std::sync::Arc;
use vicinal_storage::Member;
use vicinal_types::{Error, NodeId, ReplicaId, Result};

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
        if self.check_replica().is_err() {
            return;
        }
        self.tend_fence();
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
        match self.view.load().damage().or_else(|| self.has_lost_requests.then(lost)) {
            Some(reason) if self.give_up_if_replaceable(&reason) => Err(Error::corrupt(reason)),
            Some(_) | None => Ok(()),
        }
    }

    /// Says whether it gave up. An only voter goes on like a shard without replicas, since no other
    /// could lead.
    pub(crate) fn give_up_if_replaceable(&self, reason: &str) -> bool {
        let Some(replicas) = self.replicas.as_ref().filter(|all| all.has_other_voter()) else {
            return false;
        };
        if self.cancel.check().is_ok() {
            self.stop();
            replicas.give_up(reason.to_owned());
        }
        true
    }
}
