//! One call on a stream, and its answer in the form of a plain one.

use super::stream::Stream;
use crate::format::{GRPC_STATUS, PREFIX_BYTES, ok_trailers, put_prefix};
use bytes::Bytes;
use http::Response;
use http::request::Parts;
use http_body::{Body, Frame};
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tonic::Status;
use tonic::codegen::StdError;

/// Dropping it gives the call up.
pub(super) struct Ticket {
    stream: Arc<Stream>,
    id: u64,
}

/// The body of an answer.
struct Answer {
    /// The prefix and the first part.
    start: Option<Bytes>,
    /// None after the last part.
    ticket: Option<Ticket>,
    has_ended: bool,
}

impl Ticket {
    /// None if the stream takes no calls.
    pub(super) fn new(stream: &Arc<Stream>, head: &Arc<Parts>, message: Bytes) -> Option<Self> {
        Some(Self { id: stream.add(head, message)?, stream: Arc::clone(stream) })
    }

    /// Waits for the start of the answer. None if the server will never begin the call.
    pub(super) async fn response(self) -> Result<Option<Response<tonic::body::Body>>, StdError> {
        let Some(first) = poll_fn(|cx| self.stream.poll_reply(self.id, cx)).await? else {
            return Ok(None);
        };
        let mut response = Response::default();
        if let Some(headers) = first.headers {
            *response.headers_mut() = headers.into_map(usize::MAX)?;
        }
        if !response.headers().contains_key(GRPC_STATUS) {
            let mut start = Vec::with_capacity(PREFIX_BYTES + first.message.len());
            put_prefix(first.message.len() + first.rest_bytes as usize, &mut start);
            start.extend_from_slice(&first.message);
            let (start, ticket) = (Some(start.into()), (first.rest_bytes > 0).then_some(self));
            *response.body_mut() =
                tonic::body::Body::new(Answer { start, ticket, has_ended: false });
        }
        Ok(Some(response))
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.stream.remove(self.id);
    }
}

impl Body for Answer {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if let Some(start) = self.start.take() {
            return Poll::Ready(Some(Ok(Frame::data(start))));
        }
        let Some(Ticket { stream, id }) = &self.ticket else {
            let had_ended = std::mem::replace(&mut self.has_ended, true);
            return Poll::Ready((!had_ended).then(|| Ok(Frame::trailers(ok_trailers()))));
        };
        let reply = ready!(stream.poll_reply(*id, cx))
            .map_err(|broken| Status::from_error(broken.into()))?;
        let reply = reply.ok_or_else(|| {
            Status::internal("the server gave back a call that it had begun to answer")
        })?;
        self.ticket.take_if(|_| reply.rest_bytes == 0);
        Poll::Ready(Some(Ok(Frame::data(reply.message))))
    }
}
