//! A connection to one server, and the settings by which it is made.

mod wire;

use crate::credentials::{Authorization, Credentials};
use crate::error::{Error, Result, root, with_tls_hint};
use crate::key_source::KeySource;
use crate::proto::{self, snapshots_client::SnapshotsClient};
use bytes::Bytes;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU8;
use std::time::Duration;
use tokio::task::JoinSet;
use tonic::codec::CompressionEncoding;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::metadata::MetadataMap;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Endpoint;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_client::HealthClient;
use vicinal_api::{Sent, Untyped};
use vicinal_multiplex::Multiplexed;
use wire::Wire;

/// Bytes in flight on a stream before the receiver has to confirm: a batch of
/// rows or hits fits, so no transfer waits for a round trip in the middle.
const STREAM_WINDOW_BYTES: u32 = 4 << 20;

/// Bytes in flight on all streams of a connection together.
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// The default silence before a ping, and the time for its answer. It is below the minute after
/// which load balancers often drop an idle connection. A connection to a machine that has vanished
/// ends, and the server's name is resolved again.
pub(crate) const PING_PAUSE: Duration = Duration::from_secs(20);

/// The connections of a pool that are opened at the same time. They fit a listener's backlog.
const OPENING_MAX: usize = 32;

/// The connections to one address: each takes a port of this machine.
const CONNECTIONS_MAX: usize = 65_535;

/// A connection whose requests all carry the credentials.
type Channel = InterceptedService<Wire, Authorization>;

/// A call that is under way.
pub(crate) type Answer<A> = Pin<Box<dyn Future<Output = Result<Response<A>, Status>> + Send>>;

/// The connections to one server. Each is made again when it breaks.
#[derive(Clone)]
pub(crate) struct Link {
    channel: Channel,
    key_source: Option<Arc<KeySource>>,
    message_bytes: usize,
    compresses: bool,
    /// How many of the [features](crate::probe::Feature) its node has shown.
    pub(crate) shown: Arc<AtomicU8>,
}

/// Everything but the address that is needed to make a [`Link`].
#[derive(Clone, Debug)]
pub(crate) struct LinkOptions {
    pub(crate) connect_timeout: Duration,
    pub(crate) message_bytes: usize,
    pub(crate) credentials: Credentials,
    pub(crate) connections: usize,
    pub(crate) ping_pause: Option<Duration>,
    pub(crate) compresses: bool,
    pub(crate) multiplexes: bool,
}

impl LinkOptions {
    /// Connects at once.
    pub(crate) async fn connect(&self, address: &str) -> Result<Link> {
        let (endpoint, authorization) = self.prepare(address)?;
        let unreachable = |reason| Error::Unreachable { address: address.to_owned(), reason };
        let failed = |error| unreachable(with_tls_hint(root(&error)));
        let mut channels = vec![endpoint.connect().await.map_err(failed)?];
        let mut opening = JoinSet::new();
        loop {
            while opening.len() < OPENING_MAX && channels.len() + opening.len() < self.connections {
                let endpoint = endpoint.clone();
                opening.spawn(async move { endpoint.connect().await });
            }
            let Some(opened) = opening.join_next().await else { break };
            channels.push(opened.map_err(|error| unreachable(root(&error)))?.map_err(failed)?);
        }
        Ok(self.link(channels, authorization))
    }

    /// Makes a link to a node of a cluster. It connects with the first request.
    pub(crate) fn connect_later(&self, address: &str) -> Result<Link> {
        let (endpoint, authorization) = self.prepare(address)?;
        let channels = (0..self.connections).map(|_| endpoint.connect_lazy()).collect();
        Ok(self.link(channels, authorization))
    }

    fn link(&self, channels: Vec<tonic::transport::Channel>, authorization: Authorization) -> Link {
        let Self { message_bytes, compresses, .. } = *self;
        let wrap = if self.multiplexes { Multiplexed::new } else { Multiplexed::never };
        let channels = channels.into_iter().map(wrap).collect();
        let wire = if compresses { Wire::new(channels).compressing() } else { Wire::new(channels) };
        let channel = InterceptedService::new(wire, authorization);
        let (key_source, shown) = (self.credentials.source.clone(), Arc::default());
        Link { channel, key_source, message_bytes, compresses, shown }
    }

