//! Which service a request goes to.

use super::Api;
use crate::body::{Request, Response};
use std::convert::Infallible;
use tonic::Status;
use tonic::codegen::{BoxFuture, Service};
use tonic::server::NamedService;
use tonic_health::pb::health_server::{Health, HealthServer};
use tonic_reflection::server::v1::{ServerReflection, ServerReflectionServer};
use tonic_reflection::server::v1alpha;
use vicinal_api::v1::access_server::AccessServer;
use vicinal_api::v1::admin_server::AdminServer;
use vicinal_api::v1::cluster_server::ClusterServer;
use vicinal_api::v1::collections_server::CollectionsServer;
use vicinal_api::v1::rows_server::RowsServer;
use vicinal_api::v1::search_server::SearchServer;
use vicinal_api::v1::snapshots_server::SnapshotsServer;
use vicinal_api::v1::trials_server::TrialsServer;

/// A health request names one service. It needs no credentials, so it may not take much memory.
pub(crate) const HEALTH_BYTES_MAX: usize = 1_024;

type Answer = BoxFuture<Response, Infallible>;
type Handler = Box<dyn Fn(Request) -> Answer + Send + Sync>;

/// All services of the port.
pub(crate) struct Dispatch {
    search: SearchServer<Api>,
    rows: RowsServer<Api>,
    collections: CollectionsServer<Api>,
    access: AccessServer<Api>,
    admin: AdminServer<Api>,
    snapshots: SnapshotsServer<Api>,
    trials: TrialsServer<Api>,
    cluster: ClusterServer<Api>,
    /// Health and reflection, by service name.
    others: Vec<(&'static str, Handler)>,
}

/// The names under which health is reported, besides the empty one.
pub(crate) const SERVICES: [&str; 8] = [
    AccessServer::<Api>::NAME,
    SearchServer::<Api>::NAME,
    RowsServer::<Api>::NAME,
    CollectionsServer::<Api>::NAME,
    AdminServer::<Api>::NAME,
    SnapshotsServer::<Api>::NAME,
    TrialsServer::<Api>::NAME,
    ClusterServer::<Api>::NAME,
];

impl Dispatch {
    /// Our services over `api`, each message at most `message_bytes` long.
    pub(crate) fn new(api: &Api, message_bytes: usize) -> Self {
        macro_rules! capped {
            ($server:ident) => {
                $server::new(api.clone())
                    .max_decoding_message_size(message_bytes)
                    .max_encoding_message_size(message_bytes)
            };
        }
        Self {
            search: capped!(SearchServer),
            rows: capped!(RowsServer),
            collections: capped!(CollectionsServer),
            access: capped!(AccessServer),
            admin: capped!(AdminServer),
            snapshots: capped!(SnapshotsServer),
            trials: capped!(TrialsServer),
            cluster: capped!(ClusterServer),
            others: Vec::new(),
        }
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

    /// Hands a request to its service.
    pub(crate) fn call(&self, request: Request) -> Answer {
        let service = request.uri().path().split('/').nth(1).unwrap_or_default();
        match service {
            SearchServer::<Api>::NAME => run(self.search.clone(), request),
            RowsServer::<Api>::NAME => run(self.rows.clone(), request),
            CollectionsServer::<Api>::NAME => run(self.collections.clone(), request),
            AccessServer::<Api>::NAME => run(self.access.clone(), request),
            AdminServer::<Api>::NAME => run(self.admin.clone(), request),
            SnapshotsServer::<Api>::NAME => run(self.snapshots.clone(), request),
            TrialsServer::<Api>::NAME => run(self.trials.clone(), request),
            ClusterServer::<Api>::NAME => run(self.cluster.clone(), request),
            _ => match self.others.iter().find(|(name, _)| *name == service) {
                Some((_, handler)) => handler(request),
                None => Box::pin(async {
                    let text = "there is no such service; reflection lists those there are";
                    Ok(Status::unimplemented(text).into_http())
                }),
            },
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
    Box::new(move |request| run(service.clone(), request))
}

/// Calls a generated service; those are always ready.
fn run<S>(mut service: S, request: Request) -> Answer
where
    S: Service<Request, Response = Response, Error = Infallible, Future = Answer>,
{
    service.call(request)
}
