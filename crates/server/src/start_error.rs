//! Reasons why a server does not start.

use std::net::SocketAddr;
use tonic_reflection::server as reflection;
use vicinal_config::ConfigError;
use vicinal_types::Error;

/// Why a server does not start, in one line.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A setting is wrong.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// A port cannot be bound.
    #[error("cannot listen on {address} ({key}): {source}")]
    Listen {
        /// The setting.
        key: &'static str,
        /// Its value.
        address: SocketAddr,
        /// What the operating system says.
        source: std::io::Error,
    },
    /// The data directory cannot be opened.
    #[error("cannot open the data directory {directory}: {source}")]
    Open {
        /// The directory.
        directory: String,
        /// Why.
        source: Error,
    },
    /// The node cannot get into its cluster.
    #[error("cannot join the cluster: {0}")]
    Join(Error),
    /// Threads or signal handlers cannot be set up.
    #[error("cannot start the runtime: {0}")]
    Runtime(std::io::Error),
    /// Logs or metrics cannot be set up.
    #[error(transparent)]
    Observe(#[from] vicinal_observe::SetupError),
    /// The environment asks for an unavailable instruction set.
    #[error(transparent)]
    Isa(#[from] vicinal_distance::SelectError),
    /// The descriptors of the API cannot be served.
    #[error("cannot serve reflection: {0}")]
    Reflection(#[from] reflection::Error),
}
