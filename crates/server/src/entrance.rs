//! The way into a cluster: `Init` and `Join`, on the peer port and on the gRPC port.
//!
//! These calls do not pass the gate. Their right is the TLS handshake, which succeeds only with
//! the secret or a token.

mod asking;
mod init;

pub(crate) use asking::{Failure, ask};
pub use init::{InitOptions, Initialised, init_cluster};

use crate::exchange::{Exchange, unimplemented};
use arc_swap::ArcSwapOption;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tonic::Request;
use vicinal_access::{AuditEntry, Secret};
use vicinal_api::peer::{
    BelongingResponse, Empty, InitRequest, InitResponse, JoinRequest, JoinResponse,
};
use vicinal_config::{GRPC_PORT, with_port};
use vicinal_gate::Answer;
use vicinal_gate::Auth;
use vicinal_transport::status::{answer, code_name, code_of};
use vicinal_transport::{Hello, Pass, Peers, PrivateKey, Purpose, http2, random};
use vicinal_types::{Clock, Error, Result};

/// How long a handshake may take.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// A connection carries one call, and is closed after this long.
const VISIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Bytes of a request: two addresses, a zone and a key.
const REQUEST_BYTES_MAX: usize = 4_096;

/// Answers nodes and commands that have a pass.
pub(crate) struct Entrance {
    pub(crate) peers: Arc<Peers>,
    /// Set while the node serves as a member.
    pub(crate) auth: ArcSwapOption<Auth>,
    pub(crate) stage: watch::Sender<Stage>,
    /// Guards the sentence that says why the node does not serve yet. Rank: a leaf.
    pub(crate) waits_for: Mutex<String>,
    secret: Option<Pass>,
    /// The addresses of `cluster.join`.
    others: Vec<String>,
    process: [u8; 16],
    clock: Arc<dyn Clock>,
}

/// How far a node is on its way into a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// Its directory is empty.
    Free,
    /// It got `Init`, and asks the other nodes whether they have a cluster.
    Asking,
    /// It has a cluster, or is about to found one.
    Taken,
}

/// One connection, after its handshake.
struct Visit {
    entrance: Arc<Entrance>,
    pass: Pass,
    address: SocketAddr,
}

/// Frees a node that is still [`Stage::Asking`], also if the request is cancelled.
struct Inquiry<'a>(&'a watch::Sender<Stage>);

impl Entrance {
    pub(crate) fn new(
        peers: Arc<Peers>,
        secret: Option<Pass>,
        join: &[String],
        clock: Arc<dyn Clock>,
    ) -> Result<Self> {
        let others: Result<_, _> = join.iter().map(|text| with_port(text, GRPC_PORT)).collect();
        Ok(Self {
            peers,
            auth: ArcSwapOption::empty(),
            // Until the directory has been looked at, it may hold a cluster.
            stage: watch::Sender::new(Stage::Taken),
            waits_for: Mutex::new("the data directory is being opened".to_owned()),
            secret,
            others: others.map_err(Error::invalid)?,
            process: random()?,
            clock,
        })
    }

    pub(crate) fn others(&self) -> &[String] {
        &self.others
    }

    /// Serves a connection of the gRPC port if it is meant for the entrance. Any other is handed
    /// back, unless it fails or stays silent for `timeout`.
    pub(crate) async fn divert(
        self: &Arc<Self>,
        stream: TcpStream,
        timeout: Duration,
    ) -> Option<TcpStream> {
        let hello = tokio::time::timeout(timeout, Hello::peek(&stream)).await.ok()?.ok()?;
        let Some(hello) = hello.filter(|hello| hello.purpose.shows_pass()) else {
            return Some(stream);
        };
        if let Err(error) = self.converse(stream, &hello).await {
            tracing::debug!(%error, "a connection to the entrance ended early");
        }
        None
    }

