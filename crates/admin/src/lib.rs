//! The commands of `vicinal` for administrators: users, keys and roles, the cluster, snapshots, the
//! store.
//!
//! They have the same shape as those of `vicinal-commands`. Each call of the client is compiled in
//! the crate that makes it, and these commands make two thirds of all calls.

#![forbid(unsafe_code)]

pub mod access;
pub mod cluster;
pub mod profile;
pub mod snapshot;
pub mod store;
pub mod warm;
