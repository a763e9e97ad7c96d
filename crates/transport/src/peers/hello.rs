//! The first bytes of a connection from another node, and the HTTP/2 that follows its handshake.

use super::dial::{PING_INTERVAL, WINDOW_BYTES};
use super::keys::Purpose;
use super::link::PATIENCE;
use hyper::server::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use rustls::server::Acceptor;
use std::io;
use std::time::Duration;
use tokio::net::TcpStream;

/// The ClientHello of a node has about 300 bytes.
const HELLO_BYTES_MAX: usize = 1_024;

/// The pause before another look at a ClientHello that has arrived in part.
const PART_PAUSE: Duration = Duration::from_millis(5);

/// Requests in flight on one connection between nodes.
pub const STREAMS_MAX: u32 = 16_384;

/// The headers of a request that is passed on name its shards, and the claims of its caller.
pub const HEADER_BYTES_MAX: u32 = 64 << 10;

/// The start of a node's TLS handshake. Nothing in it is proved yet.
pub struct Hello {
    /// The purpose that it names by ALPN.
    pub purpose: Purpose,
    /// The name that it asks for by SNI.
    pub name: String,
}

impl Hello {
    /// Looks at a connection's first bytes and leaves them there. None if they are not a node's.
    /// The caller limits the time.
    pub async fn peek(stream: &TcpStream) -> io::Result<Option<Self>> {
        let mut buffer = vec![0; HELLO_BYTES_MAX];
        loop {
            let bytes = stream.peek(&mut buffer).await?;
            let mut acceptor = Acceptor::default();
            acceptor.read_tls(&mut &buffer[..bytes])?;
            match acceptor.accept() {
                Ok(Some(accepted)) => {
                    let hello = accepted.client_hello();
                    let protocol = hello.alpn().and_then(|mut protocols| protocols.next());
                    let purpose =
                        Purpose::ALL.into_iter().find(|one| Some(one.protocol()) == protocol);
                    let name = hello.server_name().unwrap_or_default().to_owned();
                    return Ok(purpose.map(|purpose| Self { purpose, name }));
                }
                Ok(None) if (1..HELLO_BYTES_MAX).contains(&bytes) => {}
                Ok(None) | Err(_) => return Ok(None),
            }
            tokio::time::sleep(PART_PAUSE).await;
        }
    }
}

/// The settings with which connections of other nodes are served.
pub fn http2() -> http2::Builder<TokioExecutor> {
    let mut builder = http2::Builder::new(TokioExecutor::new());
    builder
        .timer(TokioTimer::new())
        .initial_stream_window_size(WINDOW_BYTES.0)
        .initial_connection_window_size(WINDOW_BYTES.1)
        .max_frame_size(256 << 10)
        .max_header_list_size(HEADER_BYTES_MAX)
        .max_concurrent_streams(STREAMS_MAX)
        // Hedged searches and calls that are late are cancelled, at times many at once.
        .max_pending_accept_reset_streams(STREAMS_MAX as usize)
        .keep_alive_interval(2 * PING_INTERVAL)
        .keep_alive_timeout(PATIENCE.1);
    builder
}
