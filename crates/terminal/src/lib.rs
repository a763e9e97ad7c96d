//! The parts that all commands of `vicinal` share: output, failures, common flags, the file that
//! declares a collection, and the connection to a server.

#![forbid(unsafe_code)]

pub mod collection_file;
pub mod connection;
pub mod credentials;
pub mod failure;
pub mod filter;
pub mod flags;
mod hints;
pub mod indexing;
pub mod output;
pub mod probe;
pub mod scaling;
pub mod tenant;
pub mod way_back;
