//! The connection: one per [`Client`], shared by its clones.

use crate::credentials::{Authorization, Credentials};
use crate::error::{Error, Result, root, with_tls_hint};
use crate::retry::{Retry, retry_hint};
use rand::rngs::SmallRng;
use rand::{Rng as _, SeedableRng as _};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Certificate, Endpoint, Identity};
use tonic::{Code, Request, Response, Status};
use vicinal_api::v1 as proto;
use vicinal_types::{RequestId, limits};

/// Bytes in flight on a stream before the receiver has to confirm: a batch of
/// rows or hits fits, so no transfer waits for a round trip in the middle.
const STREAM_WINDOW_BYTES: u32 = 4 << 20;

/// Bytes in flight on all streams of a connection together.
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// A connection whose requests all carry the credentials.
type Channel = InterceptedService<tonic::transport::Channel, Authorization>;

/// A connection to a server. Clones are cheap and share the connection. It reconnects automatically
/// when it breaks.
#[derive(Clone)]
pub struct Client {
    shared: Arc<Shared>,
    database: String,
    timeout: Option<Duration>,
}

struct Shared {
    channel: Channel,
    address: String,
    message_bytes: usize,
    retry: Retry,
    /// This lock guards only the generator, and is held for one draw.
    random: Mutex<SmallRng>,
}

/// How to connect; made by [`Client::builder`].
#[derive(Clone, Debug)]
pub struct ClientBuilder {
    database: String,
    timeout: Option<Duration>,
    connect_timeout: Duration,
    message_bytes: usize,
    retry: Retry,
    credentials: Credentials,
}

impl Client {
    /// Connects with default settings to `host:port`.
    ///
    /// # Errors
    /// [`Error::Address`] or [`Error::Unreachable`].
    pub async fn connect(address: &str) -> Result<Self> {
        Self::builder().connect(address).await
    }

    /// Settings to change before connecting.
    pub fn builder() -> ClientBuilder {
        ClientBuilder {
            database: String::new(),
            timeout: Some(Duration::from_secs(30)),
            connect_timeout: Duration::from_secs(5),
            message_bytes: limits::MESSAGE_BYTES_MAX,
            retry: Retry::default(),
            credentials: Credentials::default(),
        }
    }

    /// The largest message that this client accepts.
    pub(crate) fn message_bytes(&self) -> u32 {
        u32::try_from(self.shared.message_bytes).unwrap_or(u32::MAX)
    }

    /// Uses another database on the same connection. Empty means `default`.
    #[must_use]
    pub fn with_database(mut self, database: impl Into<String>) -> Self {
        self.database = database.into();
        self
    }

    /// Uses another timeout per attempt on the same connection. `None` waits forever.
    #[must_use]
    pub fn with_timeout(mut self, timeout: Option<Duration>) -> Self {
        self.timeout = timeout;
        self
    }

    /// Where the server is.
    pub fn address(&self) -> &str {
        &self.shared.address
    }

    pub(crate) fn database(&self) -> String {
        self.database.clone()
    }

    /// Options with a new request id, so that a retried write applies exactly once.
    pub(crate) fn write_options(&self) -> Option<proto::WriteOptions> {
        let RequestId(id) = self.request_id();
        Some(proto::WriteOptions { request_id: id.to_vec(), timeout_ms: 0 })
    }

    /// Draws the id that makes a write happen once, however often it is sent.
    pub fn request_id(&self) -> RequestId {
        RequestId(self.draw(|random| random.random()))
    }

