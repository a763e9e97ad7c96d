//! Timed passes over all queries.

use super::data::Dataset;
use crate::hits;
use rayon::prelude::*;
use std::time::Duration;
use vicinal_index::{Found, Index, KnownRows, Scratch, Search, SearchError, Vectors};
use vicinal_planner::{BadAnswers, Recalls};
use vicinal_terminal::failure::Failure;
use vicinal_types::{Bitmap, Cancel, Clock as _, SystemClock};

/// The indexes to search, and their queries.
pub struct Searcher<'a> {
    /// The segments, which together hold all rows in order.
    pub segments: &'a [Segment],
    /// Whether each segment is searched independently of the others.
    pub apart: bool,
    /// Rows, queries and truth.
    pub data: &'a Dataset,
    /// Passes over all queries; the best counts.
    pub passes: u32,
    /// Queries per batch.
    pub batch: usize,
}

/// Some of the rows, and their index.
pub struct Segment {
    /// The rows.
    pub vectors: Vectors,
    /// The rows that may be found; `None`: all.
    pub allowed: Option<Bitmap>,
    /// The index's precomputed data for the allowed rows, as a server keeps it for frequent
    /// filters.
    pub known: Option<KnownRows>,
    /// Their index.
    pub index: Index,
}

impl Segment {
    /// Restricts a search to the allowed rows.
    pub(crate) fn narrow<'a>(&'a self, search: &Search<'a>) -> Search<'a> {
        let (allowed, known) = (self.allowed.as_ref(), self.known.as_ref());
        Search { allowed, known, ..*search }
    }
}

/// The measurements at one effort.
#[derive(Clone, Copy, Debug)]
pub struct Measurement {
    /// The mean over all queries.
    pub recall: f64,
    /// The shares of queries that found much less.
    pub bad_answers: BadAnswers,
    /// Queries a second.
    pub qps: f64,
    /// Rows or codes compared per query.
    pub distances: f64,
    /// Vertices expanded per query.
    pub expanded: f64,
    /// Pages touched per query.
    pub pages: f64,
    /// Pages read from disk per query, if they were counted.
    pub pages_read: Option<f64>,
}

/// The totals of one pass.
#[derive(Default)]
pub(crate) struct Pass {
    pub(crate) took: Duration,
    recalls: Recalls,
    distances: u64,
    expanded: u64,
    pages: u64,
}

impl Pass {
    pub(crate) fn add(&mut self, found: &Found, truth: &[f32]) {
        let keys: Vec<_> = found.neighbors.iter().map(|neighbor| neighbor.key).collect();
        self.recalls.add(hits::by_keys(&keys, truth));
        self.distances += found.work.distances;
        self.expanded += found.work.expanded;
        self.pages += found.work.pages;
    }

    pub(crate) fn measured(&self, queries: f64) -> Measurement {
        Measurement {
            recall: self.recalls.mean(),
            bad_answers: self.recalls.bad_answers(),
            qps: queries / self.took.as_secs_f64().max(1e-9),
            distances: self.distances as f64 / queries,
            expanded: self.expanded as f64 / queries,
            pages: self.pages as f64 / queries,
            pages_read: None,
        }
    }
}

impl Searcher<'_> {
    /// Runs several passes and returns the best.
    pub fn measure(
        &self,
        k: usize,
        effort: usize,
        pool: &rayon::ThreadPool,
    ) -> Result<Measurement, Failure> {
        let search = Search::new(k, effort);
        let mut best: Option<Pass> = None;
        for _ in 0..self.passes {
            let pass = if self.batch > 1 {
                self.pass_batched(&search)
            } else if pool.current_num_threads() == 1 {
                self.pass_alone(&search)
            } else {
                self.pass_together(&search, pool)
            };
            let pass = pass.map_err(|stopped| Failure::new(stopped.to_string()))?;
            if best.as_ref().is_none_or(|best| pass.took < best.took) {
                best = Some(pass);
            }
        }
        let queries = f64::from(self.data.queries.len()).max(1.0);
        let best = best.ok_or_else(|| Failure::new("--passes is at least 1"))?;
        Ok(best.measured(queries))
    }

    /// The nearest rows of all segments.
    fn find(
        &self,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Found, SearchError> {
        let competes = self.segments.len() > 1 && !self.apart;
        let mut all: Option<Found> = None;
        scratch.forget_rivals();
        for segment in self.segments {
            let search = Search { competes, ..segment.narrow(search) };
            let found = segment.index.search(&segment.vectors, query, &search, scratch, cancel)?;
            let Some(all) = &mut all else {
                all = Some(found);
                continue;
            };
            all.neighbors.extend_from_slice(&found.neighbors);
            all.work += found.work;
            scratch.give_back(found.neighbors);
        }
        let mut all = all.unwrap_or_default();
        if self.segments.len() > 1 {
            all.neighbors.sort_unstable_by(|a, b| a.key.total_cmp(&b.key));
            all.neighbors.truncate(search.k);
        }
        Ok(all)
    }

    /// Times each query separately on this thread, and sums the times.
    fn pass_alone(&self, search: &Search<'_>) -> Result<Pass, SearchError> {
        let Dataset { queries, truth, .. } = self.data;
        let (mut scratch, cancel) = (Scratch::default(), Cancel::never());
        let mut pass = Pass::default();
        for (query, truth) in (0..queries.len()).zip(truth) {
            let vector = queries.row(query);
            let started = SystemClock.now();
            let found = self.find(vector, search, &mut scratch, &cancel)?;
            pass.took += SystemClock.now().saturating_duration_since(started);
            pass.add(&found, truth);
            scratch.give_back(found.neighbors);
        }
        Ok(pass)
    }

    /// Times each batch separately on this thread, and sums the times.
    fn pass_batched(&self, search: &Search<'_>) -> Result<Pass, SearchError> {
        let Dataset { queries, truth, .. } = self.data;
        let Some(segment) = self.segments.first() else {
            return Ok(Pass::default());
        };
        let (Segment { vectors, index, .. }, search) = (segment, segment.narrow(search));
        let (mut scratch, cancel) = (Scratch::default(), Cancel::never());
        let mut pass = Pass::default();
        let batches = queries.bytes().chunks(self.batch * queries.vector_type().row_bytes());
        for (batch, truth) in batches.zip(truth.chunks(self.batch)) {
            let started = SystemClock.now();
            let found = index.search_many(vectors, batch, &search, &mut scratch, &cancel)?;
            pass.took += SystemClock.now().saturating_duration_since(started);
            found.iter().zip(truth).for_each(|(found, truth)| pass.add(found, truth));
        }
        Ok(pass)
    }

    /// Runs all queries on all threads of the pool, and measures the elapsed time.
    fn pass_together(
        &self,
        search: &Search<'_>,
        pool: &rayon::ThreadPool,
    ) -> Result<Pass, SearchError> {
        let Dataset { queries, truth, .. } = self.data;
        let started = SystemClock.now();
        let found: Vec<_> = pool.install(|| {
            let searched = (0..queries.len()).into_par_iter().map_init(
                || (Scratch::default(), Cancel::never()),
                |(scratch, cancel), query| self.find(queries.row(query), search, scratch, cancel),
            );
            searched.collect::<Result<_, _>>()
        })?;
        let took = SystemClock.now().saturating_duration_since(started);
        let mut pass = Pass { took, ..Pass::default() };
        found.iter().zip(truth).for_each(|(found, truth)| pass.add(found, truth));
        Ok(pass)
    }
}
