//! Combines scans of the same rows from several callers. When a scan gets a thread, it also answers
//! the waiting scans that are like it, so the rows are read only once. No scan waits for others to
//! arrive.
//!
//! A short scan runs on the calling thread, where it meets no other. So in a *crowd* it comes here too.
//! A crowd begins when a request has waited for the calling thread, and ends when scans stay alone.

use super::Plan;
use crate::request::{Done, Search, SearchAnswer, SearchReport};
use crate::resources::queues::{Queues, Ticket};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use vicinal_exec::Permit;
use vicinal_segment::Question;
use vicinal_types::{Cancel, Error, Phase, Result, VectorInput};

/// Maximum total rows wanted by combined searches, because their answers are built at the same
/// time.
const ROWS_MAX: usize = 4_096;

/// A shorter scan saves less in company than the way to the pool and back costs.
const CROWD_NANOS_MIN: u64 = 50_000;

/// A crowd ends when so many scans in a row have found no company.
const LONE_SCANS_MAX: u32 = 8;

/// Scans that wait for their turn on the search pool.
#[derive(Default)]
pub(crate) struct WaitingScans {
    /// Rank: a leaf.
    state: Mutex<State>,
    /// The lone scans that would end the crowd. 0 without one.
    crowd: AtomicU32,
}

#[derive(Default)]
struct State {
    /// The waiting scans, in order of arrival.
    scans: BTreeMap<u64, Scan>,
    next: u64,
}

/// A search and its callback.
type Scan = (Plan, Done<SearchAnswer>);

impl WaitingScans {
    /// Whether a search that is short enough for the calling thread should look for company instead.
    pub(super) fn wants(&self, plan: &Plan) -> bool {
        if plan.estimated_nanos < CROWD_NANOS_MIN {
            return false;
        }
        if plan.journal.as_ref().is_some_and(|of| !of.time(Phase::Wait).is_zero()) {
            self.crowd.store(LONE_SCANS_MAX, Relaxed);
        }
        self.crowd.load(Relaxed) > 0 && plan.is_shareable()
    }

    fn note_pass(&self, has_company: bool) {
        let next = |left: u32| if has_company { LONE_SCANS_MAX } else { left - 1 };
        let _is_calm = self.crowd.try_update(Relaxed, Relaxed, |of| (of > 0).then(|| next(of)));
    }

    fn add(&self, scan: Scan) -> u64 {
        let mut state = self.state.lock();
        state.next += 1;
        let number = state.next;
        state.scans.insert(number, scan);
        number
    }

    /// Takes a waiting scan, unless another scan has already taken it.
    fn take(&self, number: u64) -> Option<Scan> {
        self.state.lock().scans.remove(&number)
    }

    /// Takes the oldest scans that are like `first`, as many as the limits allow without any of
    /// them missing its deadline.
    fn take_alike(&self, first: &Plan) -> Vec<Scan> {
        let rows_max = ROWS_MAX / first.k.max(1);
        let mut room =
            first.resources.together_max.min(rows_max).saturating_sub(first.query_count());
        let (mut nanos, mut time_left) = (first.estimated_nanos, first.cancel.time_left());
        let threads = first.resources.pools.search_threads() as u64;
        let is_company = |_: &u64, (scan, _): &mut Scan| {
            if scan.query_count() > room || !scan.is_like(first) || scan.cancel.check().is_err() {
                return false;
            }
            let all = nanos.saturating_add(scan.estimated_nanos);
            let least = time_left.min(scan.cancel.time_left());
            if Duration::from_nanos(all / threads) > least {
                return false;
            }
            room -= scan.query_count();
            (nanos, time_left) = (all, least);
            true
        };
        let mut state = self.state.lock();
        state.scans.extract_if(.., is_company).map(|(_, scan)| scan).collect()
    }

