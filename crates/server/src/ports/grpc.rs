//! The gRPC port: accepts, limits and closes connections.
//!
//! We run our own accept loop over hyper. tonic's server reports an expired deadline as CANCELLED,
//! and limits neither connections nor handshakes.

mod connection;
mod cork;

use super::http::HttpPort;
use super::{ACCEPT_PAUSE, CALLS_IDLE, STRANGER_WAIT, Sent};
use crate::door::GrpcDoor;
use crate::entrance::Entrance;
use crate::rest::RestDoor;
use connection::{Connection, speaks_http1};
use cork::Corked;
use http_body_util::Either;
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tonic::Status;
use vicinal_config::{Config, duration_ms};
use vicinal_gate::Response;
use vicinal_multiplex::{Answerer, Limits};
use vicinal_transport::Connections;
use vicinal_transport::Remote;
use vicinal_transport::{Handshakes, Stream};

/// HTTP/2 window of one stream: a batch of rows arrives without waiting for the reader.
const STREAM_WINDOW_BYTES: u32 = 4 * 1024 * 1024;

/// HTTP/2 window of a connection: several such batches in flight.
const CONNECTION_WINDOW_BYTES: u32 = 16 * 1024 * 1024;
const _: () = assert!(STREAM_WINDOW_BYTES < CONNECTION_WINDOW_BYTES, "streams share a connection");

/// Largest HTTP/2 frame taken: fewer frames for large batches.
const FRAME_BYTES_MAX: u32 = 256 * 1024;

/// Streams that a peer may open and reset before they are looked at (rapid reset).
const RESET_STREAMS_PENDING_MAX: usize = 20;

/// Answers buffered per stream before a slow reader is waited for.
const SEND_BUFFER_BYTES: usize = 1024 * 1024;

/// How often shutdown checks for requests in flight.
const QUIET_LOOK: Duration = Duration::from_millis(100);

/// Connections are closed after this many consecutive checks without a request. Responsive peers
/// have hung up by then.
const QUIET_LOOKS: u32 = 10;

/// How connections are counted and opened.
pub(crate) struct GrpcPortParts {
    pub(crate) connections: Arc<Connections>,
    pub(crate) handshakes: Handshakes,
    /// Takes the connections of nodes that want to join, if this one has a peer port.
    pub(crate) entrance: Option<Arc<Entrance>>,
    /// Takes the connections of Milvus' REST API.
    pub(crate) http: Arc<HttpPort>,
}

/// Serves the port until told to stop, then finishes what is in flight.
pub(crate) struct GrpcPort {
    door: Arc<GrpcDoor>,
    http2: http2::Builder<TokioExecutor>,
    connections: Arc<Connections>,
    handshakes: Handshakes,
    entrance: Option<Arc<Entrance>>,
    http: Arc<HttpPort>,
    age: Option<Duration>,
    grace: Duration,
    carried: Limits,
}

/// What the requests of one connection share.
struct Session {
    door: Arc<GrpcDoor>,
    remote: Arc<Remote>,
    answerer: Answerer,
    /// Its sender is dropped when the connection is asked to leave.
    staying: watch::Receiver<()>,
    /// When its age and the grace are over.
    end: Option<Instant>,
}

impl GrpcPort {
    /// The port's settings, in front of `door`.
    pub(crate) fn new(door: Arc<GrpcDoor>, config: &Config, parts: GrpcPortParts) -> Arc<Self> {
        let (server, limits) = (&config.server, &config.limits);
        let mut http2 = http2::Builder::new(TokioExecutor::new());
        http2
            .timer(TokioTimer::new())
            .auto_date_header(false)
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_frame_size(FRAME_BYTES_MAX)
            .max_send_buf_size(SEND_BUFFER_BYTES)
            .max_concurrent_streams(limits.max_streams_per_connection)
            .max_header_list_size(limits.header_bytes)
            .max_pending_accept_reset_streams(RESET_STREAMS_PENDING_MAX)
            .keep_alive_interval(duration_ms(server.keepalive_interval_ms))
            .keep_alive_timeout(Duration::from_millis(server.keepalive_timeout_ms));
        Arc::new(Self {
            door,
            http2,
            connections: parts.connections,
            handshakes: parts.handshakes,
            entrance: parts.entrance,
            http: parts.http,
            age: duration_ms(server.connection_age_ms),
            grace: Duration::from_millis(server.shutdown_grace_ms),
            carried: Limits {
                calls_max: limits.max_streams_per_connection as usize,
                header_bytes_max: limits.header_bytes as usize,
                idle: CALLS_IDLE,
            },
        })
    }

