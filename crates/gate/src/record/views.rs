//! Where records go at their end: into the second's tally, the slow log and the queue of traces.
//!
//! A request pays only for sums here. The service makes entries and spans of what is queued.

mod tally;
mod times;
mod traces;

pub use tally::Tally;
pub use traces::TraceQueue;

use crate::ended::{Ended, micros};
use crate::record::{Facts, Record};
use crate::rpc::Rpc;
use metrics::Counter;
use parking_lot::Mutex;
use slab::Slab;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use times::Times;
use tonic::Code;
use vicinal_api::v1;
use vicinal_config::{Config, duration_ms};
use vicinal_engine::Notes;
use vicinal_observe::Scrape;
use vicinal_transport::status::code_name;
use vicinal_types::Clock;

/// Each thread has its stripe, so that threads seldom meet at a lock or a cache line.
const STRIPES: usize = 16;

thread_local! {
    static STRIPE: usize = {
        static THREADS: AtomicUsize = AtomicUsize::new(0);
        THREADS.fetch_add(1, Ordering::Relaxed) % STRIPES
    };
}

/// The entries that the slow log keeps.
pub const SLOW_ENTRIES_MAX: usize = 1_000;

/// A search is slow if it takes this many times its predicted cost.
const SLOW_TIMES: u32 = 10;

/// The views of all records of a node.
pub struct Views {
    /// The traces that wait for the collector.
    pub traces: TraceQueue,
    slow_after: Option<Duration>,
    /// Rank: leaves.
    stripes: [Mutex<Stripe>; STRIPES],
    /// Guards the slow requests that have no entry yet. Rank: a leaf.
    slow: Mutex<VecDeque<SlowRequest>>,
    /// By RPC: those that ended well.
    answered: Vec<OnceLock<Counter>>,
    clock: Arc<dyn Clock>,
}

#[derive(Default)]
struct Stripe {
    tally: Tally,
    times: Times,
    in_flight: Slab<Weak<Record>>,
}

/// Where a record stands among those in flight.
#[derive(Clone, Copy)]
pub(crate) struct Listed {
    stripe: usize,
    key: usize,
}

/// A slow request, with what only its entry shows.
pub struct SlowRequest {
    /// Its record.
    pub ended: Arc<Ended>,
    /// Who sent it.
    pub caller: String,
    /// Its filter, without parameters. The text still has its constants.
    pub filter: Option<v1::filter::Form>,
    /// Whether its trace id names a trace.
    pub is_traced: bool,
}

impl Views {
    pub(crate) fn new(config: &Config, clock: Arc<dyn Clock>) -> Self {
        Self {
            traces: TraceQueue::new(&config.traces, clock.now()),
            slow_after: duration_ms(config.slow.threshold_ms),
            stripes: Default::default(),
            slow: Mutex::default(),
            answered: Rpc::all().map(|_| OnceLock::new()).collect(),
            clock,
        }
    }

    /// Returns the requests that have ended since the last call.
    pub fn take_tally(&self) -> Tally {
        let mut sum = Tally::default();
        for stripe in &self.stripes {
            let tally = std::mem::take(&mut stripe.lock().tally);
            sum.add(&tally);
        }
        sum
    }

    /// Adds the histograms of all requests so far.
    pub fn scrape(&self, scrape: &mut Scrape) {
        let mut sum = Times::default();
        self.stripes.iter().for_each(|stripe| sum.add(&stripe.lock().times));
        sum.scrape(scrape);
    }

    /// Returns the last slow requests since the last call, oldest first.
    pub fn take_slow(&self) -> VecDeque<SlowRequest> {
        std::mem::take(&mut self.slow.lock())
    }

    /// Counts the requests in flight.
    pub fn in_flight_count(&self) -> u64 {
        self.stripes.iter().map(|stripe| stripe.lock().in_flight.len() as u64).sum()
    }

    /// Describes the requests in flight, oldest first.
    pub fn in_flight(&self) -> Vec<v1::RequestInFlight> {
        let describe = |record: Arc<Record>| v1::RequestInFlight {
            request_id: format!("{:016x}", record.id),
            rpc: record.rpc.name().to_owned(),
            database: record.collection.get().map(|of| of.database.clone()).unwrap_or_default(),
            collection: record.collection.get().map(|of| of.spec.name.clone()).unwrap_or_default(),
            after_phase: record.journal.times().last().map_or("", |(name, _)| name).to_owned(),
            age_us: micros(record.journal.age()),
        };
        let mut all: Vec<_> = self.records().map(describe).collect();
        all.sort_by_key(|request| std::cmp::Reverse(request.age_us));
        all
    }

