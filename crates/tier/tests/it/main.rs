//! The tiers over a simulated store and L2, on a clock that the tests move.

mod failures;
mod node;
mod ownership;
mod reads;
mod sweeps;
mod warm_up;
