//! How fast a machine is, as far as plans depend on it.
//!
//! This module holds the figures and derives costs from them. They are measured elsewhere.

use serde::{Deserialize, Serialize};
use vicinal_types::{ElementType, Metric, VectorType};

/// Data up to the first size is always cached, and data beyond the second hardly ever. In between,
/// a share is. Assumes a last-level cache of 32 MiB.
const CACHED_BYTES: f64 = 8.0 * 1024.0 * 1024.0;

const UNCACHED_BYTES: f64 = 32.0 * 1024.0 * 1024.0;

/// What comparing in the nearest cache took for a dimension of binary32 on the machine that
/// the costs of searches were fitted on.
pub(crate) const REFERENCE_NANOS: f64 = 0.0412;

/// The distances that vectors are compared by, each with code of its own. Cosine
/// is the inner product of unit vectors.
pub const KERNELS: [(ElementType, Metric); 12] = [
    (ElementType::F32, Metric::L2),
    (ElementType::F32, Metric::InnerProduct),
    (ElementType::F16, Metric::L2),
    (ElementType::F16, Metric::InnerProduct),
    (ElementType::Bf16, Metric::L2),
    (ElementType::Bf16, Metric::InnerProduct),
    (ElementType::I8, Metric::L2),
    (ElementType::I8, Metric::InnerProduct),
    (ElementType::U8, Metric::L2),
    (ElementType::U8, Metric::InnerProduct),
    (ElementType::Binary, Metric::Hamming),
    (ElementType::Binary, Metric::Jaccard),
];

/// The number of cores that saturate a typical server's memory bandwidth. Used if that was not
/// measured.
const CORES_THAT_FILL_MEMORY: f64 = 8.0;

/// The timings of basic operations on one core of a machine.
///
/// All figures are nanoseconds on an otherwise idle machine.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MachineProfile {
    /// Comparing with a vector in the nearest cache, in the order of [`KERNELS`].
    pub kernels: [KernelTime; KERNELS.len()],
    /// Reading memory beyond the caches.
    pub memory: MemoryTimes,
    /// Reading pages of files.
    pub disk: DiskTimes,
    /// The time from handing a task to a sleeping search thread until it starts.
    pub hand_off_nanos: f64,
    /// The machine's accelerator.
    pub gpu: Gpu,
}

/// The time of a comparison as a function of the dimension.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KernelTime {
    /// The elements.
    pub element: ElementType,
    /// The distance.
    pub metric: Metric,
    /// The time; sizes are dimensions.
    pub time: Line,
}

/// The timings of memory reads that miss the caches.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MemoryTimes {
    /// The time per byte of a sequential read.
    pub sequential_byte_nanos: f64,
    /// The time per byte, over all bytes read, when all search threads of a NUMA node read
    /// sequentially at once. `None` in older profiles.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub together_byte_nanos: Option<f64>,
    /// The time of a read whose address depends on the previous read.
    pub dependent_nanos: f64,
    /// The time to read a vector whose address is known a few vectors ahead; sizes are bytes.
    pub scattered: Line,
}

/// The timings of accessing a mapped page of a file.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskTimes {
    /// The first touch of a page that the system has in memory.
    pub cached_page_nanos: f64,
    /// The first touch of a page that must be read from disk. `None` if the system would not evict
    /// pages.
    pub read_page_nanos: Option<f64>,
    /// The time per page when several scattered pages are requested together. `None` in older
    /// profiles, and if `read_page_nanos` is `None`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub together_page_nanos: Option<f64>,
    /// The time per page when many consecutive pages are requested together. `None` if
    /// `together_page_nanos` is `None`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_page_nanos: Option<f64>,
}

/// The machine's accelerator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Gpu {
    /// No figures are stored, because a device is timed on the rows that it holds.
    None,
}

/// A time that grows linearly with a size.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Line {
    /// The fixed time.
    pub base_nanos: f64,
    /// The additional time per unit.
    pub unit_nanos: f64,
}

/// The cost of comparing with one row of a vector column.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RowCost {
    /// The time per row in a sequential scan.
    pub scanned_nanos: f64,
    /// The time per prefetched row at a random address.
    pub scattered_nanos: f64,
    /// The time per row in the nearest cache.
    pub computed_nanos: f64,
    /// The time of a prefetched read at a random address, by its size in bytes.
    pub scattered: Line,
    /// The first touch of a page of a file that the system has in memory.
    pub page_nanos: f64,
    /// How much is only on disk, and the cost of reading it.
    pub disk: DiskReads,
    /// The number of queries that share the reads of a sequential scan.
    pub queries: f64,
    /// Compute time relative to the machine on which the index figures were measured.
    pub speed: f64,
    /// Dimensions of a row.
    pub dim: f64,
    /// Bytes of a row.
    pub bytes: u64,
}

