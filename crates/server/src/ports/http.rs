//! The HTTP port: /metrics, /healthz, /readyz and the profiles below /debug. All else goes to the
//! door for HTTP.

mod acceptor;
mod connection;
mod debug;

use crate::entrance::Entrance;
use crate::rest::RestDoor;
use ::http::uri::Authority;
use ::http::{HeaderMap, Method, Request, Response, StatusCode, header};
use acceptor::{Acceptor, Arrival};
use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use std::net::IpAddr;
use std::sync::{Arc, Weak};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;
use vicinal_config::{AuthRequired, Config};
use vicinal_gate::Auth;
use vicinal_gate::{Requirement, Rpc};
use vicinal_http::{Body, Browsers, HttpDoor, is_from_browser};
use vicinal_observe::{Recorder, Scrape};
use vicinal_service::Service;
use vicinal_transport::Remote;
use vicinal_transport::status;
use vicinal_transport::{Connections, Handshakes};
use vicinal_types::Error;

/// How far the server has come in its life.
#[derive(Clone)]
pub(crate) enum Life {
    /// The models start, or the engine reads its files and replays the log. The text says which.
    Opening(&'static str),
    /// A node with a peer port opens its engine, or is not in its cluster yet.
    Entering(Arc<Entrance>),
    /// Requests are served.
    Serving(Arc<Service>, Arc<HttpDoor>, Arc<RestDoor>),
    /// No new requests are taken.
    Stopping(Weak<Auth>),
}

/// Everything that the port shows.
pub(crate) struct HttpPort {
    /// How far the server has come in its life.
    life: watch::Receiver<Life>,
    /// The process's counters and histograms.
    recorder: Recorder,
    config: Config,
    /// The places of the API's connections.
    connections: Arc<Connections>,
    /// The places of all others.
    probes: Arc<Semaphore>,
    /// Each connection of the API has a receiver. `true` cuts them off.
    busy: watch::Sender<bool>,
}

impl HttpPort {
    pub(crate) fn new(
        config: &Config,
        life: watch::Receiver<Life>,
        recorder: Recorder,
        connections: Arc<Connections>,
    ) -> Self {
        let probes = Arc::new(Semaphore::new(config.http.max_connections));
        let (config, busy) = (config.clone(), watch::Sender::new(false));
        Self { life, recorder, config, connections, probes, busy }
    }

    /// Once the server stops: lets the API's requests finish, and cuts them off at the deadline.
    pub(crate) async fn finish(&self, deadline: Instant) {
        if tokio::time::timeout_at(deadline, self.busy.closed()).await.is_err() {
            tracing::warn!("HTTP requests were cut off: server.shutdown_grace_ms is over");
            self.busy.send_replace(true);
            self.busy.closed().await;
        }
    }

    /// Begins to accept connections. The future serves them until it is dropped.
    pub(crate) fn open(
        self: &Arc<Self>,
        listener: TcpListener,
        handshakes: Handshakes,
    ) -> std::io::Result<impl Future<Output = ()> + use<>> {
        let acceptor = Acceptor::start(Arc::clone(self), listener, handshakes.clone())?;
        Ok(Arc::clone(self).serve(acceptor, handshakes))
    }

    async fn serve(self: Arc<Self>, mut acceptor: Acceptor, handshakes: Handshakes) {
        let mut tasks = JoinSet::new();
        tasks.spawn(debug::end_profiles_at_stop(self.life.clone()));
        loop {
            let Arrival { stream, seat } = tokio::select! {
                arrival = acceptor.next() => arrival,
                Some(_) = tasks.join_next(), if !tasks.is_empty() => continue,
            };
            let (port, handshakes) = (Arc::clone(&self), handshakes.clone());
            tasks.spawn(async move {
                let served =
                    async { port.converse(TcpStream::from_std(stream)?, &handshakes, seat).await };
                if let Err(error) = served.await {
                    tracing::debug!(%error, "an HTTP connection ended early");
                }
            });
        }
    }