    /// Runs a search on the pool, combined with similar waiting searches.
    pub(super) fn submit(
        self: &Arc<Self>,
        queues: &Queues,
        ticket: Ticket,
        plan: Plan,
        done: Done<SearchAnswer>,
    ) {
        let waiting = Arc::clone(self);
        let number = waiting.add((plan, done));
        let refused = {
            let waiting = Arc::clone(&waiting);
            move |outcome: Result<(), Error>| {
                let scan = outcome.err().and_then(|error| Some((error, waiting.take(number)?)));
                if let Some((error, (_, done))) = scan {
                    done(Err(error));
                }
            }
        };
        queues.submit(ticket, Box::new(refused), move |permit, _| {
            let Some(first) = waiting.take(number) else { return };
            let others = waiting.take_alike(&first.0);
            waiting.note_pass(!others.is_empty());
            if others.is_empty() {
                return first.0.run(Some(permit), first.1);
            }
            metrics::counter!("vicinal_scans_shared_total").increment(others.len() as u64);
            run_joined(std::iter::once(first).chain(others).collect(), permit);
        });
    }
}

/// Runs similar searches as one multi-query search, and gives each its answers.
fn run_joined(scans: Vec<Scan>, permit: Permit) {
    let joint = scans[0].0.joined(scans.iter().map(|(scan, _)| scan));
    let answer = move |answer: Result<SearchAnswer, Error>| {
        let Ok(SearchAnswer { mut results, nearer, report, memory, .. }) = answer else {
            // Run them one by one. Some may still succeed, and each gets its own error.
            return scans.into_iter().for_each(|(scan, done)| scan.run(None, done));
        };
        let all = results.len() as u64;
        for (scan, done) in scans {
            let memory = memory.split(scan.query_count(), results.len());
            let rest = results.split_off(scan.query_count());
            let results = std::mem::replace(&mut results, rest);
            let distances = report.distances * results.len() as u64 / all.max(1);
            let report = SearchReport { distances, ..report };
            let answer = SearchAnswer { results, nearer, report, missing: Vec::new(), memory };
            done(scan.cancel.check().map(|()| answer).map_err(Error::from));
        }
    };
    joint.run(Some(permit), Box::new(answer));
}

impl Plan {
    /// Whether this search may be combined with others.
    pub(super) fn is_shareable(&self) -> bool {
        // Partial answers cannot be shared: each search would have seen different rows by its
        // deadline.
        self.is_top_k() && !self.search.partial_ok && self.is_mostly_scanned()
    }

    /// Whether another search differs only in its query vectors.
    fn is_like(&self, other: &Self) -> bool {
        let is_same_filter = match (&self.filter, &other.filter) {
            (None, None) => true,
            (Some(own), Some(other)) => own.passes_the_same(other),
            (Some(_), None) | (None, Some(_)) => false,
        };
        (Arc::ptr_eq(&self.view, &other.view) || self.view.has_same_windows(&other.view))
            && Arc::ptr_eq(&self.live.info, &other.live.info)
            // A key with limits pays for its own scans.
            && Arc::ptr_eq(&self.resources, &other.resources)
            && self.column == other.column
            && (self.k, self.search.offset) == (other.k, other.search.offset)
            && self.search.effort == other.search.effort
            && self.search.columns == other.search.columns
            && is_same_filter
    }

    /// One search for the queries of several similar searches. It continues while any of their
    /// callers waits.
    fn joined<'a>(&self, all: impl Iterator<Item = &'a Self> + Clone) -> Self {
        let queries: Vec<&[u8]> = all.clone().map(|scan| &scan.queries[..]).collect();
        let cancel = Cancel::of_all(all.clone().map(|scan| &scan.cancel));
        let search = Search { queries: VectorInput::Floats(Vec::new()), ..self.search.clone() };
        let request =
            self.derived(search, Question { cancel, ..self.again() }, queries.concat().into());
        Self {
            request,
            parts: self.parts.clone(),
            estimated_nanos: all.map(|scan| scan.estimated_nanos).sum(),
        }
    }
}
