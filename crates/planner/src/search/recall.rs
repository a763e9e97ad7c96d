//! The recall that searches are expected to have, and how sure that is.

/// How sure the lower bound of a recall is: so often the mean recall of searches is not
/// below it.
pub const CONFIDENCE: f32 = 0.95;

/// Standard deviations beyond which one value in twenty lies.
const DEVIATIONS: f32 = 1.645;

/// What queries miss for each neighbour that a sample of rows missed: the graph was built
/// around rows, even if a search passes its own by. Of sift1m's own queries 1.3 to 2.2 times
/// as many neighbours are missed, of wordnet384's as many.
pub(crate) const MISSED_BY_QUERIES: f32 = 1.5;

/// How far that differs from one collection and kind of query to another, as a part of it: the
/// bound is at two and a half times what rows missed, beyond the worst of those.
const SHIFT: f32 = 0.4;

/// Users' queries that a belief about them is worth.
pub(crate) const BELIEF_QUERIES: f32 = 64.0;

/// What is known of the mean recall of searches like one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Recall {
    /// What is expected of it, 0 to 1.
    pub expected: f32,
    /// It is at least that, so sure as [`CONFIDENCE`] says; 0 where nothing was measured.
    pub at_least: f32,
    /// What both rest on.
    pub grounds: Grounds,
}

/// What a recall rests on, the weaker the less.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grounds {
    /// Nothing was measured: what is usual stands in.
    Assumed,
    /// So many rows of the segment were searched for as if they were not there.
    Rows(u32),
    /// So many queries of users were asked again, exactly, beside rows.
    Queries(u32),
    /// Rows are left out by codes, of which is known how often these err.
    Codes,
    /// All rows that pass are compared.
    Exact,
}

/// Parts of the neighbours that a search misses, 0 to 1: of the mean of many searches.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Missed {
    /// To be expected.
    pub(crate) likely: f32,
    /// At most, by [`CONFIDENCE`].
    pub(crate) most: f32,
}

impl Missed {
    /// What lies between this and another one, so far on the way there.
    pub(crate) fn toward(self, other: Self, part: f32) -> Self {
        let between = |from: f32, to: f32| from + (to - from) * part;
        Self { likely: between(self.likely, other.likely), most: between(self.most, other.most) }
    }
}

impl Recall {
    /// That of comparing with all rows.
    pub const EXACT: Self = Self { expected: 1.0, at_least: 1.0, grounds: Grounds::Exact };

    /// That of a scan by codes: a true neighbour is ruled out if its estimate is three standard
    /// deviations off, and then only if it is the farthest.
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

    /// What is sure of two searches, whichever is meant.
    pub fn weaker(self, other: Self) -> Self {
        Self {
            expected: self.expected.min(other.expected),
            at_least: self.at_least.min(other.at_least),
            grounds: self.grounds.min(other.grounds),
        }
    }

    /// That of a search through several segments, each with the rows of it that pass.
    ///
    /// Each is taken to have as large a part of the neighbours as of the rows that pass, and
    /// to find of them what it finds alone: where what one found ends the walks through the
    /// others, these stop when they have nothing nearer to hope for. Segments miss more
    /// together or less together, since the queries are the same, so their bounds add up as
    /// they are. What it rests on is what the weakest part does.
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

/// What a sample says of a recall that it measured.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Sample {
    /// Its queries.
    pub(crate) queries: f32,
    /// Neighbours of each.
    pub(crate) k: f32,
    /// Queries of users behind it, beside them.
    pub(crate) live: f32,
}

impl Sample {
    /// What users' queries miss where the sample missed so much.
    pub(crate) fn missed(self, missed: f32) -> Missed {
        let is_of_queries = self.live > 0.0 || self.queries == 0.0;
        let likely = if is_of_queries { missed } else { missed * MISSED_BY_QUERIES };
        // The part of it that rests on a belief, which may be as wrong as that.
        let believed = BELIEF_QUERIES / (BELIEF_QUERIES + self.live);
        let shift = SHIFT * likely * believed;
        let luck = self.standard_error(likely.min(1.0));
        let most = likely + DEVIATIONS * shift.hypot(luck);
        Missed { likely: likely.min(1.0), most: most.min(1.0) }
    }

    /// How far the sample's mean is likely to be off: neighbours of one query are found or
    /// missed together, so that the fourth root of their number tells as much as one alone. From
    /// recall 0.95 on the variance was 1.0 to 1.9 times that of independent neighbours for
    /// k = 10, 1.3 to 2.2 for 100 and 4 to 5 for 1,000, of sift1m and wordnet384; this allows for
    /// 1.8, 3.2 and 5.6, and for as much luck again of those who measure with as many queries.
    /// Nothing missed counts as a part of one query's.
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
