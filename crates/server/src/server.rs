//! Starting, running and stopping a server.

use crate::door::{GrpcDoor, HEALTH_NAMES};
use crate::gpu;
use crate::membership::{self, Membership};
use crate::options::{allowance, engine_options};
use crate::ports::{GrpcPort, GrpcPortParts, HttpPort, Life};
use crate::start_error::StartError;
use std::hash::{BuildHasher as _, RandomState};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::net::{TcpListener, TcpSocket};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;
use vicinal_config::{Config, ConfigError};
use vicinal_engine::Engine;
use vicinal_gate::Audit;
use vicinal_gate::Gate;
use vicinal_gate::Records;
use vicinal_gate::{Auth, AuthParts};
use vicinal_http::{HttpDoor, Sample};
use vicinal_milvus::MilvusDoor;
use vicinal_observe::{Recorder, cache_only_small_blocks, held_bytes, process, start_logs};
use vicinal_service::{Collector, Models, Service, ServiceParts};
use vicinal_snapshots::check_store;
use vicinal_transport::Connections;
use vicinal_transport::Handshakes;
use vicinal_transport::KeyFiles;
use vicinal_transport::{Peers, random};
use vicinal_types::{Clock, Error, SystemClock};

/// Why a server that starts is not ready yet.
const LOADING: &str = "models are being downloaded or loaded; the log shows the progress";
const OPENING: &str = "the data directory is being opened";

/// How long blocking calls may keep a stopped process from exiting.
const LEFTOVERS_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a stop waits for other nodes to take over as leaders.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);

/// How often a node looks whether it refuses requests.
const REFUSAL_LOOK: Duration = Duration::from_millis(250);

/// A server that has not started.
pub struct Server;

/// A running server. If dropped without [`shutdown`](Self::shutdown), it stops accepting
/// connections, but its engine is not closed.
pub struct Running {
    grpc_addr: SocketAddr,
    http_addr: SocketAddr,
    milvus_addr: Option<SocketAddr>,
    engine: Engine,
    service: Arc<Service>,
    auth: Arc<Auth>,
    files: KeyFiles,
    health: HealthReporter,
    life: watch::Sender<Life>,
    stop: watch::Sender<bool>,
    serving: JoinHandle<()>,
    http: Arc<HttpPort>,
    grace: Duration,
    /// Dropping the set ends its tasks.
    background: JoinSet<()>,
    membership: Option<Membership>,
}

impl Server {
    /// Opens the data directory and serves it; returns when requests are answered. A node that
    /// joins a cluster, or waits for `vicinal cluster init`, may take any time.
    ///
    /// The caller sets up logging. Metrics go to one recorder for the whole process.
    ///
    /// # Errors
    /// [`StartError`], in one line that says what to do.
    pub fn start(
        config: Config,
        clock: Arc<dyn Clock>,
    ) -> Pin<Box<dyn Future<Output = Result<Running, StartError>> + Send>> {
        // Without the box, each crate that calls this would compile the ports again.
        Box::pin(Self::starting(config, clock, None))
    }

