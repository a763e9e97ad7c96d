//! The two ways through a column with several vectors a row.

use super::calibration::Calibration;
use super::recall::Recall;
use vicinal_types::{Effort, RecallCurve};

/// Nanoseconds for the product of two elements within a tile, and for packing an element.
const PRODUCT_NANOS: f64 = 0.025;
const PACKED_NANOS: f64 = 0.2;

/// To set out on a row, and to look up one of its vectors for 32 vectors of the query.
const ROW_NANOS: f64 = 40.0;
const CODE_NANOS: f64 = 0.8;

/// The facts of a segment and a query that decide between the ways.
#[derive(Clone, Copy, Debug)]
pub struct MultiSegment<'a> {
    /// The rows that pass.
    pub passing: u64,
    /// The mean number of vectors in a row.
    pub row_vectors: f64,
    /// The vectors of the query.
    pub query_vectors: usize,
    /// Their dimension.
    pub dim: usize,
    /// The centroids of the index.
    pub centroids: u32,
    /// Its curves by ascending k. There are none without an index.
    pub curves: &'a [RecallCurve],
}

/// The ways through one segment.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct MultiPlan {
    /// The nanoseconds for scoring all rows that pass.
    pub scan_nanos: f64,
    /// The rows that the index would have scored and the nanoseconds, if it can do what is asked.
    pub candidates: Option<(usize, f64)>,
}

impl MultiSegment<'_> {
    /// The ways to the best `k` rows.
    pub fn plan(&self, effort: Effort, k: usize) -> MultiPlan {
        let (passing, lines) = (self.passing as f64, self.query_vectors.div_ceil(32) as f64);
        let estimates = self.nanos(f64::from(self.centroids))
            + passing * (self.nanos(0.0) + lines * self.row_vectors * CODE_NANOS);
        let count = self.candidates(effort, k).filter(|count| (*count as u64) < self.passing);
        let row_nanos = self.nanos(self.row_vectors);
        MultiPlan {
            scan_nanos: passing * row_nanos,
            candidates: count.map(|count| (count, estimates + count as f64 * row_nanos)),
        }
    }

    /// How many rows must be scored for the best `k`. None if no measured number will do.
    ///
    /// A curve for more neighbours holds too. Beyond the last one, the rows grow in proportion.
    pub fn candidates(&self, effort: Effort, k: usize) -> Option<usize> {
        let target = match effort {
            Effort::Exact => return None,
            Effort::Candidates(count) => return self.curves.last().map(|_| count.max(k)),
            Effort::MinRecall(target) => target,
        };
        let of_curve = |(curve, times): (Calibration<'_>, f64)| {
            let mut efforts = curve.points.iter().map(|(effort, _)| *effort as usize);
            let effort = efforts.find(|effort| curve.recall_at(*effort) >= curve.needed(target))?;
            #[expect(clippy::cast_possible_truncation, reason = "it saturates")]
            Some((effort as f64 * times).ceil() as usize)
        };
        self.curves_for(k).filter_map(of_curve).min()
    }

    /// The recall of the best `k` rows if `count` rows are scored. Only stored rows were measured, so
    /// it has no bound.
    pub fn recall(&self, count: usize, k: usize) -> Option<Recall> {
        let of_curve = |(curve, times): (Calibration<'_>, f64)| {
            #[expect(clippy::cast_possible_truncation, reason = "it is at most the count")]
            let effort = (count as f64 / times) as usize;
            (effort >= curve.k).then(|| Recall::assumed(curve.recall_at(effort)))
        };
        self.curves_for(k).filter_map(of_curve).max_by(|a, b| a.expected.total_cmp(&b.expected))
    }

    /// The curves that hold for `k`, each with the factor of its efforts.
    fn curves_for(&self, k: usize) -> impl Iterator<Item = (Calibration<'_>, f64)> {
        let least = k.min(self.curves.last().map_or(0, |curve| curve.k as usize));
        let curves = self.curves.iter().map(Calibration::of).filter(move |curve| curve.k >= least);
        curves.map(move |curve| (curve, (k as f64 / curve.k as f64).max(1.0)))
    }

    /// The time for comparing the query with so many vectors in a row.
    fn nanos(&self, vectors: f64) -> f64 {
        let element = PACKED_NANOS + PRODUCT_NANOS * self.query_vectors as f64;
        ROW_NANOS + vectors * self.dim as f64 * element
    }
}

impl MultiPlan {
    /// The rows to score by the index, if that is faster than a scan.
    pub fn chosen(&self) -> Option<usize> {
        self.candidates.filter(|(_, nanos)| *nanos < self.scan_nanos).map(|(count, _)| count)
    }

    /// The ways by their names in EXPLAIN, with their nanoseconds.
    pub fn ways(&self) -> impl Iterator<Item = (&'static str, f64)> + use<> {
        let by_index = self.candidates.map(|(_, nanos)| ("CANDIDATES", nanos));
        [("SCAN", self.scan_nanos)].into_iter().chain(by_index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::Among;

    #[test]
    fn the_index_is_taken_where_a_curve_reaches_the_recall_and_enough_rows_pass() {
        let points = vec![(10, 0.5), (50, 0.95), (100, 0.99), (200, 1.0)];
        let curves = [RecallCurve {
            k: 10,
            among: Among::All,
            queries: 128,
            live: 0,
            points,
            visits: vec![],
        }];
        let segment = MultiSegment {
            passing: 5_000,
            row_vectors: 100.0,
            query_vectors: 32,
            dim: 128,
            centroids: 2_048,
            curves: &curves,
        };
        let chosen = |segment: MultiSegment<'_>, effort, k| segment.plan(effort, k).chosen();
        assert_eq!(chosen(segment, Effort::MinRecall(0.8), 10), Some(50));
        assert_eq!(chosen(segment, Effort::DEFAULT, 3), Some(100));
        assert_eq!(chosen(segment, Effort::DEFAULT, 25), Some(250));
        assert_eq!(chosen(segment, Effort::Candidates(5), 7), Some(7));
        assert_eq!(chosen(segment, Effort::MinRecall(1.0), 10), None);
        assert_eq!(chosen(segment, Effort::Exact, 10), None);
        assert_eq!(chosen(MultiSegment { passing: 110, ..segment }, Effort::DEFAULT, 10), None);
        assert_eq!(chosen(MultiSegment { curves: &[], ..segment }, Effort::Candidates(5), 1), None);
        let recall = segment.recall(250, 25).expect("measured");
        assert_eq!(recall, Recall::assumed(0.99));
    }
}
