//! Running a plan whose view has far segments. All queries share the trips to the store: two for
//! the nearest rows, and one for their columns.

use super::answer::Output;
use super::threads::Threads;
use super::{Kind, Plan};
use crate::request::{Done, QueryHits, SearchAnswer};
use std::sync::Arc;
use vicinal_distance::{Comparer, kernels};
use vicinal_planner::{FarForecast, Prediction};
use vicinal_segment::{Candidate, FarSearch, Passing, SegmentPlan, source};
use vicinal_tier::{Fetcher, Reach};
use vicinal_types::Result;

impl Plan {
    /// Runs the search. The first attempt has these threads, and later ones wait on the far pool.
    pub(super) fn run_far(mut self, threads: Threads, done: Done<SearchAnswer>) {
        let ticket = self.resources.far_ticket(&self.live, &self.cancel, self.search.partial_ok);
        let is_long = Threads::for_work(self.computing_nanos()) == Threads::Pool;
        Arc::clone(&self.resources.far).run(ticket, done, move |fetcher| {
            self.begin_attempt(fetcher);
            self.run_here(if is_long && fetcher.reach() == Reach::L1 {
                threads
            } else {
                Threads::One
            })
        });
    }

    /// Starts over with a fetcher, and without the segments that it has lost.
    pub(super) fn begin_attempt(&mut self, fetcher: &Arc<Fetcher>) {
        self.request.room = self.room.another();
        self.shortfall.forget_climbs();
        self.request.fetcher = Some(Arc::clone(fetcher));
        for (part, segment) in self.parts.iter_mut().zip(&self.request.view.segments) {
            if segment.far().is_some_and(|far| fetcher.loss(&far.pack).is_some()) {
                *part = SegmentPlan::new(&Prediction::SKIPPED, Passing::default());
            }
        }
    }

    /// The predicted time of all queries if L1 has their pieces.
    pub(super) fn computing_nanos(&self) -> u64 {
        let of_query: u64 = self.parts.iter().map(|part| part.computing_nanos).sum();
        of_query.saturating_mul(self.query_count() as u64)
    }

    /// The search of the far segments, if there are any.
    pub(super) fn far_search(&self) -> Option<FarSearch<'_>> {
        let (fetcher, question) = (self.fetcher.as_deref()?, &self.request.question);
        let comparer = match &self.kind {
            Kind::Page(paging) => paging.comparer(),
            Kind::Nearest | Kind::Groups(_) => Comparer::new(self.vector, kernels()),
        };
        Some(FarSearch { question, view: &self.view, parts: &self.parts, fetcher, comparer })
    }

    /// Whether the searched column of a segment is far.
    pub(super) fn is_far(&self, at: usize) -> bool {
        self.view.segments[at].far().is_some_and(|far| far.has(self.column))
    }

    /// The nearest rows of all queries in near and far segments.
    pub(super) fn run_nearest_far(
        &self,
        far: &FarSearch<'_>,
        output: &Output<'_>,
        threads: Threads,
    ) -> Result<SearchAnswer> {
        let count = self.query_count();
        let together = count.div_ceil(threads.count());
        let run = |share: usize| -> Result<_> {
            let queries = self.vectors(&(share * together..count.min((share + 1) * together)));
            let (mut found, of_far) = self.nearest_far(far, queries)?;
            let mut lists = found.iter_mut();
            let of_near =
                self.run_unit(None, queries, self.queries_together(threads.count()), |near| {
                    let rows = lists.next().expect("a list for each query");
                    rows.append(near);
                    self.keep_nearest(rows);
                })?;
            Ok((found, of_far + of_near))
        };
        let (found, distances) = threads.gather(count.div_ceil(together), run)?;
        let found: Vec<_> = found.iter().map(Vec::as_slice).collect();
        self.answer(self.all_hits(output, &found)?, distances)
    }

    /// The nearest far rows. A partial answer goes without them if the deadline passes.
    fn nearest_far(
        &self,
        far: &FarSearch<'_>,
        queries: &[u8],
    ) -> Result<(Vec<Vec<Candidate>>, u64)> {
        let (found, count) =
            (far.nearest(queries, self.k), queries.len() / self.vector.row_bytes());
        let (Err(_), Err(stopped)) = (&found, self.cancel.check()) else { return found };
        let mut searched = (0..self.parts.len())
            .filter(|at| self.is_far(*at) && self.parts[*at].passing.count > 0);
        searched.try_for_each(|at| self.forgo(stopped, at, count))?;
        Ok((vec![Vec::new(); count], 0))
    }

    /// [`hits`](Self::hits) for several queries, whose far columns come in one trip.
    pub(super) fn all_hits(
        &self,
        output: &Output<'_>,
        found: &[&[Candidate]],
    ) -> Result<Vec<QueryHits>> {
        let Some(fetcher) = &self.fetcher else {
            return Ok(found.iter().map(|rows| self.hits(output, rows)).collect());
        };
        let all = found.iter().copied().flatten();
        let sources: Vec<_> = all.map(|row| source(&self.view, row.segment, row.row)).collect();
        let brought = self.resources.bring_all(&sources, &output.wanted, fetcher)?;
        let sources = brought.sources(&sources);
        let mut rest = &sources[..];
        let hits = |rows: &&[Candidate]| {
            let own = rest.split_off(..rows.len()).expect("a source for each row");
            self.hits_from(output, rows, own.iter().copied())
        };
        Ok(found.iter().map(hits).collect())
    }

    /// [`hits`](Self::hits) for rows that may be far.
    pub(super) fn any_hits(&self, output: &Output<'_>, found: &[Candidate]) -> Result<QueryHits> {
        Ok(self.all_hits(output, &[found])?.swap_remove(0))
    }

    /// What one query takes from the store if the caches are empty. None if all segments are near.
    pub(super) fn far_forecast(&self, output: &Output<'_>) -> Option<FarForecast> {
        let segments = self.view.segments.iter().zip(&self.parts);
        let of_segments =
            segments.clone().filter_map(|(segment, part)| self.forecast(segment, part));
        let all = of_segments.fold(FarForecast::default(), FarForecast::beside);
        let searched =
            segments.filter(|(_, part)| part.passing.count > 0).filter_map(|(of, _)| of.far());
        // The vectors of the answer have come with the second trip.
        let is_wanted = |column| column != self.column && output.wanted.has(column);
        let (columns, bytes) =
            searched.map(|far| far.piece_sizes(&is_wanted)).max().unwrap_or_default();
        let (rows, trips) = (self.search.k as u64, all.trips + u64::from(columns > 0));
        let (requests, bytes) = (all.requests + rows * columns, all.bytes + rows * bytes);
        self.view.has_far().then_some(FarForecast { trips, requests, bytes })
    }
}
