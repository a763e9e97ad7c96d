//! Settings that are fixed before the first row is inserted.

use crate::Vectors;
use crate::codes::floats;
use crate::graph::inlined::contrast::Contrast;
use crate::graph::inlined::landmarks::Landmarks;
use crate::graph::inlined::origin::{Origin, rotated_dim};
use crate::graph::inlined::probes::Probes;
use crate::graph::inlined::records::{Layout, degree};
use crate::graph::inlined::stored;
use vicinal_distance::{Comparer, kernels};
use vicinal_types::{Cancel, GraphParams, Metric, VectorType};

/// How rows are stored in records and compared.
#[derive(Debug)]
pub(super) struct Frame {
    pub(super) kind: VectorType,
    /// Compares rows in the caller's format.
    pub(super) rows: Comparer,
    /// The type of the vectors in records.
    pub(super) stored: VectorType,
    pub(super) comparer: Comparer,
    /// The comparer for choosing links. Vectors of equal length use L2, whatever the search metric.
    pub(super) of_links: Comparer,
    /// The rows' common squared length, if keys are products but links use L2.
    squared_length: Option<f32>,
    pub(super) layout: Layout,
    /// The layout of landmark blocks.
    pub(super) landmarks: Layout,
    /// The origin of estimates, derived from the first rows.
    pub(super) origin: Origin,
    /// The spread of the first rows. Their usual contrast is unknown.
    pub(super) contrast: Contrast,
}

impl Frame {
    /// Derives the settings from a sample of the rows.
    pub(super) fn new(params: GraphParams, sample: &Vectors) -> Self {
        let kind = sample.vector_type();
        let probes = Probes::new(sample, &Cancel::never()).expect("nobody cancels");
        let (stored, rotated_dim) = (stored::choose(sample, &probes), rotated_dim(kind));
        let origin = Origin::new(sample, params.seed);
        let has_one_length = kind.metric() != Metric::L2 && floats::orders_by_distance(sample);
        let squared_length = has_one_length.then(|| origin.length.powi(2));
        let of_links =
            if has_one_length { stored::with_metric(stored, Metric::L2) } else { stored };
        Self {
            kind,
            rows: Comparer::new(kind, kernels()),
            stored,
            comparer: Comparer::new(stored, kernels()),
            of_links: Comparer::new(of_links, kernels()),
            squared_length,
            layout: Layout::new(stored.row_bytes(), rotated_dim, degree(params)),
            landmarks: Landmarks::layout(rotated_dim),
            contrast: Contrast::around(origin.mean.floats(), sample),
            origin,
        }
    }

    /// The key of a link from the key of its ends, and the other way round.
    pub(super) fn link_key(&self, key: f32) -> f32 {
        // |a - b|² = 2 |a|² - 2 a · b, and keys are -a · b.
        self.squared_length.map_or(key, |squared| 2.0 * (squared + key))
    }

    pub(super) fn key_of_link(&self, key: f32) -> f32 {
        self.squared_length.map_or(key, |squared| key / 2.0 - squared)
    }

    /// Rotates the vector that a record begins with, see [`Origin::rotate`].
    pub(super) fn rotate(&self, record: &[u8], out: &mut [f32]) -> f32 {
        self.origin.rotate(self.stored, &record[self.layout.vector.clone()], out)
    }
}
