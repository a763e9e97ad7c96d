//! Made-up rows, with queries that are harder than those rows are as queries.

use super::data::Source;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use vicinal_files::Matrix;

/// Enough for a graph, and few enough to build it in seconds.
const ROWS_MAX: usize = 20_000;

/// Random directions in so many dimensions are all about equally far apart.
const DIM: usize = 96;

/// So few that a server has answered them before it has learned much.
const QUERIES: usize = 200;

/// Each has 25 documents, which are about equally near to a new one.
const TOPICS: usize = 20;

/// More than a usual k, so that a stored row finds all its neighbours in its own document.
const DOCUMENT_ROWS: usize = 40;

/// More than the links of a vertex, so that few links leave a cluster.
const CLUSTER_ROWS: usize = 100;

/// Every run has the same rows.
const SEED: u64 = 1;

/// A kind of rows and queries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Case {
    /// Documents of 40 similar rows each. The queries are new documents.
    Chunks,
    /// Tight clusters, and one row in a hundred far from them. Those rows are the queries.
    Outliers,
    /// The rows vary mostly in a few dimensions. The queries vary in all alike.
    Unlike,
}

impl Case {
    /// Makes the rows, at most `limit` of them, and the queries.
    pub(super) fn make(self, limit: usize) -> Source {
        let row_count = limit.min(ROWS_MAX);
        let mut noise = Noise(SmallRng::seed_from_u64(SEED));
        match self {
            Self::Chunks => {
                let topics = noise.anywhere(TOPICS);
                let documents = noise.around(&topics, row_count.div_ceil(DOCUMENT_ROWS), 0.7);
                let base = noise.around(&documents, row_count, 0.2);
                let sets = vec![("documents".into(), noise.around(&topics, QUERIES, 0.7))];
                Source { name: "chunks".into(), base, sets }
            }
            Self::Outliers => {
                let direction = noise.anywhere(1);
                let centers = noise.around(&direction, row_count.div_ceil(CLUSTER_ROWS), 0.5);
                let outliers = noise.anywhere(centers.rows);
                let mut base = noise.around(&centers, row_count - outliers.rows, 0.1);
                base.rows += outliers.rows;
                base.values.extend_from_slice(&outliers.values);
                Source { name: "outliers".into(), base, sets: vec![("outliers".into(), outliers)] }
            }
            Self::Unlike => {
                let base = noise.fading(row_count);
                let queries = noise.anywhere(QUERIES);
                Source { name: "unlike".into(), base, sets: vec![("unlike".into(), queries)] }
            }
        }
    }
}

/// Draws vectors from normal distributions.
struct Noise(SmallRng);

impl Noise {
    /// Draws standard normal values, by the method of Box and Muller.
    fn anywhere(&mut self, rows: usize) -> Matrix<f32> {
        let values = (0..rows * DIM).map(|_| {
            let radius = (-2.0 * (1.0 - self.0.random::<f32>()).ln()).sqrt();
            radius * (std::f32::consts::TAU * self.0.random::<f32>()).cos()
        });
        Matrix { rows, dim: DIM, values: values.collect() }
    }

    /// Draws around each of the centers in turn.
    fn around(&mut self, centers: &Matrix<f32>, rows: usize, spread: f32) -> Matrix<f32> {
        let mut drawn = self.anywhere(rows);
        for (value, center) in drawn.values.iter_mut().zip(centers.values.iter().cycle()) {
            *value = center + spread * *value;
        }
        drawn
    }

    /// Draws with less spread in each further dimension, as along the main axes of embeddings.
    fn fading(&mut self, rows: usize) -> Matrix<f32> {
        let mut drawn = self.anywhere(rows);
        for (at, value) in drawn.values.iter_mut().enumerate() {
            *value /= (4 + at % DIM) as f32;
        }
        drawn
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROWS: usize = 2_000;

    /// Counts the rows whose cosine with the query is above `least`.
    fn near_count(base: &Matrix<f32>, query: &[f32], least: f32) -> usize {
        let dot = |a: &[f32], b: &[f32]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f32>();
        let cosine = |row: &[f32]| dot(row, query) / (dot(row, row) * dot(query, query)).sqrt();
        assert_eq!((base.rows, base.values.len()), (ROWS, ROWS * DIM));
        base.values.chunks(DIM).filter(|row| cosine(row) > least).count()
    }

    #[test]
    fn a_chunk_has_siblings_and_a_new_document_has_none() {
        let Source { base, sets, .. } = Case::Chunks.make(ROWS);
        assert_eq!(near_count(&base, base.row(0), 0.9), DOCUMENT_ROWS);
        assert_eq!(near_count(&base, sets[0].1.row(0), 0.9), 0);
    }

    #[test]
    fn an_outlier_is_near_only_to_itself() {
        let Source { base, sets, .. } = Case::Outliers.make(ROWS);
        assert_eq!(near_count(&base, base.row(0), 0.5), ROWS - sets[0].1.rows);
        assert_eq!(near_count(&base, sets[0].1.row(0), 0.5), 1);
    }

    #[test]
    fn a_row_has_nearer_neighbours_than_an_unlike_query() {
        let Source { base, sets, .. } = Case::Unlike.make(ROWS);
        assert!(near_count(&base, base.row(0), 0.45) > 2);
        assert_eq!(near_count(&base, sets[0].1.row(0), 0.45), 0);
    }
}
