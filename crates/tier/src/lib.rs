//! The levels below a far segment: L1 in memory, L2 on SSD, and the store.
//!
//! A [`Pack`] is an object of the store that consists of pieces. A [`Fetcher`] reads pieces for one
//! request, from the nearest level that has them. [`Tiers`] is what all requests of a node share.
//! It also uploads packs, warms the caches, and removes the objects that nobody names.
//!
//! This crate does not know what a piece holds. It has no threads and no sockets.
//!
//! # Invariants
//! * The bytes of a piece never change, so no cache is ever invalidated.
//! * A piece from L2 or the store passes its checksum before anybody sees it.
//! * Nothing is uploaded or removed unless the store's marker names this cluster.

mod counters;
mod fetcher;
mod format;
mod names;
mod options;
mod ownership;
mod pack;
mod store;
mod sweep;
mod tiers;
mod troubles;
mod upload;
mod warming;
mod watch;

pub use counters::{
    CodecFigures, FarWork, LevelCounters, LevelFigures, TierFigures, UnreadablePack,
};
pub use fetcher::{Caching, Fetcher, Piece, Reach};
pub use names::{Hold, head_object, name_prefix, pack_object};
pub use options::TierOptions;
pub use ownership::Owner;
pub use pack::{ListPieces, Pack};
pub use sweep::{NodeNames, Swept};
pub use tiers::{Surroundings, Tiers};
pub use upload::{Content, StoredPack, Uploaded};
pub use warming::Warmed;
