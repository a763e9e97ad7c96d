//! A server that answers each call as its message says, and a client of it.

use bytes::{BufMut as _, Bytes};
use http::{HeaderMap, Request, Response};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service as _, StdError};
use tonic::transport::{Channel, Endpoint};
use vicinal_multiplex::{
    Answered, Answerer, Asked, Begun, Limits, Multiplexed, PATH, PREFIX_BYTES, Prepared, Work,
};

pub(crate) const CALLS_MAX: usize = 8;
pub(crate) const GET: &str = "/vicinal.v1.Rows/Get";

/// The commands are `hold`, `fail`, `long`, `excess`, and anything else to have it sent back.
pub(crate) struct Echo {
    pub(crate) seen: Mutex<Vec<Seen>>,
    /// Each `hold` waits for a permit.
    pub(crate) release: Semaphore,
    /// Each call that is running has a clone.
    pub(crate) running: Arc<()>,
    /// A change closes the open streams.
    pub(crate) closing: watch::Sender<()>,
    pub(crate) connections: Mutex<JoinSet<()>>,
    knows_streams: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Seen {
    pub(crate) is_carried: bool,
    pub(crate) path: String,
    pub(crate) headers: HeaderMap,
    pub(crate) message: Bytes,
}

impl Echo {
    pub(crate) async fn start(knows_streams: bool) -> (Arc<Self>, Channel) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = format!("http://{}", listener.local_addr().expect("an address"));
        let (seen, running, closing, connections) = Default::default();
        let echo = Arc::new(Self {
            seen,
            release: Semaphore::new(0),
            running,
            closing,
            connections,
            knows_streams,
        });
        let server = Arc::clone(&echo);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                stream.set_nodelay(true).expect("a socket");
                let echo = Arc::clone(&server);
                let service = service_fn(move |request| Arc::clone(&echo).answer(request));
                let connection = http2::Builder::new(TokioExecutor::new())
                    .serve_connection(TokioIo::new(stream), service);
                server.connections.lock().spawn(async { drop(connection.await) });
            }
        });
        (echo, Endpoint::try_from(address).expect("an address").connect_lazy())
    }

    /// A server, and a channel whose stream is open.
    pub(crate) async fn with_stream() -> (Arc<Self>, Multiplexed) {
        let (echo, channel) = Self::start(true).await;
        let channel = Multiplexed::new(channel);
        echo.await_stream(&channel).await;
        (echo, channel)
    }

    pub(crate) async fn await_stream(&self, channel: &Multiplexed) {
        while !self.seen.lock().drain(..).any(|seen| seen.is_carried) {
            call(channel.clone(), request(GET, "open")).await.expect("an answer");
        }
    }

    pub(crate) async fn await_running(&self, count: usize) {
        while Arc::strong_count(&self.running) != 1 + count {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    async fn answer(
        self: Arc<Self>,
        request: Request<Incoming>,
    ) -> Result<Response<Body>, Infallible> {
        let (head, body) = request.into_parts();
        if head.uri.path() != PATH {
            let message = body.collect().await.expect("a body").to_bytes().slice(PREFIX_BYTES..);
            let asked =
                Asked { path: head.uri.path(), headers: &Arc::new(head.headers.clone()), message };
            return Ok(Response::new(Body::new(framed(&self.begin(asked, false).await.message))));
        }
        if !self.knows_streams {
            return Ok(Status::unimplemented("no such method").into_http());
        }
        let limits = Limits {
            calls_max: CALLS_MAX,
            header_bytes_max: 1_000,
            idle: Duration::from_secs(3_600),
        };
        let mut closing = self.closing.subscribe();
        let closing = async move { drop(closing.changed().await) };
        let refusal = Status::resource_exhausted("too many").into_http::<()>();
        let refusal = Prepared::new(refusal.headers());
        Ok(Answerer::new(limits).open(body, closing, move |asked| match &asked.message[..] {
            b"excess" => Begun::Refused(refusal.clone()),
            _ => Begun::Work(Arc::clone(&self).begin(asked, true)),
        }))
    }

    fn begin(
        self: Arc<Self>,
        Asked { path, headers, message }: Asked<'_>,
        is_carried: bool,
    ) -> Work {
        let (path, headers, running) =
            (path.to_owned(), HeaderMap::clone(headers), Arc::clone(&self.running));
        self.seen.lock().push(Seen { is_carried, path, headers, message: message.clone() });
        Box::pin(async move {
            let _running = running;
            match &message[..] {
                b"hold" => self.release.acquire().await.expect("it stays open").forget(),
                b"fail" => return Status::not_found("so it says").into(),
                b"long" => return Answered { headers: None, message: long() },
                _ => {}
            }
            Answered { headers: None, message }
        })
    }
}

/// An answer of a hundred parts, which differ.
pub(crate) fn long() -> Bytes {
    (0..800_000_u32).flat_map(u32::to_le_bytes).collect()
}

pub(crate) fn framed(message: &[u8]) -> Full<Bytes> {
    let mut bytes = vec![0];
    bytes.put_u32(u32::try_from(message.len()).expect("it is short"));
    Full::new([&bytes, message].concat().into())
}

pub(crate) fn request(path: &str, message: impl AsRef<[u8]>) -> Request<Body> {
    Request::post(path)
        .version(http::Version::HTTP_2)
        .body(Body::new(framed(message.as_ref())))
        .expect("a request")
}

pub(crate) async fn call(
    mut channel: Multiplexed,
    request: Request<Body>,
) -> Result<Bytes, StdError> {
    let response = channel.call(request).await?;
    if let Some(status) = Status::from_header_map(response.headers()) {
        return Err(status.into());
    }
    let whole = response.into_body().collect().await?.to_bytes();
    Ok(Bytes::copy_from_slice(vicinal_multiplex::whole_message(&whole).expect("one message")))
}
