//! The thread for periodic work. It freezes segments, queues flushes, builds and merges, reopens
//! failed shards, purges expired rows, shortens the log and checks free disk space.

use super::Upkeep;
use super::expiry::Purges;
use crate::catalogue::Reopening;
use crate::options::{Compaction, EngineOptions};
use parking_lot::{Condvar, Mutex, MutexGuard};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use vicinal_types::{Error, Result, Threads};

/// Pause between two rounds. Segment intervals are whole seconds.
const PERIOD: Duration = Duration::from_millis(250);

/// Shortest pause between two samples of which file pages are in memory.
const LOOKS_APART: Duration = Duration::from_secs(1);

/// Longest pause between two page samples.
const LOOKS_APART_MAX: Duration = Duration::from_secs(10);

/// Within its bounds, a pause lasts this many times as long as the sample before it.
const LOOK_ONE_IN: u32 = 100;

/// The thread, or the rounds that a simulation runs in its place.
pub(crate) struct Ticker {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

struct Shared {
    /// Guards the stop flag. Rank: a leaf.
    is_stopping: Mutex<bool>,
    changed: Condvar,
    /// Held during a round, and never waited for.
    rounds: Mutex<Rounds>,
}

/// The state that one round leaves to the next.
struct Rounds {
    upkeep: Arc<Upkeep>,
    options: EngineOptions,
    purges: Purges,
    reopening: Reopening,
    next_look: Instant,
}

impl Ticker {
    /// Starts the thread, unless the rounds are run by hand.
    ///
    /// # Errors
    /// `Exhausted` if the operating system cannot start a thread.
    pub(crate) fn start(
        upkeep: Arc<Upkeep>,
        options: &EngineOptions,
        threads: Threads,
    ) -> Result<Self> {
        upkeep.background.disk_room().look();
        upkeep.catalogue.look_for_pages();
        let rounds = Mutex::new(Rounds {
            upkeep,
            options: options.clone(),
            purges: Purges::default(),
            reopening: Reopening::default(),
            next_look: options.clock.now() + LOOKS_APART,
        });
        let shared =
            Arc::new(Shared { is_stopping: Mutex::new(false), changed: Condvar::new(), rounds });
        let spawn = || {
            let shared = Arc::clone(&shared);
            std::thread::Builder::new().name("ticker".into()).spawn(move || shared.run())
        };
        let thread = (threads == Threads::Own).then(spawn).transpose().map_err(|error| {
            Error::exhausted("no thread could be started for the ticker").caused_by(error)
        })?;
        Ok(Self { shared, thread: Mutex::new(thread) })
    }

    /// Runs a round on the calling thread, unless one is under way. Says whether it did.
    pub(crate) fn step(&self) -> bool {
        self.shared.step()
    }

    /// Ends the thread.
    pub(crate) fn stop(&self) {
        *self.shared.is_stopping.lock() = true;
        self.shared.changed.notify_all();
        if let Some(thread) = self.thread.lock().take()
            && thread.join().is_err()
        {
            tracing::error!("the ticker ended with a panic");
        }
    }
}

impl Shared {
    fn run(&self) {
        let mut is_stopping = self.is_stopping.lock();
        // Check before the first wait too, because the stop may come before the thread starts.
        while !*is_stopping {
            if self.changed.wait_for(&mut is_stopping, PERIOD).timed_out() {
                MutexGuard::unlocked(&mut is_stopping, || self.step());
            }
        }
    }

    fn step(&self) -> bool {
        self.rounds.try_lock().map(|mut rounds| rounds.round()).is_some()
    }
}

impl Rounds {
    fn round(&mut self) {
        let Self { upkeep, options, purges, reopening, next_look } = self;
        let catalogue = &upkeep.catalogue;
        catalogue.shorten_log(options.log_max_bytes);
        catalogue.save_rest();
        for shard in catalogue.shards() {
            if shard.freeze_if_due() {
                shard.request_flush();
            }
            shard.request_builds();
            shard.request_copies();
            shard.request_growth();
            shard.request_recall();
            if options.compaction == Compaction::Automatic {
                shard.request_merges(shard.writes());
            }
        }
        let now = options.clock.now();
        catalogue.reopen(reopening, now);
        purges.round(now, upkeep);
        upkeep.round();
        if options.clock.now() >= *next_look {
            let began = options.clock.now();
            catalogue.look_for_pages();
            let took = options.clock.now().saturating_duration_since(began);
            *next_look = began + (took * LOOK_ONE_IN).clamp(LOOKS_APART, LOOKS_APART_MAX);
        }
        upkeep.background.disk_room().look();
    }
}
