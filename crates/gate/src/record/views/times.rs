//! The times of all requests since the start, by RPC.

use crate::histogram::{Histogram, PHASE_BOUNDS_US, REQUEST_BOUNDS_US, nanos};
use crate::record::Record;
use crate::rpc::Rpc;
use std::collections::BTreeMap;
use vicinal_observe::{CLIENT_SECONDS, PHASE_SECONDS, Scrape};
use vicinal_types::Phase;

#[derive(Default)]
pub(super) struct Times(BTreeMap<Rpc, Box<RpcTimes>>);

struct RpcTimes {
    /// Without the reads that other nodes forward.
    of_clients: Histogram<{ REQUEST_BOUNDS_US.len() }>,
    phases: [Histogram<{ PHASE_BOUNDS_US.len() }>; Phase::ALL.len()],
}

impl Times {
    pub(super) fn note(&mut self, record: &Record) {
        let own = self.0.entry(record.rpc).or_default();
        for (histogram, nanos) in own.phases.iter_mut().zip(record.journal.nanos()) {
            if nanos > 0 {
                histogram.note(nanos);
            }
        }
        if record.forwarded.is_none() {
            own.of_clients.note(nanos(record.journal.total()));
        }
    }

    pub(super) fn add(&mut self, more: &Self) {
        for (rpc, more) in &more.0 {
            let sum = self.0.entry(*rpc).or_default();
            sum.of_clients.add(&more.of_clients);
            sum.phases.iter_mut().zip(&more.phases).for_each(|(sum, more)| sum.add(more));
        }
    }

    pub(super) fn scrape(&self, scrape: &mut Scrape) {
        for (rpc, times) in &self.0 {
            times.of_clients.scrape(CLIENT_SECONDS, &[("rpc", &rpc.name())], scrape);
            for ((_, phase), histogram) in Phase::ALL.iter().zip(&times.phases) {
                histogram.scrape(PHASE_SECONDS, &[("rpc", &rpc.name()), ("phase", phase)], scrape);
            }
        }
    }
}

impl Default for RpcTimes {
    fn default() -> Self {
        let phases = [Histogram::new(&PHASE_BOUNDS_US); Phase::ALL.len()];
        Self { of_clients: Histogram::new(&REQUEST_BOUNDS_US), phases }
    }
}
