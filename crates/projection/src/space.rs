//! Vectors of every element type as floats, and their keys by the column's metric.

use std::ops::Range;
use vicinal_distance::{Comparer, kernels};
use vicinal_types::{ElementType, Metric, VectorType};
use zerocopy::IntoBytes as _;

/// The largest size of an element after rescaling. No sum of squares overflows with it, and the
/// square of its inverse is no denormal number, which would be slow.
const ELEMENT_MAX: f64 = 1e15;

/// The rows and queries of a picture.
#[derive(Debug)]
pub(crate) struct Space {
    pub(crate) dim: usize,
    pub(crate) rows: Floats,
    pub(crate) queries: Floats,
    metric: Metric,
    comparer: Comparer,
}

/// Vectors, one after another.
#[derive(Debug, Default)]
pub(crate) struct Floats {
    pub(crate) values: Vec<f32>,
    /// The squared length of each. That of a binary vector is the number of its set bits.
    squares: Vec<f32>,
}

impl Floats {
    pub(crate) fn push(&mut self, vector: &[f64], square: f64) {
        self.values.extend(vector.iter().map(|value| narrow(*value)));
        self.squares.push(narrow(square));
    }

    pub(crate) fn len(&self) -> usize {
        self.squares.len()
    }
}

impl Space {
    pub(crate) fn new(dim: usize, metric: Metric) -> Self {
        // L2 orders unit vectors as cosine does, and of zeros and ones it is the Hamming distance.
        let compared_by = match metric {
            Metric::InnerProduct => Metric::InnerProduct,
            Metric::L2 | Metric::Cosine | Metric::Hamming | Metric::Jaccard => Metric::L2,
        };
        let kind = VectorType::new(
            u32::try_from(dim).expect("a dimension"),
            ElementType::F32,
            compared_by,
        );
        let comparer = Comparer::new(kind.expect("no longer than the column"), kernels());
        Self { dim, rows: Floats::default(), queries: Floats::default(), metric, comparer }
    }

    /// Brings the typical row to the size 1, so that keys neither overflow nor vanish. Scaling by
    /// the largest row would let a single outlier turn all other distances into zeros.
    pub(crate) fn rescale(&mut self) {
        let largest = |row: &[f32]| row.iter().fold(0.0_f32, |most, value| most.max(value.abs()));
        let sizes = self.rows.values.chunks_exact(self.dim).map(largest);
        let mut sizes: Vec<_> = sizes.filter(|size| *size > 0.0).collect();
        if sizes.is_empty() || self.metric == Metric::Jaccard {
            return;
        }
        let middle = (sizes.len() - 1) / 2;
        let typical = f64::from(*sizes.select_nth_unstable_by(middle, f32::total_cmp).1);
        // A power of two rounds nothing.
        let factor = (-typical.log2().round()).exp2();
        for value in self.rows.values.iter_mut().chain(&mut self.queries.values) {
            let scaled = (f64::from(*value) * factor).clamp(-ELEMENT_MAX, ELEMENT_MAX);
            *value = if scaled.abs() < ELEMENT_MAX.recip() { 0.0 } else { narrow(scaled) };
        }
    }

    /// The keys of some vectors and some rows, vector by vector. Smaller keys are nearer.
    pub(crate) fn keys(
        &self,
        (from, own): (&Floats, Range<usize>),
        rows: Range<usize>,
        keys: &mut Vec<f32>,
    ) {
        let floats = |range: &Range<usize>| range.start * self.dim..range.end * self.dim;
        let (left, right) = (&from.values[floats(&own)], &self.rows.values[floats(&rows)]);
        keys.resize(own.len() * rows.len(), 0.0);
        self.comparer.keys_many(left.as_bytes(), right.as_bytes(), keys);
        if self.metric != Metric::Jaccard {
            return;
        }
        for (keys, own_bits) in keys.chunks_exact_mut(rows.len()).zip(&from.squares[own]) {
            for (differing, bits) in keys.iter_mut().zip(&self.rows.squares[rows.clone()]) {
                let in_either = (own_bits + bits + *differing) / 2.0;
                *differing /= in_either.max(1.0);
            }
        }
    }
}

/// The nearest finite float.
#[expect(clippy::cast_possible_truncation, reason = "rounding is meant")]
pub(crate) fn narrow(value: f64) -> f32 {
    (value as f32).clamp(f32::MIN, f32::MAX)
}
