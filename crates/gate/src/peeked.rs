//! A request's body whose first frame can be looked at before it is read.

use bytes::Bytes;
use http_body::{Body, Frame};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use vicinal_multiplex::whole_message;

type Polled<B> = Option<Result<Frame<Bytes>, <B as Body>::Error>>;

/// A body that gives the same frames whether or not somebody has peeked.
pub struct Peeked<B: Body> {
    first: Poll<Polled<B>>,
    rest: B,
}

impl<B: Body<Data = Bytes> + Unpin> Peeked<B> {
    /// One that nobody has looked at.
    pub fn new(rest: B) -> Self {
        Self { first: Poll::Pending, rest }
    }

    /// The first bytes, if they are here already.
    pub(crate) fn peek(&mut self) -> Option<&[u8]> {
        if self.first.is_pending() {
            let mut context = Context::from_waker(Waker::noop());
            self.first = Pin::new(&mut self.rest).poll_frame(&mut context);
        }
        let Poll::Ready(Some(Ok(frame))) = &self.first else { return None };
        frame.data_ref().map(|bytes| &bytes[..])
    }

    /// The only message of a gRPC request, if all is here already and not compressed.
    pub fn only_message(&mut self) -> Option<&[u8]> {
        self.peek()?;
        self.rest.is_end_stream().then(|| self.peek()).flatten().and_then(whole_message)
    }
}

impl<B: Body<Data = Bytes, Error: Unpin> + Unpin> Body for Peeked<B> {
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Polled<B>> {
        match std::mem::replace(&mut self.first, Poll::Pending) {
            Poll::Pending => Pin::new(&mut self.rest).poll_frame(cx),
            first @ Poll::Ready(_) => first,
        }
    }

    fn is_end_stream(&self) -> bool {
        self.first.is_pending() && self.rest.is_end_stream()
    }
}
