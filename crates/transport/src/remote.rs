//! The other end of a connection.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;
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
    /// Asks the gRPC port to leave the connection unread for a moment.
    pub hold: Hold,
}

/// A pause that is asked for and has not begun, in microseconds.
#[derive(Default)]
pub struct Hold(AtomicU32);

impl Hold {
    /// Asks for a pause, in place of one that has not begun.
    pub fn ask(&self, time: Duration) {
        self.0.store(u32::try_from(time.as_micros()).unwrap_or(u32::MAX), Ordering::Relaxed);
    }

    /// Returns the pause that is to begin.
    #[inline]
    pub fn take(&self) -> Option<Duration> {
        let is_asked = self.0.load(Ordering::Relaxed) > 0;
        is_asked.then(|| Duration::from_micros(self.0.swap(0, Ordering::Relaxed).into()))
    }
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
