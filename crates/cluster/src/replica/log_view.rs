//! One group's part of the node's log, as raft reads it.

use super::entries::to_raft_entry;
use parking_lot::Mutex;
use raft::prelude::{ConfState, Entry, Snapshot};
use raft::{Error, GetEntriesContext, RaftState, Result, Storage, StorageError};
use std::cell::{Cell, OnceCell};
use std::sync::Arc;
use vicinal_storage::{Log, LogPosition, Member, Members};
use vicinal_types::GroupId;

/// The log of the node. Only the `raft-log` thread and its replicas use it, so the lock is never
/// contended. It is there so that a test can step that thread from any other.
pub(crate) type SharedLog = Arc<Mutex<Log>>;

/// The implementation of raft's storage trait.
pub(super) struct LogView {
    log: SharedLog,
    group: GroupId,
    initial: RaftState,
    /// The position of the seed that followers can get now.
    pub(super) offer: Option<LogPosition>,
    /// Raft asked for a seed while there was none.
    pub(super) is_seed_wanted: Cell<bool>,
    /// Why the log could not be read. Raft's panic has only the debug form of the error.
    failure: OnceCell<String>,
}

impl LogView {
    pub(super) fn new(log: SharedLog, group: GroupId, initial: RaftState) -> Self {
        let (is_seed_wanted, failure) = Default::default();
        Self { log, group, initial, offer: None, is_seed_wanted, failure }
    }

    /// The message of the first failure to read the log.
    pub(super) fn failure(&self) -> Option<String> {
        self.failure.get().cloned()
    }

    /// Records the message of a failure and converts it to a raft error.
    fn failed(&self, error: impl std::error::Error + Send + Sync + 'static) -> Error {
        self.failure.get_or_init(|| error.to_string());
        Error::Store(StorageError::Other(Box::new(error)))
    }
}

/// Members in raft's form.
pub(super) fn conf_state(members: &Members) -> ConfState {
    let numbers = |list: &[Member]| list.iter().map(|member| member.replica.0).collect();
    // A voter that becomes a learner still votes while the members are joint.
    let (learners_next, learners): (Vec<_>, Vec<_>) =
        members.learners.iter().partition(|learner| members.outgoing.contains(learner));
    ConfState {
        learners_next: numbers(&learners_next),
        voters: numbers(&members.voters),
        voters_outgoing: numbers(&members.outgoing),
        learners: numbers(&learners),
        ..ConfState::default()
    }
}

/// A snapshot for raft, which needs only its position and members.
pub(super) fn snapshot(position: LogPosition, members: &Members) -> Snapshot {
    let mut snapshot = Snapshot::default();
    let metadata = snapshot.mut_metadata();
    (metadata.index, metadata.term) = (position.index, position.term);
    metadata.set_conf_state(conf_state(members));
    snapshot
}

impl Storage for LogView {
    fn initial_state(&self) -> Result<RaftState> {
        Ok(self.initial.clone())
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        let log = self.log.lock();
        if low < log.first_index(self.group) {
            return Err(Error::Store(StorageError::Compacted));
        }
        if high > log.last_index(self.group) + 1 {
            return Err(Error::Store(StorageError::Unavailable));
        }
        let bytes_max = max_size.into().unwrap_or(u64::MAX);
        let entries =
            log.entries(self.group, low..high, bytes_max).map_err(|error| self.failed(error))?;
        let made = entries.into_iter().map(|entry| {
            let (index, kind) = (entry.index, entry.kind);
            to_raft_entry(entry)
                .ok_or_else(|| self.failed(UnknownKind { group: self.group, index, kind }))
        });
        made.collect()
    }

    fn term(&self, index: u64) -> Result<u64> {
        let log = self.log.lock();
        if index == 0 {
            return Ok(0);
        }
        match log.term(self.group, index).map_err(|error| self.failed(error))? {
            Some(term) => Ok(term),
            None if index < log.first_index(self.group) => {
                Err(Error::Store(StorageError::Compacted))
            }
            None => Err(Error::Store(StorageError::Unavailable)),
        }
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.log.lock().first_index(self.group))
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.log.lock().last_index(self.group))
    }

    /// Without an offer, the error makes raft ask again at the follower's next answer. The members
    /// and the data are added when the message leaves.
    fn snapshot(&self, _: u64, _: u64) -> Result<Snapshot> {
        self.is_seed_wanted.set(self.offer.is_none());
        let position = self.offer.ok_or(StorageError::SnapshotTemporarilyUnavailable)?;
        Ok(snapshot(position, &Members::default()))
    }
}

#[derive(Debug, thiserror::Error)]
#[error(
    "entry {index} of group {group} has kind {kind}, which this version does not know; start the version that wrote it"
)]
struct UnknownKind {
    group: GroupId,
    index: u64,
    kind: u8,
}
