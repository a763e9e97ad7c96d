//! Several engines as one database, on real threads.

mod failures;
mod identity;
mod layout;
mod recovery;
mod rig;
mod seeds;
mod snapshots;
mod steward;
