//! The door for gRPC: our handlers, Milvus' protocol, health and reflection behind the gate.

mod compression;
mod methods;
mod plain;
mod reply;

use crate::exchange::unimplemented;
use crate::rest::RestDoor;
use bytes::Bytes;
use compression::Unpacked;
use hyper::body::Incoming;
use methods::Methods;
use prost::Message as _;
use prost_types::FileDescriptorSet;
use std::convert::Infallible;
use std::sync::{Arc, LazyLock};
use tonic::Status;
use tonic::server::NamedService;
use tonic_health::server::{HealthReporter, health_reporter};
use tonic_reflection::server as reflection;
use vicinal_config::Config;
use vicinal_gate::{
    Answer, Gate, HEALTH_BYTES_MAX, HeldResponse, Outcome, Peeked, Requirement, Response, Rpc,
    ShortRequest,
};
use vicinal_milvus::MilvusDoor;
use vicinal_multiplex::{Asked, Begun, PART_BYTES_MAX};
use vicinal_service::Service;
use vicinal_transport::Remote;

/// The names under which health is reported: the empty one, and each service of the API.
pub(crate) static HEALTH_NAMES: LazyLock<Vec<String>> = LazyLock::new(|| {
    let descriptors = FileDescriptorSet::decode(vicinal_api::DESCRIPTORS);
    let files = descriptors.expect("the build has made them").file;
    let services = files.iter().flat_map(|file| {
        file.service.iter().map(|service| format!("{}.{}", file.package(), service.name()))
    });
    services.chain([String::new()]).collect()
});

/// A request that the gate has let in, without its compression.
type Request = http::Request<Unpacked>;

/// Decodes a request, calls its handler and encodes the answer.
type Method = Box<dyn Fn(Request) -> Answer + Send + Sync>;

/// Serves clients on the gRPC port, and forwarded reads on the peer port.
pub(crate) struct GrpcDoor {
    pub(crate) gate: Arc<Gate>,
    pub(crate) health: HealthReporter,
    pub(crate) rest: Arc<RestDoor>,
    milvus: MilvusDoor,
    message_bytes: usize,
    /// Whether a connection may open streams of calls.
    pub(crate) multiplexes: bool,
    carried: metrics::Counter,
    ours: Arc<Methods>,
    /// Health and reflection, by service name.
    others: [(&'static str, Method); 3],
}

impl GrpcDoor {
    /// A door with the limits of these settings.
    pub(crate) fn new(
        gate: Arc<Gate>,
        service: Arc<Service>,
        milvus: MilvusDoor,
        config: &Config,
    ) -> Result<Self, reflection::Error> {
        let (message_bytes, multiplexes) = (config.limits.message_bytes, config.server.multiplex);
        let (health, health_server) = health_reporter();
        let others = [
            other(health_server.max_decoding_message_size(HEALTH_BYTES_MAX)),
            other(reflection().build_v1()?),
            other(reflection().build_v1alpha()?),
        ];
        let rest = Arc::new(RestDoor::new(
            Arc::clone(&gate),
            Arc::clone(service.auth()),
            milvus.clone(),
            config,
        ));
        let ours = Arc::new(Methods::new(service, message_bytes));
        let carried = metrics::counter!("vicinal_multiplexed_calls_total");
        Ok(Self { gate, health, rest, milvus, message_bytes, multiplexes, carried, ours, others })
    }

    /// Answers a plain call. Failures also become responses.
    pub(crate) async fn answer(
        &self,
        request: http::Request<Incoming>,
        remote: Arc<Remote>,
    ) -> HeldResponse {
        let (head, mut body) = request.map(Peeked::new).into_parts();
        let rpc = Rpc::of(head.uri.path());
        if rpc.may_be_short()
            && !compression::is_named(&head.headers)
            && let Some(message) =
                body.only_message().filter(|of| of.len() <= PART_BYTES_MAX).map(owned)
        {
            drop(body);
            let request = ShortRequest { rpc, remote, headers: &head.headers, message };
            return self.gate.respond(self.answer_short(request).await, reply::reply);
        }
        // Boxed, so that short requests do not carry this state.
        Box::pin(self.answer_long(rpc, http::Request::from_parts(head, body), remote)).await
    }

    /// Answers a call of a stream.
    pub(crate) fn answer_carried(
        self: &Arc<Self>,
        asked: &Asked<'_>,
        remote: &Arc<Remote>,
    ) -> Begun {
        let rpc = Rpc::of(asked.path);
        self.carried.increment(1);
        if let Some(refusal) = self.gate.excess(rpc, remote, asked) {
            return Begun::Refused(refusal);
        }
        let (door, remote) = (Arc::clone(self), Arc::clone(remote));
        let (headers, message) = (Arc::clone(asked.headers), owned(&asked.message));
        Begun::Work(Box::pin(async move {
            if !rpc.may_be_short() {
                return Status::unimplemented(
                    "the stream does not carry this method; send a plain call",
                )
                .into();
            }
            let request = ShortRequest { rpc, remote, headers: &headers, message };
            door.gate.answered(door.answer_short(request).await)
        }))
    }

    fn answer_short(&self, request: ShortRequest<'_>) -> impl Future<Output = Outcome> {
        let rpc = request.rpc;
        self.gate.answer_short(request, move |call, message| {
            Box::pin(Arc::clone(&self.ours).answer_once(rpc, Ok(call), message))
        })
    }

    fn answer_long(
        &self,
        rpc: Rpc,
        mut request: http::Request<Peeked<Incoming>>,
        remote: Arc<Remote>,
    ) -> impl Future<Output = HeldResponse> {
        let mut message_bytes = self.message_bytes;
        if rpc.is_milvus() {
            MilvusDoor::translate_credentials(request.headers_mut());
            message_bytes = self.milvus.message_bytes();
        } else if rpc.requirement() == Requirement::Nothing {
            message_bytes = HEALTH_BYTES_MAX;
        }
        self.gate.answer_grpc(rpc, request, remote, move |request| {
            compression::answer(request, message_bytes, |request| self.dispatch(rpc, request))
        })
    }

    fn dispatch(&self, rpc: Rpc, request: Request) -> Answer {
        if rpc.is_ours() {
            return Arc::clone(&self.ours).answer(rpc, request);
        }
        if rpc.is_milvus() {
            return self.milvus.answer(rpc, request.map(tonic::body::Body::new));
        }
        let service = request.uri().path().split('/').nth(1).unwrap_or_default();
        match self.others.iter().find(|(name, _)| *name == service) {
            Some((_, method)) => method(request),
            None => unimplemented("there is no such service; reflection lists those there are"),
        }
    }
}

/// A copy of a message. Rows that are written from it would keep the connection's whole buffer alive.
fn owned(message: &[u8]) -> Bytes {
    Bytes::copy_from_slice(message)
}

/// A service that tonic has generated, with its name.
fn other<S>(service: S) -> (&'static str, Method)
where
    S: tonic::codegen::Service<Request, Response = Response, Error = Infallible, Future = Answer>,
    S: NamedService + Clone + Send + Sync + 'static,
{
    // Generated services are always ready.
    (S::NAME, Box::new(move |request| service.clone().call(request)))
}

/// Reflection for our services and for health.
fn reflection<'a>() -> reflection::Builder<'a> {
    reflection::Builder::configure()
        .register_encoded_file_descriptor_set(vicinal_api::DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
}
