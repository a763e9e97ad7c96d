//! Reasons why credentials are not accepted.

use std::time::Duration;
use vicinal_types::{Error, Reason, limits};

/// A failed sign-in. It holds no part of the credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The request has no credentials.
    Missing,
    /// The port has TLS, and the connection does not use it.
    Plaintext,
    /// The credentials have no known form.
    Malformed,
    /// The key is not valid, for this reason.
    Key(&'static str),
    /// The user is unknown or the password is wrong.
    Password,
    /// The address must wait this long before it tries another password.
    Throttled(Duration),
    /// Too many passwords wait to be checked.
    Busy,
    /// The token is not valid, for this reason.
    Token(&'static str),
    /// The client certificate is not valid, for this reason.
    Certificate(&'static str),
    /// The cookie has expired, or its password or key has changed.
    Cookie,
}

impl Refusal {
    /// Returns its label in metrics and in the audit log.
    pub fn reason(self) -> &'static str {
        match self {
            Self::Missing => "missing",
            Self::Plaintext => "plaintext",
            Self::Malformed => "malformed",
            Self::Key(_) => "key",
            Self::Password => "password",
            Self::Throttled(_) => "throttled",
            Self::Busy => "busy",
            Self::Token(_) => "token",
            Self::Certificate(_) => "certificate",
            Self::Cookie => "cookie",
        }
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Missing => Self::unauthenticated(
                "this server needs credentials; give a key (--key-file, VICINAL_KEY, or the header `authorization: Bearer KEY`), a user with a password, or a client certificate",
            ),
            Refusal::Plaintext => Self::unauthenticated(
                "this port needs TLS; connect to https://HOST:PORT, or name the server's authority with --ca",
            ),
            Refusal::Malformed => Self::unauthenticated(
                "the credentials have no known form; send `Bearer` with a key (vk_…) or a JWT, or `Basic` with a user and a password",
            ),
            Refusal::Key(reason) => Self::unauthenticated(format!("the key {reason}")),
            Refusal::Password => Self::unauthenticated("the user or the password is wrong"),
            Refusal::Throttled(wait) => Self::exhausted(format!(
                "too many wrong passwords came from this address; try again in {} s, or use a key",
                wait.as_millis().div_ceil(1_000)
            ))
            .because(Reason::RateLimited)
            .retry_after(wait),
            Refusal::Busy => Self::exhausted(format!(
                "{} passwords wait to be checked, which is the limit; try again, or use a key",
                limits::SIGN_INS_WAITING_MAX
            ))
            .because(Reason::Busy)
            .retry_after(Duration::from_secs(1)),
            Refusal::Cookie => Self::unauthenticated(
                "the sign-in has expired, or its password or key has changed; sign in again",
            ),
            Refusal::Token(reason) => Self::unauthenticated(format!("the token {reason}")),
            Refusal::Certificate(reason) => {
                Self::unauthenticated(format!("the client certificate {reason}"))
            }
        }
    }
}
