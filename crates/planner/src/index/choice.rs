//! Chooses a segment's index: the declared one, or else the one with the best forecast.

use super::declaration::{
    GRAPH_ROWS_MIN, LISTS_ROWS_MIN, are_equal, compact, declared, has_compact, needs_compact,
    prefers_compact,
};
use crate::{EffortUnit, IndexForecast, SegmentFacts, estimate_build_bytes};
use serde::{Deserialize, Serialize};
use vicinal_types::{
    ElementType, HnswCodes, HnswParams, IndexCodes, IndexEngine, IndexKind, IndexLayout,
    IndexObjective, IndexParams, IndexSpec, VectorType,
};

/// The index to build, and why.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct IndexChoice {
    /// The index; its seed is 0.
    pub params: IndexParams,
    /// One sentence for `describe` and the log.
    pub reason: String,
    /// The forecast of the chosen index, followed by those of the alternatives, best first.
    pub forecasts: Vec<IndexForecast>,
}

/// An index chosen to save memory may be at most this many times as slow as the fastest.
const SLOWER_MAX: f64 = 4.0;

/// The same for a graph with 8-bit codes. Where memory is slow, nothing but the largest index would
/// be left for short vectors.
const SQ8_SLOWER_MAX: f64 = 10.0;

/// The factor by which another index must beat the existing one. A smaller gain is not worth a
/// build and is within the forecasts' error.
const BETTER_MIN: f64 = 1.25;

/// The factor by which another index must beat a graph of records if there is no index
/// yet. That graph was fastest, or nearly, on all sets examined. It also speeds up filtered
/// searches and merges, which forecasts do not model.
const BETTER_THAN_USUAL: f64 = 1.5;

/// Lists must be this many times as fast as a graph to be chosen. No profile covers queries that
/// are unlike the rows. Those need several times as many lists, while a graph's walk adapts by
/// itself: see `other-domain` in docs/internals/vectors.md.
const LISTS_FASTER_MIN: f64 = 2.0;

/// The time of a search that an index must save for each multiple of the rows' size that it takes
/// beyond [`SIZE_FREE`]. That happens only for tiny vectors, where links outweigh the rows.
const SIZE_NANOS: f64 = 600.0;
const SIZE_FREE: f64 = 8.0;

/// Bytes a row that are free too, since every graph needs them for its links.
const LINKS_FREE: u64 = 144;

/// Chooses the index of a vector column without any statistics beyond its row count.
pub fn choose_index(rows: u64, vector: VectorType, spec: &IndexSpec) -> IndexChoice {
    weigh_indexes(&SegmentFacts::new(rows, vector), spec)
}

/// Chooses the index of a segment's vector column. A declared index is used as is. AUTO picks the
/// one with the best forecast for the objective, among those that reach the recall and fit in
/// memory.
pub fn weigh_indexes(segment: &SegmentFacts<'_>, spec: &IndexSpec) -> IndexChoice {
    let (rows, kind, below) = (segment.rows, spec.kind, spec.flat_below_rows);
    let target = target(segment, spec);
    let kept = |params| segment.built.filter(|built| are_equal(*built, params)).unwrap_or(params);
    let only = |params, reason| {
        let forecasts = vec![segment.forecast(params, target)];
        IndexChoice { params, reason, forecasts }
    };
    if kind != IndexKind::Auto {
        let (params, reason) = declared(rows, segment.vector, spec);
        return only(kept(params), reason);
    }
    if rows < below.max(GRAPH_ROWS_MIN) {
        let element = segment.vector.element();
        let reason = format!(
            "{rows} {element} vectors are below flat_below_rows = {below}: a scan is exact and fast enough"
        );
        return only(IndexParams::Flat, reason);
    }
    let weighed = candidates(segment, spec).into_iter().map(kept);
    let forecasts = weighed.map(|params| segment.forecast(params, target)).collect();
    best(segment, spec.objective, target, forecasts)
}

/// Recalls are measured up to this one.
const RECALL_MEASURED_MAX: f32 = 0.999;

