//! The commands for users, keys and roles.

mod key_file;
pub mod keys;
mod profile;
mod reset;
pub mod roles;
pub mod users;
pub mod whoami;
