//! How kernels are started: which of them, how many blocks, how much memory.
//!
//! These are pure functions from device properties to numbers.

use crate::sources::{Element, Family, Kernel, Module};

/// Threads of every block.
pub const BLOCK_THREADS: u32 = 256;

/// Rows that a block compares before it checks its lists. A list needs this many slots in addition
/// to the rows it keeps.
pub(crate) const STEP_ROWS: u32 = 128;

/// Maximum rows kept per list. With room for a step, a list has 4,096 slots, the limit for
/// selecting and sorting.
pub const LIST_ROWS_MAX: u32 = 2_048;

/// Minimum capacity of a list. Shorter lists would be sorted too often.
const CAPACITY_MIN: u32 = 256;

/// Minimum number of queries for using the tensor cores.
const TILES_MIN: u32 = 9;

/// Minimum number of queries for tiles of 128 queries instead of 32.
const WIDE_TILES_MIN: u32 = 65;

/// Bytes per vector in one stage of a tile. Shared memory holds two stages.
const CHUNK_STRIDE: u32 = 96;

/// Target shared memory per scan block, small enough that several blocks fit.
const SCAN_SHARED_BYTES: u32 = 48 * 1024;

/// Upper bound on a kernel's static shared memory.
pub(crate) const SHARED_BYTES_OWN: u32 = 2 * 1024;

/// Blocks for each multiprocessor.
pub(crate) const SCAN_BLOCKS: u32 = 8;
const TILE_BLOCKS: u32 = 2;

/// The compute capability that the kernels need: 8.0.
pub(crate) const CAPABILITY_MIN: u32 = 80;

/// The properties of a device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeviceFacts {
    /// The manufacturer's name for the device.
    pub name: String,
    /// Total memory.
    pub memory_bytes: u64,
    /// The page size. Each allocation takes whole pages.
    pub page_bytes: u64,
    /// Multiprocessors.
    pub multiprocessors: u32,
    /// Shared memory that a block may have.
    pub shared_bytes: u32,
    /// Compute capability, 90 for 9.0.
    pub capability: u32,
}

impl DeviceFacts {
    /// Whether the device has the compute capability that the kernels need.
    pub(crate) fn is_new_enough(&self) -> bool {
        self.capability >= CAPABILITY_MIN
    }
}

/// A kernel and the shape of its launch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Launch {
    /// The kernel to run.
    pub kernel: Kernel,
    /// Blocks.
    pub grid: (u32, u32),
    /// Dynamic shared memory per block.
    pub shared_bytes: u32,
}

/// How two vectors are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compare {
    /// Squared distance.
    L2,
    /// Negated inner product.
    Dot,
}

/// The size of a search, from which its launch is planned.
#[derive(Clone, Copy, Debug)]
pub struct FlatSize {
    /// The type of the elements.
    pub element: Element,
    /// How vectors are compared.
    pub compare: Compare,
    /// Rows.
    pub rows: u32,
    /// Queries.
    pub queries: u32,
    /// Four-byte words per vector.
    pub words: u32,
    /// Rows that lists keep.
    pub k: u32,
}

/// The shape of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FlatPlan {
    /// The kernel and its blocks.
    pub launch: Launch,
    /// Queries of a block.
    pub queries: u32,
    /// Lists of each query.
    pub lists: u32,
    /// Capacity of a list.
    pub capacity: u32,
    /// Lists sorted at once.
    pub places: u32,
    /// Whether keys come from the tensor cores, with fewer bits where rows are floats of
    /// 32 bits.
    pub is_tiles: bool,
}

