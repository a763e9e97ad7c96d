//! Sends traces to their collector.
//!
//! One batch is under way at a time. A collector that hangs lets the queue fill, and costs nothing but
//! traces.

use super::collector::{Collector, Refusal};
use super::spans::Batch;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::Notify;
use tonic::transport::Channel;
use vicinal_gate::TraceQueue;
use vicinal_types::NodeId;

const BATCH_TRACES_MAX: u64 = 512;

/// Collectors take 4 MiB by default, and a span has less than 400 bytes beside its `tracestate`.
const BATCH_SPANS_MAX: usize = 4_096;

/// How long the first trace of a batch waits for others.
const GATHERING: Duration = Duration::from_secs(1);

/// The pauses before a batch is sent again.
const PAUSES: [Duration; 2] = [Duration::from_millis(250), Duration::from_secs(1)];

/// How long a stop waits for the last traces.
const LAST_WAIT: Duration = Duration::from_secs(2);

/// The exports of a node.
pub(super) struct Exports {
    collector: Option<Collector>,
    count: AtomicU64,
    /// Guards why the last export failed. Rank: a leaf.
    failure: Mutex<Option<String>>,
    /// The node stops, and the last trace is sent.
    stopping: Notify,
    ended: Notify,
}

impl Exports {
    pub(super) fn new(collector: Option<Collector>) -> Self {
        let (count, failure, stopping, ended) = Default::default();
        Self { collector, count, failure, stopping, ended }
    }

    /// The traces that the collector has taken.
    pub(super) fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    pub(super) fn failure(&self) -> Option<String> {
        self.failure.lock().clone()
    }

    /// Sends what is queued, until the node stops.
    pub(super) async fn run(&self, queue: &TraceQueue, node: impl Fn() -> NodeId) {
        let Some((collector, mut receiver)) = self.collector.as_ref().zip(queue.take_receiver())
        else {
            return;
        };
        let (mut channel, mut batch, mut due) =
            (None, Batch::default(), tokio::time::Instant::now());
        loop {
            let (mut is_due, mut is_over) = (false, false);
            tokio::select! {
                ended = receiver.recv() => {
                    if batch.traces == 0 {
                        due = tokio::time::Instant::now() + GATHERING;
                    }
                    is_over = ended.inspect(|ended| batch.add(node(), ended)).is_none();
                }
                () = tokio::time::sleep_until(due), if batch.traces > 0 => is_due = true,
                () = self.stopping.notified() => receiver.close(),
            }
            let is_full = batch.traces >= BATCH_TRACES_MAX || batch.span_count() >= BATCH_SPANS_MAX;
            if batch.traces > 0 && (is_due || is_full || is_over) {
                self.export(collector, &mut channel, std::mem::take(&mut batch), queue).await;
            }
            if is_over {
                return self.ended.notify_one();
            }
        }
    }

    /// Sends the traces that wait, but not for long.
    pub(super) async fn finish(&self) {
        self.stopping.notify_one();
        if self.collector.is_some()
            && tokio::time::timeout(LAST_WAIT, self.ended.notified()).await.is_err()
        {
            tracing::warn!(
                "the last traces are lost, since the collector did not take them in time"
            );
        }
    }

    async fn export(
        &self,
        collector: &Collector,
        channel: &mut Option<Channel>,
        batch: Batch,
        queue: &TraceQueue,
    ) {
        let (traces, request) = (batch.traces, batch.into_request(&collector.service_name));
        let mut answer = collector.send(channel, &request).await;
        for pause in PAUSES {
            if !answer.as_ref().is_err_and(|refusal| refusal.may_pass) {
                break;
            }
            tokio::time::sleep(pause).await;
            answer = collector.send(channel, &request).await;
        }
        let failure = match answer {
            Ok(answer) => {
                self.count.fetch_add(traces, Ordering::Relaxed);
                let partial = answer.partial_success.filter(|partial| partial.rejected_spans > 0);
                partial.map(|partial| {
                    format!(
                        "it rejected {} spans: {}",
                        partial.rejected_spans, partial.error_message
                    )
                })
            }
            Err(Refusal { reason, .. }) => {
                queue.count_dropped("collector", traces);
                Some(reason)
            }
        };
        match (std::mem::replace(&mut *self.failure.lock(), failure.clone()), failure) {
            (None, Some(failure)) => {
                tracing::warn!("the collector takes no traces, or not all: {failure}")
            }
            (Some(_), None) => tracing::info!("the collector takes traces again"),
            (None, None) | (Some(_), Some(_)) => {}
        }
    }
}
