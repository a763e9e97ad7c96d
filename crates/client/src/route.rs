//! Sending requests to the right node of a cluster.
//!
//! Any node takes any request, so a route only saves a step. No request waits for one: routes are
//! asked for in the background, and only while the client is in use.

mod attempts;
mod balance;
mod belonging;
mod node;
mod nodes;
mod target;

pub(crate) use attempts::Attempts;
pub(crate) use belonging::CLUSTER_HEADER;
pub(crate) use nodes::{Nodes, Routing};
pub(crate) use target::{Target, Work};
