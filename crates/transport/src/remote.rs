//! The other end of a connection.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_access::PasswordMemo;
use vicinal_types::NodeId;

/// Shared by all requests of one connection.
pub struct Remote {
    /// Its address and port.
    pub address: SocketAddr,
    /// Whether the port has TLS and the client does not use it. Only health is answered then.
    pub skips_tls: bool,
    /// The certificate that the handshake has verified.
    pub certificate: Option<Certified>,
    /// The last password that was right, which spares hashing it again.
    pub last_password: PasswordMemo,
    /// The member of the cluster that passes these requests on. None on the public ports.
    pub node: Option<NodeId>,
    /// Whether a request has come with valid credentials, or needed none on an open server.
    pub has_caller: AtomicBool,
}

impl Remote {
    /// Notes that a request was let in.
    pub fn note_caller(&self) {
        self.has_caller.store(true, Ordering::Relaxed);
    }

    /// Whether no request was let in yet.
    pub fn is_stranger(&self) -> bool {
        !self.has_caller.load(Ordering::Relaxed)
    }
}

/// The facts that we read from a certificate.
pub struct Certified {
    /// Its subject alternative names: DNS names, URIs and mail addresses.
    pub names: Vec<String>,
    /// Microseconds since 1970.
    pub expires_us: u64,
}
