//! Where the estimates of a graph are measured from.

use crate::Vectors;
use crate::codes::floats;
use crate::codes::rotation::{DIM_MULTIPLE, Rotation};
use crate::words::Words;
use vicinal_distance::kernels;
use vicinal_types::{Metric, VectorType};

/// Dimensions of codes at least: short vectors get more than one bit a dimension.
const ROTATED_DIM_MIN: usize = 128;

/// Rows sampled for the mean.
const MEAN_ROWS: u32 = 16_384;

/// Rows sampled for the typical length. They are read whenever a graph is opened.
const LENGTH_ROWS: u32 = 32;

/// Rows are encoded after subtracting their mean and rotating.
#[derive(Clone, Debug)]
pub(super) struct Origin {
    pub(super) mean: Words,
    pub(super) rotation: Rotation,
    /// The median length of the rows under inner product; else 1.
    pub(super) length: f32,
}

impl Origin {
    pub(super) fn new(vectors: &Vectors, seed: u64) -> Self {
        Self::at(Words::from_floats(&mean(vectors)), vectors, seed)
    }

    /// An origin with a stored mean.
    pub(super) fn at(mean: Words, vectors: &Vectors, seed: u64) -> Self {
        let kind = vectors.vector_type();
        let lengths =
            (kind.metric() == Metric::InnerProduct).then(|| floats::lengths(vectors, LENGTH_ROWS));
        let length = lengths.and_then(|lengths| lengths.get(lengths.len() / 2).copied());
        Self {
            mean,
            rotation: Rotation::new(rotated_dim(kind), seed),
            length: length.unwrap_or(1.0),
        }
    }

    /// Subtracts the mean from a stored vector and writes it rotated. Returns the product of that
    /// difference and the mean.
    pub(super) fn rotate(&self, kind: VectorType, stored: &[u8], out: &mut [f32]) -> f32 {
        let (values, padding) = out.split_at_mut(kind.dim());
        padding.fill(0.0);
        floats::decode(kind.element(), stored, values);
        values.iter_mut().zip(self.mean.floats()).for_each(|(value, mean)| *value -= mean);
        let mean_dot = kernels().dot_f32(values, self.mean.floats());
        self.rotation.rotate(out);
        mean_dot
    }
}

/// Dimensions of the codes.
pub(super) fn rotated_dim(kind: VectorType) -> usize {
    kind.dim().next_multiple_of(DIM_MULTIPLE).max(ROTATED_DIM_MIN)
}

/// The mean of a sample of the rows.
pub(super) fn mean(vectors: &Vectors) -> Vec<f32> {
    floats::mean(vectors, MEAN_ROWS)
}
