//! Monitoring the node.

use super::{Api, Node, for_each};
use crate::call::{Call, CancelOnDrop};
use crate::convert;
use crate::route::methods::{self, StatsOf};
use std::sync::Arc;
use tonic::Request;
use vicinal_access::{Object, Right};
use vicinal_api::v1;
use vicinal_engine::CollectionHandle;
use vicinal_observe::process;
use vicinal_types::{ErrorKind, Result};

impl Node {
    fn stats(&self, call: &Call) -> Result<v1::StatsResponse> {
        let mut stats = self.engine.stats();
        stats.collections.retain(|of| call.may(Object::Collection(&of.database, &of.collection)));
        let memory = process::memory()?;
        let component =
            |(name, bytes): (&str, u64)| v1::MemoryComponent { name: name.to_owned(), bytes };
        let components = stats.memory.into_iter().map(component).collect();
        let (collections, log) = convert::stats_out(stats.collections, stats.log);
        let version = env!("CARGO_PKG_VERSION").to_owned();
        // The figures of the whole node need the same right as /metrics.
        if !call.principal().has(Right::Read, Object::Everything) {
            return Ok(v1::StatsResponse { version, collections, ..Default::default() });
        }
        Ok(v1::StatsResponse {
            version,
            uptime_s: self.clock.now().saturating_duration_since(self.started).as_secs(),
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
        })
    }
}

impl Api {
    pub(super) async fn all_stats(
        &self,
        request: Request<v1::StatsRequest>,
    ) -> Result<v1::StatsResponse> {
        let (call, _) = Call::open(request)?;
        if let Some(errand) = call.errand() {
            let of = StatsOf { database: errand.database.clone(), collection: errand.name.clone() };
            let share = self.0.router.read(&methods::STATS, &call, of, stats_here).await?;
            return Ok(v1::StatsResponse { collections: vec![share], ..Default::default() });
        }
        let mut stats = self.0.stats(&call)?;
        if self.0.router.is_alone() {
            return Ok(stats);
        }
        let of_all_shards = |own: v1::CollectionStats| {
            let (node, call) = (Arc::clone(&self.0), call.clone());
            let of = StatsOf { database: own.database, collection: own.collection };
            async move {
                match node.router.read_listed(&methods::STATS, &call, of, stats_here).await {
                    Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
                    whole => whole.map(Some),
                }
            }
        };
        let collections = for_each(std::mem::take(&mut stats.collections), of_all_shards).await?;
        Ok(v1::StatsResponse { collections: collections.into_iter().flatten().collect(), ..stats })
    }
}

async fn stats_here(
    _: CancelOnDrop,
    collection: CollectionHandle,
    _: StatsOf,
) -> Result<v1::CollectionStats> {
    collection.stats().map(convert::collection_stats_out)
}
