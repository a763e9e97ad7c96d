//! Searches on a machine of several NUMA nodes: each segment by threads of the node that
//! it lies on, as far as these have time.
//!
//! A search of one query is cut into its segments, and these into portions where they are
//! scanned; one of many queries into some of them for all segments of a node, so that what is found in one ends the walks through the
//! others. Whoever does the last unit merges.

use super::beside::Beside;
use super::pooled::{is_spread, with_permit};
use super::portions::Portion;
use super::{Part, Prepared, Wish};
use crate::request::{Done, SearchAnswer, SearchReport};
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::mem::take;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use vicinal_distance::{Comparer, kernels};
use vicinal_exec::{Permit, Units};
use vicinal_index::KeyRange;
use vicinal_planner::SearchPlan;
use vicinal_segment::{Candidate, SealedView, SegmentView, Wanted};
use vicinal_types::{Error, Nearer, Result, Stopped};

/// Units that a thread has on average, so that all end at about one time.
const UNITS_PER_THREAD: usize = 4;

/// A search while threads of several nodes, or devices, are at it.
pub(super) struct Placed {
    pub(super) prepared: Prepared,
    units: Vec<Unit>,
    /// Queries of a unit.
    pub(super) chunk: usize,
    /// Whether they go over rows together.
    is_together: bool,
    /// Rank: a leaf.
    state: Mutex<State>,
}

/// Some segments, or a portion of one, for some queries.
pub(super) struct Unit {
    pub(super) portions: Vec<Portion>,
    pub(super) queries: Range<usize>,
}

struct State {
    /// Of each query.
    candidates: Vec<Vec<Candidate>>,
    distances: u64,
    units_left: usize,
    /// Taken by whoever answers: with an error, or at the end.
    done: Option<Done<SearchAnswer>>,
    /// Of a search that may take the CPU longer than was thought; given back with the
    /// answer.
    permit: Option<Permit>,
}

/// What a unit found for each of its queries, and the distances computed.
pub(super) type Found = (Vec<Vec<Candidate>>, u64);

impl Prepared {
    /// Runs on a thread of a search pool, devices doing their part, and answers, perhaps
    /// from another thread.
    pub(super) fn finish(self, beside: Option<Beside>, permit: Permit, done: Done<SearchAnswer>) {
        if let Some(beside) = beside {
            return self.run_beside(beside, (permit, true), done);
        }
        let done = with_permit(permit, done);
        let is_plain = self.grouping.is_none() && self.paging.is_none();
        let is_long = is_spread(self.shared_nanos());
        if self.pools.node_count() > 1 && is_plain && is_long {
            Placed::start(self, done);
        } else {
            done(self.run(true));
        }
    }

    /// The node where most of the work lies.
    pub(super) fn node(&self) -> usize {
        let mut nanos = vec![0_u64; self.pools.node_count()];
        for (segment, part) in self.view.segments.iter().zip(&self.parts) {
            if let Some(home) = self.home_of(segment) {
                nanos[home] += part.nanos;
            }
        }
        (0..nanos.len()).max_by_key(|node| (nanos[*node], Reverse(*node))).unwrap_or(0)
    }

    /// The node that a segment lies on; rows in memory lie on any.
    pub(super) fn home_of(&self, segment: &SegmentView) -> Option<usize> {
        match segment {
            SegmentView::Sealed(sealed) => Some(sealed.file.node(&self.pools)),
            SegmentView::Memory(_) => None,
        }
    }

    /// Counts from where a segment is searched; with one node there is nothing to tell.
    pub(super) fn count_search(&self, sealed: &SealedView) {
        if self.pools.node_count() > 1 {
            self.pools.count_search(sealed.file.node(&self.pools));
        }
    }

    /// What the search looked at.
    pub(super) fn report(&self, distances: u64) -> SearchReport {
        let scanned = self.parts.iter().filter(|part| part.plan == SearchPlan::Scan).count();
        SearchReport {
            segments: super::count_u32(self.parts.len()),
            scanned_segments: super::count_u32(scanned),
            distances,
            passing_rows: self.parts.iter().map(|part| part.passing.count).sum(),
            recall: self.recall(),
        }
    }

    /// The units, those that take longest first, and the home of each; without segments
    /// that are `given` to others, in ascending order.
    fn units(&self, chunk: usize, given: &[usize]) -> (Vec<Unit>, Vec<Option<usize>>) {
        let count = self.queries.len() / self.kind.row_bytes();
        let segments = self.view.segments.iter().zip(&self.parts).enumerate();
        let asked = segments
            .filter(|(at, (_, part))| part.k_of(self.k) > 0 && given.binary_search(at).is_err());
        let of_segment = |(at, (segment, part)): (usize, (&SegmentView, &Part))| {
            (Reverse(part.nanos), at, self.home_of(segment))
        };
        let mut asked: Vec<_> = asked.map(of_segment).collect();
        asked.sort_unstable();
        let mut groups: Vec<(Option<usize>, Vec<Portion>)> = Vec::new();
        for (_, at, home) in asked {
            if count == 1 {
                groups
                    .extend(self.portions(at, 1).into_iter().map(|portion| (home, vec![portion])));
                continue;
            }
            match groups.iter_mut().find(|(of, _)| *of == home) {
                Some((_, portions)) => portions.push(Portion::whole(at)),
                None => groups.push((home, vec![Portion::whole(at)])),
            }
        }
        let chunks = (0..count).step_by(chunk).map(|from| from..(from + chunk).min(count));
        let units = chunks.flat_map(|queries| {
            let unit = move |(home, portions): &(_, Vec<Portion>)| {
                (Unit { portions: portions.clone(), queries: queries.clone() }, *home)
            };
            groups.iter().map(unit).collect::<Vec<_>>()
        });
        units.unzip()
    }

