//! The thread for a cluster's periodic work. It does not touch the disk, so it goes on when that
//! hangs. It passes over a shard that is in a long apply.

use super::Cluster;
use super::condition::Watch;
use super::links::Prober;
use super::steward::Steward;
use super::whereabouts::Seeker;
use crate::upkeep::periodic::Periodic;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use vicinal_types::{Result, Threads};

/// Pause between two rounds. A write that waits for a new leader loses half of it on average.
const PERIOD: Duration = Duration::from_millis(20);

const TEND_PERIOD: Duration = Duration::from_millis(100);

/// Reports are this far apart, and a millisecond more for each replica, up to the limit.
const REPORT_PERIOD: Duration = Duration::from_millis(200);
const REPORT_PERIOD_MAX: Duration = Duration::from_secs(1);

/// The steward waits two reports between its steps, to see the effects of the last one.
const STEWARD_REPORTS: u32 = 2;

/// A node gives its leaderships away while its log has paused for half an election time this often
/// within the window.
const SLOW_COUNT: usize = 3;
const SLOW_WINDOW: Duration = Duration::from_secs(10);

pub(crate) struct Keeper {
    cluster: Arc<Cluster>,
    periodic: Periodic,
}

struct Rounds {
    cluster: Arc<Cluster>,
    steward: Steward,
    watch: Watch,
    seeker: Seeker,
    prober: Prober,
    next_tend: Instant,
    next_report: Instant,
    reports: u32,
    /// The count of the log's rounds, and since when it has stood.
    log_rounds: (u64, Instant),
    /// When the last slow rounds of the log ended.
    slow_rounds: VecDeque<Instant>,
}

impl Keeper {
    /// Starts the thread, unless the rounds are run by hand.
    ///
    /// # Errors
    /// `Exhausted` if the operating system cannot start a thread.
    pub(crate) fn start(cluster: &Arc<Cluster>, threads: Threads) -> Result<Self> {
        let now = cluster.clock.now();
        cluster.post_report();
        let mut rounds = Rounds {
            cluster: Arc::clone(cluster),
            steward: Steward::new(now),
            watch: Watch::new(now),
            seeker: Seeker::new(now),
            prober: Prober::new(now),
            next_tend: now,
            next_report: now,
            reports: 0,
            log_rounds: (0, now),
            slow_rounds: VecDeque::new(),
        };
        let periodic = Periodic::start("keeper", PERIOD, threads, move || rounds.round())?;
        Ok(Self { cluster: Arc::clone(cluster), periodic })
    }

    pub(crate) fn step(&self) -> bool {
        self.periodic.step()
    }

    /// Ends the thread, and the commands that it would have repeated.
    pub(crate) fn stop(&self) {
        self.periodic.stop();
        self.cluster.forwarded.close();
    }
}

impl Rounds {
    fn round(&mut self) {
        let (cluster, now) = (Arc::clone(&self.cluster), self.cluster.clock.now());
        self.watch_log(now);
        cluster.forward_again();
        cluster.widen_poll();
        let hosted = cluster.catalogue.hosted();
        if now >= self.next_tend {
            self.next_tend = now + TEND_PERIOD;
            hosted.values().filter_map(|it| it.opened.as_ref().ok()).for_each(|shard| shard.tend());
            self.watch.round(&cluster, now);
        }
        // A new process waits for this node's report, and this node for its receipt.
        let has_fork = cluster.splits.has_news.swap(false, Ordering::Relaxed);
        if cluster.peers.processes.take_newcomer() || has_fork {
            self.next_report = now;
        }
        if now < self.next_report || !cluster.peers.is_in_cluster() {
            return;
        }
        let period = REPORT_PERIOD + Duration::from_millis(hosted.len() as u64);
        self.next_report = now + period.min(REPORT_PERIOD_MAX);
        self.prober.round(&cluster, now);
        cluster.send_reports();
        self.seeker.round(&cluster.peers, now);
        cluster.keep_members();
        self.reports = (self.reports + 1) % STEWARD_REPORTS;
        if self.reports == 0 {
            self.steward.round(&cluster, now);
        }
    }

    /// The log has a round at least every tick, unless its disk is full or slow.
    fn watch_log(&mut self, now: Instant) {
        let cluster = &self.cluster;
        let election = cluster.setting(|options| options.election);
        let (rounds, pause) =
            (cluster.node.rounds(), now.saturating_duration_since(self.log_rounds.1));
        if rounds != self.log_rounds.0 {
            // A single round in a long time was slow. Many rounds mean that this thread was late.
            if pause > election / 2 && rounds == self.log_rounds.0 + 1 {
                self.slow_rounds.push_back(now);
            }
            self.log_rounds = (rounds, now);
        }
        self.slow_rounds.retain(|at| now.saturating_duration_since(*at) < SLOW_WINDOW);
        cluster.is_slow.store(self.slow_rounds.len() >= SLOW_COUNT, Ordering::Relaxed);
        // With no other node, reads have nowhere else to go, and wait.
        let is_stalled = now.saturating_duration_since(self.log_rounds.1) > election
            && cluster.peers.roster().nodes.len() > 1;
        if cluster.is_stalled.swap(is_stalled, Ordering::Relaxed) != is_stalled {
            let how = if is_stalled { "makes no progress" } else { "goes on" };
            tracing::warn!("the log of this node {how}");
            self.next_report = now;
        }
        if is_stalled {
            cluster.end_waits();
        }
    }
}
