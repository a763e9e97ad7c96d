//! The only place where an error becomes a gRPC code.

use http::StatusCode;
use std::any::Any;
use std::collections::HashMap;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};
use vicinal_types::{Error, ErrorFacts, ErrorKind, Reason};

/// Bytes of a message. Clients take 8 KiB of headers by default, and it is there twice: in base64
/// among the details, and percent-encoded.
const MESSAGE_BYTES_MAX: usize = 2_048;

/// Bytes of the percent-encoded copy.
const ESCAPED_BYTES_MAX: usize = 4_096;

/// Turns an error into the code, the message and the details that the client sees.
///
/// Causes go only to the log, because they mention files and internals.
pub fn status(error: &Error) -> Status {
    let code = code(error.kind());
    if is_ours(code) {
        tracing::warn!(%code, error = %error, "request failed");
    }
    status_with(code, error.message(), error.facts())
}

/// A status that carries facts, as `google.rpc.ErrorInfo` and `RetryInfo`.
pub fn status_with(code: Code, message: &str, facts: ErrorFacts) -> Status {
    let mut metadata = HashMap::new();
    metadata.insert(ErrorFacts::MAY_BE_APPLIED.to_owned(), facts.may_be_applied.to_string());
    let mut details = ErrorDetails::new();
    if let Some(micros) = facts.earliest_micros {
        metadata.insert(ErrorFacts::EARLIEST_US.to_owned(), micros.to_string());
    } else if facts.retry_after.is_some() {
        details.set_retry_info(facts.retry_after);
    }
    details.set_error_info(facts.reason.name(), ErrorFacts::DOMAIN, metadata);
    Status::with_error_details(code, shortened(message), details)
}

/// The facts of any status. If it carries none, they follow from its code and its phrases.
pub fn facts_of(status: &Status) -> ErrorFacts {
    let details = status.get_error_details();
    let retry_after = details.retry_info().and_then(|info| info.retry_delay);
    if let Some(info) = details.error_info().filter(|info| info.domain == ErrorFacts::DOMAIN) {
        let value = |key: &str| info.metadata.get(key).map(String::as_str);
        return ErrorFacts {
            reason: Reason::named(&info.reason),
            may_be_applied: value(ErrorFacts::MAY_BE_APPLIED) == Some("true"),
            retry_after,
            earliest_micros: value(ErrorFacts::EARLIEST_US).and_then(|text| text.parse().ok()),
        };
    }
    let code = status.code();
    let kind = if is_ours(code) || code == Code::Cancelled {
        ErrorKind::Internal
    } else {
        kind(code).unwrap_or(ErrorKind::Invalid)
    };
    ErrorFacts { retry_after, ..ErrorFacts::from_phrases(kind, status.message()) }
}

/// Whether a status has this reason.
pub fn has_reason(status: &Status, reason: Reason) -> bool {
    facts_of(status).reason == reason
}

/// A handler's outcome in tonic's types.
pub fn answer<T>(outcome: Result<T, Error>) -> Result<tonic::Response<T>, Status> {
    outcome.map(tonic::Response::new).map_err(|error| status(&error))
}

/// Turns another node's answer back into an error. None if the connection failed instead.
pub fn error_of(status: &Status) -> Option<Error> {
    // A status that was received has no cause, unlike one that tonic made up.
    if std::error::Error::source(status).is_some() {
        return None;
    }
    Some(Error::new(kind(status.code())?, status.message()).with_facts(facts_of(status)))
}

/// The kind for each code that a node refuses with.
fn kind(code: Code) -> Option<ErrorKind> {
    Some(match code {
        Code::InvalidArgument | Code::FailedPrecondition => ErrorKind::Invalid,
        Code::NotFound => ErrorKind::NotFound,
        Code::AlreadyExists => ErrorKind::AlreadyExists,
        Code::Aborted => ErrorKind::Conflict,
        Code::ResourceExhausted | Code::OutOfRange => ErrorKind::Exhausted,
        Code::Unavailable => ErrorKind::Unavailable,
        Code::DeadlineExceeded => ErrorKind::Deadline,
        Code::DataLoss => ErrorKind::Corrupt,
        Code::Internal => ErrorKind::Internal,
        Code::Unauthenticated => ErrorKind::Unauthenticated,
        Code::PermissionDenied => ErrorKind::Denied,
        Code::Ok | Code::Cancelled | Code::Unknown | Code::Unimplemented => return None,
    })
}

