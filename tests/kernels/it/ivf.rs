//! Searching the lists of IVF indexes, and training centroids, by the whole code of the
//! accelerator.

use crate::data::{Stored, rng};
use bytes::Bytes;
use rand::RngExt as _;
use vicinal_gpu::Devices;
use vicinal_index::{
    Accelerator as _, AcceleratorError, Batch, Clustering, DeviceWorkError, Index, IndexParams,
    IndexWork as _, Ivf, Neighbor, Progress, Scratch, Search, TopK, Vectors,
};
use vicinal_kernels::HostDevice;
use vicinal_types::{Bitmap, Cancel, ElementType, IvfCodes, IvfParams, Metric, VectorType};

const BUDGET_BYTES: u64 = 64 << 20;

/// An index of random rows on a device.
struct Case {
    rows: Vectors,
    index: Index,
    devices: Devices<HostDevice>,
}

/// Rows around a few hundred centers, so that lists are meaningful.
fn clustered(kind: VectorType, rows: u32, seed: u64) -> Vectors {
    let mut rng = rng(seed);
    let any_length = VectorType::new(kind.dim() as u32, kind.element(), Metric::L2);
    let centers = Stored::random(any_length.expect("a kind of vector"), 200, &mut rng);
    if kind.element() != ElementType::F32 {
        return Vectors::new(kind, Bytes::from(Stored::random(kind, rows, &mut rng).bytes))
            .expect("whole rows");
    }
    let mut bytes = Vec::new();
    for _ in 0..rows {
        let center = centers.row(rng.random_range(0..200)).as_chunks::<4>().0;
        let values: Vec<f32> = center
            .iter()
            .map(|value| f32::from_le_bytes(*value) + rng.random_range(-0.3..0.3))
            .collect();
        let length = values.iter().map(|value| value * value).sum::<f32>().sqrt();
        let scale = if kind.metric() == Metric::Cosine { length.recip() } else { 1.0 };
        bytes.extend(values.iter().flat_map(|value| (value * scale).to_le_bytes()));
    }
    Vectors::new(kind, Bytes::from(bytes)).expect("whole rows")
}

impl Case {
    fn new(kind: VectorType, row_count: u32, lists: u32, codes: IvfCodes) -> Self {
        let rows = clustered(kind, row_count, u64::from(row_count));
        let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("a pool");
        let params = IndexParams::Ivf(IvfParams { lists, codes, seed: 3 });
        let (progress, never) = (Progress::default(), Cancel::never());
        let index = Index::build(&params, &rows, &pool, &progress, &never).expect("an index");
        let devices = Devices::new(vec![(HostDevice::new(0), BUDGET_BYTES)]);
        Self { rows, index, devices }
    }

    fn ivf(&self) -> &Ivf {
        let Index::Ivf(ivf) = &self.index else { panic!("it has lists") };
        ivf
    }

    fn key(&self, query: &[u8], row: u32) -> f32 {
        self.rows.comparer().key(query, self.rows.row(row))
    }

    /// Compares rows by the definition.
    fn nearest(&self, query: &[u8], rows: &[u32], k: usize) -> Vec<Neighbor> {
        let mut top = TopK::new(k);
        rows.iter().for_each(|row| top.push(self.key(query, *row), *row));
        top.into_sorted()
    }

    /// The allowed rows of the lists that a query has to look through.
    fn listed(&self, query: &[u8], probes: usize, allowed: Option<&Bitmap>) -> Vec<u32> {
        let (ivf, kind) = (self.ivf(), self.rows.vector_type());
        let lists = ivf.lists();
        let values = ivf.query_values(kind, query);
        let values: Vec<u8> = values.into_iter().flat_map(f32::to_le_bytes).collect();
        let mut order: Vec<(f32, usize)> = (0..lists.centroids.len())
            .map(|list| {
                let centroid = lists.centroids.row(list);
                (lists.centroids.comparer().key(&values, centroid), list as usize)
            })
            .collect();
        order.sort_by(|a, b| a.partial_cmp(b).expect("keys are numbers"));
        let starts: Vec<usize> = lists
            .row_counts
            .iter()
            .scan(0, |end, count| {
                *end += *count as usize;
                Some(*end - *count as usize)
            })
            .collect();
        let of = |&(_, list): &(f32, usize)| {
            &lists.members[starts[list]..][..lists.row_counts[list] as usize]
        };
        let listed = order.iter().take(probes).flat_map(of).copied();
        listed.filter(|row| allowed.is_none_or(|allowed| allowed.contains(*row))).collect()
    }

    fn cpu(&self, query: &[u8], k: usize, effort: usize) -> Vec<Neighbor> {
        let search = Search::new(k, effort);
        let (mut scratch, never) = (Scratch::default(), Cancel::never());
        let found = self.index.search(&self.rows, query, &search, &mut scratch, &never);
        found.expect("nobody stops it").neighbors
    }
}

