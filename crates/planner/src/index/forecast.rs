//! Forecasts for an index before it is built.

use super::facts::SegmentFacts;
use super::prior::effort_for;
use super::size::{build_nanos, memory_bytes};
use crate::machine::share_beyond_caches;
use crate::search::cost::Cost;
use crate::{Indexed, Segment, plan_search};
use serde::{Deserialize, Serialize};
use vicinal_types::{Density, Effort, IndexParams};

/// If nothing is known about the filters in use, one in this many rows is assumed to pass.
const FILTERED_ONE_IN: u64 = 10;

/// About how many times as long a compact graph takes as one with inlined codes.
const COMPACT_TIMES: f64 = 1.2;

/// The forecast for an index.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct IndexForecast {
    /// The index; its seed is 0.
    pub params: IndexParams,
    /// The effort needed for the target recall, capped at the index's maximum. 0 for exact indexes.
    pub effort: u32,
    /// The recall at this effort.
    pub recall: f32,
    /// The latency of a search with no others running.
    pub latency_nanos: u64,
    /// Searches a second by all cores together.
    pub searches_per_s: u64,
    /// The working set of searches in bytes: the index, plus the rows if searches read them widely.
    pub memory_bytes: u64,
    /// The build time on all cores.
    pub build_millis: u64,
}

impl SegmentFacts<'_> {
    /// The forecast for an index at a target recall.
    pub(crate) fn forecast(&self, params: IndexParams, recall: f32) -> IndexForecast {
        let k = self.queries.k();
        let (effort, recall) = effort_for(&params, recall, k, self);
        let row = self.machine.row_cost(self.vector);
        let indexed = Indexed::new(params, self.rows);
        let plain = Cost::of_index(effort, &indexed, self.rows, row);
        let passing = Density::strewn(self.rows.div_ceil(FILTERED_ONE_IN), self.rows);
        let (index, is_coded) = (Some(indexed), false);
        let filtered = Segment { rows: self.rows, passing, index, row, is_coded };
        let filtered = plan_search(Effort::Candidates(effort.max(1)), k, &filtered).best().cost;
        let share = self.queries.filtered_share();
        let mean =
            |plain: u64, filtered: u64| plain as f64 + (filtered as f64 - plain as f64) * share;
        let latency = mean(plain.latency_nanos, filtered.latency_nanos);
        let busy = memory_bytes(self.rows, self.vector, &params);
        let read = mean(plain.memory_bytes, filtered.memory_bytes);
        let cores = self.cores.max(1) as f64;
        let waited =
            share_beyond_caches(busy as f64) * read * self.machine.shared_byte_nanos(cores);
        let nanos = (mean(plain.nanos, filtered.nanos) / cores).max(waited);
        let times = if params.is_compact() { COMPACT_TIMES } else { 1.0 };
        let (latency, nanos) = (latency * times, nanos * times);
        IndexForecast {
            params,
            effort: u32::try_from(effort).unwrap_or(u32::MAX),
            recall,
            latency_nanos: whole(latency),
            searches_per_s: whole(1e9 / nanos.max(1.0)),
            memory_bytes: busy,
            build_millis: whole(
                build_nanos(self.rows, self.vector, &params, row.speed) / cores / 1e6,
            ),
        }
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "forecasts are positive, and what is too large becomes the largest"
)]
pub(crate) fn whole(number: f64) -> u64 {
    number.round() as u64
}
