//! The connections to one other node, and their queues.

use super::dial::{Target, cause};
use super::keys::Purpose;
use bytes::Bytes;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::task::AbortHandle;
use tokio::time::Instant;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::transport::Channel;
use tonic::{Code, Status};
use vicinal_api::peer::peers_client::PeersClient;
use vicinal_api::peer::{Empty, Payload};
use vicinal_engine::{CallLane, Lane};
use vicinal_multiplex::Multiplexed;
use vicinal_types::{Error, NodeId, Result, limits};

/// Bytes of a message between nodes: a frame, and room for its field's header.
pub const MESSAGE_BYTES_MAX: usize = limits::FRAME_BYTES_MAX + 1_024;

/// Bytes that wait for one node in the lane of heartbeats, as frames and again as calls.
const BEAT_LANE_BYTES_MAX: usize = 64 * limits::BEAT_FRAME_BYTES_MAX;

/// The same for entries and forwarded writes. One large frame travels while the next one waits.
const ENTRY_LANE_BYTES_MAX: usize = 2 * limits::FRAME_BYTES_MAX;

/// Bytes of requests for parts of files that one node has not answered yet.
const FILE_LANE_BYTES_MAX: usize = 1 << 20;

/// A queued frame or call counts as at least this many bytes, so that their number is bounded too.
const ITEM_BYTES_MIN: usize = 256;

/// How long a ping may go unanswered on a connection for small messages, and on one where it may
/// wait behind large ones.
pub const PATIENCE: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(8));

/// The pause before the next attempt to reach a node. It is well below an election's time, so a
/// node that comes back hears its leaders before it stands.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The log hears of a node that is not reached for this long. A new node needs a moment to start.
const QUIET: Duration = Duration::from_secs(2);

/// Four connections, so that no kind of traffic waits behind another.
pub(super) struct Link {
    pub(super) address: String,
    beat: Arc<Line>,
    entries: Arc<Line>,
    files: Arc<Line>,
    /// For public requests. It runs on the runtime that serves clients.
    pub(super) requests: Multiplexed,
    pumps: [AbortHandle; 2],
}

/// The figures of one lane to one node.
pub struct LaneFigures {
    pub node: NodeId,
    pub lane: &'static str,
    pub waiting_bytes: u64,
    pub sent_bytes: u64,
    pub refused: u64,
}

/// The connection of one lane.
pub(super) struct Line {
    target: Target,
    name: &'static str,
    client: PeersClient<Channel>,
    /// Guards the way into the open stream of frames. There is none while the node is not reached.
    /// Rank: a leaf.
    stream: Mutex<Option<mpsc::UnboundedSender<(Bytes, OwnedSemaphorePermit)>>>,
    frames: Room,
    calls: Room,
    sent_bytes: AtomicU64,
    refused: AtomicU64,
}

/// A bound on the bytes that wait.
struct Room {
    free: Arc<Semaphore>,
    bytes: usize,
}

impl Link {
    /// Starts to connect. The lanes run on `own`, and public requests on `serving`.
    pub(super) fn open(target: &Target, own: &Handle, serving: &Handle) -> Self {
        let line = |name, patience, frames, calls| {
            let _runtime = own.enter();
            let client = PeersClient::new(target.channel(Purpose::Peers, patience))
                .max_decoding_message_size(MESSAGE_BYTES_MAX);
            Arc::new(Line::new(target.clone(), name, client, (frames, calls)))
        };
        let beat = line("beat", PATIENCE.0, BEAT_LANE_BYTES_MAX, BEAT_LANE_BYTES_MAX);
        let entries = line("entries", PATIENCE.1, ENTRY_LANE_BYTES_MAX, ENTRY_LANE_BYTES_MAX);
        let files = line("files", PATIENCE.1, 0, FILE_LANE_BYTES_MAX);
        let pumps = [&beat, &entries].map(|line| own.spawn(Arc::clone(line).pump()).abort_handle());
        let _runtime = serving.enter();
        let requests = Multiplexed::new(target.channel(Purpose::Requests, PATIENCE.0));
        Self { address: target.address.clone(), beat, entries, files, requests, pumps }
    }

    /// Queues a frame, unless the node is not reached or the lane is full.
    pub(super) fn send(&self, lane: Lane, frame: Bytes) -> bool {
        let line = match lane {
            Lane::Beat => &self.beat,
            Lane::Entries => &self.entries,
        };
        let bytes = frame.len() as u64;
        let is_queued = line.frames.take(frame.len()).is_some_and(|place| {
            line.stream.lock().as_ref().is_some_and(|stream| stream.send((frame, place)).is_ok())
        });
        let (counter, by) = if is_queued { (&line.sent_bytes, bytes) } else { (&line.refused, 1) };
        counter.fetch_add(by, Ordering::Relaxed);
        is_queued
    }

    pub(super) fn line(&self, lane: CallLane) -> Arc<Line> {
        Arc::clone(match lane {
            CallLane::Beat => &self.beat,
            CallLane::Entries => &self.entries,
            CallLane::Files => &self.files,
        })
    }

