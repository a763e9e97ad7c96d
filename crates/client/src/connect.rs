//! The client, its settings, and the repetition of failed calls.

mod connections;
mod headers;
mod waits;

use crate::credentials::Credentials;
use crate::error::{Error, Result};
use crate::failed::Failed;
use crate::key_source::KeySource;
use crate::link::{Link, LinkOptions, PING_PAUSE};
use crate::proto;
use crate::retry::{Listener, ModelWaits, Retry, RetryBudget};
use crate::route::{Attempts, Nodes, Routing, Target};
use crate::session::Session;
use rand::rngs::{SmallRng, SysRng};
use rand::{RngExt as _, SeedableRng as _};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::Instant;
use tonic::transport::{Certificate, Identity};
use tonic::{Code, Request, Response, Status};
use vicinal_types::{RequestId, limits};

/// An answer of any type.
type Untyped = Box<dyn std::any::Any + Send>;

type Attempt<'a> = Pin<Box<dyn Future<Output = Result<Response<Untyped>, Status>> + Send + 'a>>;

/// A connection to a server, or to the nodes of a cluster. Clones are cheap, and share the
/// connections and the session. A connection is made again when it breaks.
#[derive(Clone)]
pub struct Client {
    shared: Arc<Shared>,
    database: String,
    pub(crate) timeout: Option<Duration>,
    write_timeout_ms: u32,
    headers: headers::Headers,
    pub(crate) consistency: proto::Consistency,
    pub(crate) balance: proto::Balance,
}

struct Shared {
    servers: Servers,
    key_source: Option<Arc<KeySource>>,
    shows_certificate: bool,
    address: String,
    message_bytes: usize,
    retry: Retry,
    retry_budget: RetryBudget,
    listener: Option<Listener>,
    model_waits: Option<ModelWaits>,
    /// This lock guards only the generator, and is held for one draw.
    random: Mutex<SmallRng>,
    /// This lock guards only the positions.
    session: Mutex<Session>,
}

enum Servers {
    One(Link),
    Several(Arc<Nodes>),
}

/// How to connect; made by [`Client::builder`].
#[derive(Clone, Debug)]
pub struct ClientBuilder {
    database: String,
    timeout: Option<Duration>,
    retry: Retry,
    listener: Option<Listener>,
    model_waits: Option<ModelWaits>,
    link: LinkOptions,
    routing: Routing,
    consistency: proto::Consistency,
    balance: proto::Balance,
}

impl Client {
    /// Connects with default settings to `host:port`, or to a cluster at `a:port,b:port,c:port`.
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
            retry: Retry::default(),
            listener: None,
            model_waits: None,
            link: LinkOptions {
                connect_timeout: Duration::from_secs(5),
                message_bytes: limits::MESSAGE_BYTES_MAX,
                credentials: Credentials::default(),
                connections: 1,
                ping_pause: Some(PING_PAUSE),
                compresses: false,
                multiplexes: true,
            },
            routing: Routing::default(),
            consistency: proto::Consistency::Unspecified,
            balance: proto::Balance::Unspecified,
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

