//! The thread for periodic work. It freezes segments, queues flushes, builds and merges, reopens
//! failed shards, purges expired rows, shortens the log and checks free disk space. It leaves
//! idle shards out.

use super::Upkeep;
use super::expiry::Purges;
use super::past::Forgetting;
use super::verifying::Verifying;
use crate::catalogue::Reopening;
use crate::options::{Compaction, EngineOptions};
use crate::upkeep::periodic::Periodic;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_shard::Shard;
use vicinal_types::{GroupId, Result, Threads};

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
    forgetting: Forgetting,
    reopening: Reopening,
    verifying: Verifying,
    next_look: Instant,
    /// The shards that were visited since the last page sample.
    unsampled: BTreeSet<GroupId>,
    /// Bytes of index copies in the last round.
    copied_bytes: u64,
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
    upkeep.catalogue.shards().iter().for_each(|shard| shard.look_for_pages());
    let mut forgetting = Forgetting::default();
    forgetting.round(&upkeep, options);
    let mut rounds = Rounds {
        upkeep,
        options: options.clone(),
        purges: Purges::default(),
        forgetting,
        reopening: Reopening::default(),
        verifying: Verifying::new(options),
        next_look: options.clock.now() + LOOKS_APART,
        unsampled: BTreeSet::new(),
        copied_bytes: 0,
    };
    Periodic::start("ticker", PERIOD, threads, move || rounds.round())
}

impl Rounds {
    fn round(&mut self) {
        let upkeep = Arc::clone(&self.upkeep);
        let catalogue = &upkeep.catalogue;
        catalogue.shorten_log(self.options.log_max_bytes);
        catalogue.save_rest();
        catalogue.tend_old_stages();
        upkeep.background.transfers().tick();
        let visited = self.visit_shards();
        let now = self.options.clock.now();
        catalogue.reopen(&mut self.reopening, now);
        self.purges.round(now, &upkeep);
        (upkeep.tend_store)();
        self.verifying.round(&upkeep, &self.options);
        upkeep.round(&visited);
        self.look_for_pages(&visited);
        upkeep.background.disk_room().look();
        self.forgetting.round(&upkeep, &self.options);
    }

    /// Queues the jobs of the shards that are not idle, and returns those shards.
    fn visit_shards(&mut self) -> Vec<Arc<Shard>> {
        let (mut shards, now) = (self.upkeep.catalogue.shards(), self.options.clock.now());
        // Memory that one shard's copy has left may take that of another.
        let copied_bytes = self.upkeep.background.hot_memory().used();
        let has_more_room = copied_bytes < std::mem::replace(&mut self.copied_bytes, copied_bytes);
        if has_more_room || self.upkeep.is_pressed() {
            shards.iter().for_each(|shard| shard.wake());
        }
        shards.retain(|shard| shard.begin_visit(now) && !shard.is_busy());
        let is_merging = self.options.compaction == Compaction::Automatic;
        for shard in &shards {
            if shard.freeze_if_due() {
                shard.request_flush();
            }
            shard.tend_short_disk();
            if is_merging {
                shard.tend_load();
            }
            shard.indexes().request_builds();
            shard.indexes().request_copies();
            shard.request_growth();
            shard.request_packs();
            shard.learning().request_recall();
            if is_merging {
                shard.request_merges(shard.merges().writes());
            }
            shard.end_visit(now, || is_merging && shard.merges().sees_merge());
        }
        shards
    }

    /// Samples how much of the visited shards' files is in memory, if that is due.
    fn look_for_pages(&mut self, visited: &[Arc<Shard>]) {
        self.unsampled.extend(visited.iter().map(|shard| shard.group));
        let began = self.options.clock.now();
        if began < self.next_look {
            return;
        }
        let (shards, due) = (self.upkeep.catalogue.shards(), std::mem::take(&mut self.unsampled));
        shards.iter().filter(|of| due.contains(&of.group)).for_each(|of| of.look_for_pages());
        let took = self.options.clock.now().saturating_duration_since(began);
        self.next_look = began + (took * LOOK_ONE_IN).clamp(LOOKS_APART, LOOKS_APART_MAX);
    }
}
