//! Releases entries and files. The parent module describes the scheme.

use super::files::Files;
use super::format::{INDEX_MAX, Kind, Record};
use super::group::GroupLog;
use super::{Log, LogError, LogPosition, MOVE_FILES_BEHIND, MOVE_GROUP_BYTES_MAX};
use crate::fields::to_u64;
use std::collections::VecDeque;
use vicinal_types::GroupId;

/// Bytes of entries that are in memory at a time while they move.
const MOVE_READ_BYTES: u64 = 4 * 1024 * 1024;

impl Log {
    /// Releases a group's entries up to a position, because they are durable elsewhere. Removes the
    /// files that no group needs any more, and returns their size. The position may be beyond the
    /// last entry, as after installing a snapshot. If the entry at its index has another term, all
    /// the group's entries belong to another history and are dropped, as Raft requires.
    ///
    /// # Errors
    /// [`LogError::Io`] if the disk fails, and [`LogError::Poisoned`] for all later calls.
    /// [`LogError::OutOfRange`] for an index above the maximum.
    pub fn purge(&mut self, group: GroupId, up_to: LogPosition) -> Result<u64, LogError> {
        self.check_alive()?;
        if self.drop_entries(group, up_to)? {
            let pushed = self.push_state(group);
            self.poisoning(pushed)?;
        }
        self.release()
    }

    /// Moves the purged position in memory, and says whether it moved.
    pub(super) fn drop_entries(
        &mut self,
        group: GroupId,
        up_to: LogPosition,
    ) -> Result<bool, LogError> {
        if up_to.index > INDEX_MAX {
            let index = up_to.index;
            let last = self.last_index(group);
            return Err(LogError::OutOfRange { group, index, last });
        }
        if up_to.index <= self.purged(group).index {
            return Ok(false);
        }
        let log = self.groups.entry(group).or_default();
        if self.files.has_bug(crate::Bug::SnapshotKeepsTail) {
            log.purge(LogPosition { term: log.term(up_to.index).unwrap_or(up_to.term), ..up_to });
            log.purged = up_to;
        }
        log.purge(up_to);
        // The unreadable entries may have been purged.
        self.stuck.remove(&group);
        let kept = if log.entry_count() == 0 { u64::MAX } else { up_to.index };
        self.cache.purge(group, kept);
        Ok(true)
    }

    /// Drops a group with its vote and members. It may return later as another replica.
    ///
    /// # Errors
    /// As [`Log::purge`].
    pub fn forget(&mut self, group: GroupId) -> Result<(), LogError> {
        self.check_alive()?;
        self.stuck.remove(&group);
        if self.groups.remove(&group).is_some() {
            self.cache.forget(group);
            let pushed = self.push_record(Record {
                kind: Kind::Forget,
                detail: 0,
                synced: 0,
                group,
                position: LogPosition::default(),
                payload: &[],
            });
            self.poisoning(pushed)?;
        }
        self.release().map(|_| ())
    }

    /// Removes files like a purge, including those pinned only by groups that will not be purged
    /// soon. Those groups' entries are copied to the end of the log regardless of size, unless that
    /// would copy more than it may free. Returns the bytes removed.
    ///
    /// # Errors
    /// As [`Log::purge`].
    pub fn shorten(&mut self, kept: &[GroupId]) -> Result<u64, LogError> {
        self.check_alive()?;
        let (oldest, newest) = (self.files.oldest(), self.files.newest());
        let is_stuck = |group: &GroupId| self.stuck.contains_key(group);
        let kept: Vec<_> = kept.iter().copied().filter(|group| !is_stuck(group)).collect();
        let logs = || kept.iter().filter_map(|group| self.groups.get(group));
        let bytes: u64 = logs().map(GroupLog::live_bytes).sum();
        let is_needed = logs().any(|log| log.oldest_entry_file() == Some(oldest));
        if is_needed && oldest < newest && bytes <= self.files.bytes() / 2 {
            kept.iter().try_for_each(|group| self.move_if_readable(*group))?;
        }
        self.release()
    }

