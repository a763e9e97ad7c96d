//! Several engines as one database, on real threads.

mod catalogue;
mod copies;
mod failures;
mod identity;
mod layout;
mod moves;
mod recovery;
mod renewal;
mod retries;
pub(crate) mod rig;
mod seeds;
mod snapshots;
mod steward;
mod store;
mod verify;
