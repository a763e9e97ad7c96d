//! One connection of the HTTP port: which limit it counts against, and when it ends.
//!
//! Its first request tells whether it is one of the API or one of a probe. Those of the API share
//! their places with gRPC, so no crowd of clients keeps a probe out.

use super::{HttpPort, Life, text};
use crate::ports::STRANGER_WAIT;
use crate::rest::RestDoor;
use ::http::{HeaderValue, Request, StatusCode, header};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::Mutex;
use std::convert::Infallible;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, watch};
use tokio::time::{Instant, Sleep, timeout};
use vicinal_config::duration_ms;
use vicinal_http::{Body, HttpDoor, Response, refusal};
use vicinal_transport::{Handshakes, Remote, Stream};
use vicinal_types::{Error, Reason, limits};

/// How long the first request's headers may take, and how long a probe's connection may be idle.
const SHORT_WAIT: Duration = Duration::from_secs(5);

/// How long a connection of the API may be idle. Load balancers keep theirs for a minute.
const API_IDLE: Duration = Duration::from_secs(120);

/// How long a client may leave an answer unread.
const WRITE_WAIT: Duration = Duration::from_secs(limits::EXPORT_IDLE_S_MAX);

/// When a client's certificate is checked again, if `server.connection_age_ms` does not say.
const CERTIFIED_AGE: Duration = Duration::from_secs(60);

/// Bytes of a request's headers, with room for a token.
const HEADER_BYTES_MAX: usize = 16 * 1024;

/// A connection's place, and what is known of it.
pub(super) struct Seat {
    place: OwnedSemaphorePermit,
    /// Whether that is one of `limits.max_connections`.
    is_shared: bool,
    /// Held from the first request to the API on. A stop waits for it.
    busy: Option<watch::Receiver<bool>>,
    /// Bytes that came before that.
    early_bytes: usize,
    /// Whether the last answer was a refusal, which may have left the body unread.
    has_refused: bool,
    /// Whether the gRPC port has passed it on. Then it gets only Milvus' REST API.
    is_guest: bool,
    /// Whether it may have further requests after its first.
    is_kept_alive: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Use {
    Unknown,
    Probing,
    Probed,
    Api,
}

struct Conversation<'a> {
    port: &'a HttpPort,
    remote: Arc<Remote>,
    /// Rank: a leaf.
    seat: Mutex<Seat>,
    used: watch::Sender<Use>,
    /// From then on, an answer asks the client to leave.
    old_at: Option<Instant>,
}

impl Seat {
    fn new(place: OwnedSemaphorePermit, is_shared: bool) -> Self {
        Self {
            place,
            is_shared,
            busy: None,
            early_bytes: 0,
            has_refused: false,
            is_guest: false,
            is_kept_alive: true,
        }
    }

    pub(super) fn for_one_request(self) -> Self {
        Self { is_kept_alive: false, ..self }
    }
}

impl HttpPort {
    /// Takes a place for a new connection. If there is none, it logs a warning.
    pub(super) fn seat(&self) -> Option<Seat> {
        let shared = self.connections.place().map(|place| (place, true));
        let Some((place, is_shared)) = shared.or_else(|| Some((self.probe_place()?, false))) else {
            tracing::warn!(
                "an HTTP connection was refused: limits.max_connections and http.max_connections are open"
            );
            return None;
        };
        Some(Seat::new(place, is_shared))
    }

    fn probe_place(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.probes).try_acquire_owned().ok()
    }

    pub(super) async fn converse(
        &self,
        stream: TcpStream,
        handshakes: &Handshakes,
        seat: Seat,
    ) -> io::Result<()> {
        let (stream, remote) = handshakes.accept(stream).await?;
        self.serve_opened(stream, Arc::new(remote), seat).await
    }

    /// Serves a connection of the gRPC port that speaks HTTP/1.
    pub(crate) async fn host(
        &self,
        stream: Stream,
        remote: Arc<Remote>,
        place: OwnedSemaphorePermit,
    ) -> io::Result<()> {
        self.serve_opened(stream, remote, Seat { is_guest: true, ..Seat::new(place, true) }).await
    }

    async fn serve_opened(
        &self,
        mut stream: Stream,
        remote: Arc<Remote>,
        seat: Seat,
    ) -> io::Result<()> {
        let age = duration_ms(self.config.server.connection_age_ms);
        let age = age.or(remote.certificate.is_some().then_some(CERTIFIED_AGE));
        let conversation = Conversation {
            port: self,
            remote,
            seat: Mutex::new(seat),
            used: watch::Sender::new(Use::Unknown),
            old_at: age.map(|age| Instant::now() + age),
        };
        let ended = conversation.serve(&mut stream).await;
        let mut seat = conversation.seat.into_inner();
        if seat.busy.take().is_some() && seat.has_refused {
            // Closing with unread bytes would reset the connection, and the answer would be lost.
            drop(timeout(SHORT_WAIT, tokio::io::copy(&mut stream, &mut tokio::io::sink())).await);
        }
        ended
    }
}

