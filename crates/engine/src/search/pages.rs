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
//!
//! Instruction sets round keys differently, and the nodes of a cluster may differ in them. So a walk
//! that begins in a cluster computes its keys with the scalar kernels, which every node has.

mod cursor;

use super::Plan;
use super::answer::Output;
use super::threads::Threads;
use crate::catalogue::LiveCollection;

use crate::paging::marks::{self, Mark, MergedPage, PageLimits};
use crate::paging::top_n::TopN;
use crate::request::{QueryHits, Search};
use crate::resources::Resources;
use cursor::{After, Cursor};
use std::cmp::Ordering;
use vicinal_distance::{Comparer, Kernels, kernels};
use vicinal_planner::{Recall, SearchPlan};

use vicinal_segment::{Candidate, NameRef, Worker, source};
use vicinal_types::{ColumnId, Error, Result, VectorType};

/// Extra rows requested from an index beyond a page. They cover ties with the previous page's last
/// row and with the last row found.
const SPARE: usize = 8;

/// Factor by which the request to an index grows if it gave too few usable rows.
const GROWTH: usize = 4;

/// The part of a key by which two instruction sets may differ, with room to spare.
const ROUNDING: f32 = 1e-5;

/// The page that a search asks for.
pub(super) struct Paging {
    /// Rows of the page.
    rows: usize,
    /// A hash of the request fields that all pages of a walk share.
    question: u64,
    /// Where the previous page ended. `None` for the first page.
    after: Option<After>,
    /// The kernels that compute the keys of all pages.
    kernels: &'static Kernels,
    vector: VectorType,
}

/// A row in the order of a walk.
#[derive(Clone, Copy, Debug)]
struct Stop<'a> {
    key: f32,
    name: NameRef<'a>,
    segment: usize,
    row: u32,
}

impl Ord for Stop<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key.total_cmp(&other.key).then(self.name.cmp(&other.name))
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

/// Chooses the `k` rows of a page from the pages that [parts](crate::CollectionHandle::part) gave
/// for one search. `marks` has the `next` of each, and `recall` is that of all together.
///
/// # Errors
/// `Internal` if they are no marks.
pub fn merge_pages(marks: &[&[u8]], k: usize, recall: Option<Recall>) -> Result<MergedPage> {
    let limits = PageLimits { rows: k, bytes: usize::MAX };
    let order = |a: &After, b: &After| a.key.total_cmp(&b.key).then_with(|| a.name.cmp(&b.name));
    let MergedPage { rows, next } = marks::merge(marks, &limits, cursor::place_of, order)?;
    let advance =
        |mark: Vec<u8>| cursor::advanced(&mark, rows.len(), recall).ok_or_else(marks::unreadable);
    Ok(MergedPage { next: next.map(advance).transpose()?, rows })
}

