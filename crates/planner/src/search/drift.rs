//! How users' queries fare at the efforts of an index's curve. It is shown to people; no search goes
//! by it.

use vicinal_types::RecallCurve;

/// The weight of the curve in users' queries, and the queries before a drift is told.
const CURVE_QUERIES: f64 = 64.0;

/// Beyond this many queries, older ones lose weight, because workloads change.
const QUERIES_MAX: f64 = 2_048.0;

/// The results of users' queries at the efforts of a curve.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Learned {
    /// Queries, older ones counted less.
    pub queries: f64,
    /// For each point of the curve, the sum of the queries' miss rates, each 0 to 1.
    pub missed: Vec<f64>,
}

impl Learned {
    /// Adds the recall of one query at each point. Results for a different curve are discarded.
    pub fn add(&mut self, recalls: &[f32]) {
        if self.missed.len() != recalls.len() {
            *self = Self { queries: 0.0, missed: vec![0.0; recalls.len()] };
        }
        let kept = if self.queries >= QUERIES_MAX { 0.5 } else { 1.0 };
        self.queries = self.queries * kept + 1.0;
        for (missed, recall) in self.missed.iter_mut().zip(recalls) {
            *missed = *missed * kept + 1.0 - f64::from(*recall);
        }
    }

    /// The curve of the stored rows and these queries together. `None` without queries.
    #[expect(clippy::cast_possible_truncation, reason = "recalls, and some thousand queries")]
    pub fn curve(&self, measured: &RecallCurve) -> Option<RecallCurve> {
        if self.queries < 1.0 || self.missed.len() != measured.points.len() {
            return None;
        }
        let mut curve = RecallCurve { live: self.queries.round() as u32, ..measured.clone() };
        for ((_, recall), missed) in curve.points.iter_mut().zip(&self.missed) {
            let found = f64::from(*recall) * CURVE_QUERIES + self.queries - missed;
            *recall = (found / (CURVE_QUERIES + self.queries)) as f32;
        }
        Some(curve)
    }

    /// How much more users' queries miss than rows did, at the point where the curve reaches
    /// `target`. Negative if they miss less. `None` while there are too few queries.
    pub fn drift(&self, measured: &RecallCurve, target: f32) -> Option<f64> {
        if self.queries < CURVE_QUERIES || self.missed.len() != measured.points.len() {
            return None;
        }
        let at = measured.points.iter().position(|(_, recall)| *recall >= target)?;
        Some(self.missed[at] / self.queries - (1.0 - f64::from(measured.points[at].1)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::Among;

    #[test]
    fn drift_is_what_recent_queries_miss_beyond_what_rows_did() {
        let points = vec![(10, 0.90), (20, 0.95), (40, 0.99)];
        let curve =
            RecallCurve { k: 10, among: Among::All, queries: 256, live: 0, points, visits: vec![] };
        let mut learned = Learned::default();
        assert_eq!(learned.curve(&curve), None);
        (0..63).for_each(|_| learned.add(&[0.8, 0.9, 0.9]));
        assert_eq!(learned.drift(&curve, 0.95), None, "too few");
        learned.add(&[0.8, 0.9, 0.9]);
        assert!((learned.drift(&curve, 0.95).unwrap() - 0.05).abs() < 1e-6);
        assert!((learned.curve(&curve).unwrap().points[0].1 - 0.85).abs() < 1e-6, "half of each");
        assert_eq!(learned.drift(&curve, 0.999), None, "the curve ends before");
        (0..5_000).for_each(|_| learned.add(&[0.0; 3]));
        (0..5_000).for_each(|_| learned.add(&[1.0; 3]));
        assert!(learned.drift(&curve, 0.95).unwrap() < 0.0);
    }
}
