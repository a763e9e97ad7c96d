//! Tells how much farther than its nearest lists a query must look.
//!
//! A query that lies among the rows has few near lists. One that is unlike the rows has many at
//! about the same distance, and its neighbours are spread over all of them. So a search reads the
//! lists that its effort counts, and then those whose keys lie within a margin.

use crate::kmeans::coarse::{Coarse, CoarseScratch};
use crate::neighbors::Ranked;

/// A margin begins at the mean of so many of the least keys. The least alone varies too much.
pub(super) const NEAREST: usize = 8;

/// So many centroids stand in for queries.
const SAMPLES: usize = 32;

/// The keys of rows spread wider than those of centroids, which are means.
const WIDENING: f32 = 1.5;

/// For each number of lists, the margin within which a query among the rows has about so many.
#[derive(Debug)]
pub(super) struct Margins(Vec<f32>);

impl Margins {
    /// For centroids whose keys are distances.
    pub(super) fn new(coarse: &Coarse) -> Self {
        let (centroids, mut scratch) = (coarse.centroids(), CoarseScratch::default());
        let (all, mut values) =
            (centroids.len() as usize, vec![0.0; centroids.vector_type().dim()]);
        let mut gaps = vec![Vec::with_capacity(SAMPLES); all.saturating_sub(1)];
        for list in (0..centroids.len()).step_by(all.div_ceil(SAMPLES).max(1)) {
            coarse.centroid(list, &mut values);
            let others = coarse.nearest(&values, all, &mut scratch).get(1..).unwrap_or_default();
            let begin = begin(others);
            gaps.iter_mut().zip(others).for_each(|(gaps, other)| gaps.push(other.key() - begin));
        }
        let median = |mut gaps: Vec<f32>| {
            gaps.sort_unstable_by(f32::total_cmp);
            gaps.get(gaps.len() / 2).copied().unwrap_or_default()
        };
        Self(gaps.into_iter().map(|gaps| WIDENING * median(gaps)).collect())
    }

    /// A search that wants so many lists also reads those with a key below this.
    pub(super) fn limit(&self, nearest: &[Ranked], lists: usize) -> f32 {
        let margin = self.0.get(lists - 1).or(self.0.last());
        begin(nearest) + margin.copied().unwrap_or_default()
    }
}

fn begin(nearest: &[Ranked]) -> f32 {
    let least = &nearest[..nearest.len().min(NEAREST)];
    least.iter().map(|of| of.key()).sum::<f32>() / least.len().max(1) as f32
}

#[cfg(test)]
mod tests {
    use crate::far::{Allowed, FarLists};
    use vicinal_types::{ElementType, Metric, VectorType};
    use zerocopy::IntoBytes;

    /// The lists that a search reads, of 100 that lie on a ring.
    fn read(query: [f32; 2], effort: usize) -> usize {
        let on_ring = |at: u8| (f32::from(at) * std::f32::consts::TAU / 100.0).sin_cos();
        let ring: Vec<f32> = (0..100).flat_map(|at| <[f32; 2]>::from(on_ring(at))).collect();
        let kind = VectorType::new(2, ElementType::F32, Metric::L2).expect("a type");
        let lists = FarLists::new(kind, ring.as_bytes().to_vec().into(), &[50; 100], 5);
        let allowed = Allowed { mask: None, rows: &[] };
        lists.expect("lists").probe(query.as_bytes(), (10, effort), allowed).lists.len()
    }

    #[test]
    fn a_query_that_is_about_as_far_from_all_lists_reads_more_of_them() {
        assert!((16..=22).contains(&read([0.0, 1.0], 16)), "among the rows");
        assert!((30..=60).contains(&read([0.0, 0.25], 16)), "away from them");
        assert_eq!(read([0.0, 0.01], 16), 100, "in the middle");
        assert_eq!(read([0.0, 1.0], 500), 100);
    }
}
