//! The handlers of all RPCs, by their messages' types and by their encoded messages.

use crate::costs::SMALL_ANSWER_BYTES;
use crate::messages;
use crate::reply::{Reply, Work, aside};
use prost::Message;
use prost_reflect::MethodDescriptor;
use std::any::{Any, TypeId};
use std::collections::HashMap;
use std::sync::Arc;
use tokio_stream::StreamExt as _;
use vicinal_gate::{Call, Rpc};
use vicinal_service::{Answers, Boxed, Door, Handler, Service, offer_handlers};
use vicinal_types::{Error, Result};

/// Decodes a request, and returns the work whose answer is JSON.
type Method = Box<dyn Fn(Arc<Service>, Call, &[u8]) -> Result<Work> + Send + Sync>;

pub(crate) struct Handlers {
    pub(crate) service: Arc<Service>,
    /// Each is a [`Handler`], under its own type.
    typed: HashMap<TypeId, Box<dyn Any + Send + Sync>>,
    encoded: HashMap<Rpc, (MethodDescriptor, Method)>,
}

impl Handlers {
    pub(crate) fn new(service: Arc<Service>) -> Self {
        let mut handlers = Self { service, typed: HashMap::new(), encoded: HashMap::new() };
        offer_handlers(&mut handlers);
        handlers
    }

    /// Calls the handler of a message. The gate has checked the right of the call's own RPC, so that
    /// of the message must not be higher.
    pub(crate) fn call<Q: 'static, A: 'static>(
        &self,
        call: &Call,
        request: Q,
    ) -> Boxed<'static, Result<A>> {
        let handler = self.typed.get(&TypeId::of::<Handler<Q, A>>());
        let handler: &Handler<Q, A> =
            handler.and_then(|any| any.downcast_ref()).expect("the messages of an RPC");
        handler(Arc::clone(&self.service), call.clone(), request)
    }

    /// Begins a call whose message came as JSON.
    pub(crate) fn begin(&self, call: Call, text: &[u8], request_id: &[u8]) -> Result<Work> {
        let (descriptor, method) = &self.encoded[&call.record().rpc];
        let encoded = messages::encode(descriptor.input(), text, request_id)?;
        method(Arc::clone(&self.service), call, &encoded)
    }

    fn add<H: Any + Send + Sync>(
        &mut self,
        name: &str,
        handler: H,
        method: impl FnOnce(MethodDescriptor) -> Method,
    ) {
        let rpc = Rpc::named(name).expect("a test holds the handlers against the gate's table");
        let descriptor = messages::method(rpc);
        self.typed.insert(TypeId::of::<H>(), Box::new(handler));
        self.encoded.insert(rpc, (descriptor.clone(), method(descriptor)));
    }
}

impl Door for Handlers {
    fn unary<Q, A>(&mut self, rpc: &'static str, handler: Handler<Q, A>)
    where
        Q: Message + Default + 'static,
        A: Message + 'static,
    {
        self.add(rpc, handler, |method| {
            Box::new(move |service, call, encoded| {
                let (work, method) =
                    (handler(Arc::clone(&service), call, decoded(encoded)?), method.clone());
                Ok(Box::pin(async move {
                    let encoded = work.await?.encode_to_vec();
                    let text = if encoded.len() > SMALL_ANSWER_BYTES {
                        let memory = service.door_memory();
                        aside(encoded.len(), || {
                            messages::decode_charged(method.output(), &encoded, &memory)
                        })?
                    } else {
                        line(&method, &encoded)?
                    };
                    let has_vectors = memchr::memmem::find(&text, b"\"packed\":").is_some();
                    Ok(Reply::Json { text: text.into(), has_vectors })
                }))
            })
        });
    }

    fn stream<Q, A>(&mut self, rpc: &'static str, handler: Handler<Q, Answers<A>>)
    where
        Q: Message + Default + 'static,
        A: Message + 'static,
    {
        self.add(rpc, handler, |method| {
            Box::new(move |service, call, encoded| {
                let (work, method) = (handler(service, call, decoded(encoded)?), method.clone());
                let each = move |answer: Result<A>| line(&method, &answer?.encode_to_vec());
                Ok(Box::pin(async move { Ok(Reply::Lines(Box::pin(work.await?.map(each)))) }))
            })
        });
    }
}

fn decoded<Q: Message + Default>(encoded: &[u8]) -> Result<Q> {
    Q::decode(encoded).map_err(|error| Error::invalid(error.to_string()))
}

fn line(method: &MethodDescriptor, encoded: &[u8]) -> Result<Vec<u8>> {
    aside(encoded.len(), || messages::decode(method.output(), encoded))
}
