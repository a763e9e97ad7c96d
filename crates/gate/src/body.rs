//! Request and response bodies. Request bodies count against one budget for all connections, and
//! must arrive in time. Responses hold their request's slot until they are sent.
//!
//! A message is buffered whole before it is decoded: without a budget, clients
//! that each stay below the limit of one message would fill the memory together.

use crate::record::Record;
use crate::watch::Watch;
use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use std::ops::RangeInclusive;
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::time::Sleep;
use tonic::Status;
use vicinal_transport::status::status;
use vicinal_types::{Error, Reason, limits};

/// A response from tonic.
pub type Response = http::Response<tonic::body::Body>;

/// A request of up to so many bytes is not refused to keep memory free.
const SMALL_BYTES_MAX: usize = 64 << 10;

/// Bytes that decoding one message may build, beyond copies of its own: one to four million strings.
const BUILT_BYTES: RangeInclusive<usize> = 32 << 20..=128 << 20;

/// Within those bounds it is this part of the memory. Lists that grow by doubling take three times
/// their size on the way, and a handler may copy them.
const BUILT_ONE_IN: usize = 16;

/// Bytes of one text in a request. Handlers and their errors copy a text about six times.
pub const TEXT_BYTES_MAX: usize = 4 * limits::STRING_BYTES_MAX;

/// When a request that found no room may come again. Large ones take about this long.
pub(crate) const RETRY_AFTER: Duration = Duration::from_millis(200);

/// Refuses a text that is longer than any field can use. `place` says where it stands.
///
/// # Errors
/// `Invalid` with the limit.
pub fn check_text(bytes: usize, place: &str) -> Result<(), Error> {
    if bytes <= TEXT_BYTES_MAX {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "`{place}` has a text of more than {TEXT_BYTES_MAX} bytes, the limit of any text in a request; send a shorter one"
    )))
}

/// The bytes of request messages in memory, and their limits.
pub(crate) struct Budget {
    bytes: AtomicUsize,
    bytes_max: usize,
    /// What large requests may take together. One alone may take more.
    shared_bytes_max: usize,
    built_bytes_max: usize,
}

impl Budget {
    /// A budget of `bytes_max`.
    pub(crate) fn new(bytes_max: usize) -> Self {
        let built_bytes_max = *BUILT_BYTES.end();
        Self { bytes: AtomicUsize::new(0), bytes_max, shared_bytes_max: bytes_max, built_bytes_max }
    }

    /// The same budget on a node with so much memory.
    pub(crate) fn within(self, memory_bytes: u64) -> Self {
        let memory_bytes = usize::try_from(memory_bytes).unwrap_or(usize::MAX);
        let built_bytes = memory_bytes / BUILT_ONE_IN;
        Self {
            shared_bytes_max: self.bytes_max.min(memory_bytes / 4),
            built_bytes_max: built_bytes.clamp(*BUILT_BYTES.start(), *BUILT_BYTES.end()),
            ..self
        }
    }

    /// Bytes of request messages in memory.
    pub(crate) fn used(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed) as u64
    }
}

/// One request's share of the budget, released on drop.
pub(crate) struct Charge {
    budget: Arc<Budget>,
    bytes: AtomicUsize,
    /// The part of them that its decoded message takes.
    built_bytes: AtomicUsize,
    /// Is set once its work runs [aside](crate::aside).
    watch: OnceLock<Arc<Watch>>,
}

impl Charge {
    /// An empty charge.
    pub(crate) fn new(budget: Arc<Budget>) -> Self {
        Self { budget, bytes: 0.into(), built_bytes: 0.into(), watch: OnceLock::new() }
    }

    /// Bytes of the request's messages so far.
    pub(crate) fn bytes(&self) -> u64 {
        (self.bytes.load(Ordering::Relaxed) - self.built_bytes.load(Ordering::Relaxed)) as u64
    }

    /// None unless the request runs aside.
    pub(crate) fn watch(&self) -> Option<&Arc<Watch>> {
        self.watch.get()
    }

