//! The way to the other nodes of a cluster: their addresses, their keys, and connections to them.
//!
//! The other direction is the server's peer port. See `docs/internals/peers.md`.

mod admission;
mod dial;
mod format;
mod hello;
mod keys;
mod link;
mod pass;
mod trust;
mod whereabouts;

pub use admission::TOKEN_LIFE;
pub use dial::{cause, channel_over, connect};
pub use format::{PEER_FILE, PeerFile};
pub use hello::{HEADER_BYTES_MAX, Hello, STREAMS_MAX, http2};
pub use keys::{PrivateKey, Purpose, hex, random};
use link::LaneFigures;
pub use link::{MESSAGE_BYTES_MAX, PATIENCE};
pub use pass::Pass;
pub use pass::new_cluster_secret;
use trust::Roll;
pub use trust::{Caller, Verdict};
pub use whereabouts::check_unheard;

use arc_swap::{ArcSwap, ArcSwapOption};
use bytes::Bytes;
use dial::Target;
use format::Secrets;
use link::Link;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use trust::Certificate;
use vicinal_engine::{CallLane, Calls, Done, Engine, Lane, Standing, Transport};
use vicinal_multiplex::Multiplexed;
use vicinal_types::{Clock, Error, NodeId, Result};

/// The time between two looks at the engine's nodes and secrets.
const REFRESH_INTERVAL: Duration = Duration::from_millis(100);

/// How long a node tries to bring its catalogue up to date when it meets an unknown node.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);

/// This node's view of the others. It is the engine's [`Transport`] and [`Calls`].
pub struct Peers {
    clock: Arc<dyn Clock>,
    directory: PathBuf,
    /// The runtime of the lanes. It has its own threads, so that clients cannot delay a heartbeat.
    own: Handle,
    /// The runtime that serves clients.
    serving: Handle,
    /// Guards the node's keys. It is also held for a refresh, so that an older view never replaces
    /// a newer one.
    file: Mutex<PeerFile>,
    /// Set while the engine is open. The engine holds this struct, so closing must clear it.
    engine: ArcSwapOption<Engine>,
    roll: Arc<ArcSwap<Roll>>,
    links: ArcSwap<BTreeMap<NodeId, Arc<Link>>>,
}

/// The surroundings of [`Peers`].
pub struct PeersParts {
    /// Time.
    pub clock: Arc<dyn Clock>,
    /// The data directory.
    pub directory: PathBuf,
    /// The runtime of the lanes.
    pub own: Handle,
}

impl Peers {
    /// Knows nobody until it is [attached](Self::attach). The current runtime serves clients.
    pub fn new(parts: PeersParts) -> Result<Self> {
        let PeersParts { clock, directory, own } = parts;
        let roll = Roll { cluster: [0; 16], version: 0, secrets: None, certificate: None };
        Ok(Self {
            clock,
            directory,
            own,
            serving: Handle::current(),
            file: Mutex::new(PeerFile::fresh()?),
            engine: ArcSwapOption::empty(),
            roll: Arc::new(ArcSwap::from_pointee(roll)),
            links: ArcSwap::default(),
        })
    }

    /// Starts to connect to the nodes that the engine knows, and follows its changes.
    pub fn attach(self: &Arc<Self>, engine: Engine) -> Result<()> {
        if let Some(stored) = PeerFile::read(&self.directory)? {
            *self.file.lock() = stored;
        }
        let node = engine.node_id().0;
        self.engine.store(Some(Arc::new(engine)));
        self.refresh()?;
        let own = self.file.lock().key.fingerprint();
        let known = self.roll().secrets.as_ref().and_then(|all| all.nodes.get(&node).copied());
        if known.is_some_and(|known| known != own) {
            return Err(Error::corrupt(format!(
                "the file {PEER_FILE} with the key of node {node} is missing or is another node's; restore it from a copy, or join again with an empty directory"
            )));
        }
        self.own.spawn(Arc::clone(self).follow());
        Ok(())
    }

    /// Ends all connections, and lets go of the engine.
    pub fn detach(&self) {
        let _refreshing = self.file.lock();
        self.engine.store(None);
        self.links.store(Arc::default());
    }

    /// The engine, while it is open.
    pub fn engine(&self) -> Result<Arc<Engine>> {
        let engine = self.engine.load_full();
        engine.ok_or_else(|| Error::unavailable("the node is starting or stopping; try again"))
    }

    /// This node's certificate and the nodes that it accepts, as they are now.
    pub fn roll(&self) -> Arc<Roll> {
        self.roll.load_full()
    }

    /// A channel on which public requests reach another node's gate, under this node's number.
    pub fn channel(&self, node: NodeId) -> Result<Multiplexed> {
        self.links.load().get(&node).map(|link| link.requests.clone()).ok_or_else(|| unknown(node))
    }

    /// Says whether the other end of a connection belongs to the cluster.
    pub fn judge(&self, caller: &Caller) -> Verdict {
        if self.engine.load().as_ref().is_some_and(|engine| engine.was_removed(caller.node)) {
            return Verdict::Removed;
        }
        self.roll.load().judge(caller)
    }

