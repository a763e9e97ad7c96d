//! How vectors are stored in records: as packed codes of a byte a dimension, if these are smaller and
//! tell the rows apart. Otherwise they keep the rows' format, except that binary32 is rounded to half
//! its size. Rows that 16 bits cannot tell apart keep all 32. The nearest results are reranked by
//! their rows.

use super::origin::Origin;
use super::packed::Packer;
use super::probes::{Probes, WANTED};
use crate::codes::floats;
use crate::neighbors::Ranked;
use crate::{Vectors, Work};
use half::f16;
use rayon::prelude::*;
use vicinal_distance::{Comparer, PACKED_TERMS_BYTES, PackedBits, kernels};
use vicinal_types::{ElementType, Metric, VectorType};

/// binary16 has enough range if the largest value of all rows is within these limits. Above them it
/// overflows, and below them it loses precision.
const F16_LARGEST: std::ops::Range<f32> = 0.01..60_000.0;

const F16_MAX: f32 = f16::MAX.to_f32_const();

/// If records hold rounded vectors, one extra row is reranked per this many results.
const RERANKED_PART: usize = 4;

/// Rows that must be compared again before their keys say how large rounding errors are.
const ERROR_SAMPLES_MIN: usize = 10;

/// The same if other segments have most of the answer. The margin is then wider.
const BEATEN_SAMPLES_MIN: usize = 4;

/// A rounded key is taken to be off by at most this many times the largest error seen.
pub(super) const ERROR_MARGIN: f32 = 8.0;

/// The same for packed codes. Their errors are larger, but normally distributed.
pub(super) const PACKED_MARGIN: f32 = 1.5;

/// The part of the true neighbours that must be among the rows compared again.
const FOUND_MIN: f32 = 0.997;

/// Values that are rounded at once.
const VALUES: usize = 64;

/// The form of a vertex's own vector.
#[derive(Clone, Debug)]
pub(super) enum Own {
    Plain(Comparer),
    /// A code of [`PackedBits::Eight`].
    Packed(Packer),
}

impl Own {
    /// The smallest form. `packer` is that of [`fine_packer`].
    pub(super) fn choose(vectors: &Vectors, probes: &Probes, packer: Option<&Packer>) -> Self {
        let kind = vectors.vector_type();
        let packed = packer.cloned().map(Self::Packed);
        let smaller = packed.filter(|packed| packed.bytes() < kind.row_bytes().min(2 * kind.dim()));
        smaller.unwrap_or_else(|| Self::Plain(Comparer::new(choose(vectors, probes), kernels())))
    }

    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Plain(comparer) => comparer.vector_type().row_bytes(),
            Self::Packed(packer) => packer.dim() + PACKED_TERMS_BYTES,
        }
    }
}

/// A packer, if its codes of eight bits tell the rows apart.
pub(super) fn fine_packer(vectors: &Vectors, probes: &Probes, origin: &Origin) -> Option<Packer> {
    let packer = Packer::around_mean(vectors.vector_type(), origin);
    let found = probes.found_by(2 * WANTED, packer.keys(vectors, origin, PackedBits::Eight));
    (found >= FOUND_MIN).then_some(packer)
}

/// How many rounded vectors are compared again to find the `k` nearest rows.
pub(super) fn reranked(k: usize) -> usize {
    k + k.div_ceil(RERANKED_PART)
}

