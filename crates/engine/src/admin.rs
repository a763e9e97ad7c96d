//! What an admin asks of a node: declarations, descriptions, snapshots, trials, the store and the cluster's
//! nodes. Each module adds methods to the engine or to a collection's handle.

mod access;
pub(crate) mod activity;
mod batches;
mod changes;
pub(crate) mod cluster_status;
pub(crate) mod columns;
mod databases;
mod declarations;
mod descriptions;
mod erasure_notes;
pub(crate) mod history;
mod ids;
pub(crate) mod levels;
mod maps;
mod membership;
mod metrics;
mod moves;
mod readiness;
pub(crate) mod restarts;
mod settling;
pub(crate) mod snapshot;
mod standby;
pub(crate) mod store;
pub(crate) mod trial;
