//! The calls for one batch: their turn, their attempts and pauses, and the halving of what is refused.

use super::{Model, Numbered, Outcome, Refusals, Side, Terms};
use crate::answer::Vector;
use crate::endpoint::Failure;
use crate::fingerprint::PROBE_TEXT;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep, timeout};
use vicinal_config::ModelConfig;
use vicinal_types::{Error, Reason, Result};

/// The pause after the first failure, unless the endpoint names one. Each further one is four times
/// as long.
const FIRST_PAUSE: Duration = Duration::from_millis(100);

/// The longest pause. A wrong `Retry-After` must not stop a model for days.
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// Providers count by the minute. A call that is limited for longer is larger than that allows.
const LIMITED_MAX: Duration = Duration::from_secs(65);

/// Calls that were made smaller double after this time.
const SHRUNK_TIME: Duration = Duration::from_secs(600);

/// The calls for rows, or those for searches.
pub(super) struct Lane {
    calls: Semaphore,
    /// The calls that have succeeded.
    answers: AtomicU64,
    /// Rank: a leaf.
    pace: Mutex<Pace>,
}

/// What the endpoint has asked for, by the node's clock.
#[derive(Default)]
struct Pace {
    quiet_until: Option<std::time::Instant>,
    /// When calls were first limited after the last success.
    limited_since: Option<std::time::Instant>,
    /// The texts that a call may have, and since when.
    shrunk: Option<(usize, std::time::Instant)>,
}

impl Lane {
    pub(super) fn new(calls: usize) -> Self {
        Self { calls: Semaphore::new(calls), answers: AtomicU64::new(0), pace: Mutex::default() }
    }
}

impl Model {
    /// The texts that a call may have now.
    pub(super) fn batch_texts(&self, side: Side) -> usize {
        let shrunk = self.lane(side).pace.lock().shrunk.map(|(texts, since)| {
            let age = self.clock.now().saturating_duration_since(since);
            texts << (age.as_secs() / SHRUNK_TIME.as_secs()).min(12)
        });
        shrunk.unwrap_or(usize::MAX).min(self.protocol().batch_texts)
    }

