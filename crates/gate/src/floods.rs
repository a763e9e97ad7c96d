//! Refuses the excess of a flood before anything is spent on it.
//!
//! A request that a queue refuses has been recorded, authenticated, decoded and planned by then. Far
//! above the capacity, that would leave no time for answers. So the gate learns from the queues.
//!
//! A *flood* is the gRPC requests that are [alike](Likeness), once a queue has refused one of them. It
//! may have as many in flight as it had then. Further ones are refused unread. The limit rises with
//! every answer, until a queue refuses again. So the queues alone decide how much is too much.
//!
//! Writes are large, so receiving them costs much even then. A connection whose write is refused here is
//! not read for a moment. Flow control holds its sender back, and one read takes what has gathered.

mod likeness;
#[cfg(test)]
mod tests;

use crate::rpc::Rpc;
use http::HeaderMap;
use likeness::{Glimpse, Likeness};
use metrics::Counter;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use vicinal_multiplex::{PREFIX_BYTES, Prepared, whole_message};
use vicinal_transport::Remote;
use vicinal_types::Clock;

/// A limit ends so long after the last refusal by a queue.
const KEPT_FOR: Duration = Duration::from_secs(1);

/// A limit rises by one after so many answers.
const ANSWERS_PER_RISE: usize = 8;

/// A limit is never lower: one request that runs, and the next.
const LIMIT_MIN: usize = 2;

/// After a queue has refused a request, it is not asked about a like one for so long. That bounds the
/// cost of a flood that has nothing in flight, because others fill the queue.
const PAUSE: Duration = Duration::from_millis(2);

/// A connection is held back for one in so many parts of its refused write's time. The queues do not see
/// that wait, and may themselves take three quarters.
const HOLD_ONE_IN: u32 = 8;

/// It is never held back for longer, since other requests may share it.
const HOLD_MAX: Duration = Duration::from_millis(125);

pub(crate) struct Floods {
    clock: Arc<dyn Clock>,
    likeness: Likeness,
    /// Whether a queue has refused a request lately. A calm server reads nothing else.
    is_alert: AtomicBool,
    /// Rank: before the locks of metrics.
    state: Mutex<State>,
}

struct State {
    /// By likeness: those with requests in flight, or with a limit.
    floods: HashMap<u64, Flood>,
    refused_at: Instant,
    swept_at: Instant,
}

#[derive(Default)]
struct Flood {
    in_flight: usize,
    limit: Option<Limit>,
}

struct Limit {
    /// The last refusal by a queue, the requests in flight then, and the answers since.
    refused_at: Instant,
    in_flight: usize,
    answers: usize,
    /// With the time at which it was made. Its time to retry is renewed once in [`KEPT_FOR`].
    refusal: (Arc<Refusal>, Instant),
}

/// What the excess of a flood is answered with, and what counts it.
pub(crate) struct Refusal {
    pub(crate) headers: HeaderMap,
    /// The same for a call on a stream.
    pub(crate) carried: Prepared,
    pub(crate) counters: [Counter; 3],
}

/// A request that was let in. It counts until this is dropped.
pub(crate) struct Member<'a> {
    floods: &'a Floods,
    likeness: Option<u64>,
}

/// As much of a message as tells its flood, from the first frame of its body if that is here. A write is
/// judged before its rows arrive, and by its headers alone if its start is missing or compressed.
pub(crate) fn arrived(rpc: Rpc, frame: Option<&[u8]>) -> Option<&[u8]> {
    if !rpc.writes_rows() {
        return whole_message(frame?);
    }
    let plain = frame.filter(|frame| frame.first() == Some(&0));
    Some(plain.and_then(|frame| frame.get(PREFIX_BYTES..)).unwrap_or_default())
}

impl Floods {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        let now = clock.now();
        let state = State { floods: HashMap::new(), refused_at: now, swept_at: now };
        Self { clock, likeness: Likeness::new(), is_alert: false.into(), state: Mutex::new(state) }
    }

    /// Lets a request in, unless its flood is at its limit. Reads that other nodes forward always pass.
    /// So does one whose `message` has not [`arrived`].
    pub(crate) fn enter<'a>(
        &self,
        rpc: Rpc,
        remote: &Remote,
        headers: &HeaderMap,
        message: impl FnOnce() -> Option<&'a [u8]>,
    ) -> Result<Member<'_>, Arc<Refusal>> {
        let is_watched = self.is_alert.load(Ordering::Relaxed)
            && self.likeness.knows(rpc)
            && remote.node.is_none();
        let message = is_watched.then(message).flatten();
        let glimpse = message.and_then(|message| self.likeness.of(rpc, remote, headers, message));
        if let Some(Glimpse { hash, time }) = glimpse {
            let (now, mut state) = (self.clock.now(), self.state.lock());
            if now > state.swept_at + KEPT_FOR {
                state.floods.retain(|_, flood| flood.in_flight > 0 || flood.limit(now).is_some());
                state.swept_at = now;
                self.is_alert.store(now <= state.refused_at + KEPT_FOR, Ordering::Relaxed);
            }
            let entered = state.floods.entry(hash).or_default().enter(now);
            if entered.is_err() && rpc.writes_rows() {
                remote.hold.ask(time.map_or(HOLD_MAX, |time| HOLD_MAX.min(time / HOLD_ONE_IN)));
            }
            entered?;
        }
        Ok(Member { floods: self, likeness: glimpse.map(|glimpse| glimpse.hash) })
    }
}

impl Flood {
    fn limit(&self, now: Instant) -> Option<&Limit> {
        self.limit.as_ref().filter(|limit| now <= limit.refused_at + KEPT_FOR)
    }

    fn enter(&mut self, now: Instant) -> Result<(), Arc<Refusal>> {
        if let Some(limit) = self.limit(now)
            && (self.in_flight >= limit.in_flight + limit.answers / ANSWERS_PER_RISE
                || now < limit.refused_at + PAUSE)
        {
            return Err(Arc::clone(&limit.refusal.0));
        }
        self.in_flight += 1;
        Ok(())
    }
}

impl Member<'_> {
    /// Notes that the request has its answer.
    pub(crate) fn answered(self) {
        let Some(likeness) = self.likeness else { return };
        let mut state = self.floods.state.lock();
        if let Some(limit) = state.floods.get_mut(&likeness).and_then(|of| of.limit.as_mut()) {
            limit.answers += 1;
        }
    }

    /// Notes that a queue has refused the request.
    pub(crate) fn refused(self, refusal: impl FnOnce() -> Refusal) {
        let (now, mut state) = (self.floods.clock.now(), self.floods.state.lock());
        state.refused_at = now;
        self.floods.is_alert.store(true, Ordering::Relaxed);
        let Some(flood) = self.likeness.and_then(|of| state.floods.get_mut(&of)) else { return };
        let kept = flood.limit.take().map(|limit| limit.refusal);
        let kept = kept.filter(|(_, made_at)| now <= *made_at + KEPT_FOR);
        flood.limit = Some(Limit {
            refused_at: now,
            in_flight: (flood.in_flight - 1).max(LIMIT_MIN),
            answers: 0,
            refusal: kept.unwrap_or_else(|| (Arc::new(refusal()), now)),
        });
    }
}

impl Drop for Member<'_> {
    fn drop(&mut self) {
        let Some(likeness) = self.likeness else { return };
        let mut state = self.floods.state.lock();
        let Some(flood) = state.floods.get_mut(&likeness) else { return };
        flood.in_flight -= 1;
        if flood.in_flight == 0 && flood.limit.is_none() {
            state.floods.remove(&likeness);
        }
    }
}
