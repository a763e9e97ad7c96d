//! The commands of `vicinal` for administrators: users, keys and roles, the cluster, snapshots, the
//! store, and what the nodes have seen.
//!
//! They have the same shape as those of `vicinal-commands`. Each call of the client is compiled in
//! the crate that makes it, and these commands make two thirds of all calls.

#![forbid(unsafe_code)]

pub mod access;
pub mod cluster;
pub mod doctor;
pub mod profile;
pub mod slow;
pub mod snapshot;
pub mod store;
pub mod top;
pub mod warm;
mod watching;
