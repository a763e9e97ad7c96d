//! The ways through postings, and their costs. All give the same answer.

/// Nanoseconds to find a list and set out on it.
const LIST_NANOS: f64 = 700.0;

/// To unpack a row of a list and add its summand.
const LISTED_NANOS: f64 = 2.5;

/// To unpack a block of so many rows for a probe, and to look for one row in it.
const BLOCK_NANOS: f64 = 90.0;
const BLOCK_ROWS: f64 = 128.0;
const PROBE_NANOS: f64 = 4.0;

/// A way to the best rows of some postings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PostingsWay {
    /// Skips what cannot reach the k-th score.
    MaxScore,
    /// Adds up whole lists.
    AllLists,
    /// Probes the lists for each row that passes.
    Survivors,
}

impl PostingsWay {
    /// All ways.
    pub const ALL: [Self; 3] = [Self::MaxScore, Self::AllLists, Self::Survivors];

    /// Its name in EXPLAIN.
    pub fn name(self) -> &'static str {
        match self {
            Self::MaxScore => "MAXSCORE",
            Self::AllLists => "ALL_LISTS",
            Self::Survivors => "SURVIVORS",
        }
    }

    /// The nanoseconds of [all ways](Self::ALL) to the best `k` of the rows that pass, given the
    /// lengths of a query's lists.
    pub fn costs(lengths: &[usize], passing: u64, k: usize) -> [f64; 3] {
        let (passing, count) = (passing.max(1) as f64, lengths.len() as f64);
        let lengths = lengths.iter().map(|length| *length as f64);
        // The k-th score rises with the rows that pass. A list is hardly read once it is far longer
        // than the shortest, which then has the best rows.
        let share = (0.03 + 4.0 * (k as f64 * count / passing).sqrt()).min(1.1);
        let listed = lengths.clone().sum::<f64>();
        let shortest = lengths.clone().fold(listed, f64::min);
        let read = 0.9 * shortest + share * (listed - shortest);
        let blocks: f64 = lengths.map(|length| passing.min(length / BLOCK_ROWS)).sum();
        let probes = share.min(1.0).sqrt() * (BLOCK_NANOS * blocks + PROBE_NANOS * passing * count);
        [LISTED_NANOS * read, LISTED_NANOS * listed, 2.0 * PROBE_NANOS * passing + probes]
            .map(|nanos| nanos + LIST_NANOS * count)
    }

    /// The way with the least of these costs.
    pub fn cheapest(costs: [f64; 3]) -> (Self, f64) {
        let lesser =
            |best: (Self, f64), next: (Self, f64)| if next.1 < best.1 { next } else { best };
        Self::ALL.into_iter().zip(costs).fold((Self::MaxScore, f64::INFINITY), lesser)
    }
}

#[cfg(test)]
mod tests {
    use super::PostingsWay;

    #[test]
    fn each_way_has_its_case() {
        let way = |passing, k| {
            PostingsWay::cheapest(PostingsWay::costs(&[900, 40_000, 600_000], passing, k)).0
        };
        assert_eq!(way(1_000_000, 10), PostingsWay::MaxScore);
        assert_eq!(way(1_000_000, 100_000), PostingsWay::AllLists);
        assert_eq!(way(200, 10), PostingsWay::Survivors);
    }
}