    /// Accepts connections until `stop` says true, then lets requests in flight
    /// finish for at most the configured grace.
    pub(crate) async fn serve(
        self: Arc<Self>,
        listener: TcpListener,
        second: Option<TcpListener>,
        mut stop: watch::Receiver<bool>,
    ) {
        let mut tasks = JoinSet::new();
        let for_connections = stop.clone();
        loop {
            tokio::select! {
                accepted = accept_either(&listener, second.as_ref()) => match accepted {
                    Ok((stream, _)) => self.open(stream, &for_connections, &mut tasks),
                    Err(error) => {
                        tracing::warn!(%error, "cannot accept a connection");
                        tokio::time::sleep(ACCEPT_PAUSE).await;
                    }
                },
                Some(_) = tasks.join_next(), if !tasks.is_empty() => {}
                () = stopped(&mut stop) => break,
            }
        }
        drop((listener, second));
        let finish = async { while tasks.join_next().await.is_some() {} };
        tokio::select! {
            () = finish => {}
            () = self.quiet() => {
                let connections = tasks.len();
                tracing::info!(connections, "connections without requests were closed");
            }
            () = tokio::time::sleep(self.grace) => {
                let (connections, grace_ms) = (tasks.len(), self.grace.as_millis());
                tracing::warn!(
                    connections,
                    grace_ms,
                    "requests were cut off: server.shutdown_grace_ms is over"
                );
            }
        }
        tasks.shutdown().await;
    }

    /// Returns when no request has been in flight for a while. A hung peer would otherwise delay
    /// shutdown for the whole grace period.
    async fn quiet(&self) {
        let mut looks = 0;
        while looks < QUIET_LOOKS {
            tokio::time::sleep(QUIET_LOOK).await;
            looks = if self.door.gate.is_idle() { looks + 1 } else { 0 };
        }
    }

    fn open(
        self: &Arc<Self>,
        stream: TcpStream,
        stop: &watch::Receiver<bool>,
        tasks: &mut JoinSet<()>,
    ) {
        let Some(permit) = self.connections.enter() else { return };
        let (port, mut stop) = (Arc::clone(self), stop.clone());
        tasks.spawn(async move {
            let accepted = tokio::select! {
                biased;
                accepted = port.accept(stream) => accepted,
                () = stopped(&mut stop) => return,
            };
            match accepted {
                Ok(Some((stream, remote))) => {
                    port.sort(stream, Arc::new(remote), permit, stop).await
                }
                Ok(None) => {}
                Err(error) => tracing::debug!(%error, "a connection failed before it was served"),
            }
        });
    }

    /// Opens a client's connection. None if the entrance has dealt with it.
    async fn accept(&self, mut stream: TcpStream) -> std::io::Result<Option<(Stream, Remote)>> {
        if let Some(entrance) = &self.entrance {
            let diverting = Box::pin(entrance.divert(stream, self.handshakes.timeout));
            let Some(of_client) = diverting.await else { return Ok(None) };
            stream = of_client;
        }
        self.handshakes.accept(stream).await.map(Some)
    }

    /// Returns once others need the place of a connection on which no request was let in. A client
    /// may open its connections long before it uses them, so they stay while there is room.
    async fn unwanted(&self, remote: Arc<Remote>) {
        while remote.is_stranger() {
            tokio::time::sleep(STRANGER_WAIT).await;
            if remote.is_stranger() && self.connections.is_crowded() {
                return;
            }
        }
        std::future::pending().await
    }