impl FlatPlan {
    /// Plans a search with at least one row and one query, keeping at most [`LIST_ROWS_MAX`] rows.
    pub fn new(facts: &DeviceFacts, size: FlatSize) -> Self {
        let capacity = (size.k.min(LIST_ROWS_MAX) + STEP_ROWS).next_power_of_two();
        let capacity = capacity.max(CAPACITY_MIN);
        let (name, queries) = kernel_of(facts, size, capacity);
        let is_tiles = queries > 8;
        let list_bytes = capacity * 8;
        let (shared_bytes, places) = if is_tiles {
            let stages = 2 * (STEP_ROWS + queries) * CHUNK_STRIDE;
            (stages.max(list_bytes), (stages / list_bytes).clamp(1, 8))
        } else {
            let bytes = queries * size.words * 4;
            let places = SCAN_SHARED_BYTES.saturating_sub(bytes) / list_bytes;
            let places = places.clamp(1, 8);
            (bytes + places * list_bytes, places)
        };
        let groups = size.queries.div_ceil(queries);
        let each = if is_tiles { TILE_BLOCKS } else { SCAN_BLOCKS };
        let blocks = (facts.multiprocessors * each).div_ceil(groups);
        let lists = blocks.clamp(1, size.rows.div_ceil(STEP_ROWS).max(1));
        let kernel = Kernel { module: Module::typed(Family::Flat, size.element), name };
        let launch = Launch { kernel, grid: (lists, groups), shared_bytes };
        Self { launch, queries, lists, capacity, places, is_tiles }
    }

    /// Plans launches whose lists take at most `lists_bytes`. Also returns the queries of a launch.
    pub(crate) fn within(facts: &DeviceFacts, size: FlatSize, lists_bytes: u64) -> (Self, u32) {
        let fitting = |each: u64| u32::try_from(lists_bytes / each).unwrap_or(u32::MAX).max(1);
        let queries = size.queries.min(fitting(Self::new(facts, size).list_bytes(1)));
        let mut plan = Self::new(facts, FlatSize { queries, ..size });
        // The plan for fewer queries gives each of them more lists, to fill the device.
        plan.lists = plan.lists.min(fitting(Self { lists: 1, ..plan }.list_bytes(queries)));
        plan.launch.grid.0 = plan.lists;
        (plan, queries)
    }

    /// Bytes needed for the lists of `queries` queries.
    pub fn list_bytes(&self, queries: u32) -> u64 {
        u64::from(queries) * u64::from(self.lists) * u64::from(self.capacity) * 8
    }
}

/// Picks the kernel for the number of queries. Also returns the queries per block.
fn kernel_of(facts: &DeviceFacts, size: FlatSize, capacity: u32) -> (&'static str, u32) {
    // Long vectors may not fit beside a list.
    let fit = |queries: u64| {
        let bytes = u64::from(size.words) * 4 * queries + u64::from(capacity) * 8;
        bytes + u64::from(SHARED_BYTES_OWN) <= u64::from(facts.shared_bytes)
    };
    let queries = match size.queries {
        1 if fit(1) => 1,
        2..TILES_MIN if fit(8) => 8,
        0..WIDE_TILES_MIN => 32,
        _ => 128,
    };
    let name = match (size.compare, queries) {
        (Compare::L2, 1) => "flat_scan_l2_1",
        (Compare::L2, 8) => "flat_scan_l2_8",
        (Compare::L2, 32) => "flat_tiles_l2_32",
        (Compare::L2, _) => "flat_tiles_l2_128",
        (Compare::Dot, 1) => "flat_scan_dot_1",
        (Compare::Dot, 8) => "flat_scan_dot_8",
        (Compare::Dot, 32) => "flat_tiles_dot_32",
        (Compare::Dot, _) => "flat_tiles_dot_128",
    };
    (name, queries)
}

/// Squared lengths of some vectors.
pub fn norms(facts: &DeviceFacts, element: Element, rows: u32) -> Launch {
    let module = Module::typed(Family::Flat, element);
    let blocks = rows.div_ceil(BLOCK_THREADS / 32).clamp(1, facts.multiprocessors * SCAN_BLOCKS);
    Launch { kernel: Kernel { module, name: "flat_row_norms" }, grid: (blocks, 1), shared_bytes: 0 }
}

/// Reading memory and nothing else.
pub fn ceiling_read(facts: &DeviceFacts, element: Element) -> Launch {
    ceiling(facts, element, "ceiling_read")
}

/// Multiplying and nothing else.
pub fn ceiling_multiply(facts: &DeviceFacts, element: Element) -> Launch {
    ceiling(facts, element, "ceiling_multiply")
}

fn ceiling(facts: &DeviceFacts, element: Element, name: &'static str) -> Launch {
    let kernel = Kernel { module: Module::typed(Family::Ceilings, element), name };
    Launch { kernel, grid: (facts.multiprocessors * SCAN_BLOCKS, 1), shared_bytes: 0 }
}

