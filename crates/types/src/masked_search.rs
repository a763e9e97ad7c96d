//! The rules by which a graph of records finds the rows that pass a filter, at a given effort.
//!
//! The graph follows them, and the planner prices the way that they name.

/// Rows that are compared after a look at codes, for each wanted row and for each candidate.
const COMPARED_PER_RESULT: u64 = 8;
const COMPARED_PER_CANDIDATE: u64 = 3;

/// The factor on the effort of a scan in a graph with lists. An effort must find as much by the scan
/// as by the lists, which give way to it from some effort on.
const EFFORT_BESIDE_LISTS: u64 = 3;

/// The cost of an unfiltered walk per candidate, in codes scanned. Under a filter, it grows with
/// the ratio of all rows to passing rows. Measured on 384 dimensions.
const CODES_PER_CANDIDATE: f64 = 60.0;

/// If more than one row in so many passes, a walk is faster than lists.
const LISTED_ONE_IN: u64 = 6;

/// Lists probed for each candidate of a search for ten, if all rows passed.
const PROBED_PER_CANDIDATE: f64 = 0.9;

/// At most one list in so many is probed, and at most so many rows are read for each that passes.
const PROBED_ONE_IN: u64 = 4;
const READ_PER_PASSING: u64 = 12;

/// A search among some rows of a graph of records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MaskedSearch {
    /// The candidates that a walk would keep.
    pub effort: u64,
    /// The rows that are wanted.
    pub k: u64,
    /// Whether the caller compares the results itself, so that no more than `k` are needed for them.
    pub is_shortlist: bool,
    /// The rows of the graph.
    pub rows: u64,
    /// Those that may be found.
    pub passing: u64,
}

impl MaskedSearch {
    /// A search for `k` of the `passing` rows, whose results are final.
    pub fn new(effort: usize, k: usize, rows: u64, passing: u64) -> Self {
        Self { effort: effort as u64, k: k as u64, is_shortlist: false, rows, passing }
    }

    /// The rows that are compared after a look at codes.
    pub fn compared(&self) -> u64 {
        let results = if self.is_shortlist { self.k } else { self.k * COMPARED_PER_RESULT };
        results.max(self.effort.saturating_mul(COMPARED_PER_CANDIDATE))
    }

    /// The same after a scan of all passing codes, in a graph that may have lists.
    pub fn compared_after_scan(&self, has_lists: bool) -> u64 {
        let times = if has_lists { EFFORT_BESIDE_LISTS } else { 1 };
        Self { effort: self.effort.saturating_mul(times), ..*self }.compared()
    }

    /// Whether so few rows pass that all of them are compared.
    pub fn compares_all(&self) -> bool {
        self.passing <= self.compared().saturating_mul(2)
    }

    /// Whether the codes of the passing rows cost less than a walk from one such row to the next.
    pub fn looks_at_codes(&self) -> bool {
        self.effort as f64 * CODES_PER_CANDIDATE * self.rows as f64 >= (self.passing as f64).powi(2)
    }

    /// How many of a graph's lists are probed, if that pays. The `k` nearest passing rows lie as far out as
    /// many more of all rows, and the lists that hold them grow with the fourth root of that.
    pub fn probed(&self, lists: u64) -> Option<usize> {
        let tens = (self.k as f64 / 10.0).max(1.0);
        let farther = (tens * self.rows as f64 / self.passing as f64).sqrt().sqrt();
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
        let count = (PROBED_PER_CANDIDATE * self.effort as f64 / tens * farther).ceil() as u64;
        let pays = self.passing * LISTED_ONE_IN <= self.rows
            && count <= lists / PROBED_ONE_IN
            && count * self.rows.checked_div(lists)? <= self.passing * READ_PER_PASSING;
        usize::try_from(count).ok().filter(|_| pays)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_serve_some_percent_of_a_million_rows() {
        let probed =
            |effort, k, passing| MaskedSearch::new(effort, k, 1_000_000, passing).probed(1_000);
        assert_eq!([0, 1_000, 200_000].map(|passing| probed(24, 10, passing)), [None; 3]);
        assert_eq!([30_000, 80_000].map(|passing| probed(24, 10, passing)), [52, 41].map(Some));
        assert_eq!(probed(128, 10, 30_000), None);
        assert_eq!(probed(240, 100, 30_000), Some(93));
    }
}
