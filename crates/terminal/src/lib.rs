//! The parts that all commands of `vicinal` share: output, failures, common flags and the
//! connection to a server.

#![forbid(unsafe_code)]

pub mod connection;
pub mod credentials;
pub mod failure;
pub mod flags;
pub mod indexing;
pub mod output;
