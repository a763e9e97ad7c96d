//! Which candidates a vertex links to (algorithm 4 of the paper).
//!
//! Plainly: nearest first, keep a candidate unless one kept before is nearer to
//! it than the vertex is. So links point in different directions, and a far
//! cluster gets a link although the near one would fill the list.
//!
//! A hub is nearer to all candidates than the vertex is, and would be its only link. So a new
//! vertex fills up to `m` links with the nearest that were dropped. A full list that is selected
//! anew is not filled: its free places take the links of later vertices without another selection.

use crate::graph::rows::Rows;
use crate::neighbors::Ranked;

/// Selects at most `limit` of the candidates, which come nearest first.
pub(crate) fn select<R: Rows<Query = [u8]>>(
    rows: &R,
    row: impl Fn(u32) -> u32,
    candidates: impl Iterator<Item = Ranked>,
    limit: usize,
    kept: &mut Vec<Ranked>,
) {
    kept.clear();
    for candidate in candidates {
        if kept.len() == limit {
            return;
        }
        let bytes = rows.bytes(row(candidate.id()));
        if kept.iter().all(|other| rows.key(bytes, row(other.id())) >= candidate.key()) {
            kept.push(candidate);
        }
    }
}

/// Adds the nearest candidates that were not selected, until there are `limit`.
pub(crate) fn fill(candidates: impl Iterator<Item = Ranked>, limit: usize, kept: &mut Vec<Ranked>) {
    for candidate in candidates.take(limit) {
        if kept.len() < limit && !kept.contains(&candidate) {
            kept.push(candidate);
        }
    }
}