    /// Copies all entries into new files and removes the others, so that no purged entry is left on the
    /// disk.
    ///
    /// # Errors
    /// As [`Log::purge`], or if entries cannot be read.
    pub fn erase_purged(&mut self) -> Result<(), LogError> {
        self.check_alive()?;
        let rotated = self.rotate();
        self.poisoning(rotated)?;
        let groups = Vec::from_iter(self.groups.keys().copied());
        groups.into_iter().try_for_each(|group| self.move_entries(group))?;
        self.release().map(drop)
    }

    /// Moves the entries that pin the oldest file if they are small, then removes all files before
    /// the first needed one. Repeats until nothing more can be removed.
    fn release(&mut self) -> Result<u64, LogError> {
        let mut released = 0;
        loop {
            let moves = self.plan_moves();
            moves.into_iter().try_for_each(|group| self.move_if_readable(group))?;
            let removed = self.remove_files();
            match self.poisoning(removed)? {
                0 => return Ok(released),
                bytes => released += bytes,
            }
        }
    }

    /// The groups whose entries must move so that the oldest file can be removed. Empty if the file
    /// is too recent or the entries are too large.
    fn plan_moves(&self) -> Vec<GroupId> {
        let oldest = self.files.oldest();
        if self.files.newest() - oldest < MOVE_FILES_BEHIND {
            return Vec::new();
        }
        let pins = |log: &GroupLog| log.oldest_entry_file() == Some(oldest);
        let pinning = || self.groups.iter().filter(|(_, log)| pins(log));
        let bytes: u64 = pinning().map(|(_, log)| log.live_bytes()).sum();
        let is_small = |log: &GroupLog| log.live_bytes() <= MOVE_GROUP_BYTES_MAX;
        let is_stuck = pinning().any(|(group, _)| self.stuck.contains_key(group));
        if is_stuck
            || bytes > self.options.file_bytes / 4
            || !pinning().all(|(_, log)| is_small(log))
        {
            return Vec::new();
        }
        pinning().map(|(group, _)| *group).collect()
    }

    /// Moves a group's entries. If some are unreadable, marks the group as stuck and does not try
    /// again. Other groups are unaffected.
    fn move_if_readable(&mut self, group: GroupId) -> Result<(), LogError> {
        if self.stuck.contains_key(&group) {
            return Ok(());
        }
        match self.move_entries(group) {
            Err(error) if self.poisoned.is_none() => {
                self.stuck.insert(group, error.to_string());
                Ok(())
            }
            moved => moved,
        }
    }

    /// Copies all entries of a group to the end of the log. The group keeps the old locations until
    /// the last one is copied.
    pub(super) fn move_entries(&mut self, group: GroupId) -> Result<(), LogError> {
        let (mut next, end) = (self.first_index(group), self.last_index(group) + 1);
        let mut slots = VecDeque::new();
        while next < end {
            for entry in self.entries(group, next..end, MOVE_READ_BYTES)? {
                let pushed = self.push(group, Kind::Moved, &entry);
                slots.push_back(self.poisoning(pushed)?);
                next += 1;
            }
        }
        self.moved_entries += to_u64(slots.len());
        if let Some(log) = self.groups.get_mut(&group) {
            log.move_to(slots);
        }
        Ok(())
    }

    fn remove_files(&mut self) -> Result<u64, LogError> {
        let needed = self.groups.values().filter_map(GroupLog::oldest_file).min();
        let needed = needed.unwrap_or(u32::MAX).min(self.files.newest());
        if self.files.oldest() >= needed {
            return Ok(0);
        }
        // The purged positions and copies that replace the files must be durable first.
        self.files.sync()?;
        let freed = remove_below(&mut self.files, needed)?;
        self.freed_bytes += freed;
        Ok(freed)
    }
}

fn remove_below(files: &mut Files, needed: u32) -> Result<u64, LogError> {
    let mut freed = 0;
    while files.oldest() < needed {
        freed += files.remove_oldest()?;
    }
    Ok(freed)
}