/// The best recall of a curve, if that is less than a declaration asks for.
pub fn shortfall(points: &[(u32, f32)], spec: &IndexSpec) -> Option<f32> {
    let best = points.iter().map(|point| point.1).reduce(f32::max)?;
    (best < spec.min_recall.get().min(RECALL_MEASURED_MAX)).then_some(best)
}

/// Chooses a replacement for a segment's graph whose recall is too low. AUTO takes the best index
/// that is not a graph, or inlined codes in place of compact ones. A declared graph gets other
/// codes. No index is tried twice. A truncated graph stays, since any other index would lack the
/// same dimensions.
pub fn choose_instead(
    segment: &SegmentFacts<'_>,
    spec: &IndexSpec,
    reached: f32,
) -> Option<IndexChoice> {
    if spec.dimensions > 0 {
        return None;
    }
    let is_graph = |params: &IndexParams| EffortUnit::of(params) == EffortUnit::Candidates;
    let (failed, target) = (segment.built.filter(is_graph)?, target(segment, spec));
    let others = if spec.kind == IndexKind::Auto {
        let (engine, layout, codes) = (IndexEngine::Native, IndexLayout::Memory, IndexCodes::Auto);
        let mut others = candidates(segment, &IndexSpec { engine, layout, codes, ..*spec });
        others.retain(|params| !is_graph(params));
        // Inlined codes are of the ways between neighbours, so no cluster is too dense for them.
        let inlined = IndexSpec { codes: IndexCodes::Inlined, ..*spec };
        others.extend(
            failed.is_compact().then(|| declared(segment.rows, segment.vector, &inlined).0),
        );
        others
    } else {
        let named = declared(segment.rows, segment.vector, spec).0;
        vec![
            other_codes(segment, spec, named)
                .filter(|other| are_equal(failed, named) && *other != named)?,
        ]
    };
    let forecasts = others.into_iter().map(|params| segment.forecast(params, target)).collect();
    let wanted = spec.min_recall.get();
    let reason = format!(
        "in place of {failed}, which reached recall {reached:.3} where min_recall is {wanted}"
    );
    Some(IndexChoice { reason, ..best(segment, spec.objective, target, forecasts) })
}

/// Drops the graph's codes, since they are the usual cause of low recall. A graph without codes
/// gets inlined codes, which come with different links.
fn other_codes(
    segment: &SegmentFacts<'_>,
    spec: &IndexSpec,
    named: IndexParams,
) -> Option<IndexParams> {
    let has_none = matches!(named, IndexParams::Hnsw(HnswParams { codes: HnswCodes::None, .. }));
    let codes = if has_none { IndexCodes::Inlined } else { IndexCodes::None };
    let other = || declared(segment.rows, segment.vector, &IndexSpec { codes, ..*spec }).0;
    (spec.kind == IndexKind::Hnsw).then(other)
}

/// The target recall: the declared one, or the one that searches ask for if that is higher.
fn target(segment: &SegmentFacts<'_>, spec: &IndexSpec) -> f32 {
    let declared = spec.min_recall.get();
    segment.queries.recall().map_or(declared, |asked| asked.max(declared))
}

