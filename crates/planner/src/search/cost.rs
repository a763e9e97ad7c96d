//! Rough costs of searching a segment. They are good enough to decide whether a search runs inline,
//! goes to a pool or is split, and whether a scan is cheaper than an index.

use super::filters::RARITY_POWER;
use super::reads::Reads;
use super::steps::{Reach, Steps};
use crate::machine::share_beyond_caches;
use crate::{EffortUnit, Indexed, RowCost};
use std::ops::AddAssign;
use vicinal_types::{Density, FlatCodes, IndexParams};

/// The fixed cost of a search: preparing the query, the first cache misses, and the answer.
const SEARCH_NANOS: u64 = 2_000;

/// The predicted cost per query of one way to search a segment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// Compute time on one thread, in nanoseconds.
    pub nanos: u64,
    /// Thread time, including waits for file pages in memory and on disk. Plans are compared by
    /// this.
    pub latency_nanos: u64,
    /// Bytes of rows, codes and links that are read.
    pub memory_bytes: u64,
    /// Pages of 4 KiB that are read from the disk.
    pub pages: u64,
}

impl Cost {
    /// Zero cost.
    pub const NOTHING: Self = Self { nanos: 0, latency_nanos: 0, memory_bytes: 0, pages: 0 };

    /// Comparing with all rows in their order.
    pub(crate) fn of_scan(rows: u64, row: RowCost) -> Self {
        Self::new(&row.scan(rows as f64), row)
    }

    /// Scanning the 1-bit codes of all rows, then comparing the rows that they do not rule out.
    pub(crate) fn of_coded_scan(rows: u64, row: RowCost) -> Self {
        let codes = IndexParams::FlatCodes(FlatCodes::Rabitq);
        Self::new(&Steps::of(&codes, Reach { effort: 0.0, visits: None }, rows as f64, &row), row)
    }

    /// The one of two that takes less of a thread's time.
    pub(crate) fn cheaper(self, other: Self) -> Self {
        if other.latency_nanos < self.latency_nanos { other } else { self }
    }

    /// Comparing the rows that pass a filter one by one. Where they are dense, the rows between
    /// them are compared too.
    pub(crate) fn of_survivors(passing: Density, rows: u64, row: RowCost) -> Self {
        let (count, rows) = (passing.count as f64, rows as f64);
        if row.queries > 1.0 && count * SPARSE >= rows {
            return Self::new(&row.scan(rows), row);
        }
        let (together, alone) = (passing.blocks as f64 * MASK_WORD_ROWS, passing.alone as f64);
        let near = row.computed_nanos + NEAR_NANOS * row.speed;
        let far = (row.scattered_nanos * FAR_FACTOR).max(near);
        // If few rows pass, they stay in the caches between searches.
        let bytes = row.bytes as f64;
        let part = ((together + alone) * bytes - KEPT_BYTES) / (LOST_BYTES - KEPT_BYTES);
        let each = near + part.clamp(0.0, 1.0) * (far - near);
        let nanos = together * row.scanned(together)
            + alone * each
            + rows / MASK_WORD_ROWS * MASK_WORD_NANOS * row.speed;
        let reads = Reads::scattered(alone, bytes, row.disk.rows)
            + Reads::in_order(together * bytes, row.disk.rows);
        Self::new(&Steps { nanos, bytes: (together + alone) * bytes, touched: 0.0, reads }, row)
    }

    /// Looking at an index's codes of the rows that pass, and comparing with the best.
    pub(crate) fn of_codes(passing: u64, compared: u64, index: &Indexed<'_>, row: RowCost) -> Self {
        let (codes, compared) = (passing as f64, compared.min(passing) as f64);
        let bytes = row.bytes as f64;
        let looked = codes * code_nanos(index, &row);
        // The expected number of codes that enter the list of the best, if they come in random
        // order.
        let kept = compared * (1.0 + (codes / compared.max(1.0)).max(1.0).ln());
        let nanos = looked + kept * KEPT_NANOS * row.speed + compared * row.scattered_nanos;
        let reads = Reads::scattered(compared, bytes, row.disk.rows);
        let bytes = codes * code_bytes(index, &row) + compared * bytes;
        Self::new(&Steps { nanos, bytes, touched: 0.0, reads }, row)
    }

