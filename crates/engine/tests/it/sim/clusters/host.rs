//! One machine: its disk, its clock, and the engine that runs on it.

use super::network::{Millis, Port};
use crate::crash::scheduler::{JOBS, JumpingClock};
use crate::sim::draw::Draw;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::EngineThread::{Apply, Job, Keeper, Log, Ticker};
use vicinal_engine::{ClusterOptions, Contact, Engine, EngineOptions, JobKind, Standing};
use vicinal_storage::SimDisk;
use vicinal_types::{NodeId, Result};

/// The time between two steps of the world, which is the keeper's period.
pub(super) const TICK: Millis = 20;

/// The ticker's period, in whole ticks.
const TICKER_PERIOD: Millis = 12 * TICK;

/// How old the state of a bounded read may be.
pub(super) const BOUNDED: Millis = 400;

/// Short enough for some faults to outlast it.
const REPLACE_AFTER: Duration = Duration::from_secs(5);

pub(super) struct Host {
    pub(super) port: Port,
    pub(super) disk: SimDisk,
    pub(super) clock: Arc<JumpingClock>,
    pub(super) engine: Option<Engine>,
    /// Whether the cluster should have this node in the end.
    pub(super) is_member: bool,
    /// From then on it stays off.
    pub(super) gone_at: Option<Millis>,
    pub(super) until: Until,
    /// Whether a call of its disk has failed or will fail. Only a restart mends that.
    pub(super) is_troubled: bool,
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
    pub(super) fn new(port: Port, disk: SimDisk) -> Self {
        Self {
            port,
            disk,
            clock: Arc::default(),
            engine: None,
            is_member: true,
            gone_at: None,
            until: Until::default(),
            is_troubled: false,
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
        let port = Arc::new(self.port.clone());
        let cluster = ClusterOptions {
            replace_after: REPLACE_AFTER,
            bounded: Duration::from_millis(BOUNDED),
            ..ClusterOptions::new(port.clone(), port, Contact::default())
        };
        let seed = draw.within(0..u64::MAX);
        let options = EngineOptions {
            disk: Arc::new(self.disk.clone()),
            clock: self.clock.clone(),
            seed,
            entropy: u128::from(seed).to_le_bytes(),
            cluster: Some(cluster),
            ..options.clone()
        };
        self.engine = Some(Engine::open_by_hand(options, move |_| tick())?);
        Ok(())
    }

    /// The engine, if it would take a client's request now.
    pub(super) fn serving(&self, now: Millis) -> Option<&Engine> {
        let engine = self.engine.as_ref().filter(|_| self.is_awake(now))?;
        matches!(engine.standing(), Standing::Alone | Standing::Member).then_some(engine)
    }

    pub(super) fn is_awake(&self, now: Millis) -> bool {
        now >= self.until.paused && !self.disk.is_off()
    }

    /// Lets every thread do the work of one tick. Returns the kinds of the jobs that ran.
    pub(super) fn step(&self, now: Millis, draw: &mut Draw) -> Vec<JobKind> {
        let Some(engine) = self.engine.as_ref().filter(|_| now >= self.until.paused) else {
            return Vec::new();
        };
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
        let has_run =
            |(kind, pace): &&(JobKind, u64)| draw.one_in(*pace) && engine.step(Job(*kind));
        self.paces.iter().filter(has_run).map(|(kind, _)| *kind).collect()
    }
}
