//! Starts and stops the parts of a server that only a node with a peer port has.

mod joining;
mod lobby;

use crate::door::GrpcDoor;
use crate::entrance::Entrance;
use crate::ports::PeerPort;
use crate::start_error::StartError;
use arc_swap::ArcSwapOption;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Handle, Runtime};
use vicinal_config::{Config, ConfigError, with_port};
use vicinal_engine::{ClusterOptions, Contact, Engine, Standing};
use vicinal_gate::Auth;
use vicinal_transport::Handshakes;
use vicinal_transport::{PEER_FILE, Pass, Peers, PeersParts};
use vicinal_types::{Clock, Error, Result};

/// Threads of the lanes. One may decrypt a large entry while the other carries heartbeats.
const THREADS: usize = 2;

/// How often a node that was let in looks whether it has the catalogue.
const JOINING_LOOK: Duration = Duration::from_millis(20);

/// How long a stop waits for the threads of the lanes.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// A node's part in its cluster. Dropping it closes the peer port and all connections.
pub(crate) struct Membership {
    pub(crate) peers: Arc<Peers>,
    pub(crate) entrance: Arc<Entrance>,
    /// Where the peer port listens.
    pub(crate) address: SocketAddr,
    port: Arc<PeerPort>,
    contact: Contact,
    config: Config,
    clock: Arc<dyn Clock>,
    runtime: Lanes,
}

/// The runtime of the lanes. Unlike a bare one, it may be dropped within another runtime.
struct Lanes(Option<Runtime>);

impl Membership {
    /// Opens the peer port, if the settings ask for it or the directory has had peers.
    pub(crate) fn start(
        config: &Config,
        grpc: SocketAddr,
        clock: &Arc<dyn Clock>,
    ) -> Result<Option<Self>, StartError> {
        let directory = config.storage.directory.clone();
        if !config.cluster.is_on() && !directory.join(PEER_FILE).exists() {
            return Ok(None);
        }
        let secret = read_secret(config)?;
        let mut builder = Builder::new_multi_thread();
        builder.worker_threads(THREADS).thread_name("peers").enable_all();
        let runtime = builder.build().map_err(StartError::Runtime)?;
        let (own, runtime) = (runtime.handle().clone(), Lanes(Some(runtime)));
        let listener = listen(config.peer_address()?, &own)?;
        let address = listener.local_addr().map_err(StartError::Runtime)?;
        let parts = PeersParts { clock: Arc::clone(clock), directory, own: own.clone() };
        let peers = Arc::new(Peers::new(parts).map_err(StartError::Join)?);
        let entrance =
            Entrance::new(Arc::clone(&peers), secret, &config.cluster.join, Arc::clone(clock));
        let entrance = Arc::new(entrance.map_err(StartError::Join)?);
        let port = Arc::new(PeerPort {
            peers: Arc::clone(&peers),
            entrance: Arc::clone(&entrance),
            door: ArcSwapOption::empty(),
            serving: Handle::current(),
        });
        own.spawn(Arc::clone(&port).serve(listener));
        let (contact, config) = (contact(config, address, grpc)?, config.clone());
        let clock = Arc::clone(clock);
        Ok(Some(Self { peers, entrance, address, port, contact, config, clock, runtime }))
    }

    /// Finds this node's cluster, and then runs `opening`. Meanwhile the gRPC port answers that
    /// the node does not serve yet.
    pub(crate) async fn enter<T>(
        &self,
        grpc: &TcpListener,
        http_addr: SocketAddr,
        handshakes: Handshakes,
        opening: impl Future<Output = Result<T, StartError>>,
    ) -> Result<T, StartError> {
        let grpc_addr = grpc.local_addr().map_err(StartError::Runtime)?;
        let waiting = || {
            tracing::info!(
                "vicinal {} waits at {grpc_addr} (gRPC) and {http_addr} (HTTP) until it is in a cluster; its peer port is {}",
                vicinal_types::release(),
                self.address
            );
        };
        let entering = async {
            self.find_cluster(waiting).await.map_err(StartError::Join)?;
            opening.await
        };
        tokio::select! {
            opened = Box::pin(entering) => opened,
            never = lobby::serve(grpc, &self.entrance, handshakes) => match never {},
        }
    }

    pub(crate) fn engine_options(&self) -> ClusterOptions {
        let (cluster, peers) = (&self.config.cluster, Arc::clone(&self.peers));
        let mut options = ClusterOptions::new(peers.clone(), peers, self.contact.clone());
        options.join = self.entrance.others().to_vec();
        options.ready_wait = Duration::from_secs(cluster.ready_wait_s);
        options.election = Duration::from_millis(cluster.election_ms);
        options.replace_after = Duration::from_secs(cluster.replace_after_s);
        options.bounded = Duration::from_millis(cluster.bounded_ms);
        options.files_bytes_per_second = cluster.files_bytes_per_second;
        options
    }