    /// Searching an index when only `passing` of its rows count. A walk keeps only passing
    /// candidates but also pays for the rows on the way. Lists must be probed farther out, because
    /// the nearest passing rows are farther.
    pub(crate) fn of_index(effort: usize, index: &Indexed<'_>, passing: u64, row: RowCost) -> Self {
        let rows = index.rows as f64;
        let rarity = (rows / passing.max(1) as f64).max(1.0);
        let steps = |farther: f64| {
            let visits = index.visits(effort).map(|visits| visits * farther);
            Steps::of(&index.params, Reach { effort: effort as f64 * farther, visits }, rows, &row)
        };
        let taken = match index.unit() {
            EffortUnit::Candidates => steps(1.0).times(match rarity {
                ..=1.0 => 1.0,
                _ if index.has_codes => rarity.powf(RARITY_POWER),
                _ => rarity * MASKED_FACTOR,
            }),
            EffortUnit::Lists(_) => steps(rarity.cbrt()),
            EffortUnit::Nothing => steps(0.0),
        };
        Self::new(&taken, row)
    }

    /// Searching an index, if the visits of searches like this one were counted.
    pub(crate) fn of_visits(effort: usize, visits: f64, index: &Indexed<'_>, row: RowCost) -> Self {
        let reach = Reach { effort: effort as f64, visits: Some(visits) };
        Self::new(&Steps::of(&index.params, reach, index.rows as f64, &row), row)
    }

    /// Gathering the rows that pass around a walk with this beam. `visits` are those of both its walks.
    pub(crate) fn of_gathering(
        beam: usize,
        visits: f64,
        index: &Indexed<'_>,
        passing: u64,
        row: RowCost,
    ) -> Self {
        let rows = index.rows as f64;
        let reach = Reach { effort: beam as f64, visits: Some(visits) };
        let mut steps = Steps::of(&index.params, reach, rows, &row);
        let met = (visits * MET_PER_VISIT).min(rows);
        let links = (beam as f64 * rows / passing.max(1) as f64).min(met);
        steps.nanos += met * code_nanos(index, &row)
            + links * (LINKS_NANOS * row.speed + row.scattered.nanos(LINKS_BYTES));
        steps.bytes += links * LINKS_BYTES;
        steps.reads = steps.reads + Reads::scattered(links, LINKS_BYTES, row.disk.index);
        Self::new(&steps, row)
    }

    fn new(&Steps { nanos, bytes, touched, reads }: &Steps, row: RowCost) -> Self {
        let nanos = SEARCH_NANOS.saturating_add(whole(nanos));
        let waited = whole(touched * row.page_nanos + reads.nanos(&row.disk));
        Self {
            nanos,
            latency_nanos: nanos.saturating_add(waited),
            memory_bytes: whole(bytes),
            pages: whole(reads.pages().round()),
        }
    }
}

/// The size of the code that an index has of each row.
fn code_bytes(index: &Indexed<'_>, row: &RowCost) -> f64 {
    let dim =
        if let IndexParams::Truncated(of) = index.params { of.dimensions.into() } else { row.dim };
    dim / 8.0 * f64::from(index.shared_bits.unwrap_or(1))
}

/// The time to estimate the key of one passing row by that code.
fn code_nanos(index: &Indexed<'_>, row: &RowCost) -> f64 {
    let bytes = code_bytes(index, row);
    if index.shared_bits.is_none() {
        return CODE_WAIT_NANOS + CODE_BYTE_NANOS * bytes + CODE_NANOS * row.speed;
    }
    // They lie in the order of the vertices, not of the rows.
    let waited = share_beyond_caches(index.rows as f64 * bytes) * row.scattered.nanos(bytes);
    waited + (SHARED_NANOS + SHARED_BYTE_NANOS * bytes) * row.speed
}

impl AddAssign for Cost {
    fn add_assign(&mut self, more: Self) {
        self.nanos = self.nanos.saturating_add(more.nanos);
        self.latency_nanos = self.latency_nanos.saturating_add(more.latency_nanos);
        self.memory_bytes = self.memory_bytes.saturating_add(more.memory_bytes);
        self.pages = self.pages.saturating_add(more.pages);
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "costs are positive, and what is too large becomes the largest"
)]
fn whole(number: f64) -> u64 {
    number as u64
}

/// The compute and memory costs of reading a passing row's code, and the cost of keeping one of the
/// best. Measured on wordnet384 and sift1m with `vicinal bench plans` (docs/internals/measurements.md).
const CODE_NANOS: f64 = 4.0;
const CODE_WAIT_NANOS: f64 = 2.0;
const CODE_BYTE_NANOS: f64 = 0.06;
const KEPT_NANOS: f64 = 16.0;

