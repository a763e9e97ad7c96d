//! The client's errors.

use std::error::Error as _;
use tonic::{Code, Status};

/// Why a call failed: one sentence, and a code to act on. [`detailed`](crate::detailed) gives more.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The address is invalid.
    #[error("`{address}` is not an address: {reason}; write host:port, for example 127.0.0.1:7878")]
    Address {
        /// The address as given.
        address: String,
        /// Why it is invalid.
        reason: String,
    },
    /// No server answers at the address, or the connection broke.
    #[error("cannot reach the server at {address}: {reason}{}", advice(.reason))]
    Unreachable {
        /// Where the server was expected.
        address: String,
        /// The system's error message.
        reason: String,
    },
    /// The answer did not come in time.
    #[error("no answer from {address} in time; allow a longer timeout or ask for less")]
    Timeout {
        /// Where the server is.
        address: String,
    },
    /// The server refused.
    #[error("{message}")]
    Refused {
        /// The server's gRPC code.
        code: Code,
        /// The server's message.
        message: String,
    },
    /// The client rejected the request before sending it.
    #[error("{0}")]
    Invalid(String),
    /// The answer violates the protocol.
    #[error(
        "the answer from {address} is not what the protocol says: {reason}; are client and server of one version?"
    )]
    Answer {
        /// Where the server is.
        address: String,
        /// Why it is invalid.
        reason: String,
    },
}

/// The result of a call.
pub type Result<T, E = Error> = std::result::Result<T, E>;

impl Error {
    /// The gRPC code that says what to do about it.
    pub fn code(&self) -> Code {
        match self {
            Self::Address { .. } | Self::Invalid(_) => Code::InvalidArgument,
            Self::Unreachable { .. } => Code::Unavailable,
            Self::Timeout { .. } => Code::DeadlineExceeded,
            Self::Refused { code, .. } => *code,
            Self::Answer { .. } => Code::Internal,
        }
    }

    /// Whether a proxy or the server has refused the request for its size, so that parts of it may pass.
    pub fn is_too_large(&self) -> bool {
        let Self::Refused { code: Code::ResourceExhausted, message } = self else { return false };
        [TOO_LARGE_FOR_PROXY, TOO_LARGE_FOR_SERVER].iter().any(|start| message.starts_with(start))
    }

    /// Adds a likely cause for a client that shows a certificate. Under TLS 1.3 the server refuses it
    /// after the client's handshake has ended, and hyper often reports only the closed connection.
    pub(crate) fn doubt_certificate(&mut self) {
        if let Self::Unreachable { reason, .. } = self
            && tls_hint(reason).is_none()
            && ["closed", "Broken pipe", "reset"].iter().any(|sign| reason.contains(sign))
        {
            reason.push_str(
                " (the server may have refused the client certificate; its log says why)",
            );
        }
    }

    /// Distinguishes errors from the server from transport errors.
    ///
    /// A status received over the wire has no source. A status created by tonic has the connection
    /// error as its source.
    pub(crate) fn from_status(status: &Status, address: &str) -> Self {
        let address = address.to_owned();
        let Some(source) = status.source() else {
            if is_413(status) {
                let message = TOO_LARGE_FOR_PROXY.to_owned();
                return Self::Refused { code: Code::ResourceExhausted, message };
            }
            return Self::Refused { code: status.code(), message: sentence(status) };
        };
        if chain(source).any(|cause| cause.is::<tonic::TimeoutExpired>()) {
            return Self::Timeout { address };
        }
        let code = status.code();
        let is_broken =
            matches!(code, Code::Unavailable | Code::Unknown | Code::Internal | Code::Cancelled);
        if is_broken {
            return Self::Unreachable { address, reason: with_tls_hint(root(source)) };
        }
        Self::Refused { code, message: sentence(status) }
    }
}

const TOO_LARGE_FOR_PROXY: &str = "a proxy refuses the request as too large, with the status 413; \
    raise its limit, which is `client_max_body_size` in nginx, or send less at once";

/// How servers begin to refuse a request for its size.
const TOO_LARGE_FOR_SERVER: &str = "the request's message is longer than";

/// Whether the answer had the HTTP status 413. tonic has that only in its text, which differs for
/// answers with and without a body.
fn is_413(status: &Status) -> bool {
    let text = status.message();
    text.starts_with("grpc-status header missing, mapped from HTTP status code 413")
        || text.starts_with("protocol error:") && text.contains("response with status: 413")
}

/// How servers begin to refuse a call that they lack. This client misspells none, so the call is a later one.
const UNKNOWN_CALL: &str = "there is no such service";

/// The server's message, or the code's description if it sent none.
fn sentence(status: &Status) -> String {
    match status.message() {
        "" => status.code().to_string(),
        message if status.code() == Code::Unimplemented && message.starts_with(UNKNOWN_CALL) => {
            "the server is too old to know this call; upgrade it".to_owned()
        }
        message => message.to_owned(),
    }
}

pub(crate) fn chain<'a>(
    first: &'a (dyn std::error::Error + 'static),
) -> impl Iterator<Item = &'a (dyn std::error::Error + 'static)> {
    std::iter::successors(Some(first), |&error| error.source())
}

/// The innermost cause: the one that names what happened.
pub(crate) fn root(error: &(dyn std::error::Error + 'static)) -> String {
    chain(error).last().map_or_else(String::new, ToString::to_string)
}

/// The usual failures of a handshake, with their likely causes. tonic passes them on only as text.
const TLS_HINTS: [(&str, &str); 11] = [
    ("UnknownIssuer", "name the authority of the server's certificate with --ca"),
    (
        "BadSignature",
        "the authority given with --ca does not fit the server's certificate; is the file outdated?",
    ),
    ("CaUsedAsEndEntity", "the server needs a certificate with CA:FALSE"),
    ("not valid for name", "connect to a name that the server's certificate lists"),
    ("InvalidContentType", "the server seems to have no TLS"),
    ("CertificateRequired", "the server needs a client certificate"),
    ("UnknownCA", "the server does not trust the client certificate"),
    ("DecryptError", "the client certificate does not fit the server's authority"),
    ("CertificateExpired", "the client certificate has expired"),
    ("UnsupportedCertificate", "the client certificate needs the extended key usage clientAuth"),
    ("BadCertificate", "the server refuses the client certificate, and its log says why"),
];

fn tls_hint(reason: &str) -> Option<&'static str> {
    TLS_HINTS.iter().find(|(sign, _)| reason.contains(sign)).map(|(_, hint)| *hint)
}

/// Adds the likely cause to the failure of a handshake.
pub(crate) fn with_tls_hint(reason: String) -> String {
    match tls_hint(&reason) {
        Some(hint) => format!("{reason} ({hint})"),
        None => reason,
    }
}

/// The advice for a server that cannot be reached. One that fails the handshake does run.
fn advice(reason: &str) -> &'static str {
    tls_hint(reason).map_or("; check that it runs (`vicinal serve`) and the address", |_| "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_that_lacks_a_call_is_too_old_90() {
        let error = |message: &str| Error::from_status(&Status::unimplemented(message), "host:1");
        let lacking = error("there is no such service or method; reflection lists those there are");
        assert_eq!(lacking.code(), Code::Unimplemented);
        assert!(lacking.to_string().starts_with("the server is too old"), "{lacking}");
        assert_eq!(error("it knows no splits").to_string(), "it knows no splits");
    }
}