    /// Does the handshake with the pass that `hello` names, and answers the calls that follow.
    pub(crate) async fn converse(
        self: &Arc<Self>,
        stream: TcpStream,
        hello: &Hello,
    ) -> io::Result<()> {
        if hello.purpose == Purpose::Whereabouts {
            return self.peers.tell_whereabouts(stream).await;
        }
        let secret = self.secret.clone().filter(|secret| secret.name() == hello.name);
        let pass = match secret.or_else(|| self.peers.token_named(&hello.name)) {
            Some(pass) => pass,
            // A node that does not serve cannot judge a token.
            None if self.check_serving().is_err() => return Ok(()),
            // The certificate of a pass that nobody has tells the caller that its own is unknown.
            None => Pass::Token(PrivateKey::random().map_err(io::Error::other)?),
        };
        let address = stream.peer_addr()?;
        let accepting = TlsAcceptor::from(pass.tls(&self.clock).server).accept(stream);
        let stream = tokio::time::timeout(HANDSHAKE_TIMEOUT, accepting).await?;
        let stream = stream.inspect_err(|_| self.note_refusal(address))?;
        let visit = Arc::new(Visit { entrance: Arc::clone(self), pass, address });
        let service = service_fn(move |request| Arc::clone(&visit).dispatch(request));
        let serving = http2().serve_connection(TokioIo::new(stream), service);
        tokio::time::timeout(VISIT_TIMEOUT, serving).await?.map_err(io::Error::other)
    }

    /// Refuses with the reason why the node does not serve.
    pub(crate) fn check_serving(&self) -> Result<Arc<Auth>> {
        self.peers.engine().map_or(Ok(()), |engine| engine.check_serving())?;
        self.auth.load_full().ok_or_else(|| {
            Error::unavailable(format!("this node does not serve yet: {}", self.waits_for.lock()))
        })
    }

    fn note_refusal(&self, address: SocketAddr) {
        metrics::counter!("vicinal_peer_refusals_total", "reason" => "pass").increment(1);
        if let Some(auth) = self.auth.load_full() {
            auth.records.audit.queue_refusal(AuditEntry {
                action: "Cluster.Join",
                outcome: code_name(tonic::Code::Unauthenticated),
                address: Some(address.to_string()),
                detail: Some("unknown token or secret".to_owned()),
                ..AuditEntry::default()
            });
        }
    }

    /// Lets a free node found a cluster, once all the others have said that they have none.
    /// Asking only a majority could miss a founder that nobody has joined yet.
    async fn consider_founding(&self, secret: &Pass) -> Result<()> {
        if !move_on(&self.stage, Stage::Free, Stage::Asking) {
            return Ok(());
        }
        let _inquiry = Inquiry(&self.stage);
        for address in &self.others {
            let asked = ask(address, secret, &self.clock, async |mut client| {
                client.belonging(Empty {}).await
            });
            let answer = asked.await.map_err(|Failure { reason, .. }| {
                Error::unavailable(format!(
                    "a cluster is founded only when every node in cluster.join answers that it has none, but {reason}"
                ))
            })?;
            if answer.has_cluster && answer.process != self.process {
                return Err(Error::unavailable(format!(
                    "{address} has a cluster or is founding one, and this node waits to be let in"
                )));
            }
        }
        move_on(&self.stage, Stage::Asking, Stage::Taken);
        Ok(())
    }
}

impl Drop for Inquiry<'_> {
    fn drop(&mut self) {
        move_on(self.0, Stage::Asking, Stage::Free);
    }
}

impl Visit {
    fn check_secret(&self) -> Result<()> {
        match self.pass {
            Pass::Secret(_) => Ok(()),
            Pass::Token(_) => Err(Error::denied("this needs the cluster's secret, not a token")),
        }
    }