    async fn api(&self, request: Request<Incoming>, remote: Arc<Remote>) -> Response<Body> {
        let door = match &*self.life.borrow() {
            Life::Serving(_, door, rest) => Ok((Arc::clone(door), Arc::clone(rest))),
            Life::Opening(_) | Life::Entering(_) => Err("the server is not ready; see /readyz"),
            Life::Stopping(_) => Err("the server is shutting down"),
        };
        let is_rest = RestDoor::serves(request.uri().path());
        match door {
            Ok((_, rest)) if is_rest => Box::pin(rest.answer(request.map(Body::new), remote)).await,
            Err(reason) if is_rest => RestDoor::refusal(&Error::unavailable(reason)),
            Ok((door, _)) => door.answer(request.map(Body::new), remote).await,
            Err(reason) => vicinal_http::refusal(&Error::unavailable(reason)),
        }
    }

    async fn probe(
        &self,
        request: &Request<Incoming>,
        remote: &Arc<Remote>,
    ) -> Response<Full<Bytes>> {
        if !matches!(*request.method(), Method::GET | Method::HEAD) {
            return text(StatusCode::METHOD_NOT_ALLOWED, "only GET is answered here\n");
        }
        let route = Rpc::route(request.uri().path());
        if let Err(error) = self.admit(route, request.headers(), remote).await {
            return refusal(&error);
        }
        match route {
            Rpc::HEALTHZ => text(StatusCode::OK, "ok\n"),
            Rpc::READYZ => self.readiness(request.uri().query().unwrap_or_default()),
            Rpc::METRICS => self.metrics().await,
            Rpc::DEBUG_CPU | Rpc::DEBUG_HEAP | Rpc::DEBUG_TASKS => {
                self.debug(route, request).await.unwrap_or_else(|error| refusal(&error))
            }
            _ => text(
                StatusCode::NOT_FOUND,
                "there are /console, /openapi.json, /metrics, /healthz, /readyz, /debug/cpu, /debug/heap and /debug/tasks\n",
            ),
        }
    }

    /// Passes a request through the same check as those of gRPC.
    async fn admit(
        &self,
        route: Rpc,
        headers: &HeaderMap,
        remote: &Arc<Remote>,
    ) -> Result<(), Error> {
        // Prometheus may call an open server by any name, and a web page may not.
        if is_from_browser(headers) && self.is_open()? {
            Browsers::new(&self.config).check_host(headers)?;
        }
        let Config { http, auth, server, metrics, .. } = &self.config;
        let is_loopback = http.address.ip().is_loopback();
        let is_direct =
            names_loopback(headers) && !OF_PROXIES.iter().any(|name| headers.contains_key(*name));
        let is_local = is_loopback
            && auth.required == AuthRequired::Auto
            && metrics.open_on_loopback
            && is_direct;
        if route.requirement() == Requirement::Nothing || (route == Rpc::METRICS && is_local) {
            return Ok(());
        }
        let may_be_open = (is_loopback || server.insecure) && !self.config.needs_credentials();
        let auth = match &*self.life.borrow() {
            // Users are not known yet, and no metric names a collection yet.
            Life::Opening(_) | Life::Entering(_)
                if route == Rpc::METRICS && may_be_open && !remote.skips_tls =>
            {
                return Ok(());
            }
            Life::Opening(_) | Life::Entering(_) => None,
            Life::Serving(service, ..) => Some(Arc::clone(service.auth())),
            Life::Stopping(auth) => auth.upgrade(),
        };
        let auth =
            auth.ok_or_else(|| Error::unavailable("the server is not ready; see /readyz"))?;
        let record = auth.records.start(route, Arc::clone(remote), headers);
        let admitted = auth.admit(&record, headers).await;
        drop(record.conclude(status::code_of(&admitted)));
        admitted.map(drop)
    }

    /// Whether it has no users, or does not know yet.
    fn is_open(&self) -> Result<bool, Error> {
        match &*self.life.borrow() {
            Life::Serving(service, ..) => service.auth().is_open(),
            Life::Opening(_) | Life::Entering(_) | Life::Stopping(_) => {
                Ok(!self.config.needs_credentials())
            }
        }
    }