impl Paging {
    /// Returns `None` if the search has no cursor.
    ///
    /// # Errors
    /// `Invalid` for a cursor of another walk, or for a search that cannot be paged.
    pub(super) fn new(
        live: &LiveCollection,
        resources: &Resources,
        (column, kind): (ColumnId, VectorType),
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
                "a search with a cursor cannot have offset {offset}; leave out the offset"
            )));
        }
        if search.group_by.is_some() {
            return Err(Error::invalid(
                "a search with a cursor cannot have groups; leave out group_by or the cursor",
            ));
        }
        let question = cursor::question(&live.info, column, search, queries);
        let (after, kernels) = match Cursor::decode(bytes, question, kind.metric())? {
            Some((after, kernels)) => (Some(after), kernels),
            None if live.shards.is_part() || resources.has_peer_port => {
                (None, cursor::portable_kernels())
            }
            None => (None, kernels()),
        };
        Ok(Some(Self { rows: search.k, question, after, kernels, vector: kind }))
    }

    /// Computes the keys of the walk.
    pub(super) fn comparer(&self) -> Comparer {
        Comparer::new(self.vector, self.kernels)
    }

    /// The least key that an index can give a row of the page.
    pub(super) fn least(&self) -> f32 {
        match &self.after {
            None => f32::NEG_INFINITY,
            Some(After { key, .. }) if self.kernels.isa() == kernels().isa() => *key,
            Some(After { key, .. }) => {
                key.min(f32::MAX) - ROUNDING * key.abs().clamp(1.0, f32::MAX)
            }
        }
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

    /// The rows of all earlier pages.
    pub(super) fn seen(&self) -> u64 {
        self.after.as_ref().map_or(0, |after| after.seen)
    }

    /// Whether a row comes after the previous page.
    fn is_behind(&self, key: f32, name: NameRef<'_>) -> bool {
        self.after.as_ref().is_none_or(|after| {
            key.total_cmp(&after.key).then_with(|| name.cmp(&after.name.borrowed())).is_gt()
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
        let (mut stops, of_near) = threads.gather(self.parts.len(), run)?;
        let (far, of_far) = self.far_page(query, paging)?;
        stops.extend(far);
        let distances = of_near + of_far;
        stops.sort_unstable();
        stops.truncate(paging.rows + 1);
        let row_count = stops.len().min(paging.rows);
        let candidate =
            |stop: &Stop<'_>| Candidate { key: stop.key, segment: stop.segment, row: stop.row };
        let candidates: Vec<_> = stops[..row_count].iter().map(candidate).collect();
        let (seen, recall) = (paging.seen(), self.recall());
        let cursor = |&Stop { key, name, .. }: &Stop<'_>, seen| {
            Cursor { question: paging.question, key, seen, recall, name }.encode(paging.kernels)
        };
        let next = if self.live.shards.is_part() {
            let mark = |stop| Mark { row_bytes: 0, cursor: cursor(stop, seen) };
            Some(marks::encode(row_count, stops.iter().map(mark)))
        } else {
            let seen = seen.saturating_add(row_count as u64);
            (stops.len() > row_count).then(|| cursor(&stops[row_count - 1], seen))
        };
        Ok((QueryHits { next, ..self.any_hits(output, &candidates)? }, distances))
    }

    /// The first rows of a segment after the previous page, at most a page plus one. Also returns
    /// the number of distances computed.
    fn page_of(
        &self,
        query: &[u8],
        at: usize,
        paging: &Paging,
        worker: &mut Worker,
    ) -> Result<(Vec<Stop<'_>>, u64)> {
        let mut distances = 0;
        match self.parts[at].plan {
            _ if self.is_far(at) => return Ok((Vec::new(), 0)),
            SearchPlan::Skip => return Ok((Vec::new(), 0)),
            SearchPlan::Scan => {}
            SearchPlan::Index { .. } => {
                for k in [self.k, GROWTH * self.k] {
                    worker.candidates.clear();
                    distances += self.search_segment(query, at, k, worker)?;
                    let asked = (k, self.parts[at].passing.count);
                    if let Some(stops) = self.settled(query, asked, paging, &mut worker.candidates)
                    {
                        return Ok((stops, distances));
                    }
                }
            }
        }
        let (stops, compared) = self.compare_all(query, at, paging)?;
        Ok((stops, distances + compared))
    }

    /// [`page_of`](Self::page_of) for all far segments together.
    fn far_page(&self, query: &[u8], paging: &Paging) -> Result<(Vec<Stop<'_>>, u64)> {
        let Some(far) = self.far_search() else { return Ok((Vec::new(), 0)) };
        let mut distances = 0;
        for k in [self.k, GROWTH * self.k] {
            let (mut found, computed) = far.nearest(query, k)?;
            distances += computed;
            if let Some(stops) = self.settled(query, (k, far.passing_rows()), paging, &mut found[0])
            {
                return Ok((stops, distances));
            }
        }
        let of_segment = |at| {
            if self.is_far(at) { self.compare_all(query, at, paging) } else { Ok((Vec::new(), 0)) }
        };
        let (stops, compared) = Threads::One.gather(self.parts.len(), of_segment)?;
        Ok((stops, distances + compared))
    }

    /// The first rows after the previous page, among those that a search of `passing` rows for `k`
    /// found. `None` if rows not found could come before them.
    fn settled(
        &self,
        query: &[u8],
        (k, passing): (usize, u64),
        paging: &Paging,
        found: &mut Vec<Candidate>,
    ) -> Option<Vec<Stop<'_>>> {
        let k = k.min(usize::try_from(passing).unwrap_or(usize::MAX));
        let is_all = found.len() as u64 >= passing;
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
        let comparer = paging.comparer();
        let stop = |found: &Candidate| {
            let (rows, row) = source(&self.view, found.segment, found.row);
            // The key of a far row is already that of the walk's kernels.
            let near =
                rows.vectors(self.column).map(|part| comparer.key(query, part.vectors.row(row)));
            let key = near.unwrap_or(found.key);
            let name = rows.name(row);
            let is_wanted = self.keys.contains(key) && paging.is_behind(key, name);
            let (segment, row) = (found.segment, found.row);
            is_wanted.then_some(Stop { key, name, segment, row })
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
    ) -> Result<(Vec<Stop<'_>>, u64)> {
        let mut first = TopN::new(paging.rows + 1);
        let distances = self.each_row(query, at, |Candidate { key, segment, row }, place| {
            if first.end().is_some_and(|end: &Stop<'_>| key > end.key) {
                return;
            }
            let (rows, place) = place;
            let name = rows.name(place);
            if paging.is_behind(key, name) {
                first.offer(Stop { key, name, segment, row });
            }
        })?;
        Ok((first.into_sorted(), distances))
    }
}
