//! Monitoring the node.

use super::{Service, for_each};
use crate::convert;
use crate::local::StatsOf;
use std::sync::Arc;
use vicinal_access::{Object, Right};
use vicinal_api::v1;
use vicinal_gate::Call;
use vicinal_observe::process;
use vicinal_types::{ErrorKind, Result};

impl Service {
    fn own_stats(&self, call: &Call) -> Result<v1::StatsResponse> {
        let mut stats = self.local.engine.stats();
        stats
            .collections
            .retain(|stats| call.may(Object::Collection(&stats.database, &stats.collection)));
        let memory = process::resident_memory()?;
        let component =
            |(name, bytes): (&str, u64)| v1::MemoryComponent { name: name.to_owned(), bytes };
        let components = stats.memory.into_iter().map(component).collect();
        let (collections, log) = convert::stats_out(stats.collections, stats.log);
        let version = vicinal_types::release().to_owned();
        // The figures of the whole node need the same right as /metrics.
        if !call.principal().has(Right::Read, Object::Everything) {
            return Ok(v1::StatsResponse { version, collections, ..Default::default() });
        }
        Ok(v1::StatsResponse {
            version,
            uptime_s: self.local.clock.now().saturating_duration_since(self.started).as_secs(),
            isa: process::isa().to_owned(),
            collections,
            memory: Some(v1::MemoryStats {
                components,
                process_anonymous_bytes: memory.anonymous_bytes,
                process_mapped_bytes: memory.mapped_bytes,
                limit_bytes: stats.memory_limit,
                used_bytes: stats.memory_used,
            }),
            log: Some(log),
            numa_nodes: stats.nodes.into_iter().map(convert::node_out).collect(),
            gpus: stats.devices.into_iter().map(convert::gpu_out).collect(),
            cpu_us: u64::try_from(process::cpu_time().as_micros()).unwrap_or(u64::MAX),
            connections: self.connections.open() as u64,
            tiers: self.local.engine.tier_figures().map(convert::tier_stats_out),
            result_cache: self.local.result_cache_figures().map(convert::level_out),
            filter_cache: Some(convert::level_out(stats.filter_cache)),
        })
    }

    pub(crate) async fn stats(
        self: &Arc<Self>,
        call: &Call,
        _: v1::StatsRequest,
    ) -> Result<v1::StatsResponse> {
        if let Some(header) = call.forwarded() {
            let asked =
                StatsOf { database: header.database.clone(), collection: header.name.clone() };
            let share = self.read(call, asked).await?;
            return Ok(v1::StatsResponse { collections: vec![share], ..Default::default() });
        }
        let mut stats = self.own_stats(call)?;
        if self.router.is_alone() {
            return Ok(stats);
        }
        let of_all_shards = |own: v1::CollectionStats| {
            let (service, call) = (Arc::clone(self), call.clone());
            let asked = StatsOf { database: own.database, collection: own.collection };
            async move {
                match service.router.read_listed(&call, asked).await {
                    Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
                    whole => whole.map(Some),
                }
            }
        };
        let collections = for_each(std::mem::take(&mut stats.collections), of_all_shards).await?;
        Ok(v1::StatsResponse { collections: collections.into_iter().flatten().collect(), ..stats })
    }
}
