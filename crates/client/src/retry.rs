//! When a call is retried, and after what delay.

use crate::error::Error;
use crate::failed::Failed;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tonic::Code;
use vicinal_types::Reason;

/// The number of retries and the delays between them.
///
/// A call is retried after `UNAVAILABLE`, a broken connection, or a refusal with a retry delay
/// (`google.rpc.RetryInfo`, sent for full memory or a quota). Writes carry a request id, so a
/// retried write applies only once. A model that the server has given up is not tried again.
///
/// At an overloaded server, a client makes 100 retries, and then one for every ten answered calls.
///
/// With several addresses, an attempt tries each live node before it counts as failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retry {
    /// Retries after the first attempt; 0 for none.
    pub retries: u32,
    /// The wait before the first retry. It doubles with each retry.
    pub first_wait: Duration,
    /// The longest wait, unless the server asks for more. If that wait would end after the timeout
    /// of the call, the refusal is reported at once.
    pub wait_max: Duration,
}

/// Is told of each failed attempt that is repeated, with the time that the attempt took.
#[derive(Clone)]
pub(crate) struct Listener(pub(crate) Arc<Listen>);

type Listen = dyn Fn(&Error, Duration) + Send + Sync;

impl std::fmt::Debug for Listener {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Listener")
    }
}

/// Gets a model's refusal and the wait that it asks for, and returns the time to sleep.
#[derive(Clone)]
pub(crate) struct ModelWaits(pub(crate) Arc<Wait>);

type Wait = dyn Fn(&Error, Duration) -> Duration + Send + Sync;

impl std::fmt::Debug for ModelWaits {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ModelWaits")
    }
}

impl Retry {
    /// Every failure is reported at once.
    pub const NEVER: Self =
        Self { retries: 0, first_wait: Duration::ZERO, wait_max: Duration::ZERO };

    /// The wait before retry `attempt` (from 0): between half and all of the exponential step.
    /// `jitter` is uniform in [0, 1), so clients that failed together do not retry together. A hint
    /// from the server, plus up to a quarter of it, sets a minimum.
    pub(crate) fn wait(self, attempt: u32, hint: Option<Duration>, jitter: f64) -> Duration {
        let doubled = self.first_wait.saturating_mul(2_u32.saturating_pow(attempt));
        let own = doubled.min(self.wait_max).mul_f64(0.5 + jitter / 2.0);
        hint.map_or(own, |hint| own.max(hint.saturating_add((hint / 4).mul_f64(jitter))))
    }
}

/// Bounds the retries of one client at a server that is overloaded. They would only add to its load.
#[derive(Debug, Default)]
pub(crate) struct RetryBudget {
    /// In tenths of a retry.
    spent: AtomicU32,
}

impl RetryBudget {
    /// One retry for so many calls that were answered.
    const CALLS_PER_RETRY: u32 = 10;
    /// Retries that a client may make in a row.
    const BURST: u32 = 100;

    pub(crate) fn note_answer(&self) {
        let _is_full = self.spent.try_update(Relaxed, Relaxed, |spent| spent.checked_sub(1));
    }

    /// Says whether a failure may be retried, and counts that.
    pub(crate) fn allows(&self, failure: &Failed) -> bool {
        let is_overload =
            failure.reason == Reason::Overloaded && failure.error.code() == Code::ResourceExhausted;
        let most = Self::BURST * Self::CALLS_PER_RETRY;
        let spend = |spent| Some(spent + Self::CALLS_PER_RETRY).filter(|spent| *spent <= most);
        !is_overload || self.spent.try_update(Relaxed, Relaxed, spend).is_ok()
    }
}

impl Default for Retry {
    /// Five retries within about three seconds, which is as long as a restart takes.
    fn default() -> Self {
        Self {
            retries: 5,
            first_wait: Duration::from_millis(100),
            wait_max: Duration::from_secs(2),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tonic::Status;

    #[test]
    fn waits_double_up_to_the_limit_and_jitter_stays_in_the_upper_half() {
        let retry = Retry::default();
        let check = |attempt, jitter, millis| {
            assert_eq!(retry.wait(attempt, None, jitter), Duration::from_millis(millis));
        };
        check(0, 0.0, 50);
        check(1, 0.0, 100);
        check(2, 0.5, 300);
        check(10, 0.0, 1_000);
        check(u32::MAX, 0.0, 1_000);
        assert!(retry.wait(3, None, 0.999) < Duration::from_millis(800));
    }

    #[test]
    fn an_overloaded_server_gets_one_retry_for_ten_answers() {
        let refusal = |message: &str| Failed::new(&Status::resource_exhausted(message), "there");
        let (budget, overload) =
            (RetryBudget::default(), refusal("the server is overloaded: 9 ms"));
        let retries = || (0..1_000).filter(|_| budget.allows(&overload)).count();
        assert_eq!(retries(), 100);
        (0..50).for_each(|_| budget.note_answer());
        assert_eq!(retries(), 5);
        assert!(
            budget.allows(&refusal("a quota is used up")),
            "a load waits for as long as it takes"
        );
    }

    #[test]
    fn a_hint_is_waited_for_and_a_little_longer() {
        let hint = Some(Duration::from_secs(4));
        let check = |attempt, hint, jitter, millis| {
            let wait = Retry::default().wait(attempt, hint, jitter);
            assert_eq!(wait, Duration::from_millis(millis));
        };
        check(0, hint, 0.0, 4_000);
        check(0, hint, 0.5, 4_500);
        // A very short hint gives the same backoff as no hint.
        check(2, Some(Duration::from_millis(1)), 0.5, 300);
        let longest = Retry::default().wait(0, Some(Duration::MAX), 1.0);
        assert_eq!(longest, Duration::MAX);
    }
}
