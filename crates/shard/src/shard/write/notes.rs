//! What the past remembers of a write, beside its rows.

pub(crate) mod format;

use serde::{Deserialize, Serialize};
use std::num::NonZeroU64;

/// A write by ids is listed if it has ended so many rows. Fewer are everyday work.
const ENDED_MIN: u32 = 100;

/// A write that was applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteNote {
    /// Its place in the log.
    pub index: u64,
    /// The wall clock of the node that took it.
    pub micros: u64,
    /// The rows that it deleted or replaced.
    pub ended: u32,
    /// What it did.
    pub kind: WriteKind,
    /// Whether a filter chose rows.
    pub has_filter: bool,
    /// If an undo has made it: its rows have the state from before this log index.
    #[serde(skip)]
    pub undone: Option<NonZeroU64>,
}

/// The kind of a write. Files store the numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteKind {
    /// New rows.
    Insert = 0,
    /// New or replacing rows.
    Upsert = 1,
    /// New values for some columns.
    Update = 2,
    /// The end of rows.
    Delete = 3,
}

impl WriteNote {
    /// Whether it may well have been a slip.
    pub(crate) fn is_listed(&self) -> bool {
        self.ended >= if self.has_filter { 1 } else { ENDED_MIN }
    }
}

impl WriteKind {
    /// The name of its command.
    pub fn name(self) -> &'static str {
        ["insert", "upsert", "update", "delete"][self as usize]
    }
}
