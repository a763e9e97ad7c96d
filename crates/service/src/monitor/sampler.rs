//! Makes a window and a moment of each second.

use super::Monitor;
use super::history::LAG_LOOK_S;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_api::v1;
use vicinal_engine::advice::Moment;
use vicinal_engine::{Activity, FarWork, LevelFigures, Standing};
use vicinal_gate::{Tally, fill_percentiles, micros};
use vicinal_observe::process;
use vicinal_transport::Traffic;

/// The node's counters at one moment.
struct Counters {
    at: Instant,
    activity: Activity,
    cpu: Duration,
    throttled: Duration,
    /// Read and written.
    disk_bytes: (u64, u64),
    traffic: Traffic,
    results: LevelFigures,
    far: FarWork,
    traces: u64,
    traces_dropped: u64,
}

impl Monitor {
    pub(super) async fn keep_sampling(self: Arc<Self>) {
        let mut before = self.counters();
        for second in 1..u64::MAX {
            // A little after each whole second, so that the windows of all nodes line up.
            let into_us = self.local.clock.unix_micros() % 1_000_000;
            let pause = Duration::from_micros(1_001_000 - into_us);
            let due = self.local.clock.now() + pause;
            tokio::time::sleep(pause).await;
            // This task queues with those of the connections, whose wait no record sees.
            let late = self.local.clock.now().saturating_duration_since(due);
            let monitor = Arc::clone(&self);
            let sample = move || monitor.sample(&before, second, late);
            before = match tokio::task::spawn_blocking(sample).await {
                Ok(now) => now,
                Err(error) => {
                    tracing::error!(%error, "a second is missing in the windows");
                    self.counters()
                }
            };
        }
    }

    fn counters(&self) -> Counters {
        let engine = &self.local.engine;
        Counters {
            at: self.local.clock.now(),
            activity: engine.activity(),
            cpu: process::cpu_time(),
            throttled: process::throttled(),
            disk_bytes: process::disk_bytes(),
            traffic: self.connections.traffic(),
            results: self.local.result_cache_figures().unwrap_or_default(),
            far: engine.tier_figures().map(|tiers| tiers.reads).unwrap_or_default(),
            traces: self.exports.count(),
            traces_dropped: self.records.views.traces.dropped(),
        }
    }

    fn sample(&self, before: &Counters, second: u64, late: Duration) -> Counters {
        let (views, now) = (&self.records.views, self.counters());
        let tally = views.take_tally();
        // A process that was paused has one window for all that time.
        let covered = now.at.saturating_duration_since(before.at) + Duration::from_millis(500);
        let mut window = v1::Window {
            start_unix_s: (self.local.clock.unix_micros() / 1_000_000).saturating_sub(1),
            span_s: 1,
            covered_s: u32::try_from(covered.as_secs()).unwrap_or(u32::MAX).max(1),
            rpcs: tally.rpcs.clone(),
            resources: Some(self.resources(before, &now)),
        };
        self.windows.lock().push(&window);
        fill_percentiles(&mut window);
        let late_nanos = micros(late).saturating_mul(1_000);
        let moment = Moment { late_nanos, ..moment(before, &now, &window, &tally) };
        self.history.lock().push(moment, tally);
        let Activity { memory_bytes, memory_limit_bytes, .. } = now.activity;
        views.traces.set_memory_share(memory_bytes as f64 / memory_limit_bytes.max(1) as f64);
        self.write_slow_entries();
        self.slow.lock().end_second();
        if second.is_multiple_of(LAG_LOOK_S) {
            self.pools.lock().update();
            self.look_at_lags();
        }
        now
    }

    fn look_at_lags(&self) {
        let engine = &self.local.engine;
        if matches!(engine.standing(), Standing::Member) {
            let status = engine.cluster_status();
            let own = |shard: &vicinal_engine::ShardStatus| {
                Some((
                    shard.shard,
                    shard.replicas.iter().find(|replica| replica.node == status.node)?.lag,
                ))
            };
            self.history.lock().push_lags(status.shards.iter().filter_map(own).collect());
        }
    }

