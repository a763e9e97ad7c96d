//! Milvus' REST API v2. A body becomes the request of an RPC, and the handler of that RPC answers it.

mod asked;
mod collections;
mod entities;
mod evolution;
mod printing;
mod routes;
mod searches;
mod values;

use crate::context::Context;
use crate::failure::{Code, Failure, extra_info};
use crate::pairs;
use asked::Asked;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE, RETRY_AFTER};
use http::{HeaderMap, HeaderValue, Response, StatusCode};
use routes::Route;
use serde_json::json;
use tonic::Status;
use vicinal_access::Key;
use vicinal_gate::Rpc;
use vicinal_transport::status::{facts_of, http_status};

/// The most that the header `grpc-timeout` holds.
const TIMEOUT_S_MAX: u64 = 99_999_999;

/// What the path and the headers of a request ask for.
pub struct RestCall {
    route: &'static Route,
    database: String,
    allows_int64: bool,
}

impl RestCall {
    /// The start of all paths.
    pub const PREFIX: &str = "/v2/";

    /// Lists the paths that are served.
    pub fn paths() -> impl Iterator<Item = String> {
        routes::paths()
    }

    /// Finds the call of a path, and gives the credentials and the timeout the form that the gate reads.
    ///
    /// # Errors
    /// `NotFound` with the paths that there are.
    pub fn new(path: &str, headers: &mut HeaderMap) -> Result<Self, Status> {
        let route = routes::find(path).map_err(Status::not_found)?;
        if let Some(mut header) = headers.remove(AUTHORIZATION).and_then(credentials) {
            header.set_sensitive(true);
            headers.insert(AUTHORIZATION, header);
        }
        let text = |name| {
            headers.get(name).map(|text| String::from_utf8_lossy(text.as_bytes()).into_owned())
        };
        let [database, int64, timeout] =
            ["db-name", "accept-type-allow-int64", "request-timeout"].map(text);
        if let Some(seconds) = timeout {
            let seconds: u64 = seconds.parse().map_err(|_| {
                Status::invalid_argument("the header Request-Timeout is no whole number of seconds")
            })?;
            let timeout = HeaderValue::try_from(format!("{}S", seconds.min(TIMEOUT_S_MAX)));
            headers.insert("grpc-timeout", timeout.expect("digits fit a header"));
        }
        let allows_int64 = int64.as_deref().and_then(pairs::flag).unwrap_or(true);
        Ok(Self { route, database: database.unwrap_or_default(), allows_int64 })
    }

    /// The RPC as which it passes the gate.
    pub fn rpc(&self) -> Rpc {
        Rpc::named(self.route.rpc).expect("an RPC of the gate's table")
    }

    pub(crate) async fn answer(self, cx: Context, body: Bytes) -> Response<String> {
        let (call, cx) =
            (cx.native.call().clone(), Context { header_database: self.database, ..cx });
        let outcome = match Asked::read(cx, &body, self.allows_int64) {
            Ok(asked) => (self.route.handler)(asked).await,
            Err(failure) => Err(failure),
        };
        // A request may make several changes or none, so the last one is not its outcome.
        call.record().facts.lock().change_outcome = None;
        outcome.map_or_else(|failure| failed(&failure), |text| response(StatusCode::OK, text))
    }
}

/// The answer to a request of the REST API that is refused with a status of HTTP.
pub fn rest_refusal(status: &Status) -> Response<String> {
    use tonic::Code as Of;
    let codes = [
        (Of::Unauthenticated, 1800),
        (Of::PermissionDenied, 1401),
        (Of::ResourceExhausted, 8),
        (Of::Unavailable, 2),
        (Of::InvalidArgument, 1100),
        (Of::DeadlineExceeded, 10_001),
        (Of::NotFound, 10),
        (Of::Unimplemented, 10),
    ];
    let code =
        codes.into_iter().find(|(ours, _)| *ours == status.code()).map_or(65_535, |(_, code)| code);
    let facts = facts_of(status);
    let body =
        json!({ "code": code, "message": status.message(), "extraInfo": extra_info(&facts) });
    let mut response = response(http_status(status.code()), body.to_string());
    if let Some(wait) = facts.retry_after {
        response.headers_mut().insert(RETRY_AFTER, (wait.as_secs() + 1).into());
    }
    response
}

/// Most failures have the status 200. The gate finds the true one in the extensions.
fn failed(failure: &Failure) -> Response<String> {
    let mut response = match failure.status() {
        Some(status) => response(
            StatusCode::OK,
            json!({ "code": status.code, "message": status.reason, "extraInfo": status.extra_info }).to_string(),
        ),
        None => rest_refusal(&failure.outcome()),
    };
    if failure.code() == Code::Unimplemented {
        *response.status_mut() = StatusCode::OK;
    }
    response.extensions_mut().insert(failure.outcome());
    response
}

fn response(status: StatusCode, json: String) -> Response<String> {
    let mut response = Response::new(json + "\n");
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// Clients send `user:password` as a bearer's token, and an empty one if they have no credentials.
fn credentials(header: HeaderValue) -> Option<HeaderValue> {
    let bearer = header
        .as_bytes()
        .split_at_checked("Bearer".len())
        .filter(|(scheme, _)| scheme.eq_ignore_ascii_case(b"Bearer"));
    match bearer.map(|(_, token)| token.trim_ascii()) {
        Some([]) => None,
        Some(token) if token.contains(&b':') && !token.starts_with(Key::PREFIX.as_bytes()) => {
            HeaderValue::try_from(format!("Basic {}", STANDARD.encode(token))).ok()
        }
        Some(_) | None => Some(header),
    }
}
