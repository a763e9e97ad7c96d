//! Our RPCs behind the door for gRPC. tonic's generic code is compiled once for all of them: only
//! decoding and encoding know the type of a message.

use super::compression::Unpacked;
use super::reply::{framed, reply};
use bytes::Bytes;
use prost::Message;
use std::pin::Pin;
use std::sync::Arc;
use tokio_stream::{Stream, StreamExt as _};
use tonic::server::{Grpc, ServerStreamingService};
use tonic::{Request, Response, Status, Streaming};
use vicinal_api::{Sent, Untyped};
use vicinal_gate::{Answer, Call, Rpc, Shape, Shapes, look, too_deep};
use vicinal_observe::Tag;
use vicinal_service::{Answers, Boxed, Door, Handler, Service, offer_handlers};
use vicinal_transport::status::status;
use vicinal_types::{Error, Phase, Result};

const HELD: &str = "tests hold the handlers against the gate's table and the descriptors";

/// The methods, by the number of their RPC.
pub(super) struct Methods {
    service: Arc<Service>,
    shapes: Shapes,
    message_bytes: usize,
    all: Vec<Option<(Shape, Method)>>,
}

enum Method {
    /// Its answer is encoded.
    Unary(Begin<Bytes>),
    Stream(Begin<Answers<Sent>>),
}

/// Decodes a request, and returns the work of its handler.
type Begin<A> = Box<dyn Fn(Arc<Service>, Call, Bytes) -> Begun<A> + Send + Sync>;
type Begun<A> = Result<Boxed<'static, Result<A>>, prost::DecodeError>;

/// A method that streams, in the form that tonic calls.
struct Errand {
    methods: Arc<Methods>,
    rpc: Rpc,
}

impl Methods {
    pub(super) fn new(service: Arc<Service>, message_bytes: usize) -> Self {
        let (shapes, all) = (Shapes::new(vicinal_api::DESCRIPTORS, &[]), Rpc::all().map(|_| None));
        let mut methods = Self { service, shapes, message_bytes, all: all.collect() };
        offer_handlers(&mut methods);
        methods
    }

    /// Answers a request for one of our RPCs.
    pub(super) fn answer(self: Arc<Self>, rpc: Rpc, request: http::Request<Unpacked>) -> Answer {
        if rpc.is_stream() {
            let mut grpc = Grpc::new(Untyped)
                .max_decoding_message_size(self.message_bytes)
                .max_encoding_message_size(self.message_bytes);
            let errand = Errand { methods: self, rpc };
            return Box::pin(async move { Ok(grpc.server_streaming(errand, request).await) });
        }
        let (http::request::Parts { mut extensions, .. }, body) = request.into_parts();
        let bytes_max = Some(self.message_bytes);
        let mut messages = Box::new(Streaming::new_request(Untyped, body, None, bytes_max));
        let answer = async move {
            // A client that hedges cancels many requests this early.
            let missing = || Status::cancelled("the request ended before its message arrived");
            let message = messages.message().await?.ok_or_else(missing)?;
            messages.trailers().await?;
            drop(messages);
            self.answer_once(rpc, Call::take(&mut extensions), message).await
        };
        Box::pin(async move { Ok(answer.await.map_or_else(Status::into_http, reply)) })
    }

    /// Makes the one message that answers a request, with its prefix.
    pub(super) fn answer_once(
        self: Arc<Self>,
        rpc: Rpc,
        call: Result<Call>,
        message: Bytes,
    ) -> impl Future<Output = Result<Bytes, Status>> + use<> {
        self.run(rpc, call, message, |method| match method {
            Method::Unary(begin) => Some(begin),
            Method::Stream(_) => None,
        })
    }

    /// Weighs a request, and has the half of its method that `half` picks answer it.
    async fn run<A>(
        self: Arc<Self>,
        rpc: Rpc,
        call: Result<Call>,
        message: Bytes,
        half: fn(&Method) -> Option<&Begin<A>>,
    ) -> Result<A, Status> {
        let (shape, method) = self.all[rpc.number()].as_ref().expect(HELD);
        let call = call.map_err(|error| status(&error))?;
        call.weigh(&self.shapes, *shape, &message).await.map_err(|error| status(&error))?;
        let work = half(method).expect(HELD)(Arc::clone(&self.service), call, message);
        let work = work.map_err(|error| undecodable(&error))?;
        look().map_err(|stopped| status(&stopped.into()))?;
        work.await.map_err(|error| status(&error))
    }

    fn add(&mut self, name: &str, method: Method) {
        let (rpc, shape) = (Rpc::named(name).expect(HELD), self.shapes.request(name).expect(HELD));
        self.all[rpc.number()] = Some((shape, method));
    }
}

impl Door for Methods {
    fn unary<Q, A>(&mut self, rpc: &'static str, handler: Handler<Q, A>)
    where
        Q: Message + Default + 'static,
        A: Message + 'static,
    {
        let bytes_max = self.message_bytes;
        let begin = move |service, call: Call, message: Bytes| -> Begun<Bytes> {
            let work = handler(service, call.clone(), Q::decode(message)?);
            Ok(Box::pin(async move {
                let answer = work.await?;
                call.lap(Phase::Handler);
                framed(&answer, bytes_max).inspect(|_| call.lap(Phase::Send))
            }))
        };
        self.add(rpc, Method::Unary(Box::new(begin)));
    }

    fn stream<Q, A>(&mut self, rpc: &'static str, handler: Handler<Q, Answers<A>>)
    where
        Q: Message + Default + 'static,
        A: Message + 'static,
    {
        let begin = move |service, call, message: Bytes| -> Begun<Answers<Sent>> {
            let work = handler(service, call, Q::decode(message)?);
            Ok(Box::pin(async move {
                Ok(Box::pin(work.await?.map(|answer| answer.map(Sent::new))) as Answers<Sent>)
            }))
        };
        self.add(rpc, Method::Stream(Box::new(begin)));
    }
}

impl ServerStreamingService<Bytes> for Errand {
    type Response = Sent;
    type ResponseStream = Pin<Box<dyn Stream<Item = Result<Sent, Status>> + Send>>;
    type Future = Boxed<'static, Result<Response<Self::ResponseStream>, Status>>;

    fn call(&mut self, request: Request<Bytes>) -> Self::Future {
        let (_, mut extensions, message) = request.into_parts();
        let call = Call::take(&mut extensions);
        let work = Arc::clone(&self.methods).run(self.rpc, call, message, |method| match method {
            Method::Stream(begin) => Some(begin),
            Method::Unary(_) => None,
        });
        // The connection polls the stream, outside the request's task.
        let tag = Tag::current();
        let coded = move |item: Result<Sent>| item.map_err(|error| tag.during(|| status(&error)));
        Box::pin(async move {
            Ok(Response::new(Box::pin(work.await?.map(coded)) as Self::ResponseStream))
        })
    }
}

/// The answer to a message that cannot be decoded.
fn undecodable(error: &prost::DecodeError) -> Status {
    match too_deep(error) {
        Some(reason) => status(&Error::invalid(reason)),
        // gRPC prescribes this code.
        None => Status::internal(error.to_string()),
    }
}
