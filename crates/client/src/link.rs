//! A connection to one server, and the settings by which it is made.

mod wire;

use crate::credentials::{Authorization, Credentials};
use crate::error::{Error, Result, root, with_tls_hint};
use crate::key_source::KeySource;
use crate::proto;
use std::sync::Arc;
use std::time::Duration;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::metadata::MetadataMap;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Endpoint;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_client::HealthClient;
use wire::Wire;

/// Bytes in flight on a stream before the receiver has to confirm: a batch of
/// rows or hits fits, so no transfer waits for a round trip in the middle.
const STREAM_WINDOW_BYTES: u32 = 4 << 20;

/// Bytes in flight on all streams of a connection together.
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// The pause between pings to a node of a cluster, and the time for its answer. A connection to a
/// machine that has vanished then ends, and the node's name is resolved again.
const PING_PAUSE: Duration = Duration::from_secs(20);

/// A connection whose requests all carry the credentials.
type Channel = InterceptedService<Wire, Authorization>;

/// A connection to one server. It is made again when it breaks.
#[derive(Clone)]
pub(crate) struct Link {
    channel: Channel,
    key_source: Option<Arc<KeySource>>,
    message_bytes: usize,
}

/// Everything but the address that is needed to make a [`Link`].
#[derive(Clone, Debug)]
pub(crate) struct LinkOptions {
    pub(crate) connect_timeout: Duration,
    pub(crate) message_bytes: usize,
    pub(crate) credentials: Credentials,
}

impl LinkOptions {
    /// Connects at once.
    pub(crate) async fn connect(&self, address: &str) -> Result<Link> {
        let (endpoint, authorization) = self.prepare(address)?;
        let channel = endpoint.connect().await.map_err(|error| Error::Unreachable {
            address: address.to_owned(),
            reason: with_tls_hint(root(&error)),
        })?;
        let channel = InterceptedService::new(Wire(channel), authorization);
        Ok(self.link(channel))
    }

    /// Makes a link to a node of a cluster. It connects with the first request.
    pub(crate) fn connect_later(&self, address: &str) -> Result<Link> {
        let (endpoint, authorization) = self.prepare(address)?;
        let endpoint = endpoint
            .http2_keep_alive_interval(PING_PAUSE)
            .keep_alive_timeout(PING_PAUSE)
            .keep_alive_while_idle(true);
        let channel = InterceptedService::new(Wire(endpoint.connect_lazy()), authorization);
        Ok(self.link(channel))
    }

    fn link(&self, channel: Channel) -> Link {
        let key_source = self.credentials.source.clone();
        Link { channel, key_source, message_bytes: self.message_bytes }
    }

    fn prepare(&self, address: &str) -> Result<(Endpoint, Authorization)> {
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
        Ok(endpoint
            .connect_timeout(self.connect_timeout)
            .tcp_nodelay(true)
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES))
    }
}

/// Defines a function that turns a link into the stub of a service.
macro_rules! stub {
    ($name:ident, $module:ident, $client:ident) => {
        pub(crate) fn $name(self) -> proto::$module::$client<Channel> {
            proto::$module::$client::new(self.channel)
                .max_decoding_message_size(self.message_bytes)
                .max_encoding_message_size(self.message_bytes)
        }
    };
}

impl Link {
    stub!(access, access_client, AccessClient);
    stub!(admin, admin_client, AdminClient);
    stub!(cluster, cluster_client, ClusterClient);
    stub!(collections, collections_client, CollectionsClient);
    stub!(rows, rows_client, RowsClient);
    stub!(search, search_client, SearchClient);
    stub!(snapshots, snapshots_client, SnapshotsClient);
    stub!(store, store_client, StoreClient);
    stub!(trials, trials_client, TrialsClient);

    pub(crate) fn key_source(&self) -> Option<Arc<KeySource>> {
        self.key_source.clone()
    }

    pub(crate) async fn dynamic(self) -> Result<tonic::client::Grpc<Channel>, Status> {
        let mut stub = tonic::client::Grpc::new(self.channel)
            .max_decoding_message_size(self.message_bytes)
            .max_encoding_message_size(self.message_bytes);
        stub.ready().await.map_err(|error| Status::from_error(error.into()))?;
        Ok(stub)
    }

    /// Calls a method with a request of today's API, which the stubs of `proto` do not take.
    pub(crate) async fn unary<Q, A>(
        self,
        path: &'static str,
        request: Request<Q>,
    ) -> Result<Response<A>, Status>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        let (path, codec) = (PathAndQuery::from_static(path), vicinal_api::SizedCodec::default());
        self.dynamic().await?.unary(request, path, codec).await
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
