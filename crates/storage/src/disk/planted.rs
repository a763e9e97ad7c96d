//! Deliberate bugs, to prove that the crash harness detects them.
//!
//! A bug is active only on a [`SimDisk`](crate::SimDisk) where a test planted it. A release build
//! has no debug assertions, and so loses the branches.

use crate::Disk;

/// A bug that would lose data or bring back removed data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A write is acknowledged when the log is written, not when it is synced.
    AckBeforeSync,
    /// After a failed sync the log syncs again and believes the second answer.
    SyncTriedAgain,
    /// A new log file is used before its name is durable.
    LogNameNotSynced,
    /// A record at the torn end of the log is accepted without checking its checksum.
    TornTailAccepted,
    /// A manifest takes effect before its name is durable.
    ManifestNameNotSynced,
    /// A manifest names a section file whose bytes are not synced.
    ManifestBeforeFile,
    /// A manifest names a section file whose name is not durable.
    FileNameNotSynced,
    /// The log is purged before the manifest covers the purged entries.
    PurgeBeforeManifest,
    /// Replaced files are removed before the manifest names their successors.
    RemoveBeforeManifest,
    /// The manifest edit of a flush leaves the new tombstones out.
    TombstonesForgotten,
    /// The manifest edit of a flush leaves the outcomes of requests out.
    RequestsForgotten,
    /// A manifest claims to hold one log entry more than its files do.
    AppliedTooFar,
    /// A merge copies deleted rows and not their tombstones.
    MergeDropsTombstones,
    /// A merge lists its new segment without removing its inputs.
    MergeKeepsOld,
    /// Files that no manifest names stay for ever.
    LeftoversKept,
    /// The catalogue's log is purged without saving its document.
    CatalogueUnsaved,
    /// A restore counts on staged files whose bytes are not synced.
    StagedNotSynced,
    /// A restored manifest names files before their new names are durable.
    MovesNotSynced,
    /// The rest of a restore's folder is removed before a manifest marks the restore as done.
    StageRemovedEarly,
    /// The commit index of a group with several replicas is written only along with a vote.
    CommitIndexNotWritten,
    /// New members count before their record is synced.
    MembersNotSynced,
    /// A replica that began alone forgets at a restart that others have joined.
    AloneElectsItself,
    /// A replica sends its vote before the vote is synced.
    VoteBeforeSync,
    /// A leader commits the entries that only its own disk holds.
    AckBeforeQuorum,
    /// A follower answers a strong read from its own commit index.
    ReadWithoutQuorum,
    /// A leader answers a strong read without asking whether it still leads.
    DeposedLeaderReads,
    /// A node that lost its disk takes part again under its old number.
    LostDiskVotes,
    /// A replica answers in place of an earlier one that was removed from its node.
    RemovedReplicaVotes,
    /// A seed leaves the outcomes of requests out.
    SnapshotWithoutRequests,
    /// Entries of another history stay in the log behind a seed.
    SnapshotKeepsTail,
    /// A start does not finish adopting a seed that the log has already moved to.
    SnapshotHalfInstalled,
    /// The leader purges the entries behind a seed that is still on its way.
    PurgedUnderTransfer,
    /// An entry that was sent to a voter counts as a copy.
    SentCountsAsCopy,
    /// A leader answers a write before the commit, and before its own sync.
    EarlyAnswerBeforeSync,
    /// A write is answered before its commit, although an entry before it may get it refused.
    EarlyAnswerPassesBarrier,
    /// A strong read misses writes that were answered before their commit.
    ReadSkipsEarlyAnswers,
    /// A node sends heartbeats however long its disk hangs.
    BeatsWhileHung,
    /// Rows that pass a filter get their versions in the order of the segments.
    VersionsByLayout,
    /// A command's time may lie before that of the command applied before it.
    TimeGoesBack,
    /// A replica applies commands with the schema of its own node's catalogue.
    SchemaNotAwaited,
    /// Updates of a replicated shard count and copy dropped columns until a merge removes them.
    DroppedColumnCounts,
    /// A merge replaces its inputs although the upload of their pack has not ended.
    UploadNotAwaited,
    /// A sweep goes on without a node that does not answer.
    SweepSkipsNode,
    /// An update goes on without the far values that it has to copy.
    UpdateDoesNotWait,
    /// Rows are skipped as if the bounds of their lists were a tenth lower.
    BoundTooLow,
    /// Deleted rows count in the statistics of words.
    DeletedRowsCounted,
    /// The rows of each part of a collection are fused by themselves.
    FusedByPart,
    /// The child of a split lacks the outcomes of requests.
    SplitWithoutRequests,
    /// The child of a split lacks the writes since the parent's last freeze.
    SplitForgetsTail,
    /// A flush leaves the rows that died in memory out of the past.
    FlushForgetsDeadRows,
    /// Files of the past leave the manifest, and the horizon stays where it was.
    PastGoesBeforeHorizon,
    /// A replica does not name the packs of its past to a sweep.
    SweepIgnoresPast,
    /// An undo writes rows whatever has become of them.
    UndoWithoutGuard,
    /// The feed takes the tombstones of a split for deletes.
    SplitReachesFeed,
    /// Older backups are deleted before the new one is verified.
    BackupsGoUnverified,
}

