//! One shard of a collection: its writes, files, merges and index builds.
//!
//! A [`Write`] is validated and encoded as a [`command`]. [`Shard::apply`] applies committed
//! commands and publishes a new view. [`Background`] workers flush, merge and index the segments.
//!
//! This crate knows no names of collections, no quotas and no Raft node.
//!
//! # Invariants
//! * Applying a command always yields an outcome, the same on every replica. Rows, versions and
//!   outcomes do not depend on flushes, merges or restarts.
//! * An id has at most one live row in any view.
//! * Every file that the manifest names is durable. Any other file is a leftover.

mod background;
mod build_meter;
mod checks;
pub mod command;
mod devices;
mod disk_room;
pub mod document;
mod erased;
mod findings;
#[cfg(test)]
mod released_texts;
mod rush;
mod shard;
mod transfers;
pub mod validate;
mod write;

pub use background::{
    Background, BackgroundOptions, JobKind, Jobs, WorkBudget, WorkBytes, WorkShare,
};
pub use checks::{Checks, Suspect};
pub use devices::{Answer, Bid, DeviceFigures, DeviceOptions, Devices, Job, Probes};
pub use disk_room::{DiskRoom, DiskShare};
pub use erased::{ErasedNames, ErasureScope};
pub use findings::{FileRole, Findings, VerifiedFile, check_log_tail, unlisted};
pub use rush::Rush;
pub use shard::{
    Applied, AskedFor, Branch, Build, Deletions, Entered, FeedMark, Files, Footprint, Fork,
    Forking, Indexes, Learning, Lineage, ListedChange, Listing, ListingScope, LoggedSchema, Merges,
    Moment, PassedSplit, PastFigures, PinnedShard, RecallDrift, RecordedQuery, RemotePin,
    RemoteShard, Replicas, Reply, Reversal, RowPlace, Settings, Shadow, Shard, ShardErasure,
    ShardFiles, ShardLog, ShardOptions, Space, StagedSegment, Step, Undone, Verified, WriteKind,
    WriteNote, applied, check_staged, fork_folder, has_manifest, install, is_of_far_segments,
    is_of_long_texts, is_of_replicas, last_schema, packs_of_state, params_of, staged_names,
    take_splits, with_copied_packs, write_empty_manifest,
};
pub use transfers::{FileInfo, Transfers};
pub use write::{
    Copies, Missing, Selection, Update, UpsertCondition, Write, WriteOutcome, is_reused_id,
};
