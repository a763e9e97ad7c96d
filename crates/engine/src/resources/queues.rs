//! The queues in front of the thread pools, and the limit for work that skips them.

use crate::journal::Journal;
use crate::request::{Collection, Done};
use crate::resources::quotas::QuotaBook;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;
use vicinal_exec::{Admission, AdmissionStats, Permit, Pools};
use vicinal_types::{Cancel, Clock, Phase};

/// A search runs on the calling thread if it is predicted to take no longer than this many
/// hand-offs to another thread.
const INLINE_HAND_OFFS: f64 = 10.0;

/// Bounds of the time limit for inline searches. The lower bound exists because returning the
/// answer to the caller costs more than was measured. Above the upper bound, other requests wait
/// too long for the thread.
const INLINE_NANOS: RangeInclusive<f64> = 500_000.0..=1_000_000.0;

/// A filter that takes less than this is evaluated on the calling thread.
pub(crate) const EVALUATE_NANOS_MAX: u64 = 250_000;

/// The pool that runs a long read.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Pool {
    /// The search threads of a NUMA node, or of the next node if none is named.
    Search(Option<usize>),
    /// The threads for other reads.
    Read,
}

/// The time limit for inline reads, derived from the cost of a hand-off.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a million at most, and positive"
)]
pub(crate) fn inline_nanos_max(hand_off_nanos: f64) -> u64 {
    let nanos = INLINE_HAND_OFFS * hand_off_nanos;
    nanos.clamp(*INLINE_NANOS.start(), *INLINE_NANOS.end()) as u64
}

/// A search or read that needs a thread of a pool.
pub(crate) struct Ticket {
    /// Its database decides when it has its turn.
    pub(crate) collection: Arc<Collection>,
    /// A key among them has turns of its own.
    pub(crate) quotas: Arc<QuotaBook>,
    pub(crate) journal: Option<Arc<Journal>>,
    /// The predicted thread time.
    pub(crate) nanos: u64,
    pub(crate) pool: Pool,
    pub(crate) cancel: Cancel,
}

/// One fair queue for searches and one for other reads.
pub(crate) struct Queues {
    pools: Arc<Pools>,
    pub(crate) searches: Admission,
    reads: Admission,
}

impl Queues {
    /// `waiting_max` bounds the predicted time that may wait for each thread.
    pub(crate) fn new(pools: Arc<Pools>, waiting_max: Duration, clock: &Arc<dyn Clock>) -> Self {
        let threads = pools.search_threads();
        let waiting_max = waiting_max.saturating_mul(u32::try_from(threads).unwrap_or(u32::MAX));
        let queue = |pools| Admission::new(waiting_max, threads, pools, Arc::clone(clock));
        Self { searches: queue(pools.node_count()), reads: queue(1), pools }
    }

    /// The figures of both queues together.
    pub(crate) fn stats(&self) -> AdmissionStats {
        self.searches.stats() + self.reads.stats()
    }

    /// Calls `run` on a pool when it is the database's turn. If the queue is full or the request
    /// expires first, `done` gets the error instead.
    pub(crate) fn submit<T: 'static>(
        &self,
        ticket: Ticket,
        done: Done<T>,
        run: impl FnOnce(Permit, Done<T>) + Send + 'static,
    ) {
        let Ticket { collection, quotas, journal, nanos, pool, cancel } = ticket;
        let (admission, queue) = match pool {
            Pool::Search(node) => {
                (self.searches.clone(), node.unwrap_or_else(|| self.pools.next_node()))
            }
            Pool::Read => (self.reads.clone(), 0),
        };
        let tenant = quotas.tenant(&collection);
        if let Err(late) = admission.check_wait(&tenant, &cancel) {
            return done(Err(late.into()));
        }
        match admission.enter(&tenant, Duration::from_nanos(nanos)) {
            Err(overloaded) => done(Err(overloaded.into())),
            Ok(permit) => {
                admission.queue(queue, permit, cancel, move |turn| match turn {
                    Ok(permit) => {
                        if let Some(journal) = journal {
                            journal.lap(Phase::Wait);
                        }
                        run(permit, done);
                    }
                    Err(stopped) => done(Err(stopped.into())),
                });
                let turn = move || admission.run_next(queue);
                match pool {
                    Pool::Search(_) => self.pools.spawn_search_on(queue, turn),
                    Pool::Read => self.pools.spawn_read(turn),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_takes_less_than_ten_hand_offs_runs_where_it_is_asked_for() {
        assert_eq!(inline_nanos_max(80_000.0), 800_000);
        assert_eq!(inline_nanos_max(1_000.0), 500_000, "the way back costs as well");
        assert_eq!(inline_nanos_max(9e9), 1_000_000, "others wait for the thread");
    }
}
