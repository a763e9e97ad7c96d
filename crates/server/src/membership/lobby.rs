//! The gRPC port of a node that does not serve yet. It answers the entrance and health.

use crate::door::HEALTH_NAMES;
use crate::entrance::Entrance;
use crate::ports::ACCEPT_PAUSE;
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tonic::Status;
use tonic::codegen::Service as _;
use tonic_health::ServingStatus;
use tonic_health::server::health_reporter;
use vicinal_gate::HEALTH_BYTES_MAX;
use vicinal_transport::Handshakes;
use vicinal_transport::status::status;

/// Connections at once. Further ones wait to be accepted.
const CONNECTIONS_MAX: usize = 256;

/// A connection is closed after this long, so that idle ones keep no node out.
const STAY_MAX: Duration = Duration::from_secs(10);

/// Accepts connections until the future is dropped, which closes them.
pub(super) async fn serve(
    listener: &TcpListener,
    entrance: &Arc<Entrance>,
    handshakes: Handshakes,
) -> Infallible {
    let mut tasks = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept(), if tasks.len() < CONNECTIONS_MAX => match accepted {
                Ok((stream, _)) => {
                    tasks.spawn(converse(stream, Arc::clone(entrance), handshakes.clone()));
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            },
            Some(_) = tasks.join_next(), if !tasks.is_empty() => {}
        }
    }
}

async fn converse(
    stream: TcpStream,
    entrance: Arc<Entrance>,
    handshakes: Handshakes,
) -> io::Result<()> {
    let Some(stream) = entrance.divert(stream, handshakes.timeout).await else { return Ok(()) };
    let (stream, _) = handshakes.accept(stream).await?;
    let (reporter, health) = health_reporter();
    for service in HEALTH_NAMES.iter() {
        reporter.set_service_status(service, ServingStatus::NotServing).await;
    }
    let health = health.max_decoding_message_size(HEALTH_BYTES_MAX);
    let service = service_fn(move |request: http::Request<Incoming>| {
        let (mut health, serving) = (health.clone(), entrance.check_serving());
        async move {
            if request.uri().path().starts_with("/grpc.health.v1.Health/") {
                return health.call(request).await;
            }
            let refusal = serving.err().map(|error| status(&error));
            Ok(refusal.unwrap_or_else(|| Status::unavailable("connect again")).into_http())
        }
    });
    let builder = http2::Builder::new(TokioExecutor::new());
    let serving = builder.serve_connection(TokioIo::new(stream), service);
    tokio::time::timeout(STAY_MAX, serving).await?.map_err(io::Error::other)
}