    /// Says whether that is new.
    pub(crate) fn set_aside(&self) -> bool {
        self.watch.set(Arc::default()).is_ok()
    }

    /// The most that one message may build.
    pub(crate) fn built_bytes_max(&self) -> usize {
        self.budget.built_bytes_max
    }

    /// Charges what is built from the message. Quotas do not count it.
    pub(crate) fn build(&self, bytes: usize) -> Result<(), Error> {
        let taken = self.take(bytes);
        self.built_bytes.fetch_add(bytes, Ordering::Relaxed);
        taken
    }

    /// Charges bytes that have arrived.
    pub(crate) fn take(&self, bytes: usize) -> Result<(), Error> {
        let Budget { bytes_max: max, shared_bytes_max: shared_max, .. } = *self.budget;
        let before = self.budget.bytes.fetch_add(bytes, Ordering::Relaxed);
        let own = self.bytes.fetch_add(bytes, Ordering::Relaxed) + bytes;
        let all = before.saturating_add(bytes);
        let is_crowded = own > SMALL_BYTES_MAX && all.saturating_sub(own) > shared_max / 8;
        let reason = match all {
            _ if all > max => format!("limits.request_bytes allows {max}"),
            _ if all > shared_max && is_crowded => {
                format!("a quarter of the memory is {shared_max}")
            }
            _ => return Ok(()),
        };
        let error = Error::exhausted(format!(
            "requests in flight hold {before} bytes, and {reason}; try again later"
        ));
        Err(if own > max { error } else { error.because(Reason::Busy).retry_after(RETRY_AFTER) })
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        let bytes = *self.bytes.get_mut();
        self.budget.bytes.fetch_sub(bytes, Ordering::Relaxed);
    }
}

/// A body that charges its bytes to the budget, and must arrive in time.
pub struct Metered<B> {
    body: B,
    charge: Arc<Charge>,
    arrival: Arrival,
    /// Bytes that are charged, and have yet to arrive.
    awaited: usize,
}

/// How long a request's body may take.
enum Arrival {
    /// No limit, because the request is a stream.
    Unbounded,
    /// This long, counted from the first time it is waited for.
    Within(Duration),
    /// Until this timer fires.
    Until(Pin<Box<Sleep>>),
}

impl<B> Metered<B> {
    /// Counts `body` into `charge`; all of it must come `within` that time.
    pub(crate) fn new(body: B, charge: Arc<Charge>, within: Option<Duration>) -> Self {
        let arrival = within.map_or(Arrival::Unbounded, Arrival::Within);
        Self { body, charge, arrival, awaited: 0 }
    }

    /// Charges bytes that did not arrive as such, like those of a decompressed message.
    ///
    /// # Errors
    /// `RESOURCE_EXHAUSTED` if the budget does not have them.
    pub fn charge(&self, bytes: usize) -> Result<(), Status> {
        self.charge.take(bytes).map_err(|error| status(&error))
    }

    /// Charges the next bytes of the body before they arrive, since room is made for them.
    ///
    /// # Errors
    /// As [`charge`](Self::charge).
    pub fn charge_ahead(&mut self, bytes: usize) -> Result<(), Status> {
        self.awaited += bytes;
        self.charge(bytes)
    }

    /// Gives back bytes that were charged, and that the request holds no more.
    pub fn refund(&self, bytes: usize) {
        let before = self.charge.bytes.fetch_sub(bytes, Ordering::Relaxed);
        assert!(bytes <= before, "only what was charged comes back");
        self.charge.budget.bytes.fetch_sub(bytes, Ordering::Relaxed);
    }
}

impl Arrival {
    /// Ready when the time is over.
    fn poll_late(&mut self, cx: &mut Context<'_>) -> Poll<Status> {
        if let Self::Within(time) = self {
            *self = Self::Until(Box::pin(tokio::time::sleep(*time)));
        }
        match self {
            Self::Until(sleep) => {
                ready!(sleep.as_mut().poll(cx));
                Poll::Ready(Status::deadline_exceeded(
                    "the request's message took longer to arrive than limits.receive_timeout_ms; send less at once",
                ))
            }
            Self::Unbounded | Self::Within(_) => Poll::Pending,
        }
    }
}

