//! Shortens the log, as far as state machines and followers allow.

use super::LogThread;
use crate::StateMachine;
use vicinal_storage::{LogError, LogPosition};
use vicinal_types::GroupId;

impl<S: StateMachine> LogThread<S> {
    /// Purges applied entries. A state machine that asks while applying is ahead of the applied
    /// index known here, so its purge is deferred to a later tick. So is the part that followers
    /// still need.
    pub(super) fn purge(&mut self, id: GroupId, wanted: LogPosition) {
        let Some(group) = self.groups.get_mut(&id) else {
            return;
        };
        group.purge_later = group.purge_later.max(Some(wanted));
        self.ticked.insert(id);
        if wanted.index > group.shared.applied() {
            return;
        }
        let up_to = if group.replica.is_alone() { Some(wanted) } else { self.allowed(id, wanted) };
        let Some(up_to) = up_to else {
            return;
        };
        let purged = self.log.lock().purge(id, up_to);
        match purged {
            Ok(bytes) => {
                tracing::debug!(group = %id, up_to = up_to.index, bytes, "log purged");
                if let Some(group) = self.groups.get_mut(&id) {
                    group.purge_later.take_if(|later| later.index <= up_to.index);
                }
                self.must_sync = true;
                self.active.insert(id);
                self.tell_stuck();
            }
            // There is no room for the record that the log must write first. The next tick retries.
            Err(LogError::Full { .. }) => {}
            Err(error) => self.fail(&error.to_string()),
        }
    }

    /// Writes wait while entries are copied, at most as long as it took to grow the log to this
    /// size.
    pub(super) fn shorten(&mut self, kept: &[GroupId]) {
        let shortened = self.log.lock().shorten(kept);
        match shortened {
            Ok(bytes) => {
                tracing::debug!(?kept, bytes, "log shortened");
                self.must_sync = true;
                self.tell_stuck();
            }
            Err(LogError::Full { .. }) => self.must_sync = true,
            Err(error) => self.fail(&error.to_string()),
        }
    }

    /// Writes wait while the entries are copied.
    pub(super) fn erase_purged(
        &mut self,
        awaited: &[(GroupId, u64)],
    ) -> vicinal_types::Result<bool> {
        let mut log = self.log.lock();
        if awaited.iter().any(|(group, index)| log.purged(*group).index < *index) {
            return Ok(false);
        }
        // That sync also finds out if the log has failed.
        self.must_sync = true;
        log.erase_purged()?;
        Ok(true)
    }

    /// How far a group with other replicas may be purged now; `None` if no further than it is.
    fn allowed(&mut self, id: GroupId, wanted: LogPosition) -> Option<LogPosition> {
        let others = self.groups.iter().filter(|(other, _)| **other != id);
        let others_bytes: u64 = others.map(|(_, group)| group.follower_bytes).sum();
        let group = self.groups.get_mut(&id)?;
        let limits = group.replica.purge_limits();
        let log = self.log.lock();
        let most = wanted.index.min(limits.of_seeds);
        let least = most.min(limits.of_followers);
        let bytes = log.bytes_of(id, least + 1..most + 1);
        let is_kept = others_bytes + bytes <= self.options.follower_bytes_max;
        let index = if is_kept { least } else { most };
        group.follower_bytes = if is_kept { bytes } else { 0 };
        if index == wanted.index {
            return Some(wanted);
        }
        // A poisoned log has no terms, and the next write reports it.
        let term = log.term(id, index).ok()??;
        (index > log.purged(id).index).then_some(LogPosition { index, term })
    }

    /// Reports once which groups keep the log long because their entries cannot be read.
    fn tell_stuck(&mut self) {
        let log = self.log.lock();
        let before = std::mem::replace(&mut self.stuck_told, log.stuck().len());
        for (group, reason) in log.stuck().iter().filter(|_| log.stuck().len() > before) {
            tracing::error!(%group, reason, "the log keeps old files: entries of a group cannot be read");
        }
    }
}