    /// Has a connection served in the version of HTTP that it begins with.
    async fn sort(
        &self,
        mut stream: Stream,
        remote: Arc<Remote>,
        place: OwnedSemaphorePermit,
        mut stop: watch::Receiver<bool>,
    ) {
        let first = tokio::select! {
            biased;
            first = speaks_http1(&mut stream, self.handshakes.timeout) => first,
            () = self.unwanted(Arc::clone(&remote)) => return,
            () = stopped(&mut stop) => return,
        };
        let ended = match first {
            Ok(false) => return self.converse(stream, remote, stop).await,
            Ok(true) => Box::pin(self.http.host(stream, remote, place)).await,
            Err(error) => Err(error),
        };
        if let Err(error) = ended {
            tracing::debug!(%error, "a connection ended early");
        }
    }

    /// Serves one connection until it ends, is too old, or the server stops.
    async fn converse(&self, stream: Stream, remote: Arc<Remote>, mut stop: watch::Receiver<bool>) {
        let (age, (stay, staying)) = (self.age.unwrap_or(Duration::MAX), watch::channel(()));
        let end = Instant::now().checked_add(age.saturating_add(self.grace));
        let unwanted = self.unwanted(Arc::clone(&remote));
        let io = Connection::new(stream, Arc::clone(&remote), self.handshakes.timeout);
        let (door, answerer) = (Arc::clone(&self.door), Answerer::new(self.carried));
        let session = Arc::new(Session { door, remote, answerer, staying, end });
        // Boxed, or hyper and tokio would copy its kilobytes five times.
        let service = service_fn(move |request| Box::pin(Arc::clone(&session).answer(request)));
        let (io, cork) = Corked::new(io, Arc::clone(&self.connections));
        let mut connection = pin!(self.http2.serve_connection(TokioIo::new(io), service));
        let ended = tokio::select! {
            ended = cork.drive(connection.as_mut()) => ended,
            () = unwanted => return tracing::debug!("a connection without a caller gave up its place"),
            _ = tokio::time::timeout(age, stopped(&mut stop)) => {
                drop(stay);
                connection.as_mut().graceful_shutdown();
                cork.drive(connection).await
            }
        };
        if let Err(error) = ended.and_then(|ended| ended.map_err(std::io::Error::other)) {
            tracing::debug!(%error, "a connection ended early");
        }
    }
}

impl Session {
    async fn answer(
        self: Arc<Self>,
        request: http::Request<Incoming>,
    ) -> Result<http::Response<Sent>, &'static str> {
        // A client may ignore the request to leave, to keep a withdrawn certificate.
        if self.end.is_some_and(|end| Instant::now() > end) {
            return Err("the connection is older than server.connection_age_ms");
        }
        if self.door.multiplexes && request.uri().path() == vicinal_multiplex::PATH {
            return Ok(self.open_stream(request.into_body()).map(Either::Right));
        }
        if RestDoor::serves(request.uri().path()) {
            let answer = self
                .door
                .rest
                .answer(request.map(tonic::body::Body::new), Arc::clone(&self.remote));
            return Ok(Box::pin(answer).await.map(Either::Right));
        }
        Ok(self.door.answer(request, Arc::clone(&self.remote)).await.map(Either::Left))
    }

    /// Opens a stream of calls. It holds memory that no budget counts, so strangers get none.
    fn open_stream(&self, calls: Incoming) -> Response {
        if self.remote.is_stranger() {
            return Status::failed_precondition(
                "a plain call must be let in on this connection first",
            )
            .into_http();
        }
        let (door, remote, mut staying) =
            (Arc::clone(&self.door), Arc::clone(&self.remote), self.staying.clone());
        let leaving = async move { drop(staying.changed().await) };
        self.answerer.open(calls, leaving, move |asked| door.answer_carried(&asked, &remote))
    }
}

async fn accept_either(
    first: &TcpListener,
    second: Option<&TcpListener>,
) -> std::io::Result<(TcpStream, std::net::SocketAddr)> {
    let Some(second) = second else { return first.accept().await };
    tokio::select! {
        accepted = first.accept() => accepted,
        accepted = second.accept() => accepted,
    }
}

/// Returns when the server is told to stop, or the sender is dropped.
async fn stopped(stop: &mut watch::Receiver<bool>) {
    drop(stop.wait_for(|stop| *stop).await);
}