/// The time to estimate a key from a compact graph's code that is in the cache. This and the next figures
/// are of wordnet384 and xlmr250k.
const SHARED_NANOS: f64 = 10.0;
const SHARED_BYTE_NANOS: f64 = 0.15;

/// The new vertices among the neighbours of one that is expanded.
const MET_PER_VISIT: f64 = 18.0;

/// The links of one vertex, and the time to test them against the filter.
const LINKS_BYTES: f64 = 128.0;
const LINKS_NANOS: f64 = 250.0;

/// Rows per mask word, and the cost of reading one. This and the following figures, except
/// [`RARITY_POWER`], come from `vicinal bench plans` over 50,000 rows of sift1m and of wordnet384
/// (docs/internals/measurements.md).
const MASK_WORD_ROWS: f64 = 64.0;
const MASK_WORD_NANOS: f64 = 2.2;

/// The slowdown of a walk that visits all rows nearer than the passing ones and checks each against
/// the mask.
pub(crate) const MASKED_FACTOR: f64 = 1.6;

/// The extra time for a row compared on its own instead of in a scan. If the row is not cached, it
/// takes the measured time of a prefetched row times the factor below.
const NEAR_NANOS: f64 = 12.0;
const FAR_FACTOR: f64 = 1.3;

/// Several queries scan all rows together, unless fewer than one in this many pass.
const SPARSE: f64 = 4.0;