/// The launch that merges the lists of `queries` queries.
pub fn select(queries: u32) -> Launch {
    let kernel = Kernel { module: Module::plain(Family::SelectTopk), name: "select_topk_merge" };
    Launch { kernel, grid: (queries, 1), shared_bytes: 0 }
}

/// The launch that reranks the candidates of `queries` queries.
pub fn rerank(element: Element, compare: Compare, queries: u32) -> Launch {
    let name = match compare {
        Compare::L2 => "rerank_l2",
        Compare::Dot => "rerank_dot",
    };
    let kernel = Kernel { module: Module::typed(Family::Rerank, element), name };
    Launch { kernel, grid: (queries, 1), shared_bytes: 0 }
}

/// The launch that finds the nearest centroid for `rows` rows.
pub fn assign(rows: u32) -> Launch {
    let kernel = Kernel { module: Module::plain(Family::Kmeans), name: "kmeans_assign_rows" };
    Launch { kernel, grid: (rows.div_ceil(64).max(1), 1), shared_bytes: 0 }
}

/// The launch that moves `centroids` centroids to their means.
pub fn means(centroids: u32) -> Launch {
    let kernel = Kernel { module: Module::plain(Family::Kmeans), name: "kmeans_cluster_means" };
    Launch { kernel, grid: (centroids, 1), shared_bytes: 0 }
}

pub(crate) fn count_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn facts() -> DeviceFacts {
        let name = "a device".to_owned();
        let memory_bytes = 80 << 30;
        DeviceFacts {
            name,
            memory_bytes,
            page_bytes: 2 << 20,
            multiprocessors: 108,
            shared_bytes: 166_912,
            capability: 80,
        }
    }

    fn plan(queries: u32, words: u32, k: u32) -> FlatPlan {
        let (element, compare) = (Element::F32, Compare::L2);
        FlatPlan::new(&facts(), FlatSize { element, compare, rows: 1_000_000, queries, words, k })
    }

    #[test]
    fn every_shape_fits_the_device() {
        for queries in [1, 2, 8, 9, 64, 65, 10_000] {
            for words in [8, 128, 768, 32_768] {
                for k in [1, 10, 128, 129, 1_024, LIST_ROWS_MAX] {
                    let plan = plan(queries, words, k);
                    assert!(plan.capacity >= k + STEP_ROWS, "{plan:?}");
                    let room = facts().shared_bytes - SHARED_BYTES_OWN;
                    assert!(plan.launch.shared_bytes <= room, "{words} {plan:?}");
                    let sorting = plan.places * plan.capacity * 8;
                    assert!(sorting <= plan.launch.shared_bytes, "{plan:?}");
                }
            }
        }
    }

    #[test]
    fn lists_stay_within_their_bytes() {
        let (element, compare, bytes_max) = (Element::F32, Compare::L2, 256 << 20);
        for queries in [1, 8, 9, 65, 257, 300, 1_000, 16_384] {
            for k in [1, 129, 1_250, LIST_ROWS_MAX] {
                let size = FlatSize { element, compare, rows: 1_000_000, queries, words: 128, k };
                let (plan, at_once) = FlatPlan::within(&facts(), size, bytes_max);
                assert!(plan.list_bytes(at_once) <= bytes_max, "{size:?} {plan:?}");
                assert_eq!(plan.launch.grid, (plan.lists, at_once.div_ceil(plan.queries)));
                let whole = FlatPlan::new(&facts(), size);
                assert_eq!(at_once == queries, whole.list_bytes(queries) <= bytes_max);
            }
        }
    }

    #[test]
    fn many_queries_go_to_the_tensor_cores() {
        assert_eq!(plan(1, 128, 10).launch.kernel.name, "flat_scan_l2_1");
        assert_eq!(plan(8, 128, 10).launch.kernel.name, "flat_scan_l2_8");
        assert_eq!(plan(64, 128, 10).launch.kernel.name, "flat_tiles_l2_32");
        let wide = plan(1_000, 128, 10);
        assert_eq!((wide.launch.kernel.name, wide.launch.grid.1), ("flat_tiles_l2_128", 8));
        assert!(wide.is_tiles);
    }
}