    async fn starting(
        config: Config,
        clock: Arc<dyn Clock>,
        sample: Option<Sample>,
    ) -> Result<Running, StartError> {
        let (started, recorder) = (clock.now(), Recorder::of_process()?);
        let (files, collector) = prepare(&config, &clock)?;
        let (grpc, grpc_addr) = listen("server.address", config.server.address)?;
        let (listener, http_addr) = listen("http.address", config.http.address)?;
        let (more, milvus_addr) = listen_for_milvus(&config)?.unzip();
        let membership = Membership::start(&config, grpc_addr, &clock)?;
        let entrance = membership.as_ref().map(|member| Arc::clone(&member.entrance));
        let opening = entrance.clone().map_or(Life::Opening(OPENING), Life::Entering);
        let (life, lives) = watch::channel(opening);
        let connections = Arc::new(Connections::new(config.limits.max_connections));
        let http = Arc::new(HttpPort::new(&config, lives, recorder.clone(), connections.clone()));
        let mut background = first_tasks(&config, &http, listener, recorder, &files)?;
        let called = Called::start(&config, collector, &life, &clock).await?;
        let handshakes = Handshakes::new(files.grpc.clone(), &config);
        let opening = open_guarded(&config, &files, Arc::clone(&clock), membership.as_ref());
        let opened = match &membership {
            Some(member) => member.enter(&grpc, http_addr, handshakes.clone(), opening).await?,
            None => opening.await?,
        };
        let (engine, auth) = (opened.engine.clone(), Arc::clone(&opened.auth));
        let service = opened.service((&config, called), &connections, &clock, started);
        let door = door(&config, &service, &clock).await?;
        let (health, gate, rest) = (door.health.clone(), door.gate.clone(), door.rest.clone());
        if let Some(member) = &membership {
            member.serve(Arc::clone(&door), Arc::clone(&auth));
            background.spawn(report_refusals(engine.clone(), health.clone(), life.subscribe()));
        }
        let (stop, stopped) = watch::channel(false);
        let parts = GrpcPortParts { connections, handshakes, entrance, http: Arc::clone(&http) };
        let serving = tokio::spawn(GrpcPort::new(door, &config, parts).serve(grpc, more, stopped));
        background.spawn(Arc::clone(&service).keep_watch());
        let door = Arc::new(HttpDoor::new(gate, Arc::clone(&service), &config, sample));
        life.send_replace(Life::Serving(Arc::clone(&service), door, rest));
        let running = Running {
            grpc_addr,
            http_addr,
            milvus_addr,
            engine,
            service,
            auth,
            files,
            health,
            life,
            stop,
            serving,
            http,
            grace: Duration::from_millis(config.server.shutdown_grace_ms),
            background,
            membership,
        };
        running.say_hello(&config, clock.now().saturating_duration_since(started));
        Ok(running)
    }
}

impl Running {
    /// Where gRPC is served.
    pub fn grpc_addr(&self) -> SocketAddr {
        self.grpc_addr
    }

    /// Where JSON, the console, metrics and health are served.
    pub fn http_addr(&self) -> SocketAddr {
        self.http_addr
    }

    /// The second address of gRPC, if `milvus.address` is set.
    pub fn milvus_addr(&self) -> Option<SocketAddr> {
        self.milvus_addr
    }

    /// Where other nodes connect, if this one has a peer port.
    pub fn peer_addr(&self) -> Option<SocketAddr> {
        self.membership.as_ref().map(|member| member.address)
    }

    /// Reads certificates and the keys of tokens again, as SIGHUP does.
    pub async fn reload(&self) {
        self.files.reload().await;
    }

    /// Hands its leaderships to other nodes, stops accepting, finishes requests in flight (for at
    /// most the configured grace), closes the engine.
    pub async fn shutdown(mut self) {
        tracing::info!("shutting down");
        self.life.send_replace(Life::Stopping(Arc::downgrade(&self.auth)));
        set_health(&self.health, ServingStatus::NotServing).await;
        let engine = self.engine.clone();
        let handing = tokio::task::spawn_blocking(move || engine.hand_over_all(HAND_OVER_TIMEOUT));
        if let Err(error) = handing.await {
            tracing::error!(%error, "handing over the leaderships ended in a bug");
        }
        self.membership.iter().for_each(Membership::stop_serving);
        self.service.end_waits();
        self.stop.send_replace(true);
        let finishing = self.http.finish(tokio::time::Instant::now() + self.grace);
        if let (Err(error), ()) = tokio::join!(self.serving, finishing) {
            tracing::error!(%error, "the gRPC port ended in a bug");
        }
        self.service.send_last_traces().await;
        drop(self.service);
        let (engine, membership) = (self.engine, self.membership);
        let close = move || {
            membership.into_iter().for_each(Membership::stop);
            engine.close();
        };
        if let Err(error) = tokio::task::spawn_blocking(close).await {
            tracing::error!(%error, "closing the engine ended in a bug");
        }
        self.auth.records.audit.close().await;
        self.background.shutdown().await;
        tracing::info!("stopped: everything acknowledged is on stable storage");
    }