    /// Says whether a new connection may stay. An unknown node may, but only if this node's
    /// catalogue could be behind: that node may be the leader which brings it up to date.
    pub async fn tolerates(&self, caller: &Caller) -> Result<bool> {
        let engine = self.engine()?;
        let is_unknown = || self.judge(caller) == Verdict::Unknown;
        if !is_unknown() || engine.standing() == Standing::Joining {
            return Ok(true);
        }
        let (sender, receiver) = oneshot::channel();
        engine.fresh_catalogue(CATCH_UP_TIMEOUT, Box::new(|outcome| drop(sender.send(outcome))));
        let is_fresh = matches!(receiver.await, Ok(Ok(())));
        self.refresh()?;
        Ok(!(is_fresh && is_unknown()))
    }

    /// The queues to all other nodes.
    pub fn lanes(&self) -> Vec<LaneFigures> {
        self.links.load().values().flat_map(|link| link.figures()).collect()
    }

    /// Lists the other nodes, and whether heartbeats reach each.
    pub fn connected(&self) -> Vec<(NodeId, bool)> {
        self.links.load().iter().map(|(node, link)| (*node, link.is_connected())).collect()
    }

    /// The time until this node's certificate expires.
    pub fn certificate_left(&self) -> Option<Duration> {
        self.roll().certificate.as_ref().map(|certificate| certificate.left(&*self.clock))
    }

    async fn follow(self: Arc<Self>) {
        let mut is_reported = false;
        while self.engine.load().is_some() {
            match self.refresh() {
                Err(error) if !std::mem::replace(&mut is_reported, true) => {
                    tracing::error!(%error, "the nodes of the cluster cannot be followed");
                }
                Ok(()) | Err(_) => {}
            }
            tokio::time::sleep(REFRESH_INTERVAL).await;
        }
    }

    /// Takes over the engine's nodes and secrets, and renews the certificate when it is due.
    fn refresh(&self) -> Result<()> {
        let file = self.file.lock();
        let Some(engine) = self.engine.load_full() else { return Ok(()) };
        let (before, own) = (self.roll(), engine.identity());
        let (version, text) = engine.cluster_secrets();
        let secrets = match &before.secrets {
            Some(secrets) if version == before.version => Some(Arc::clone(secrets)),
            Some(_) | None => Secrets::decode(&text)?.map(Arc::new),
        };
        let certificate = before.certificate.clone().filter(|kept| !kept.is_due(&*self.clock));
        let mut roll = Roll { cluster: own.cluster_id, version, secrets, certificate };
        let authority = roll.secrets.as_ref().map(|all| &all.authority).or(file.authority.as_ref());
        if let (None, Some(authority)) = (&roll.certificate, authority) {
            let name = roll.name_of(own.node_id);
            let issued = Certificate::issue(authority, &name, &file.key, &self.clock);
            roll.certificate = Some(Arc::new(issued));
        }
        self.roll.store(Arc::new(roll));
        self.relink(&engine);
        Ok(())
    }

    /// Keeps one link to each other node, at its present address.
    fn relink(&self, engine: &Engine) {
        let (own, nodes, before) = (engine.node_id(), engine.known_nodes(), self.links.load());
        let links = nodes.iter().filter(|known| known.node != own).map(|known| {
            let (node, address) = (known.node, &known.contact.peer_address);
            let kept = before.get(&node).filter(|link| link.address == *address).cloned();
            let open = || {
                let target =
                    Target { node, address: address.clone(), roll: Arc::clone(&self.roll) };
                Arc::new(Link::open(&target, &self.own, &self.serving))
            };
            (node, kept.unwrap_or_else(open))
        });
        self.links.store(Arc::new(links.collect()));
    }
}

impl Transport for Peers {
    fn send(&self, to: NodeId, lane: Lane, frame: Bytes) -> bool {
        self.links.load().get(&to).is_some_and(|link| link.send(lane, frame))
    }
}

impl Calls for Peers {
    fn call(
        &self,
        to: NodeId,
        lane: CallLane,
        request: Bytes,
        timeout: Duration,
        done: Done<Bytes>,
    ) {
        let call = self.links.load().get(&to).map(|link| link.line(lane).call(request, timeout));
        let mut owed = Owed(Some(done));
        self.own.spawn(async move {
            let outcome = match call {
                Some(call) => call.await,
                None => Err(unknown(to)),
            };
            owed.settle(outcome);
        });
    }

    fn ask_whereabouts(&self, address: &str, done: Done<Bytes>) {
        let (asking, mut owed) = (self.whereabouts_at(address.to_owned()), Owed(Some(done)));
        self.own.spawn(async move {
            let outcome = asking.await;
            owed.settle(outcome);
        });
    }
}

/// The callback of a call. It also runs if the runtime drops the call's task.
struct Owed(Option<Done<Bytes>>);

impl Owed {
    fn settle(&mut self, outcome: Result<Bytes>) {
        if let Some(done) = self.0.take() {
            done(outcome);
        }
    }
}

impl Drop for Owed {
    fn drop(&mut self) {
        if self.0.is_some() {
            self.settle(Err(Error::unavailable("the node is stopping; try again")));
        }
    }
}

fn unknown(node: NodeId) -> Error {
    Error::unavailable(format!("the address of node {} is not known here; try again", node.0))
}