    /// Tells the server how much time each write has. The server then refuses one that would be late,
    /// or answers `DEADLINE_EXCEEDED`. Unlike after a timeout of the client, no write is still unread then.
    #[must_use]
    pub fn with_write_timeout(mut self, timeout: Duration) -> Self {
        self.write_timeout_ms = u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX);
        self
    }

    /// Uses another consistency for reads that name none. The session stays the same.
    #[must_use]
    pub fn with_consistency(mut self, consistency: proto::Consistency) -> Self {
        self.consistency = consistency;
        self
    }

    /// The address or addresses as they were given.
    pub fn address(&self) -> &str {
        &self.shared.address
    }

    /// The given addresses that are not used, because they lead to another cluster than the rest.
    /// Most often the node there has lost its data directory.
    pub fn left_out(&self) -> Vec<String> {
        self.nodes().map(Nodes::left_out).unwrap_or_default()
    }

    pub(crate) fn database(&self) -> String {
        self.database.clone()
    }

    /// Options with a new request id, so that a retried write applies exactly once.
    pub(crate) fn write_options(&self) -> Option<proto::WriteOptions> {
        let RequestId(id) = self.request_id();
        Some(proto::WriteOptions { request_id: id.to_vec(), timeout_ms: self.write_timeout_ms })
    }

    /// Draws the id that makes a write happen once, however often it is sent.
    pub fn request_id(&self) -> RequestId {
        RequestId(self.draw(|random| random.random()))
    }

    fn draw<T>(&self, from: impl FnOnce(&mut SmallRng) -> T) -> T {
        from(&mut self.shared.random.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The nodes, if the client routes its requests.
    pub(crate) fn nodes(&self) -> Option<&Nodes> {
        match &self.shared.servers {
            Servers::One(_) => None,
            Servers::Several(nodes) => Some(nodes),
        }
    }

    pub(crate) fn session(&self) -> MutexGuard<'_, Session> {
        self.shared.session.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends a message to any node, retrying while it is unavailable or gives a retry delay. The
    /// message must be safe to repeat: a read, or a write with a request id.
    pub(crate) async fn call<Q, A, S, F>(&self, message: Q, send: S) -> Result<A>
    where
        Q: Clone + Send,
        A: Send + 'static,
        S: Fn(Link, Request<Q>) -> F + Send,
        F: Future<Output = Result<Response<A>, Status>> + Send,
    {
        Ok(self.call_at(None, message, send).await?)
    }

    /// Like [`call`](Self::call), but prefers the nodes that suit the target.
    pub(crate) async fn call_at<Q, A, S, F>(
        &self,
        target: Option<&Target>,
        message: Q,
        send: S,
    ) -> Result<A, Failed>
    where
        Q: Clone + Send,
        A: Send + 'static,
        S: Fn(Link, Request<Q>) -> F + Send,
        F: Future<Output = Result<Response<A>, Status>> + Send,
    {
        let mut requests = self.requests(message);
        let send = move |link, is_last| -> Attempt<'_> {
            let answer = send(link, requests(is_last));
            Box::pin(async move { Ok(answer.await?.map(|answer| Box::new(answer) as _)) })
        };
        let answer = self.repeat_untyped(target, Box::new(send)).await?;
        Ok(*answer.downcast().expect("every attempt gives this type"))
    }

    /// Makes the request of each attempt. Only one that may be repeated pays for a copy.
    pub(crate) fn requests<Q: Clone>(&self, message: Q) -> impl FnMut(bool) -> Request<Q> {
        let mut message = Some(message);
        move |is_last| {
            let copy = if is_last { message.take() } else { message.clone() };
            self.request(copy.expect("only the last attempt takes it"))
        }
    }

    /// [`repeat`](Self::repeat) for all calls of this crate, so that it is compiled once.
    #[inline(never)]
    fn repeat_untyped<'a>(
        &'a self,
        target: Option<&'a Target>,
        send: Box<dyn FnMut(Link, bool) -> Attempt<'a> + Send + 'a>,
    ) -> Pin<Box<dyn Future<Output = Result<Untyped, Failed>> + Send + 'a>> {
        Box::pin(self.repeat(target, send))
    }

    /// The attempts of [`repeat`](Self::repeat).
    pub(crate) async fn attempt<A, F>(
        &self,
        target: Option<&Target>,
        mut send: impl FnMut(Link, bool) -> F,
    ) -> Result<A, Failed>
    where
        F: Future<Output = Result<Response<A>, Status>>,
    {
        let (retries, mut start) = (self.shared.retry.retries, Instant::now());
        let model_waits = self.shared.model_waits.as_ref();
        let (mut attempt, mut source) = (0, self.shared.key_source.as_deref());
        loop {
            let key = source.map(|source| (source, source.version()));
            let began = Instant::now();
            let outcome = match &self.shared.servers {
                Servers::One(link) => {
                    let is_last = attempt == retries && key.is_none() && model_waits.is_none();
                    let outcome = send(link.clone(), is_last).await;
                    outcome.map_err(|status| Failed::new(&status, self.address()))
                }
                Servers::Several(nodes) => {
                    let send = |link| send(link, false);
                    Box::pin(Attempts::new(nodes, target, retries > 0).run(send)).await
                }
            };
            let failure = match outcome {
                Ok(answer) => {
                    self.shared.retry_budget.note_answer();
                    return Ok(answer.into_inner());
                }
                Err(failure) => Failed { error: self.explained(failure.error), ..failure },
            };
            if let Some((of, version)) =
                key.filter(|_| failure.error.code() == Code::Unauthenticated)
            {
                Box::pin(after_refusal(of, version, failure)).await?;
                source = None;
                continue;
            }
            if let Some((ModelWaits(decide), asked)) = model_waits.zip(failure.model_wait()) {
                tokio::time::sleep(decide(&failure.error, asked)).await;
                start = Instant::now();
                continue;
            }
            let Some(wait) = self.retry_wait(attempt, &failure, start) else { return Err(failure) };
            if let Some(Listener(listen)) = &self.shared.listener {
                listen(&failure.error, began.elapsed());
            }
            tokio::time::sleep(wait).await;
            attempt += 1;
        }
    }

    /// The wait before the next attempt, or none if the failure is final.
    fn retry_wait(&self, attempt: u32, failure: &Failed, start: Instant) -> Option<Duration> {
        let (retry, hint) = (self.shared.retry, failure.retry_after);
        let is_final = failure.error.code() != Code::Unavailable && hint.is_none();
        if attempt == retry.retries || is_final || failure.is_given_up() {
            return None;
        }
        let wait = retry.wait(attempt, hint, self.draw(|random| random.random()));
        let is_late =
            self.timeout.is_some_and(|limit| start.elapsed().saturating_add(wait) > limit);
        // A node of a cluster has waited for a leader itself before it refuses.
        let has_waited = self.nodes().is_some() && matches!(failure.error, Error::Refused { .. });
        let is_in_time = !is_late || hint.is_none() && !has_waited;
        (is_in_time && self.shared.retry_budget.allows(failure)).then_some(wait)
    }

    /// Returns the link for a call that must be sent only once. Of several nodes, it takes one
    /// that has just answered.
    pub(crate) async fn live_link(&self) -> Result<Link> {
        self.refresh_key().await;
        if let Servers::One(link) = &self.shared.servers {
            return Ok(link.clone());
        }
        let check = |link: Link, _| async move {
            link.clone().check_health().await.map(|_| Response::new(link))
        };
        self.call((), check).await
    }

    /// Fetches the key anew, for a call that is not repeated after a refusal.
    pub(crate) async fn refresh_key(&self) {
        if let Some(source) = &self.shared.key_source {
            // The key in use may still be good while its issuer is down. The server decides.
            let _unfetched = source.refresh().await;
        }
    }

    /// Wraps a message with the time limit of one attempt.
    pub(crate) fn request<Q>(&self, message: Q) -> Request<Q> {
        let mut request = self.unhurried(message);
        if let Some(timeout) = self.timeout {
            request.set_timeout(timeout);
        }
        request
    }

    /// Wraps a message without a time limit. Only this client's cluster will take it.
    pub(crate) fn unhurried<Q>(&self, message: Q) -> Request<Q> {
        let mut request = Request::new(message);
        if let Some(nodes) = self.nodes() {
            nodes.address_to_cluster(request.metadata_mut());
        }
        self.headers.add_to(request.metadata_mut());
        request
    }

    /// Unwraps the outcome of a call that was sent once.
    pub(crate) fn answer<A>(&self, outcome: Result<Response<A>, Status>) -> Result<A> {
        outcome
            .map(Response::into_inner)
            .map_err(|status| self.explained(Failed::new(&status, self.address()).into()))
    }

    fn explained(&self, mut error: Error) -> Error {
        if self.shared.shows_certificate {
            error.doubt_certificate();
        }
        error
    }

    pub(crate) fn answer_error(&self, reason: impl Into<String>) -> Error {
        Error::Answer { address: self.address().to_owned(), reason: reason.into() }
    }
}

