//! What a collection will take on one node, before any row is loaded.
//!
//! It assumes one load into one shard, integer ids, no scalar columns and default settings.
//! `benches/writes/scale.sh` holds these forecasts against a server.

use crate::index::forecast::whole;
use crate::{
    BUILD_PART, FAR_TARGET, INDEX_MEMORY_PERCENT, IndexForecast, SegmentFacts, SegmentTarget,
    estimate_build_bytes, estimate_file_bytes, near_target, weigh_indexes,
};
use serde::Serialize;
use vicinal_types::{IndexParams, IndexSpec, IvfCodes, IvfParams, Metric};

/// A row's id, and its hash and number in the index of ids.
const ID_BYTES: u64 = 20;

/// The program, its threads and the log's cache.
const SERVER_BYTES: u64 = 60 << 20;

/// The file of the log that is being written.
const LOG_BYTES: u64 = 64 << 20;

/// The file that is given up when the disk is full.
const SPARE_BYTES: u64 = 32 << 20;

/// What reads from the store and writes to L2 keep in memory.
const FAR_BUFFER_BYTES: u64 = 96 << 20;

/// The rows of a load that are not sealed yet: two segments, by their rows or their bytes.
const UNSEALED_ROWS: u64 = 2 << 18;
const UNSEALED_BYTES: u64 = 1 << 30;

/// The CPU time of a request beside its search.
const REQUEST_NANOS: f64 = 75_000.0;

/// The rows that a search reads for its exact scores.
const READ_ROWS: f64 = 14.0;

/// The time of each further segment as a part of the first, whose results end its walk early.
const FURTHER_SEGMENT: f64 = 0.7;

/// The rate of a far segment in L1, as a part of that of the same lists in a near one.
const FAR_RATE: f64 = 0.6;

/// The forecast for a collection.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Sizing {
    /// The index of its segments.
    pub index: String,
    /// How many segments it ends with.
    pub segments: u64,
    /// What searches need in memory to be fast.
    pub index_bytes: u64,
    /// Resident memory at rest, with the rows as far as they fit. Far collections: without L1.
    pub memory_bytes: u64,
    /// The most resident memory during the load.
    pub peak_bytes: u64,
    /// The data directory at rest. Far collections: without L2.
    pub disk_bytes: u64,
    /// The packs in the store.
    pub store_bytes: u64,
    /// Seconds of building on all cores.
    pub build_s: u64,
    /// Searches a second on all cores. Far collections: from L1.
    pub searches_per_s: u64,
}

impl Sizing {
    /// A near collection on a node with this much memory. `all` has the rows of all its segments.
    pub fn near(all: &SegmentFacts<'_>, spec: &IndexSpec, memory: u64) -> Self {
        let (segments, facts) = split(all, near_target(memory, [(all.vector, *spec)]));
        let SegmentFacts { rows, vector, machine, .. } = facts;
        let share = memory / 100 * INDEX_MEMORY_PERCENT / segments;
        let facts =
            SegmentFacts { memory: Some(share), build_memory: Some(memory / BUILD_PART), ..facts };
        let chosen = weigh_indexes(&facts, spec).forecasts[0];
        let file_bytes = estimate_file_bytes(rows, vector, &chosen.params);
        let rows_bytes = all.rows * ID_BYTES + vector_bytes(all);
        let files_bytes = rows_bytes + segments * file_bytes;
        let build_bytes = estimate_build_bytes(rows, vector, &chosen.params);
        let peak = (files_bytes - file_bytes + build_bytes.max(file_bytes))
            .max(rows_bytes + unsealed_bytes(all));
        let on_disk =
            (SERVER_BYTES + files_bytes).saturating_sub(memory) as f64 / rows_bytes as f64;
        let pages = on_disk.min(1.0) * READ_ROWS * (1.0 + vector.row_bytes() as f64 / 4_096.0);
        let waited = pages * machine.row_cost(vector).disk.together_page_nanos;
        Self {
            memory_bytes: memory.min(SERVER_BYTES + files_bytes),
            peak_bytes: memory.min(SERVER_BYTES + peak),
            disk_bytes: files_bytes + SPARE_BYTES + LOG_BYTES.min(rows_bytes),
            ..Self::of(&chosen, segments, chosen.latency_nanos as f64 + waited, all.cores)
        }
    }

