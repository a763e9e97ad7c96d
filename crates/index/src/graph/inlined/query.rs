//! A query made ready for estimates.

use super::origin::Origin;
use crate::codes::floats;
use vicinal_distance::kernels;
use vicinal_types::{Metric, VectorType};

/// The tables of one query, and memory to make the next.
#[derive(Debug, Default)]
pub(super) struct Query {
    /// The difference from the rows' mean, rotated.
    rotated: Vec<f32>,
    sums: Vec<f32>,
    /// For every four dimensions the sums of each subset of their values, as
    /// bytes.
    pub(super) tables: Vec<u8>,
    /// The sum of signs is `scale` times the sum of table entries plus `shift`.
    pub(super) scale: f32,
    pub(super) shift: f32,
    /// The key of the query and the rows' mean.
    pub(super) mean_key: f32,
    /// How many times as long as the rows it is, under inner product; else 1. Estimates are good
    /// for queries that lie among the rows, so they are made for this length and scaled back.
    pub(super) stretch: f32,
    /// The squared distance from a row is about the first plus the second times the row's key.
    squared: (f32, f32),
}

impl Query {
    /// Rotates a stored vector and makes its tables.
    pub(super) fn prepare(&mut self, kind: VectorType, stored: &[u8], origin: &Origin) {
        let (kernels, mean) = (kernels(), origin.mean.floats());
        self.rotated.clear();
        self.rotated.resize(origin.rotation.rotated_dim(), 0.0);
        let values = &mut self.rotated[..kind.dim()];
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
        origin.rotation.rotate(&mut self.rotated);
        self.make_tables();
    }

    /// About the squared distance of a row with this key.
    #[inline]
    pub(super) fn squared_distance(&self, key: f32) -> f32 {
        (self.squared.0 + self.squared.1 * key).max(0.0)
    }

    /// Whether a row with this key is nearer than the rows' mean.
    pub(super) fn is_nearer_than_mean(&self, key: f32) -> bool {
        self.squared_distance(key) < kernels().dot_f32(&self.rotated, &self.rotated)
    }

    /// An entry is the sum of a subset less half of the sum of all four values, which is half of
    /// their sum with signs. So all tables lie around zero and are rounded in one pass.
    fn make_tables(&mut self) {
        let Self { rotated, sums, tables, .. } = self;
        sums.resize(4 * rotated.len(), 0.0);
        tables.resize(4 * rotated.len(), 0);
        kernels().subset_sums(rotated, sums);
        for sums in sums.as_chunks_mut::<16>().0 {
            let half = sums[15] / 2.0;
            sums.iter_mut().for_each(|sum| *sum -= half);
        }
        let (_, largest) = kernels().min_max(sums);
        let steps = if largest > 0.0 { 127.0 / largest } else { 0.0 };
        kernels().quantise_u8(sums, -largest, steps, tables);
        self.scale = 2.0 * largest / 127.0;
        self.shift = -2.0 * largest * (rotated.len() / 4) as f32;
    }
}