/// The disk reads of a segment's searches.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct DiskReads {
    /// The fraction of the segment's rows that is not in memory.
    pub rows: f64,
    /// The fraction of the segment's index that is not in memory.
    pub index: f64,
    /// Rows that a search wants.
    pub wanted: f64,
    /// The time per page when several scattered pages are read together.
    pub together_page_nanos: f64,
    /// The time per page in a sequential read.
    pub next_page_nanos: f64,
}

impl MachineProfile {
    /// One core of a server of 2023 with AVX-512, good to a factor of two or three:
    /// for plans before the machine is measured.
    pub const TYPICAL: Self = {
        use ElementType::{Bf16, Binary, F16, F32, I8, U8};
        use Metric::{Hamming, InnerProduct, Jaccard, L2};
        Self {
            kernels: [
                KernelTime::new(F32, L2, 4.0, 0.04),
                KernelTime::new(F32, InnerProduct, 4.0, 0.04),
                KernelTime::new(F16, L2, 4.0, 0.05),
                KernelTime::new(F16, InnerProduct, 4.0, 0.05),
                KernelTime::new(Bf16, L2, 4.0, 0.05),
                KernelTime::new(Bf16, InnerProduct, 4.0, 0.03),
                KernelTime::new(I8, L2, 4.0, 0.03),
                KernelTime::new(I8, InnerProduct, 4.0, 0.02),
                KernelTime::new(U8, L2, 4.0, 0.03),
                KernelTime::new(U8, InnerProduct, 4.0, 0.02),
                KernelTime::new(Binary, Hamming, 4.0, 0.002),
                KernelTime::new(Binary, Jaccard, 4.0, 0.004),
            ],
            memory: MemoryTimes {
                sequential_byte_nanos: 0.05,
                together_byte_nanos: None,
                dependent_nanos: 100.0,
                scattered: Line { base_nanos: 25.0, unit_nanos: 0.1 },
            },
            disk: DiskTimes {
                cached_page_nanos: 500.0,
                read_page_nanos: Some(100_000.0),
                together_page_nanos: Some(10_000.0),
                next_page_nanos: Some(2_000.0),
            },
            hand_off_nanos: 20_000.0,
            gpu: Gpu::None,
        }
    };

    /// The cost of comparing with a row. Computing and waiting for memory overlap, so the longer of
    /// the two counts.
    pub fn row_cost(&self, vector: VectorType) -> RowCost {
        let (dim, bytes) = (vector.dim() as f64, vector.row_bytes() as f64);
        let computing = self.kernel(vector).nanos(dim);
        RowCost {
            scanned_nanos: computing.max(bytes * self.memory.sequential_byte_nanos),
            scattered_nanos: computing.max(self.memory.scattered.nanos(bytes)),
            computed_nanos: computing,
            scattered: self.memory.scattered,
            page_nanos: self.disk.cached_page_nanos,
            disk: self.disk.reads(),
            queries: 1.0,
            speed: self.kernels[0].time.unit_nanos / REFERENCE_NANOS,
            dim,
            bytes: vector.row_bytes() as u64,
        }
    }

    /// The time per byte, over all bytes read, when `cores` cores read sequentially at once.
    pub(crate) fn shared_byte_nanos(&self, cores: f64) -> f64 {
        let cores = cores.min(CORES_THAT_FILL_MEMORY);
        self.memory.together_byte_nanos.unwrap_or(self.memory.sequential_byte_nanos / cores)
    }

    /// The time of a comparison in the nearest cache; sizes are dimensions.
    pub fn kernel(&self, vector: VectorType) -> Line {
        let metric = match vector.metric() {
            Metric::Cosine => Metric::InnerProduct,
            metric @ (Metric::L2 | Metric::InnerProduct | Metric::Hamming | Metric::Jaccard) => {
                metric
            }
        };
        let wanted = (vector.element(), metric);
        // The table has every valid pair of element type and metric.
        let at = KERNELS.iter().position(|kernel| *kernel == wanted).unwrap_or(0);
        self.kernels[at].time
    }

