//! Gathers what the doctor's rules read.

use super::Monitor;
use std::time::Duration;
use vicinal_config::Config;
use vicinal_engine::advice::{
    ClusterSigns, Evidence, MemberSigns, NodeSigns, ShardSigns, TierSigns,
};
use vicinal_engine::{Engine, NodeState, Standing, memory_limit, taken_bytes};
use vicinal_gate::micros;
use vicinal_observe::process;
use vicinal_transport::KeyFiles;

/// The data directory is measured at most this often, since that visits every file.
const MEASURES_APART: Duration = Duration::from_secs(50);

/// The time in which its growth is held against that of the disk.
const GROWTH_SPAN: Duration = Duration::from_secs(600);

impl Monitor {
    /// What this node has seen, with the requests of the last seconds. This blocks.
    pub(crate) fn evidence(&self, span_s: usize) -> Evidence {
        let engine = &self.local.engine;
        let (moments, workload, lagging) = {
            let history = self.history.lock();
            (history.moments(), history.workload(span_s), history.lagging())
        };
        let (activity, memory, level) =
            (engine.activity(), engine.memory_components(), engine.level());
        let tiers = engine.tier_figures().map(|tiers| TierSigns {
            l1_bytes: tiers.l1_bytes,
            l1_capacity_bytes: tiers.l1_capacity_bytes,
            l2_capacity_bytes: tiers.l2.capacity_bytes,
            failure: tiers.failure,
            unreadable: tiers
                .unreadable
                .into_iter()
                .map(|file| (file.collection, file.reason))
                .collect(),
            barrier: tiers.barrier,
            upload_failure: tiers.upload_failure,
        });
        let (directory_bytes, least) = self.directory_bytes().unzip();
        let node = NodeSigns {
            directory_bytes,
            directory_bytes_min: least.unwrap_or(0),
            search_threads: activity.search_threads,
            disk_free_bytes: activity.disk_free_bytes,
            uncounted_bytes: memory
                .iter()
                .filter(|(name, _)| *name == "everything else")
                .map(|share| share.1)
                .sum(),
            memory,
            memory_limit_bytes: activity.memory_limit_bytes,
            open_files: process::open_files(),
            overdue: self.records.views.overdue(),
            trace_failure: self.exports.failure(),
            log_failure: engine.failure(),
            levels: Some((level.in_force, level.program)),
            digest_mismatches: activity.digest_mismatches,
            damaged_files: engine.damaged_files(),
            missing_rows: engine.missing_rows(),
            short_history: engine.history_figures().cut_short,
            history_room: engine.history_figures().small_room,
            standbys: engine.standby_signs(),
            closed_shards: engine.closed_shards(),
            lagging,
            ..settings_signs(&self.config, &self.files)
        };
        let collections = engine.collection_signs();
        Evidence { moments, span_s, workload, node, collections, tiers: tiers.unwrap_or_default() }
    }

    /// What the data directory takes, and the least of the last ten minutes, which is 0 if the
    /// measures do not reach back so far.
    fn directory_bytes(&self) -> Option<(u64, u64)> {
        let (mut sizes, now) = (self.sizes.lock().clone(), self.local.clock.now());
        if sizes.back().is_none_or(|(at, _)| now >= *at + MEASURES_APART) {
            let bytes = taken_bytes(&self.config.storage.directory, None)
                .inspect_err(|error| tracing::debug!(%error, "the doctor cannot measure the data"));
            sizes.push_back((now, bytes.ok()?));
        }
        let old_count = sizes.iter().filter(|(at, _)| now >= *at + GROWTH_SPAN).count();
        sizes.drain(..old_count.saturating_sub(1));
        self.sizes.lock().clone_from(&sizes);
        let least = sizes.iter().map(|(_, bytes)| *bytes).min().filter(|_| old_count > 0);
        Some((sizes.back()?.1, least.unwrap_or(0)))
    }
}

/// What the settings of a node and their files show, whether or not it runs.
pub fn settings_signs(config: &Config, files: &KeyFiles) -> NodeSigns {
    let (cores, threads) = (process::cores(), config.flush.build_threads);
    let mut certificates = files.seconds_left();
    // The HTTP port shares the certificate of gRPC unless it has its own.
    certificates.retain(|(setting, _)| *setting != "http.tls" || config.http.tls.is_some());
    NodeSigns {
        cores,
        build_threads: if threads == 0 { cores } else { threads },
        flush_workers: config.flush.workers,
        store_requests: config.tiering.requests,
        directory: config.storage.directory.display().to_string(),
        disk_reserve_bytes: config.storage.disk_reserve_bytes,
        is_compaction_off: !config.flush.compaction,
        memory_limit_bytes: config.memory.limit_bytes,
        system_limit_bytes: memory_limit(),
        certificates,
        ..NodeSigns::default()
    }
}

/// The cluster as this node sees it. Empty for a node that is alone.
pub(crate) fn cluster_signs(engine: &Engine) -> ClusterSigns {
    if matches!(engine.standing(), Standing::Alone) {
        return ClusterSigns::default();
    }
    let (status, clocks) = (engine.cluster_status(), engine.clock_distances());
    let member = |node: &vicinal_engine::NodeStatus| MemberSigns {
        node: node.node,
        zone: node.contact.zone.clone(),
        silence: (node.state == NodeState::Away)
            .then(|| format!("It has not reported for {} s.", node.silent.as_secs())),
        broken_links: status
            .broken_links
            .iter()
            .filter(|it| it.from == node.node)
            .map(ToString::to_string)
            .collect(),
        clock_nanos: clocks
            .iter()
            .find(|(other, _)| *other == node.node)
            .map_or(0, |(_, apart)| micros(*apart).saturating_mul(1_000)),
        load: None,
    };
    let shard = |shard: &vicinal_engine::ShardStatus| ShardSigns {
        shard: shard.shard,
        has_majority: shard.has_majority,
        voters: shard.replicas.iter().filter(|it| it.votes).map(|it| it.node).collect(),
    };
    ClusterSigns {
        nodes: status.nodes.iter().map(member).collect(),
        shards: status.shards.iter().map(shard).collect(),
    }
}
