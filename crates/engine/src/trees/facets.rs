//! Adds up the counts of a facet, and finds its first values.

use vicinal_types::limits::GROUPS_MAX;
use vicinal_types::{Error, Result, ScalarValue};

use crate::request::groups::GroupOrder;
use crate::request::page::Facet;

/// A value, or the number of a range, with its rows.
pub(super) type Counted<'a> = (&'a ScalarValue, u64);

/// Each value once, ascending. It is fastest if the counts come in ascending runs.
///
/// # Errors
/// `Invalid` if they are too many.
pub(super) fn summed<'a>(facet: &Facet, mut counts: Vec<Counted<'a>>) -> Result<Vec<Counted<'a>>> {
    counts.sort_by(|a, b| GroupOrder::Key.of_keys(Some(a.0), Some(b.0)));
    counts.dedup_by(|next, last| {
        let is_same = next.0 == last.0;
        last.1 += if is_same { next.1 } else { 0 };
        is_same
    });
    if counts.len() > GROUPS_MAX {
        return Err(Error::invalid(format!(
            "facet `{}` has more values than the limit of {GROUPS_MAX}; filter, or count a column with fewer",
            facet.by.column
        )));
    }
    Ok(counts)
}

/// Keeps the first of different values, in their order. All ranges stay.
pub(super) fn keep_first(facet: &Facet, counts: &mut Vec<Counted<'_>>) {
    let Facet { order, limit, bounds, .. } = facet;
    if !bounds.is_empty() {
        return;
    }
    let compare = |a: &Counted<'_>, b: &Counted<'_>| {
        order.of_rows(a.1, b.1).then_with(|| order.of_keys(Some(a.0), Some(b.0)))
    };
    if counts.len() > *limit {
        counts.select_nth_unstable_by(*limit, compare);
        counts.truncate(*limit);
    }
    counts.sort_unstable_by(compare);
}
