//! Adds up the counts of a facet, and finds its first values.

use vicinal_types::limits::GROUPS_MAX;
use vicinal_types::{Error, Result, ScalarValue};

use super::forest::CheckedFacet;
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

/// Each value once, ascending, with the hashes of its different groups.
pub(super) fn united(mut all: Vec<(&ScalarValue, Vec<u64>)>) -> Vec<(&ScalarValue, Vec<u64>)> {
    all.sort_by(|a, b| GroupOrder::Key.of_keys(Some(a.0), Some(b.0)));
    all.dedup_by(|next, last| {
        let is_same = next.0 == last.0;
        if is_same {
            last.1.append(&mut next.1);
        }
        is_same
    });
    all.iter_mut().for_each(|(_, hashes)| keep_distinct(hashes));
    all
}

pub(super) fn keep_distinct(hashes: &mut Vec<u64>) {
    hashes.sort_unstable();
    hashes.dedup();
}

/// Takes ascending values. It keeps the first in the facet's order, and behind them those that the user has
/// chosen. All ranges stay, and both ends of a `min_max`.
pub(super) fn keep_first<'a>(facet: &'a CheckedFacet, counts: &mut Vec<Counted<'a>>) {
    let Facet { order, limit, bounds, is_min_max, .. } = &facet.asked;
    if *is_min_max && counts.len() > 2 {
        counts.drain(1..counts.len() - 1);
    }
    if *is_min_max || !bounds.is_empty() {
        return;
    }
    let compare = |a: &Counted<'_>, b: &Counted<'_>| {
        order.of_rows(a.1, b.1).then_with(|| order.of_keys(Some(a.0), Some(b.0)))
    };
    if counts.len() > *limit {
        counts.select_nth_unstable_by(*limit, compare);
        let later = counts.split_off(*limit);
        counts
            .extend(later.into_iter().filter(|(value, _)| facet.place_of_chosen(value).is_some()));
    }
    counts.sort_unstable_by(compare);
}

/// Appends the chosen values that no match has, so that the user can take them back.
pub(super) fn add_unmatched<'a>(facet: &'a CheckedFacet, counts: &mut Vec<Counted<'a>>) {
    let mut is_listed = vec![false; facet.chosen.len()];
    for at in counts.iter().filter_map(|(value, _)| facet.place_of_chosen(value)) {
        is_listed[at] = true;
    }
    let unlisted = facet.chosen.iter().zip(is_listed).filter(|(_, is_listed)| !is_listed);
    counts.extend(unlisted.map(|(value, _)| (value, 0)));
}
