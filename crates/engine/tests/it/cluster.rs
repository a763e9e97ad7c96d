//! Several engines as one database, on real threads.

mod rig;
mod seeds;
mod snapshots;
