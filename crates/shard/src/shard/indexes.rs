//! The indexes of a shard's segments: choosing and building them.

pub(crate) mod build;
mod choice;
mod growing_graphs;
mod interim_lists;
mod offers;
mod origin;
mod partial;
mod scalar;
mod shadow;
mod turns;

pub(crate) use build::Builds;
pub use build::{Build, params_of};
pub(crate) use choice::{Choosing, Counted};
pub(crate) use growing_graphs::Seen;
pub(crate) use offers::{Readiness, Taken};
pub(crate) use origin::Origin;
pub(crate) use scalar::ScalarBuilds;
pub use shadow::Shadow;
pub(crate) use turns::{Lacking, Turns, Verdict};