/// All indexes that AUTO may choose, with the declared parameters.
fn candidates(segment: &SegmentFacts<'_>, spec: &IndexSpec) -> Vec<IndexParams> {
    let (rows, vector) = (segment.rows, segment.vector);
    let of = |kind, codes| declared(rows, vector, &IndexSpec { kind, codes, ..*spec }).0;
    let is_ours = spec.engine == IndexEngine::Native && spec.layout == IndexLayout::Memory;
    if !is_ours {
        return vec![of(IndexKind::Hnsw, spec.codes)];
    }
    match spec.codes {
        codes @ (IndexCodes::Inlined | IndexCodes::Sq4) => vec![of(IndexKind::Hnsw, codes)],
        codes @ (IndexCodes::None | IndexCodes::Sq8 | IndexCodes::Rabitq) => {
            vec![of(IndexKind::Flat, codes), of(IndexKind::Hnsw, codes)]
        }
        IndexCodes::Auto if vector.element() == ElementType::Binary => {
            [IndexKind::Flat, IndexKind::Hnsw].map(|kind| of(kind, IndexCodes::None)).into()
        }
        IndexCodes::Auto => {
            use IndexCodes::{Auto, Inlined, None, Rabitq, Sq4, Sq8};
            let flat = [None, Sq8].map(|codes| of(IndexKind::Flat, codes));
            let are_far = needs_compact(segment);
            let inlined = (!are_far && !prefers_compact(vector, spec)).then_some(Inlined);
            let graphs = inlined.into_iter().chain([None, Sq8, Sq4, Rabitq]);
            let graphs = graphs.map(|codes| of(IndexKind::Hnsw, codes));
            let lists = [
                IndexKind::IvfFlat,
                IndexKind::IvfSq8,
                IndexKind::IvfPq,
                IndexKind::IvfRabitq,
                IndexKind::Scann,
            ];
            let lists = lists.into_iter().filter(|_| rows >= LISTS_ROWS_MIN);
            let lists = lists.map(|kind| of(kind, Auto));
            let compact = (are_far || has_compact(vector, spec)).then(|| compact(spec));
            flat.into_iter().chain(graphs).chain(compact).chain(lists).collect()
        }
    }
}

/// The criteria for comparing forecasts.
struct Scale<'a> {
    segment: &'a SegmentFacts<'a>,
    objective: IndexObjective,
    target: f32,
    /// The lowest price among the indexes that reach the recall and fit in memory.
    cheapest: f64,
}

/// Objections to an index, from mild to severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Against {
    Nothing,
    /// Too slow compared with the others, under the memory objective.
    TooSlow,
    TooLarge,
    MissesRecall,
}

fn best(
    segment: &SegmentFacts<'_>,
    objective: IndexObjective,
    target: f32,
    mut forecasts: Vec<IndexForecast>,
) -> IndexChoice {
    let scale = sort(segment, objective, target, &mut forecasts);
    let reason = scale.reason(&forecasts[0]) + &scale.sacrifice(&forecasts).unwrap_or_default();
    IndexChoice { params: forecasts[0].params, reason, forecasts }
}

/// Puts the best first.
fn sort<'a>(
    segment: &'a SegmentFacts<'a>,
    objective: IndexObjective,
    target: f32,
    forecasts: &mut [IndexForecast],
) -> Scale<'a> {
    let mut scale = Scale { segment, objective, target, cheapest: f64::INFINITY };
    let usable = forecasts.iter().filter(|of| scale.weigh(of).0 == Against::Nothing);
    scale.cheapest = usable.map(|of| scale.price(of)).fold(f64::INFINITY, f64::min);
    forecasts.sort_by(|a, b| {
        let ((a_against, a), (b_against, b)) = (scale.weigh(a), scale.weigh(b));
        a_against.cmp(&b_against).then(a.total_cmp(&b))
    });
    scale
}

