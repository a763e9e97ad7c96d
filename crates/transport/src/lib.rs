//! A server's connections: TLS, the files of its keys, and the links to other nodes.
//!
//! It also turns errors into codes, and waits for this node to catch up. It accepts no connection
//! itself, and knows no request.
//!
//! # Invariants
//! * Errors become gRPC and HTTP codes only in [`status`].
//! * Private keys are drawn from the system, or derived from the cluster's secret.
//! * A file that cannot be read again leaves its old value in use.
//!
//! # Example
//! ```
//! use vicinal_transport::status::status;
//! use vicinal_types::Error;
//!
//! let refusal = status(&Error::not_found("there is no collection `docs`"));
//! assert_eq!(refusal.code(), tonic::Code::NotFound);
//! ```

mod connections;
pub mod freshness;
mod key_files;
mod peers;
mod remote;
pub mod status;
mod tls;
pub mod watched;

pub use connections::{Connections, Traffic};
pub use key_files::KeyFiles;
pub use peers::{
    Caller, HEADER_BYTES_MAX, Hello, MESSAGE_BYTES_MAX, PATIENCE, PEER_FILE, Pass, PeerFile, Peers,
    PeersParts, PrivateKey, Purpose, STREAMS_MAX, TOKEN_LIFE, Verdict, cause, channel_over,
    check_unheard, connect, hex, http2, new_cluster_secret, random,
};
pub use remote::{Hold, Remote};
pub use tls::{Handshakes, Stream};
