//! The client at the other end of a connection.

use std::net::SocketAddr;
use vicinal_access::PasswordMemo;
use vicinal_types::NodeId;

/// Shared by all requests of one connection.
pub(crate) struct Peer {
    pub(crate) address: SocketAddr,
    /// Whether the port has TLS and the client does not use it. Only health is answered then.
    pub(crate) skips_tls: bool,
    /// The certificate that the handshake has verified.
    pub(crate) certificate: Option<Certified>,
    pub(crate) last_password: PasswordMemo,
    /// The member of the cluster that passes these requests on. None on the public ports.
    pub(crate) node: Option<NodeId>,
}

/// The facts that we read from a certificate.
pub(crate) struct Certified {
    /// Its subject alternative names: DNS names, URIs and mail addresses.
    pub(crate) names: Vec<String>,
    /// Microseconds since 1970.
    pub(crate) expires_us: u64,
}
