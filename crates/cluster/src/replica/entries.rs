//! Entries as the log stores them and as raft holds them.

use raft::prelude::{Entry, EntryType};
use vicinal_storage::LogEntry;

/// A command, or the empty first entry of a leader. The kinds are part of the format on disk.
pub(super) const KIND_NORMAL: u8 = 0;

/// The group's next members, whole. Raft knows it as a change of configuration and never reads its
/// bytes. Kind 1 was reserved for raft's older form of these, and is not used.
pub(super) const KIND_MEMBERS: u8 = 2;

/// An entry's context is raft's own scratch space, and stays empty in all entries of this crate.
pub(super) fn to_log_entry(entry: Entry) -> LogEntry {
    let kind = match entry.get_entry_type() {
        EntryType::EntryNormal => KIND_NORMAL,
        EntryType::EntryConfChange | EntryType::EntryConfChangeV2 => KIND_MEMBERS,
    };
    LogEntry { index: entry.index, term: entry.term, kind, data: entry.data }
}

/// The inverse of [`to_log_entry`]; `None` for a kind this version does not know.
pub(super) fn to_raft_entry(entry: LogEntry) -> Option<Entry> {
    let kind = match entry.kind {
        KIND_NORMAL => EntryType::EntryNormal,
        KIND_MEMBERS => EntryType::EntryConfChangeV2,
        _ => return None,
    };
    let mut made =
        Entry { index: entry.index, term: entry.term, data: entry.data, ..Entry::default() };
    made.set_entry_type(kind);
    Some(made)
}

/// Whether a committed entry carries a command for the state machine; a new
/// leader's first entry and membership changes do not.
pub(crate) fn is_command(entry: &LogEntry) -> bool {
    entry.kind == KIND_NORMAL && !entry.data.is_empty()
}
