//! The tier of a collection, and the figures of the store and its caches.

use std::time::Duration;
use vicinal_api::v1;
use vicinal_engine::{
    CodecFigures, DamagedObject, FarWork, LevelFigures, NodeWarmed, StoreVerification, TierFigures,
    Warmed,
};
use vicinal_types::{Error, Result, Tiering};

/// Parses a declared tier.
pub(super) fn tiering_in(
    number: i32,
    far_above_bytes: Option<u64>,
    default: Tiering,
) -> Result<Tiering> {
    let tier = v1::Tier::read(number)?.unwrap_or(default.tier);
    Ok(Tiering { tier, far_above_bytes: far_above_bytes.unwrap_or(default.far_above_bytes) })
}

pub(super) fn far_work_out(work: FarWork) -> v1::FarWork {
    let FarWork { trips, requests, l1, l2, store } = work;
    let [l1, l2, store] = [l1, l2, store].map(|level| Some(level_out(level)));
    v1::FarWork { trips, requests, l1, l2, store }
}

/// Converts the work of a cache or the store.
pub(crate) fn level_out(level: LevelFigures) -> v1::LevelWork {
    let LevelFigures { hits, misses, bytes, time } = level;
    v1::LevelWork { hits, misses, bytes, time_us: micros(time) }
}

/// Converts the state of a node's tiers.
pub(crate) fn tier_stats_out(figures: TierFigures) -> v1::TierStats {
    let codec = |CodecFigures { in_bytes, out_bytes, time }| {
        Some(v1::CodecWork { in_bytes, out_bytes, time_us: micros(time) })
    };
    v1::TierStats {
        reads: Some(far_work_out(figures.reads)),
        l1_bytes: figures.l1_bytes,
        l1_capacity_bytes: figures.l1_capacity_bytes,
        l2_bytes: figures.l2.disk_bytes,
        l2_capacity_bytes: figures.l2.capacity_bytes,
        l2_dropped_writes: figures.l2.dropped_writes,
        damaged_pieces: figures.damaged_pieces,
        uploaded_bytes: figures.uploaded_bytes,
        removed_objects: figures.removed_objects,
        warmed_bytes: figures.warmed_bytes,
        warmed_read_bytes: figures.warmed_read_bytes,
        lz4: codec(figures.lz4),
        zstd: codec(figures.zstd),
        failure: figures.failure.unwrap_or_default(),
    }
}

/// Converts the outcomes of warming a collection.
pub(crate) fn warmed_out(nodes: Vec<NodeWarmed>) -> v1::WarmCollectionResponse {
    let node = |NodeWarmed { node, warmed }| {
        let failure = warmed.as_ref().err().map(Error::to_string).unwrap_or_default();
        let Warmed { far_bytes, cached_bytes, loaded_bytes } = warmed.unwrap_or_default();
        v1::WarmedNode { node_id: node.0, far_bytes, cached_bytes, loaded_bytes, failure }
    };
    v1::WarmCollectionResponse { nodes: nodes.into_iter().map(node).collect() }
}

/// Converts the outcome of reading packs.
pub(crate) fn verification_out(verification: StoreVerification) -> v1::VerifyStoreResponse {
    let StoreVerification { packs, bytes, damaged } = verification;
    let text = |name: vicinal_engine::IdRef<'_>| match name {
        vicinal_engine::IdRef::Int(number) => number.to_string(),
        vicinal_engine::IdRef::Str(text) => text.to_owned(),
    };
    let pack = |DamagedObject { object, database, collection, problem, lost_rows, lost }| {
        v1::DamagedPack {
            object,
            database,
            collection,
            reason: problem,
            lost_rows,
            lost_ids: lost.iter().map(|(id, _)| text(id.into())).collect(),
            lost_keys: lost
                .iter()
                .filter_map(|(_, key)| Some(text(key.as_ref()?.into())))
                .collect(),
        }
    };
    v1::VerifyStoreResponse { packs, bytes, damaged: damaged.into_iter().map(pack).collect() }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
