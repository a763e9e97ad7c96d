//! Searches by words, sparse vectors and trees.

mod corpus;
mod examples;
mod life;
mod multi;
mod oracle;
mod page;
mod patterns;
mod pruning;
mod ranking;
mod requests;
pub(crate) mod rig;
mod shaped;
mod shaping;
mod shop;
