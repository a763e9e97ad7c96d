//! What a system tells about this process.

use std::time::Duration;

/// Resident memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Resident {
    /// Heap and stacks.
    pub anonymous_bytes: u64,
    /// Pages of files, which the system may reclaim at any time.
    pub mapped_bytes: u64,
}

/// One thread.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Thread {
    /// The system's number for it.
    pub id: u32,
    /// Its name.
    pub name: String,
    /// The system's letter for its state.
    pub state: String,
    /// Its CPU time.
    pub cpu: Duration,
}
