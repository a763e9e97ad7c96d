//! From a request that the gate has let in to its answer.

mod codec;

pub use codec::Undecoded;

use crate::context::{Context, Shared};
use crate::declare::partitions;
use crate::failure::Failure;
use crate::rest::RestCall;
use crate::table::{self, Method, Reply};
use crate::tiers::{Tier, tier_of};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;

use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderValue};
use std::sync::{Arc, LazyLock, Weak};
use tonic::server::{Grpc, UnaryService};
use tonic::{Code, Status};
use vicinal_access::{Key, Secret};
use vicinal_config::Config;
use vicinal_gate::{Answer, Call, Content, Rpc, Shapes};
use vicinal_service::{AfterUndo, Boxed, Collection, Native, Service};
use vicinal_transport::status::status;
use vicinal_types::{Clock, Error};

/// A byte of JSON becomes up to so many in a tree of values.
const JSON: Content = Content::Times(100);

/// The requests, with the fields that handlers parse further.
static SHAPES: LazyLock<Shapes> = LazyLock::new(|| {
    let contents = [
        (
            "CreateCollectionRequest.schema",
            Content::Message(".milvus.proto.schema.CollectionSchema"),
        ),
        ("AddCollectionFieldRequest.schema", Content::Message(".milvus.proto.schema.FieldSchema")),
        (
            "SearchRequest.placeholder_group",
            Content::Message(".milvus.proto.common.PlaceholderGroup"),
        ),
        ("KeyValuePair.value", JSON),
        ("GetMetricsRequest.request", JSON),
        ("RunAnalyzerRequest.analyzer_params", JSON),
    ];
    Shapes::new(crate::proto::DESCRIPTORS, &contents)
});

/// Answers the service `milvus.proto.milvus.MilvusService`.
#[derive(Clone)]
pub struct MilvusDoor {
    service: Arc<Service>,
    shared: Arc<Shared>,
    /// By the number of their RPC.
    methods: Arc<[Option<Method>]>,
}

/// A method with all that it needs but the request.
struct Errand {
    method: Method,
    service: Arc<Service>,
    shared: Arc<Shared>,
}

impl MilvusDoor {
    /// A door in front of these handlers.
    pub fn new(service: Arc<Service>, config: &Config, clock: Arc<dyn Clock>) -> Self {
        let shared = Shared {
            clock,
            message_bytes: config.milvus.message_bytes,
            timestamps: Default::default(),
            views: Default::default(),
        };
        let shared = Arc::new(shared);
        service.after_undo(restoring_partitions(Arc::downgrade(&service), Arc::clone(&shared)));
        Self { service, shared, methods: table::methods().into() }
    }

    /// The most bytes that a request may have.
    pub fn message_bytes(&self) -> usize {
        self.shared.message_bytes
    }

    /// Gives the header `authorization` the scheme that the gate asks for. Milvus' clients send a
    /// key, a token or `user:password` in base64, without one.
    pub fn translate_credentials(headers: &mut HeaderMap) {
        if let Some(mut header) = headers.get(AUTHORIZATION).and_then(with_scheme) {
            header.set_sensitive(true);
            headers.insert(AUTHORIZATION, header);
        }
    }

    /// Like [`answer`](Self::answer), for a call of the REST API whose body has arrived.
    pub fn answer_rest(
        &self,
        asked: RestCall,
        call: Call,
        body: Bytes,
    ) -> Boxed<'static, http::Response<String>> {
        let native = Native::new(Arc::clone(&self.service), call);
        let context =
            Context { native, shared: Arc::clone(&self.shared), header_database: String::new() };
        Box::pin(asked.answer(context, body))
    }

    /// Answers a request that the gate has let in. A failure within an OK reply leaves its true
    /// status in the extensions.
    pub fn answer(&self, rpc: Rpc, request: http::Request<tonic::body::Body>) -> Answer {
        let Some(method) = self.methods[rpc.number()] else {
            let refusal = lacking(request.uri().path()).outcome();
            return Box::pin(async move { Ok(refusal.into_http()) });
        };
        let (service, shared) = (Arc::clone(&self.service), Arc::clone(&self.shared));
        let bytes_max = shared.message_bytes;
        Box::pin(async move {
            let mut grpc = Grpc::new(Undecoded).max_decoding_message_size(bytes_max);
            let response = grpc.unary(Errand { method, service, shared }, request).await;
            if response.extensions().get().map(Status::code) != Some(Code::OutOfRange) {
                return Ok(response);
            }
            let text = format!(
                "the request's message is longer than {bytes_max} bytes, the limit of milvus.message_bytes; send less at once"
            );
            Ok(Status::resource_exhausted(text).into_http())
        })
    }
}

