//! The peer port: accepts the connections of other nodes, and hands on what they send.

use super::{ACCEPT_PAUSE, CALLS_IDLE, Sent};
use crate::door::GrpcDoor;
use crate::entrance::Entrance;
use crate::exchange::{Exchange, unimplemented};
use arc_swap::ArcSwapOption;
use http_body_util::Either;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tonic::{Request, Response, Status, Streaming};
use vicinal_access::PasswordMemo;
use vicinal_api::peer::{Empty, Payload};
use vicinal_engine::Engine;
use vicinal_gate::Answer;
use vicinal_multiplex::{Answerer, Asked, Begun, Limits};
use vicinal_transport::Remote;
use vicinal_transport::status::{answer, status};
use vicinal_transport::{
    Caller, HEADER_BYTES_MAX, Hello, MESSAGE_BYTES_MAX, Peers, Purpose, STREAMS_MAX, Verdict, http2,
};
use vicinal_types::limits;

/// How long a connection may take to prove which node it comes from.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// Connections that have not shown a node's certificate yet. All nodes may open their four at once.
const STRANGERS_MAX: usize = 8 * limits::NODES_MAX;

/// The parts of a server that other nodes talk to.
pub(crate) struct PeerPort {
    pub(crate) peers: Arc<Peers>,
    pub(crate) entrance: Arc<Entrance>,
    /// Set while the server answers public requests.
    pub(crate) door: ArcSwapOption<GrpcDoor>,
    /// The runtime that serves clients, and so their requests that other nodes pass on.
    pub(crate) serving: Handle,
}

/// A connection of another node.
struct Session {
    peers: Arc<Peers>,
    caller: Caller,
}

/// A connection on which another node passes on public requests.
struct Forwarder {
    port: Arc<PeerPort>,
    session: Session,
    remote: Arc<Remote>,
    answerer: Answerer,
}

impl PeerPort {
    /// Accepts connections until the task is dropped, which ends them all.
    pub(crate) async fn serve(self: Arc<Self>, listener: TcpListener) {
        let strangers = Arc::new(Semaphore::new(STRANGERS_MAX));
        let mut tasks = JoinSet::new();
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                Some(_) = tasks.join_next(), if !tasks.is_empty() => continue,
            };
            match (accepted, Arc::clone(&strangers).try_acquire_owned()) {
                (Ok((stream, _)), Ok(place)) => {
                    let port = Arc::clone(&self);
                    tasks.spawn(async move {
                        if let Err(error) = port.converse(stream, place).await {
                            tracing::debug!(%error, "a connection of the peer port ended early");
                        }
                    });
                }
                (Ok(_), Err(_)) => count_refusal("too_many"),
                (Err(error), _) => {
                    tracing::warn!(%error, "cannot accept a connection on the peer port");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    /// Serves one connection. It holds `place` until it is known to come from a node.
    async fn converse(
        self: Arc<Self>,
        stream: TcpStream,
        place: OwnedSemaphorePermit,
    ) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let Some(hello) = tokio::time::timeout(HANDSHAKE_TIMEOUT, Hello::peek(&stream)).await??
        else {
            count_refusal("no_node");
            return Ok(());
        };
        if hello.purpose.shows_pass() {
            return self.entrance.converse(stream, &hello).await;
        }
        let (stream, session) =
            tokio::time::timeout(HANDSHAKE_TIMEOUT, self.recognise(stream)).await??;
        drop(place);
        if hello.purpose == Purpose::Peers {
            return session.serve_engine(stream).await;
        }
        // The set aborts its task when this one is dropped.
        let (serving, mut task) = (self.serving.clone(), JoinSet::new());
        task.spawn_on(self.serve_requests(stream, session), &serving);
        task.join_next().await.map_or(Ok(()), |ended| ended?)
    }

    async fn recognise(&self, stream: TcpStream) -> io::Result<(TlsStream<TcpStream>, Session)> {
        let roll = self.peers.roll();
        let certificate = roll.certificate.as_ref();
        let certificate = certificate.ok_or_else(|| io::Error::other("no certificate yet"))?;
        let accepted = TlsAcceptor::from(Arc::clone(&certificate.tls.server)).accept(stream).await;
        let stream = accepted.inspect_err(|_| count_refusal("handshake"))?;
        match roll.caller(stream.get_ref().1) {
            Some(caller) if self.peers.tolerates(&caller).await.map_err(io::Error::other)? => {
                Ok((stream, Session { peers: Arc::clone(&self.peers), caller }))
            }
            Some(_) | None => {
                count_refusal("unknown");
                Err(io::Error::other("the certificate names no node of this cluster"))
            }
        }
    }

    /// Hands public requests to the gate, which trusts a member's word on who asked.
    async fn serve_requests(
        self: Arc<Self>,
        stream: TlsStream<TcpStream>,
        session: Session,
    ) -> io::Result<()> {
        let remote = Arc::new(Remote {
            has_caller: true.into(),
            hold: Default::default(),
            address: stream.get_ref().0.peer_addr()?,
            skips_tls: false,
            certificate: None,
            last_password: PasswordMemo::default(),
            node: Some(session.caller.node),
        });
        let (calls_max, header_bytes_max) = (STREAMS_MAX as usize, HEADER_BYTES_MAX as usize);
        let answerer = Answerer::new(Limits { calls_max, header_bytes_max, idle: CALLS_IDLE });
        let forwarder = Arc::new(Forwarder { port: self, session, remote, answerer });
        let service = service_fn(move |request| Box::pin(Arc::clone(&forwarder).answer(request)));
        http2().serve_connection(TokioIo::new(stream), service).await.map_err(io::Error::other)
    }
}

impl Forwarder {
    /// Checks the node anew for each request, so that a removal ends open connections too.
    fn door(&self) -> Result<Arc<GrpcDoor>, Status> {
        let is_member = self.session.peers.judge(&self.session.caller) == Verdict::Member;
        let door = self.port.door.load_full().filter(|_| is_member);
        door.ok_or_else(|| Status::unavailable("that node takes no requests from this one now"))
    }