/// Succeeds if there is a newer key than the one that was refused.
async fn after_refusal(source: &KeySource, version: u64, refusal: Failed) -> Result<(), Failed> {
    match source.replace(version).await {
        Ok(true) => Ok(()),
        Ok(false) => Err(refusal),
        Err(error) => {
            let message = format!("{}; {error}", refusal.error);
            Err(Failed {
                error: Error::Refused { code: Code::Unauthenticated, message },
                ..refusal
            })
        }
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
        self.link.connect_timeout = timeout;
        self
    }

    /// Sets the largest message in either direction. The default is the server's limit,
    /// [`limits::MESSAGE_BYTES_MAX`].
    #[must_use]
    pub fn message_bytes(mut self, bytes: usize) -> Self {
        self.link.message_bytes = bytes;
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
        self.link.credentials.set_key(key.as_ref());
        self
    }

    /// Signs in with the key or JWT that a function gives, so that it can be renewed.
    ///
    /// The function is called when the client connects. After `UNAUTHENTICATED` it is called again,
    /// and the request is repeated once if the key is new. It is also called before a call that
    /// cannot be repeated, and every two seconds during an export. So it should keep a token until
    /// that is about to expire.
    ///
    /// ```no_run
    /// # async fn connect() -> Result<(), vicinal_client::Error> {
    /// let token = || async { std::fs::read_to_string("/var/run/secrets/tokens/vicinal") };
    /// let client = vicinal_client::Client::builder().key_from(token).connect("localhost:7878").await?;
    /// # Ok(())
    /// # }
    /// ```
    #[must_use]
    pub fn key_from<F, E>(mut self, fetch: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<String, E>> + Send + 'static,
        E: std::fmt::Display,
    {
        let source = KeySource::new(Box::new(move || {
            let key = fetch();
            Box::pin(async move { key.await.map_err(|error| error.to_string()) })
        }));
        self.link.credentials.source = Some(Arc::new(source));
        self
    }

    /// Signs in as a user.
    #[must_use]
    pub fn password(mut self, user: impl AsRef<str>, password: impl AsRef<str>) -> Self {
        self.link.credentials.set_password(user.as_ref(), password.as_ref());
        self
    }

    /// Uses TLS and trusts only the authorities in this PEM text. Without it, an `https://`
    /// address trusts those of the system.
    #[must_use]
    pub fn ca(mut self, pem: impl AsRef<[u8]>) -> Self {
        self.link.credentials.authority = Some(Certificate::from_pem(pem));
        self
    }

    /// Uses TLS and shows a client certificate. Both are PEM texts.
    #[must_use]
    pub fn certificate(mut self, chain: impl AsRef<[u8]>, private_key: impl AsRef<[u8]>) -> Self {
        self.link.credentials.identity = Some(Identity::from_pem(chain, private_key));
        self
    }

    /// Sends a key or password to another machine even without TLS. Use it where the network
    /// itself encrypts, as a service mesh does.
    #[must_use]
    pub fn allow_plaintext(mut self) -> Self {
        self.link.credentials.allows_plaintext = true;
        self
    }

    /// Sets the consistency of reads that name none. Default: `Strong`. For `Session`, the client
    /// keeps the positions of its writes and reads.
    #[must_use]
    pub fn consistency(mut self, consistency: proto::Consistency) -> Self {
        self.consistency = consistency;
        self
    }

    /// Sets how reads that name no policy choose among replicas. Default: the cluster's
    /// `cluster.balance`.
    #[must_use]
    pub fn balance(mut self, balance: proto::Balance) -> Self {
        self.balance = balance;
        self
    }

    /// Sets how many of 100 searches may also be sent to a second replica when they are slow.
    /// Default: the cluster's `cluster.hedge_percent`.
    #[must_use]
    pub fn hedge_percent(mut self, percent: u32) -> Self {
        self.routing.hedge_percent = Some(percent);
        self
    }

    /// Sets whether the client also uses the addresses that the nodes advertise. By default it does
    /// if it is given several addresses. With one it talks to that address alone, which may be a
    /// load balancer.
    #[must_use]
    pub fn discover(mut self, discovers: bool) -> Self {
        self.routing.discovers = Some(discovers);
        self
    }

    /// Connects to `host:port` or `https://host:port`. It makes one attempt, so that a wrong
    /// address shows at once.
    ///
    /// Several addresses of one cluster are separated by commas. It is enough that one answers.
    ///
    /// # Errors
    /// [`Error::Address`], [`Error::Unreachable`], or [`Error::Invalid`] for the credentials.
    pub async fn connect(self, address: &str) -> Result<Client> {
        self.connect_boxed(address).await
    }

    /// The body of an `async fn` is compiled in each crate that calls it. The box keeps it here.
    fn connect_boxed(
        self,
        address: &str,
    ) -> Pin<Box<dyn Future<Output = Result<Client>> + Send + '_>> {
        Box::pin(self.reach(address))
    }

    async fn reach(self, address: &str) -> Result<Client> {
        let key_source = self.link.credentials.source.clone();
        if let Some(source) = &key_source {
            source.refresh().await?;
        }
        let shows_certificate = self.link.credentials.identity.is_some();
        let servers = if address.contains(',') || self.routing.discovers == Some(true) {
            let addresses: Vec<_> = address.split(',').map(str::trim).collect();
            Nodes::connect(&addresses, self.link.clone(), self.routing).await.map(Servers::Several)
        } else {
            self.link.connect(address).await.map(Servers::One)
        };
        let servers = servers.map_err(|mut error| {
            if shows_certificate {
                error.doubt_certificate();
            }
            error
        })?;
        // Not from the thread's generator: forked processes share its state, and would draw the same request ids.
        let random = SmallRng::try_from_rng(&mut SysRng).expect("the system has random bytes");
        let shared = Arc::new(Shared {
            servers,
            key_source,
            shows_certificate,
            address: address.to_owned(),
            message_bytes: self.link.message_bytes,
            retry: self.retry,
            retry_budget: RetryBudget::default(),
            listener: self.listener,
            model_waits: self.model_waits,
            random: Mutex::new(random),
            session: Mutex::default(),
        });
        let Self { database, timeout, consistency, balance, .. } = self;
        Ok(Client {
            shared,
            database,
            timeout,
            write_timeout_ms: 0,
            headers: headers::Headers::default(),
            consistency,
            balance,
        })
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
