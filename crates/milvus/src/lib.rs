//! The door for clients of Milvus.
//!
//! It is a translator. A request becomes messages of `vicinal_api::v1`, and the handlers of
//! `vicinal-service` answer them. What Vicinal has no use for is kept in the collection's notes.
//! It knows no sockets, and reads no rows by itself.
//!
//! # Invariants
//! * Every request passes the gate, which gets the true outcome. The client mostly gets an OK reply
//!   with a status inside.
//! * A collection's declaration and its notes change in one command.
//! * No node keeps anything between two requests that another node would need.
//!
//! # Example
//! ```
//! use vicinal_milvus::{Tier, tier_of};
//!
//! assert_eq!(tier_of("Search"), Some(Tier::Basic));
//! assert_eq!(tier_of("Import"), Some(Tier::Missing("bulk imports")));
//! ```

mod access;
mod analyzer;
mod context;
mod declare;
mod door;
mod failure;
mod filter;
mod names;
mod notes;
mod pairs;
pub mod proto;
mod reads;
mod rest;
mod snapshots;
mod stand_ins;
mod table;
mod tiers;
mod timestamps;
mod view;
mod words;
mod writes;
mod zone;

pub use door::{MilvusDoor, Undecoded};
pub use filter::translate_filter;
pub use rest::{RestCall, rest_refusal};
pub use tiers::{Tier, rpcs, tier_of};