    pub(super) fn is_connected(&self) -> bool {
        self.beat.stream.lock().is_some()
    }

    pub(super) fn figures(&self) -> [LaneFigures; 3] {
        [&self.beat, &self.entries, &self.files].map(|line| LaneFigures {
            node: line.target.node,
            lane: line.name,
            waiting_bytes: line.frames.used() + line.calls.used(),
            sent_bytes: line.sent_bytes.load(Ordering::Relaxed),
            refused: line.refused.load(Ordering::Relaxed),
        })
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.pumps.iter().for_each(AbortHandle::abort);
    }
}

impl Line {
    fn new(
        target: Target,
        name: &'static str,
        client: PeersClient<Channel>,
        (frame_bytes, call_bytes): (usize, usize),
    ) -> Self {
        Self {
            target,
            name,
            client,
            stream: Mutex::new(None),
            frames: Room::new(frame_bytes),
            calls: Room::new(call_bytes),
            sent_bytes: AtomicU64::new(0),
            refused: AtomicU64::new(0),
        }
    }

    /// Takes a place in the lane at once. The future sends the request and waits for its answer.
    pub(super) fn call(
        self: Arc<Self>,
        request: Bytes,
        timeout: Duration,
    ) -> impl Future<Output = Result<Bytes>> {
        let place = self.calls.take(request.len());
        async move {
            let (node, address, name) = (self.target.node.0, &self.target.address, self.name);
            let Some(_place) = place else {
                self.refused.fetch_add(1, Ordering::Relaxed);
                return Err(Error::unavailable(format!(
                    "the lane `{name}` to node {node} is full, at {} bytes; try again",
                    self.calls.bytes
                )));
            };
            self.sent_bytes.fetch_add(request.len() as u64, Ordering::Relaxed);
            let mut client = self.client.clone();
            match tokio::time::timeout(timeout, client.call(Payload { bytes: request })).await {
                Ok(Ok(answer)) => Ok(answer.into_inner().bytes),
                Ok(Err(status)) if status.code() == Code::PermissionDenied => {
                    Err(Error::denied(status.message()))
                }
                Ok(Err(status)) => Err(Error::unavailable(format!(
                    "node {node} at {address} is not reached: {}",
                    cause(&status)
                ))),
                Err(_) => Err(Error::deadline(format!(
                    "node {node} at {address} did not answer within {} ms",
                    timeout.as_millis()
                ))),
            }
        }
    }

    /// Keeps a stream of frames open until the task is aborted.
    async fn pump(self: Arc<Self>) {
        let (node, address, lane) = (self.target.node.0, &self.target.address, self.name);
        let (mut is_reported, mut failing_since) = (false, Instant::now());
        loop {
            let mut ended = self.client.clone().hello(Empty {}).await.map(drop);
            if ended.is_ok() {
                if std::mem::take(&mut is_reported) {
                    tracing::info!(lane, "node {node} at {address} is reached again");
                }
                ended = self.exchange().await;
                failing_since = Instant::now();
            }
            if let Err(status) = ended
                && failing_since.elapsed() >= QUIET
                && !std::mem::replace(&mut is_reported, true)
            {
                tracing::warn!(lane, "node {node} at {address} is not reached: {}", cause(&status));
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Sends frames until the connection fails. Those that still wait then are dropped.
    async fn exchange(&self) -> Result<(), Status> {
        /// Ends the stream, also when the task is aborted.
        struct Open<'a>(&'a Line);
        impl Drop for Open<'_> {
            fn drop(&mut self) {
                *self.0.stream.lock() = None;
            }
        }
        // The places that the frames hold bound this channel.
        let (sender, receiver) = mpsc::unbounded_channel();
        *self.stream.lock() = Some(sender);
        let _open = Open(self);
        let frames = UnboundedReceiverStream::new(receiver).map(|(bytes, _)| Payload { bytes });
        self.client.clone().exchange(frames).await.map(drop)
    }
}

impl Room {
    fn new(bytes: usize) -> Self {
        Self { free: Arc::new(Semaphore::new(bytes)), bytes }
    }

    /// An item that is larger than the room gets all of it, when nothing else waits.
    fn take(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        let bytes = u32::try_from(bytes.max(ITEM_BYTES_MIN).min(self.bytes)).ok()?;
        Arc::clone(&self.free).try_acquire_many_owned(bytes).ok()
    }

    fn used(&self) -> u64 {
        (self.bytes - self.free.available_permits()) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_lane_refuses_until_something_has_left() {
        let room = Room::new(1_000);
        let first = room.take(700).expect("room");
        let tiny = room.take(1).expect("room");
        assert_eq!(room.used(), 956);
        assert!(room.take(1).is_none() && room.take(5_000).is_none());
        drop((first, tiny));
        assert!(room.take(5_000).is_some(), "a large item is never refused for ever");
    }
}
