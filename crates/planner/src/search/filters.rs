//! How a filter changes the cost of an index's search. [`MaskedSearch`](vicinal_types::MaskedSearch) names its way.

use super::unit::rounded_up;

/// A graph of records walks from one passing row to the next. Its slowdown is the ratio of all rows
/// to passing rows, raised to this power (`vicinal bench ann --passing`, wordnet384, shares from
/// 0.05 on).
pub(crate) const RARITY_POWER: f64 = 0.9;

/// The cost of a row of a list, in scattered codes.
const CODES_PER_LISTED: f64 = 0.125;

/// The work of probing so many lists, in 1-bit codes.
pub(crate) fn listed_codes(lists: usize, rows: u64) -> u64 {
    rounded_up(lists as f64 * rows.isqrt() as f64 * CODES_PER_LISTED).into()
}
