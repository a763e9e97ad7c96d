//! The server process: it starts the parts, wires them, and stops them.
//!
//! It has the ports, the door for gRPC, and a node's way into its cluster. It gives no request its
//! meaning. The handlers of `vicinal-service` and the engine do.
//!
//! # Invariants
//! * Every request passes the gate before it reaches a handler.
//! * A port is bound before the data directory is opened, so a taken port changes no data.
//!
//! # Example
//! ```no_run
//! use std::path::Path;
//! use vicinal_config::Config;
//! use vicinal_server::run;
//!
//! let config = Config::load(Some(Path::new("vicinal.yaml")), std::env::vars())?;
//! run(config, None)?; // until SIGTERM
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod doctor;
mod door;
mod entrance;
mod exchange;
mod gpu;
mod membership;
mod options;
mod ports;
mod rest;
mod server;
mod start_error;
mod tiers;

pub use doctor::examine_stopped;
pub use entrance::{InitOptions, Initialised, init_cluster};
pub use gpu::{FoundGpu, NoGpus, find_gpus};
pub use server::{Running, Server, check, run};
pub use start_error::StartError;
pub use vicinal_engine::{
    FileRole, GroupRecovery, Measured, Recovery, Survey, Verification, VerifiedFile, calibrate,
    fork, give_up_damaged, machine_figures, measure_machine, memory_limit, verify,
};
pub use vicinal_observe::held_bytes;
pub use vicinal_transport::{check_unheard, new_cluster_secret};
