//! Far segments over a simulated store, each beside a near twin with the same rows.

mod audits;
mod erasures;
mod failures;
mod metrics;
mod moves;
mod packs;
mod reads;
mod replicas;
mod twins;