impl<B> Body for Metered<B>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = match Pin::new(&mut self.body).poll_frame(cx) {
            Poll::Ready(Some(Ok(frame))) => frame,
            Poll::Ready(Some(Err(error))) => {
                return Poll::Ready(Some(Err(Status::from_error(error.into()))));
            }
            Poll::Ready(None) => return Poll::Ready(None),
            Poll::Pending => return self.arrival.poll_late(cx).map(|late| Some(Err(late))),
        };
        let bytes = frame.data_ref().map_or(0, Bytes::len);
        let awaited = self.awaited.min(bytes);
        self.awaited -= awaited;
        Poll::Ready(Some(match bytes - awaited {
            0 => Ok(frame),
            new => self.charge(new).map(|()| frame),
        }))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// A response chunk of at least this size holds the request's resources itself. The connection
/// takes the whole chunk at once, but sends it only as fast as the client reads.
const HELD_BYTES_MIN: usize = 64 << 10;

/// A response body, with a value that is kept alive until it is sent.
pub struct Held<T> {
    body: tonic::body::Body,
    kept: T,
    /// The record of a stream, whose outcome is in the trailers.
    stream: Option<Arc<Record>>,
}

/// A response chunk, with a value that is kept alive until the chunk is dropped.
struct HeldBytes<T> {
    bytes: Bytes,
    _kept: T,
}

impl<T> AsRef<[u8]> for HeldBytes<T> {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// The same bytes. If they are many, they keep a clone of `kept` alive.
pub(crate) fn holding<T: Clone + Send + 'static>(bytes: Bytes, kept: &T) -> Bytes {
    if bytes.len() < HELD_BYTES_MIN {
        return bytes;
    }
    Bytes::from_owner(HeldBytes { bytes, _kept: kept.clone() })
}

impl<T> Held<T> {
    /// Keeps `kept` as long as `body`.
    pub(crate) fn new(body: tonic::body::Body, kept: T, stream: Option<Arc<Record>>) -> Self {
        Self { body, kept, stream }
    }
}

impl<T: Unpin + Clone + Send + 'static> Body for Held<T> {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        if let (Some(record), Some(Ok(frame))) = (&self.stream, &frame)
            && let Some(status) = frame.trailers_ref().and_then(Status::from_header_map)
        {
            drop(record.conclude(status.code()));
        }
        let hold = |bytes| holding(bytes, &self.kept);
        Poll::Ready(frame.map(|frame| frame.map(|frame| frame.map_data(hold))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_taken_comes_back() {
        let budget = Arc::new(Budget::new(100));
        let first = Charge::new(Arc::clone(&budget));
        first.take(60).expect("60 of 100");
        first.take(40).expect("100 of 100");
        let second = Charge::new(Arc::clone(&budget));
        let refused = second.take(1).expect_err("101 of 100");
        assert_eq!(refused.retry_hint(), Some(RETRY_AFTER));
        assert!(refused.message().contains("limits.request_bytes allows 100"), "{refused}");
        drop(first);
        drop(second);
        assert_eq!(budget.bytes.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn a_message_may_build_less_on_a_small_node() {
        let of_node = |mib: u64| Budget::new(1 << 30).within(mib << 20).built_bytes_max >> 20;
        assert_eq!([64, 768, 2_048, 65_536].map(of_node), [32, 48, 128, 128]);
    }

    #[test]
    fn large_requests_share_a_quarter_of_the_memory_and_keep_no_small_one_out() {
        let budget = Arc::new(Budget::new(1 << 30).within(256 << 20));
        let [first, second, small] = [(); 3].map(|()| Charge::new(Arc::clone(&budget)));
        first.build(100 << 20).expect("it is alone");
        assert_eq!(first.bytes(), 0, "quotas count what was sent");
        let refused = second.take(1 << 20).expect_err("beside it");
        assert!(refused.message().contains("a quarter of the memory is 67108864"), "{refused}");
        small.take(SMALL_BYTES_MAX).expect("a search");
    }
}
