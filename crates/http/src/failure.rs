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
use vicinal_transport::status::{code_name, facts_of, http_status, status};
use vicinal_types::{Error, Reason};

/// Why a request failed.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Error")]
pub(crate) struct Failure {
    /// The code of gRPC in lower case, such as `not_found`.
    code: String,
    /// The cause, and the way out.
    message: String,
    /// A stable name for the cause, such as `OVERLOADED`. It is `OTHER` if the code says all.
    reason: String,
    /// Whether a write may have taken effect, or still may, also in part. It says nothing of a read.
    may_be_applied: bool,
    /// The milliseconds after which the same request may succeed, if the server knows.
    #[serde(skip_serializing_if = "Option::is_none")]
    retry_after_ms: Option<u32>,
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
        let facts = facts_of(status);
        Self {
            code,
            message: status.message().to_owned(),
            reason: facts.reason.name().to_owned(),
            may_be_applied: facts.may_be_applied,
            retry_after_ms: facts.retry_after_ms(),
            details: details.collect(),
            earliest_us: facts.earliest_micros.map(|micros| micros.to_string()),
        }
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
    if let Some(seconds) = retry_after_s(status) {
        response.headers_mut().insert(RETRY_AFTER, seconds.into());
    }
    if status.code() == Code::Unauthenticated {
        // With `Basic`, a browser would open its own dialog over the console.
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response
}

/// The header `Retry-After`. It says one second if waiting helps and the time is unknown.
fn retry_after_s(status: &Status) -> Option<u64> {
    let facts = facts_of(status);
    let is_transient = matches!(status.code(), Code::Unavailable | Code::Aborted)
        || matches!(facts.reason, Reason::Overloaded | Reason::Busy | Reason::ModelFailed);
    facts.retry_after.map(|wait| wait.as_secs() + 1).or(is_transient.then_some(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_header_retry_after_follows_from_the_fields_90() {
        let check = |error: Error, expected| assert_eq!(retry_after_s(&status(&error)), expected);
        check(Error::conflict("any words"), Some(1));
        check(Error::exhausted("any words").because(Reason::Busy), Some(1));
        check(Error::exhausted("try again"), None);
        check(Error::invalid("there is no column `try again`"), None);
    }
}
