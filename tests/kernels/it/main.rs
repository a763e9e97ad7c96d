//! Tests every kernel against the scalar reference, on odd sizes.

#![expect(clippy::cast_possible_truncation, reason = "a test's sizes are small")]

mod ceilings;
mod conformance;
mod data;
mod flat;
mod ivf;
mod kmeans;
mod run;
