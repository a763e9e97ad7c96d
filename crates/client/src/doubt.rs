//! Remembers that an attempt of a write may have been applied, so that its last error says so.

use crate::connect::Client;
use crate::error::Error;
use crate::failed::{DOUBT_NOTE, Failed};
use crate::link::Link;
use crate::route::{Target, Work};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use tonic::{Response, Status};
use vicinal_types::ErrorFacts;

/// Counts the attempts of one call that are not known to have changed nothing.
#[derive(Default)]
struct Doubt(AtomicU32);

impl Client {
    /// Makes attempts until one counts. `send` hears whether its attempt is surely the last.
    pub(crate) async fn repeat<A, F>(
        &self,
        target: Option<&Target>,
        mut send: impl FnMut(Link, bool) -> F,
    ) -> Result<A, Failed>
    where
        F: Future<Output = Result<Response<A>, Status>>,
    {
        let doubt = Doubt::default();
        let mut outcome =
            self.attempt(target, |link, is_last| doubt.watch(send(link, is_last))).await;
        if let Err(failure) = &mut outcome {
            failure.may_be_applied = doubt.remains();
            if matches!(target, Some(Target { work: Work::Write { .. }, .. })) {
                doubt.tell(&mut failure.error);
            }
        }
        outcome
    }
}

impl Doubt {
    /// Counts an attempt, until it is refused or turns out to have reached no server.
    fn watch<A>(
        &self,
        attempt: impl Future<Output = Result<A, Status>>,
    ) -> impl Future<Output = Result<A, Status>> {
        self.0.fetch_add(1, Relaxed);
        async move {
            attempt.await.inspect_err(|status| {
                self.0.fetch_sub(changed_nothing(status).into(), Relaxed);
            })
        }
    }

    fn remains(&self) -> bool {
        self.0.load(Relaxed) > 0
    }

    /// Adds the doubt to the last error of a write. A timeout always leaves one.
    fn tell(&self, error: &mut Error) {
        let (Error::Refused { message: text, .. } | Error::Unreachable { reason: text, .. }) =
            error
        else {
            return;
        };
        if self.remains() && !ErrorFacts::tells_of_doubt(text) {
            *text = format!("{text}; {DOUBT_NOTE}");
        }
    }
}

fn changed_nothing(status: &Status) -> bool {
    !Failed::new(status, "").may_be_applied
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn check(attempts: Vec<Status>, expected: &str) {
        let (doubt, mut last) = (Doubt::default(), None);
        for status in attempts {
            last = doubt.watch(async { Err::<(), _>(status) }).await.err();
        }
        let mut error = Error::from_status(&last.expect("an attempt"), "there");
        doubt.tell(&mut error);
        assert_eq!(error.to_string(), expected);
    }

    #[tokio::test]
    async fn a_refusal_behind_an_unknown_outcome_says_so() {
        let (away, applied) =
            (Status::unavailable("away"), Status::unavailable("the write is applied, but"));
        let broken = Status::from_error(Box::new(std::io::Error::other("reset")));
        check(vec![away.clone(), away.clone()], "away").await;
        check(vec![applied.clone(), away.clone()], &format!("away; {DOUBT_NOTE}")).await;
        check(vec![broken, away.clone()], &format!("away; {DOUBT_NOTE}")).await;
        check(vec![away, applied], "the write is applied, but").await;
    }
}
