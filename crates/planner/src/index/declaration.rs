//! Resolves index declarations to parameters for a given number of rows.

use super::facts::SegmentFacts;
use vicinal_types::{
    ElementType, FaissIvfPq, FaissParams, FlatCodes, ForeignGraph, GraphCodes, GraphParams,
    HnswCodes, HnswParams, IndexCodes, IndexEngine, IndexKind, IndexLayout, IndexObjective,
    IndexParams, IndexSpec, IvfCodes, IvfParams, VectorType, limits,
};

/// Rows below which a graph is never built, even when it is asked for: one page
/// of vectors is scanned faster than a graph is entered.
pub(crate) const GRAPH_ROWS_MIN: u64 = 2;

/// The usual number of lists, as a multiple of the square root of the rows. With codes that are
/// cheap per row, half as many lists are faster (measured).
const LISTS_OF_ROOT: u64 = 4;

/// Rows below which no lists are made: there would be too few to learn from.
pub(crate) const LISTS_ROWS_MIN: u64 = 256;

/// Minimum rows per list when the server picks the number of lists. Finding a smaller list costs
/// more than comparing its rows.
const ROWS_PER_LIST_MIN: u64 = 32;

/// Dimensions that share a product code where that is left to the server.
const DIMS_PER_CODE: usize = 2;

/// The parameters for a declaration at `rows` rows, with the reason. Callers resolve AUTO.
pub(crate) fn declared(rows: u64, vector: VectorType, spec: &IndexSpec) -> (IndexParams, String) {
    let (params, reason) = over_all(rows, vector.truncated(spec.dimensions), spec);
    // An exact scan of so few rows costs less than measuring anything else.
    let is_scanned = params == IndexParams::Flat && rows < LISTS_ROWS_MIN;
    (if is_scanned { params } else { params.truncated(spec.dimensions) }, reason)
}

/// [`declared`] for the vectors that the index gets.
fn over_all(rows: u64, vector: VectorType, spec: &IndexSpec) -> (IndexParams, String) {
    let kind = spec.kind;
    let declared = format!("{kind} is declared");
    match kind {
        IndexKind::Flat => (flat(rows, spec), declared),
        IndexKind::Auto | IndexKind::Hnsw if rows < GRAPH_ROWS_MIN => {
            (IndexParams::Flat, format!("HNSW is declared, but {rows} rows make no graph"))
        }
        IndexKind::Auto | IndexKind::Hnsw => (graph(vector, spec), declared),
        IndexKind::IvfFlat
        | IndexKind::IvfSq8
        | IndexKind::IvfPq
        | IndexKind::IvfRabitq
        | IndexKind::Scann
            if rows < LISTS_ROWS_MIN =>
        {
            let reason = format!("{kind} is declared, but {rows} rows are too few to make lists");
            (IndexParams::Flat, reason)
        }
        IndexKind::IvfFlat
        | IndexKind::IvfSq8
        | IndexKind::IvfPq
        | IndexKind::IvfRabitq
        | IndexKind::Scann => (lists(rows, vector, spec), declared),
    }
}

/// Whether two sets of parameters make the same index. A graph with inlined codes keeps its links
/// in blocks of 32, so its `m` counts in steps of 16.
pub fn are_equal(a: IndexParams, b: IndexParams) -> bool {
    let effective = |params: IndexParams| {
        let IndexParams::Graph(graph) = params.inner() else { return params };
        let graph = GraphParams { m: graph.m.next_multiple_of(16), ..graph };
        IndexParams::Graph(graph).truncated(params.dimensions())
    };
    effective(a) == effective(b)
}

/// A segment in memory gets a graph from this many rows on, and is scanned below that. At 128
/// dimensions, scanning this many rows takes as long as a walk.
pub const GROWING_GRAPH_ROWS_MIN: u64 = 4_096;

/// Rows in memory are linked to a sealed graph from one in so many of its rows on, and from this number.
/// Fewer would seldom be in an answer, and audits could not show how much of them a walk misses.
const EXTENDING_ONE_IN: u64 = 64;
const EXTENDING_ROWS_MIN: u64 = 512;

/// Whether so many rows in memory are linked to a sealed graph of `base_rows` rows.
pub fn extends_graph(rows: u64, base_rows: u64, spec: &IndexSpec) -> bool {
    let least = (base_rows / EXTENDING_ONE_IN).clamp(EXTENDING_ROWS_MIN, GROWING_GRAPH_ROWS_MIN);
    rows >= least && spec.kind != IndexKind::Flat
}

/// Maximum candidates kept while inserting into a growing graph. The graph is only searched for
/// minutes, and every insertion takes time from searches.
const GROWING_EF_CONSTRUCTION_MAX: u32 = 64;