/// Passing rows stay cached up to the first size in bytes, and hardly at all beyond the second.
const KEPT_BYTES: f64 = 3e6;
const LOST_BYTES: f64 = 12e6;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DiskReads, Line, MachineProfile, estimate_build_bytes};
    use vicinal_types::{
        ElementType, GraphParams, HnswCodes, HnswParams, IvfCodes, IvfParams, Metric, VectorType,
    };

    fn row_cost(dim: u32) -> RowCost {
        let vector = VectorType::new(dim, ElementType::F32, Metric::L2).expect("a right type");
        MachineProfile::TYPICAL.row_cost(vector)
    }

    fn graph(rows: u64) -> Indexed<'static> {
        let params = GraphParams::inlined(16, 128, 0);
        Indexed {
            rows,
            params: IndexParams::Graph(params),
            has_codes: false,
            has_lists: false,
            shared_bits: None,
            calibration: None,
            deleted: 0,
            verdicts: None,
        }
    }

    /// The cost of comparing with `count` random rows out of a million.
    fn survivors(count: u64, row: RowCost) -> Cost {
        Cost::of_survivors(Density::strewn(count, 1_000_000), 1_000_000, row)
    }

    fn walk(rows: u64, effort: usize, row: RowCost) -> Cost {
        Cost::of_index(effort, &graph(rows), rows, row)
    }

    #[test]
    fn estimates_are_of_the_right_order() {
        let table = [
            // rows, dimensions, effort if it is no scan, at least µs, at most µs
            (0, 128, None, 0, 10),
            (1_000_000, 128, None, 10_000, 50_000),
            (1_000_000, 768, None, 90_000, 300_000),
            (250_000, 128, Some(64), 30, 200),
            (250_000, 128, Some(512), 150, 800),
            (100, 128, Some(512), 1, 50),
        ];
        for (rows, dim, effort, least, most) in table {
            let row = row_cost(dim);
            let cost = effort.map_or(Cost::of_scan(rows, row), |effort| walk(rows, effort, row));
            let micros = cost.nanos / 1_000;
            assert!((least..=most).contains(&micros), "{effort:?} of {rows} × {dim}: {micros} µs");
        }
    }

    #[test]
    fn pages_are_of_graphs_in_pages() {
        let params = HnswParams { m: 16, ef_construction: 128, seed: 0, codes: HnswCodes::Sq8 };
        let paged = Indexed { params: IndexParams::Paged(params), ..graph(1_000_000) };
        let cost = |index, row| Cost::of_index(64, &index, 1_000_000, row);
        let (memory, pages) = (cost(graph(1_000_000), row_cost(128)), cost(paged, row_cost(128)));
        assert_eq!([memory.pages, pages.pages], [0, 0]);
        assert_eq!(memory.latency_nanos, memory.nanos);
        assert_eq!(pages.latency_nanos, pages.nanos + 28_800, "57.6 that are in memory");
        let disk = DiskReads { index: 0.5, ..row_cost(128).disk };
        let cold = cost(paged, RowCost { disk, ..row_cost(128) });
        assert_eq!((cold.pages, cold.nanos), (29, pages.nanos));
        assert_eq!(cold.latency_nanos, pages.latency_nanos + 288_000, "ten microseconds each");
    }

    #[test]
    fn rows_on_disk_are_read_by_whoever_compares_with_them() {
        let cost = |part| {
            let row = row_cost(128);
            let row = RowCost { disk: DiskReads { rows: part, ..row.disk }, ..row };
            let [few, most] = [100, 900_000].map(|count| survivors(count, row));
            [Cost::of_scan(1_000_000, row), most, few, walk(1_000_000, 64, row)]
        };
        assert_eq!(cost(0.0).map(|cost| cost.pages), [0; 4]);
        let pages = cost(1.0).map(|cost| cost.pages);
        assert_eq!(pages, [125_000, 125_000, 113, 14], "in a row, here and there, the best again");
        assert!((0..4).all(|at| cost(1.0)[at].latency_nanos > cost(0.5)[at].latency_nanos));
    }

    #[test]
    fn queries_that_read_rows_together_wait_for_them_once() {
        let row = |queries| RowCost { queries, ..row_cost(768) };
        let scan = |queries| Cost::of_scan(1_000_000, row(queries));
        let (alone, together) = (scan(1.0), scan(64.0));
        assert!(2 * together.nanos < alone.nanos, "{together:?}, {alone:?}");
        assert_eq!(together.memory_bytes, alone.memory_bytes / 64);
        let both = |passing| [1.0, 64.0].map(|queries| survivors(passing, row(queries)).nanos);
        let ([few_alone, few], [most_alone, most]) = (both(100_000), both(900_000));
        assert!(few == few_alone && 2 * most < most_alone, "few are compared by each for itself");
    }

    #[test]
    fn builds_take_what_they_keep() {
        let vector = VectorType::new(128, ElementType::F32, Metric::L2).expect("a right type");
        let check = |params: IndexParams, least_mb: u64, most_mb: u64| {
            let mb = estimate_build_bytes(1_000_000, vector, &params) / 1_000_000;
            assert!((least_mb..=most_mb).contains(&mb), "{params}: {mb} MB");
        };
        let hnsw =
            |codes| IndexParams::Hnsw(HnswParams { m: 16, ef_construction: 128, seed: 0, codes });
        check(IndexParams::Flat, 0, 0);
        check(hnsw(HnswCodes::None), 100, 200);
        check(hnsw(HnswCodes::Sq8), 250, 300);
        check(IndexParams::FlatCodes(FlatCodes::Rabitq), 20, 50);
        let codes = IvfCodes::Pq { bits: 4, subvectors: 64 };
        check(IndexParams::Ivf(IvfParams { lists: 4_000, codes, seed: 0 }), 500, 700);
    }

    #[test]
    fn estimates_are_what_the_profile_says() {
        let mut profile = MachineProfile::TYPICAL;
        profile.memory.sequential_byte_nanos = 0.25;
        profile.memory.scattered = Line { base_nanos: 100.0, unit_nanos: 0.5 };
        let vector = VectorType::new(256, ElementType::F32, Metric::L2).expect("a right type");
        let check = |profile: &MachineProfile, rows: u64, scanned: u64, compared: u64| {
            let row = profile.row_cost(vector);
            let scan = Cost::of_scan(rows, row);
            assert_eq!((scan.nanos, scan.memory_bytes), (2_000 + rows * scanned, rows * 1_024));
            assert_eq!(whole(row.scattered_nanos), compared);
        };
        check(&profile, 100_000, 256, 612);
        // With slow kernels, compute time dominates.
        profile.kernels[0].time = Line { base_nanos: 24.0, unit_nanos: 4.0 };
        check(&profile, 100_000, 1_048, 1_048);
        // Few rows stay in the caches, where fast code need not wait.
        profile.kernels[0].time = Line { base_nanos: 14.0, unit_nanos: 0.25 };
        check(&profile, 1_000, 78, 612);
    }

    #[test]
    fn the_largest_numbers_do_not_overflow() {
        let row = row_cost(32_768);
        let mut cost = Cost::of_scan(u64::MAX, row);
        assert_eq!((cost.nanos, cost.memory_bytes), (u64::MAX, u64::MAX));
        cost += Cost::of_scan(1, row);
        assert_eq!(cost.nanos, u64::MAX);
    }
}
