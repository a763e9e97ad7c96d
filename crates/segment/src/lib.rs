//! Segments: rows in memory or in a file, and how they are filtered, searched and read.
//!
//! A segment grows in memory ([`MemorySegment`]), is frozen, and is then sealed into a file
//! ([`SegmentFile`]). A [`View`] holds all segments of a shard at one moment. A merge may move
//! the vectors of a segment to the store ([`FarColumns`]).
//!
//! This crate knows no log, no shard and no node. It starts no work of its own.
//!
//! # Invariants
//! * A segment file never changes. Deleted rows are recorded beside it.
//! * A view never changes, so a reader needs no lock.

mod arrangement;
mod attachments;
mod auditor;
mod audits;
mod budget;
mod column_index;
pub mod columns;
mod far;
mod fetch;
mod filters;
mod index_copies;
mod index_forms;
mod labels;
mod late_swap;
mod memory;
mod multi;
mod names;
mod pack;
mod postings;
mod rows;
mod scratches;
mod sealed;
mod search;
mod slots;
mod succession;
mod tenants;
mod tombstones;
pub mod vectors;
mod view;
mod words;

pub use arrangement::Arrangement;
pub use attachments::Attachments;
pub use auditor::{Auditor, Cohort, FarAuditor};
pub use audits::{AUDITED_TOGETHER, AuditCount, Audited, Auditing};
pub use budget::{
    AnswerMemory, Answers, GroupTexts, MemoryBudget, MemoryOptions, MemorySource, Pressure,
    SearchMemory, Searches, delay,
};
pub use far::{Brought, Packed, analyse_far, bring, download, pack_bytes, upload};
pub use fetch::{
    AnswerRoom, Size, Source, Stage, Wanted, ask_disk, by_block, by_distance, fetch, fetch_keys,
    fetch_scalars, name_of, needs_disk, source,
};
pub use filters::{
    AgainstCursor, ComparedEntry, CompiledFilter, FilterCache, FilterKey, Known, OrderedPage,
    Passing, filter_of_keys, fixed_keys, without_keys,
};
pub use index_copies::{HotIndex, HotMemory};
pub use index_forms::IndexRef;
pub use labels::{KeptLabels, Labels};
pub use memory::{
    Chunk, GrowingGraph, Insertion, MemorySegment, MemoryView, PlacedChunk, Retained,
};
pub use multi::{MultiFound, MultiQuery, MultiQuestion, MultiSearch};
pub use names::{NameRef, RowKeys, RowName, RowNames, Sought, has_text_keys, key_ref, listed};
pub use pack::format::head_digest;
pub use pack::{FarColumns, goes_far};
pub use postings::{KeptRows, Recipe, Shelf, StoredMulti, StoredPostings};
pub use rows::{Codes, ColumnSizes, Rows, Run, Stretch, VectorPart, Versions};
pub use scratches::{Buffers, Candidate, Portion, Scratches, Worker};
pub use sealed::{
    BuiltIndex, Claim, ColumnChoice, Downloaded, Dropped, FilterHistory, PartialIndex,
    ScalarIndexes, SealedView, SegmentFile, SegmentPart, StoredIndex, Worth, Written, dropped,
    read_names, write_names, write_segment,
};
pub use search::{FarSearch, LiveRows, Question, SegmentPlan, Shortfall, Target};
pub use slots::slots_of;
pub use succession::{Proxy, ProxyTable, Succession};
pub use tenants::have_windows;
pub use tombstones::{Tombstone, read_tombstones, write_tombstones};
pub use view::{SegmentView, View, ViewEnd, WAY_OUT};
pub use words::{
    Keys, KeysFound, KeysQuestion, PrunedPlan, Slices, learn_pruning, next_pruning_lesson,
};
