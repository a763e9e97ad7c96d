//! Refines an index's recall curves from users' queries.
//!
//! An index is first measured with its own rows as queries, and those may be easier than real
//! queries. That measurement is a prior worth a fixed number of queries. The misses of users'
//! queries gradually replace it, as in a posterior mean.

use super::recall::{BELIEF_QUERIES, MISSED_BY_QUERIES};
use vicinal_types::RecallCurve;

/// The weight of the recall measured with rows, in users' queries.
const BELIEF: f64 = BELIEF_QUERIES as f64;

/// The weight of the visits measured with rows. Visits vary less between queries.
const BELIEF_VISITED: f64 = 8.0;

/// Beyond this many queries, older ones lose weight, because workloads change.
const QUERIES_MAX: f64 = 2_048.0;

/// The weight of what is carried over to other curves. Both were measured with 256 rows, and their
/// luck adds up.
const CARRIED_MAX: f64 = 128.0;

/// The weight of what an heir with the same curves takes over. It has other rows, so it learns a
/// little before it has enough.
const INHERITED_MAX: f64 = 768.0;

/// The results of users' queries at the efforts of a curve.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Learned {
    /// Queries, older ones counted less.
    pub queries: f64,
    /// For each point of the curve, the sum of the queries' miss rates, each 0 to 1.
    pub missed: Vec<f64>,
    /// The sum of each query's visits relative to the visits measured with rows.
    pub visited: f64,
}

impl Learned {
    /// With so many queries, the bound on the misses is within a fifth of their mean.
    pub const ENOUGH: f64 = QUERIES_MAX / 2.0;

    /// Gives all queries so far the weight of at most so many.
    pub fn count_as(&mut self, queries: f64) {
        if queries < self.queries {
            let part = queries / self.queries;
            (self.queries, self.visited) = (queries, self.visited * part);
            self.missed.iter_mut().for_each(|missed| *missed *= part);
        }
    }

    /// Adds one query: its recall at each point of the curve, and its visits relative to those
    /// measured with rows.
    ///
    /// Results for a different curve are discarded.
    pub fn add(&mut self, recalls: &[f32], visited: f32) {
        if self.missed.len() != recalls.len() {
            *self = Self { queries: 0.0, missed: vec![0.0; recalls.len()], visited: 0.0 };
        }
        if self.queries >= QUERIES_MAX {
            self.count_as(self.queries / 2.0);
        }
        self.queries += 1.0;
        self.visited += f64::from(visited);
        for (missed, recall) in self.missed.iter_mut().zip(recalls) {
            *missed += 1.0 - f64::from(*recall);
        }
    }

    /// What these queries say about a new index over mostly the same rows. `from` is the curve that
    /// they were run for, and `to` that of the new index. Where the curves differ, queries are taken
    /// to miss as much wherever rows miss as much.
    #[must_use]
    pub fn inherited(&self, from: &RecallCurve, to: &RecallCurve) -> Self {
        if self.queries < BELIEF || self.missed.len() != from.points.len() {
            return Self::default();
        }
        if from == to {
            let mut same = self.clone();
            same.count_as(INHERITED_MAX);
            return same;
        }
        let found = from.points.iter().zip(&self.missed);
        let found: Vec<_> = found
            .map(|((effort, _), missed)| (*effort, narrowed(1.0 - missed / self.queries)))
            .collect();
        let queries = self.queries.min(CARRIED_MAX);
        let missed =
            to.points.iter().map(|(_, recall)| carried_over(&from.points, &found, 1.0 - recall));
        let missed = missed.map(|missed| queries * f64::from(missed)).collect();
        Self { queries, missed, visited: self.visited / self.queries * queries }
    }

    /// Adjusts all curves of an index by users' queries, which were measured against the first
    /// curve.
    ///
    /// Those queries are replayed over all rows and for few neighbours. Other curves assume the
    /// same relation between the miss rates of rows and of queries. This is only a stand-in, so it
    /// never weighs more than the prior it replaces. It is not applied while there are fewer
    /// queries than that.
    #[must_use]
    pub fn curves(&self, measured: &[RecallCurve]) -> Vec<RecallCurve> {
        let Some((first, others)) = measured.split_first() else { return Vec::new() };
        let learned = self.curve(first);
        let other = |curve: &RecallCurve| {
            let mut curve = curve.clone();
            if self.queries >= BELIEF && learned.live > 0 {
                for (_, recall) in &mut curve.points {
                    *recall = 1.0 - carried_over(&first.points, &learned.points, 1.0 - *recall);
                }
                curve.live = whole(BELIEF);
            }
            self.visit(&mut curve);
            curve
        };
        let others: Vec<_> = others.iter().map(other).collect();
        std::iter::once(learned).chain(others).collect()
    }