    /// With the query `writes`, the node must also reach a majority.
    fn readiness(&self, query: &str) -> Response<Full<Bytes>> {
        let reason = match &*self.life.borrow() {
            Life::Opening(step) => Some(format!("not ready: {step}\n")),
            Life::Stopping(_) => Some("not ready: the server is shutting down\n".to_owned()),
            Life::Entering(entrance) => Some(format!("not ready: {}\n", entrance.waits_for.lock())),
            Life::Serving(service, ..) => {
                let engine = service.engine();
                let is_for_writes = query.split(['&', '=']).any(|word| word == "writes");
                let reaches =
                    || if is_for_writes { engine.check_reaches_majority() } else { Ok(()) };
                match (engine.failure(), engine.check_ready().and_then(|()| reaches())) {
                    (Some(reason), _) => Some(format!("not ready: writes are refused: {reason}\n")),
                    (None, ready) => ready.err().map(|reason| format!("not ready: {reason}\n")),
                }
            }
        };
        match reason {
            Some(reason) => text(StatusCode::SERVICE_UNAVAILABLE, reason),
            None => text(StatusCode::OK, "ready\n"),
        }
    }

    async fn metrics(&self) -> Response<Full<Bytes>> {
        let (life, recorder) = (self.life.borrow().clone(), self.recorder.clone());
        let render = move || {
            let scrape = match life {
                Life::Serving(service, ..) => service.scrape()?,
                Life::Opening(_) | Life::Entering(_) | Life::Stopping(_) => Scrape::default(),
            };
            Ok::<_, Error>(recorder.text(&scrape))
        };
        match tokio::task::spawn_blocking(render).await {
            Ok(Ok(body)) => text(StatusCode::OK, body),
            Ok(Err(error)) => text(StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")),
            Err(error) => text(StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")),
        }
    }
}

/// The headers by which proxies show themselves.
const OF_PROXIES: [&str; 6] =
    ["forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip"];

/// Says whether the header `Host` names this machine. A web page that points its own name at
/// loopback still sends that name.
fn names_loopback(headers: &HeaderMap) -> bool {
    let host = headers.get(header::HOST).and_then(|host| Authority::try_from(host.as_bytes()).ok());
    host.is_some_and(|host| {
        let name = host.host().trim_matches(['[', ']']);
        name.eq_ignore_ascii_case("localhost")
            || name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    })
}

fn refusal(error: &Error) -> Response<Full<Bytes>> {
    let mut response = text(status::http_code(error.kind()), format!("{}\n", error.message()));
    if response.status() == StatusCode::UNAUTHORIZED {
        let schemes = header::HeaderValue::from_static("Basic realm=\"vicinal\", Bearer");
        response.headers_mut().insert(header::WWW_AUTHENTICATE, schemes);
    }
    if let Some(wait) = error.retry_hint() {
        response.headers_mut().insert(header::RETRY_AFTER, (wait.as_secs() + 1).into());
    }
    response
}

fn text(status: StatusCode, body: impl Into<Bytes>) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    let kind = header::HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");
    response.headers_mut().insert(header::CONTENT_TYPE, kind);
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body_util::BodyExt as _;

    #[tokio::test]
    async fn a_server_that_opens_or_stops_is_not_ready_and_says_why() {
        let (life, receiver) = watch::channel(Life::Opening("it is being opened"));
        let recorder = Recorder::of_process().expect("the process's recorder");
        let port =
            HttpPort::new(&Config::default(), receiver, recorder, Arc::new(Connections::new(1)));
        let check = async |expected: &str| {
            let answer = port.readiness("");
            assert_eq!(answer.status(), StatusCode::SERVICE_UNAVAILABLE);
            let body = answer.into_body().collect().await.expect("a body").to_bytes();
            let text = String::from_utf8_lossy(&body).into_owned();
            assert!(text.contains(expected), "{text}");
        };
        check("is being opened").await;
        life.send_replace(Life::Stopping(Weak::new()));
        check("shutting down").await;
        assert_eq!(port.metrics().await.status(), StatusCode::OK);
    }
}
