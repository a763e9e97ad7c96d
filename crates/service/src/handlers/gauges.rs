//! The metrics that are read on each scrape: rows, segments, the log and memory.

mod nodes;
mod tiers;

use super::Service;
use crate::route::{Counts, Router};
use std::fmt::Display;
use std::sync::atomic::Ordering;
use vicinal_engine::{
    CollectionStats, DeviceFigures, LevelFigures, LogFigures, NodeStats, RecallDrift, Stats,
};
use vicinal_observe::Scrape;
use vicinal_observe::process::{self, ProcessMemory};
use vicinal_types::Result;

impl Service {
    /// Reads the metrics that are not recorded.
    ///
    /// # Errors
    /// [`Internal`](vicinal_types::ErrorKind::Internal) if the operating system
    /// does not say what the process uses.
    pub fn scrape(&self) -> Result<Scrape> {
        let (stats, mut scrape) = (self.local.engine.stats(), Scrape::default());
        for figures in &stats.collections {
            collection(&mut scrape, figures);
            drifts(&mut scrape, figures);
        }
        log(&mut scrape, &stats.log);
        searches(&mut scrape, &stats);
        caches(&mut scrape, stats.filter_cache, self.local.result_cache_figures());
        scrape.count("vicinal_history_bytes", &[], self.local.engine.history_figures().bytes);
        scrape.count("vicinal_idle_shards", &[], stats.idle_shards);
        scrape.count("vicinal_closed_shards", &[], self.local.engine.closed_shards().len() as u64);
        self.auth.records.requests.scrape(&mut scrape);
        self.auth.records.views.scrape(&mut scrape);
        routing(&mut scrape, &self.router);
        numa(&mut scrape, &stats.nodes);
        gpus(&mut scrape, &stats.devices);
        if let Some(figures) = self.local.engine.tier_figures() {
            tiers::figures(&mut scrape, &figures);
            for figures in &stats.collections {
                scrape.count("vicinal_far_bytes", &labels(figures), figures.far_bytes);
            }
        }
        if let Some(peers) = &self.peers {
            nodes::cluster(&mut scrape, &self.local.engine.cluster_status());
            nodes::connections(&mut scrape, peers);
        }
        self.monitor.scrape(&mut scrape);
        self.doctor.scrape(&mut scrape);
        self.scrape_backups(&mut scrape);
        process(&mut scrape, process::memory()?);
        for (name, bytes) in &stats.memory {
            scrape.count("vicinal_memory_bytes", &[("component", name)], *bytes);
        }
        scrape.count("vicinal_memory_limit_bytes", &[], stats.memory_limit);
        scrape.count("vicinal_memory_used_bytes", &[], stats.memory_used);
        scrape.count("vicinal_connections", &[], self.connections.open() as u64);
        let uptime = self.local.clock.now().saturating_duration_since(self.started);
        scrape.count("vicinal_uptime_seconds", &[], uptime.as_secs());
        scrape.count("vicinal_feature_level", &[], self.local.engine.level().in_force.into());
        let (version, isa) = (vicinal_types::release(), process::isa());
        scrape.count("vicinal_info", &[("version", &version), ("isa", &isa)], 1);
        Ok(scrape)
    }
}

fn collection(scrape: &mut Scrape, figures: &CollectionStats) {
    let [database, collection] = labels(figures);
    for (state, count) in [
        ("growing", figures.growing_segments),
        ("frozen", figures.frozen_segments),
        ("sealed", figures.sealed_segments),
        ("indexed", figures.indexed_segments),
    ] {
        scrape.count("vicinal_segments", &[database, collection, ("state", &state)], count);
    }
    for (name, value) in [
        ("vicinal_rows", figures.rows),
        ("vicinal_shards", figures.shards.len() as u64),
        ("vicinal_segment_file_bytes", figures.file_bytes),
        ("vicinal_cold_bytes", figures.cold_bytes),
        ("vicinal_flush_backlog_bytes", figures.log_bytes),
        ("vicinal_deleted_bytes", figures.space.deleted_bytes),
        ("vicinal_removal_bytes", figures.space.removal_bytes),
        ("vicinal_compactions_queued", figures.space.merges_running + figures.space.merges_queued),
        ("vicinal_collection_memory_bytes", figures.memory_bytes),
    ] {
        scrape.count(name, &[database, collection], value);
    }
}