    /// Connects the open engine to the other nodes, and waits until it has the catalogue. Before
    /// that it knows no users, and would let everybody in.
    pub(crate) async fn attach(&self, engine: &Engine) -> Result<()> {
        self.peers.attach(engine.clone())?;
        if engine.standing() == Standing::Joining {
            self.wait_for(format!(
                "it is node {} and waits for the catalogue; the other nodes must reach it at {} (cluster.advertise)",
                engine.node_id().0,
                self.contact.peer_address
            ));
        }
        while engine.standing() == Standing::Joining {
            tokio::time::sleep(JOINING_LOOK).await;
        }
        // A node that is refused for another reason runs on, and says why on `/readyz`.
        if engine.standing() == Standing::Removed { engine.check_serving() } else { Ok(()) }
    }

    /// Begins to take joins, and the requests that other nodes pass on.
    pub(crate) fn serve(&self, door: Arc<GrpcDoor>, auth: Arc<Auth>) {
        self.port.door.store(Some(door));
        self.entrance.auth.store(Some(auth));
    }

    /// Refuses new joins and requests. The engine's traffic goes on.
    pub(crate) fn stop_serving(&self) {
        "it is shutting down".clone_into(&mut self.entrance.waits_for.lock());
        self.port.door.store(None);
        self.entrance.auth.store(None);
    }

    /// Closes the peer port, and waits until it is closed. This blocks.
    pub(crate) fn stop(mut self) {
        if let Some(runtime) = self.runtime.0.take() {
            runtime.shutdown_timeout(STOP_TIMEOUT);
        }
    }

    /// Notes why the node does not serve, and logs it if it is news.
    fn wait_for(&self, reason: String) {
        let mut noted = self.entrance.waits_for.lock();
        if *noted != reason {
            tracing::info!("not serving yet: {reason}");
            *noted = reason;
        }
    }
}

impl Drop for Membership {
    fn drop(&mut self) {
        self.stop_serving();
        self.peers.detach();
    }
}

impl Drop for Lanes {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// Reads the secret file, if there is one.
pub(crate) fn read_secret(config: &Config) -> Result<Option<Pass>, ConfigError> {
    let read = config.cluster.has_secret().then(|| Pass::read_secret(&config.cluster.secret_file));
    read.transpose().map_err(|error: Error| ConfigError::Value {
        key: "cluster.secret_file",
        reason: format!("cannot be used: {error}"),
    })
}

fn listen(address: SocketAddr, runtime: &Handle) -> Result<TcpListener, StartError> {
    let _runtime = runtime.enter();
    let bound = std::net::TcpListener::bind(address).and_then(|listener| {
        listener.set_nonblocking(true)?;
        TcpListener::from_std(listener)
    });
    bound.map_err(|source| StartError::Listen { key: "cluster.address", address, source })
}

/// The addresses that this node tells the others.
fn contact(config: &Config, peer: SocketAddr, grpc: SocketAddr) -> Result<Contact, ConfigError> {
    let told = |key, given: &str, bound: SocketAddr, host: &str| {
        let text = match given {
            "" if bound.ip().is_unspecified() => host,
            "" => return Ok(bound.to_string()),
            given => given,
        };
        with_port(text, bound.port()).map_err(|reason| ConfigError::Value { key, reason })
    };
    let cluster = &config.cluster;
    let machine = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let peer_address = told("cluster.advertise", &cluster.advertise, peer, &machine)?;
    let (host, _) = peer_address.rsplit_once(':').unwrap_or_default();
    let client_address = told("cluster.advertise_client", &cluster.advertise_client, grpc, host)?;
    Ok(Contact { peer_address, client_address, zone: cluster.zone.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_tells_addresses_that_others_can_use() {
        let check = |bound: [&str; 2], advertised: [&str; 2], expected: [&str; 2]| {
            let mut config = Config::default();
            [config.cluster.advertise, config.cluster.advertise_client] =
                advertised.map(str::to_owned);
            let [peer, grpc] = bound.map(|text| text.parse().expect("an address"));
            let told = contact(&config, peer, grpc).expect("a contact");
            assert_eq!([told.peer_address, told.client_address], expected);
        };
        check(["10.0.0.1:2", "10.0.0.1:1"], ["", ""], ["10.0.0.1:2", "10.0.0.1:1"]);
        check(["0.0.0.0:2", "0.0.0.0:1"], ["db-0.db", ""], ["db-0.db:2", "db-0.db:1"]);
        check(["[::1]:2", "[::]:1"], ["", ""], ["[::1]:2", "[::1]:1"]);
        check(["0.0.0.0:2", "0.0.0.0:1"], ["a:9", "b:8"], ["a:9", "b:8"]);
    }
}
