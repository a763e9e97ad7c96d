//! History: undo, clones, drops and erasure. `docs/internals/history.md` has the reasons.
//!
//! The node that takes a request leads it, and blocks. It [asks](asks::Ask) a replica of each shard to do
//! the work where the files are.

mod answers;
mod asking;
mod asks;
mod clones;
mod drops;
mod erasure;
mod expired;
mod lost_packs;
mod reports;
mod undo;

pub use clones::Cloned;
pub use drops::{Drops, Kept, KeptDrop};
pub use erasure::{Erased, Erasure};
pub use reports::{History, HistoryFigures, PastWrite, VerifiedReplica};
pub use undo::{Slip, Undo, UndoOutcome};
