//! Answers reads from this node's replicas, and runs the engine's work for all handlers.

mod cache;
pub(crate) mod concealment;
mod export;
mod rows;
mod search;
mod trials;

pub(crate) use export::Flow;
pub(crate) use rows::{ListedRows, StatsOf};

use crate::convert;
use cache::ResultCache;
use export::RunningExports;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::sync::oneshot::error::TryRecvError;
use tokio_stream::Stream;
use trials::RunningTrials;
use vicinal_api::v1;
use vicinal_config::{Config, duration_ms};
use vicinal_engine::{CollectionHandle, Done, Engine};
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_observe::Tag;
use vicinal_transport::status::panic_text;
use vicinal_types::{Cancel, Clock, Error, IndexSpec, Result};

/// Work whose type is hidden.
pub type Boxed<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The messages of a stream. An error is its last item.
pub type Answers<A> = Pin<Box<dyn Stream<Item = Result<A>> + Send>>;

/// This node's engine, and what reads keep beside it.
pub(crate) struct Local {
    pub(crate) engine: Engine,
    pub(crate) clock: Arc<dyn Clock>,
    /// Default index parameters for columns.
    pub(crate) index: IndexSpec,
    /// The timeout of requests that set none.
    pub(crate) default_timeout: Option<Duration>,
    /// Bytes of one message.
    pub(crate) message_bytes: usize,
    trials: RunningTrials,
    exports: RunningExports,
    cache: Option<ResultCache>,
}

impl Local {
    pub(crate) fn new(config: &Config, engine: Engine, clock: Arc<dyn Clock>) -> Self {
        let cache = ResultCache::new(config.cache.result_bytes);
        if let Some(cache) = cache.clone() {
            let erased = cache.clone();
            engine.on_erase(move || erased.clear());
            engine.count_memory("result cache", move || cache.bytes());
        }
        Self {
            engine,
            clock,
            index: config.index,
            default_timeout: duration_ms(config.limits.default_timeout_ms),
            message_bytes: config.limits.message_bytes,
            trials: RunningTrials::default(),
            exports: RunningExports::default(),
            cache,
        }
    }

    /// The look-ups in the result cache, if there is one.
    pub(crate) fn result_cache_figures(&self) -> Option<vicinal_engine::LevelFigures> {
        self.cache.as_ref().map(ResultCache::figures)
    }

    pub(crate) fn cancel(&self, call: &Call, timeout_ms: u32) -> CancelOnDrop {
        call.cancel(&self.clock, timeout_ms, self.default_timeout)
    }

    /// Runs a blocking engine call on tokio's blocking pool.
    pub(crate) async fn blocking<T: Send + 'static>(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        work: impl FnOnce(&Engine, &Cancel) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        cancel.cancel().check()?;
        let (engine, inner, place) = (self.engine.clone(), cancel.cancel().clone(), call.place());
        let tag = Tag::current();
        let task = tokio::task::spawn_blocking(move || {
            let outcome = tag.during(|| work(&engine, &inner));
            drop(place);
            outcome
        });
        cancel
            .wait(async {
                match task.await {
                    Ok(outcome) => outcome,
                    Err(error) if error.is_panic() => {
                        let panic = error.into_panic();
                        let reason = panic_text(panic.as_ref());
                        tracing::error!(reason, "a blocking call panicked");
                        Err(Error::internal("the request met a bug in the server; report the x-request-id of this answer"))
                    }
                    Err(_) => Err(shutting_down()),
                }
            })
            .await
    }

    /// Starts work that calls back, and waits for it.
    pub(crate) async fn called_back<T: Send + 'static>(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        start: impl FnOnce(Done<T>),
    ) -> Result<T> {
        cancel.cancel().check()?;
        let (sender, mut receiver) = oneshot::channel();
        let place = call.place();
        let done: Done<T> = Box::new(move |outcome| {
            // The receiver is gone if the client disconnected or gave up.
            drop(sender.send(outcome));
            drop(place);
        });
        start(done);
        match receiver.try_recv() {
            // Cheap work is done by now, and needs no timer.
            Ok(outcome) => outcome,
            Err(TryRecvError::Closed) => Err(shutting_down().in_doubt()),
            Err(TryRecvError::Empty) => {
                Box::pin(cancel.wait(async {
                    receiver.await.unwrap_or_else(|_| Err(shutting_down().in_doubt()))
                }))
                .await
            }
        }
    }

    /// Refuses an answer that is too large for a message. The error says how to avoid it.
    pub(crate) fn fits<M: prost::Message>(&self, answer: M) -> Result<M> {
        self.check_answer(answer.encoded_len()).map(|()| answer)
    }

    /// The same for an answer whose size is known.
    pub(crate) fn check_answer(&self, bytes: usize) -> Result<()> {
        let max = self.message_bytes;
        if bytes <= max {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "the answer has {bytes} bytes, more than the {max} of one message; ask for fewer rows or columns"
        )))
    }
}

/// The rows missing from the answer, if the caller allowed a partial one.
fn missing_rows(
    collection: &CollectionHandle,
    options: Option<&v1::ReadOptions>,
) -> Result<Vec<String>> {
    if convert::partial_ok_in(options) { collection.missing_rows() } else { Ok(Vec::new()) }
}

/// The error for work that was dropped during shutdown.
pub(crate) fn shutting_down() -> Error {
    Error::unavailable("the server is shutting down; try again")
}
