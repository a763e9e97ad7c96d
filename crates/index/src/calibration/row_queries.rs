//! Stored rows as the queries of audits.

use super::{Query, TWINS_MAX, fair_rows, queries, rows, search_without, truths};
use crate::search::Target;
use crate::{Attempt, Guide, Index, Neighbor, Scratch, Search, SearchError, Vectors};
use vicinal_types::{Bitmap, Cancel, Stopped};

/// Some rows of an index, each of which is searched for as if it were not there.
pub struct RowQueries<'a> {
    index: &'a Index,
    vectors: &'a Vectors,
    queries: Vec<Query<'a>>,
    /// The rows that may be found, without those of the queries.
    allowed: Option<Bitmap>,
    allowed_count: Option<usize>,
}

impl<'a> RowQueries<'a> {
    /// Draws up to `count` rows. They need not be `allowed` themselves.
    ///
    /// # Errors
    /// [`Stopped`] when `cancel` says so.
    pub fn draw(
        index: &'a Index,
        vectors: &'a Vectors,
        allowed: Option<&Bitmap>,
        count: usize,
        seed: u64,
        cancel: &Cancel,
    ) -> Result<Self, Stopped> {
        let queries = queries(index, vectors, &rows(index, vectors.len(), count, seed), cancel)?;
        let mut allowed = allowed.cloned();
        if let Some(allowed) = &mut allowed {
            for own in queries.iter().filter_map(|query| query.own) {
                own.copies.iter().chain([&own.row]).for_each(|row| _ = allowed.remove(*row));
            }
        }
        let allowed_count = allowed.as_ref().map(Bitmap::count);
        Ok(Self { index, vectors, queries, allowed, allowed_count })
    }

    /// Takes these rows, as searches among all others.
    ///
    /// # Errors
    /// [`Stopped`] when `cancel` says so.
    pub fn of(
        index: &'a Index,
        vectors: &'a Vectors,
        rows: &[u32],
        cancel: &Cancel,
    ) -> Result<Self, Stopped> {
        let queries =
            queries(index, vectors, &fair_rows(index, vectors.len(), rows.to_vec()), cancel)?;
        Ok(Self { index, vectors, queries, allowed: None, allowed_count: None })
    }

    /// The `k` true neighbours of each query.
    ///
    /// # Errors
    /// [`Stopped`] when `cancel` says so.
    pub fn truths(&self, k: usize, cancel: &Cancel) -> Result<Vec<Vec<Neighbor>>, Stopped> {
        true_others(self.vectors, &self.queries, k, self.allowed.as_ref(), cancel)
    }

    /// One of the queries, as vectors are stored.
    pub fn vector(&self, at: usize) -> &[u8] {
        &self.queries[at].stored
    }

    /// [`Index::attempt`] for one of the queries.
    ///
    /// # Errors
    /// As [`Index::attempt`].
    ///
    /// # Panics
    /// For a scan of codes or lists without a mask, which would find the query's own row.
    pub fn attempt(
        &self,
        at: usize,
        search: &Search<'_>,
        guide: Guide<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Attempt, SearchError> {
        let Self { index, vectors, allowed_count, .. } = *self;
        let query = &self.queries[at];
        let search = Search { allowed: self.allowed.as_ref(), allowed_count, ..*search };
        let Index::Graph(graph) = index else {
            return search_without(index, vectors, query, &search, scratch, cancel)
                .map(Attempt::from);
        };
        assert!(
            self.allowed.is_some() || matches!(guide, Guide::Walk(_)),
            "the row must be hidden"
        );
        let target = Target { query: &query.stored, without: query.own.map(|own| own.vertex) };
        let scratch = &mut scratch.lend(|kinds| &mut kinds.graph);
        Ok(graph.attempt(vectors, target, &search, guide, scratch, cancel)?)
    }
}

/// The `k` nearest allowed rows of each query, other than its own.
pub(super) fn true_others(
    vectors: &Vectors,
    queries: &[Query<'_>],
    k: usize,
    allowed: Option<&Bitmap>,
    cancel: &Cancel,
) -> Result<Vec<Vec<Neighbor>>, Stopped> {
    let stored = Vec::from_iter(queries.iter().map(|query| &*query.stored)).concat();
    let mut all = truths(vectors, &stored, k + 1 + TWINS_MAX, allowed, cancel)?;
    for (query, nearest) in queries.iter().zip(&mut all) {
        if let Some(own) = query.own {
            nearest.retain(|near| own.row != near.row && !own.copies.contains(&near.row));
        }
        nearest.truncate(k);
    }
    Ok(all)
}
