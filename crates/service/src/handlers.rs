//! The handlers, a file for each topic. Each is a thin layer between conversion and the engine.

mod access;
mod admin;
mod blanks;
mod cluster;
mod collections;
mod columns;
mod databases;
mod declared;
mod doctor;
mod export;
mod feed;
mod gauges;
mod history;
mod ids;
mod maps;
mod models;
mod monitoring;
mod native;
mod profiles;
mod reads;
mod routes;
mod snapshot_rights;
mod snapshots;
mod standby;
mod store;
mod writes;

pub use declared::Declared;
pub use native::{AccessEdit, AfterUndo, Native, declaration_out};

use crate::convert::Defaults;
use crate::local::{Local, shutting_down};
use crate::monitor::{Collector, Monitor, MonitorParts};
use crate::route::Router;
use crate::shares::Shares;
use doctor::Doctor;
use ids::IdBlock;
use maps::RunningMaps;
use profiles::Profiles;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Instant;
use tokio::task::JoinSet;
use vicinal_config::Config;
use vicinal_engine::Engine;
use vicinal_gate::{Auth, Call, CancelOnDrop};
use vicinal_models::Models;
use vicinal_observe::Tag;
use vicinal_snapshots::Snapshots;
use vicinal_transport::status::code_of;
use vicinal_transport::{Connections, KeyFiles, Peers};
use vicinal_types::{Cancel, Clock, Error, Result};

/// Collections of a list whose figures are fetched from other nodes at once.
const AT_ONCE_MAX: usize = 16;

/// The state of all handlers.
pub struct Service {
    local: Arc<Local>,
    router: Router,
    auth: Arc<Auth>,
    peers: Option<Arc<Peers>>,
    connections: Arc<Connections>,
    started: Instant,
    defaults: Defaults,
    snapshots: Snapshots,
    /// Maximum bytes per second for each snapshot job; 0 for no limit.
    snapshot_rate: u64,
    store_reads: Shares,
    history_calls: Shares,
    after_undo: OnceLock<AfterUndo>,
    feed_waits: feed::FeedWaits,
    maps: RunningMaps,
    profiles: Profiles,
    monitor: Arc<Monitor>,
    doctor: Doctor,
    ids: IdBlock,
    backlog: Arc<writes::Backlog>,
    models: Models,
}

/// The parts of a server that handlers work with.
pub struct ServiceParts {
    /// The database.
    pub engine: Engine,
    /// Users, keys and roles.
    pub auth: Arc<Auth>,
    /// The other nodes, if this one has a peer port.
    pub peers: Option<Arc<Peers>>,
    /// Connections of the gRPC port.
    pub connections: Arc<Connections>,
    /// The certificates.
    pub files: KeyFiles,
    /// Where traces go.
    pub collector: Option<Collector>,
    /// The models of the configuration.
    pub models: Models,
    /// Time.
    pub clock: Arc<dyn Clock>,
    /// When the server started.
    pub started: Instant,
}

impl Service {
    /// Handlers over an open engine.
    pub fn new(config: &Config, parts: ServiceParts) -> Self {
        let ServiceParts {
            engine,
            auth,
            peers,
            connections,
            files,
            collector,
            models,
            clock,
            started,
        } = parts;
        if !config.models.is_empty() {
            let (models, erased) = (models.clone(), models.clone());
            engine.on_erase(move || erased.forget_vectors());
            engine.count_memory("vectors from models", move || models.bytes());
        }
        if config.models.values().any(|model| model.is_local()) {
            let models = models.clone();
            engine.count_memory("processes of models", move || models.process_bytes());
        }
        let (stores, storage) = (config.snapshots.clone(), &config.storage);
        let snapshots = Snapshots::new(engine.clone(), Arc::clone(&clock), stores, storage);
        let local = Arc::new(Local::new(config, engine, clock));
        let watched = MonitorParts {
            local: Arc::clone(&local),
            records: Arc::clone(&auth.records),
            connections: Arc::clone(&connections),
            files,
            collector,
        };
        Self {
            monitor: Arc::new(Monitor::new(config, watched)),
            feed_waits: feed::FeedWaits::new(config),
            backlog: writes::Backlog::new(Arc::clone(&local.clock)),
            doctor: Doctor::new(config.doctor.interval_s),
            router: Router::new(config, Arc::clone(&local), Arc::clone(&auth), peers.clone()),
            local,
            auth,
            peers,
            connections,
            started,
            defaults: Defaults {
                segments: config.segments,
                index: config.index,
                tiering: config.tiering.of_new_collections(),
            },
            snapshots,
            snapshot_rate: config.snapshots.bytes_per_second,
            store_reads: Shares::new(store::READS_MAX),
            history_calls: Shares::new(history::CALLS_MAX),
            after_undo: OnceLock::new(),
            maps: RunningMaps::default(),
            ids: IdBlock::default(),
            models,
            profiles: Profiles::new(config),
        }
    }

    /// The models of this node.
    pub fn models(&self) -> &Models {
        &self.models
    }

    /// The database.
    pub fn engine(&self) -> &Engine {
        &self.local.engine
    }

    /// Users, keys and roles.
    pub fn auth(&self) -> &Arc<Auth> {
        &self.auth
    }

    /// Lets the door that keeps notes follow each undo. Only the first call counts.
    pub fn after_undo(&self, follow: AfterUndo) {
        self.after_undo.get_or_init(|| follow);
    }

    /// Runs a change of the catalogue. Its outcome reaches the audit log even if the client has
    /// stopped waiting.
    async fn changing<T: Send + 'static>(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        work: impl FnOnce(&Engine) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        cancel.cancel().check()?;
        let context = call.place();
        context.record.facts.lock().is_changing = true;
        let change = move |engine: &Engine, _: &Cancel| {
            let outcome = work(engine);
            let mut facts = context.record.facts.lock();
            (facts.is_changing, facts.change_outcome) = (false, Some(code_of(&outcome)));
            outcome
        };
        self.local.blocking(call, cancel, change).await
    }
}

/// Runs the work for each item, some at a time, and returns the results in the items' order.
async fn for_each<T, R: Send + 'static, F>(items: Vec<T>, work: impl Fn(T) -> F) -> Result<Vec<R>>
where
    F: Future<Output = Result<R>> + Send + 'static,
{
    let (mut items, mut running) = (items.into_iter().enumerate(), JoinSet::new());
    let mut results = BTreeMap::new();
    loop {
        for (at, item) in items.by_ref().take(AT_ONCE_MAX - running.len()) {
            let work = Tag::current().scope(work(item));
            running.spawn(async move { (at, work.await) });
        }
        match running.join_next().await {
            Some(Ok((at, result))) => results.insert(at, result?),
            Some(Err(error)) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Some(Err(_)) => return Err(shutting_down()),
            None => return Ok(results.into_values().collect()),
        };
    }
}

/// Extends a write's deadline error to say that the write may still happen.
fn write_error(error: Error) -> Error {
    if error.kind() == vicinal_types::ErrorKind::Deadline {
        return Error::deadline(
            "the deadline passed before the write was acknowledged; it may still happen: repeat it with the same request_id to learn its outcome",
        );
    }
    error
}
