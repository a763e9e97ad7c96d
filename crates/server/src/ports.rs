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

/// A stream of calls is closed after one to two such times without a call. Proxies cut off silent streams, often
/// after a minute.
const CALLS_IDLE: Duration = Duration::from_secs(10);

/// The body of an answer that has passed the gate, or of another one.
type Sent = http_body_util::Either<vicinal_gate::HeldBody, tonic::body::Body>;
