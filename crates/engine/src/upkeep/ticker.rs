//! The thread for periodic work. It freezes segments, queues flushes, builds and merges, reopens
//! failed shards, purges expired rows, shortens the log and checks free disk space.

use super::Upkeep;
use super::expiry::Purges;
use crate::catalogue::Reopening;
use crate::options::{Compaction, EngineOptions};
use crate::upkeep::periodic::Periodic;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_types::{Result, Threads};

/// Pause between two rounds. Segment intervals are whole seconds.
const PERIOD: Duration = Duration::from_millis(250);

/// Shortest pause between two samples of which file pages are in memory.
const LOOKS_APART: Duration = Duration::from_secs(1);

/// Longest pause between two page samples.
const LOOKS_APART_MAX: Duration = Duration::from_secs(10);

/// Within its bounds, a pause lasts this many times as long as the sample before it.
const LOOK_ONE_IN: u32 = 100;

/// The state that one round leaves to the next.
struct Rounds {
    upkeep: Arc<Upkeep>,
    options: EngineOptions,
    purges: Purges,
    reopening: Reopening,
    next_look: Instant,
}

/// Starts the thread, unless the rounds are run by hand.
///
/// # Errors
/// `Exhausted` if the operating system cannot start a thread.
pub(crate) fn start_ticker(
    upkeep: Arc<Upkeep>,
    options: &EngineOptions,
    threads: Threads,
) -> Result<Periodic> {
    upkeep.background.disk_room().look();
    upkeep.catalogue.look_for_pages();
    let mut rounds = Rounds {
        upkeep,
        options: options.clone(),
        purges: Purges::default(),
        reopening: Reopening::default(),
        next_look: options.clock.now() + LOOKS_APART,
    };
    Periodic::start("ticker", PERIOD, threads, move || rounds.round())
}

impl Rounds {
    fn round(&mut self) {
        let Self { upkeep, options, purges, reopening, next_look } = self;
        let catalogue = &upkeep.catalogue;
        catalogue.shorten_log(options.log_max_bytes);
        catalogue.save_rest();
        catalogue.tend_old_stages();
        upkeep.background.transfers().tick();
        for shard in catalogue.shards() {
            if shard.freeze_if_due() {
                shard.request_flush();
            }
            shard.indexes().request_builds();
            shard.indexes().request_copies();
            shard.request_growth();
            shard.learning().request_recall();
            if options.compaction == Compaction::Automatic {
                shard.request_merges(shard.merges().writes());
            }
        }
        let now = options.clock.now();
        catalogue.reopen(reopening, now);
        purges.round(now, upkeep);
        (upkeep.tend_store)();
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
