//! The recall that searches are expected to have, and how sure that is.

/// Standard deviations beyond which one value in twenty lies.
const DEVIATIONS: f32 = 1.645;

/// The ratio of real queries' misses to those of sampled rows. Rows miss less because the graph was
/// built around them, even if a search skips its own row. The ratio is 1.3 to 2.2 for sift1m's
/// queries and 1 for wordnet384's.
pub(crate) const MISSED_BY_QUERIES: f32 = 1.5;

/// The relative spread of `MISSED_BY_QUERIES` across collections and kinds of queries. It puts the
/// bound at two and a half times the rows' misses, above the worst measured ratio.
const SHIFT: f32 = 0.4;

/// The weight of the prior, in users' queries.
pub(crate) const BELIEF_QUERIES: f32 = 64.0;

/// An estimate of the mean recall of similar searches.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Recall {
    /// The expected recall, 0 to 1.
    pub expected: f32,
    /// The lower bound at a confidence of 95 %; 0 if nothing was measured.
    pub at_least: f32,
    /// The evidence for both figures.
    pub grounds: Grounds,
}

/// The evidence for a recall. Weaker evidence sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grounds {
    /// Nothing was measured, so typical values are assumed.
    Assumed,
    /// This many rows of the segment were searched for as if they were not in it.
    Rows(u32),
    /// This many users' queries were replayed exactly, in addition to rows.
    Queries(u32),
    /// Rows are ruled out by codes with a known error rate.
    Codes,
    /// All rows that pass are compared.
    Exact,
}

/// The fraction of neighbours missed, 0 to 1, averaged over many searches.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Missed {
    /// The expected fraction.
    pub(crate) likely: f32,
    /// The upper bound at a confidence of 95 %.
    pub(crate) most: f32,
}

impl Missed {
    /// Interpolates the fraction `part` of the way towards `other`.
    pub(crate) fn toward(self, other: Self, part: f32) -> Self {
        let between = |from: f32, to: f32| from + (to - from) * part;
        Self { likely: between(self.likely, other.likely), most: between(self.most, other.most) }
    }
}

impl Recall {
    /// The recall of comparing with all rows.
    pub const EXACT: Self = Self { expected: 1.0, at_least: 1.0, grounds: Grounds::Exact };

    /// The recall of a scan by codes. A true neighbour is ruled out only if its estimate is three
    /// standard deviations off and it is the farthest.
    pub const CODED: Self = Self { expected: 0.999, at_least: 0.998, grounds: Grounds::Codes };

    pub(crate) fn of(missed: Missed, grounds: Grounds) -> Self {
        let at_least = match grounds {
            Grounds::Assumed => 0.0,
            Grounds::Rows(_) | Grounds::Queries(_) | Grounds::Codes | Grounds::Exact => {
                1.0 - missed.most
            }
        };
        let expected = (1.0 - missed.likely).clamp(0.0, 1.0);
        Self { expected, at_least: at_least.clamp(0.0, expected), grounds }
    }

    /// The recall that holds for both of two searches.
    pub fn weaker(self, other: Self) -> Self {
        Self {
            expected: self.expected.min(other.expected),
            at_least: self.at_least.min(other.at_least),
            grounds: self.grounds.min(other.grounds),
        }
    }

    /// The recall of a search through several segments, each given with its number of passing rows.
    ///
    /// Each segment is assumed to hold neighbours in proportion to its passing rows, and to have
    /// the recall it has alone. Results from one segment end walks in others only when nothing
    /// nearer is expected there. Misses are correlated across segments because the queries are the
    /// same, so the bounds add linearly. The result has the weakest grounds of any segment.
    pub fn of_segments(segments: impl Iterator<Item = (u64, Self)>) -> Self {
        let (mut rows, mut expected, mut at_least) = (0.0, 0.0, 0.0);
        let mut grounds = Grounds::Exact;
        for (passing, recall) in segments.filter(|(passing, _)| *passing > 0) {
            let passing = passing as f64;
            rows += passing;
            expected += passing * f64::from(recall.expected);
            at_least += passing * f64::from(recall.at_least);
            grounds = grounds.min(recall.grounds);
        }
        if rows == 0.0 || grounds == Grounds::Exact {
            return Self::EXACT;
        }
        #[expect(clippy::cast_possible_truncation, reason = "between 0 and 1")]
        let mean = |sum: f64| (sum / rows) as f32;
        Self { expected: mean(expected), at_least: mean(at_least), grounds }
    }
}

