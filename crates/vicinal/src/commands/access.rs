//! The commands for users, keys, roles and the audit log.

pub(crate) mod audit;
mod key_file;
pub(crate) mod keys;
mod profile;
mod reset;
pub(crate) mod roles;
pub(crate) mod users;
pub(crate) mod whoami;
