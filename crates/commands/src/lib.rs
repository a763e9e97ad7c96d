//! The commands of `vicinal` for collections, their rows and the state of a server.
//!
//! Each has one module with its flags, its examples and a function `run`. No `run` is `async`, so
//! a command is compiled here and not again in the program.

#![forbid(unsafe_code)]

pub mod aggregate;
pub mod alias;
pub mod analyze;
pub mod apply;
pub mod changes;
pub mod clone;
pub mod count;
pub mod databases;
pub mod delete;
pub mod describe;
pub mod drop;
pub mod embed;
pub mod erase;
pub mod eval;
pub mod explain;
pub mod export;
pub mod flush;
pub mod get;
pub mod health;
pub mod history;
pub mod list;
pub mod rename;
pub mod scroll;
pub mod search;
pub mod standby;
pub mod stats;
pub mod sync;
pub mod tenants;
pub mod undo;
pub mod undrop;
pub mod update;
pub mod verify;

mod confirmation;
mod far_work;
mod past;
mod reading;
mod recall;
