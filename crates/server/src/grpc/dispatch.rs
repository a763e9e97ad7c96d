//! Which service a request goes to.

use super::Api;
use super::methods::{self, Method};
use crate::body::{Request, Response};
use crate::exchange::{Answer, Exchange, unimplemented};
use crate::rpc::Rpc;
use std::convert::Infallible;
use tonic::codegen::Service;
use tonic::server::NamedService;
use tonic_health::pb::health_server::{Health, HealthServer};
use tonic_reflection::server::v1::{ServerReflection, ServerReflectionServer};
use tonic_reflection::server::v1alpha;

/// A health request names one service. It needs no credentials, so it may not take much memory.
pub(crate) const HEALTH_BYTES_MAX: usize = 1_024;

type Handler = Box<dyn Fn(Request) -> Answer + Send + Sync>;

/// All services of the port.
pub(crate) struct Dispatch {
    api: Api,
    message_bytes: usize,
    /// Our methods, by the number of their RPC.
    ours: Vec<Option<Method>>,
    /// Health and reflection, by service name.
    others: Vec<(&'static str, Handler)>,
}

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

impl Dispatch {
    /// Our services over `api`, each message at most `message_bytes` long.
    pub(crate) fn new(api: &Api, message_bytes: usize) -> Self {
        let ours = Rpc::all().map(methods::of).collect();
        Self { api: api.clone(), message_bytes, ours, others: Vec::new() }
    }

    /// Adds the health service.
    pub(crate) fn with_health<T: Health>(mut self, health: HealthServer<T>) -> Self {
        let health = health.max_decoding_message_size(HEALTH_BYTES_MAX);
        self.others.push((HealthServer::<T>::NAME, handler(health)));
        self
    }

    /// Adds reflection in its two versions.
    pub(crate) fn with_reflection<T, A>(
        mut self,
        reflection: ServerReflectionServer<T>,
        alpha: v1alpha::ServerReflectionServer<A>,
    ) -> Self
    where
        T: ServerReflection,
        A: v1alpha::ServerReflection,
    {
        self.others.push((ServerReflectionServer::<T>::NAME, handler(reflection)));
        self.others.push((v1alpha::ServerReflectionServer::<A>::NAME, handler(alpha)));
        self
    }

    /// Hands a request to its method or service.
    pub(crate) fn call(&self, rpc: Rpc, request: Request) -> Answer {
        if let Some(method) = self.ours[rpc.number()] {
            return method(Exchange {
                state: self.api.clone(),
                request,
                received_bytes_max: self.message_bytes,
                sent_bytes_max: self.message_bytes,
            });
        }
        let service = request.uri().path().split('/').nth(1).unwrap_or_default();
        match self.others.iter().find(|(name, _)| *name == service) {
            Some((_, handler)) => handler(request),
            None => unimplemented("there is no such service; reflection lists those there are"),
        }
    }
}

fn handler<S>(service: S) -> Handler
where
    S: Service<Request, Response = Response, Error = Infallible, Future = Answer>
        + Clone
        + Send
        + Sync
        + 'static,
{
    // Generated services are always ready.
    Box::new(move |request| service.clone().call(request))
}
