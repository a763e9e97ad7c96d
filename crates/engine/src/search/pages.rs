//! Pages of the nearest rows, one after the other, beyond the limit of `k`.
//!
//! A page holds the first rows after the previous page, ordered by key and then by id. The cursor
//! holds the walk's position as a key and an id, and no other state is kept. So between pages, rows
//! may be written, segments may be sealed or merged, and the server may restart. Unchanged rows
//! come once.
//!
//! An index can only find the N nearest rows, so it is asked for the rows of all earlier pages plus
//! one page. Later pages cost more, up to the cost of a scan, which the planner then chooses. Rows
//! that the index did not return may tie with the last one found and have smaller ids. So rows at
//! that distance wait for the next page. If too few rows remain, as with many equal vectors, the
//! segment is scanned. It is also scanned if the index returns fewer rows than requested, because
//! the walk would otherwise end too early.

mod cursor;

use super::Plan;
use super::answer::Output;
use super::threads::Threads;
use crate::cursor::id_of;
use crate::request::{Collection, QueryHits, Search};
use crate::top_n::TopN;
use cursor::{After, Cursor};
use std::cmp::Ordering;
use vicinal_planner::{Recall, SearchPlan};
use vicinal_segment::columns::{IdRef, id_ref};
use vicinal_segment::{Candidate, SegmentPlan, Worker, source};
use vicinal_types::{ColumnId, Error, Result, Stopped, VectorType};

/// Extra rows requested from an index beyond a page. They cover ties with the previous page's last
/// row and with the last row found.
const SPARE: usize = 8;

/// Factor by which the request to an index grows if it gave too few usable rows.
const GROWTH: usize = 4;

/// The page that a search asks for.
pub(super) struct Paging {
    /// Rows of the page.
    rows: usize,
    /// A hash of the request fields that all pages of a walk share.
    question: u64,
    /// Where the previous page ended. `None` for the first page.
    after: Option<After>,
}

/// A row in the order of a walk.
#[derive(Clone, Copy, Debug)]
struct Stop<'a> {
    key: f32,
    id: IdRef<'a>,
    segment: usize,
    row: u32,
}

impl Ord for Stop<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key.total_cmp(&other.key).then(self.id.cmp(&other.id))
    }
}

impl PartialOrd for Stop<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Stop<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Stop<'_> {}

impl Paging {
    /// Returns `None` if the search has no cursor.
    ///
    /// # Errors
    /// `Invalid` for a cursor of another walk, or for a search that cannot be paged.
    pub(super) fn new(
        collection: &Collection,
        column: ColumnId,
        kind: VectorType,
        search: &Search,
        queries: &[u8],
    ) -> Result<Option<Self>> {
        let Some(bytes) = &search.cursor else { return Ok(None) };
        if queries.len() != kind.row_bytes() {
            return Err(Error::invalid("a walk over the nearest rows has one query; send one"));
        }
        if search.offset > 0 {
            let offset = search.offset;
            return Err(Error::invalid(format!(
                "offset {offset} of a walk in pages: these follow each other; leave it out"
            )));
        }
        if search.group_by.is_some() {
            return Err(Error::invalid(
                "a walk in pages has no groups; leave out group_by or the cursor",
            ));
        }
        let question = cursor::question(collection, column, search, queries);
        let after = Cursor::decode(bytes, question, kind.metric())?;
        Ok(Some(Self { rows: search.k, question, after }))
    }

    /// The least key that a row of the page can have.
    pub(super) fn least(&self) -> f32 {
        self.after.as_ref().map_or(f32::NEG_INFINITY, |after| after.key)
    }

    /// The number of rows after the previous page to request from an index. One extra row shows
    /// whether there is another page.
    pub(super) fn rows_of_an_index(&self) -> usize {
        self.rows + 1 + SPARE
    }

    /// The recall to expect of the pages so far, if that is known.
    pub(super) fn recall(&self) -> Option<Recall> {
        self.after.as_ref().map_or(Some(Recall::EXACT), |after| after.recall)
    }

    /// Estimates how many rows earlier pages took from each of `segments` segments.
    pub(super) fn passed_over(&self, segments: usize) -> usize {
        let seen = self.after.as_ref().map_or(0, |after| after.seen);
        usize::try_from(seen).unwrap_or(usize::MAX) / segments.max(1)
    }

    /// Whether a row comes after the previous page.
    fn is_behind(&self, key: f32, id: IdRef<'_>) -> bool {
        self.after.as_ref().is_none_or(|after| {
            key.total_cmp(&after.key).then_with(|| id.cmp(&id_of(&after.id))).is_gt()
        })
    }
}

