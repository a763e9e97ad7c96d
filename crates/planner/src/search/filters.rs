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

/// The smallest effort with which a graph looks at the codes of the rows that pass.
pub(crate) fn codes_from(rows: u64, passing: u64) -> usize {
    let effort = (passing as f64).powi(2) / (rows.max(1) * CODES_PER_CANDIDATE) as f64;
    rounded_up(effort) as usize
}

/// Whether a graph looks at the codes of the rows that pass, instead of walking to them.
pub(crate) fn looks_at_codes(effort: usize, rows: u64, passing: u64) -> bool {
    let codes = effort as u64 * CODES_PER_CANDIDATE;
    codes as f64 * rows as f64 >= (passing as f64).powi(2)
}
