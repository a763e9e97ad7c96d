//! A query made ready for estimates.

use super::origin::Origin;
use crate::codes::floats;
use crate::lines::Lines;
use vicinal_distance::kernels;
use vicinal_types::{Metric, VectorType};

/// The tables of one query, and memory to make the next.
#[derive(Debug, Default)]
pub(super) struct Query {
    /// The difference from the rows' mean, rotated.
    rotated: Lines,
    /// For every four dimensions the sums of each subset of their values, as
    /// bytes.
    pub(super) tables: Lines,
    /// The sum of signs is `scale` times the sum of table entries plus `shift`.
    pub(super) scale: f32,
    pub(super) shift: f32,
    /// The key of the query and the rows' mean.
    pub(super) mean_key: f32,
    /// For inner product, the ratio of the query's length to the rows'; otherwise 1. Estimates are
    /// good for queries that lie among the rows, so they are made at the rows' length and scaled
    /// back.
    pub(super) stretch: f32,
    /// `(a, b)` such that the squared distance to a row is about `a + b · key`.
    squared: (f32, f32),
}

impl Query {
    /// Rotates a stored vector and makes its tables.
    pub(super) fn prepare(&mut self, kind: VectorType, stored: &[u8], origin: &Origin) {
        self.rotate(kind, stored, origin);
        let rotated = self.rotated.floats();
        self.tables.resize(4 * rotated.len());
        let largest = kernels().sign_tables(rotated, self.tables.bytes_mut());
        self.scale = 2.0 * largest / 127.0;
        self.shift = -2.0 * largest * (rotated.len() / 4) as f32;
    }

    /// Rotates a stored vector, and leaves the tables as they are.
    pub(super) fn rotate(&mut self, kind: VectorType, stored: &[u8], origin: &Origin) {
        let (kernels, mean) = (kernels(), origin.mean.floats());
        let dim = origin.rotation.rotated_dim();
        self.rotated.resize(4 * dim);
        let rotated = self.rotated.floats_mut();
        let (values, padding) = rotated.split_at_mut(kind.dim());
        padding.fill(0.0);
        floats::decode(kind.element(), stored, values);
        (self.mean_key, self.stretch, self.squared) = match kind.metric() {
            Metric::L2 => (kernels.l2_f32(values, mean), 1.0, (0.0, 1.0)),
            Metric::Cosine => (-kernels.dot_f32(values, mean), 1.0, (2.0, 2.0)),
            Metric::InnerProduct | Metric::Hamming | Metric::Jaccard => {
                let own = kernels.dot_f32(values, values);
                let stretch = Some(own.sqrt() / origin.length).filter(|times| times.is_normal());
                let stretch = stretch.unwrap_or(1.0);
                (-kernels.dot_f32(values, mean), stretch, (2.0 * own, 2.0 * stretch))
            }
        };
        let stretch = self.stretch;
        values.iter_mut().zip(mean).for_each(|(value, mean)| *value -= stretch * mean);
        origin.rotation.rotate(rotated);
    }

    pub(super) fn rotated(&self) -> &[f32] {
        self.rotated.floats()
    }

    /// About the squared distance of a row with this key.
    #[inline]
    pub(super) fn squared_distance(&self, key: f32) -> f32 {
        (self.squared.0 + self.squared.1 * key).max(0.0)
    }

    /// Whether a row with this key is nearer than the rows' mean.
    pub(super) fn is_nearer_than_mean(&self, key: f32) -> bool {
        self.squared_distance(key) < self.distance_to_mean().powi(2)
    }

    pub(super) fn distance_to_mean(&self) -> f32 {
        kernels().dot_f32(self.rotated.floats(), self.rotated.floats()).sqrt()
    }
}
