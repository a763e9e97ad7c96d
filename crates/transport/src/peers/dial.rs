//! Opens connections to other nodes.

use super::keys::{Mutual, Purpose};
use super::trust::{Roll, Verdict};
use arc_swap::ArcSwap;
use http::Uri;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use rustls::pki_types::ServerName;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::Instant;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tonic::codegen::Service;
use tonic::transport::{Channel, Endpoint};
use vicinal_types::NodeId;

/// HTTP/2 windows of a stream and of a connection. Large entries flow without waiting for the
/// reader, and the exports that slow clients leave unread cannot fill a connection's window.
pub(crate) const WINDOW_BYTES: (u32, u32) = (8 << 20, 256 << 20);

/// A connection is pinged after it has been silent for this long.
pub(crate) const PING_INTERVAL: Duration = Duration::from_secs(1);

/// The time for resolving a name, TCP and TLS together.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// After a failed attempt, requests fail at once for this long.
const FAILURE_KEPT: Duration = Duration::from_millis(50);

type Connecting = Pin<Box<dyn Future<Output = io::Result<TlsStream<TcpStream>>> + Send>>;

/// The far end of a node's connections.
#[derive(Clone)]
pub(super) struct Target {
    pub(super) node: NodeId,
    pub(super) address: String,
    pub(super) roll: Arc<ArcSwap<Roll>>,
}

impl Target {
    /// Makes a channel that connects when it is used, and again after a failure. It is closed when
    /// a ping gets no answer within `patience`. Its tasks run on the current runtime.
    pub(super) fn channel(&self, purpose: Purpose, patience: Duration) -> Channel {
        let (target, failure) = (self.clone(), Arc::new(Mutex::new(None::<(Instant, String)>)));
        let connect = move || -> Connecting {
            let (target, failure) = (target.clone(), Arc::clone(&failure));
            Box::pin(async move {
                let last = failure.lock().clone();
                if let Some((_, reason)) = last.filter(|(at, _)| at.elapsed() < FAILURE_KEPT) {
                    return Err(io::Error::other(reason));
                }
                let connected = target.connect(purpose).await;
                connected.inspect_err(|error| {
                    *failure.lock() = Some((Instant::now(), error.to_string()));
                })
            })
        };
        endpoint(patience).connect_with_connector_lazy(Connector(connect))
    }

    async fn connect(&self, purpose: Purpose) -> io::Result<TlsStream<TcpStream>> {
        let roll = self.roll.load_full();
        let certificate = roll.certificate.as_ref();
        let certificate = certificate.ok_or_else(|| io::Error::other("no certificate yet"))?;
        let name = roll.name_of(self.node);
        let stream = connect(&self.address, name, &certificate.tls, purpose).await?;
        match roll.caller(stream.get_ref().1).map(|caller| roll.judge(&caller)) {
            Some(Verdict::Member | Verdict::Unknown) => Ok(stream),
            Some(Verdict::Removed | Verdict::Impostor) | None => {
                Err(io::Error::other("the server there does not have that node's key"))
            }
        }
    }
}

/// Resolves the address, connects, and checks that the server's certificate has this name.
pub async fn connect(
    address: &str,
    name: String,
    tls: &Mutual,
    purpose: Purpose,
) -> io::Result<TlsStream<TcpStream>> {
    let name = ServerName::try_from(name).map_err(io::Error::other)?;
    let connecting = async {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        TlsConnector::from(tls.client(purpose)).connect(name, stream).await
    };
    let late = |_| io::Error::new(io::ErrorKind::TimedOut, "no answer in time");
    tokio::time::timeout(CONNECT_TIMEOUT, connecting).await.map_err(late)?
}

/// Makes a channel that lasts as long as this one connection.
pub fn channel_over(stream: TlsStream<TcpStream>, patience: Duration) -> Channel {
    let mut stream = Some(stream);
    let once = move || -> Connecting {
        let stream = stream.take().ok_or_else(|| io::Error::other("the connection has ended"));
        Box::pin(std::future::ready(stream))
    };
    endpoint(patience).connect_with_connector_lazy(Connector(once))
}

/// The innermost cause of a failed call. tonic's own message is often just "transport error".
pub fn cause(status: &tonic::Status) -> String {
    let causes = std::iter::successors(std::error::Error::source(status), |error| error.source());
    let Some(last) = causes.last() else { return status.message().to_owned() };
    let reason = last.to_string();
    // A process that ends sends no TLS alert, and rustls explains that at length.
    if reason.contains("close_notify") { "the connection was closed".to_owned() } else { reason }
}

fn endpoint(patience: Duration) -> Endpoint {
    // The connector ignores this address, and does TLS itself.
    Endpoint::from_static("http://peer")
        .initial_stream_window_size(WINDOW_BYTES.0)
        .initial_connection_window_size(WINDOW_BYTES.1)
        .http2_keep_alive_interval(PING_INTERVAL)
        .keep_alive_timeout(patience)
        .keep_alive_while_idle(true)
}

/// A function that connects, in the form that tonic takes.
struct Connector<F>(F);

impl<F: FnMut() -> Connecting> Service<Uri> for Connector<F> {
    type Response = TokioIo<TlsStream<TcpStream>>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let connecting = (self.0)();
        Box::pin(async { connecting.await.map(TokioIo::new) })
    }
}
