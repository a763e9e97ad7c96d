//! Failures in the form of the Connect protocol.

use crate::reply::{self, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use http::header::{RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, StatusCode};
use prost::Message as _;
use schemars::JsonSchema;
use serde::Serialize;
use tonic::{Code, Status};
use tonic_types::StatusExt as _;
use vicinal_transport::status::{code_name, http_status, status};
use vicinal_types::Error;

/// Why a request failed.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Error")]
pub(crate) struct Failure {
    /// The code of gRPC in lower case, such as `not_found`.
    code: String,
    /// The cause, and the way out.
    message: String,
    /// Further facts, as encoded protobuf messages.
    details: Vec<Detail>,
    /// If a cursor or a moment is out of reach: the earliest time in reach, in microseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    earliest_us: Option<String>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ErrorDetail")]
struct Detail {
    /// The name of the message, such as `google.rpc.RetryInfo`.
    #[serde(rename = "type")]
    kind: String,
    /// The message in base64.
    value: String,
}

impl Failure {
    pub(crate) fn of(status: &Status) -> Self {
        let details = tonic_types::Status::decode(status.details()).unwrap_or_default().details;
        let details = details.into_iter().map(|any| Detail {
            kind: any.type_url.rsplit('/').next().unwrap_or_default().to_owned(),
            value: STANDARD_NO_PAD.encode(any.value),
        });
        // Connect spells one name in its own way.
        let code = code_name(status.code()).to_lowercase().replace("cancelled", "canceled");
        let earliest_us =
            status.get_details_error_info().and_then(|mut of| of.metadata.remove("earliest_us"));
        Self { code, message: status.message().to_owned(), details: details.collect(), earliest_us }
    }
}

/// The answer to a request that the server cannot take.
pub fn refusal(error: &Error) -> Response {
    failed(&status(error))
}

/// A refusal that HTTP has a status of its own for.
pub(crate) fn refused(code: StatusCode, error: &Error) -> Response {
    let mut response = refusal(error);
    *response.status_mut() = code;
    response
}

pub(crate) fn failed(status: &Status) -> Response {
    let mut response = reply::json(reply::to_json(&Failure::of(status)));
    *response.status_mut() = http_status(status.code());
    let hint = status.get_details_retry_info().and_then(|info| info.retry_delay);
    let passes = status.code() == Code::Unavailable || status.message().contains("try again");
    if let Some(seconds) = hint.map(|wait| wait.as_secs() + 1).or(passes.then_some(1)) {
        response.headers_mut().insert(RETRY_AFTER, seconds.into());
    }
    if status.code() == Code::Unauthenticated {
        // With `Basic`, a browser would open its own dialog over the console.
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response
}
