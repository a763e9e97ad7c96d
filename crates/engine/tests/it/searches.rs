//! Searches: their answers, their plans, and where they run.

mod allocations;
mod answers;
mod cosine;
mod deadlines;
mod devices;
pub(crate) mod explain;
mod many_segments;
mod nearest;
mod nodes;
mod scans;
mod ties;