/// Replaces sorted keys of rounded vectors by exact keys, and sorts them again.
///
/// Rows behind the first `needed` are dropped unread if rounding cannot explain their distance
/// from these. Reading rows takes up to a fifth of a short search. The ascending keys from
/// `elsewhere` count among the needed ones.
pub(super) fn compare_again(
    vectors: &Vectors,
    (query, elsewhere): (&[u8], &[f32]),
    (needed, margin): (usize, f32),
    found: &mut Vec<Ranked>,
    work: &mut Work,
) {
    let needed = needed.max(ERROR_SAMPLES_MIN);
    let share = share(found, elsewhere, needed);
    let (mut error, mut round) = (0.0_f32, 0..share.max(BEATEN_SAMPLES_MIN).min(found.len()));
    // The rows of a round are asked for together.
    while !round.is_empty() {
        let (read, rest) = found.split_at_mut(round.end);
        vectors.ask_disk(read[round.start..].iter().map(|found| found.id()));
        read[round.start..].iter().for_each(|found| vectors.ask_memory(found.id()));
        for found in &mut read[round.start..] {
            let key = vectors.key(query, found.id());
            error = error.max((key - found.key()).abs());
            *found = Ranked::new(key, found.id());
        }
        read.sort_unstable();
        let farthest = last_needed(read, elsewhere, needed);
        let margin = margin * (ERROR_SAMPLES_MIN as f32 / read.len() as f32).sqrt().max(1.0);
        let is_beyond = |of: &Ranked| of.key() > farthest + margin * error;
        round = round.end..round.end + rest.partition_point(|of| !is_beyond(of));
    }
    found.truncate(round.end);
    work.distances += found.len() as u64;
}

/// How many own keys are among the `needed` smallest of two ascending lists.
fn share(own: &[Ranked], elsewhere: &[f32], needed: usize) -> usize {
    let rivals = (0..needed).rev().map(|at| elsewhere.get(at));
    let pairs = own.iter().zip(rivals);
    pairs.take_while(|(own, rival)| rival.is_none_or(|rival| own.key() <= *rival)).count()
}

/// The largest of those keys, or infinity if there are too few.
fn last_needed(own: &[Ranked], elsewhere: &[f32], needed: usize) -> f32 {
    let (own, _) = own.split_at(share(own, elsewhere, needed));
    let Some(others) = elsewhere.get(..needed - own.len()) else { return f32::INFINITY };
    let lasts = own.last().map(|own| own.key()).into_iter().chain(others.last().copied());
    lasts.fold(f32::NEG_INFINITY, f32::max)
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

/// Converts a row to the format of records. Values beyond the range of binary16 are clamped.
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

#[cfg(test)]
mod tests {
    use super::*;
    use zerocopy::IntoBytes;

    /// Compares thirteen rows again. Row `r` has the key `r + 1`, but the last has the key `last`.
    fn nearest(error: f32, last: f32, elsewhere: &[f32]) -> Vec<u32> {
        let values: Vec<f32> = (1..=12).map(|key| -(key as f32)).chain([-last]).collect();
        let kind = VectorType::new(1, ElementType::F32, Metric::InnerProduct).expect("a type");
        let vectors = Vectors::new(kind, values.as_bytes().to_vec().into()).expect("whole rows");
        let mut found = (0..13).map(|row| Ranked::new(row as f32 + 1.0 + error, row)).collect();
        compare_again(
            &vectors,
            (1.0_f32.as_bytes(), elsewhere),
            (10, ERROR_MARGIN),
            &mut found,
            &mut Work::default(),
        );
        found.into_iter().map(Ranked::id).collect()
    }

    #[test]
    fn spare_rows_are_read_only_if_rounding_may_have_misplaced_them() {
        assert_eq!(nearest(0.01, 13.0, &[]), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
        assert_eq!(nearest(0.5, 9.5, &[]), [0, 1, 2, 3, 4, 5, 6, 7, 8, 12, 9, 10, 11]);
    }

    #[test]
    fn rows_that_lose_against_other_segments_are_not_read() {
        assert_eq!(nearest(0.01, 13.0, &[0.5, 1.5, 2.5, 3.5, 20.0]), [0, 1, 2, 3, 4, 5]);
        assert_eq!(nearest(0.01, 13.0, &[0.0; 10]), [0, 1, 2, 3]);
        assert_eq!(nearest(0.01, 13.0, &[20.0; 10]).len(), 10);
    }
}