impl Scale<'_> {
    /// The objection to an index, and its score among indexes with the same objection. Lower is
    /// better.
    fn weigh(&self, of: &IndexForecast) -> (Against, f64) {
        let (price, bytes) = (self.price(of), of.memory_bytes as f64);
        if of.recall < self.target {
            return (Against::MissesRecall, -f64::from(of.recall));
        }
        let SegmentFacts { rows, vector, memory, build_memory, .. } = *self.segment;
        let build_bytes = || estimate_build_bytes(rows, vector, &of.params);
        if memory.is_some_and(|most| of.memory_bytes > most)
            || build_memory.is_some_and(|most| build_bytes() > most)
        {
            return (Against::TooLarge, bytes);
        }
        let is_there = self.segment.built == Some(of.params);
        let worth = if is_there { BETTER_MIN } else { 1.0 };
        let is_usual = self.segment.built.is_none() && of.params.has_records();
        let is_sq8 =
            matches!(of.params.inner(), IndexParams::Hnsw(of) if of.codes == HnswCodes::Sq8);
        let slower_max = if is_sq8 { SQ8_SLOWER_MAX } else { SLOWER_MAX };
        match self.objective {
            IndexObjective::Memory if price > self.cheapest * slower_max => {
                (Against::TooSlow, price)
            }
            // Smaller indexes compare many rows again, so they are fast only with the rows in memory.
            IndexObjective::Memory if of.params.is_compact() => (Against::Nothing, 0.0),
            IndexObjective::Memory => (Against::Nothing, bytes / worth),
            IndexObjective::Latency | IndexObjective::Throughput => {
                // The fitted sets are less informative about unusual vectors.
                let lead =
                    if self.segment.hardness.is_some() { BETTER_MIN } else { BETTER_THAN_USUAL };
                let built = self.build_price(of) + self.size_price(of);
                (
                    Against::Nothing,
                    if is_usual { price / lead + built } else { (price + built) / worth },
                )
            }
        }
    }

    /// The cost of a search in nanoseconds: latency or machine time, depending on the objective.
    fn price(&self, of: &IndexForecast) -> f64 {
        let caution =
            if matches!(of.params.inner(), IndexParams::Ivf(_)) { LISTS_FASTER_MIN } else { 1.0 };
        match self.objective {
            IndexObjective::Latency | IndexObjective::Memory => of.latency_nanos as f64 * caution,
            IndexObjective::Throughput => 1e9 / of.searches_per_s.max(1) as f64 * caution,
        }
    }

    /// The build cost amortised per search. It matters for the throughput objective when rows are
    /// replaced often.
    fn build_price(&self, of: &IndexForecast) -> f64 {
        let built = of.build_millis as f64 * 1e6 / self.segment.rows.max(1) as f64;
        let reads = self.segment.queries.reads_per_replacement();
        let reads = reads.filter(|_| self.objective == IndexObjective::Throughput);
        reads.map_or(0.0, |reads| built / reads.max(0.01))
    }

    fn size_price(&self, of: &IndexForecast) -> f64 {
        let SegmentFacts { rows, vector, cores, .. } = *self.segment;
        let sharing = if self.objective == IndexObjective::Throughput { cores.max(1) } else { 1 };
        let rows_bytes = rows.max(1) as f64 * vector.row_bytes() as f64;
        let bytes = of.memory_bytes.saturating_sub(rows.saturating_mul(LINKS_FREE));
        SIZE_NANOS * (bytes as f64 / rows_bytes - SIZE_FREE).max(0.0) / sharing as f64
    }

    /// What the lack of memory costs, if a faster index would be chosen without a limit.
    fn sacrifice(&self, forecasts: &[IndexForecast]) -> Option<String> {
        let SegmentFacts { rows, vector, .. } = *self.segment;
        let free = SegmentFacts { memory: None, build_memory: None, ..*self.segment };
        let (chosen, mut others) = (forecasts[0], forecasts.to_vec());
        sort(&free, self.objective, self.target, &mut others);
        let IndexForecast { params, latency_nanos, memory_bytes, .. } = others[0];
        let times = chosen.latency_nanos as f64 / latency_nanos as f64;
        let [own, other, build] =
            [chosen.memory_bytes, memory_bytes, estimate_build_bytes(rows, vector, &params)]
                .map(|bytes| bytes.div_ceil(1 << 20));
        (times > 1.0).then(|| format!(
            "; memory is short, so it takes {own} MiB, and {times:.1} times as long as {params}, which needs {other} MiB and {build} MiB for its build"
        ))
    }

    fn reason(&self, chosen: &IndexForecast) -> String {
        let (rows, recall) = (self.segment.rows, self.target);
        let micros = chosen.latency_nanos as f64 / 1e3;
        let what = match (self.weigh(chosen).0, self.objective) {
            (Against::MissesRecall, _) => "nothing reaches the recall: the one that comes nearest",
            (Against::TooLarge, _) => {
                "nothing fits into the memory that is left for it: the smallest"
            }
            (_, IndexObjective::Latency) => "the shortest searches",
            (_, IndexObjective::Throughput) => "the most searches a second",
            (_, IndexObjective::Memory) => "the least memory without being slow",
        };
        let sample = if self.segment.hardness.is_some() { " from a measured sample" } else { "" };
        format!("{what}, by forecast{sample} {micros:.0} µs at recall {recall} of {rows} rows")
    }
}

#[cfg(test)]
mod tests;