/// Searches lists with batches of several sizes. Returns the recall within those lists, for the
/// device and for the CPU.
fn recalls(case: &Case, k: usize, probes: usize, allowed: Option<&Bitmap>) -> (f64, f64) {
    case.devices.load(&case.rows).expect("there is room");
    case.devices.load_lists(&case.rows, case.ivf()).expect("there is room");
    let (mut by_device, mut by_cpu, mut all) = (0, 0, 0);
    let kind = case.rows.vector_type();
    for count in [1, 3, 41] {
        let queries = clustered(kind, count, 7);
        let batch = Batch { queries: queries.bytes(), k, allowed };
        let found = case.devices.search_lists(&case.rows, case.ivf(), &batch, probes);
        let found = found.expect("a device that works");
        assert_eq!(found.len(), count as usize);
        for (query, found) in (0..count).map(|query| queries.row(query)).zip(found) {
            let listed = case.listed(query, probes, allowed);
            assert!(found.iter().all(|row| listed.contains(row)), "rows of these lists only");
            let exact = case.nearest(query, &listed, k);
            let hits = |found: &[Neighbor]| {
                let is_near = |row: u32| exact.iter().any(|near| near.row == row);
                found.iter().filter(|found| is_near(found.row)).count()
            };
            by_device += hits(&case.nearest(query, &found, k));
            by_cpu += hits(&case.cpu(query, k, probes));
            all += exact.len();
        }
    }
    (by_device as f64 / all as f64, by_cpu as f64 / all as f64)
}

fn kind(dim: u32, element: ElementType, metric: Metric) -> VectorType {
    VectorType::new(dim, element, metric).expect("a kind of vector")
}

#[test]
fn lists_of_rows_give_what_a_comparison_of_their_rows_gives() {
    for (element, metric, dim) in [
        (ElementType::F32, Metric::L2, 33),
        (ElementType::F32, Metric::InnerProduct, 24),
        (ElementType::F32, Metric::Cosine, 19),
        (ElementType::F16, Metric::L2, 21),
        (ElementType::U8, Metric::L2, 37),
        (ElementType::I8, Metric::InnerProduct, 8),
    ] {
        let case = Case::new(kind(dim, element, metric), 2_503, 31, IvfCodes::None);
        let (by_device, by_cpu) = recalls(&case, 10, 5, None);
        assert!(by_device >= 1.0, "{element} {metric}: {by_device}");
        assert!(by_cpu >= 0.99, "{element} {metric}: the CPU looks at the same lists, {by_cpu}");
    }
}

#[test]
fn signs_find_as_much_as_on_the_cpu() {
    let signs = [1, 4].map(|bits| IvfCodes::Rabitq { bits });
    signs.into_iter().for_each(codes_find_as_much_as_on_the_cpu);
}

#[test]
fn product_codes_find_as_much_as_on_the_cpu() {
    // Groups of two, of three and four dimensions; then far too few, whose rows are compared.
    let products = [0, 37, 7].map(|subvectors| IvfCodes::Pq { bits: 4, subvectors });
    products.into_iter().for_each(codes_find_as_much_as_on_the_cpu);
}

#[test]
fn anisotropic_codes_find_as_much_as_on_the_cpu() {
    codes_find_as_much_as_on_the_cpu(IvfCodes::Scann { subvectors: 0 });
}

fn codes_find_as_much_as_on_the_cpu(codes: IvfCodes) {
    for metric in [Metric::L2, Metric::InnerProduct, Metric::Cosine] {
        let case = Case::new(kind(70, ElementType::F32, metric), 6_007, 13, codes);
        assert!(case.ivf().lists().codes.is_some(), "a kernel reads them");
        let (by_device, by_cpu) = recalls(&case, 10, 4, None);
        assert!(by_device >= by_cpu - 0.01, "{codes:?} {metric}: {by_device} for {by_cpu}");
        assert!(by_device >= 0.95, "{codes:?} {metric}: {by_device}");
    }
}

/// Bytes and product codes of 8 bits have no kernel: their lists are searched by rows.
#[test]
fn lists_of_other_codes_are_searched_by_their_rows() {
    for codes in [IvfCodes::Sq8, IvfCodes::Pq { bits: 8, subvectors: 4 }] {
        let case = Case::new(kind(16, ElementType::F32, Metric::L2), 1_201, 17, codes);
        assert!(case.ivf().lists().codes.is_none());
        assert!(recalls(&case, 3, 4, None).0 >= 1.0);
    }
}

#[test]
fn only_allowed_rows_of_lists_come() {
    for codes in [IvfCodes::None, IvfCodes::Rabitq { bits: 2 }] {
        let case = Case::new(kind(40, ElementType::F32, Metric::L2), 3_001, 11, codes);
        let mut allowed = Bitmap::new(3_001);
        (0..3_001).step_by(7).for_each(|row| {
            allowed.insert(row);
        });
        // More are asked for than these lists have.
        let (few, _) = recalls(&case, 5, 3, Some(&allowed));
        let (all, _) = recalls(&case, 400, 2, Some(&allowed));
        assert!(few >= 0.99 && all >= 1.0, "{codes:?}: {few} {all}");
    }
}

