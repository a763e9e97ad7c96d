//! The recall that searches are expected to have, and how sure that is.

/// An estimate of the mean recall of similar searches.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Recall {
    /// The expected recall, 0 to 1.
    pub expected: f32,
    /// The lower bound of that mean; 0 if it was not measured on searches like this one.
    pub at_least: f32,
    /// The evidence for both figures.
    pub grounds: Grounds,
}

/// The evidence for a recall. Weaker evidence sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grounds {
    /// Too few searches like this one were measured.
    Assumed,
    /// This many rows of the segment were searched for as if they were not in it.
    Rows(u32),
    /// This many queries were replayed exactly, most of them those of users.
    Queries(u32),
    /// Rows are ruled out by codes with a known error rate.
    Codes,
    /// All rows that pass are compared.
    Exact,
}

impl Recall {
    /// The recall of comparing with all rows.
    pub const EXACT: Self = Self { expected: 1.0, at_least: 1.0, grounds: Grounds::Exact };

    /// The recall of a scan by codes. A true neighbour is ruled out only if its estimate is three
    /// standard deviations off and it is the farthest.
    pub const CODED: Self = Self { expected: 0.999, at_least: 0.998, grounds: Grounds::Codes };

    /// A recall that was not measured on searches like this one, and so has no bound.
    pub fn assumed(expected: f32) -> Self {
        Self { expected: expected.clamp(0.0, 1.0), at_least: 0.0, grounds: Grounds::Assumed }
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
    /// The expected recall weighs them by these rows. The bound and the grounds are the weakest of
    /// any segment, since all neighbours may lie in that one.
    pub fn of_segments(segments: impl Iterator<Item = (u64, Self)>) -> Self {
        let mut weakest = Self::EXACT;
        let mut rows = 0.0;
        let mut found = 0.0;
        for (passing, recall) in segments.filter(|(passing, _)| *passing > 0) {
            rows += passing as f64;
            found += passing as f64 * f64::from(recall.expected);
            weakest = weakest.weaker(recall);
        }
        #[expect(clippy::cast_possible_truncation, reason = "between 0 and 1")]
        let expected = (found / rows) as f32;
        if weakest.grounds == Grounds::Exact { Self::EXACT } else { Self { expected, ..weakest } }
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
        assert!((both.expected - 0.965).abs() < 1e-6 && (both.at_least - 0.92).abs() < 1e-6);
        assert_eq!(both.grounds, Grounds::Rows(256), "what is weakest");
        let exact = all(&[(50, rows), (50, Recall::EXACT)]);
        assert!(
            (exact.at_least - 0.92).abs() < 1e-6,
            "the neighbours may all be elsewhere: {exact:?}"
        );
        assert_eq!([all(&[]), all(&[(7, Recall::EXACT)])], [Recall::EXACT; 2]);
    }
}
