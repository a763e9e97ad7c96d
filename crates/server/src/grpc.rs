//! The gRPC services, one per file. Each is a thin layer between conversion and the engine.

mod access;
mod admin;
mod cluster;
mod collections;
mod concealment;
mod dispatch;
mod export;
mod methods;
mod routes;
mod rows;
mod search;
mod snapshot_rights;
mod snapshots;
mod trials;

pub(crate) use dispatch::{Dispatch, HEALTH_BYTES_MAX, SERVICES};
pub(crate) use export::RunningExports;
pub(crate) use trials::RunningTrials;

use crate::auth::Auth;
use crate::cache::ResultCache;
use crate::call::{Call, CancelOnDrop};
use crate::connections::Connections;
use crate::convert;
use crate::peers::Peers;
use crate::route::Router;
use crate::snapshots::Snapshots;
use crate::status::{code_of, panic_text};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tracing::Instrument as _;
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, Count, Done, Engine};
use vicinal_types::{Cancel, Clock, Error, IndexSpec, Result, SegmentLimits};

/// Collections of a list whose figures are fetched from other nodes at once.
const AT_ONCE_MAX: usize = 16;

/// State shared by the handlers of all services.
pub(crate) struct Node {
    /// The database.
    pub engine: Engine,
    /// Users, keys and roles.
    pub auth: Arc<Auth>,
    /// Takes reads to the nodes that have their shards.
    pub router: Router,
    /// Time.
    pub clock: Arc<dyn Clock>,
    /// When the server started.
    pub started: Instant,
    /// Default segment limits for collections.
    pub segments: SegmentLimits,
    /// Default index parameters for columns.
    pub index: IndexSpec,
    /// The timeout of requests that set none.
    pub default_timeout: Option<Duration>,
    /// Bytes of one message.
    pub message_bytes: usize,
    /// Creates and restores snapshots.
    pub snapshots: Snapshots,
    /// Maximum bytes per second for each snapshot job; 0 for no limit.
    pub snapshot_rate: u64,
    /// Running and finished index trials.
    pub trials: RunningTrials,
    /// The places of running exports.
    pub exports: RunningExports,
    /// The result cache, if one is configured.
    pub cache: Option<ResultCache>,
    /// Connections of the gRPC port.
    pub connections: Arc<Connections>,
    /// The other nodes, if this one has a peer port.
    pub peers: Option<Arc<Peers>>,
}

/// A handle of [`Node`], for handlers that start tasks of their own.
#[derive(Clone)]
pub(crate) struct Api(pub Arc<Node>);

impl Node {
    fn cancel(&self, call: &Call, timeout_ms: u32) -> CancelOnDrop {
        call.cancel(&self.clock, timeout_ms, self.default_timeout)
    }

    /// Runs a blocking engine call on tokio's blocking pool.
    async fn blocking<T: Send + 'static>(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        work: impl FnOnce(&Engine, &Cancel) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        cancel.cancel().check()?;
        let (engine, inner, place) = (self.engine.clone(), cancel.cancel().clone(), call.place());
        let span = tracing::Span::current();
        let task = tokio::task::spawn_blocking(move || {
            let outcome = span.in_scope(|| work(&engine, &inner));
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

    /// Runs a change of the catalogue. Its outcome reaches the audit log even if the client has
    /// stopped waiting.
    async fn changing<T: Send + 'static>(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        work: impl FnOnce(&Engine) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        cancel.cancel().check()?;
        let context = call.place();
        context.record.facts.lock().is_changing = true;
        let change = move |engine: &Engine, _: &Cancel| {
            let outcome = work(engine);
            let mut facts = context.record.facts.lock();
            (facts.is_changing, facts.change_outcome) = (false, Some(code_of(&outcome)));
            outcome
        };
        self.blocking(call, cancel, change).await
    }

    /// Starts work that calls back, and waits for it.
    async fn called_back<T: Send + 'static>(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        start: impl FnOnce(Done<T>),
    ) -> Result<T> {
        cancel.cancel().check()?;
        let (sender, receiver) = oneshot::channel();
        let place = call.place();
        let done: Done<T> = Box::new(move |outcome| {
            // The receiver is gone if the client disconnected or gave up.
            drop(sender.send(outcome));
            drop(place);
        });
        start(done);
        cancel.wait(async { receiver.await.unwrap_or_else(|_| Err(shutting_down())) }).await
    }

    /// Counts the rows of the handle's shards.
    async fn count(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::CountRequest,
    ) -> Result<v1::CountResponse> {
        let options = request.options.as_ref();
        let filter = request.filter.map(convert::filter_in).transpose()?;
        let missing_rows = missing_rows(&collection, options)?;
        let asked = Count { filter, partial_ok: convert::partial_ok_in(options) };
        let count = |done| collection.count(&asked, cancel.cancel().clone(), done);
        let rows = self.called_back(call, &cancel, count).await?;
        Ok(v1::CountResponse { rows, missing_rows, read_at: Vec::new() })
    }

    /// Refuses an answer that is too large for a message. The error says how to avoid it.
    fn fits<M: prost::Message>(&self, answer: M) -> Result<M> {
        let (bytes, max) = (answer.encoded_len(), self.message_bytes);
        if bytes <= max {
            return Ok(answer);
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

/// Runs the work for each item, some at a time, and returns the results in the items' order.
async fn for_each<T, R: Send + 'static, F>(items: Vec<T>, work: impl Fn(T) -> F) -> Result<Vec<R>>
where
    F: Future<Output = Result<R>> + Send + 'static,
{
    let (mut items, mut running) = (items.into_iter().enumerate(), JoinSet::new());
    let mut results = BTreeMap::new();
    loop {
        for (at, item) in items.by_ref().take(AT_ONCE_MAX - running.len()) {
            let work = work(item).in_current_span();
            running.spawn(async move { (at, work.await) });
        }
        match running.join_next().await {
            Some(Ok((at, result))) => results.insert(at, result?),
            Some(Err(error)) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Some(Err(_)) => return Err(shutting_down()),
            None => return Ok(results.into_values().collect()),
        };
    }
}

/// The error for work that was dropped during shutdown.
fn shutting_down() -> Error {
    Error::unavailable("the server is shutting down; try again")
}

/// Extends a write's deadline error to say that the write may still happen.
fn write_error(error: Error) -> Error {
    if error.kind() == vicinal_types::ErrorKind::Deadline {
        return Error::deadline(
            "the deadline passed before the write was acknowledged; it may still happen: repeat it with the same request_id to learn its outcome",
        );
    }
    error
}