#[test]
fn lists_are_given_up_with_their_rows() {
    let case = Case::new(kind(8, ElementType::F32, Metric::L2), 500, 9, IvfCodes::None);
    let batch = Batch { queries: case.rows.row(0), k: 1, allowed: None };
    let search = || case.devices.search_lists(&case.rows, case.ivf(), &batch, 9);
    let missing = Err(AcceleratorError::NotResident);
    assert_eq!(case.devices.load_lists(&case.rows, case.ivf()), Err(AcceleratorError::NotResident));
    case.devices.load(&case.rows).expect("there is room");
    assert_eq!(search(), missing);
    let before = case.devices.devices()[0].used_bytes;
    case.devices.load_lists(&case.rows, case.ivf()).expect("there is room");
    assert!(case.devices.devices()[0].used_bytes > before);
    assert_eq!(search().map(|found| found[0][0]), Ok(0), "a row is its own nearest");
    case.devices.evict(&case.rows);
    assert_eq!(case.devices.devices()[0].used_bytes, 0);
    assert_eq!(search(), missing);
    let small = Devices::new(vec![(HostDevice::new(0), 18_200)]);
    small.load(&case.rows).expect("rows alone fit");
    let refused = small.load_lists(&case.rows, case.ivf());
    assert!(matches!(refused, Err(AcceleratorError::OutOfMemory { .. })), "{refused:?}");
}

/// Results are never truncated silently: a search returns as many as requested, or an error.
#[test]
fn more_lists_than_a_device_finds_are_refused() {
    let case = Case::new(kind(2, ElementType::F32, Metric::L2), 1_300, 1_100, IvfCodes::None);
    case.devices.load(&case.rows).expect("there is room");
    case.devices.load_lists(&case.rows, case.ivf()).expect("there is room");
    let search = |k, probes| {
        let batch = Batch { queries: case.rows.row(0), k, allowed: None };
        let found = case.devices.search_lists(&case.rows, case.ivf(), &batch, probes);
        found.map(|found| found[0][0]).map_err(|error| error.to_string())
    };
    assert_eq!(search(1, 1_024), Ok(0));
    let refused = search(1, 1_025).expect_err("one too many");
    assert!(refused.starts_with("1025 lists are asked for, and a device finds 1024"), "{refused}");
    let refused = search(2_000, 8).expect_err("too many");
    assert!(refused.starts_with("2000 neighbours"), "{refused}");
}

/// The mean squared distance of rows from their nearest centroids.
fn spread(rows: &[f32], centroids: &[f32], dim: usize) -> f64 {
    let square =
        |a: &[f32], b: &[f32]| a.iter().zip(b).map(|(a, b)| f64::from(a - b).powi(2)).sum::<f64>();
    let least = |row: &[f32]| {
        centroids.chunks_exact(dim).map(|at| square(row, at)).fold(f64::INFINITY, f64::min)
    };
    let rows = rows.chunks_exact(dim);
    rows.clone().map(least).sum::<f64>() / rows.len() as f64
}

/// Both start alike and compute the same means. Only ties from rounding can make them differ.
#[test]
fn training_on_a_device_is_that_of_the_cpu() {
    let devices = Devices::new(vec![(HostDevice::new(0), BUDGET_BYTES)]);
    let never = Cancel::never();
    for (rows, count, dim, range) in [(811, 8, 6, 0.01), (907, 30, 13, 1.0), (20, 33, 3, 1.0)] {
        let mut rng = rng(5);
        // Around the corners of a cube, more or less.
        let value = |at: usize| ((at / dim) >> (at % dim % 3) & 1) as f32;
        let values: Vec<f32> =
            (0..rows * dim).map(|at| value(at) + rng.random_range(-range..range)).collect();
        let clustering = Clustering { rows: values.clone(), dim, count, seed: 9 };
        let own = clustering.train(&never).expect("nobody stops it");
        let found = devices.train(&clustering, &never).expect("a device that works");
        let (own, found) = (spread(&values, &own, dim), spread(&values, &found, dim));
        assert!((own - found).abs() <= 0.005 * own, "{rows} rows, {count}: {found} for {own}");
    }
    assert_eq!(devices.devices()[0].used_bytes, 0);
    let clustering = Clustering { rows: vec![0.0; 12], dim: 3, count: 2, seed: 1 };
    never.cancel();
    let stopped = devices.train(&clustering, &never);
    assert!(matches!(stopped, Err(DeviceWorkError::Stopped(_))), "{stopped:?}");
}

/// A sample of 1,024 bytes, which takes 2,304 in all, on a device with room for that and nothing else.
#[test]
fn nothing_gives_way_to_training() {
    let devices = Devices::new(vec![(HostDevice::new(0), 4_096)]);
    let rows = clustered(kind(8, ElementType::F32, Metric::L2), 60, 1);
    let clustering = Clustering { rows: vec![1.0; 256], dim: 4, count: 2, seed: 1 };
    devices.train(&clustering, &Cancel::never()).expect("there is room");
    devices.load(&rows).expect("there is room");
    let refused = devices.train(&clustering, &Cancel::never());
    let expected = AcceleratorError::OutOfMemory { wanted_bytes: 2_304, budget_bytes: 1_792 };
    assert_eq!(refused, Err(DeviceWorkError::Device(expected)));
    assert!(devices.home(&rows).is_some());
}
