//! Ends a request's stream with its message.
//!
//! tonic tells only afterwards that a message was the last. The end then takes an empty frame, a
//! second system call, and a second wake of the server.

use bytes::Bytes;
use http_body::{Body as HttpBody, Frame};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::transport::Channel;

type Next = Option<Result<Frame<Bytes>, Status>>;

/// A channel whose requests look one frame ahead.
#[derive(Clone)]
pub(crate) struct Wire(pub(super) Channel);

struct Ahead {
    body: Body,
    next: Option<Next>,
}

impl Service<http::Request<Body>> for Wire {
    type Response = <Channel as Service<http::Request<Body>>>::Response;
    type Error = <Channel as Service<http::Request<Body>>>::Error;
    type Future = <Channel as Service<http::Request<Body>>>::Future;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.0.poll_ready(cx)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        self.0.call(request.map(|body| Body::new(Ahead { body, next: None })))
    }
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
    use std::task::Waker;

    #[test]
    fn the_end_is_known_with_the_last_frame() {
        let mut body = Ahead { body: Body::new("message".to_owned()), next: None };
        assert!(!body.is_end_stream());
        let frame = Pin::new(&mut body).poll_frame(&mut Context::from_waker(Waker::noop()));
        assert!(matches!(frame, Poll::Ready(Some(Ok(_)))) && body.is_end_stream());
    }
}