    async fn answer(
        self: Arc<Self>,
        request: http::Request<Incoming>,
    ) -> Result<http::Response<Sent>, Infallible> {
        Ok(match self.door() {
            Ok(door) if door.multiplexes && request.uri().path() == vicinal_multiplex::PATH => {
                let this = Arc::clone(&self);
                let begin = move |asked: Asked<'_>| this.answer_carried(&asked);
                self.answerer
                    .open(request.into_body(), std::future::pending(), begin)
                    .map(Either::Right)
            }
            Ok(door) => door.answer(request, Arc::clone(&self.remote)).await.map(Either::Left),
            Err(status) => status.into_http().map(Either::Right),
        })
    }

    fn answer_carried(&self, asked: &Asked<'_>) -> Begun {
        match self.door() {
            Ok(door) => door.answer_carried(asked, &self.remote),
            Err(status) => Begun::Work(Box::pin(async { status.into() })),
        }
    }
}

impl Session {
    async fn serve_engine(self, stream: TlsStream<TcpStream>) -> io::Result<()> {
        let session = Arc::new(self);
        let service = service_fn(move |request| Arc::clone(&session).dispatch(request));
        http2().serve_connection(TokioIo::new(stream), service).await.map_err(io::Error::other)
    }

    fn dispatch(self: Arc<Self>, request: http::Request<Incoming>) -> Answer {
        let (received_bytes_max, sent_bytes_max) = (MESSAGE_BYTES_MAX, usize::MAX);
        let exchange = Exchange { state: self, request, received_bytes_max, sent_bytes_max };
        match exchange.request.uri().path().strip_prefix("/vicinal.peer.v1.Peers/") {
            Some("Hello") => exchange.unary(|of, request| Box::pin(of.hello(request))),
            Some("Exchange") => exchange.intake(|of, request| Box::pin(of.exchange(request))),
            Some("Call") => exchange.unary(|of, request| Box::pin(of.call(request))),
            _ => unimplemented("nodes have no such call"),
        }
    }

    /// Checks the caller anew for each message, so that a removal ends open connections too.
    fn engine(&self) -> Result<Arc<Engine>, Status> {
        let (node, engine) = (self.caller.node.0, self.peers.engine());
        let engine = engine.map_err(|error| status(&error))?;
        match self.peers.judge(&self.caller) {
            Verdict::Member | Verdict::Unknown => Ok(engine),
            Verdict::Removed => {
                count_refusal("removed");
                Err(Status::permission_denied(format!("node {node} was removed from the cluster")))
            }
            Verdict::Impostor => {
                count_refusal("unknown");
                Err(Status::unauthenticated(format!("node {node} has joined with another key")))
            }
        }
    }

    async fn hello(self: Arc<Self>, _: Request<Empty>) -> Result<Response<Empty>, Status> {
        self.engine().map(|_| Response::new(Empty {}))
    }

    async fn exchange(
        self: Arc<Self>,
        request: Request<Streaming<Payload>>,
    ) -> Result<Response<Empty>, Status> {
        let mut frames = request.into_inner();
        while let Some(frame) = frames.message().await? {
            // Raft repeats what matters. The next frame may be fine, so the stream goes on.
            if let Err(error) = self.engine()?.receive_frame(self.caller.node, frame.bytes) {
                metrics::counter!("vicinal_peer_frames_dropped_total").increment(1);
                tracing::debug!(%error, node = self.caller.node.0, "a frame was dropped");
            }
        }
        Ok(Response::new(Empty {}))
    }

    async fn call(self: Arc<Self>, request: Request<Payload>) -> Result<Response<Payload>, Status> {
        let (sender, receiver) = oneshot::channel();
        let done = Box::new(|outcome| drop(sender.send(outcome)));
        self.engine()?.answer(self.caller.node, request.into_inner().bytes, done);
        let outcome = receiver.await.map_err(|_| Status::unavailable("the node is stopping"))?;
        answer(outcome.map(|bytes| Payload { bytes }))
    }
}

fn count_refusal(reason: &'static str) {
    metrics::counter!("vicinal_peer_refusals_total", "reason" => reason).increment(1);
}
