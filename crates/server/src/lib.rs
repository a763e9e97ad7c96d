//! The server process: configuration, gRPC, metrics, wiring.
//!
//! The database itself is the engine, which gives requests their meaning. This crate validates
//! network input, converts it to the types of `vicinal-types`, and converts answers back to
//! messages.
//!
//! # Invariants
//! * Only this crate and the client know `async` and protobuf.
//! * Every request passes the gate: it has an id, a deadline, a place among a
//!   bounded number in flight, and is counted once with its code.
//! * Rights are checked in two places: `Auth::admit` for the RPC, and `Call` for its object.
//! * Errors become gRPC codes in one place.
//!
//! # Example
//! ```no_run
//! use std::path::Path;
//! use vicinal_config::Config;
//! use vicinal_server::run;
//!
//! let config = Config::load(Some(Path::new("vicinal.yaml")), std::env::vars())?;
//! run(config)?; // until SIGTERM
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod audit;
mod auth;
mod belonging;
mod body;
mod cache;
mod call;
mod connections;
mod convert;
mod edge;
mod entrance;
mod errand;
mod exchange;
mod freshness;
mod gate;
mod gauges;
mod gpu;
mod grpc;
mod http;
mod key_files;
mod membership;
mod peer;
mod peer_port;
mod peers;
mod record;
mod requests;
mod route;
mod rpc;
mod server;
mod snapshots;
mod start_error;
mod status;
mod tls;
mod watched;

pub use entrance::{InitOptions, Initialised, init_cluster};
pub use gpu::{FoundGpu, NoGpus, find_gpus};
pub use peers::new_cluster_secret;
pub use server::{Running, Server, check, run};
pub use start_error::StartError;
pub use vicinal_engine::{
    FileRole, GroupRecovery, Measured, Recovery, Survey, Verification, VerifiedFile, calibrate,
    fork, give_up_damaged, machine_figures, verify,
};
pub use vicinal_observe::held_bytes;
