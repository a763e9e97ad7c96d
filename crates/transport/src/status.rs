//! The only place where an error becomes a gRPC code.

use http::StatusCode;
use std::any::Any;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};
use vicinal_types::{Error, ErrorKind};

/// Bytes of a message; percent-encoding may triple them, and clients take 8 KiB
/// of headers by default.
const MESSAGE_BYTES_MAX: usize = 2_048;

/// The key of an error's detail that says how far back the past goes.
const EARLIEST_US: &str = "earliest_us";

/// Turns an error into the code and message that the client sees.
///
/// Causes go only to the log, because they mention files and internals.
pub fn status(error: &Error) -> Status {
    let code = code(error.kind());
    if is_ours(code) {
        tracing::warn!(%code, error = %error, "request failed");
    }
    let message = shortened(error.message());
    if let Some(micros) = error.earliest_micros() {
        let earliest = [(EARLIEST_US.to_owned(), micros.to_string())];
        let details = ErrorDetails::with_error_info("OUT_OF_REACH", "vicinal", earliest);
        return Status::with_error_details(code, message, details);
    }
    match error.retry_hint() {
        Some(wait) => {
            Status::with_error_details(code, message, ErrorDetails::with_retry_info(Some(wait)))
        }
        None => Status::new(code, message),
    }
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
    let kind = match status.code() {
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
    };
    let earliest = status
        .get_details_error_info()
        .and_then(|info| info.metadata.get(EARLIEST_US)?.parse().ok());
    let error =
        earliest.into_iter().fold(Error::new(kind, status.message()), Error::reaching_back_to);
    Some(match status.get_details_retry_info().and_then(|info| info.retry_delay) {
        Some(wait) => error.retry_after(wait),
        None => error,
    })
}

/// Corrects a status that tonic made because it could not read the request's message.
pub fn corrected(answer: &Status, message_bytes: usize) -> Option<Status> {
    match (answer.code(), answer.message()) {
        // The gRPC documentation says that libraries never return OUT_OF_RANGE.
        (Code::OutOfRange, _) => Some(Status::resource_exhausted(format!(
            "the request's message is longer than {message_bytes} bytes, the limit of limits.message_bytes; send less at once"
        ))),
        // A client that hedges cancels many requests this early. That is no fault of the server.
        (Code::Internal, "Missing request message.") => {
            Some(Status::cancelled("the request ended before its message arrived"))
        }
        _ => None,
    }
}

/// The message, cut off where a hostile name would make the headers too large.
fn shortened(message: &str) -> String {
    if message.len() <= MESSAGE_BYTES_MAX {
        return message.to_owned();
    }
    let start = &message[..message.floor_char_boundary(MESSAGE_BYTES_MAX)];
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
    }

    #[test]
    fn causes_are_not_shown_to_clients() {
        let cause = std::io::Error::other("/secret/path");
        let shown = status(&Error::corrupt("segment 3 cannot be read").caused_by(cause));
        assert_eq!(shown.message(), "segment 3 cannot be read");
    }
}