    /// Serves until SIGTERM or SIGINT, then shuts down. A second signal stops it immediately.
    async fn run_until(self, mut signals: Signals) {
        let signal = loop {
            tokio::select! {
                _ = signals.hangup.recv() => self.reload().await,
                _ = signals.terminate.recv() => break "SIGTERM",
                _ = signals.interrupt.recv() => break "SIGINT",
            }
        };
        tracing::info!("got {signal}");
        tokio::select! {
            () = self.shutdown() => {}
            signal = signals.next() => {
                tracing::warn!("got {signal} while shutting down: stopping at once");
            }
        }
    }

    fn say_hello(&self, config: &Config, took: Duration) {
        let stats = self.engine.stats();
        let rows: u64 = stats.collections.iter().map(|of| of.rows).sum();
        let segments: u64 = stats
            .collections
            .iter()
            .map(|of| of.growing_segments + of.frozen_segments + of.sealed_segments)
            .sum();
        tracing::info!(
            "vicinal {} serves {} (gRPC) and {} (HTTP) from {}: {} collections, {rows} rows, {segments} segments; kernels {}; started in {} ms",
            vicinal_types::release(),
            self.grpc_addr,
            self.http_addr,
            config.storage.directory.display(),
            stats.collections.len(),
            process::isa(),
            took.as_millis(),
        );
        let scheme = if config.http_tls().is_on() { "https" } else { "http" };
        let address = match self.http_addr {
            all if all.ip().is_unspecified() => format!("localhost:{}", all.port()),
            one => one.to_string(),
        };
        tracing::info!("the console is at {scheme}://{address}/console/");
        if let Some(address) = self.milvus_addr {
            tracing::info!("clients of Milvus are also answered at {address}");
        }
        if let Some(address) = self.peer_addr() {
            tracing::info!(
                "this is node {}, with the peer port {address}",
                self.engine.node_id().0
            );
        }
    }
}

/// Sets up logging and the runtime, then serves until SIGTERM or SIGINT. The console offers the
/// sample's rows while the server is empty.
///
/// # Errors
/// [`StartError`], in one line that says what to do.
pub fn run(config: Config, sample: Option<Sample>) -> Result<(), StartError> {
    config.check()?;
    start_logs(&config.log)?;
    vicinal_observe::return_freed_memory();
    process::raise_open_files(config.limits.max_connections);
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    if config.server.worker_threads > 0 {
        runtime.worker_threads(config.server.worker_threads);
    }
    let runtime = runtime.thread_name("serve").enable_all().build().map_err(StartError::Runtime)?;
    let outcome = runtime.block_on(async {
        let mut signals = Signals::listen()?;
        let running = tokio::select! {
            started = Server::starting(config, Arc::new(SystemClock), sample) => started?,
            signal = signals.next() => {
                tracing::info!("got {signal} before the server had started");
                return Ok(());
            }
        };
        running.run_until(signals).await;
        Ok(())
    });
    runtime.shutdown_timeout(LEFTOVERS_TIMEOUT);
    outcome
}

/// Runs the startup checks that need neither a port nor the data directory.
///
/// # Errors
/// [`StartError`], in one line that says what to do.
pub fn check(config: &Config) -> Result<(), StartError> {
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    prepare(config, &clock)?;
    engine_options(config, clock)?;
    membership::read_secret(config)?;
    if config.snapshots.store.is_empty() {
        return Ok(());
    }
    Ok(check_store(&config.snapshots.store).map_err(|error| ConfigError::Value {
        key: "snapshots.store",
        reason: format!("cannot be used: {error}"),
    })?)
}

/// The signals that ask a server to stop or to reload.
struct Signals {
    terminate: Signal,
    interrupt: Signal,
    hangup: Signal,
}

impl Signals {
    fn listen() -> Result<Self, StartError> {
        let listen = |kind| signal(kind).map_err(StartError::Runtime);
        Ok(Self {
            terminate: listen(SignalKind::terminate())?,
            interrupt: listen(SignalKind::interrupt())?,
            hangup: listen(SignalKind::hangup())?,
        })
    }

    /// Waits for one that stops the server, and says its name.
    async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}

