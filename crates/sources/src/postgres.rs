//! A table of Postgres: its rows, and the slot that says which of them have changed.

mod connection;
mod tls;

mod columns;
mod relation;
mod rows;

mod needs;
mod slot;

pub use connection::Postgres;
pub use relation::{Key, Relation};
pub use rows::Scope;
pub use slot::{Changes, Slot};