/// Corrects a status that tonic made because it could not read the request's message.
pub fn corrected(answer: &Status, message_bytes: usize) -> Option<Status> {
    match (answer.code(), answer.message()) {
        // The gRPC documentation says that libraries never return OUT_OF_RANGE.
        (Code::OutOfRange, _) => Some(status(&Error::exhausted(format!(
            "the request's message is longer than {message_bytes} bytes, the limit of limits.message_bytes; send less at once"
        )))),
        // A client that hedges cancels many requests this early. That is no fault of the server.
        (Code::Internal, "Missing request message.") => {
            let message = "the request ended before its message arrived";
            Some(status_with(Code::Cancelled, message, ErrorFacts::default()))
        }
        _ => None,
    }
}

/// The message, cut off where a hostile name would make the headers too large.
fn shortened(message: &str) -> String {
    let mut escaped_bytes = 0;
    let is_beyond = |byte: u8| {
        escaped_bytes += if byte.is_ascii_alphanumeric() { 1 } else { 3 };
        escaped_bytes > ESCAPED_BYTES_MAX
    };
    let end = message.bytes().position(is_beyond).unwrap_or(message.len()).min(MESSAGE_BYTES_MAX);
    if end == message.len() {
        return message.to_owned();
    }
    let start = &message[..message.floor_char_boundary(end)];
    format!("{start}… ({} bytes)", message.len())
}

/// The code for each kind of error.
fn code(kind: ErrorKind) -> Code {
    match kind {
        ErrorKind::Invalid => Code::InvalidArgument,
        ErrorKind::NotFound => Code::NotFound,
        ErrorKind::AlreadyExists => Code::AlreadyExists,
        ErrorKind::Conflict => Code::Aborted,
        ErrorKind::Exhausted => Code::ResourceExhausted,
        ErrorKind::Unavailable => Code::Unavailable,
        ErrorKind::Deadline => Code::DeadlineExceeded,
        ErrorKind::Cancelled => Code::Cancelled,
        ErrorKind::Corrupt => Code::DataLoss,
        ErrorKind::Internal => Code::Internal,
        ErrorKind::Unauthenticated => Code::Unauthenticated,
        ErrorKind::Denied => Code::PermissionDenied,
    }
}

/// The code of an outcome.
pub fn code_of<T>(outcome: &Result<T, Error>) -> Code {
    outcome.as_ref().map_or_else(|error| code(error.kind()), |_| Code::Ok)
}

/// The HTTP status for each kind of error.
pub fn http_code(kind: ErrorKind) -> StatusCode {
    http_status(code(kind))
}

/// The HTTP status for each code.
pub fn http_status(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => {
            StatusCode::BAD_REQUEST
        }
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::NotFound | Code::Unimplemented => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unavailable | Code::Cancelled => StatusCode::SERVICE_UNAVAILABLE,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::DataLoss | Code::Internal | Code::Unknown => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

/// Whether a code means that something is wrong with this node, not with the request.
pub fn is_ours(code: Code) -> bool {
    matches!(code, Code::Internal | Code::DataLoss | Code::Unknown)
}

/// The code's name as the gRPC documentation spells it, for metrics and logs.
pub fn code_name(code: Code) -> &'static str {
    match code {
        Code::Ok => "OK",
        Code::Cancelled => "CANCELLED",
        Code::Unknown => "UNKNOWN",
        Code::InvalidArgument => "INVALID_ARGUMENT",
        Code::DeadlineExceeded => "DEADLINE_EXCEEDED",
        Code::NotFound => "NOT_FOUND",
        Code::AlreadyExists => "ALREADY_EXISTS",
        Code::PermissionDenied => "PERMISSION_DENIED",
        Code::ResourceExhausted => "RESOURCE_EXHAUSTED",
        Code::FailedPrecondition => "FAILED_PRECONDITION",
        Code::Aborted => "ABORTED",
        Code::OutOfRange => "OUT_OF_RANGE",
        Code::Unimplemented => "UNIMPLEMENTED",
        Code::Internal => "INTERNAL",
        Code::Unavailable => "UNAVAILABLE",
        Code::DataLoss => "DATA_LOSS",
        Code::Unauthenticated => "UNAUTHENTICATED",
    }
}

