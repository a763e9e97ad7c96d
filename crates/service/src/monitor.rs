//! Watches the node: the windows, the slow log, the way of traces, and what the doctor reads.
//!
//! The gate sums up requests and queues those that are slow or traced. Once a second, `sampler`
//! takes that and the node's counters. Nothing here runs on the way of a request.

mod collector;
mod evidence;
mod exports;
mod history;
mod sampler;
mod slow;
mod spans;

pub use collector::Collector;
pub(crate) use evidence::cluster_signs;
pub use evidence::settings_signs;

use crate::local::Local;
use exports::Exports;
use history::History;
use parking_lot::Mutex;
use slow::SlowLog;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;
use vicinal_api::v1;
use vicinal_config::Config;
use vicinal_gate::{Records, Stretches, Windows, micros};
use vicinal_observe::Scrape;
use vicinal_observe::process::{self, PoolTimes};
use vicinal_transport::{Connections, KeyFiles};

/// What a node has seen. Its locks are leaves.
pub(crate) struct Monitor {
    local: Arc<Local>,
    records: Arc<Records>,
    connections: Arc<Connections>,
    config: Config,
    files: KeyFiles,
    windows: Mutex<Windows>,
    history: Mutex<History>,
    slow: Mutex<SlowLog>,
    pools: Mutex<PoolTimes>,
    /// The bytes of the data directory, back to the last measure that is ten minutes old.
    sizes: Mutex<VecDeque<(Instant, u64)>>,
    exports: Exports,
}

/// The parts of a server that its monitor reads.
pub(crate) struct MonitorParts {
    pub(crate) local: Arc<Local>,
    pub(crate) records: Arc<Records>,
    pub(crate) connections: Arc<Connections>,
    pub(crate) files: KeyFiles,
    pub(crate) collector: Option<Collector>,
}

impl Monitor {
    pub(crate) fn new(config: &Config, parts: MonitorParts) -> Self {
        let MonitorParts { local, records, connections, files, collector } = parts;
        Self {
            local,
            records,
            connections,
            config: config.clone(),
            files,
            windows: Mutex::default(),
            history: Mutex::default(),
            slow: Mutex::default(),
            pools: Mutex::default(),
            sizes: Mutex::default(),
            exports: Exports::new(collector),
        }
    }

    /// Samples the node and exports its traces, until the task is aborted.
    pub(crate) async fn run(self: Arc<Self>) {
        let node = || self.local.engine.node_id();
        tokio::join!(
            Arc::clone(&self).keep_sampling(),
            self.exports.run(&self.records.views.traces, node)
        );
    }

    /// Sends the traces that wait. No later one is sent.
    pub(crate) async fn send_last_traces(&self) {
        self.exports.finish().await;
    }

    pub(crate) fn windows(&self, stretches: Stretches) -> Vec<v1::Window> {
        self.windows.lock().read(stretches)
    }

    /// The last slow requests, newest first.
    pub(crate) fn slow(&self, limit: usize) -> Vec<v1::SlowEntry> {
        self.write_slow_entries();
        self.slow.lock().newest(limit)
    }

    fn write_slow_entries(&self) {
        let node = self.local.engine.node_id();
        let entries =
            self.records.views.take_slow().into_iter().map(|record| slow::entry(node, record));
        let entries = entries.collect();
        self.slow.lock().extend(entries);
    }

    pub(crate) fn tasks(&self) -> v1::Tasks {
        let activity = self.local.engine.activity();
        let jobs = |jobs: &vicinal_engine::Jobs| v1::Jobs {
            kind: jobs.kind.to_owned(),
            running: jobs.running,
            waiting: jobs.waiting,
        };
        let queues = [("reads", activity.reads_waiting), ("log", activity.commands_waiting)];
        let thread = |thread: process::Thread| v1::Thread {
            name: thread.name,
            state: thread.state,
            cpu_us: micros(thread.cpu),
        };
        v1::Tasks {
            requests: self.records.views.in_flight(),
            jobs: activity.jobs.iter().map(jobs).collect(),
            queues: queues
                .map(|(name, waiting)| v1::Queue { name: name.to_owned(), waiting })
                .to_vec(),
            threads: process::threads().into_iter().map(thread).collect(),
        }
    }

    /// Adds the metrics of plans, jobs and the machine.
    pub(crate) fn scrape(&self, scrape: &mut Scrape) {
        let (engine, (read, written)) = (&self.local.engine, process::disk_bytes());
        let (activity, traffic) = (engine.activity(), self.connections.traffic());
        for (name, value) in [
            ("vicinal_requests_in_flight", self.records.views.in_flight_count()),
            ("vicinal_disk_read_bytes_total", read),
            ("vicinal_disk_written_bytes_total", written),
            ("vicinal_disk_reserve_bytes", self.config.storage.disk_reserve_bytes),
            ("vicinal_received_bytes_total", traffic.received_bytes),
            ("vicinal_sent_bytes_total", traffic.sent_bytes),
            ("vicinal_leader_changes_total", activity.log.leader_changes),
            ("vicinal_traces_exported_total", self.exports.count()),
        ] {
            scrape.count(name, &[], value);
        }
        if let Some(free) = activity.disk_free_bytes {
            scrape.count("vicinal_disk_free_bytes", &[], free);
        }
        scrape.add("vicinal_cpu_throttled_seconds_total", &[], process::throttled().as_secs_f64());
        for jobs in &activity.jobs {
            for (state, count) in [("running", jobs.running), ("waiting", jobs.waiting)] {
                scrape.count("vicinal_jobs", &[("kind", &jobs.kind), ("state", &state)], count);
            }
        }
        for (way, index, count) in engine.plan_counts() {
            scrape.count("vicinal_plans_total", &[("way", &way.name()), ("index", &index)], count);
        }
        for (kind, bytes) in engine.index_bytes() {
            scrape.count("vicinal_index_bytes", &[("kind", &kind)], bytes);
        }
        for (pool, time) in self.pools.lock().update() {
            scrape.add("vicinal_thread_cpu_seconds_total", &[("pool", pool)], time.as_secs_f64());
        }
        self.history.lock().scrape(scrape);
    }
}
