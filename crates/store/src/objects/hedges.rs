//! Sends a read again that has been silent for a few usual trips, and takes the first answer.
//!
//! A cold search makes some twenty requests, so one that lags in a hundred would hit every fifth.

use bytes::Bytes;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use vicinal_types::{Error, ErrorKind, Result};

/// A read is sent again after a silence of so many usual trips.
const SILENT_TRIPS: f64 = 2.5;

/// The shortest silence, and the one before any trip is measured.
const SILENCE_MIN: Duration = Duration::from_millis(10);
const SILENCE_FIRST: Duration = Duration::from_secs(2);

/// A waiting read looks this often whether the usual trip has changed.
const LOOK: Duration = Duration::from_millis(50);

/// Each trip moves the usual one by this factor towards it, so that it settles at the median.
const STEP: f64 = 1.06;

/// The requests of one read.
const ATTEMPTS_MAX: usize = 3;

/// So many reads earn one hedge. A store that is slow for all then gets few more requests.
const READS_PER_HEDGE: u32 = 10;

/// Hedges that can be saved up.
const BURST: u32 = 32;

/// What the reads of a store share. Rank: a leaf.
#[derive(Default)]
pub(super) struct Hedges(Mutex<State>);

#[derive(Default)]
struct State {
    /// The median time until an answer begins.
    usual: Option<Duration>,
    /// In reads.
    spent: u32,
}

/// When any request of one read was last sent or heard from. Rank: a leaf.
#[derive(Clone)]
pub(super) struct Heard(Arc<Mutex<Instant>>);

impl Heard {
    pub(super) fn now() -> Self {
        Self(Arc::new(Mutex::new(Instant::now())))
    }

    pub(super) fn note(&self) {
        *self.0.lock() = Instant::now();
    }
}

impl Hedges {
    /// Notes the time until an answer began.
    pub(super) fn note_trip(&self, time: Duration) {
        let usual = &mut self.0.lock().usual;
        let step = |usual: Duration| usual.mul_f64(if time > usual { STEP } else { 1.0 / STEP });
        *usual = Some(usual.map_or(time, step).max(Duration::from_micros(100)));
    }

    /// The first answer of up to three attempts. The caller has a turn for the first, and each
    /// other needs a free one.
    pub(super) async fn race<F: Future<Output = Result<Bytes>> + Send + 'static>(
        &self,
        turns: &Arc<Semaphore>,
        attempt: impl Fn(Heard) -> F,
    ) -> Result<Bytes> {
        let (mut running, heard, mut hedge_turns) = (JoinSet::new(), Heard::now(), Vec::new());
        running.spawn(attempt(heard.clone()));
        self.earn();
        loop {
            let left = self.silence().saturating_sub(heard.0.lock().elapsed());
            if left.is_zero()
                && hedge_turns.len() + 1 < ATTEMPTS_MAX
                && let Ok(turn) = Arc::clone(turns).try_acquire_owned()
                && self.spend()
            {
                metrics::counter!("vicinal_store_hedges_total").increment(1);
                hedge_turns.push(turn);
                heard.note();
                running.spawn(attempt(heard.clone()));
                continue;
            }
            let wait = if left.is_zero() { LOOK } else { left.min(LOOK) };
            let Ok(ended) = timeout(wait, running.join_next()).await else { continue };
            let bug = || Err(Error::internal("a request to the store ended in a bug"));
            let outcome = ended.and_then(Result::ok).unwrap_or_else(bug);
            let may_pass = outcome.as_ref().is_err_and(|of| of.kind() == ErrorKind::Unavailable);
            if !may_pass || running.is_empty() {
                return outcome;
            }
        }
    }

    fn silence(&self) -> Duration {
        self.0.lock().usual.map_or(SILENCE_FIRST, |of| of.mul_f64(SILENT_TRIPS).max(SILENCE_MIN))
    }

    fn earn(&self) {
        let spent = &mut self.0.lock().spent;
        *spent = spent.saturating_sub(1);
    }

    fn spend(&self) -> bool {
        let spent = &mut self.0.lock().spent;
        let has_credit = *spent + READS_PER_HEDGE <= BURST * READS_PER_HEDGE;
        *spent += if has_credit { READS_PER_HEDGE } else { 0 };
        has_credit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hedges_follow_the_median_and_are_a_tenth_of_the_reads() {
        let hedges = Hedges::default();
        let times = [500, 30, 30, 60_000, 30].into_iter().cycle().take(500);
        times.for_each(|ms| hedges.note_trip(Duration::from_millis(ms)));
        assert!((60..100).contains(&hedges.silence().as_millis()), "{:?}", hedges.silence());
        assert_eq!((0..100).filter(|_| hedges.spend()).count(), 32);
        let read = |_: &u32| {
            hedges.earn();
            hedges.spend()
        };
        assert_eq!((0..1_000).filter(read).count(), 100);
    }
}
