//! The door for gRPC: our handlers, Milvus' protocol, health and reflection behind the gate.

mod compression;
mod methods;
mod plain;
mod reply;

use crate::exchange::unimplemented;
use compression::Unpacked;
use hyper::body::Incoming;
use methods::Methods;
use std::convert::Infallible;
use std::sync::Arc;
use tonic::server::NamedService;
use tonic_health::server::{HealthReporter, health_reporter};
use tonic_reflection::server as reflection;
use vicinal_gate::{Answer, Gate, HEALTH_BYTES_MAX, HeldResponse, Requirement, Response, Rpc};
use vicinal_milvus::MilvusDoor;
use vicinal_service::Service;
use vicinal_transport::Remote;

/// The names under which health is reported, besides the empty one.
pub(crate) const SERVICES: [&str; 8] = [
    vicinal_api::v1::access_server::SERVICE_NAME,
    vicinal_api::v1::search_server::SERVICE_NAME,
    vicinal_api::v1::rows_server::SERVICE_NAME,
    vicinal_api::v1::collections_server::SERVICE_NAME,
    vicinal_api::v1::admin_server::SERVICE_NAME,
    vicinal_api::v1::snapshots_server::SERVICE_NAME,
    vicinal_api::v1::trials_server::SERVICE_NAME,
    vicinal_api::v1::cluster_server::SERVICE_NAME,
];

/// A request that the gate has let in, without its compression.
type Request = http::Request<Unpacked>;

/// Decodes a request, calls its handler and encodes the answer.
type Method = Box<dyn Fn(Request) -> Answer + Send + Sync>;

/// Serves clients on the gRPC port, and forwarded reads on the peer port.
pub(crate) struct GrpcDoor {
    pub(crate) gate: Arc<Gate>,
    pub(crate) health: HealthReporter,
    milvus: MilvusDoor,
    message_bytes: usize,
    ours: Arc<Methods>,
    /// Health and reflection, by service name.
    others: [(&'static str, Method); 3],
}

impl GrpcDoor {
    /// A door whose messages are at most `message_bytes` long.
    pub(crate) fn new(
        gate: Arc<Gate>,
        service: Arc<Service>,
        milvus: MilvusDoor,
        message_bytes: usize,
    ) -> Result<Self, reflection::Error> {
        let (health, health_server) = health_reporter();
        let others = [
            other(health_server.max_decoding_message_size(HEALTH_BYTES_MAX)),
            other(reflection().build_v1()?),
            other(reflection().build_v1alpha()?),
        ];
        let ours = Arc::new(Methods::new(service, message_bytes));
        Ok(Self { gate, health, milvus, message_bytes, ours, others })
    }

    /// Answers a request. Failures also become responses.
    pub(crate) fn answer(
        &self,
        mut request: http::Request<Incoming>,
        remote: Arc<Remote>,
    ) -> impl Future<Output = HeldResponse> {
        let rpc = Rpc::of(request.uri().path());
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
