//! How vectors stand in records: as the rows do, but for binary32, of which
//! half the bits are kept. The nearest are compared again by their rows then.
//! Rows that 16 bits do not tell apart keep all 32.

use super::probes::{Probes, WANTED};
use crate::Vectors;
use crate::codes::floats;
use half::f16;
use rayon::prelude::*;
use vicinal_distance::{Comparer, kernels};
use vicinal_types::{ElementType, Metric, VectorType};

/// Between these, the largest value of all rows leaves binary16 enough range on
/// either side: above it overflows, below it loses its precision.
const F16_LARGEST: std::ops::Range<f32> = 0.01..60_000.0;

const F16_MAX: f32 = f16::MAX.to_f32_const();

/// One more row for so many is compared again where records hold rounded vectors.
const RERANKED_PART: usize = 4;

/// The part of the true neighbours that must be among the rows compared again.
const FOUND_MIN: f32 = 0.997;

/// Values that are rounded at once.
const VALUES: usize = 64;

/// How many rounded vectors are compared again to find the `k` nearest rows.
pub(super) fn reranked(k: usize) -> usize {
    k + k.div_ceil(RERANKED_PART)
}

/// The type of the vectors in records.
pub(super) fn choose(vectors: &Vectors, probes: &Probes) -> VectorType {
    let kind = vectors.vector_type();
    if kind.element() != ElementType::F32 {
        return kind;
    }
    let largest = (0..vectors.len()).into_par_iter().fold(
        || (vec![0.0; kind.dim()], 0.0_f32),
        |(mut values, largest), row| {
            floats::decode(kind.element(), vectors.row(row), &mut values);
            let all = values.iter().fold(largest, |largest, value| largest.max(value.abs()));
            (values, all)
        },
    );
    let largest = largest.map(|(_, largest)| largest).reduce(|| 0.0, f32::max);
    let fits = F16_LARGEST.contains(&largest);
    let halves = with_element(kind, if fits { ElementType::F16 } else { ElementType::Bf16 });
    let comparer = Comparer::new(halves, kernels());
    let [mut first, mut second] = [0; 2].map(|_| vec![0; halves.row_bytes()]);
    let found = probes.found_by(reranked(WANTED), |a, b| {
        convert(kind, vectors.row(a), halves, &mut first);
        convert(kind, vectors.row(b), halves, &mut second);
        comparer.key(&first, &second)
    });
    if found >= FOUND_MIN { halves } else { kind }
}

/// The same vectors with other elements.
pub(super) fn with_element(kind: VectorType, element: ElementType) -> VectorType {
    #[expect(clippy::cast_possible_truncation, reason = "a dimension is at most DIM_MAX")]
    let dim = kind.dim() as u32;
    VectorType::new(dim, element, kind.metric()).expect("halves go with what floats go with")
}

/// The same vectors, compared by another metric.
pub(super) fn with_metric(kind: VectorType, metric: Metric) -> VectorType {
    #[expect(clippy::cast_possible_truncation, reason = "a dimension is at most DIM_MAX")]
    let dim = kind.dim() as u32;
    VectorType::new(dim, kind.element(), metric).expect("all numbers have L2")
}

/// Writes a row as it stands in records; what is beyond binary16 becomes its largest.
pub(super) fn convert(kind: VectorType, row: &[u8], stored: VectorType, out: &mut [u8]) {
    if stored.element() == kind.element() {
        return out.copy_from_slice(row);
    }
    let largest = if stored.element() == ElementType::F16 { F16_MAX } else { f32::MAX };
    for (row, out) in row.chunks(4 * VALUES).zip(out.chunks_mut(2 * VALUES)) {
        let values = &mut [0.0; VALUES][..row.len() / 4];
        floats::decode(ElementType::F32, row, values);
        values.iter_mut().for_each(|value| *value = value.clamp(-largest, largest));
        floats::encode(stored.element(), values, out);
    }
}
