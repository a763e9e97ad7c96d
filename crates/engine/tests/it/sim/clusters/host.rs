//! One machine: its disk, its clock, and the engine that runs on it.

use super::network::{Address, Millis, Port, Target, contact_at};
use crate::crash::scheduler::{JOBS, JumpingClock};
use crate::crash::store::small_cache;
use crate::sim::draw::Draw;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use vicinal_engine::EngineThread::{Apply, Job, Keeper, Log, Ticker};
use vicinal_engine::{ClusterOptions, Engine, EngineOptions, JobKind, Standing};
use vicinal_storage::{SimDisk, SimPieceCache};
use vicinal_types::{NodeId, Result};

/// The time between two steps of the world, which is the keeper's period.
pub(super) const TICK: Millis = 20;

/// The ticker's period, in whole ticks.
const TICKER_PERIOD: Millis = 12 * TICK;

/// How old the state of a bounded read may be.
pub(super) const BOUNDED: Millis = 400;

/// The jobs for transfers that run in one turn. They are short, and most answer a question of another
/// node. With one a turn, those questions would queue up for seconds, and each file of a seed too.
const TRANSFER_JOBS: usize = 4;

/// The jobs for the store that run in one turn, as several workers would. A node with four shards gets
/// 12 a second from the retries of six updates, and its slowest pace has ten turns.
const STORE_JOBS: usize = 4;

/// Short enough for some faults to outlast it.
const REPLACE_AFTER: Duration = Duration::from_secs(5);

pub(super) struct Host {
    pub(super) port: Port,
    /// It changes only while the engine is off.
    pub(super) address: Address,
    /// The addresses of `--join`.
    pub(super) join: Vec<Address>,
    pub(super) disk: SimDisk,
    /// L2, if the cluster has a store.
    pub(super) cache: SimPieceCache,
    pub(super) clock: Arc<JumpingClock>,
    pub(super) engine: Option<Engine>,
    /// Whether the cluster should have this node in the end.
    pub(super) is_member: bool,
    /// From then on it stays off.
    pub(super) gone_at: Option<Millis>,
    pub(super) until: Until,
    /// Whether a call of its disk has failed or will fail. Only a restart mends that.
    pub(super) is_troubled: bool,
    /// Whether its directory is older than what the node has told others.
    pub(super) is_put_back: bool,
    pub(super) started_at: Millis,
    pub(super) clock_set_at: Millis,
    /// A waiting job of each kind runs in one of so many ticks.
    pub(super) paces: Vec<(JobKind, u64)>,
}

/// The times at which a host's faults end.
#[derive(Clone, Copy, Default)]
pub(super) struct Until {
    pub(super) down: Millis,
    pub(super) paused: Millis,
    pub(super) disk_hangs: Millis,
    pub(super) disk_full: Millis,
    pub(super) apply_hangs: Millis,
}

impl Host {
    pub(super) fn new(port: Port, address: Address, disk: SimDisk) -> Self {
        Self {
            port,
            address,
            join: Vec::new(),
            disk,
            cache: small_cache(),
            clock: Arc::default(),
            engine: None,
            is_member: true,
            gone_at: None,
            until: Until::default(),
            is_troubled: false,
            is_put_back: false,
            started_at: 0,
            clock_set_at: 0,
            paces: Vec::new(),
        }
    }

    pub(super) fn node(&self) -> NodeId {
        self.port.node
    }

    /// Opens the engine. Its calls wait by `tick`.
    pub(super) fn start(
        &mut self,
        options: &EngineOptions,
        draw: &mut Draw,
        tick: impl Fn() + Send + Sync + 'static,
    ) -> Result<()> {
        self.paces = JOBS.map(|kind| (kind, draw.pick(&[1, 1, 5, 40]))).into();
        self.paces.push((JobKind::Transfer, draw.pick(&[1, 1, 3])));
        let mut tiering = options.tiering.clone();
        if tiering.objects.is_some() {
            self.paces.push((JobKind::Store, draw.pick(&[1, 1, 5])));
            tiering.cache = Some(Arc::new(self.cache.clone()));
        } else {
            self.paces.push((JobKind::Store, 1));
        }
        let port = Arc::new(self.port.clone());
        let cluster = ClusterOptions {
            join: self.join.iter().map(Address::to_string).collect(),
            replace_after: REPLACE_AFTER,
            bounded: Duration::from_millis(BOUNDED),
            ..ClusterOptions::new(port.clone(), port, contact_at(self.address))
        };
        let seed = draw.within(0..u64::MAX);
        let options = EngineOptions {
            disk: Arc::new(self.disk.clone()),
            clock: self.clock.clone(),
            random_seed: seed,
            entropy: u128::from(seed).to_le_bytes(),
            cluster: Some(cluster),
            tiering,
            ..options.clone()
        };
        self.engine = Some(Engine::open_by_hand(options, move |_| tick())?);
        self.port.network.lock().residents.insert(self.address, self.node());
        self.follow_addresses();
        Ok(())
    }

    /// The engine, if it would take a client's request now.
    pub(super) fn serving(&self, now: Millis) -> Option<&Engine> {
        let engine = self.engine.as_ref().filter(|_| self.is_awake(now))?;
        (engine.standing() != Standing::Joining && engine.check_serving().is_ok()).then_some(engine)
    }

    pub(super) fn is_awake(&self, now: Millis) -> bool {
        now >= self.until.paused && !self.disk.is_off()
    }

    /// Whether a packet for this target arrives here.
    pub(super) fn listens_at(&self, target: Target) -> bool {
        [Target::Address(self.address), Target::Caller(self.port.machine)].contains(&target)
            && self.engine.is_some()
            && !self.disk.is_off()
    }

    pub(super) fn has_wrong_clock(&self) -> bool {
        self.clock.wall_offset_micros.load(Ordering::Relaxed) != 0
    }

    /// Puts the wall clock some microseconds ahead of the true time.
    pub(super) fn set_clock(&mut self, ahead: i64, now: Millis) {
        self.clock.wall_offset_micros.store(ahead, Ordering::Relaxed);
        self.clock_set_at = now;
    }

    fn follow_addresses(&self) {
        if let Some(engine) = &self.engine {
            self.port.network.lock().follow(self.port.machine, engine.known_nodes());
        }
    }

    /// Lets every thread do the work of one tick. Returns the kinds of the jobs that ran.
    pub(super) fn step(&self, now: Millis, draw: &mut Draw) -> Vec<JobKind> {
        let Some(engine) = self.engine.as_ref().filter(|_| now >= self.until.paused) else {
            return Vec::new();
        };
        self.follow_addresses();
        engine.step(Keeper);
        if now < self.until.disk_hangs {
            return Vec::new();
        }
        // The first step of a round sends, and the second syncs. A tick may end between them.
        for _ in 0..draw.within(2..6) {
            if !(engine.step(Log) | (now >= self.until.apply_hangs && engine.step(Apply))) {
                break;
            }
        }
        if (now + self.node().0 * TICK).is_multiple_of(TICKER_PERIOD) {
            engine.step(Ticker);
        }
        let has_run = |(kind, pace): &&(JobKind, u64)| {
            let several = [(JobKind::Transfer, TRANSFER_JOBS), (JobKind::Store, STORE_JOBS)];
            let jobs_max = several.iter().find(|(of, _)| of == kind).map_or(1, |(_, jobs)| *jobs);
            draw.one_in(*pace) && (0..jobs_max).take_while(|_| engine.step(Job(*kind))).count() > 0
        };
        self.paces.iter().filter(has_run).map(|(kind, _)| *kind).collect()
    }
}
