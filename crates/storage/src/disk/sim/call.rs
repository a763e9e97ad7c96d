//! The kinds of calls, for counting and for faults.

/// A method of [`Disk`](super::Disk) or [`DiskFile`](super::DiskFile).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskCall {
    /// Creates a file.
    Create,
    /// Opens an existing file.
    Open,
    /// Maps a whole file.
    Map,
    /// Renames a file.
    Rename,
    /// Removes a file.
    Remove,
    /// Lists the names in a directory.
    List,
    /// Creates a directory.
    CreateDir,
    /// Removes a directory with its contents.
    RemoveDir,
    /// Makes a directory's names durable.
    SyncDir,
    /// Checks whether a name exists.
    Exists,
    /// Reads the free space.
    AvailableBytes,
    /// Locks a directory.
    Lock,
    /// Appends bytes to a file.
    Append,
    /// Makes a file's bytes durable.
    Sync,
    /// Rewrites bytes unchanged.
    Rewrite,
    /// Reads bytes of a file.
    Read,
    /// Reads the length of a file.
    Len,
    /// Truncates a file.
    Truncate,
}

impl DiskCall {
    /// All kinds, in the order of their declaration.
    pub const ALL: [Self; 18] = [
        Self::Create,
        Self::Open,
        Self::Map,
        Self::Rename,
        Self::Remove,
        Self::List,
        Self::CreateDir,
        Self::RemoveDir,
        Self::SyncDir,
        Self::Exists,
        Self::AvailableBytes,
        Self::Lock,
        Self::Append,
        Self::Sync,
        Self::Rewrite,
        Self::Read,
        Self::Len,
        Self::Truncate,
    ];

    /// Whether this call can change the state that a crash leaves.
    #[must_use]
    pub fn is_change(self) -> bool {
        match self {
            Self::Create
            | Self::Rename
            | Self::Remove
            | Self::CreateDir
            | Self::RemoveDir
            | Self::SyncDir
            | Self::Append
            | Self::Sync
            | Self::Rewrite
            | Self::Truncate => true,
            Self::Open
            | Self::Map
            | Self::List
            | Self::Exists
            | Self::AvailableBytes
            | Self::Lock
            | Self::Read
            | Self::Len => false,
        }
    }

    pub(super) fn is_sync(self) -> bool {
        matches!(self, Self::Sync | Self::SyncDir)
    }
}