/// How far the recall of user queries falls below the measured recall, for indexes with enough
/// queries.
fn drifts(scrape: &mut Scrape, figures: &CollectionStats) {
    for RecallDrift { shard, segment, column, drift } in &figures.drifts {
        let mut labels = labels(figures).to_vec();
        // Each shard numbers its own segments.
        if figures.shards.len() > 1 {
            labels.push(("shard", shard));
        }
        labels.push(("segment", segment));
        labels.push(("column", column));
        scrape.add("vicinal_recall_drift", &labels, *drift);
    }
}

fn routing(scrape: &mut Scrape, router: &Router) {
    if router.is_alone() {
        return;
    }
    let Counts { answered, forwarded, hedged, failed, missing } = &router.counts;
    for (name, count) in [
        ("vicinal_searches_answered_total", answered),
        ("vicinal_searches_hedged_total", hedged),
        ("vicinal_reads_forwarded_total", forwarded),
        ("vicinal_replica_failures_total", failed),
        ("vicinal_missing_shards_total", missing),
    ] {
        scrape.count(name, &[], count.load(Ordering::Relaxed));
    }
    for (node, time) in router.round_trips() {
        scrape.add("vicinal_read_round_trip_seconds", &[("node", &node)], time.as_secs_f64());
    }
}

fn log(scrape: &mut Scrape, log: &LogFigures) {
    scrape.count("vicinal_log_files", &[], log.files);
    scrape.count("vicinal_log_bytes", &[], log.bytes);
    scrape.count("vicinal_log_entries", &[], log.entries);
    scrape.count("vicinal_log_syncs_total", &[], log.syncs);
    scrape.count("vicinal_log_failed", &[], log.failure.is_some().into());
}

fn searches(scrape: &mut Scrape, stats: &Stats) {
    let (buffers, admission) = (stats.scratch, stats.admission);
    scrape.count("vicinal_search_buffers_taken_total", &[], buffers.taken);
    scrape.count("vicinal_search_buffers_returned_total", &[], buffers.returned);
    scrape.count("vicinal_search_buffers_missed_total", &[], buffers.missed);
    scrape.count("vicinal_search_buffers_free_bytes", &[], buffers.free_bytes);
    scrape.count("vicinal_searches_waiting", &[], admission.waiting);
    scrape.count("vicinal_searches_refused_total", &[], admission.refused);
    scrape.add("vicinal_search_predicted_seconds", &[], admission.nanos as f64 / 1e9);
    scrape.add("vicinal_search_predicted_limit_seconds", &[], admission.limit_nanos as f64 / 1e9);
}

fn caches(scrape: &mut Scrape, filters: LevelFigures, results: Option<LevelFigures>) {
    scrape.count("vicinal_filter_cache_hits_total", &[], filters.hits);
    scrape.count("vicinal_filter_cache_misses_total", &[], filters.misses);
    scrape.count("vicinal_filter_cache_bytes_total", &[], filters.bytes);
    scrape.add("vicinal_filter_cache_seconds_total", &[], filters.time.as_secs_f64());
    let Some(results) = results else { return };
    scrape.count("vicinal_result_cache_hits_total", &[], results.hits);
    scrape.count("vicinal_result_cache_misses_total", &[], results.misses);
    scrape.count("vicinal_result_cache_bytes_total", &[], results.bytes);
    scrape.add("vicinal_result_cache_seconds_total", &[], results.time.as_secs_f64());
}

