//! Searches by words, sparse vectors and trees.

mod corpus;
mod life;
mod oracle;
mod ranking;
mod requests;
mod rig;
