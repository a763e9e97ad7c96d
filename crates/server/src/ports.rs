//! The three ports of a server. Each accepts, limits and closes its connections.

mod grpc;
mod http;
mod peer;

pub(crate) use grpc::{GrpcPort, GrpcPortParts};
pub(crate) use http::{HttpPort, Life};
pub(crate) use peer::PeerPort;

use std::time::Duration;

/// Wait after accept failed (too many open files), so as not to spin.
pub(crate) const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// How long a connection keeps its place without valid credentials, when others may need it.
const STRANGER_WAIT: Duration = Duration::from_secs(5);
