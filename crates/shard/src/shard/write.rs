//! The write side of a shard: its state, and how commands change it.

mod apply;
mod copies;
mod deletions;
mod entrance;
mod far_values;
mod fence;
mod fetching;
mod live_rows;
mod lookup;
mod notes;
mod proposing;
mod requests;
mod state;
mod successors;
mod trial;
mod update;

pub use deletions::Deletions;
pub use entrance::Entered;
pub(crate) use entrance::Entrance;
pub(crate) use far_values::Fetching;
pub(crate) use fence::Fence;
pub use live_rows::Applied;
pub use lookup::RowPlace;
pub(crate) use notes::format::{read_notes, write_notes};
pub use notes::{WriteKind, WriteNote};
pub(crate) use requests::{Remembered, RequestWindow};
pub(crate) use state::{LiveRow, PastSplit, SealedState, State};