impl Bug {
    /// The bugs that crashes of a single node bring out.
    pub const ALL: [Self; 19] = [
        Self::AckBeforeSync,
        Self::SyncTriedAgain,
        Self::LogNameNotSynced,
        Self::TornTailAccepted,
        Self::ManifestNameNotSynced,
        Self::ManifestBeforeFile,
        Self::FileNameNotSynced,
        Self::PurgeBeforeManifest,
        Self::RemoveBeforeManifest,
        Self::TombstonesForgotten,
        Self::RequestsForgotten,
        Self::AppliedTooFar,
        Self::MergeDropsTombstones,
        Self::MergeKeepsOld,
        Self::LeftoversKept,
        Self::CatalogueUnsaved,
        Self::StagedNotSynced,
        Self::MovesNotSynced,
        Self::StageRemovedEarly,
    ];

    /// The bugs that need several nodes.
    pub const OF_CLUSTERS: [Self; 18] = [
        Self::CommitIndexNotWritten,
        Self::MembersNotSynced,
        Self::AloneElectsItself,
        Self::VoteBeforeSync,
        Self::AckBeforeQuorum,
        Self::ReadWithoutQuorum,
        Self::DeposedLeaderReads,
        Self::LostDiskVotes,
        Self::RemovedReplicaVotes,
        Self::SnapshotWithoutRequests,
        Self::SnapshotKeepsTail,
        Self::SnapshotHalfInstalled,
        Self::PurgedUnderTransfer,
        Self::SentCountsAsCopy,
        Self::EarlyAnswerBeforeSync,
        Self::EarlyAnswerPassesBarrier,
        Self::ReadSkipsEarlyAnswers,
        Self::BeatsWhileHung,
    ];

    /// The bugs of far segments.
    pub const OF_TIERS: [Self; 3] =
        [Self::UploadNotAwaited, Self::SweepSkipsNode, Self::UpdateDoesNotWait];

    /// The bugs of splits.
    pub const OF_SPLITS: [Self; 2] = [Self::SplitWithoutRequests, Self::SplitForgetsTail];

    /// Whether a test planted this bug on the disk.
    #[inline]
    #[must_use]
    pub fn is_on(self, disk: &dyn Disk) -> bool {
        cfg!(debug_assertions) && self.is(disk.bug())
    }

    /// Whether this is the bug that a disk named.
    #[inline]
    #[must_use]
    pub fn is(self, planted: Option<Self>) -> bool {
        cfg!(debug_assertions) && planted == Some(self)
    }
}
