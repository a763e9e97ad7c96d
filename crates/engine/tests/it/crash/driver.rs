//! How the engines of a run are set up and how their threads run.

use super::scheduler::Scheduler;
use super::store::{Store, hasty_tiers, make_far};
use crate::fixture::{options, spec};
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_engine::{Engine, EngineOptions, JobKind};
use vicinal_storage::{SimDisk, StoreFaults};
use vicinal_types::{Cancel, Clock, CollectionSpec, Metric, Result, SystemClock};

/// Bytes of a log file in scripts: it rotates every few writes.
const LOG_FILE_BYTES: u64 = 4 * 1024;

pub(crate) struct Driver {
    /// The options of every start, except for the disk.
    pub(crate) options: EngineOptions,
    /// The declaration of every collection, except for the name.
    pub(crate) spec: CollectionSpec,
    /// Takes the steps of the engine. Without it, the engine has threads.
    pub(crate) scheduler: Option<Arc<Scheduler>>,
    /// The store of far collections. It needs a scheduler.
    pub(crate) store: Option<Arc<Store>>,
}

impl Default for Driver {
    fn default() -> Self {
        let options = EngineOptions {
            log_file_bytes: LOG_FILE_BYTES,
            clock: Arc::new(FastClock { start: SystemClock.now() }),
            ..options(Arc::new(SimDisk::new(0)))
        };
        let mut spec = spec(Metric::L2);
        spec.segments.max_rows = 40;
        spec.segments.max_interval_s = 1_000_000;
        Self { options, spec, scheduler: None, store: None }
    }
}

impl Driver {
    /// Gives the node a store, and makes its collections far.
    pub(crate) fn with_store(mut self, seed: u64) -> Self {
        self.options.tiering = hasty_tiers();
        make_far(&mut self.spec);
        Self { store: Some(Store::new(seed)), ..self }
    }

    pub(crate) fn open(&self, disk: &SimDisk) -> Result<Engine> {
        let mut options = EngineOptions { disk: Arc::new(disk.clone()), ..self.options.clone() };
        if let Some(store) = &self.store {
            options.tiering.objects = Some(Arc::new(store.objects()));
            options.tiering.cache = Some(Arc::new(store.cache()));
        }
        match &self.scheduler {
            Some(scheduler) => scheduler.open((disk, self.store.clone()), options),
            None => Engine::open(options),
        }
    }

    /// Lets time pass in which the store has some faults. Afterwards it works.
    pub(crate) fn pass(&self, engine: &Engine, time: Duration, faults: StoreFaults) {
        let both = self.scheduler.as_ref().zip(self.store.as_ref());
        let (scheduler, store) = both.expect("the script has a store");
        store.objects().set_faults(faults);
        for lagging in [JobKind::Flush, JobKind::Merge] {
            scheduler.pass(engine, time / 2);
            // However far its jobs lag, an upload must meet the faults.
            scheduler.drain(engine, lagging);
        }
        store.heal();
        // A node asks a store that has kept failing only once a second.
        scheduler.clock.even.advance(Duration::from_secs(1));
    }

    /// A time that lies after every write so far, and before all later ones.
    pub(crate) fn moment(&self) -> u64 {
        let Some(scheduler) = &self.scheduler else { return crate::fixture::moment() };
        // The times that order commands run some microseconds ahead of a clock that stands.
        scheduler.clock.even.advance(Duration::from_millis(1));
        scheduler.clock.unix_micros() - 1
    }

    /// Begins a call that may wait, and returns the token that ends the wait.
    pub(crate) fn begin_call(&self) -> Cancel {
        match &self.scheduler {
            Some(scheduler) => scheduler.begin_call(),
            None => {
                let timeout = SystemClock.now() + Duration::from_secs(600);
                Cancel::new(Arc::new(SystemClock), Some(timeout))
            }
        }
    }
}

/// A clock whose second lasts ten milliseconds, so that retry pauses are short.
struct FastClock {
    start: Instant,
}

impl Clock for FastClock {
    fn now(&self) -> Instant {
        self.start + (SystemClock.now() - self.start) * 100
    }

    fn unix_micros(&self) -> u64 {
        SystemClock.unix_micros()
    }
}
