//! One group's part of the node's log, as raft reads it.

use super::to_raft_entry;
use raft::prelude::{ConfState, Entry, HardState, Snapshot};
use raft::{Error, GetEntriesContext, RaftState, Result, Storage, StorageError};
use std::cell::RefCell;
use std::rc::Rc;
use vicinal_storage::Log;
use vicinal_types::GroupId;

/// The log of the node, owned by the `raft-log` thread and shared with the
/// replicas, which live there too: no lock is needed or held across IO.
pub(crate) type SharedLog = Rc<RefCell<Log>>;

/// The implementation of raft's storage trait.
pub(super) struct LogView {
    log: SharedLog,
    group: GroupId,
    voters: Vec<u64>,
    /// The last index that the state machine held at start.
    applied: u64,
    /// Why the log could not be read. Raft's panic has only the debug form of the error.
    failure: ReadFailure,
}

/// The message of the first failure to read the log.
pub(super) type ReadFailure = Rc<RefCell<Option<String>>>;

impl LogView {
    pub(super) fn new(log: SharedLog, group: GroupId, voters: Vec<u64>, applied: u64) -> Self {
        Self { log, group, voters, applied, failure: ReadFailure::default() }
    }

    pub(super) fn failure(&self) -> ReadFailure {
        Rc::clone(&self.failure)
    }

    /// Records the message of a failure and converts it to a raft error.
    fn failed(&self, error: impl std::error::Error + Send + Sync + 'static) -> Error {
        self.failure.borrow_mut().get_or_insert_with(|| error.to_string());
        Error::Store(StorageError::Other(Box::new(error)))
    }
}

impl Storage for LogView {
    /// In a single-voter group, the commit index is reset to the applied index. Otherwise raft
    /// would read all entries in between into memory before it campaigns. All durable entries are
    /// committed again once this node leads.
    fn initial_state(&self) -> Result<RaftState> {
        let log = self.log.borrow();
        let mut hard_state = HardState::default();
        if let Some(state) = log.state(self.group) {
            hard_state.term = state.term;
            hard_state.vote = state.vote;
            hard_state.commit = match self.voters.len() {
                0 | 1 => self.applied,
                _ => state.commit.max(self.applied),
            };
        }
        let conf_state = ConfState { voters: self.voters.clone(), ..ConfState::default() };
        Ok(RaftState { hard_state, conf_state })
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        let log = self.log.borrow();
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
        let log = self.log.borrow();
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
        Ok(self.log.borrow().first_index(self.group))
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.log.borrow().last_index(self.group))
    }

    /// Never called in a single-voter group. With followers, this error makes raft try again later.
    fn snapshot(&self, _: u64, _: u64) -> Result<Snapshot> {
        Err(Error::Store(StorageError::SnapshotTemporarilyUnavailable))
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
