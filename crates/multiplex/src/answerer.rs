//! The server's end: reads calls, runs them, and sends their answers.
//!
//! All of it happens while the response's body is polled. So a client that reads no answers has no
//! further calls begun.

mod outbox;

use crate::format::{
    CALLS_MAX, Call, Fault, GRPC, HEADER_BYTES_MAX, Headers, Messages, Reply, ok_trailers,
};
use bytes::Bytes;
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use http_body::{Body, Frame};
use outbox::Outbox;
use prost::Message as _;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::{AbortHandle, JoinSet, coop};
use tonic::Status;

/// The streams of one connection. A client needs one, and a proxy brings those of several clients.
const STREAMS_MAX: usize = 16;

/// What answers a call. It is dropped if the call is given up.
pub type Work = Pin<Box<dyn Future<Output = Answered> + Send>>;

/// What becomes of a call.
pub enum Begun {
    /// It is let in.
    Work(Work),
    /// It is turned away, and gets no task.
    Refused(Prepared),
}

/// A failure that is encoded once, for many calls.
#[derive(Clone)]
pub struct Prepared(Bytes);

/// A call that has come.
pub struct Asked<'a> {
    /// That of its method.
    pub path: &'a str,
    /// Its metadata.
    pub headers: &'a Arc<HeaderMap>,
    /// Its request, without a prefix.
    pub message: Bytes,
}

/// The outcome of a call.
#[derive(Default)]
pub struct Answered {
    /// Those of a failure have its status.
    pub headers: Option<Box<HeaderMap>>,
    /// The answer, without a prefix. It is dropped when its last part is sent.
    pub message: Bytes,
}

/// The bounds of a stream.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Calls that are not answered yet.
    pub calls_max: usize,
    /// The headers of one call, as HTTP/2 counts them.
    pub header_bytes_max: usize,
    /// It is closed when a whole such period has seen no call.
    pub idle: Duration,
}

/// Opens the streams of one connection.
pub struct Answerer {
    limits: Limits,
    places: Arc<Semaphore>,
}

/// The body of a stream's response.
struct Replies<B, F> {
    /// None once nothing more is read.
    calls: Option<B>,
    messages: Messages,
    begin: F,
    limits: Limits,
    /// Those of the last call that was begun.
    id: u64,
    path: String,
    headers: Arc<HeaderMap>,
    /// The tasks of the calls, and one that waits to close the stream or to look whether it is idle.
    tasks: JoinSet<Event>,
    running: BTreeMap<u64, AbortHandle>,
    outbox: Outbox,
    state: State,
    _place: OwnedSemaphorePermit,
}

enum Event {
    Answered(u64, Answered),
    /// A period has ended, which began after the call with this id.
    Period(u64),
    Closing,
}

enum State {
    Open,
    /// No call is begun. These trailers follow the last answer.
    Closing(HeaderMap),
    Ended,
}

impl From<Status> for Answered {
    fn from(status: Status) -> Self {
        Self {
            headers: Some(Box::new(status.into_http::<()>().into_parts().0.headers)),
            message: Bytes::new(),
        }
    }
}

impl Prepared {
    /// `headers` have the status.
    pub fn new(headers: &HeaderMap) -> Self {
        Self(
            Reply { headers: Some(Headers::of(headers)), ..Reply::default() }
                .encode_to_vec()
                .into(),
        )
    }
}

impl Answerer {
    /// One without streams.
    pub fn new(limits: Limits) -> Self {
        Self { limits, places: Arc::new(Semaphore::new(STREAMS_MAX)) }
    }

    /// Answers a request for [`PATH`](crate::PATH). `begin` gets each call, until `closing` is ready.
    pub fn open(
        &self,
        calls: impl Body<Data = Bytes> + Send + Unpin + 'static,
        closing: impl Future<Output = ()> + Send + 'static,
        begin: impl FnMut(Asked<'_>) -> Begun + Send + Unpin + 'static,
    ) -> http::Response<tonic::body::Body> {
        let Ok(place) = Arc::clone(&self.places).try_acquire_owned() else {
            let text =
                format!("a connection has at most {STREAMS_MAX} such streams; send plain calls");
            return Status::resource_exhausted(text).into_http();
        };
        let mut replies = Replies {
            calls: Some(calls),
            messages: Messages::default(),
            begin,
            limits: self.limits,
            id: 0,
            path: String::new(),
            headers: Arc::new(HeaderMap::from_iter([(CONTENT_TYPE, GRPC)])),
            tasks: JoinSet::new(),
            running: BTreeMap::new(),
            outbox: Outbox::default(),
            state: State::Open,
            _place: place,
        };
        replies.begin_period();
        replies.tasks.spawn(async {
            closing.await;
            Event::Closing
        });
        let mut response = http::Response::new(tonic::body::Body::new(replies));
        let Limits { calls_max, header_bytes_max, .. } = self.limits;
        let bounds = [(CALLS_MAX, calls_max.into()), (HEADER_BYTES_MAX, header_bytes_max.into())];
        response.headers_mut().extend(bounds.into_iter().chain([(CONTENT_TYPE, GRPC)]));
        response
    }
}

impl<B: Body<Data = Bytes> + Unpin, F: FnMut(Asked<'_>) -> Begun> Replies<B, F> {
    /// Begins the calls that have come. Each gets a task, so that all cores share them. Only a call that
    /// is alone begins here, and most of those end here too.
    fn read(&mut self, cx: &mut Context<'_>) {
        let mut alone = None;
        loop {
            let taken = match self.next_call(cx) {
                Ok(None) => break,
                Ok(Some(call)) => {
                    alone.take().into_iter().for_each(|work| self.spawn(work));
                    self.take(call)
                }
                Err(fault) => Err(fault),
            };
            match taken {
                Ok(Some(work)) if self.running.is_empty() => alone = Some(work),
                Ok(Some(work)) => self.spawn(work),
                Ok(None) => {}
                Err(fault) => self.refuse(&fault),
            }
        }
        let Some(mut work) = alone else { return };
        // Its task polls it again, with a waker that works.
        match work.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(answered) => self.outbox.push(self.id, answered),
            Poll::Pending => self.spawn(work),
        }
    }

