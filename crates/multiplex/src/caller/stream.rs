//! The calls of one stream, between their callers and the two bodies.
//!
//! A call is encoded only when the connection has room. So one that is given up before is never sent.

use crate::format::{Call, Headers, Messages, PART_BYTES_MAX, Reply, header_bytes, put};
use bytes::Bytes;
use http::request::Parts;
use http_body::{Body, Frame};
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::error::Error;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use tonic::Status;
use tonic::codegen::StdError;

/// Rank: a leaf.
#[derive(Default)]
pub(super) struct Stream(Mutex<State>);

/// The body of the request.
pub(super) struct Calls {
    stream: Arc<Stream>,
    /// That of the last call that was sent.
    head: Option<Arc<Parts>>,
}

/// Reads the body of the response. The stream ends when this is dropped.
pub(super) struct Reader(Arc<Stream>);

/// Why a stream has ended while a call was unanswered.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Broken(String);

/// What the server allows.
#[derive(Clone, Copy)]
pub(super) struct Bounds {
    pub(super) calls_max: usize,
    pub(super) header_bytes_max: usize,
}

#[derive(Default)]
struct State {
    /// None until the server has accepted the stream.
    bounds: Option<Bounds>,
    /// By id. The server has not begun a call that is missing here, and never will.
    calls: BTreeMap<u64, Waiting>,
    last_id: u64,
    sent_id: u64,
    /// The calls that were sent, and neither answered nor cancelled.
    open_count: usize,
    /// The cancellations that are still to be sent.
    cancelled: Vec<u64>,
    sender: Option<Waker>,
    /// Whether it takes no further calls.
    is_over: bool,
    ended: Option<Broken>,
}

struct Waiting {
    unsent: Option<(Arc<Parts>, Bytes)>,
    is_open: bool,
    replies: VecDeque<Reply>,
    caller: Option<Waker>,
}

impl Stream {
    pub(super) fn ends(self: Arc<Self>) -> (Calls, Reader) {
        (Calls { stream: Arc::clone(&self), head: None }, Reader(self))
    }

    pub(super) fn was_open(&self) -> bool {
        self.0.lock().bounds.is_some()
    }

    pub(super) fn is_over(&self) -> bool {
        self.0.lock().is_over
    }

    /// Lets the stream end after its last answer.
    pub(super) fn leave(&self) {
        let mut state = self.0.lock();
        state.is_over = true;
        wake(&mut state.sender);
    }

    /// Queues a call and returns its id, if the stream takes it.
    pub(super) fn add(&self, head: &Arc<Parts>, message: Bytes) -> Option<u64> {
        let state = &mut *self.0.lock();
        state
            .bounds
            .filter(|of| !state.is_over && header_bytes(&head.headers) <= of.header_bytes_max)?;
        state.last_id += 1;
        let unsent = Some((Arc::clone(head), message));
        state.calls.insert(
            state.last_id,
            Waiting { unsent, is_open: false, replies: VecDeque::new(), caller: None },
        );
        wake(&mut state.sender);
        Some(state.last_id)
    }

    /// The next part of a call's answer. None if the server will never begin it.
    pub(super) fn poll_reply(
        &self,
        id: u64,
        cx: &Context<'_>,
    ) -> Poll<Result<Option<Reply>, Broken>> {
        let state = &mut *self.0.lock();
        let Some(call) = state.calls.get_mut(&id) else { return Poll::Ready(Ok(None)) };
        match (call.replies.pop_front(), &state.ended) {
            (Some(reply), _) => Poll::Ready(Ok(Some(reply))),
            (None, Some(broken)) => Poll::Ready(Err(broken.clone())),
            (None, None) => {
                call.caller = Some(cx.waker().clone());
                Poll::Pending
            }
        }
    }

