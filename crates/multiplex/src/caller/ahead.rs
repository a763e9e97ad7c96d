//! A request's body that looks one frame ahead.
//!
//! That also ends a plain call's stream with its message. tonic tells only afterwards that a message was
//! the last. The end then takes an empty frame, a second system call, and a second wake of the server.

use bytes::Bytes;
use http_body::{Body, Frame};
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};
use tonic::Status;

type Next = Option<Result<Frame<Bytes>, Status>>;

/// A body whose next frame is at hand, if it was ready.
pub struct Ahead {
    body: tonic::body::Body,
    next: Poll<Next>,
}

impl Ahead {
    /// Looks at the first frame.
    pub fn new(mut body: tonic::body::Body) -> Self {
        Self { next: Pin::new(&mut body).poll_frame(&mut Context::from_waker(Waker::noop())), body }
    }

    /// The first bytes, if they were there from the start.
    pub fn first(&mut self) -> Option<&mut Bytes> {
        let Poll::Ready(Some(Ok(frame))) = &mut self.next else { return None };
        frame.data_mut()
    }
}

impl Body for Ahead {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Next> {
        let frame = match std::mem::replace(&mut self.next, Poll::Pending) {
            Poll::Ready(frame) => frame,
            Poll::Pending => ready!(Pin::new(&mut self.body).poll_frame(cx)),
        };
        if matches!(frame, Some(Ok(_))) {
            self.next = Pin::new(&mut self.body).poll_frame(cx);
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        matches!(self.next, Poll::Ready(None))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_is_known_with_the_last_frame() {
        let mut body = Ahead::new(tonic::body::Body::new("message".to_owned()));
        assert!(!body.is_end_stream());
        let frame = Pin::new(&mut body).poll_frame(&mut Context::from_waker(Waker::noop()));
        assert!(matches!(frame, Poll::Ready(Some(Ok(_)))) && body.is_end_stream());
    }
}
