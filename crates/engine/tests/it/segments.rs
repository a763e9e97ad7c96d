//! Segments from their first row to merges and snapshots.

mod compaction;
mod life;
pub(crate) mod power;
pub(crate) mod snapshot;