    /// Waits for a free call. A search waits as long as a call may take. Rows keep their place for as
    /// long as those before them are answered, since an import to a slow model is no failure.
    pub(super) async fn turn(&self, side: Side) -> Result<SemaphorePermit<'_>> {
        let (lane, (_, ms)) = (self.lane(side), self.timeout_of(side));
        let mut waiting = std::pin::pin!(lane.calls.acquire());
        loop {
            let before = lane.answers.load(Ordering::Relaxed);
            if let Ok(turn) = timeout(Duration::from_millis(ms), &mut waiting).await {
                return Ok(turn.expect("the semaphore is never closed"));
            }
            if side == Side::Queries || lane.answers.load(Ordering::Relaxed) == before {
                let setting = if side == Side::Rows { "max_calls" } else { "max_query_calls" };
                return Err(Error::exhausted(self.said(&format!(
                    "has had no free call for {ms} ms; try again later, or raise its {setting}"
                )))
                .because(Reason::ModelFailed));
            }
        }
    }

    /// Sends a batch, and its halves if it is refused. That meets an endpoint's limits on a call, and
    /// finds the text that it does not take. The caller has a turn.
    pub(super) async fn halving(
        self: &Arc<Self>,
        terms: &Terms,
        batch: &[Numbered],
    ) -> Result<Vec<Outcome>> {
        let (mut waiting, mut outcomes, mut takes_texts) = (vec![batch], Vec::new(), false);
        while let Some(part) = waiting.pop() {
            let key = self.way.key();
            match (self.attempts(terms, part).await?, part) {
                (Ok(vectors), _) => {
                    takes_texts = true;
                    outcomes.extend(part.iter().zip(vectors).map(|(of, it)| (of.0, Ok(it))));
                }
                (Err(reason), [(number, _)]) => {
                    // Gemini refuses a wrong key as others refuse a text, and all do so with wrong fields.
                    if !std::mem::replace(&mut takes_texts, true) {
                        self.fixed_text(terms).await?;
                    }
                    if key != self.way.key() {
                        waiting.push(part);
                        continue;
                    }
                    outcomes.push((*number, Err(reason)));
                    if terms.refusals == Refusals::Stop {
                        break;
                    }
                }
                (Err(_), _) => {
                    let (first, second) = part.split_at(part.len() / 2);
                    waiting.extend([second, first]);
                }
            }
        }
        Ok(outcomes)
    }

    /// The vector of the fixed text. If that is refused, the key is read again.
    pub(super) async fn fixed_text(self: &Arc<Self>, terms: &Terms) -> Result<Vector> {
        let (terms, text) = (Terms { payer: None, ..terms.clone() }, [(0, PROBE_TEXT.to_owned())]);
        let key = self.way.key();
        let mut outcome = self.attempts(&terms, &text).await?;
        if outcome.is_err() && self.way.renew_key(key.as_deref()).await {
            outcome = self.attempts(&terms, &text).await?;
        }
        outcome.map(|mut vectors| vectors.swap_remove(0)).map_err(|reason| {
            self.forget_protocol();
            Error::unavailable(format!(
                "{reason}; it refuses any text, so check its key_file and fields"
            ))
            .because(Reason::ModelFailed)
        })
    }

    /// Makes one call, and repeats it while that may help. The inner error is a refusal.
    async fn attempts(
        self: &Arc<Self>,
        terms: &Terms,
        texts: &[Numbered],
    ) -> Result<Result<Vec<Vector>, String>> {
        let ModelConfig { attempts, patience_ms, .. } = self.config;
        let (lane, end) =
            (self.lane(terms.side), Instant::now() + Duration::from_millis(patience_ms));
        let last_start = terms.last_start.map_or(end, |last| last.min(end));
        let (mut attempt, mut pause, mut wait) = (1, FIRST_PAUSE, Duration::ZERO);
        loop {
            let until = lane.pace.lock().quiet_until;
            let quiet = until
                .map_or(Duration::ZERO, |until| until.saturating_duration_since(self.clock.now()));
            if !quiet.is_zero() && Instant::now() + quiet > last_start {
                let error = Error::exhausted(self.said("has asked for a pause; try again later"))
                    .because(Reason::ModelFailed);
                return Err(error.retry_after(quiet));
            } else if !wait.max(quiet).is_zero() {
                sleep(wait.max(quiet)).await;
            }
            let mut outcome = self.paid_call(terms, texts).await;
            if matches!(&outcome, Err(Failure::Refused(what)) if self.learn_protocol(what)) {
                outcome = self.paid_call(terms, texts).await;
            }
            let (error, asked) = match outcome {
                Ok(vectors) => return Ok(Ok(vectors)),
                Err(Failure::Refused(what)) => return Ok(Err(self.said(&what))),
                Err(Failure::Wrong(what)) => {
                    return Err(Error::unavailable(self.said(&what)).because(Reason::ModelFailed));
                }
                Err(Failure::Limited(what, asked)) => (Error::exhausted(self.said(&what)), asked),
                Err(Failure::Down(what, asked)) => (Error::unavailable(self.said(&what)), asked),
            };
            wait = asked.unwrap_or(pause).min(PAUSE_MAX);
            if asked.is_some() {
                let until = &mut lane.pace.lock().quiet_until;
                *until = Some(self.clock.now() + wait).max(*until);
            }
            if attempt == attempts || Instant::now() + wait > last_start {
                return Err(error.because(Reason::ModelFailed).retry_after(wait));
            }
            (attempt, pause) = (attempt + 1, (pause * 4).min(PAUSE_MAX));
        }
    }

    /// Makes one call. One for rows goes on when its job has failed or its caller has left, since it is
    /// paid for anyway. Its vectors are kept for the repetition.
    async fn paid_call(
        self: &Arc<Self>,
        terms: &Terms,
        texts: &[Numbered],
    ) -> Result<Vec<Vector>, Failure> {
        let Some((circle, _)) = terms.payer.clone() else { return self.call(terms, texts).await };
        let (this, terms, texts) = (Arc::clone(self), terms.clone(), texts.to_vec());
        let call = tokio::spawn(async move {
            let vectors = this.call(&terms, &texts).await?;
            for ((_, text), vector) in texts.into_iter().zip(&vectors) {
                this.paid.insert((circle.to_string(), text), Arc::clone(vector));
            }
            Ok(vectors)
        });
        call.await.unwrap_or_else(|_| {
            Err(Failure::Down("has an answer that was not read".to_owned(), None))
        })
    }

    /// Makes one call, and counts it.
    async fn call(&self, terms: &Terms, texts: &[Numbered]) -> Result<Vec<Vector>, Failure> {
        let (setting, ms) = self.timeout_of(terms.side);
        let start = Instant::now();
        let answer = timeout(Duration::from_millis(ms), self.send(terms, texts));
        let late =
            |_| Err(Failure::Down(format!("did not answer in {ms} ms, its {setting}"), None));
        let answer = answer.await.unwrap_or_else(late);
        let outcome = match &answer {
            Ok(_) => "ok",
            Err(Failure::Refused(_)) => "refused",
            Err(Failure::Limited(..)) => "limited",
            Err(Failure::Down(..)) => "down",
            Err(Failure::Wrong(_)) => "wrong",
        };
        *self.last_failure.lock() = match &answer {
            Err(Failure::Down(what, _) | Failure::Wrong(what)) => Some(what.clone()),
            Ok(_) | Err(Failure::Refused(_) | Failure::Limited(..)) => None,
        };
        let name = || self.name.clone();
        metrics::counter!("vicinal_model_calls_total", "model" => name(), "outcome" => outcome)
            .increment(1);
        metrics::histogram!("vicinal_model_call_seconds", "model" => name())
            .record(start.elapsed());
        match &answer {
            Ok(answer) => self.note_answer(answer.model),
            Err(Failure::Limited(..)) => self.note_limit(terms.side, texts.len()),
            // Another model may come up in its place.
            Err(Failure::Down(..) | Failure::Wrong(_)) => self.doubt(),
            Err(Failure::Refused(_)) => {}
        }
        let (answer, lane) = (answer?, self.lane(terms.side));
        lane.answers.fetch_add(1, Ordering::Relaxed);
        metrics::counter!("vicinal_model_tokens_total", "model" => name()).increment(answer.tokens);
        if texts[0].1 != PROBE_TEXT {
            lane.pace.lock().limited_since = None;
            let of = terms.side.label();
            metrics::counter!("vicinal_model_texts_total", "model" => name(), "of" => of)
                .increment(texts.len() as u64);
        }
        Ok(answer.vectors)
    }

    /// Halves later calls if a whole minute's quota has not been enough for one of so many texts.
    fn note_limit(&self, side: Side, texts: usize) {
        let (now, mut pace) = (self.clock.now(), self.lane(side).pace.lock());
        let since = *pace.limited_since.get_or_insert(now);
        if texts > 1 && now.saturating_duration_since(since) > LIMITED_MAX {
            (pace.shrunk, pace.limited_since) = (Some((texts / 2, now)), Some(now));
        }
    }

    fn lane(&self, side: Side) -> &Lane {
        if side == Side::Rows { &self.rows } else { &self.queries }
    }

    /// The time of one call, and the name of its setting.
    fn timeout_of(&self, side: Side) -> (&'static str, u64) {
        match side {
            Side::Rows => ("timeout_ms", self.config.timeout_ms),
            Side::Queries => ("query_timeout_ms", self.config.query_timeout_ms),
        }
    }

    /// Released clients know the errors of a model by this beginning.
    pub(super) fn said(&self, what: &str) -> String {
        format!("model `{}` {what}", self.name)
    }
}
