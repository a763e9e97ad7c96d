//! Segments from their first row to merges and snapshots.

mod churn;
mod compaction;
pub(crate) mod export;
mod life;
mod loads;
pub(crate) mod power;
pub(crate) mod snapshot;