    fn resources(&self, before: &Counters, now: &Counters) -> v1::Resources {
        let caches = |counts: &Counters| {
            [
                ("result", counts.results),
                ("filter", counts.activity.filter_cache),
                ("l1", counts.far.l1),
                ("l2", counts.far.l2),
            ]
        };
        let cache = |((name, now), (_, before)): ((&str, LevelFigures), (_, LevelFigures))| {
            v1::CacheWindow {
                cache: name.to_owned(),
                hits: now.hits.saturating_sub(before.hits),
                misses: now.misses.saturating_sub(before.misses),
            }
        };
        let caches = caches(now).into_iter().zip(caches(before)).map(cache);
        v1::Resources {
            cores: process::cores() as f64,
            cpu_us: micros(now.cpu.saturating_sub(before.cpu)),
            throttled_us: micros(now.throttled.saturating_sub(before.throttled)),
            memory_bytes: now.activity.memory_bytes,
            memory_limit_bytes: now.activity.memory_limit_bytes,
            anonymous_bytes: process::anonymous_bytes(),
            disk_free_bytes: now.activity.disk_free_bytes.unwrap_or(0),
            disk_read_bytes: now.disk_bytes.0.saturating_sub(before.disk_bytes.0),
            disk_written_bytes: now.disk_bytes.1.saturating_sub(before.disk_bytes.1),
            received_bytes: now.traffic.received_bytes - before.traffic.received_bytes,
            sent_bytes: now.traffic.sent_bytes - before.traffic.sent_bytes,
            connections: self.connections.open() as u64,
            connections_opened: now.traffic.opened - before.traffic.opened,
            requests_in_flight: self.records.views.in_flight_count(),
            caches: caches.filter(|cache| cache.hits + cache.misses > 0).collect(),
        }
    }
}

fn moment(before: &Counters, now: &Counters, window: &v1::Window, tally: &Tally) -> Moment {
    let nanos = |now: Duration, before| micros(now.saturating_sub(before)).saturating_mul(1_000);
    let (jobs, log, log_before) = (&now.activity.jobs, now.activity.log, before.activity.log);
    let searches = window.rpcs.iter().find(|rpc| rpc.rpc == "Search.Search");
    let builds = |jobs: &vicinal_engine::Jobs| {
        jobs.running > 0 && ["build", "side_build", "merge"].contains(&jobs.kind)
    };
    Moment {
        cpu_nanos: nanos(now.cpu, before.cpu),
        throttled_nanos: nanos(now.throttled, before.throttled),
        memory_bytes: now.activity.memory_bytes,
        disk_free_bytes: now.activity.disk_free_bytes.unwrap_or(0),
        flushes_waiting: jobs.iter().filter(|job| job.kind == "flush").map(|job| job.waiting).sum(),
        is_building: jobs.iter().any(builds),
        requests: window.rpcs.iter().map(|rpc| rpc.requests).sum(),
        shed: tally.shed,
        searches: searches.map_or(0, |rpc| rpc.requests),
        search_p99_nanos: searches.map_or(0, |rpc| rpc.p99_us.saturating_mul(1_000)),
        predicted_nanos: tally.predicted_nanos,
        real_nanos: tally.real_nanos,
        syncs: log.syncs - log_before.syncs,
        slow_syncs: log.slow_syncs - log_before.slow_syncs,
        slow_sync_nanos: nanos(log.slow_sync_time, log_before.slow_sync_time),
        leader_changes: log.leader_changes - log_before.leader_changes,
        connections_opened: now.traffic.opened - before.traffic.opened,
        store_trips: now.far.trips.saturating_sub(before.far.trips),
        store_nanos: nanos(now.far.store.time, before.far.store.time),
        traces: now.traces - before.traces,
        traces_dropped: now.traces_dropped - before.traces_dropped,
        ..Moment::default()
    }
}