    async fn found(&self, request: InitRequest) -> Result<InitResponse> {
        self.check_secret()?;
        self.entrance.consider_founding(&self.pass).await?;
        let (key, peers) = (Secret::from(request.admin_key), Arc::clone(&self.entrance.peers));
        self.audited("Cluster.Init", move |auth| {
            let node_id = peers.engine()?.node_id().0;
            let added = auth.add_first_key(&key)?;
            let answer =
                InitResponse { node_id, is_new: added.is_some(), has_key: auth.knows_key(&key)? };
            Ok((answer, added.unwrap_or_else(|| "changed nothing".to_owned())))
        })
        .await
    }

    async fn admit(&self, request: JoinRequest) -> Result<JoinResponse> {
        let unreadable = || Error::invalid("the request is not that of a node of this release");
        let applicant = serde_json::from_slice(&request.applicant).map_err(|_| unreadable())?;
        let key = request.fingerprint[..].try_into().map_err(|_| unreadable())?;
        let (peers, pass) = (Arc::clone(&self.entrance.peers), self.pass.clone());
        self.audited("Cluster.Join", move |_| {
            let (welcome, authority) = peers.admit(&pass, applicant, key)?;
            let node = welcome.node.0;
            tracing::info!("node {node} was let into the cluster");
            let welcome = serde_json::to_vec(&welcome).expect("names and numbers are always JSON");
            Ok((JoinResponse { welcome, authority: authority.0.to_vec() }, format!("node {node}")))
        })
        .await
    }

    /// Runs a change on a node that serves. The audit log gets it even if the caller has left.
    async fn audited<T: Send + 'static>(
        &self,
        action: &'static str,
        change: impl FnOnce(&Auth) -> Result<(T, String)> + Send + 'static,
    ) -> Result<T> {
        let auth = self.entrance.check_serving()?;
        let caller = match self.pass {
            Pass::Secret(_) => "the cluster's secret",
            Pass::Token(_) => "a token of the cluster",
        };
        let (caller, address) = (Some(caller.to_owned()), Some(self.address.to_string()));
        let work = tokio::task::spawn_blocking(move || {
            let changed = change(&auth);
            let detail = match &changed {
                Ok((_, done)) => Some(done.clone()),
                Err(error) => Some(error.message().to_owned()),
            };
            let outcome = code_name(code_of(&changed));
            let entry =
                AuditEntry { action, outcome, caller, address, detail, ..AuditEntry::default() };
            (changed, auth.records.audit.write(entry))
        });
        let (changed, written) =
            work.await.map_err(|_| Error::unavailable("the node is stopping; try again"))?;
        written.await;
        changed.map(|(answer, _)| answer)
    }

    fn belonging(&self) -> Result<BelongingResponse> {
        self.check_secret()?;
        let has_cluster = *self.entrance.stage.borrow() != Stage::Free;
        Ok(BelongingResponse { process: self.entrance.process.into(), has_cluster })
    }

    fn dispatch(self: Arc<Self>, request: http::Request<Incoming>) -> Answer {
        let (received_bytes_max, sent_bytes_max) = (REQUEST_BYTES_MAX, usize::MAX);
        let exchange = Exchange { state: self, request, received_bytes_max, sent_bytes_max };
        match exchange.request.uri().path().strip_prefix("/vicinal.peer.v1.Cluster/") {
            Some("Init") => exchange.unary(|visit, request: Request<InitRequest>| {
                Box::pin(async move { answer(visit.found(request.into_inner()).await) })
            }),
            Some("Join") => exchange.unary(|visit, request: Request<JoinRequest>| {
                Box::pin(async move { answer(visit.admit(request.into_inner()).await) })
            }),
            Some("Belonging") => exchange.unary(|visit, _: Request<Empty>| {
                Box::pin(async move { answer(visit.belonging()) })
            }),
            _ => unimplemented("a pass opens no such call"),
        }
    }
}

/// Changes the stage if it is `from`, and says whether it was.
fn move_on(stage: &watch::Sender<Stage>, from: Stage, to: Stage) -> bool {
    stage.send_if_modified(|stage| {
        let is_from = *stage == from;
        if is_from {
            *stage = to;
        }
        is_from
    })
}