impl Conversation<'_> {
    async fn serve(&self, stream: &mut Stream) -> io::Result<()> {
        let service =
            service_fn(|request| async { Ok::<_, Infallible>(self.answer(request).await) });
        let io = TokioIo::new(Counted { stream, conversation: self, stalled: None });
        let mut http = http1::Builder::new();
        http.keep_alive(self.seat.lock().is_kept_alive);
        http.timer(TokioTimer::new()).header_read_timeout(API_IDLE).max_buf_size(HEADER_BYTES_MAX);
        let mut connection = pin!(http.serve_connection(io, service));
        tokio::select! {
            biased;
            ended = connection.as_mut() => return ended.map_err(io::Error::other),
            () = self.end() => {}
        }
        if *self.used.borrow() == Use::Unknown {
            return Ok(());
        }
        connection.as_mut().graceful_shutdown();
        let busy = self.seat.lock().busy.clone();
        let cut_off = async {
            match busy {
                Some(mut busy) => drop(busy.wait_for(|is_cut_off| *is_cut_off).await),
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            ended = connection => ended.map_err(io::Error::other),
            () = cut_off => Ok(()),
        }
    }

    /// Returns when the connection is to take no more requests.
    async fn end(&self) {
        let mut used = self.used.subscribe();
        loop {
            let now = *used.borrow_and_update();
            match now {
                Use::Api => break,
                Use::Probing => drop(used.changed().await),
                Use::Unknown | Use::Probed => {
                    if timeout(SHORT_WAIT, used.changed()).await.is_err() {
                        return;
                    }
                }
            }
        }
        let mut life = self.port.life.clone();
        let stopping =
            async { drop(life.wait_for(|life| matches!(life, Life::Stopping(_))).await) };
        let unwanted = async { while !self.is_unwanted().await {} };
        let stopping = async {
            tokio::select! {
                () = stopping => {}
                () = unwanted => {}
            }
        };
        match self.old_at {
            // A busy client hears it in an answer first, so none of its requests meets the end.
            Some(old_at) => drop(tokio::time::timeout_at(old_at + SHORT_WAIT, stopping).await),
            None => stopping.await,
        }
    }

    /// Waits, and says whether the connection still has no caller. Pages and refusals need none.
    async fn is_unwanted(&self) -> bool {
        if !self.remote.is_stranger() {
            return std::future::pending().await;
        }
        tokio::time::sleep(STRANGER_WAIT).await;
        self.remote.is_stranger() && self.port.connections.is_crowded()
    }

    async fn answer(&self, request: Request<Incoming>) -> Response {
        let is_rest = RestDoor::serves(request.uri().path());
        if !is_rest && self.seat.lock().is_guest {
            return refusal(&Error::invalid(
                "this is the gRPC port; send HTTP requests to the port of http.address, by default 7879",
            ));
        }
        let is_api = is_rest || HttpDoor::serves(request.uri().path());
        let (mut response, ends) = match (self.take_place(is_api), is_api) {
            (Ok(()), true) => (self.port.api(request, Arc::clone(&self.remote)).await, false),
            (Ok(()), false) => {
                let response = self.port.probe(&request, &self.remote).await;
                // One probe for each handshake, so that a withdrawn certificate ends at once.
                (response.map(Body::new), self.remote.certificate.is_some())
            }
            (Err(error), true) => (refusal(&error), true),
            (Err(error), false) => {
                let sentence = format!("{}\n", error.message());
                (text(StatusCode::SERVICE_UNAVAILABLE, sentence).map(Body::new), true)
            }
        };
        self.note(Use::Probed);
        self.seat.lock().has_refused = !response.status().is_success();
        // Only valid credentials earn the long wait between requests.
        let ends =
            ends || self.remote.is_stranger() && response.status() == StatusCode::UNAUTHORIZED;
        if ends || self.old_at.is_some_and(|old_at| Instant::now() > old_at) {
            response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        response
    }

    /// Moves the connection to the limit that holds for its request.
    fn take_place(&self, is_api: bool) -> Result<(), Error> {
        let (port, mut seat) = (self.port, self.seat.lock());
        if seat.busy.is_some() {
            return Ok(());
        }
        if seat.is_shared != is_api {
            let (place, key) = match is_api {
                true => (port.connections.place(), "limits"),
                false => (port.probe_place(), "http"),
            };
            let Some(place) = place else {
                tracing::warn!("an HTTP connection was refused: {key}.max_connections are open");
                return Err(Error::exhausted(format!(
                    "{key}.max_connections are open; try again later"
                ))
                .because(Reason::Busy));
            };
            (seat.place, seat.is_shared) = (place, is_api);
        }
        if is_api {
            seat.busy = Some(port.busy.subscribe());
            if !seat.is_guest {
                port.connections.count_opened();
            }
            port.connections.count_received(seat.early_bytes);
        }
        drop(seat);
        self.note(if is_api { Use::Api } else { Use::Probing });
        Ok(())
    }

    /// A connection of the API stays one.
    fn note(&self, new: Use) {
        self.used.send_if_modified(|used| {
            let is_news = *used != Use::Api;
            *used = if is_news { new } else { *used };
            is_news
        });
    }
}

/// A stream that counts the API's bytes, and fails if its client stops reading.
struct Counted<'a> {
    stream: &'a mut Stream,
    conversation: &'a Conversation<'a>,
    stalled: Option<Pin<Box<Sleep>>>,
}

impl AsyncRead for Counted<'_> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut *self.stream).poll_read(cx, buf))?;
        let (bytes, mut seat) = (buf.filled().len() - before, self.conversation.seat.lock());
        match seat.busy {
            Some(_) => self.conversation.port.connections.count_received(bytes),
            None => seat.early_bytes += bytes,
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Counted<'_> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(buf)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let Poll::Ready(bytes) = Pin::new(&mut *self.stream).poll_write_vectored(cx, bufs)? else {
            let stalled =
                self.stalled.get_or_insert_with(|| Box::pin(tokio::time::sleep(WRITE_WAIT)));
            ready!(stalled.as_mut().poll(cx));
            return Poll::Ready(Err(io::Error::new(
                io::ErrorKind::TimedOut,
                "the client reads nothing",
            )));
        };
        self.stalled = None;
        if self.conversation.seat.lock().busy.is_some() {
            self.conversation.port.connections.count_sent(bytes);
        }
        Poll::Ready(Ok(bytes))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream).poll_shutdown(cx)
    }
}
