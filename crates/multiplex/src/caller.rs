//! The client's end: a channel that sends small calls on a stream, once it has one.
//!
//! No call waits for the stream. It is opened in the background after a plain call was answered. So
//! failures to connect or to sign in show as without it, and so does a server or proxy that lacks it.

mod ahead;
mod stream;
mod ticket;

pub use ahead::Ahead;

use crate::format::{
    CALLS_MAX, GRPC, GRPC_STATUS, HEADER_BYTES_MAX, PART_BYTES_MAX, PATH, PREFIX_BYTES,
    whole_message,
};
use crate::timeout::grpc_timeout;
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE, TE};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response};
use parking_lot::Mutex;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use stream::{Bounds, Stream};
use ticket::Ticket;
use tokio::runtime::Handle;
use tokio::time::Instant;
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service, StdError};
use tonic::transport::Channel;

/// The methods that are often called with little work.
const CARRIED: [&str; 8] = [
    "/vicinal.v1.Search/Search",
    "/vicinal.v1.Search/SearchBatch",
    "/vicinal.v1.Rows/Get",
    "/vicinal.v1.Rows/Count",
    "/vicinal.v1.Rows/Insert",
    "/vicinal.v1.Rows/Upsert",
    "/vicinal.v1.Rows/Update",
    "/vicinal.v1.Rows/Delete",
];

/// A stream is opened when two answers come within this time. Rarer calls would not pay for it.
const BUSY: Duration = Duration::from_secs(1);

/// How long a stream may take to open, and the least time between two attempts that fail. The server may be
/// upgraded meanwhile.
const OPENING_PAUSE: Duration = Duration::from_secs(60);

const ACCEPT_ENCODING: HeaderName = HeaderName::from_static("grpc-accept-encoding");

/// A channel whose clones share one stream. Each request must have a single message.
#[derive(Clone)]
pub struct Multiplexed(Arc<Shared>);

struct Shared {
    channel: Channel,
    /// The runtime that drives the channel. None if all calls are plain.
    runtime: Option<Handle>,
    /// Rank: before the lock of a stream.
    way: Mutex<Way>,
}

enum Way {
    /// With the time of the last answer.
    Plain(Option<Instant>),
    /// With the time at which it was asked for. It may not be open yet, or no longer.
    Stream(Arc<Stream>, Instant),
}

impl Multiplexed {
    /// Call this within the runtime that the channel was made in.
    pub fn new(channel: Channel) -> Self {
        Self::on(channel, Some(Handle::current()))
    }

    /// A channel that never opens a stream.
    pub fn never(channel: Channel) -> Self {
        Self::on(channel, None)
    }

    fn on(channel: Channel, runtime: Option<Handle>) -> Self {
        Self(Arc::new(Shared { channel, runtime, way: Mutex::new(Way::Plain(None)) }))
    }
}

impl Service<Request<Body>> for Multiplexed {
    type Response = Response<Body>;
    type Error = StdError;
    type Future = BoxFuture<Response<Body>, StdError>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), StdError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let (shared, (head, mut body)) =
            (Arc::clone(&self.0), request.map(Ahead::new).into_parts());
        let is_carried =
            CARRIED.contains(&head.uri.path()) && !head.headers.contains_key(ACCEPT_ENCODING);
        let is_small = |framed: &&mut Bytes| {
            whole_message(framed).is_some_and(|of| of.len() <= PART_BYTES_MAX)
        };
        match shared.runtime.clone().filter(|_| is_carried).zip(body.first().filter(is_small)) {
            Some((runtime, framed)) => {
                let message = framed.slice(PREFIX_BYTES..);
                Box::pin(async move { shared.carry(&runtime, Arc::new(head), body, message).await })
            }
            None => {
                Box::pin(send(shared.channel.clone(), Request::from_parts(head, Body::new(body))))
            }
        }
    }
}

impl Shared {
    async fn carry(
        &self,
        runtime: &Handle,
        head: Arc<Parts>,
        body: Ahead,
        message: Bytes,
    ) -> Result<Response<Body>, StdError> {
        let ticket = match &*self.way.lock() {
            Way::Stream(stream, _) => Ticket::new(stream, &head, message),
            Way::Plain(_) => None,
        };
        let timeout = if ticket.is_some() { grpc_timeout(&head.headers)? } else { None };
        let answer = async {
            if let Some(ticket) = ticket
                && let Some(response) = ticket.response().await?
            {
                return Ok(response);
            }
            let key = head.headers.get(AUTHORIZATION).cloned();
            let request = Request::from_parts(Arc::unwrap_or_clone(head), Body::new(body));
            let response = Box::pin(send(self.channel.clone(), request)).await?;
            if !response.headers().contains_key(GRPC_STATUS) {
                self.note_answer(runtime, key);
            }
            Ok(response)
        };
        let Some(timeout) = timeout else { return answer.await };
        // The channel times only plain calls. Like it, this needs no runtime around the caller.
        let timed = {
            let _runtime = runtime.enter();
            tokio::time::timeout(timeout, answer)
        };
        timed.await.unwrap_or_else(|_| Err(tonic::TimeoutExpired(()).into()))
    }

    /// Opens a stream if it is time. A proxy may want to see the credentials.
    fn note_answer(&self, runtime: &Handle, key: Option<HeaderValue>) {
        let (now, mut way) = (Instant::now(), self.way.lock());
        match &*way {
            Way::Plain(Some(last)) if now < *last + BUSY => {
                let stream = Arc::new(Stream::default());
                runtime.spawn(converse(self.channel.clone(), Arc::clone(&stream), key));
                *way = Way::Stream(stream, now);
            }
            Way::Stream(stream, asked)
                if !stream.is_over() || !stream.was_open() && now < *asked + OPENING_PAUSE => {}
            Way::Plain(_) | Way::Stream(..) => *way = Way::Plain(Some(now)),
        }
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        if let Way::Stream(stream, _) = self.way.get_mut() {
            stream.leave();
        }
    }
}

async fn send(mut channel: Channel, request: Request<Body>) -> Result<Response<Body>, StdError> {
    poll_fn(|cx| channel.poll_ready(cx)).await?;
    Ok(channel.call(request).await?)
}

/// Opens a stream, and hands out its replies until it ends.
async fn converse(channel: Channel, stream: Arc<Stream>, key: Option<HeaderValue>) {
    let (calls, reader) = stream.ends();
    let request = Request::post(PATH).version(http::Version::HTTP_2);
    let request = request.header(CONTENT_TYPE, GRPC).header(TE, "trailers");
    let mut request = request.body(Body::new(calls)).expect("its parts are constants");
    request.headers_mut().extend(key.map(|key| (AUTHORIZATION, key)));
    // No call depends on it yet. What is wrong with the server shows in the plain ones.
    let Ok(Ok(response)) = tokio::time::timeout(OPENING_PAUSE, send(channel, request)).await else {
        return;
    };
    if let Some(bounds) = bounds_in(response.headers()) {
        reader.read(bounds, response.into_body()).await;
    }
}

/// None if the server has refused the stream.
fn bounds_in(headers: &HeaderMap) -> Option<Bounds> {
    let number =
        |name| headers.get(name)?.to_str().ok()?.parse::<usize>().ok().filter(|of| *of > 0);
    // Headers must fit into a message beside the request and the path.
    let header_bytes_max = number(HEADER_BYTES_MAX)?.min(PART_BYTES_MAX / 2);
    Some(Bounds { calls_max: number(CALLS_MAX)?, header_bytes_max })
}