/// Chooses the graph for a segment in memory. `None` if a scan is faster or exact search was
/// declared.
pub fn choose_growing(rows: u64, spec: &IndexSpec) -> Option<HnswParams> {
    let is_large = rows >= GROWING_GRAPH_ROWS_MIN.max(spec.flat_below_rows);
    (is_large && spec.kind != IndexKind::Flat).then(|| HnswParams {
        m: spec.m,
        ef_construction: spec.ef_construction.min(GROWING_EF_CONSTRUCTION_MAX),
        seed: 0,
        codes: HnswCodes::None,
    })
}

/// Minimum rows for giving interim lists to a segment that waits for its index. The codes of fewer
/// rows are scanned in a tenth of a millisecond.
pub const INTERIM_ROWS_MIN: u64 = 32_768;

/// Dimensions from which 1-bit codes rule out most rows.
const RABITQ_DIM_MIN: usize = 64;

/// Chooses the interim lists used until a segment has its index, which takes ten times as long to
/// build. `None` if codes alone are as good, or a scan is declared.
pub fn choose_interim(rows: u64, vector: VectorType, spec: &IndexSpec) -> Option<IvfParams> {
    let is_large = rows >= INTERIM_ROWS_MIN.max(spec.flat_below_rows);
    let has_lists = vector.element() != ElementType::Binary && spec.kind != IndexKind::Flat;
    let is_long = vector.dim() >= RABITQ_DIM_MIN;
    let codes = if is_long { IvfCodes::Rabitq { bits: 1 } } else { IvfCodes::Sq8 };
    // Fewer lists than a permanent index has, which halves the build time.
    let lists = u32::try_from(rows.isqrt()).unwrap_or(u32::MAX).min(limits::LISTS_MAX);
    (is_large && has_lists).then_some(IvfParams { lists, codes, seed: 0 })
}

fn flat(rows: u64, spec: &IndexSpec) -> IndexParams {
    match spec.engine {
        _ if rows < GRAPH_ROWS_MIN => IndexParams::Flat,
        IndexEngine::Faiss => IndexParams::Faiss(FaissParams::Flat),
        IndexEngine::HnswRs | IndexEngine::Native => match spec.codes {
            IndexCodes::Sq8 => IndexParams::FlatCodes(FlatCodes::Sq8),
            IndexCodes::Rabitq => IndexParams::FlatCodes(FlatCodes::Rabitq),
            IndexCodes::Auto | IndexCodes::None | IndexCodes::Sq4 | IndexCodes::Inlined => {
                IndexParams::Flat
            }
        },
    }
}

fn graph(vector: VectorType, spec: &IndexSpec) -> IndexParams {
    let (m, ef_construction, seed) = (spec.m, spec.ef_construction, 0);
    let foreign = ForeignGraph { m, ef_construction };
    let hnsw = |codes| HnswParams { m, ef_construction, seed, codes };
    match (spec.engine, spec.layout) {
        (IndexEngine::HnswRs, _) => IndexParams::HnswRs(foreign),
        (IndexEngine::Faiss, _) => IndexParams::Faiss(FaissParams::Hnsw(foreign)),
        (IndexEngine::Native, IndexLayout::Paged) => {
            IndexParams::Paged(hnsw(steering(vector, spec)))
        }
        (IndexEngine::Native, IndexLayout::Memory) if prefers_compact(vector, spec) => {
            compact(spec)
        }
        (IndexEngine::Native, IndexLayout::Memory) => match codes(vector, spec) {
            Some(codes) => IndexParams::Hnsw(hnsw(codes)),
            None => IndexParams::Graph(GraphParams::inlined(m, ef_construction, seed)),
        },
    }
}

/// Below this many dimensions, a compact graph is hardly smaller than one with 8-bit codes.
const COMPACT_DIM_MIN: usize = 256;

/// Whether a declaration leaves the codes open, for vectors that suit a compact graph.
pub(crate) fn has_compact(vector: VectorType, spec: &IndexSpec) -> bool {
    let is_long = match spec.dimensions {
        0 => vector.dim() >= COMPACT_DIM_MIN,
        dimensions => dimensions as usize >= CLUSTERED_DIM_MIN,
    };
    spec.codes == IndexCodes::Auto && is_float(vector) && is_long
}

/// Below this many dimensions, a graph without codes serves far clusters.
const CLUSTERED_DIM_MIN: usize = 32;

/// Whether AUTO takes a compact graph even for short vectors. In far clusters, a walk over inlined
/// codes takes ten times as long.
pub(crate) fn needs_compact(segment: &SegmentFacts<'_>) -> bool {
    let are_far = segment.profile.is_some_and(|profile| profile.has_far_clusters);
    are_far && is_float(segment.vector) && segment.vector.dim() >= CLUSTERED_DIM_MIN
}

fn is_float(vector: VectorType) -> bool {
    matches!(vector.element(), ElementType::F32 | ElementType::F16 | ElementType::Bf16)
}

/// From this many dimensions on, it is about as fast as one with inlined codes, and a fifth of its size.
const COMPACT_USUAL_DIM_MIN: usize = 384;