    fn next_call(&mut self, cx: &mut Context<'_>) -> Result<Option<Call>, Fault> {
        // A flood of calls must leave the thread to other connections now and then.
        let Poll::Ready(budget) = coop::poll_proceed(cx) else { return Ok(None) };
        while let Some(calls) = &mut self.calls {
            if let Some(call) = self.messages.next()? {
                budget.made_progress();
                return Ok(Some(call));
            }
            match Pin::new(calls).poll_frame(cx) {
                Poll::Ready(Some(Ok(frame))) => {
                    self.messages.push(frame.into_data().unwrap_or_default())
                }
                // After an error the connection drops the response too.
                Poll::Ready(Some(Err(_)) | None) => {
                    self.calls = None;
                    self.close(ok_trailers());
                }
                Poll::Pending => break,
            }
        }
        Ok(None)
    }

    fn take(&mut self, call: Call) -> Result<Option<Work>, Fault> {
        if call.cancels {
            self.running.remove(&call.id).inspect(|task| task.abort());
            self.outbox.remove(call.id);
        }
        if call.cancels || !matches!(self.state, State::Open) {
            return Ok(None);
        }
        if call.id <= self.id {
            return Err(Fault::Id);
        }
        if self.running.len() + self.outbox.unfinished_count() >= self.limits.calls_max {
            return Err(Fault::Calls(self.limits.calls_max));
        }
        if let Some(headers) = call.headers {
            let mut headers = headers.into_map(self.limits.header_bytes_max)?;
            headers.try_insert(CONTENT_TYPE, GRPC).map_err(|_| Fault::Header)?;
            self.headers = Arc::new(headers);
        }
        if !call.path.is_empty() {
            self.path = String::from_utf8_lossy(&call.path).into_owned();
        }
        self.id = call.id;
        let asked = Asked { path: &self.path, headers: &self.headers, message: call.message };
        Ok(match (self.begin)(asked) {
            Begun::Work(work) => Some(work),
            Begun::Refused(refusal) => {
                self.outbox.refuse(self.id, &refusal);
                None
            }
        })
    }

    /// Gives the last call a task.
    fn spawn(&mut self, work: Work) {
        let id = self.id;
        self.running.insert(id, self.tasks.spawn(async move { Event::Answered(id, work.await) }));
    }

    fn begin_period(&mut self) {
        let (id, period) = (self.id, tokio::time::sleep(self.limits.idle));
        self.tasks.spawn(async move {
            period.await;
            Event::Period(id)
        });
    }

    fn collect(&mut self, cx: &mut Context<'_>) {
        // These take none of the task's budget, so answers leave however many calls come.
        let mut next = |tasks: &mut JoinSet<_>| match tasks.try_join_next() {
            None => tasks.poll_join_next(cx),
            ended => Poll::Ready(ended),
        };
        while let Poll::Ready(Some(ended)) = next(&mut self.tasks) {
            match ended {
                Ok(Event::Answered(id, answered)) => {
                    if self.running.remove(&id).is_some() {
                        self.outbox.push(id, answered);
                    }
                }
                Ok(Event::Period(id)) if id != self.id => self.begin_period(),
                Ok(Event::Period(_) | Event::Closing) => self.close(ok_trailers()),
                // The stream breaks, so that no caller waits in vain.
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                Err(_aborted) => {}
            }
        }
    }

    fn refuse(&mut self, fault: &Fault) {
        let mut trailers =
            Status::invalid_argument(fault.to_string()).into_http::<()>().into_parts().0.headers;
        trailers.remove(CONTENT_TYPE);
        self.calls = None;
        self.close(trailers);
    }

    fn close(&mut self, trailers: HeaderMap) {
        if matches!(self.state, State::Open) {
            self.state = State::Closing(trailers);
            self.outbox.close(self.id);
        }
    }
}

impl<B: Body<Data = Bytes> + Unpin, F: FnMut(Asked<'_>) -> Begun + Unpin> Body for Replies<B, F> {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        self.read(cx);
        self.collect(cx);
        if let Some(chunk) = self.outbox.next_chunk() {
            return Poll::Ready(Some(Ok(Frame::data(chunk))));
        }
        if matches!(self.state, State::Open) || !self.running.is_empty() {
            return Poll::Pending;
        }
        Poll::Ready(match std::mem::replace(&mut self.state, State::Ended) {
            State::Closing(trailers) => Some(Ok(Frame::trailers(trailers))),
            State::Open | State::Ended => None,
        })
    }
}