/// The other services that a server calls.
struct Called {
    collector: Option<Collector>,
    models: Models,
}

impl Called {
    /// A download may take long, so the HTTP port must already say that the server lives.
    async fn start(
        config: &Config,
        collector: Option<Collector>,
        life: &watch::Sender<Life>,
        clock: &Arc<dyn Clock>,
    ) -> Result<Self, StartError> {
        let runs_models = config.models.values().any(|model| model.is_local());
        let next = runs_models.then(|| life.send_replace(Life::Opening(LOADING)));
        let models = Models::start(config, allowance(config), clock).await?;
        if let Some(next) = next {
            life.send_replace(next);
        }
        Ok(Self { collector, models })
    }
}

/// Checks the settings, and reads the files that they name.
fn prepare(
    config: &Config,
    clock: &Arc<dyn Clock>,
) -> Result<(KeyFiles, Option<Collector>), StartError> {
    config.check()?;
    vicinal_distance::from_environment()?;
    let files = KeyFiles::read(config, Arc::clone(clock))?;
    let collector = Collector::of(&config.traces)?;
    Models::check(config, clock)?;
    Ok((files, collector))
}

/// Starts what runs before the data directory is open: the HTTP port, the metrics and the watch over keys.
fn first_tasks(
    config: &Config,
    http: &Arc<HttpPort>,
    listener: TcpListener,
    recorder: Recorder,
    files: &KeyFiles,
) -> Result<JoinSet<()>, StartError> {
    let mut tasks = JoinSet::new();
    let handshakes = Handshakes::new(files.http.clone(), config);
    tasks.spawn(http.open(listener, handshakes).map_err(StartError::Runtime)?);
    tasks.spawn(recorder.keep_up());
    tasks.spawn(files.clone().keep_fresh());
    Ok(tasks)
}

/// Binds a port, and tells its address.
fn listen(key: &'static str, address: SocketAddr) -> Result<(TcpListener, SocketAddr), StartError> {
    let listener = bind(address).map_err(|source| StartError::Listen { key, address, source })?;
    let bound = listener.local_addr().map_err(StartError::Runtime)?;
    Ok((listener, bound))
}

fn bind(address: SocketAddr) -> std::io::Result<TcpListener> {
    // A client that finds no room tries again only after a second. The system may allow fewer.
    const UNACCEPTED_MAX: u32 = 16_384;
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(UNACCEPTED_MAX)
}

fn listen_for_milvus(config: &Config) -> Result<Option<(TcpListener, SocketAddr)>, StartError> {
    let Some(address) = config.milvus.address else { return Ok(None) };
    listen("milvus.address", address).map(Some)
}

/// Opens the engine and reads its users. Refuses to expose a server that has none.
async fn open_guarded(
    config: &Config,
    files: &KeyFiles,
    clock: Arc<dyn Clock>,
    membership: Option<&Membership>,
) -> Result<Opened, StartError> {
    let engine = open(config, Arc::clone(&clock), membership).await?;
    if let Some(member) = membership {
        member.attach(&engine).await.map_err(StartError::Join)?;
    }
    let audit = Audit::start(config, Arc::clone(&clock)).map_err(|error| ConfigError::Value {
        key: "audit.directory",
        reason: format!("cannot be used: {error}"),
    })?;
    let records = Arc::new(Records::new(config, audit, Arc::clone(&clock)));
    let parts = AuthParts { engine: engine.clone(), records, tokens: files.tokens.clone(), clock };
    let settings = config.clone();
    let auth = tokio::task::spawn_blocking(move || Auth::open(&settings, parts)).await;
    let failed = |source| StartError::Open {
        directory: config.storage.directory.display().to_string(),
        source,
    };
    let auth = auth.map_err(|error| StartError::Runtime(error.into()))?.map_err(failed)?;
    let is_open = !auth.registry().map_err(failed)?.has_callers() && !config.needs_credentials();
    if is_open && let Err(error) = config.check_without_users() {
        auth.records.audit.close().await;
        return Err(error.into());
    }
    for (_, address, tls) in config.exposed() {
        if is_open {
            tracing::warn!(
                "INSECURE: {address} is open to everybody who can reach it, without authentication (server.insecure)"
            );
        } else if !tls.is_on() {
            tracing::warn!(
                "INSECURE: {address} has no TLS, so credentials and rows travel in plain text"
            );
        }
    }
    let peers = membership.map(|member| Arc::clone(&member.peers));
    Ok(Opened { engine, auth: Arc::new(auth), peers, files: files.clone() })
}