    /// The requests that still have work although they have failed: their RPCs, and the time since
    /// their deadlines. The latest comes last.
    pub fn overdue(&self) -> Vec<(&'static str, Duration)> {
        let late = |record: Arc<Record>| {
            let facts = record.facts.lock();
            let timeout = facts.timeout.filter(|_| facts.code != Some(Code::Ok))?;
            Some((record.rpc.name(), record.journal.age().checked_sub(timeout)?))
        };
        let mut all = Vec::from_iter(self.records().filter_map(late));
        all.sort_by_key(|(_, late)| *late);
        all
    }

    fn records(&self) -> impl Iterator<Item = Arc<Record>> {
        // A record that ends takes its stripe's lock, so none is held while one is looked at.
        let of_stripe = |stripe: &Mutex<Stripe>| {
            Vec::from_iter(stripe.lock().in_flight.iter().map(|(_, weak)| Weak::clone(weak)))
        };
        self.stripes.iter().flat_map(of_stripe).filter_map(|weak| weak.upgrade())
    }

    /// Whether a forwarded read took long enough to make the whole request slow, or nearly so.
    pub(crate) fn is_notable(&self, took: Duration) -> bool {
        self.slow_after.is_some_and(|after| took >= after / SLOW_TIMES)
    }

    pub(crate) fn begin(&self, record: &Arc<Record>) {
        let stripe = STRIPE.with(|stripe| *stripe);
        record.listed.get_or_init(|| Listed {
            stripe,
            key: self.stripes[stripe].lock().in_flight.insert(Arc::downgrade(record)),
        });
    }

    pub(crate) fn end(&self, record: &Record, facts: Facts) {
        let (notes, code) = (record.journal.take(), facts.code.unwrap_or(Code::Cancelled));
        let (is_slow, listed) = (self.is_slow(record, &facts, &notes), record.listed.get());
        {
            let mut stripe = self.stripes[listed.map_or(0, |listed| listed.stripe)].lock();
            listed.into_iter().for_each(|listed| drop(stripe.in_flight.remove(listed.key)));
            stripe.tally.note(record, &facts, &notes, is_slow);
            stripe.times.note(record);
        }
        if record.forwarded.is_some() {
            return;
        }
        self.count(record, code, is_slow);
        let is_due = is_slow || code != Code::Ok || record.trace.is_sampled;
        let is_traced = self.traces.admits(&record.trace, is_due, &*self.clock);
        if is_slow || is_traced {
            let (items, Facts { filter, attempts, search, bytes, is_json, trace_state, .. }) =
                (facts.items(), facts);
            let ended = Arc::new(Ended {
                id: record.id,
                rpc: record.rpc,
                trace: record.trace,
                start_unix_us: self
                    .clock
                    .unix_micros()
                    .saturating_sub(micros(record.journal.age())),
                code,
                is_slow,
                is_json,
                trace_state,
                collection: record.collection.get().cloned(),
                journal: Arc::clone(&record.journal),
                notes,
                items,
                bytes,
                search,
                attempts,
            });
            if is_slow {
                let (ended, caller) = (Arc::clone(&ended), record.caller().unwrap_or_default());
                let mut slow = self.slow.lock();
                let _oldest = (slow.len() == SLOW_ENTRIES_MAX).then(|| slow.pop_front());
                slow.push_back(SlowRequest { ended, caller, filter, is_traced });
            }
            if is_traced {
                self.traces.push(ended);
            }
        }
    }

    fn is_slow(&self, record: &Record, facts: &Facts, notes: &Notes) -> bool {
        let took = record.journal.total();
        if !self.is_notable(took) || record.forwarded.is_some() || !record.rpc.is_quick() {
            return false;
        }
        // This node does not know what the parts of others should cost.
        let is_predicted = notes.predicted_nanos > 0 && facts.attempts.is_empty();
        self.slow_after.is_some_and(|after| took > after)
            || is_predicted && took > Duration::from_nanos(notes.predicted_nanos) * SLOW_TIMES
    }

    /// The counter of clients' requests with this outcome.
    pub(crate) fn client_requests(rpc: Rpc, code: Code) -> Counter {
        metrics::counter!("vicinal_client_requests_total", "rpc" => rpc.name(), "code" => code_name(code))
    }

    /// Tallies a request that was refused because of the load before it got a record.
    pub(crate) fn note_unread(&self, rpc: Rpc) {
        self.stripes[0].lock().tally.note_unread(rpc);
    }

    fn count(&self, record: &Record, code: Code, is_slow: bool) {
        let rpc = record.rpc.name();
        let of_code = |code| Self::client_requests(record.rpc, code);
        if code == Code::Ok {
            self.answered[record.rpc.number()].get_or_init(|| of_code(code)).increment(1)
        } else {
            of_code(code).increment(1)
        }
        if is_slow {
            metrics::counter!("vicinal_slow_requests_total", "rpc" => rpc).increment(1);
        }
    }
}
