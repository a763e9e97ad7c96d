//! Reads rows from running databases: Postgres, Qdrant, Chroma and Milvus.
//!
//! The first three are tables of `vicinal-files`, so types and bad rows work as for a file. A
//! collection of Milvus goes to our door for Milvus instead. Nothing here prints, or runs in the server.
//!
//! # Invariants
//! * Calls block, like those of files. Requests run on a thread of this crate, a page ahead.
//! * No error and no name holds a password.
//! * A name enters a statement only in quotes.

#![forbid(unsafe_code)]

mod address;
mod error;
mod pages;

mod chroma;
mod qdrant;
mod records;
mod rest;

mod milvus;
pub mod postgres;
pub mod proto;

pub use address::{Address, Secrets, System};
pub use chroma::open_chroma;
pub use error::Error;
pub use milvus::Move;
pub use pages::Database;
pub use qdrant::open_qdrant;
pub use records::Payload;