/// A data directory that may be served.
struct Opened {
    engine: Engine,
    auth: Arc<Auth>,
    peers: Option<Arc<Peers>>,
    files: KeyFiles,
}

impl Opened {
    fn service(
        self,
        (config, Called { collector, models }): (&Config, Called),
        connections: &Arc<Connections>,
        clock: &Arc<dyn Clock>,
        started: Instant,
    ) -> Arc<Service> {
        let Self { engine, auth, peers, files } = self;
        let (connections, clock) = (Arc::clone(connections), Arc::clone(clock));
        let parts = ServiceParts {
            engine,
            auth,
            peers,
            connections,
            files,
            collector,
            models,
            clock,
            started,
        };
        Arc::new(Service::new(config, parts))
    }
}

async fn open(
    config: &Config,
    clock: Arc<dyn Clock>,
    membership: Option<&Membership>,
) -> Result<Engine, StartError> {
    let directory = config.storage.directory.display().to_string();
    let failed = |source| StartError::Open { directory: directory.clone(), source };
    let mut options = engine_options(config, clock)?;
    crate::tiers::open(config, &mut options).map_err(failed)?;
    options.prepare_far_thread = cache_only_small_blocks;
    options.cluster = membership.map(Membership::engine_options);
    options.entropy = random().map_err(failed)?;
    // This may block for a second, but there is no other work yet.
    options.accelerator = gpu::open(&config.gpu, gpu::kernels(config, &options.disk))?;
    // Election timeouts differ from server to server.
    options.random_seed = RandomState::new().hash_one(std::process::id());
    let is_profiled = config.search.profile_machine;
    let opened = tokio::task::spawn_blocking(move || {
        let engine = Engine::open(options)?;
        if is_profiled && let Err(error) = engine.profile_machine() {
            tracing::warn!(%error, "searches are planned as on a typical machine");
        }
        Ok(engine)
    });
    let opened = opened.await;
    let opened = opened.unwrap_or_else(|error| {
        Err(Error::internal("opening it ended in a bug; report this line").caused_by(error))
    });
    opened.map_err(failed)
}

/// Puts the handlers behind a gate, and reports them as healthy.
async fn door(
    config: &Config,
    service: &Arc<Service>,
    clock: &Arc<dyn Clock>,
) -> Result<Arc<GrpcDoor>, StartError> {
    let engine = service.engine();
    let gate = Gate::new(Arc::clone(service.auth()), engine, config);
    engine.count_memory("allocator: free and overhead", held_bytes);
    engine.count_memory("request messages", gate.request_bytes());
    let models = service.models().clone();
    engine.count_process_memory(move || process::anonymous_bytes() + models.process_bytes());
    let milvus = MilvusDoor::new(Arc::clone(service), config, Arc::clone(clock));
    let door = GrpcDoor::new(Arc::new(gate), Arc::clone(service), milvus, config)?;
    set_health(&door.health, ServingStatus::Serving).await;
    Ok(Arc::new(door))
}

async fn set_health(health: &HealthReporter, status: ServingStatus) {
    for service in HEALTH_NAMES.iter() {
        health.set_service_status(service, status).await;
    }
}

/// Tells the health service whether the engine refuses requests, until the server stops.
async fn report_refusals(engine: Engine, health: HealthReporter, life: watch::Receiver<Life>) {
    let mut is_serving = true;
    while !matches!(*life.borrow(), Life::Stopping(_)) {
        if engine.check_serving().is_ok() != is_serving {
            is_serving = !is_serving;
            let status =
                if is_serving { ServingStatus::Serving } else { ServingStatus::NotServing };
            set_health(&health, status).await;
        }
        tokio::time::sleep(REFUSAL_LOOK).await;
    }
}
