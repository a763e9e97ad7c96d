//! Searches that wait for a free call share the next one.

use super::{Model, Outcome, Refusals, Side, Terms};
use crate::answer::Vector;
use crate::endpoint::Quoting;
use crate::fingerprint::PROBE_TEXT;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::oneshot;
use vicinal_types::{Error, Reason, Result};

/// The texts that wait, oldest first.
#[derive(Default)]
pub(super) struct Queue {
    /// Rank: a leaf.
    texts: Mutex<VecDeque<Waiting>>,
    jobs: AtomicU64,
}

struct Waiting {
    job: u64,
    text: String,
    terms: Terms,
    /// The inner error is a refusal.
    reply: oneshot::Sender<Result<Result<Vector, String>>>,
}

impl Model {
    /// Sends the texts of these numbers, together with those of other searches. It ends at the first
    /// refusal.
    pub(super) async fn share_calls(
        self: &Arc<Self>,
        terms: &Terms,
        numbers: &[usize],
        sent: &(dyn Fn(usize) -> String + Sync),
    ) -> Result<Vec<Outcome>> {
        let job = self.waiting.jobs.fetch_add(1, Ordering::Relaxed);
        let wait = |number: &usize| {
            let (reply, answer) = oneshot::channel();
            (Waiting { job, text: sent(*number), terms: terms.clone(), reply }, answer)
        };
        let (texts, answers): (Vec<_>, Vec<_>) = numbers.iter().map(wait).unzip();
        self.waiting.texts.lock().extend(texts);
        for _ in 0..numbers.len().div_ceil(self.protocol().batch_texts).min(self.config.max_calls) {
            tokio::spawn(Arc::clone(self).serve(job));
        }
        let mut outcomes = Vec::new();
        for (number, answer) in numbers.iter().zip(answers) {
            let outcome =
                answer.await.map_err(|_| Error::unavailable("the server is shutting down"))??;
            outcomes.push((*number, outcome));
            if outcomes.last().is_some_and(|(_, outcome)| outcome.is_err()) {
                break;
            }
        }
        Ok(outcomes)
    }

    /// Embeds the fixed text for a search. Those that wait for it share that too.
    pub(super) async fn share_probe(self: &Arc<Self>, terms: &Terms) -> Result<Vector> {
        let mut outcomes = self.share_calls(terms, &[0], &|_| PROBE_TEXT.to_owned()).await?;
        outcomes
            .swap_remove(0)
            .1
            .map_err(|text| Error::unavailable(text).because(Reason::ModelFailed))
    }

    /// Makes calls for the oldest texts until none of this job waits.
    async fn serve(self: Arc<Self>, job: u64) {
        while self.waiting.texts.lock().iter().any(|of| of.job == job) {
            match self.turn(Side::Queries).await {
                Ok(_turn) => self.call_for(self.next_batch()).await,
                Err(error) => {
                    let mut texts = self.waiting.texts.lock();
                    let (own, others) =
                        std::mem::take(&mut *texts).into_iter().partition(|of| of.job == job);
                    *texts = others;
                    fail(own, &error);
                }
            }
        }
    }

    /// Takes the oldest text, and those that fit into its call.
    fn next_batch(&self) -> Vec<Waiting> {
        let bytes_max = self.protocol().batch_bytes;
        let (texts_max, mut texts) = (self.batch_texts(Side::Queries), self.waiting.texts.lock());
        texts.retain(|of| !of.reply.is_closed());
        let (mut batch, mut bytes, mut at) = (Vec::<Waiting>::new(), 0, 0);
        while let Some(next) = texts.get(at).filter(|_| batch.len() < texts_max) {
            let fits = |first: &Waiting| {
                (first.terms.dim, first.terms.fields) == (next.terms.dim, next.terms.fields)
                    && bytes + next.text.len() <= bytes_max
            };
            if batch.first().is_none_or(fits) {
                bytes += next.text.len();
                batch.extend(texts.remove(at));
            } else {
                at += 1;
            }
        }
        batch
    }

    async fn call_for(self: &Arc<Self>, batch: Vec<Waiting>) {
        let Some(first) = batch.first() else { return };
        let mut terms = first.terms.clone();
        for other in batch.iter().filter(|of| of.job != first.job) {
            (terms.refusals, terms.quoting) = (Refusals::Skip, Quoting::StatusOnly);
            terms.last_start = terms.last_start.zip(other.terms.last_start).map(|(a, b)| a.max(b));
        }
        // Equal texts are sent once.
        let place = |text: &str| batch.iter().position(|of| of.text == text).unwrap_or_default();
        let places = Vec::from_iter(batch.iter().map(|of| place(&of.text)));
        let firsts = places.iter().enumerate().filter(|(at, place)| at == *place);
        let texts = Vec::from_iter(firsts.map(|(at, _)| (at, batch[at].text.clone())));
        let outcomes = match self.halving(&terms, &texts).await {
            Ok(outcomes) => outcomes,
            Err(error) => return fail(batch.into(), &error),
        };
        for (Waiting { reply, .. }, place) in batch.into_iter().zip(places) {
            let outcome = outcomes.iter().find(|(at, _)| *at == place);
            let _has_left = outcome.map(|(_, outcome)| reply.send(Ok(outcome.clone())));
        }
    }
}

fn fail(texts: VecDeque<Waiting>, error: &Error) {
    for Waiting { reply, .. } in texts {
        let _has_left = reply.send(Err(error.reworded(error.message())));
    }
}
