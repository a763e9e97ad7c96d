//! From users' files and databases to the rows of a collection: `vicinal import`, `vicinal inspect`,
//! and the sync of a table of Postgres.

#![forbid(unsafe_code)]

pub mod follow;
pub mod import;
pub mod inspect;
pub mod mirror;
pub mod plain;

mod column_flags;
mod file_flags;
mod table_flags;
