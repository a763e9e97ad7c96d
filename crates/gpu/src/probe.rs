//! How the lists of an IVF index are searched: how many blocks, how much memory.

use crate::launch::{
    Compare, DeviceFacts, LIST_ROWS_MAX, Launch, SCAN_BLOCKS, SHARED_BYTES_OWN, STEP_ROWS,
};
use crate::sources::{Element, Family, Kernel, Module};

/// Rows whose codes a block looks at before it looks at its list.
const CODED_ROWS: u32 = 256;

/// Blocks that a launch may have in the direction of its queries.
const GRID_Y_MAX: u32 = 65_535;

/// The data that a search of lists reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeSource {
    /// Rows, with the number of words per row.
    Rows(Compare, u32),
    /// Codes, with the number of groups.
    Codes(u32),
}

/// The size of a search of lists, from which its launch is planned.
#[derive(Clone, Copy, Debug)]
pub struct ProbeSize {
    /// The type of the rows' elements.
    pub element: Element,
    /// The data to read.
    pub source: ProbeSource,
    /// Queries.
    pub queries: u32,
    /// Lists searched per query.
    pub probes: u32,
    /// Rows kept per query.
    pub k: u32,
}

/// The shape of a search of lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProbePlan {
    /// The kernel and its blocks.
    pub launch: Launch,
    /// Blocks per query. Each block keeps one result list.
    pub blocks: u32,
    /// Capacity of each result list.
    pub capacity: u32,
}

impl ProbePlan {
    /// Plans a search of at least one list, keeping at most [`LIST_ROWS_MAX`] rows. Returns `None`
    /// if a block has too little memory for the code tables.
    pub fn new(facts: &DeviceFacts, size: ProbeSize) -> Option<Self> {
        let (name, own_bytes, step) = match size.source {
            ProbeSource::Rows(Compare::L2, words) => ("ivf_scan_rows_l2", words * 4, STEP_ROWS),
            ProbeSource::Rows(Compare::Dot, words) => ("ivf_scan_rows_dot", words * 4, STEP_ROWS),
            ProbeSource::Codes(groups) => {
                ("ivf_scan_codes", groups.next_multiple_of(8) * 64, CODED_ROWS)
            }
        };
        // Twice the rows, so that they are not sorted at every step.
        let k = size.k.min(LIST_ROWS_MAX);
        let capacity = (k + step.max(k.min(LIST_ROWS_MAX / 2))).next_power_of_two();
        let shared_bytes = own_bytes + capacity * 8;
        if shared_bytes + SHARED_BYTES_OWN > facts.shared_bytes {
            return None;
        }
        let blocks = (facts.multiprocessors * SCAN_BLOCKS).div_ceil(size.queries);
        let blocks = blocks.clamp(1, size.probes);
        let kernel = Kernel { module: Module::typed(Family::Ivf, size.element), name };
        let grid = (blocks, size.queries.min(GRID_Y_MAX));
        Some(Self { launch: Launch { kernel, grid, shared_bytes }, blocks, capacity })
    }

    /// Maximum queries per launch if their lists may use `lists_bytes`.
    pub fn queries_max(&self, lists_bytes: u64) -> usize {
        let each = u64::from(self.blocks) * u64::from(self.capacity) * 8;
        let queries = (lists_bytes / each).clamp(1, u64::from(GRID_Y_MAX));
        usize::try_from(queries).unwrap_or(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(source: ProbeSource, queries: u32, probes: u32, k: u32) -> Option<ProbePlan> {
        let facts = DeviceFacts {
            name: "a device".to_owned(),
            memory_bytes: 80 << 30,
            page_bytes: 2 << 20,
            multiprocessors: 108,
            shared_bytes: 166_912,
            capability: 80,
        };
        let size = ProbeSize { element: Element::F32, source, queries, probes, k };
        let plan = ProbePlan::new(&facts, size)?;
        assert!(plan.launch.shared_bytes + SHARED_BYTES_OWN <= facts.shared_bytes, "{plan:?}");
        Some(plan)
    }

    #[test]
    fn every_shape_fits_the_device_or_is_refused() {
        for (queries, probes) in [(1, 1), (1, 64), (100, 8), (70_000, 1_024)] {
            for k in [1, 16, 384, 1_025, LIST_ROWS_MAX] {
                for words in [8, 128, 32_768] {
                    let source = ProbeSource::Rows(Compare::Dot, words);
                    let plan = plan(source, queries, probes, k).expect("rows of any length fit");
                    assert!(plan.capacity >= k + STEP_ROWS && plan.capacity <= 4_096, "{plan:?}");
                    assert!(plan.blocks <= probes && plan.launch.grid.1 <= GRID_Y_MAX);
                }
                let plan = plan(ProbeSource::Codes(192), queries, probes, k);
                assert!(plan.expect("codes of 768 dimensions fit").capacity >= k + CODED_ROWS);
            }
        }
        assert_eq!(plan(ProbeSource::Codes(8_192), 1, 1, 10), None, "half a megabyte of tables");
    }

    #[test]
    fn lists_bound_the_queries_of_a_launch() {
        let plan = plan(ProbeSource::Codes(32), 1_000, 32, 384).expect("it fits");
        assert_eq!((plan.blocks, plan.capacity), (1, 1_024));
        assert_eq!(plan.queries_max(1 << 20), 128);
        assert_eq!(plan.queries_max(u64::MAX), GRID_Y_MAX as usize);
    }
}
