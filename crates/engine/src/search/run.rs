//! Running a plan. Every search ends up in [`Plan::search_portion`], on this thread or as part of
//! a [`SharedRun`].

use super::answer::Output;
use super::shared_run::SharedRun;
use super::threads::Threads;
use super::{Kind, Plan};
use crate::request::{Done, SearchAnswer};
use std::slice::from_mut;
use vicinal_exec::Permit;
use vicinal_index::KeyRange;
use vicinal_segment::{Buffers, Candidate, Portion, Target, Worker};
use vicinal_types::{Result, Stopped};

impl Plan {
    /// Runs the search from a thread of the pool. The answer may come from another thread.
    pub(super) fn run(self, permit: Option<Permit>, done: Done<SearchAnswer>) {
        let threads = Threads::for_work(self.shared_nanos());
        if let (Kind::Nearest, Threads::Pool) = (&self.kind, threads) {
            let (run, units) = SharedRun::new(self, &[], permit, done);
            return run.share(units);
        }
        let answer = self.run_here(threads);
        drop(permit);
        done(answer);
    }

    /// Runs the search before it returns, and charges its quotas. Groups and pages go in rounds, so
    /// they wait for the threads that help.
    pub(super) fn run_here(&self, threads: Threads) -> Result<SearchAnswer> {
        self.resources.quotas.charged(&self.live.info, threads.count(), || {
            let (output, count) = (self.output()?, self.query_count());
            let rounds = match &self.kind {
                Kind::Nearest => {
                    let far =
                        self.far_search().map(|far| self.run_nearest_far(&far, &output, threads));
                    return far.unwrap_or_else(|| self.run_nearest(&output));
                }
                Kind::Page(paging) => {
                    vec![self.run_page(&self.queries, paging, &output, threads)?]
                }
                Kind::Groups(grouping) => {
                    let of_query = if count > 1 { Threads::One } else { threads };
                    threads.map(count, |at| self.run_grouped(at, grouping, &output, of_query))?
                }
            };
            let distances = rounds.iter().map(|(_, distances)| distances).sum();
            self.answer(rounds.into_iter().map(|(hits, _)| hits).collect(), distances)
        })
    }

    /// Runs all segments and queries as one unit.
    fn run_nearest(&self, output: &Output<'_>) -> Result<SearchAnswer> {
        let mut results = Vec::with_capacity(self.query_count());
        let distances = self.run_unit(None, &self.queries, self.queries_together(1), |found| {
            self.keep_nearest(found);
            results.push(self.hits(output, found));
        })?;
        self.answer(results, distances)
    }

    /// The nearest rows of one query in order, and the distances computed.
    pub(super) fn nearest(&self, query: &[u8], threads: Threads) -> Result<(Vec<Candidate>, u64)> {
        let run = |portions| {
            let mut rows = Vec::new();
            let distances = self.run_unit(portions, query, 1, |found| rows.append(found))?;
            Ok::<_, Stopped>((rows, distances))
        };
        let portions;
        let (mut rows, mut distances) = match threads {
            Threads::One => run(None)?,
            Threads::Pool => {
                portions = self.all_portions();
                threads.gather(portions.len(), |at| run(Some(&portions[at..=at])))?
            }
        };
        if let Some(far) = self.far_search() {
            let (found, computed) = far.nearest(query, self.k)?;
            rows.extend(found.into_iter().flatten());
            distances += computed;
        }
        self.keep_nearest(&mut rows);
        Ok((rows, distances))
    }

    /// Searches some portions, or all segments if there is no list, for `together` queries at a time.
    /// Gives the rows of each query to `take`, unsorted. Returns the distances computed.
    pub(super) fn run_unit(
        &self,
        portions: Option<&[Portion]>,
        queries: &[u8],
        together: usize,
        mut take: impl FnMut(&mut Vec<Candidate>),
    ) -> Result<u64, Stopped> {
        self.resources.scratches.with(|Worker { buffers, candidates, portions: all }| {
            if portions.is_none() {
                self.list_segments(all);
            }
            let (portions, row_bytes) = (portions.unwrap_or(all), self.vector.row_bytes());
            let (mut lists, mut distances) = (Vec::new(), 0);
            for batch in queries.chunks(together * row_bytes) {
                let found = if together == 1 {
                    self.begin_query(portions, buffers);
                    from_mut(&mut *candidates)
                } else {
                    lists.resize(batch.len() / row_bytes, Vec::new());
                    &mut lists[..]
                };
                found.iter_mut().for_each(Vec::clear);
                for portion in portions {
                    distances +=
                        self.search_portion(self.target(portion), batch, found, buffers)?;
                    if together > 1 {
                        found.iter_mut().for_each(|rows| self.trim(rows));
                    }
                }
                found.iter_mut().for_each(&mut take);
            }
            Ok(distances)
        })
    }

    /// Lets the portions compete for a query. Within a radius they do not, since all rows count.
    pub(super) fn begin_query(&self, portions: &[Portion], buffers: &mut Buffers) {
        let mut with_rows = portions.iter().filter(|of| self.parts[of.segment].passing.count > 0);
        if with_rows.nth(1).is_some() && self.keys == KeyRange::ALL {
            buffers.compete(self.parts.iter().map(|part| part.passing.count).sum());
        }
    }

    pub(super) fn target<'a>(&'a self, portion: &'a Portion) -> Target<'a> {
        let at = portion.segment;
        let view = &self.view;
        Target { view, segment: &view.segments[at], portion, part: &self.parts[at], k: self.k }
    }

    /// [`Question::search`], counted for the segment's NUMA node.
    pub(super) fn search_portion(
        &self,
        target: Target<'_>,
        queries: &[u8],
        found: &mut [Vec<Candidate>],
        buffers: &mut Buffers,
    ) -> Result<u64, Stopped> {
        if target.part.passing.count > 0 {
            self.count_search(target.portion.segment);
        }
        self.timed(target, || self.question.search(target, queries, found, buffers))
    }

    /// Adds the nearest rows of one query in a whole segment to the worker's candidates.
    pub(super) fn search_segment(
        &self,
        query: &[u8],
        at: usize,
        k: usize,
        worker: &mut Worker,
    ) -> Result<u64, Stopped> {
        let (portion, found) = (Portion::whole(at), from_mut(&mut worker.candidates));
        self.search_portion(
            Target { k, ..self.target(&portion) },
            query,
            found,
            &mut worker.buffers,
        )
    }

    /// Counts whether a segment is searched from its own NUMA node.
    pub(super) fn count_search(&self, at: usize) {
        if let Some(home) = self.home_of(at) {
            self.resources.pools.count_search(home);
        }
    }
}
