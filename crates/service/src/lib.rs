//! The handlers of all RPCs, and the routing of reads between nodes.
//!
//! A handler takes a `Call` and a message of `vicinal_api::v1`, and returns a message. It knows no
//! protocol. A [`Door`] does, and gets the handlers from [`offer_handlers`]. A door that
//! translates another protocol calls them through [`Native`].
//!
//! `handlers` call `route` for reads of a collection, and `route` calls `local` for this node's
//! share. `monitor` keeps what the node has seen. `convert` is below them all.
//!
//! # Invariants
//! * Messages are checked and converted in `convert`. The engine gives them their meaning.
//! * A collection is reached only through the `Call`, so its handle carries the caller's row rule.
//! * Work that outlives its request keeps the request's place among those in flight.

mod convert;
mod handlers;
mod local;
mod monitor;
mod route;
mod shares;
mod slow_checks;
mod table;

pub use convert::filter_in;
pub use handlers::{
    AccessEdit, AfterUndo, Declared, Native, Service, ServiceParts, declaration_out,
};
pub use local::{Answers, Boxed};
pub use monitor::{Collector, settings_signs};
pub use route::Name;
pub use table::{Door, Handler, offer_handlers};
pub use vicinal_engine::{CatalogueNotes, Collection, Database, NotesChange, SearchMemory};
pub use vicinal_models::{Allowance, Models};
