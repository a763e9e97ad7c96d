//! Merging the hits that the parts of a collection have found on their nodes.

use super::ranking::keep_nearest;
use crate::request::HitGroup;
use vicinal_segment::NameRef;
use vicinal_types::{Error, Nearer, Result};

/// One part's nearest `k + offset` rows or groups of one query, without their columns.
pub struct PartHits<'a> {
    /// The rows, in order. Those of a group stand together.
    pub ids: Vec<NameRef<'a>>,
    /// One for each row.
    pub scores: &'a [f32],
    /// Empty unless the search has groups.
    pub groups: Vec<HitGroup>,
}

/// Chooses the `k` rows behind `offset`, as a search chooses them among its segments. Returns for each
/// the number of its part, and its row there.
///
/// # Errors
/// `Internal` if the ids and scores of a part do not agree.
pub fn merge_hits(
    parts: &[PartHits<'_>],
    nearer: Nearer,
    k: usize,
    offset: usize,
) -> Result<Vec<(usize, usize)>> {
    parts.iter().try_for_each(PartHits::check)?;
    let key = |&(part, row): &(usize, usize)| match nearer {
        Nearer::Lower => parts[part].scores[row],
        Nearer::Higher => -parts[part].scores[row],
    };
    let id = |&(part, row): &(usize, usize)| parts[part].ids[row];
    let rows = |part: usize| (0..parts[part].ids.len()).map(move |row| (part, row));
    let mut rows = Vec::from_iter((0..parts.len()).flat_map(rows));
    keep_nearest(&mut rows, k + offset, |a, b| {
        key(a).total_cmp(&key(b)).then_with(|| id(a).cmp(&id(b)))
    });
    rows.drain(..offset.min(rows.len()));
    Ok(rows)
}

impl PartHits<'_> {
    pub(crate) fn check(&self) -> Result<()> {
        let grouped: usize = self.groups.iter().map(|group| group.rows).sum();
        if self.scores.len() == self.ids.len() && grouped <= self.ids.len() {
            return Ok(());
        }
        Err(Error::internal("the hits of another node do not agree with their scores"))
    }
}