/// Whether a compact graph takes the place of one with inlined codes. It always does in a
/// truncated index, which inlined codes could make larger than one over all dimensions.
pub(crate) fn prefers_compact(vector: VectorType, spec: &IndexSpec) -> bool {
    let is_long = vector.dim() >= COMPACT_USUAL_DIM_MIN || spec.dimensions > 0;
    has_compact(vector, spec) && (is_long || spec.objective == IndexObjective::Memory)
}

pub(crate) fn compact(spec: &IndexSpec) -> IndexParams {
    let inlined = GraphParams::inlined(spec.m, spec.ef_construction, 0);
    IndexParams::Graph(GraphParams { codes: GraphCodes::Compact, ..inlined })
        .truncated(spec.dimensions)
}

/// The codes of a graph, or `None` if they are inlined in its records. Binary vectors have no
/// codes.
fn codes(vector: VectorType, spec: &IndexSpec) -> Option<HnswCodes> {
    let wants_memory = spec.objective == IndexObjective::Memory;
    match spec.codes {
        _ if vector.element() == ElementType::Binary => Some(HnswCodes::None),
        IndexCodes::Auto if wants_memory => Some(HnswCodes::Sq8),
        IndexCodes::Auto | IndexCodes::Inlined => None,
        IndexCodes::None => Some(HnswCodes::None),
        IndexCodes::Sq8 => Some(HnswCodes::Sq8),
        IndexCodes::Sq4 => Some(HnswCodes::Sq4),
        IndexCodes::Rabitq => Some(HnswCodes::Rabitq1),
    }
}

/// The codes that steer a walk through pages. The default is 8-bit codes, or the rows themselves if
/// they are that small.
fn steering(vector: VectorType, spec: &IndexSpec) -> HnswCodes {
    let is_float =
        matches!(vector.element(), ElementType::F32 | ElementType::F16 | ElementType::Bf16);
    match spec.codes {
        IndexCodes::Auto | IndexCodes::None | IndexCodes::Inlined if is_float => HnswCodes::Sq8,
        IndexCodes::Auto | IndexCodes::None | IndexCodes::Inlined => HnswCodes::None,
        IndexCodes::Sq8 => HnswCodes::Sq8,
        IndexCodes::Sq4 => HnswCodes::Sq4,
        IndexCodes::Rabitq => HnswCodes::Rabitq1,
    }
}

fn lists(rows: u64, vector: VectorType, spec: &IndexSpec) -> IndexParams {
    let bits = if spec.pq_bits == 0 { 4 } else { spec.pq_bits };
    let subvectors = subvectors_of(vector.dim(), bits, spec.pq_subvectors);
    if spec.engine == IndexEngine::Faiss {
        let lists = list_count(rows, LISTS_OF_ROOT, spec.lists);
        return IndexParams::Faiss(FaissParams::IvfPq(FaissIvfPq { lists, subvectors, bits }));
    }
    let codes = match spec.kind {
        IndexKind::IvfSq8 => IvfCodes::Sq8,
        IndexKind::IvfPq => IvfCodes::Pq { bits, subvectors },
        IndexKind::IvfRabitq => IvfCodes::Rabitq { bits: spec.pq_bits.max(1) },
        IndexKind::Scann => {
            let subvectors = subvectors_of(vector.dim(), 4, spec.pq_subvectors);
            IvfCodes::Scann { subvectors }
        }
        IndexKind::Auto | IndexKind::Flat | IndexKind::Hnsw | IndexKind::IvfFlat => IvfCodes::None,
    };
    let of_root = match codes {
        IvfCodes::Pq { bits: 4, .. } | IvfCodes::Scann { .. } => LISTS_OF_ROOT / 2,
        IvfCodes::None | IvfCodes::Sq8 | IvfCodes::Pq { .. } | IvfCodes::Rabitq { .. } => {
            LISTS_OF_ROOT
        }
    };
    let lists = list_count(rows, of_root, spec.lists);
    IndexParams::Ivf(IvfParams { lists, codes, seed: 0 })
}

/// The declared number of lists, or `of_root` times the square root of the rows. Capped to avoid
/// tiny lists.
fn list_count(rows: u64, of_root: u64, declared: u32) -> u32 {
    let most = (rows / ROWS_PER_LIST_MIN).clamp(1, u64::from(limits::LISTS_MAX));
    let lists =
        if declared == 0 { (of_root * of_root * rows).isqrt() } else { u64::from(declared) };
    u32::try_from(lists.min(most)).unwrap_or(limits::LISTS_MAX)
}

/// The number of subvectors, rounded down to a divisor of the dimension.
fn subvectors_of(dim: usize, bits: u32, declared: u32) -> u32 {
    let dims = if bits == 4 { DIMS_PER_CODE } else { 2 * DIMS_PER_CODE };
    let wanted = if declared == 0 { (dim / dims).max(1) } else { declared as usize };
    let divisor = (1..=wanted).rev().find(|count| dim.is_multiple_of(*count)).unwrap_or(1);
    u32::try_from(divisor).unwrap_or(limits::DIM_MAX)
}

#[cfg(test)]
mod tests;
