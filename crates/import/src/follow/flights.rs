//! The calls for a model that are under way. A late one goes on beside the next, so that it holds up only its own rows.

use super::suspects::Call;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use vicinal_client::Result;
use vicinal_sources::postgres::Key;
use vicinal_types::{Clock as _, SystemClock};

/// A call without an answer counts as a failure after this time, and the next for each of its rows.
/// So a model that embeds four texts a second for each call is only slow.
const SILENCE: Duration = Duration::from_secs(5);
const ROW_SILENCE: Duration = Duration::from_millis(250);

#[derive(Default)]
pub(super) struct Flights {
    /// By their numbers, which count up.
    calls: BTreeMap<u64, Flight>,
    tasks: JoinSet<Answer>,
    /// The number of the next.
    pub(super) next: u64,
}

struct Flight {
    call: Call,
    overdue: Instant,
}

struct Answer {
    number: u64,
    outcome: Result<u64>,
}

pub(super) struct Landing {
    pub(super) call: Call,
    /// The rows that have got their vector.
    pub(super) outcome: Result<u64>,
}

impl Flights {
    pub(super) fn start(
        &mut self,
        call: Call,
        fill: impl Future<Output = Result<u64>> + Send + 'static,
    ) {
        let rows = u32::try_from(call.keys.len()).expect("a call is short");
        let (number, overdue) = (self.next, SystemClock.now() + SILENCE + ROW_SILENCE * rows);
        self.next += 1;
        self.calls.insert(number, Flight { call, overdue });
        self.tasks.spawn(async move { Answer { number, outcome: fill.await } });
    }

    /// None if no call ends within that time.
    pub(super) async fn land(&mut self, wait_max: Duration) -> Option<Landing> {
        let joined = match self.tasks.try_join_next() {
            Some(joined) => joined,
            None => tokio::time::timeout(wait_max, self.tasks.join_next()).await.ok()??,
        };
        let Answer { number, outcome } = joined.expect("a call does not panic");
        self.calls.remove(&number).map(|Flight { call, .. }| Landing { call, outcome })
    }

    pub(super) fn count(&self) -> usize {
        self.calls.len()
    }

    pub(super) fn has_any(&self, numbers: impl std::ops::RangeBounds<u64>) -> bool {
        self.calls.range(numbers).next().is_some()
    }

    /// `keys` are sorted.
    pub(super) fn has_one_of(&self, keys: &[Key]) -> bool {
        self.calls
            .values()
            .flat_map(|flight| &flight.call.keys)
            .any(|key| keys.binary_search(key).is_ok())
    }

    /// Whether one has failed before.
    pub(super) fn has_repeat(&self) -> bool {
        self.calls.values().any(|flight| flight.call.failed_at.is_some())
    }

    pub(super) fn has_overdue(&self) -> bool {
        self.calls.values().any(|flight| flight.overdue < SystemClock.now())
    }
}