    /// The curve adjusted by users' queries, or the measured curve if there are none.
    fn curve(&self, measured: &RecallCurve) -> RecallCurve {
        let mut curve = measured.clone();
        if self.queries < 1.0 || self.missed.len() != measured.points.len() {
            return curve;
        }
        let all = BELIEF + self.queries;
        for ((_, recall), missed) in curve.points.iter_mut().zip(&self.missed) {
            let believed = (1.0 - f64::from(*recall)) * f64::from(MISSED_BY_QUERIES);
            *recall = narrowed(1.0 - (believed * BELIEF + missed) / all);
        }
        curve.live = whole(self.queries);
        self.visit(&mut curve);
        // The effective sample size of the weighted rows and queries.
        let rows = f64::from(measured.queries.max(1));
        curve.queries = whole(all.powi(2) / (BELIEF.powi(2) / rows + self.queries));
        curve
    }

    /// Scales the visits measured with rows to those of users' queries.
    fn visit(&self, curve: &mut RecallCurve) {
        let times = (BELIEF_VISITED + self.visited) / (BELIEF_VISITED + self.queries);
        #[expect(clippy::cast_possible_truncation, reason = "some times as much")]
        curve.visits.iter_mut().for_each(|visits| *visits *= times as f32);
    }

    /// How much more users' queries miss than rows did, at the point where the curve reaches
    /// `target`. Negative if they miss less. `None` while there are too few queries.
    #[must_use]
    pub fn drift(&self, measured: &RecallCurve, target: f32) -> Option<f64> {
        if self.queries < BELIEF || self.missed.len() != measured.points.len() {
            return None;
        }
        let at = measured.points.iter().position(|(_, recall)| *recall >= target)?;
        let missed = self.missed[at] / self.queries;
        Some(missed - (1.0 - f64::from(measured.points[at].1)))
    }
}

/// Maps a miss rate of rows to the miss rate of queries. Interpolates between the efforts of a
/// curve, and uses the last value beyond them.
fn carried_over(rows: &[(u32, f32)], queries: &[(u32, f32)], missed: f32) -> f32 {
    let mut more = (1.0, 1.0);
    for ((_, of_rows), (_, of_queries)) in rows.iter().zip(queries) {
        let less = (1.0 - of_rows, 1.0 - of_queries);
        if less.0 <= missed {
            let part = if more.0 > less.0 { (missed - less.0) / (more.0 - less.0) } else { 0.0 };
            return less.1 + (more.1 - less.1) * part.min(1.0);
        }
        more = less;
    }
    more.1
}