    /// Forgets a call, and cancels it if the server has it.
    pub(super) fn remove(&self, id: u64) {
        let mut state = self.0.lock();
        if state.calls.remove(&id).is_some_and(|call| call.is_open) {
            state.open_count -= 1;
            state.cancelled.push(id);
        }
        if state.is_over || !state.cancelled.is_empty() {
            wake(&mut state.sender);
        }
    }
}

impl State {
    fn has_room(&self) -> bool {
        self.bounds.is_some_and(|of| self.open_count < of.calls_max)
    }

    fn deliver(&mut self, reply: Reply) {
        if reply.closes {
            return self.give_back(reply.id);
        }
        let had_room = self.has_room();
        let Some(call) = self.calls.get_mut(&reply.id).filter(|call| call.is_open) else { return };
        call.is_open = reply.rest_bytes > 0;
        self.open_count -= usize::from(!call.is_open);
        call.replies.push_back(reply);
        wake(&mut call.caller);
        if !had_room {
            wake(&mut self.sender);
        }
    }

    /// Has the calls above this id go another way.
    fn give_back(&mut self, id: u64) {
        self.is_over = true;
        for (_, mut call) in self.calls.split_off(&id.saturating_add(1)) {
            wake(&mut call.caller);
        }
        wake(&mut self.sender);
    }
}

impl Body for Calls {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let Self { stream, head: last } = self.get_mut();
        let (state, mut chunk) = (&mut *stream.0.lock(), Vec::new());
        for id in state.cancelled.drain(..) {
            put(&Call { id, cancels: true, ..Call::default() }, &mut chunk);
        }
        while chunk.len() < PART_BYTES_MAX
            && state.has_room()
            && let Some((&id, waiting)) = state.calls.range_mut(state.sent_id + 1..).next()
        {
            let (head, message) =
                waiting.unsent.take().expect("calls are sent in the order of their ids");
            (waiting.is_open, state.sent_id, state.open_count) = (true, id, state.open_count + 1);
            let mut call = Call { id, message, ..Call::default() };
            if last.as_ref().is_none_or(|last| last.uri.path() != head.uri.path()) {
                call.path = Bytes::copy_from_slice(head.uri.path().as_bytes());
            }
            if last.as_ref().is_none_or(|last| last.headers.iter().ne(&head.headers)) {
                call.headers = Some(Headers::of(&head.headers));
            }
            put(&call, &mut chunk);
            *last = Some(head);
        }
        if !chunk.is_empty() {
            return Poll::Ready(Some(Ok(Frame::data(chunk.into()))));
        }
        if state.is_over && state.calls.is_empty() {
            return Poll::Ready(None);
        }
        state.sender = Some(cx.waker().clone());
        Poll::Pending
    }
}

impl Reader {
    pub(super) async fn read(self, bounds: Bounds, replies: tonic::body::Body) {
        self.0.0.lock().bounds = Some(bounds);
        if let Err(error) = self.deliver(replies).await {
            let causes =
                std::iter::successors(Some(&*error as &dyn Error), |&error| error.source());
            self.0.0.lock().ended = causes.last().map(|root| Broken(root.to_string()));
        }
    }

    async fn deliver(&self, mut replies: tonic::body::Body) -> Result<(), StdError> {
        let mut messages = Messages::default();
        while let Some(frame) = poll_fn(|cx| Pin::new(&mut replies).poll_frame(cx)).await {
            messages.push(frame?.into_data().unwrap_or_default());
            while let Some(reply) = messages.next()? {
                self.0.0.lock().deliver(reply);
            }
            tokio::task::coop::consume_budget().await;
        }
        Ok(())
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        let state = &mut *self.0.0.lock();
        state.ended.get_or_insert_with(|| {
            Broken("the stream of calls has ended before the answer".to_owned())
        });
        state.give_back(state.sent_id);
        state.calls.values_mut().for_each(|call| wake(&mut call.caller));
    }
}

fn wake(waker: &mut Option<Waker>) {
    waker.take().into_iter().for_each(Waker::wake);
}
