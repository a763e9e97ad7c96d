//! The benchmarks behind `vicinal bench`: indexes in process, and servers under load.
//!
//! [`run`] is the command. The other items let `vicinal tune` and `vicinal demo` measure in the
//! same way.

#![forbid(unsafe_code)]

mod command;

mod ann;
mod filtered;
mod gpu;
mod ingest;
mod load;
mod plans;
mod profile;
mod recall;
mod table;

mod curve;
mod hits;
mod interrupt;
mod latency;
mod made;
mod nodes;
mod position;
mod truth;

pub use ann::{Dataset, Figure, HeldBytes, Measurement, Searcher, Segment, stored};
pub use command::{Args, EXAMPLES, run};
pub use curve::{Curve, Point, Workload};
pub use latency::{Latencies, Percentiles};
pub use profile::Sample;
pub use vicinal_planner::{BadAnswers, Recalls};
