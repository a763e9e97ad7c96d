//! The rules by which clients and servers spread reads over replicas.
//!
//! A client chooses a replica if it can reach all of them. Otherwise a server chooses. Both take
//! the policy `hash` and their hedges from here, so it does not matter which of them chooses.
//!
//! The policy `least` is not here. A client picks one node by its own requests. A server covers
//! many shards with few nodes, so it only leaves out the busy ones.
//!
//! Nothing here reads a clock or knows protobuf.

#![forbid(unsafe_code)]

mod hash;
mod hedge;

pub use hash::HashKey;
pub use hedge::{HedgeBudget, SearchTimes};
