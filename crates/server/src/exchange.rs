//! One gRPC call between nodes, from the bytes of its request to those of its answer.
//!
//! tonic's generated traits are not used. In each of their methods the compiler would prove anew
//! that the whole engine may be sent between threads, which takes it minutes in all. In a plain
//! closure it remembers the proof.

use bytes::Bytes;
use http_body::Body;
use prost::Message;
use std::task::{Context, Poll};
use tonic::codegen::{Service, StdError};
use tonic::server::Grpc;
use tonic::{Request, Response, Status, Streaming};
use vicinal_api::SizedCodec;
use vicinal_gate::Answer;

/// Answers a request with the state of its service.
type Handler<S, Q, F> = fn(S, Request<Q>) -> F;

/// The end of a handler that answers with `A`.
type Outcome<A> = Result<Response<A>, Status>;

/// A request whose message is still to be read.
pub(crate) struct Exchange<S, B> {
    pub state: S,
    pub request: http::Request<B>,
    pub received_bytes_max: usize,
    pub sent_bytes_max: usize,
}

impl<S, B> Exchange<S, B>
where
    S: Send + 'static,
    B: Body<Data = Bytes, Error: Into<StdError> + Send> + Send + 'static,
{
    /// One message in, one out.
    pub(crate) fn unary<Q, A, F>(self, handler: Handler<S, Q, F>) -> Answer
    where
        F: Future<Output = Outcome<A>> + Send + 'static,
        Q: Message + Default + 'static,
        A: Message + 'static,
    {
        let (mut grpc, once) = (self.grpc::<Q, A>(), Once { state: Some(self.state), handler });
        Box::pin(async move { Ok(grpc.unary(once, self.request).await) })
    }

    /// Many messages in, one out.
    pub(crate) fn intake<Q, A, F>(self, handler: Handler<S, Streaming<Q>, F>) -> Answer
    where
        F: Future<Output = Outcome<A>> + Send + 'static,
        Q: Message + Default + 'static,
        A: Message + 'static,
    {
        let (mut grpc, once) = (self.grpc::<Q, A>(), Once { state: Some(self.state), handler });
        Box::pin(async move { Ok(grpc.client_streaming(once, self.request).await) })
    }

    fn grpc<Q, A>(&self) -> Grpc<SizedCodec<A, Q>>
    where
        Q: Message + Default + 'static,
        A: Message + 'static,
    {
        Grpc::new(SizedCodec::default())
            .max_decoding_message_size(self.received_bytes_max)
            .max_encoding_message_size(self.sent_bytes_max)
    }
}

/// The answer to a path that names no method.
pub(crate) fn unimplemented(text: &'static str) -> Answer {
    Box::pin(async move { Ok(Status::unimplemented(text).into_http()) })
}

/// A handler with its state, in the form that tonic calls.
struct Once<S, Q, F> {
    state: Option<S>,
    handler: Handler<S, Q, F>,
}

impl<S, Q, A, F: Future<Output = Outcome<A>>> Service<Request<Q>> for Once<S, Q, F> {
    type Response = Response<A>;
    type Error = Status;
    type Future = F;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        (self.handler)(self.state.take().expect("tonic calls a handler once"), request)
    }
}
