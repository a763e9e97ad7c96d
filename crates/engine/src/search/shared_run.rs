//! A search whose units are done by several threads and by GPUs.
//!
//! No thread waits for another. The thread that completes a query reads its columns, and the thread
//! that completes the last query answers. Threads prefer the units of their own NUMA node.

use super::Plan;
use super::answer::Output;
use super::units::{Cut, Unit};
use crate::request::{Done, QueryHits, SearchAnswer};
use parking_lot::Mutex;
use std::mem::take;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use vicinal_exec::{Permit, Units};
use vicinal_segment::{Candidate, Portion};
use vicinal_types::{Result, Stopped};

/// A search in progress.
pub(super) struct SharedRun {
    pub(super) plan: Plan,
    cut: Cut,
    /// One for each query. Rank: leaves.
    queries: Vec<Mutex<Query>>,
    /// Rank: a leaf.
    state: Mutex<State>,
}

#[derive(Default)]
struct Query {
    candidates: Vec<Candidate>,
    /// Units and devices that have not yet delivered their rows.
    awaited: usize,
    hits: Option<QueryHits>,
}

struct State {
    distances: u64,
    /// Units and devices that have not finished.
    running: usize,
    /// Taken at the end, or at the first error.
    done: Option<Done<SearchAnswer>>,
    /// The search's share of the queue. It is returned just before the answer.
    permit: Option<Permit>,
}

impl SharedRun {
    /// Returns the run and its units. The segments in `given` have no units, because devices search
    /// them.
    pub(super) fn new(
        plan: Plan,
        given: &[usize],
        permit: Option<Permit>,
        done: Done<SearchAnswer>,
    ) -> (Arc<Self>, Vec<Unit>) {
        let (count, mut segments) = (plan.query_count(), Vec::new());
        plan.list_segments(&mut segments);
        segments.retain(|whole| !given.contains(&whole.segment));
        let query = |_| Mutex::new(Query { awaited: given.len(), ..Query::default() });
        let state =
            Mutex::new(State { distances: 0, running: given.len(), done: Some(done), permit });
        let run = Self { cut: plan.cut(), plan, queries: (0..count).map(query).collect(), state };
        let units = run.add_units(&segments, 0..count);
        (Arc::new(run), units)
    }

    /// Makes units that the answer will wait for.
    pub(super) fn add_units(&self, segments: &[Portion], queries: Range<usize>) -> Vec<Unit> {
        let units = self.plan.units(self.cut, segments, queries);
        for query in units.iter().flat_map(|unit| unit.queries.clone()) {
            self.queries[query].lock().awaited += 1;
        }
        self.state.lock().running += units.len();
        units
    }

    /// Has all search threads do the units. The caller is one of them and takes part.
    pub(super) fn share(self: Arc<Self>, units: Vec<Unit>) {
        let pools = Arc::clone(&self.plan.resources.pools);
        let by_home = Units::new(pools.node_count(), units.iter().map(|unit| unit.home));
        pools.share_units(by_home, move |at| self.run(&units[at]));
    }

    /// Does one unit on this thread.
    pub(super) fn run(&self, unit: &Unit) {
        self.contribute(|output| {
            let (mut query, vectors) = (unit.queries.start, self.plan.vectors(&unit.queries));
            self.plan.run_unit(Some(&unit.portions), vectors, self.cut.together, |found| {
                self.deliver(query, found, output);
                query += 1;
            })
        });
    }

    /// Does the work of a unit or a device, and answers if it was the last. `work` must
    /// [`deliver`](Self::deliver) once for each of its queries. It returns the distances computed.
    pub(super) fn contribute(&self, work: impl FnOnce(&Output<'_>) -> Result<u64, Stopped>) {
        if self.state.lock().done.is_none() {
            return;
        }
        let plan = &self.plan;
        let outcome: Result<u64> =
            plan.resources.quotas.charged(&plan.live.info, 1, || Ok(work(&plan.output()?)?));
        let mut state = self.state.lock();
        state.running -= 1;
        state.distances += outcome.as_ref().unwrap_or(&0);
        if outcome.is_ok() && state.running > 0 {
            return;
        }
        let (done, permit, distances) = (state.done.take(), state.permit.take(), state.distances);
        drop(state);
        let Some(done) = done else { return };
        let hits = |query: &Mutex<Query>| query.lock().hits.take().expect("all units delivered");
        let answer =
            outcome.and_then(|_| plan.answer(self.queries.iter().map(hits).collect(), distances));
        drop(permit);
        done(answer);
    }

    /// Adds the rows that a unit or a device found for one query.
    pub(super) fn deliver(&self, at: usize, found: &[Candidate], output: &Output<'_>) {
        let mut query = self.queries[at].lock();
        query.candidates.extend_from_slice(found);
        query.awaited -= 1;
        if query.awaited > 0 {
            return self.plan.trim(&mut query.candidates);
        }
        let mut candidates = take(&mut query.candidates);
        drop(query);
        self.plan.keep_nearest(&mut candidates);
        let hits = self.plan.hits(output, &candidates);
        self.queries[at].lock().hits = Some(hits);
    }

    /// Tells the queue that the search needs more CPU time than predicted.
    pub(super) fn raise(&self, more: Duration) {
        if let Some(permit) = &mut self.state.lock().permit {
            permit.raise_by(more);
        }
    }
}
