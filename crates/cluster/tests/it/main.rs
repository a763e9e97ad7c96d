//! Tests the node through its public API, on the simulated disk. Speed tests use a real disk.

mod bounds;
mod crash;
mod failure;
mod order;
mod peers;
mod restart;
mod rig;
mod throughput;
