//! A data directory before its engine runs: joining a cluster, the files that mark it, and opening.

pub(crate) mod joining;
pub(crate) mod opening;
pub(crate) mod outdated;
pub(crate) mod release;
