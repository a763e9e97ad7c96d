//! The files of a shard and the manifest that names them.

mod damage;
mod flush;
mod folder;
mod id_range;
mod last_schema;
mod layout;
mod lending;
mod load;
mod manifest;
mod pins;
mod remote;
mod restore;
mod seeded_bugs;
mod space;
mod verification;

pub(crate) use folder::{SEED_DIRECTORY, remove_folder};
pub(crate) use id_range::IdRange;
pub use last_schema::{LoggedSchema, last_schema};
pub(crate) use layout::{Layout, MergeStep, digest};
pub(crate) use lending::{Described, Lent};
pub(crate) use load::{open_index, open_state, remove_leftovers};
pub use manifest::applied;
pub(crate) use manifest::{
    Body, COUNTER_BITS, FileKind, IndexEntry, Manifest, SegmentEntry, TombstonesEntry, file_path,
    is_index,
};
pub use pins::PinnedShard;
pub use remote::{RemotePin, RemoteShard};
pub(crate) use restore::decode_state;
pub use restore::{check_staged, install, is_of_long_texts, is_of_replicas, staged_names};
pub(crate) use seeded_bugs::misopen;
pub(crate) use space::Retired;
pub use space::Space;
pub use verification::ShardFiles;
