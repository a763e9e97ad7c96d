//! How a filter changes the search of an index.

use super::unit::rounded_up;

/// A graph of records walks from one passing row to the next. Its slowdown is the ratio of all rows
/// to passing rows, raised to this power (`vicinal bench ann --passing`, wordnet384, shares from
/// 0.05 on).
pub(crate) const RARITY_POWER: f64 = 0.9;

/// Rows compared after a look at codes, for each that is wanted and for each candidate; codes
/// that cost as much as what a walk does for a candidate among rows that all pass. A graph of
/// records decides by the same figures (`graph::inlined::code_scan` of `index`).
const COMPARED_PER_RESULT: u64 = 8;
const COMPARED_PER_CANDIDATE: u64 = 3;
const CODES_PER_CANDIDATE: u64 = 60;

/// How many rows are reranked after a code scan.
pub(crate) fn compared(effort: usize, k: usize) -> u64 {
    (k as u64 * COMPARED_PER_RESULT).max(effort as u64 * COMPARED_PER_CANDIDATE)
}

/// The same for a graph that may have lists.
pub(crate) fn compared_after_scan(effort: usize, k: usize, has_lists: bool) -> u64 {
    compared(if has_lists { effort * EFFORT_BESIDE_LISTS } else { effort }, k)
}

/// Whether a graph looks at the codes of the rows that pass, instead of walking to them.
pub(crate) fn looks_at_codes(effort: usize, rows: u64, passing: u64) -> bool {
    let codes = effort as u64 * CODES_PER_CANDIDATE;
    codes as f64 * rows as f64 >= (passing as f64).powi(2)
}

/// The figures by which a graph probes its lists (`graph::inlined::lists` of `index`).
const LISTED_SHARE_MAX: f64 = 1.0 / 6.0;
const PROBED_PER_CANDIDATE: f64 = 0.9;
const PROBED_MAX: f64 = 0.25;
const READ_PER_PASSING: f64 = 12.0;
const EFFORT_BESIDE_LISTS: usize = 3;

/// The cost of a row of a list, in scattered codes.
const CODES_PER_LISTED: f64 = 0.125;

/// The lists that a graph probes for a named effort, if it goes by them.
pub(crate) fn probed_lists(effort: usize, k: usize, rows: u64, passing: u64) -> Option<usize> {
    let (share, tens) = (passing as f64 / rows as f64, (k as f64 / 10.0).max(1.0));
    let lists = PROBED_PER_CANDIDATE * effort as f64 / tens * (tens / share).sqrt().sqrt();
    let part = lists.ceil() / rows.isqrt() as f64;
    let pays = share <= LISTED_SHARE_MAX && part <= PROBED_MAX.min(share * READ_PER_PASSING);
    pays.then(|| rounded_up(lists) as usize)
}

/// The work of probing so many lists, in 1-bit codes.
pub(crate) fn listed_codes(lists: usize, rows: u64) -> u64 {
    rounded_up(lists as f64 * rows.isqrt() as f64 * CODES_PER_LISTED).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_serve_some_percent_of_a_million_rows_for_less_than_their_codes() {
        let codes = |effort, k, passing| {
            probed_lists(effort, k, 1_000_000, passing).map(|lists| listed_codes(lists, 1_000_000))
        };
        assert_eq!([1_000, 200_000].map(|passing| codes(24, 10, passing)), [None; 2]);
        // 52 and 41 of 1,000 lists.
        assert_eq!(
            [30_000, 80_000].map(|passing| codes(24, 10, passing)),
            [6_500, 5_125].map(Some)
        );
        assert_eq!((codes(128, 10, 30_000), codes(240, 100, 30_000)), (None, Some(11_625)));
    }
}