    fn prepare(&self, address: &str) -> Result<(Endpoint, Authorization)> {
        let count = self.connections;
        if !(1..=CONNECTIONS_MAX).contains(&count) {
            return Err(Error::Invalid(format!(
                "a pool of {count} connections is not between 1 and {CONNECTIONS_MAX}"
            )));
        }
        if self.ping_pause == Some(Duration::ZERO) {
            return Err(Error::Invalid("the time between two pings must be above 0".to_owned()));
        }
        let endpoint = self.credentials.secure(self.endpoint(address)?, self.connect_timeout)?;
        let authorization = self.credentials.authorization(endpoint.uri())?;
        Ok((endpoint, authorization))
    }

    fn endpoint(&self, address: &str) -> Result<Endpoint> {
        let wrong = |reason: String| Error::Address { address: address.to_owned(), reason };
        let url = match address.split_once("://") {
            Some(("http", _)) if self.credentials.needs_tls() => {
                return Err(wrong("an authority or a certificate needs `https://`".to_owned()));
            }
            Some(("http" | "https", _)) => address.to_owned(),
            None if self.credentials.needs_tls() => format!("https://{address}"),
            Some((scheme, _)) => return Err(wrong(format!("`{scheme}://` is not spoken here"))),
            None => format!("http://{address}"),
        };
        let endpoint = Endpoint::from_shared(url).map_err(|error| wrong(root(&error)))?;
        if endpoint.uri().port().is_none() {
            return Err(wrong("it names no port".to_owned()));
        }
        let endpoint = match self.ping_pause {
            Some(pause) => endpoint.http2_keep_alive_interval(pause),
            None => endpoint,
        };
        Ok(endpoint
            .keep_alive_timeout(PING_PAUSE)
            .keep_alive_while_idle(true)
            .connect_timeout(self.connect_timeout)
            .tcp_nodelay(true)
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES))
    }
}

/// Defines functions that turn a link into the stub of a service.
macro_rules! stubs {
    ($($name:ident: $stub:ident),+) => {$(
        pub(crate) fn $name(self) -> proto::$stub {
            proto::$stub(self)
        }
    )+};
}

impl Link {
    stubs!(access: AccessStub, admin: AdminStub, cluster: ClusterStub, collections: CollectionsStub);
    stubs!(rows: RowsStub, search: SearchStub, snapshots: SnapshotsStub, store: StoreStub);
    stubs!(history: HistoryStub, standby: StandbyStub, trials: TrialsStub);

    /// The calls of snapshots that stream their progress.
    pub(crate) fn snapshot_jobs(self) -> SnapshotsClient<Channel> {
        let stub = SnapshotsClient::new(self.channel)
            .max_decoding_message_size(self.message_bytes)
            .max_encoding_message_size(self.message_bytes);
        if self.compresses { stub.accept_compressed(CompressionEncoding::Zstd) } else { stub }
    }

    pub(crate) fn key_source(&self) -> Option<Arc<KeySource>> {
        self.key_source.clone()
    }

    pub(crate) async fn dynamic(self) -> Result<tonic::client::Grpc<Channel>, Status> {
        let mut stub = tonic::client::Grpc::new(self.channel)
            .max_decoding_message_size(self.message_bytes)
            .max_encoding_message_size(self.message_bytes);
        if self.compresses {
            stub = stub.accept_compressed(CompressionEncoding::Zstd);
        }
        stub.ready().await.map_err(Status::from_error)?;
        Ok(stub)
    }

    /// Calls a method with one answer.
    pub(crate) fn unary<Q, A>(self, path: &'static str, request: Request<Q>) -> Answer<A>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        let call = self.untyped(path, request.map(Sent::new));
        Box::pin(async move {
            let (headers, message, extensions) = call.await?.into_parts();
            // gRPC prescribes this code for a message that cannot be decoded.
            let message =
                A::decode(message).map_err(|error| Status::internal(error.to_string()))?;
            Ok(Response::from_parts(headers, message, extensions))
        })
    }

    /// An async function would be compiled again in each crate that waits for it.
    #[inline(never)]
    fn untyped(self, path: &'static str, request: Request<Sent>) -> Answer<Bytes> {
        let path = PathAndQuery::from_static(path);
        Box::pin(async move { self.dynamic().await?.unary(request, path, Untyped).await })
    }

    /// Succeeds if the server says that it serves, and returns the answer's headers. It needs no right.
    pub(crate) async fn check_health(self) -> Result<MetadataMap, Status> {
        use tonic_health::pb::health_check_response::ServingStatus;
        let request = tonic_health::pb::HealthCheckRequest::default();
        let (headers, answer, _) =
            HealthClient::new(self.channel).check(request).await?.into_parts();
        if answer.status() == ServingStatus::Serving {
            return Ok(headers);
        }
        Err(Status::unavailable("the node starts or stops, and serves no requests now"))
    }
}