    /// A far collection. Its index is the same for every objective.
    pub fn far(all: &SegmentFacts<'_>, spec: &IndexSpec, memory: u64) -> Self {
        let (segments, facts) = split(all, FAR_TARGET);
        let lists = u32::try_from(facts.rows.isqrt()).expect("the root of 64 bits has 32");
        let params =
            IndexParams::Ivf(IvfParams { lists, codes: IvfCodes::Rabitq { bits: 1 }, seed: 0 });
        let chosen = facts.forecast(params, spec.min_recall.get());
        // Each row also has its place in the pack.
        let near_bytes =
            all.rows * (ID_BYTES + 8) + segments * u64::from(lists) * 4 * all.vector.dim() as u64;
        let loading = unsealed_bytes(all).max(chosen.memory_bytes) + vector_bytes(&facts);
        let peak = near_bytes + loading.max(FAR_BUFFER_BYTES);
        Self {
            memory_bytes: memory.min(SERVER_BYTES + FAR_BUFFER_BYTES + near_bytes),
            peak_bytes: memory.min(SERVER_BYTES + peak),
            disk_bytes: near_bytes + SPARE_BYTES + LOG_BYTES.min(vector_bytes(all)),
            store_bytes: vector_bytes(all) + segments * chosen.memory_bytes,
            ..Self::of(&chosen, segments, chosen.latency_nanos as f64 / FAR_RATE, all.cores)
        }
    }

    /// The figures that follow from the index of a segment, and the time of a search in it.
    fn of(chosen: &IndexForecast, segments: u64, nanos: f64, cores: usize) -> Self {
        let further =
            if matches!(chosen.params, IndexParams::Graph(_)) { FURTHER_SEGMENT } else { 1.0 };
        let nanos = REQUEST_NANOS + nanos * (1.0 + further * (segments - 1) as f64);
        Self {
            index: chosen.params.to_string(),
            segments,
            index_bytes: segments * chosen.memory_bytes,
            memory_bytes: 0,
            peak_bytes: 0,
            disk_bytes: 0,
            store_bytes: 0,
            build_s: (segments * chosen.build_millis).div_ceil(1_000),
            searches_per_s: whole(cores as f64 * 1e9 / nanos),
        }
    }
}

/// The number of segments, and the facts of each.
fn split<'a>(all: &SegmentFacts<'a>, target: SegmentTarget) -> (u64, SegmentFacts<'a>) {
    let rows = target.rows.min(target.bytes / all.vector.row_bytes() as u64);
    let segments = all.rows.div_ceil(rows + rows / 2).max(1);
    (segments, SegmentFacts { rows: all.rows.div_ceil(segments), ..*all })
}

fn vector_bytes(of: &SegmentFacts<'_>) -> u64 {
    let norm = if of.vector.metric() == Metric::Cosine { 4 } else { 0 };
    of.rows * (of.vector.row_bytes() as u64 + norm)
}

fn unsealed_bytes(all: &SegmentFacts<'_>) -> u64 {
    UNSEALED_BYTES.min(all.rows.min(UNSEALED_ROWS) * all.vector.row_bytes() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{ElementType, VectorType};

    fn sizes(rows: u64, dim: u32, memory: u64) -> [Sizing; 2] {
        let vector = VectorType::new(dim, ElementType::F32, Metric::L2).expect("a right type");
        [Sizing::near, Sizing::far]
            .map(|of| of(&SegmentFacts::new(rows, vector), &IndexSpec::default(), memory))
    }

    #[test]
    fn segments_grow_as_far_as_their_graphs_can_be_built() {
        let near = |rows, dim, memory| {
            let [Sizing { segments, index, .. }, _] = sizes(rows, dim, memory);
            (segments, index.contains("inlined") || index.contains("compact"))
        };
        assert_eq!(near(10_000_000, 128, 24 << 30), (1, true));
        assert_eq!(near(10_000_000, 128, 16 << 30), (2, true));
        assert_eq!(near(1_000_000, 768, 1_836_000_000), (2, true));
        assert_eq!(near(100_000_000, 128, 1 << 40), (6, true));
        assert!(!near(10_000_000, 128, 4 << 30).1);
    }

    #[test]
    fn every_size_has_a_forecast_within_its_memory() {
        for (rows, dim) in [(1, 1), (5_000, 4), (1_000_000, 768), (1_000_000_000_000, 32_768)] {
            for memory in [1, 1 << 30, u64::MAX] {
                for of in sizes(rows, dim, memory) {
                    assert!(of.memory_bytes <= of.peak_bytes && of.peak_bytes <= memory, "{of:?}");
                    assert!(of.disk_bytes + of.store_bytes > 4 * rows * u64::from(dim), "{of:?}");
                }
            }
        }
    }
}
