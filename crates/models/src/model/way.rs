//! One call, to an endpoint or to the server's own child process.

use super::{Model, Numbered, Side, Terms};
use crate::answer::{Answer, Shape};
use crate::endpoint::{Endpoint, Failure};
use crate::key::Key;
use crate::local::{Runner, Unmade};
use crate::wire::Task;
use serde_json::Value;
use std::sync::Arc;
use vicinal_config::ModelConfig;
use vicinal_types::{Error, Reason, Result};

/// The bytes of the texts that are counted in one call. They take some hundredths of a second.
const COUNTED_BYTES_MAX: usize = 64 << 10;

/// Where a model runs.
pub(crate) enum Way {
    Endpoint(Box<Endpoint>),
    Child(Runner),
}

impl Way {
    /// The key that calls get now.
    pub(super) fn key(&self) -> Option<Arc<Key>> {
        match self {
            Self::Endpoint(endpoint) => Some(endpoint.key()),
            Self::Child(_) => None,
        }
    }

    /// Reads the key again, and says whether there is another than the refused one.
    pub(super) async fn renew_key(&self, refused: Option<&Key>) -> bool {
        match (self, refused) {
            (Self::Endpoint(endpoint), Some(refused)) => endpoint.renew_key(refused).await,
            _ => false,
        }
    }

    pub(super) fn runner(&self) -> Option<&Runner> {
        match self {
            Self::Endpoint(_) => None,
            Self::Child(runner) => Some(runner),
        }
    }
}

impl Model {
    /// The tokens that it reads of a text, if the server runs it.
    pub fn tokens_max(&self) -> Option<usize> {
        self.way.runner().map(Runner::tokens_max)
    }

    /// The tokens of each text. One that would be cut counts as one more than the model reads.
    ///
    /// # Errors
    /// `Invalid` unless the server runs the model, and otherwise those of [`rows`](Self::rows).
    pub async fn count_tokens(&self, texts: Vec<String>) -> Result<Vec<usize>> {
        let runner = self.way.runner().ok_or_else(|| {
            Error::invalid(self.said("is behind an endpoint, so its tokens are not known"))
        })?;
        let mut counts = Vec::with_capacity(texts.len());
        let mut texts = texts.into_iter().peekable();
        while texts.peek().is_some() {
            let mut bytes = 0;
            let some = Vec::from_iter(std::iter::from_fn(|| {
                texts.next_if(|_| bytes < COUNTED_BYTES_MAX).inspect(|text| bytes += text.len())
            }));
            let _turn = self.turn(Side::Rows).await?;
            match runner.call(Task::Count, some, false).await {
                Ok(made) => counts.extend(made.counts),
                Err(Unmade::Refused(what)) => return Err(Error::invalid(self.said(&what))),
                Err(Unmade::Down(what)) => {
                    let error = Error::unavailable(self.said(&what)).because(Reason::ModelFailed);
                    return Err(error.retry_after(std::time::Duration::from_secs(1)));
                }
            }
        }
        Ok(counts)
    }

    /// Makes one call. The caller limits the time.
    pub(super) async fn send(&self, terms: &Terms, texts: &[Numbered]) -> Result<Answer, Failure> {
        let mut shape = Shape { count: texts.len(), dim: terms.dim, ranked_bytes: None };
        match &self.way {
            Way::Endpoint(endpoint) => {
                let body = self.body(terms, texts);
                shape.ranked_bytes = terms.question.as_ref().map(|_| body.len());
                endpoint.call(body, shape, terms.quoting).await
            }
            Way::Child(runner) => self.run(runner, terms, texts, shape).await,
        }
    }

    async fn run(
        &self,
        runner: &Runner,
        terms: &Terms,
        texts: &[Numbered],
        shape: Shape,
    ) -> Result<Answer, Failure> {
        let task = terms.question.as_deref().map_or(Task::Embed, |it| Task::Score(it.to_owned()));
        let texts = texts.iter().map(|(_, text)| text.clone()).collect();
        let made = match runner.call(task, texts, terms.side == Side::Queries).await {
            Ok(made) => made,
            Err(Unmade::Refused(what)) => return Err(Failure::Refused(what)),
            Err(Unmade::Down(what)) => return Err(Failure::Down(what, None)),
        };
        let max = runner.tokens_max();
        let cut = made.counts.iter().filter(|count| **count > max).count();
        let name = self.name.clone();
        metrics::counter!("vicinal_model_cut_texts_total", "model" => name, "of" => terms.side.label())
            .increment(cut as u64);
        let elements = made.elements();
        let vectors = elements.chunks(elements.len().div_ceil(shape.count).max(1)).map(|vector| {
            if terms.question.is_some() {
                Ok(vector.into())
            } else {
                shape.checked(vector.to_vec())
            }
        });
        let vectors = vectors.collect::<Result<_, String>>();
        Ok(Answer {
            vectors: vectors.map_err(|what| Failure::Wrong(format!("answered with {what}")))?,
            tokens: made.counts.iter().map(|count| *count.min(&max) as u64).sum(),
            model: 0,
        })
    }

    fn body(&self, terms: &Terms, texts: &[Numbered]) -> Vec<u8> {
        let ModelConfig { model, fields, query_fields, row_fields, .. } = &self.config;
        let mut body = fields.clone();
        body.extend(if terms.fields == Side::Rows { row_fields } else { query_fields }.clone());
        body.insert("model".to_owned(), model.as_str().into());
        body.extend(
            terms.question.as_deref().map(|question| ("query".to_owned(), question.into())),
        );
        let name = self.protocol().texts_key;
        body.insert(name.to_owned(), texts.iter().map(|(_, text)| text.as_str()).collect());
        Value::Object(body).to_string().into_bytes()
    }
}
