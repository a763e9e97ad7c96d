//! Tells where a query lies among the rows, by a sample of them.

use crate::codes::floats;
use crate::{Scratch, Vectors};
use vicinal_distance::kernels;
use vicinal_types::{Bearing, ElementType, Metric, VectorType};

/// The rows of the sample. The error of their mean is then a tenth of their spread.
const SAMPLE_ROWS: u32 = 127;

/// The same for binary vectors, with each of which every query is compared.
const BINARY_ROWS: u32 = 31;

/// A summary of some rows.
#[derive(Debug)]
pub struct Gauge(Summary);

#[derive(Debug)]
enum Summary {
    /// The mean, and the mean of the squared distances from it.
    Cloud { kind: VectorType, mean: Vec<f32>, spread: f32 },
    /// Binary vectors have no mean.
    Sample(Vectors),
}

impl Gauge {
    /// The gauge of some rows.
    ///
    /// # Panics
    /// If they are not whole vectors.
    pub fn new(vectors: &Vectors) -> Self {
        let kind = vectors.vector_type();
        if kind.element() == ElementType::Binary {
            let rows = floats::sample(vectors, BINARY_ROWS).flat_map(|row| vectors.row(row));
            let sample = Vectors::new(kind, rows.copied().collect()).expect("whole rows");
            return Self(Summary::Sample(sample));
        }
        vectors.ask_disk(floats::sample(vectors, SAMPLE_ROWS));
        let mean = floats::mean(vectors, SAMPLE_ROWS);
        let mut values = vec![0.0; kind.dim()];
        let mut spread = 0.0;
        for (count, row) in (1_u16..).zip(floats::sample(vectors, SAMPLE_ROWS)) {
            floats::decode(kind.element(), vectors.row(row), &mut values);
            spread += (kernels().l2_f32(&values, &mean) - spread) / f32::from(count);
        }
        Self(Summary::Cloud { kind, mean, spread })
    }

    /// The gauge of rows of this type, of which only the centroids of their lists are at hand.
    pub(crate) fn of_centroids(kind: VectorType, centroids: &Vectors) -> Self {
        let Summary::Cloud { mean, spread, .. } = Self::new(centroids).0 else {
            unreachable!("centroids are floats")
        };
        // Centroids have about half of the rows' spread. An error only shifts all classes alike.
        let is_unit = kind.metric() == Metric::Cosine;
        let spread = if is_unit { 1.0 - kernels().dot_f32(&mean, &mean) } else { 2.0 * spread };
        Self(Summary::Cloud { kind, mean, spread })
    }

    /// The bearing of a stored vector. Its figures may not be finite, as among equal rows.
    pub fn bearing(&self, query: &[u8], scratch: &mut Scratch) -> Bearing {
        match &self.0 {
            Summary::Sample(rows) => {
                let sum: f32 = (0..rows.len()).map(|row| rows.key(query, row)).sum();
                let average = sum / rows.len() as f32;
                Bearing { average, span: average, is_open: false, distance: 1.0 }
            }
            Summary::Cloud { kind, mean, spread } => {
                let mut values = scratch.pools.vector(kind.dim());
                floats::decode(kind.element(), query, &mut values);
                let bearing = bearing(kind.metric(), &values, mean, *spread);
                scratch.pools.put_vector(values);
                bearing
            }
        }
    }
}

fn bearing(metric: Metric, query: &[f32], mean: &[f32], spread: f32) -> Bearing {
    let kernels = kernels();
    if metric == Metric::InnerProduct {
        // The query's length changes no order, so it is taken at the length of the rows.
        let mean_square = kernels.dot_f32(mean, mean);
        let product = kernels.dot_f32(query, mean);
        let stretch = (kernels.dot_f32(query, query) / (mean_square + spread)).sqrt();
        let square = (2.0 * (mean_square - product / stretch) + spread).max(0.0);
        let span = stretch * (square + spread) / 2.0;
        return Bearing {
            average: -product,
            span,
            is_open: true,
            distance: (square / spread).sqrt(),
        };
    }
    let square = kernels.l2_f32(query, mean);
    let distance = (square / spread).sqrt();
    if metric == Metric::Cosine {
        let span = (square + spread) / 2.0;
        return Bearing { average: span - 1.0, span, is_open: false, distance };
    }
    Bearing { average: square + spread, span: square + spread, is_open: false, distance }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_average_row_has_contrast_0_and_the_query_itself_1() {
        let angles = (0..100_u8).map(|row| f32::from(row) / 50.0);
        let values = angles.flat_map(|angle| [angle.cos(), angle.sin()]);
        let bytes: bytes::Bytes = values.flat_map(f32::to_le_bytes).collect();
        for metric in [Metric::L2, Metric::Cosine, Metric::InnerProduct] {
            let kind = VectorType::new(2, ElementType::F32, metric).unwrap();
            let rows = Vectors::new(kind, bytes.clone()).unwrap();
            let bearing = Gauge::new(&rows).bearing(rows.row(7), &mut Scratch::default());
            let contrast = |row| bearing.contrast(rows.key(rows.row(7), row));
            assert!((contrast(7) - 1.0).abs() < 1e-3, "{metric}");
            assert!((0..100).map(contrast).sum::<f32>().abs() < 1e-2, "{metric}");
        }
    }
}
