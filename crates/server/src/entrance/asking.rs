//! One call to the entrance of another node.

use std::io;
use std::sync::Arc;
use std::time::Duration;
use tonic::transport::Channel;
use tonic::{Code, Response, Status};
use vicinal_api::peer::cluster_client::ClusterClient;
use vicinal_transport::{PATIENCE, Pass, Purpose, cause, channel_over, connect};
use vicinal_types::Clock;

/// How long a call may take. A join makes three changes of the catalogue.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Why a call to an entrance failed.
pub(crate) struct Failure {
    /// A sentence that names the address.
    pub(crate) reason: String,
    /// Whether the server has said no, so that waiting does not help.
    pub(crate) is_final: bool,
}

/// Connects with a pass and makes one call. The server has proved that it has the same pass
/// before the call is sent.
pub(crate) async fn ask<T, F: Future<Output = Result<Response<T>, Status>>>(
    address: &str,
    pass: &Pass,
    clock: &Arc<dyn Clock>,
    call: impl FnOnce(ClusterClient<Channel>) -> F,
) -> Result<T, Failure> {
    let connected = connect(address, pass.name(), &pass.tls(clock), Purpose::Entrance).await;
    let stream = connected.map_err(|error| not_connected(address, pass, &error))?;
    let answering = call(ClusterClient::new(channel_over(stream, PATIENCE.1)));
    let answer = tokio::time::timeout(CALL_TIMEOUT, answering).await;
    let answer = answer.unwrap_or_else(|_| Err(Status::unavailable("no answer in time")));
    answer.map(Response::into_inner).map_err(|status| Failure {
        reason: format!("{address} says: {}", cause(&status)),
        is_final: matches!(status.code(), Code::PermissionDenied | Code::InvalidArgument),
    })
}

fn not_connected(address: &str, pass: &Pass, error: &io::Error) -> Failure {
    let refusal = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    let reason = match (refusal, pass) {
        (None, _) => format!("{address} is not reached: {error}"),
        (Some(rustls::Error::InvalidCertificate(_)), Pass::Token(_)) => format!(
            "{address} does not know the token: it has expired, or is of another cluster; make a new one with `vicinal cluster invite`"
        ),
        (Some(rustls::Error::InvalidCertificate(_)), Pass::Secret(_)) => {
            format!("{address} does not have this secret; give all nodes the same secret file")
        }
        (Some(_), _) => format!(
            "{address} is not the gRPC or peer address of a server with a peer port; check the port, and the section `cluster` of its settings"
        ),
    };
    Failure { reason, is_final: refusal.is_some() }
}
