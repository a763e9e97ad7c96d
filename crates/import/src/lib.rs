//! `vicinal import` and `vicinal inspect`: from users' files to the rows of a collection.

#![forbid(unsafe_code)]

pub mod import;
pub mod inspect;
pub mod plain;

mod file_flags;
