//! Credentials, rights and the audit log, without a server.

mod audit;
mod passwords;
mod registry;
mod tokens;