#[expect(clippy::cast_possible_truncation, reason = "a recall is between 0 and 1")]
fn narrowed(recall: f64) -> f32 {
    recall.clamp(0.0, 1.0) as f32
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a count of some hundreds"
)]
fn whole(count: f64) -> u32 {
    count.round() as u32
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::Among;

    fn measured() -> RecallCurve {
        let points = vec![(10, 0.90), (20, 0.95), (40, 0.99)];
        let visits = vec![100.0, 160.0];
        RecallCurve { k: 10, among: Among::All, queries: 256, live: 0, points, visits }
    }

    #[test]
    fn queries_take_the_place_of_what_was_believed_by_and_by() {
        let mut learned = Learned::default();
        assert_eq!(learned.curve(&measured()), measured(), "nothing was learned");
        let recall_after = |learned: &mut Learned, queries: usize| {
            (0..queries).for_each(|_| learned.add(&[0.7, 0.85, 1.0], 3.0));
            learned.curve(&measured()).points[1].1
        };
        let first = recall_after(&mut learned, 1);
        assert!((0.92..0.93).contains(&first), "half as much again as rows missed: {first}");
        let half = recall_after(&mut learned, 63);
        assert!((half - 0.8875).abs() < 0.001, "half of each: {half}");
        let most = recall_after(&mut learned, 900);
        assert!((0.85..0.856).contains(&most), "{most}");
        let curve = learned.curve(&measured());
        assert_eq!((curve.live, curve.queries), (964, 1_078));
        assert!(curve.points.is_sorted_by(|a, b| a.1 <= b.1), "{curve:?}");
        let times = curve.visits[0] / 100.0;
        assert!((2.95..3.0).contains(&times), "they visit three times as much: {times}");
    }

    /// The misses of unfiltered queries also adjust the curves for filtered searches.
    #[test]
    fn other_curves_learn_from_queries_among_all_rows() {
        let others = RecallCurve {
            among: Among::Strewn(50),
            queries: 128,
            points: vec![(10, 0.80), (16, 0.95), (32, 0.97), (64, 1.0)],
            ..measured()
        };
        let all = [measured(), others.clone()];
        let mut learned = Learned::default();
        let mut learn = |queries| {
            (0..queries).for_each(|_| learned.add(&[0.7, 0.85, 0.97], 1.0));
            learned.curves(&all)
        };
        assert_eq!(learn(63)[1], others, "too few");
        let [first, others] = &learn(900)[..] else { panic!("two curves") };
        assert_eq!((others.live, others.queries), (64, 128));
        let missed = |curve: &RecallCurve, at: usize| 1.0 - curve.points[at].1;
        assert!((missed(others, 1) - missed(first, 1)).abs() < 1e-6, "rows missed as much there");
        assert!((missed(first, 2)..missed(first, 1)).contains(&missed(others, 2)));
        assert!((missed(first, 0)..1.0).contains(&missed(others, 0)));
        assert_eq!(missed(others, 3), missed(first, 2), "no better than what was seen");
        assert_eq!(learned.curves(&[]), []);
    }

    #[test]
    fn an_heir_with_other_curves_counts_fewer_queries() {
        let mut learned = Learned::default();
        (0..63).for_each(|_| learned.add(&[0.7, 0.85, 0.97], 2.0));
        assert_eq!(learned.inherited(&measured(), &measured()), Learned::default(), "too few");
        (0..900).for_each(|_| learned.add(&[0.7, 0.85, 0.97], 2.0));
        let same = learned.inherited(&measured(), &measured());
        assert_eq!((same.queries, (same.missed[1] / 768.0 * 1e3).round()), (768.0, 150.0));
        let easier = RecallCurve { points: vec![(10, 0.95), (20, 0.97)], ..measured() };
        let Learned { queries, missed, visited } = learned.inherited(&measured(), &easier);
        assert_eq!((queries, visited), (128.0, 256.0));
        let missed: Vec<f64> = missed.iter().map(|sum| (sum / queries * 1e3).round()).collect();
        assert_eq!(missed, [150.0, 90.0]);
    }

    #[test]
    fn what_was_asked_long_ago_is_forgotten() {
        let mut learned = Learned::default();
        (0..5_000).for_each(|_| learned.add(&[0.0, 0.0, 0.0], 1.0));
        (0..5_000).for_each(|_| learned.add(&[1.0, 1.0, 1.0], 1.0));
        let curve = learned.curve(&measured());
        assert!(curve.points[0].1 > 0.95, "{curve:?}");
        learned.add(&[0.5], 1.0);
        assert_eq!(
            learned,
            Learned { queries: 1.0, missed: vec![0.5], visited: 1.0 },
            "of another curve"
        );
        assert_eq!(learned.curve(&measured()), measured());
    }

    #[test]
    fn drift_is_what_queries_miss_beyond_what_rows_did() {
        let mut learned = Learned::default();
        (0..63).for_each(|_| learned.add(&[0.8, 0.9, 0.9], 1.0));
        assert_eq!(learned.drift(&measured(), 0.95), None, "too few");
        learned.add(&[0.8, 0.9, 0.9], 1.0);
        let drift = learned.drift(&measured(), 0.95).expect("enough");
        assert!((drift - 0.05).abs() < 1e-6, "{drift}");
        assert_eq!(learned.drift(&measured(), 0.999), None, "the curve ends before");
    }
}