/// The data on each NUMA node, and where it is searched from. Omitted with only one node.
fn numa(scrape: &mut Scrape, nodes: &[NodeStats]) {
    for node in nodes.iter().filter(|_| nodes.len() > 1) {
        scrape.count("vicinal_numa_segment_bytes", &[("node", &node.number)], node.bytes);
        for (memory, count) in [("local", node.local_searches), ("remote", node.remote_searches)] {
            let name = "vicinal_numa_searches_total";
            scrape.count(name, &[("node", &node.number), ("memory", &memory)], count);
        }
    }
}

/// Each GPU's memory and queue.
fn gpus(scrape: &mut Scrape, devices: &[DeviceFigures]) {
    for (at, figures) in devices.iter().enumerate() {
        for (name, value) in [
            ("vicinal_gpu_budget_bytes", figures.state.budget_bytes),
            ("vicinal_gpu_used_bytes", figures.state.used_bytes),
            ("vicinal_gpu_rounding_bytes", figures.state.rounding_bytes),
            ("vicinal_gpu_resident_segments", figures.state.resident as u64),
            ("vicinal_gpu_queries_waiting", figures.queries_waiting),
            ("vicinal_gpu_lost", figures.state.is_lost.into()),
        ] {
            scrape.count(name, &[("gpu", &at)], value);
        }
    }
}

fn process(scrape: &mut Scrape, memory: ProcessMemory) {
    let ProcessMemory { anonymous_bytes, mapped_bytes, large_page_bytes } = memory;
    scrape.count("vicinal_process_anonymous_bytes", &[], anonymous_bytes);
    scrape.count("vicinal_process_mapped_bytes", &[], mapped_bytes);
    if let Some(bytes) = large_page_bytes {
        scrape.count("vicinal_process_large_page_bytes", &[], bytes);
    }
    scrape.add("vicinal_process_cpu_seconds_total", &[], process::cpu_time().as_secs_f64());
}

fn labels(figures: &CollectionStats) -> [(&'static str, &dyn Display); 2] {
    [("database", &figures.database), ("collection", &figures.collection)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_engine::ShardDescription;
    use vicinal_types::{GroupId, SegmentId, SlotRange};

    fn text_of(figures: &CollectionStats) -> String {
        let (mut scrape, mut text) = (Scrape::default(), String::new());
        drifts(&mut scrape, figures);
        scrape.write(&mut text);
        text
    }

    #[test]
    fn each_vector_column_of_a_segment_has_a_drift_of_its_own() {
        let drift = |column: &str, drift| RecallDrift {
            shard: GroupId(1),
            segment: SegmentId(7),
            column: column.to_owned(),
            drift,
        };
        let figures = CollectionStats {
            database: "default".to_owned(),
            collection: "words".to_owned(),
            drifts: vec![drift("title", 0.25), drift("body", -0.5)],
            ..CollectionStats::default()
        };
        let text = text_of(&figures);
        let place = "vicinal_recall_drift{database=\"default\",collection=\"words\",segment=\"7\"";
        for sample in ["column=\"title\"} 0.25\n", "column=\"body\"} -0.5\n"] {
            assert!(text.contains(&format!("{place},{sample}")), "{text}");
        }
    }

    #[test]
    fn segments_of_one_number_differ_by_their_shard() {
        let shard = |(shard, slots)| ShardDescription {
            splits_into: None,
            shard: GroupId(shard),
            slots,
            rows: 0,
            segments: 1,
            file_bytes: 0,
            memory_bytes: 0,
            log_bytes: 0,
            fully_indexed: true,
            problem: None,
        };
        let shards: Vec<_> = (4..).zip(SlotRange::cut(2)).map(shard).collect();
        let drift = |shard: &ShardDescription| RecallDrift {
            shard: shard.shard,
            segment: SegmentId(7),
            column: "v".to_owned(),
            drift: 0.25,
        };
        let figures = CollectionStats {
            drifts: shards.iter().map(drift).collect(),
            shards,
            ..CollectionStats::default()
        };
        let text = text_of(&figures);
        for shard in [4, 5] {
            let sample = format!(",shard=\"{shard}\",segment=\"7\",column=\"v\"}} 0.25\n");
            assert!(text.contains(&sample), "{text}");
        }
    }
}