/// A panic's message.
pub fn panic_text(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("no text")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_has_its_code_and_keeps_its_sentence() {
        let check = |error: Error, expected: Code| {
            let status = status(&error);
            assert_eq!(status.code(), expected);
            assert_eq!(status.message(), error.message());
        };
        check(Error::invalid("a"), Code::InvalidArgument);
        check(Error::not_found("b"), Code::NotFound);
        check(Error::already_exists("c"), Code::AlreadyExists);
        check(Error::conflict("d"), Code::Aborted);
        check(Error::exhausted("e"), Code::ResourceExhausted);
        check(Error::unavailable("f"), Code::Unavailable);
        check(Error::deadline("g"), Code::DeadlineExceeded);
        check(Error::cancelled("h"), Code::Cancelled);
        check(Error::corrupt("i"), Code::DataLoss);
        check(Error::internal("j"), Code::Internal);
    }

    #[test]
    fn a_hint_when_to_come_again_travels_as_retry_info() {
        let wait = std::time::Duration::from_millis(1_500);
        let shown = status(&Error::exhausted("full").retry_after(wait));
        assert_eq!((shown.code(), shown.message()), (Code::ResourceExhausted, "full"));
        let info = shown.get_details_retry_info().expect("a hint");
        assert_eq!(info.retry_delay, Some(wait));
        assert!(status(&Error::exhausted("full")).get_details_retry_info().is_none());
    }

    #[test]
    fn an_error_of_another_node_differs_from_a_broken_connection() {
        let wait = std::time::Duration::from_millis(20);
        let error = error_of(&status(&Error::exhausted("full").retry_after(wait))).expect("one");
        assert_eq!(
            (error.kind(), error.message(), error.retry_hint()),
            (ErrorKind::Exhausted, "full", Some(wait))
        );
        assert!(error_of(&Status::from_error(std::io::Error::other("reset").into())).is_none());
    }

    #[test]
    fn giant_names_do_not_make_giant_headers() {
        let name = "ä".repeat(1 << 20);
        let shown = status(&Error::not_found(format!("there is no collection `{name}`")));
        assert!(shown.message().len() < 3_000 && shown.message().ends_with("bytes)"));
        let response = shown.into_http::<()>();
        let bytes: usize = response.headers().values().map(http::HeaderValue::len).sum();
        assert!(bytes < 7_500, "{bytes}");
    }

    #[test]
    fn facts_reach_another_node_whatever_the_sentence_says() {
        let check = |error: Error| {
            let sent = status(&error);
            assert!(has_reason(&sent, error.reason()));
            assert_eq!(error_of(&sent).expect("a refusal").facts(), error.facts());
        };
        for reason in Reason::ALL {
            check(
                Error::exhausted("the server is overloaded; it may still happen").because(*reason),
            );
            check(Error::unavailable("other words").because(*reason).in_doubt());
        }
        check(Error::invalid("too early").reaching_back_to(7));
    }

    #[test]
    fn a_status_without_fields_is_read_by_its_code_and_phrases() {
        let check = |status: Status, reason, may_be_applied| {
            let expected = ErrorFacts { reason, may_be_applied, ..ErrorFacts::default() };
            assert_eq!(facts_of(&status), expected, "{status}");
        };
        check(Status::resource_exhausted("the server is overloaded"), Reason::Overloaded, false);
        check(Status::not_found("no `the server is overloaded`"), Reason::Other, false);
        check(Status::unavailable("the write is applied, but"), Reason::Other, true);
        check(Status::unavailable("connect again"), Reason::Other, false);
        check(Status::unimplemented("no such call"), Reason::Other, false);
        for code in
            [Code::Internal, Code::Unknown, Code::DataLoss, Code::Cancelled, Code::DeadlineExceeded]
        {
            check(Status::new(code, "cut short"), Reason::Other, true);
        }
    }

    #[test]
    fn causes_are_not_shown_to_clients() {
        let cause = std::io::Error::other("/secret/path");
        let shown = status(&Error::corrupt("segment 3 cannot be read").caused_by(cause));
        assert_eq!(shown.message(), "segment 3 cannot be read");
    }
}