/// The size of the sample that a recall was measured with.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Sample {
    /// The number of queries in the sample.
    pub(crate) queries: f32,
    /// Neighbours per query.
    pub(crate) k: f32,
    /// The number of users' queries that also back the measurement.
    pub(crate) live: f32,
}

impl Sample {
    /// The miss rate of users' queries, given the sample's miss rate.
    pub(crate) fn missed(self, missed: f32) -> Missed {
        let is_of_queries = self.live > 0.0 || self.queries == 0.0;
        let likely = if is_of_queries { missed } else { missed * MISSED_BY_QUERIES };
        // The share of the estimate that rests on the prior and inherits its uncertainty.
        let believed = BELIEF_QUERIES / (BELIEF_QUERIES + self.live);
        let shift = SHIFT * likely * believed;
        let luck = self.standard_error(likely.min(1.0));
        let most = likely + DEVIATIONS * shift.hypot(luck);
        Missed { likely: likely.min(1.0), most: most.min(1.0) }
    }

    /// The standard error of the sample's mean. The neighbours of one query tend to be found or
    /// missed together, so the variance is scaled by the fourth root of their number. On sift1m and
    /// wordnet384, from recall 0.95 on, the measured factor was 1.0 to 1.9 for k = 10, 1.3 to 2.2
    /// for 100, and 4 to 5 for 1,000. The formula allows 1.8, 3.2 and 5.6, and doubles that for the
    /// noise of a check with equally many queries. Zero misses count as a fraction of one query's
    /// neighbours.
    fn standard_error(self, missed: f32) -> f32 {
        let together = 2.0 * self.k.max(1.0).sqrt().sqrt();
        let trials = (self.queries * self.k / together).max(1.0);
        ((missed * (1.0 - missed)).max(1.0 / trials) / trials).sqrt()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn recall(expected: f32, at_least: f32, grounds: Grounds) -> Recall {
        Recall { expected, at_least, grounds }
    }

    #[test]
    fn segments_count_by_the_rows_that_pass() {
        let rows = recall(0.96, 0.92, Grounds::Rows(256));
        let live = recall(0.98, 0.96, Grounds::Queries(9));
        let all = |segments: &[(u64, Recall)]| Recall::of_segments(segments.iter().copied());
        let both = all(&[(300, rows), (100, live), (0, recall(0.0, 0.0, Grounds::Assumed))]);
        assert!((both.expected - 0.965).abs() < 1e-6 && (both.at_least - 0.93).abs() < 1e-6);
        assert_eq!(both.grounds, Grounds::Rows(256), "what is weakest");
        let exact = all(&[(50, rows), (50, Recall::EXACT)]);
        assert!((exact.at_least - 0.96).abs() < 1e-6, "what is compared is found: {exact:?}");
        assert_eq!([all(&[]), all(&[(7, Recall::EXACT)])], [Recall::EXACT; 2]);
    }

    #[test]
    fn where_nothing_was_measured_nothing_is_sure() {
        let assumed = Recall::of(Missed { likely: 0.1, most: 0.1 }, Grounds::Assumed);
        assert_eq!(assumed, recall(0.9, 0.0, Grounds::Assumed));
    }

    #[test]
    fn a_bound_allows_for_luck_even_where_nothing_was_missed() {
        let missed = |queries| Sample { queries, k: 10.0, live: 0.0 }.missed(0.0).most;
        assert!(missed(16.0) > missed(256.0) && missed(256.0) > 0.001);
        assert!(missed(1.0) <= 1.0);
    }
}