    fn draw<T>(&self, from: impl FnOnce(&mut SmallRng) -> T) -> T {
        from(&mut self.shared.random.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Sends a message, retrying while the server is unavailable or gives a retry delay. The
    /// message must be safe to repeat: a read, or a write with a request id.
    pub(crate) async fn call<Q, A, S, F>(&self, message: Q, send: S) -> Result<A>
    where
        Q: Clone,
        S: Fn(Request<Q>) -> F,
        F: Future<Output = Result<Response<A>, Status>>,
    {
        let retries = self.shared.retry.retries;
        let start = Instant::now();
        // Only an attempt that may be repeated pays for a copy.
        let mut message = Some(message);
        for attempt in 0..=retries {
            let copy = if attempt == retries { message.take() } else { message.clone() };
            let Some(copy) = copy else { break };
            let status = match send(self.request(copy)).await {
                Ok(answer) => return Ok(answer.into_inner()),
                Err(status) => status,
            };
            let error = Error::from_status(&status, self.address());
            let hint = retry_hint(&status);
            if attempt == retries || error.code() != Code::Unavailable && hint.is_none() {
                return Err(error);
            }
            let jitter = self.draw(|random| random.random());
            let wait = self.shared.retry.wait(attempt, hint, jitter);
            let is_late = |timeout: Duration| start.elapsed().saturating_add(wait) > timeout;
            if hint.is_some() && self.timeout.is_some_and(is_late) {
                return Err(error);
            }
            tokio::time::sleep(wait).await;
        }
        unreachable!("the last attempt returns")
    }

    /// Wraps a message with the time limit of one attempt.
    pub(crate) fn request<Q>(&self, message: Q) -> Request<Q> {
        let mut request = Request::new(message);
        if let Some(timeout) = self.timeout {
            request.set_timeout(timeout);
        }
        request
    }

    pub(crate) fn answer_error(&self, reason: impl Into<String>) -> Error {
        Error::Answer { address: self.address().to_owned(), reason: reason.into() }
    }

    pub(crate) async fn dynamic_stub(&self) -> Result<tonic::client::Grpc<Channel>, Status> {
        let bytes = self.shared.message_bytes;
        let mut stub = tonic::client::Grpc::new(self.shared.channel.clone())
            .max_decoding_message_size(bytes)
            .max_encoding_message_size(bytes);
        stub.ready().await.map_err(|error| Status::from_error(error.into()))?;
        Ok(stub)
    }

    pub(crate) fn collections_stub(&self) -> proto::collections_client::CollectionsClient<Channel> {
        let bytes = self.shared.message_bytes;
        proto::collections_client::CollectionsClient::new(self.shared.channel.clone())
            .max_decoding_message_size(bytes)
            .max_encoding_message_size(bytes)
    }

    pub(crate) fn rows_stub(&self) -> proto::rows_client::RowsClient<Channel> {
        let bytes = self.shared.message_bytes;
        proto::rows_client::RowsClient::new(self.shared.channel.clone())
            .max_decoding_message_size(bytes)
            .max_encoding_message_size(bytes)
    }

    pub(crate) fn search_stub(&self) -> proto::search_client::SearchClient<Channel> {
        let bytes = self.shared.message_bytes;
        proto::search_client::SearchClient::new(self.shared.channel.clone())
            .max_decoding_message_size(bytes)
            .max_encoding_message_size(bytes)
    }

    pub(crate) fn access_stub(&self) -> proto::access_client::AccessClient<Channel> {
        let bytes = self.shared.message_bytes;
        proto::access_client::AccessClient::new(self.shared.channel.clone())
            .max_decoding_message_size(bytes)
            .max_encoding_message_size(bytes)
    }

    pub(crate) fn admin_stub(&self) -> proto::admin_client::AdminClient<Channel> {
        let bytes = self.shared.message_bytes;
        proto::admin_client::AdminClient::new(self.shared.channel.clone())
            .max_decoding_message_size(bytes)
            .max_encoding_message_size(bytes)
    }

    pub(crate) fn cluster_stub(&self) -> proto::cluster_client::ClusterClient<Channel> {
        let bytes = self.shared.message_bytes;
        proto::cluster_client::ClusterClient::new(self.shared.channel.clone())
            .max_decoding_message_size(bytes)
            .max_encoding_message_size(bytes)
    }

    pub(crate) fn trials_stub(&self) -> proto::trials_client::TrialsClient<Channel> {
        let bytes = self.shared.message_bytes;
        proto::trials_client::TrialsClient::new(self.shared.channel.clone())
            .max_decoding_message_size(bytes)
            .max_encoding_message_size(bytes)
    }

    pub(crate) fn snapshots_stub(&self) -> proto::snapshots_client::SnapshotsClient<Channel> {
        let bytes = self.shared.message_bytes;
        proto::snapshots_client::SnapshotsClient::new(self.shared.channel.clone())
            .max_decoding_message_size(bytes)
            .max_encoding_message_size(bytes)
    }
}

impl ClientBuilder {
    /// Sets the database for all calls. Default: `default`.
    #[must_use]
    pub fn database(mut self, database: impl Into<String>) -> Self {
        self.database = database.into();
        self
    }

    /// Sets the time limit of one attempt; none: wait for ever. Default: 30 s.
    /// [`flush`](crate::Collection::flush) has no limit.
    #[must_use]
    pub fn timeout(mut self, timeout: Option<Duration>) -> Self {
        self.timeout = timeout;
        self
    }

    /// Sets the time limit for making a connection. Default: 5 s.
    #[must_use]
    pub fn connect_timeout(mut self, timeout: Duration) -> Self {
        self.connect_timeout = timeout;
        self
    }

    /// Sets the largest message in either direction. The default is the server's limit,
    /// [`limits::MESSAGE_BYTES_MAX`].
    #[must_use]
    pub fn message_bytes(mut self, bytes: usize) -> Self {
        self.message_bytes = bytes;
        self
    }

    /// Sets how calls are retried while the server is unavailable or gives a retry delay.
    #[must_use]
    pub fn retry(mut self, retry: Retry) -> Self {
        self.retry = retry;
        self
    }

    /// Signs in with a key or a JWT.
    #[must_use]
    pub fn key(mut self, key: impl AsRef<str>) -> Self {
        self.credentials.set_key(key.as_ref());
        self
    }

    /// Signs in as a user.
    #[must_use]
    pub fn password(mut self, user: impl AsRef<str>, password: impl AsRef<str>) -> Self {
        self.credentials.set_password(user.as_ref(), password.as_ref());
        self
    }

    /// Uses TLS and trusts only the authorities in this PEM text. Without it, an `https://`
    /// address trusts those of the system.
    #[must_use]
    pub fn ca(mut self, pem: impl AsRef<[u8]>) -> Self {
        self.credentials.authority = Some(Certificate::from_pem(pem));
        self
    }

    /// Uses TLS and shows a client certificate. Both are PEM texts.
    #[must_use]
    pub fn certificate(mut self, chain: impl AsRef<[u8]>, private_key: impl AsRef<[u8]>) -> Self {
        self.credentials.identity = Some(Identity::from_pem(chain, private_key));
        self
    }

    /// Sends a key or password to another machine even without TLS. Use it where the network
    /// itself encrypts, as a service mesh does.
    #[must_use]
    pub fn allow_plaintext(mut self) -> Self {
        self.credentials.allows_plaintext = true;
        self
    }

    /// Connects to `host:port` or `https://host:port`. It makes one attempt, so that a wrong
    /// address shows at once.
    ///
    /// # Errors
    /// [`Error::Address`], [`Error::Unreachable`], or [`Error::Invalid`] for the credentials.
    pub async fn connect(self, address: &str) -> Result<Client> {
        let endpoint = self.credentials.secure(self.endpoint(address)?, self.connect_timeout)?;
        let authorization = self.credentials.authorization(endpoint.uri())?;
        let channel = endpoint.connect().await.map_err(|error| Error::Unreachable {
            address: address.to_owned(),
            reason: with_tls_hint(root(&error)),
        })?;
        let shared = Shared {
            channel: InterceptedService::new(channel, authorization),
            address: address.to_owned(),
            message_bytes: self.message_bytes,
            retry: self.retry,
            random: Mutex::new(SmallRng::from_os_rng()),
        };
        Ok(Client { shared: Arc::new(shared), database: self.database, timeout: self.timeout })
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

impl std::fmt::Debug for Client {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Client")
            .field("address", &self.shared.address)
            .field("database", &self.database)
            .field("timeout", &self.timeout)
            .finish_non_exhaustive()
    }
}
