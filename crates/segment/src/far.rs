//! Moves values between segments and the store: into a pack, out of it, or a few rows at a time.

mod bring;
mod download;
mod picking;
mod upload;

pub use bring::{Brought, bring};
pub use download::{analyse_far, download};
pub(crate) use picking::{Listed, Pick, Picking};
pub use upload::{Packed, pack_bytes, upload};
