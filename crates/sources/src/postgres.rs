//! A table of Postgres: its rows, and the slot that says which of them have changed.

mod connection;
mod dialing;
mod encoding;

mod columns;
mod exactness;
mod keys;
mod relation;
mod shape;

mod reads;
mod rows;
mod snapshot;
mod spool;

mod changes;
mod needs;
mod packed;
mod slot;
mod stream;

pub use changes::Changes;
pub use columns::Column;
pub use connection::Postgres;
pub use keys::{JOINED_ID, Key, Keys, Tenancy};
pub use reads::{Cursor, Page, Reads, Unreadable};
pub use relation::{Relation, Wanted};
pub use shape::Fact;
pub use slot::{Feed, Slot};
pub use snapshot::Pace;
pub use stream::Replication;