impl UnaryService<Bytes> for Errand {
    type Response = Vec<u8>;
    type Future = Boxed<'static, Result<tonic::Response<Vec<u8>>, Status>>;

    fn call(&mut self, request: tonic::Request<Bytes>) -> Self::Future {
        let (headers, mut extensions, message) = request.into_parts();
        let call = match Call::take(&mut extensions) {
            Ok(call) => call,
            Err(error) => return Box::pin(std::future::ready(Err(status(&error)))),
        };
        let database = headers.get("dbname").map_or(&[][..], |name| name.as_encoded_bytes());
        let context = Context {
            native: Native::new(Arc::clone(&self.service), call.clone()),
            shared: Arc::clone(&self.shared),
            header_database: String::from_utf8_lossy(database).into_owned(),
        };
        let method = self.method;
        Box::pin(async move {
            weigh(&call, &message).await.map_err(|error| status(&error))?;
            let Reply { message, failure } = method(context, message).await;
            // A request may make several changes or none, so the last one is not its outcome.
            call.record().facts.lock().change_outcome = None;
            let outcome = failure.map(|failure| failure.outcome());
            match (message, outcome) {
                (None, Some(outcome)) => Err(outcome),
                (message, outcome) => {
                    let mut response = tonic::Response::new(message.unwrap_or_default());
                    if let Some(outcome) = outcome {
                        response.extensions_mut().insert(outcome);
                    }
                    Ok(response)
                }
            }
        })
    }
}

/// Charges what a request will become, before it is decoded.
async fn weigh(call: &Call, message: &[u8]) -> vicinal_types::Result<()> {
    let name = call.record().rpc.name().replacen('.', "Service.", 1);
    let shape = SHAPES.request(&name).expect("a test holds the handlers against the descriptors");
    call.weigh(&SHAPES, shape, message).await
}

/// None for a header that is no base64, such as one that has a scheme already.
fn with_scheme(header: &HeaderValue) -> Option<HeaderValue> {
    let encoded = header.to_str().ok()?;
    let decoded = STANDARD_NO_PAD.decode(encoded.trim_end_matches('=')).ok()?;
    let decoded = Secret::from(String::from_utf8(decoded).ok()?);
    let text = decoded.expose();
    let is_password = !text.starts_with(Key::PREFIX) && text.contains(':');
    let header = if is_password { format!("Basic {encoded}") } else { format!("Bearer {text}") };
    HeaderValue::try_from(header).ok()
}

/// The refusal of a path that has no handler.
fn lacking(path: &str) -> Failure {
    let method = path.rsplit('/').next().unwrap_or_default();
    match tier_of(method) {
        Some(Tier::Missing(feature)) => Failure::unimplemented(format!("{feature} ({method})")),
        Some(Tier::Basic | Tier::Common | Tier::Rare) | None => {
            Failure::unimplemented(format!("the method {method}"))
        }
    }
}

/// What follows an undo. The service keeps it, so it must not keep the service.
fn restoring_partitions(service: Weak<Service>, shared: Arc<Shared>) -> AfterUndo {
    Box::new(move |call: Call, collection: Arc<Collection>| {
        let native = Native::new(service.upgrade().expect("the service is the caller"), call);
        let cx = Context { native, shared: Arc::clone(&shared), header_database: String::new() };
        Box::pin(async move {
            partitions::restore(&cx, &collection).await.map_err(|failure| {
                Error::unavailable(format!(
                    "the rows are back, but their partitions may not be; repeat the undo: {}",
                    failure.reason()
                ))
            })
        })
    })
}