    /// Whether every figure is a valid time and the kernels are in the right order.
    pub fn is_sound(&self) -> bool {
        let is_time = |nanos: f64| nanos.is_finite() && nanos > 0.0;
        let is_line = |line: Line| {
            line.base_nanos.is_finite() && line.base_nanos >= 0.0 && is_time(line.unit_nanos)
        };
        let named = self.kernels.iter().zip(KERNELS);
        let MemoryTimes { sequential_byte_nanos, together_byte_nanos, dependent_nanos, scattered } =
            self.memory;
        named
            .into_iter()
            .all(|(time, kernel)| (time.element, time.metric) == kernel && is_line(time.time))
            && is_line(scattered)
            && [sequential_byte_nanos, dependent_nanos, self.disk.cached_page_nanos]
                .into_iter()
                .chain(self.disk.read_page_nanos)
                .chain(self.disk.together_page_nanos)
                .chain(self.disk.next_page_nanos)
                .chain(together_byte_nanos)
                .chain([self.hand_off_nanos])
                .all(is_time)
    }
}

impl DiskTimes {
    /// Reads of segments that are in memory. Where a figure was not measured, that of a typical
    /// disk stands in.
    fn reads(&self) -> DiskReads {
        let typical = MachineProfile::TYPICAL.disk;
        let nanos = |own: Option<f64>, typical: Option<f64>| own.or(typical).unwrap_or(0.0);
        DiskReads {
            rows: 0.0,
            index: 0.0,
            wanted: 10.0,
            together_page_nanos: nanos(self.together_page_nanos, typical.together_page_nanos),
            next_page_nanos: nanos(self.next_page_nanos, typical.next_page_nanos),
        }
    }
}

impl KernelTime {
    const fn new(element: ElementType, metric: Metric, base_nanos: f64, unit_nanos: f64) -> Self {
        Self { element, metric, time: Line { base_nanos, unit_nanos } }
    }
}

impl Line {
    /// The time of a size.
    pub fn nanos(self, size: f64) -> f64 {
        self.base_nanos + self.unit_nanos * size
    }
}

/// The fraction of reads that miss the caches, for data of `bytes` bytes.
pub(crate) fn share_beyond_caches(bytes: f64) -> f64 {
    ((bytes - CACHED_BYTES) / (UNCACHED_BYTES - CACHED_BYTES)).clamp(0.0, 1.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn vector(dim: u32, element: ElementType, metric: Metric) -> VectorType {
        VectorType::new(dim, element, metric).expect("a right type")
    }

    #[test]
    fn every_type_of_vector_has_its_kernel() {
        assert!(MachineProfile::TYPICAL.is_sound());
        let mut profile = MachineProfile::TYPICAL;
        for (at, kernel) in profile.kernels.iter_mut().enumerate() {
            kernel.time.unit_nanos = 1.0 + at as f64;
        }
        for (at, (element, metric)) in KERNELS.into_iter().enumerate() {
            let unit = profile.kernel(vector(8, element, metric)).unit_nanos;
            assert_eq!(unit, 1.0 + at as f64, "{element} {metric}");
        }
        let cosine = profile.kernel(vector(8, ElementType::F16, Metric::Cosine));
        assert_eq!(cosine, profile.kernels[3].time);
    }

    #[test]
    fn rows_take_the_longer_of_computing_and_waiting() {
        let mut profile = MachineProfile::TYPICAL;
        profile.kernels[0].time = Line { base_nanos: 2.0, unit_nanos: 0.1 };
        profile.memory.sequential_byte_nanos = 0.05;
        profile.memory.scattered = Line { base_nanos: 30.0, unit_nanos: 0.0625 };
        let cost = |dim| profile.row_cost(vector(dim, ElementType::F32, Metric::L2));
        let close = |a: f64, b: f64| (a - b).abs() < 1e-9;
        assert!(close(cost(100).scanned_nanos, 20.0), "memory: 400 bytes");
        assert!(close(cost(100).scattered_nanos, 55.0), "memory");
        profile.kernels[0].time.unit_nanos = 1.0;
        let cost = profile.row_cost(vector(100, ElementType::F32, Metric::L2));
        assert!(close(cost.scanned_nanos, 102.0) && close(cost.scattered_nanos, 102.0), "{cost:?}");
    }

    #[test]
    fn figures_that_are_no_times_are_seen() {
        let check = |spoil: fn(&mut MachineProfile)| {
            let mut profile = MachineProfile::TYPICAL;
            spoil(&mut profile);
            assert!(!profile.is_sound(), "{profile:?}");
        };
        check(|profile| profile.kernels.swap(0, 1));
        check(|profile| profile.kernels[3].time.unit_nanos = 0.0);
        check(|profile| profile.kernels[3].time.base_nanos = -1.0);
        check(|profile| profile.memory.scattered.unit_nanos = f64::NAN);
        check(|profile| profile.memory.sequential_byte_nanos = f64::INFINITY);
        check(|profile| profile.disk.read_page_nanos = Some(-5.0));
        check(|profile| profile.hand_off_nanos = 0.0);
    }
}