impl Plan {
    /// The page, and the distances computed.
    pub(super) fn run_page(
        &self,
        query: &[u8],
        paging: &Paging,
        output: &Output<'_>,
        threads: Threads,
    ) -> Result<(QueryHits, u64)> {
        let run =
            |at| self.resources.scratches.with(|worker| self.page_of(query, at, paging, worker));
        let (mut stops, distances) = threads.gather(self.parts.len(), run)?;
        stops.sort_unstable();
        let has_more = stops.len() > paging.rows;
        stops.truncate(paging.rows);
        let candidate =
            |stop: &Stop<'_>| Candidate { key: stop.key, segment: stop.segment, row: stop.row };
        let candidates: Vec<_> = stops.iter().map(candidate).collect();
        let seen = paging.after.as_ref().map_or(0, |after| after.seen);
        let next = stops.last().filter(|_| has_more).map(|last| {
            let seen = seen.saturating_add(stops.len() as u64);
            let recall = self.recall();
            let (question, key, id) = (paging.question, last.key, last.id);
            Cursor { question, key, seen, recall, id }.encode()
        });
        Ok((QueryHits { next, ..self.hits(output, &candidates) }, distances))
    }

    /// The first rows of a segment after the previous page, at most a page plus one. Also returns
    /// the number of distances computed.
    fn page_of(
        &self,
        query: &[u8],
        at: usize,
        paging: &Paging,
        worker: &mut Worker,
    ) -> Result<(Vec<Stop<'_>>, u64), Stopped> {
        let mut distances = 0;
        match self.parts[at].plan {
            SearchPlan::Skip => return Ok((Vec::new(), 0)),
            SearchPlan::Scan => {}
            SearchPlan::Index { .. } => {
                for k in [self.k, GROWTH * self.k] {
                    worker.candidates.clear();
                    distances += self.search_segment(query, at, k, worker)?;
                    if let Some(stops) = self.settled(query, &self.parts[at], k, paging, worker) {
                        return Ok((stops, distances));
                    }
                }
            }
        }
        let (stops, compared) = self.compare_all(query, at, paging)?;
        Ok((stops, distances + compared))
    }

    /// The first rows after the previous page, among those that a search of a segment for `k` rows
    /// found. `None` if rows not found could come before them.
    fn settled(
        &self,
        query: &[u8],
        part: &SegmentPlan,
        k: usize,
        paging: &Paging,
        worker: &mut Worker,
    ) -> Option<Vec<Stop<'_>>> {
        let found = &mut worker.candidates;
        let k = part.k_of(k);
        let is_all = found.len() as u64 >= part.passing.count;
        if !is_all && found.len() < k {
            // An index that was given a radius may stop there.
            return self.keys.most.is_finite().then(|| self.behind(query, found, paging));
        }
        found.sort_unstable_by(|a, b| a.key.total_cmp(&b.key));
        if !is_all {
            let last = found[k - 1].key;
            found.truncate(found.partition_point(|found| found.key < last));
        }
        let stops = self.behind(query, found, paging);
        (is_all || stops.len() > paging.rows).then_some(stops)
    }

    /// The first of the given rows that come after the previous page. Their keys are recomputed,
    /// because the search may have summed in another order and all pages must agree to the last
    /// bit.
    fn behind(&self, query: &[u8], found: &[Candidate], paging: &Paging) -> Vec<Stop<'_>> {
        let stop = |found: &Candidate| {
            let (rows, row) = source(&self.view, found.segment, found.row);
            let vectors = &rows.vectors(self.column)?.vectors;
            let key = vectors.comparer().key(query, vectors.row(row));
            let id = id_ref(&rows.ids, row as usize);
            let is_wanted = self.keys.contains(key) && paging.is_behind(key, id);
            let (segment, row) = (found.segment, found.row);
            is_wanted.then_some(Stop { key, id, segment, row })
        };
        let mut stops: Vec<_> = found.iter().filter_map(stop).collect();
        stops.sort_unstable();
        stops.truncate(paging.rows + 1);
        stops
    }

    /// The first rows of a segment after the previous page, found by a scan.
    fn compare_all(
        &self,
        query: &[u8],
        at: usize,
        paging: &Paging,
    ) -> Result<(Vec<Stop<'_>>, u64), Stopped> {
        let mut first = TopN::new(paging.rows + 1);
        let distances = self.each_row(query, at, |Candidate { key, segment, row }, place| {
            if first.end().is_some_and(|end: &Stop<'_>| key > end.key) {
                return;
            }
            let (rows, place) = place;
            let id = id_ref(&rows.ids, place as usize);
            if paging.is_behind(key, id) {
                first.offer(Stop { key, id, segment, row });
            }
        })?;
        Ok((first.into_sorted(), distances))
    }
}
