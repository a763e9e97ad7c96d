//! The last step of a request: it takes a connection of the pool, and is compressed on request.
//!
//! It also ends a request's stream with its message. tonic tells only afterwards that a message was
//! the last. The end then takes an empty frame, a second system call, and a second wake of the server.

use bytes::{BufMut as _, Bytes};
use http_body::{Body as HttpBody, Frame};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, Waker, ready};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::transport::Channel;

/// The bytes before a gRPC message: its compression and its length.
const PREFIX_BYTES: usize = 5;

/// A shorter message fits one packet anyway.
const COMPRESSED_BYTES_MIN: usize = 1_024;

/// zstd's fastest regular level.
const LEVEL: i32 = 1;

type Next = Option<Result<Frame<Bytes>, Status>>;

/// Channels that take requests in turn. A request looks one frame ahead.
pub(crate) struct Wire {
    pool: Arc<Pool>,
    /// The channel that has promised to take the next request.
    chosen: Option<Channel>,
    compresses: bool,
}

struct Pool {
    channels: Vec<Channel>,
    turn: AtomicUsize,
}

struct Ahead {
    body: Body,
    next: Option<Next>,
}

impl Wire {
    /// There must be a channel.
    pub(super) fn new(channels: Vec<Channel>) -> Self {
        let pool = Arc::new(Pool { channels, turn: AtomicUsize::new(0) });
        Self { pool, chosen: None, compresses: false }
    }

    pub(super) fn compressing(self) -> Self {
        Self { compresses: true, ..self }
    }
}

impl Clone for Wire {
    fn clone(&self) -> Self {
        Self { pool: Arc::clone(&self.pool), chosen: None, compresses: self.compresses }
    }
}

impl Service<http::Request<Body>> for Wire {
    type Response = <Channel as Service<http::Request<Body>>>::Response;
    type Error = <Channel as Service<http::Request<Body>>>::Error;
    type Future = <Channel as Service<http::Request<Body>>>::Future;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        let Pool { channels, turn } = &*self.pool;
        let next = || channels[turn.fetch_add(1, Ordering::Relaxed) % channels.len()].clone();
        self.chosen.get_or_insert_with(next).poll_ready(cx)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let mut request = request.map(|body| Ahead { body, next: None });
        if self.compresses && request.body_mut().compress() {
            request.headers_mut().insert("grpc-encoding", http::HeaderValue::from_static("zstd"));
        }
        self.chosen.take().expect("tonic waits until it is ready").call(request.map(Body::new))
    }
}

impl Ahead {
    /// Compresses the message if that pays, and says whether it did. tonic's own compression would
    /// also take the smallest messages, and those that do not shrink.
    fn compress(&mut self) -> bool {
        // Every request has one message, which is there from the start.
        let first = Pin::new(&mut self.body).poll_frame(&mut Context::from_waker(Waker::noop()));
        let Poll::Ready(first) = first else { return false };
        let message = self.next.insert(first).as_mut().and_then(|of| of.as_mut().ok()?.data_mut());
        message.and_then(|message| compressed(message).map(|short| *message = short)).is_some()
    }
}

/// A message with its prefix, if it shrinks by an eighth.
fn compressed(framed: &[u8]) -> Option<Bytes> {
    let message = framed.get(PREFIX_BYTES..).filter(|of| of.len() >= COMPRESSED_BYTES_MIN)?;
    let mut short = vec![0; PREFIX_BYTES + message.len() / 8 * 7];
    // It fails if there is not enough room, and the message then goes as it is.
    let length = zstd::bulk::compress_to_buffer(message, &mut short[PREFIX_BYTES..], LEVEL).ok()?;
    let mut prefix = &mut short[..PREFIX_BYTES];
    prefix.put_u8(1);
    prefix.put_u32(u32::try_from(length).ok()?);
    short.truncate(PREFIX_BYTES + length);
    Some(short.into())
}

impl HttpBody for Ahead {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Next> {
        let frame = match self.next.take() {
            Some(frame) => frame,
            None => ready!(Pin::new(&mut self.body).poll_frame(cx)),
        };
        if matches!(frame, Some(Ok(_)))
            && let Poll::Ready(next) = Pin::new(&mut self.body).poll_frame(cx)
        {
            self.next = Some(next);
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        matches!(self.next, Some(None))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_is_known_with_the_last_frame() {
        let mut body = Ahead { body: Body::new("message".to_owned()), next: None };
        assert!(!body.is_end_stream());
        let frame = Pin::new(&mut body).poll_frame(&mut Context::from_waker(Waker::noop()));
        assert!(matches!(frame, Poll::Ready(Some(Ok(_)))) && body.is_end_stream());
    }
}