    /// Searches some segments for some queries.
    fn run_unit(&self, unit: &Unit, is_together: bool) -> Result<Found, Stopped> {
        let row_bytes = self.kind.row_bytes();
        let Range { start, end } = unit.queries;
        let queries = &self.queries[start * row_bytes..end * row_bytes];
        let mut found: Found = (vec![Vec::new(); end - start], 0);
        if is_together {
            for &Portion { segment, .. } in &unit.portions {
                let of_segment = self.search_segment(queries, segment)?;
                for (candidates, of_query) in found.0.iter_mut().zip(of_segment) {
                    let row = |row: &vicinal_index::Neighbor| Candidate {
                        key: row.key,
                        segment,
                        row: row.row,
                    };
                    candidates.extend(of_query.neighbors.iter().map(row));
                    found.1 += of_query.work.distances;
                }
            }
            return Ok(found);
        }
        for (query, candidates) in queries.chunks_exact(row_bytes).zip(&mut found.0) {
            found.1 += self.scratches.with(|worker| {
                worker.competes = unit.portions.len() > 1 && self.keys == KeyRange::ALL;
                worker.scratch.forget_rivals();
                let mut distances = 0;
                for portion in &unit.portions {
                    distances += self.run_portion(query, portion, self.k, worker)?;
                }
                self.keep_first(&mut worker.candidates);
                candidates.extend_from_slice(&worker.candidates);
                Ok(distances)
            })?;
        }
        Ok(found)
    }
}

impl Placed {
    /// A search that is over when its units are and the segments `given` to others, and
    /// the home of each unit.
    pub(super) fn new(
        prepared: Prepared,
        given: &[usize],
        done: Done<SearchAnswer>,
    ) -> (Self, Vec<Option<usize>>) {
        let count = prepared.queries.len() / prepared.kind.row_bytes();
        let threads = prepared.pools.search_threads();
        let together = prepared.queries_together(count, threads);
        let is_together = together > 1;
        let chunk = if is_together { together } else { count.div_ceil(threads * UNITS_PER_THREAD) };
        let chunk = chunk.max(1);
        let (units, homes) = prepared.units(chunk, given);
        let state = State {
            candidates: vec![Vec::new(); count],
            distances: 0,
            units_left: units.len() + given.len(),
            done: Some(done),
            permit: None,
        };
        (Self { prepared, units, chunk, is_together, state: Mutex::new(state) }, homes)
    }

    fn start(prepared: Prepared, done: Done<SearchAnswer>) {
        if prepared.parts.iter().all(|part| part.k_of(prepared.k) == 0) {
            return done(prepared.run(false));
        }
        let (placed, homes) = Self::new(prepared, &[], done);
        let pools = Arc::clone(&placed.prepared.pools);
        let shared = Units::new(pools.node_count(), homes);
        pools.share_units(shared, move |unit| placed.run_unit(unit));
    }

    /// Keeps a permit until there is an answer.
    pub(super) fn keep(&self, permit: Permit) {
        self.state.lock().permit = Some(permit);
    }

    /// Says that the CPU has so much more to do.
    pub(super) fn raise(&self, more: Duration) {
        if let Some(permit) = &mut self.state.lock().permit {
            permit.raise_by(more);
        }
    }

    /// Waits for so many more units.
    pub(super) fn expect(&self, units: usize) {
        self.state.lock().units_left += units;
    }

    /// Whether there is an answer.
    pub(super) fn is_done(&self) -> bool {
        self.state.lock().done.is_none()
    }

    pub(super) fn run_unit(&self, at: usize) {
        self.run(&self.units[at]);
    }

    pub(super) fn run(&self, unit: &Unit) {
        if self.is_done() {
            return;
        }
        let prepared = &self.prepared;
        let run = || prepared.run_unit(unit, self.is_together);
        let outcome = prepared.quotas.charged(&prepared.live.info, 1, run);
        self.add(&unit.queries, outcome);
    }

    /// Adds what a unit found for some queries; the last one answers.
    pub(super) fn add(&self, queries: &Range<usize>, outcome: Result<Found, Stopped>) {
        let mut state = self.state.lock();
        let answer = match outcome {
            Err(stopped) => Err(Error::from(stopped)),
            Ok((candidates, distances)) => {
                let of_queries = &mut state.candidates[queries.clone()];
                of_queries.iter_mut().zip(candidates).for_each(|(all, more)| all.extend(more));
                state.distances += distances;
                state.units_left -= 1;
                if state.units_left > 0 {
                    return;
                }
                Ok((take(&mut state.candidates), state.distances))
            }
        };
        let (done, permit) = (state.done.take(), state.permit.take());
        drop(state);
        if let Some(done) = done {
            let answer = answer.and_then(|(found, distances)| self.answer(found, distances));
            drop(permit);
            done(answer);
        }
    }

    fn answer(&self, found: Vec<Vec<Candidate>>, distances: u64) -> Result<SearchAnswer> {
        let prepared = &self.prepared;
        let wish = Wish {
            wanted: Wanted::new(&prepared.live.info.spec.schema, &prepared.search.columns)?,
            comparer: Comparer::new(prepared.kind, kernels()),
        };
        let hits = |mut candidates: Vec<Candidate>| {
            prepared.keep_nearest(&mut candidates);
            prepared.hits(&wish, &candidates)
        };
        let results = found.into_iter().map(hits).collect();
        let memory = prepared.room.check()?;
        let nearer = Nearer::of(prepared.kind.metric());
        let (report, missing) = (prepared.report(distances), prepared.missing());
        Ok(SearchAnswer { results, nearer, report, missing, memory })
    }
}
