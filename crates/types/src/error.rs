//! The error type shared by the upper crates: a kind and facts for programs, and a message for people.

mod facts;

pub use facts::{ErrorFacts, Reason};

use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// What the caller should do next. Failures that call for the same reaction
/// share a kind; the [`Reason`] and the message tell them apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ErrorKind {
    /// Correct the request; repeating it cannot succeed.
    Invalid,
    /// The named thing does not exist.
    NotFound,
    /// The named thing exists already.
    AlreadyExists,
    /// A concurrent change came first: read again, then decide.
    Conflict,
    /// A limit was reached: ask for less, or later.
    Exhausted,
    /// This node cannot serve it now: retry, or ask another replica.
    Unavailable,
    /// The request's deadline passed before the answer was ready.
    Deadline,
    /// The caller went away.
    Cancelled,
    /// Stored bytes are damaged: restore them from a replica or a snapshot.
    Corrupt,
    /// Our bug: report the message.
    Internal,
    /// The credentials are missing or wrong.
    Unauthenticated,
    /// The caller is known, but lacks the right.
    Denied,
}

impl ErrorKind {
    /// Whether such a failure can end a request at any point, so that its outcome is unknown.
    fn interrupts(self) -> bool {
        matches!(self, Self::Deadline | Self::Cancelled | Self::Internal)
    }
}

/// An error with its kind, its [facts](ErrorFacts), one sentence for the reader, and its cause.
#[derive(Debug)]
pub struct Error {
    kind: ErrorKind,
    reason: Reason,
    may_be_applied: bool,
    message: String,
    retry_after: Option<Duration>,
    earliest_micros: Option<u64>,
    source: Option<Box<dyn std::error::Error + Send + Sync>>,
}

// Every `Result` has room for an error. Its facts lie flat, where two of them fill padding.
const _: () = assert!(size_of::<Error>() <= 80);

/// The result of everything that can fail from `engine` upwards.
pub type Result<T, E = Error> = std::result::Result<T, E>;

macro_rules! constructors {
    ($($name:ident => $kind:ident),* $(,)?) => {
        $(
            #[doc = concat!("Makes an error of kind [`ErrorKind::", stringify!($kind), "`].")]
            pub fn $name(message: impl Into<String>) -> Self {
                Self::new(ErrorKind::$kind, message)
            }
        )*
    };
}

impl Error {
    /// Makes an error; the message is one lower-case sentence naming the thing,
    /// the value, the limit and the way out.
    pub fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        Self {
            kind,
            reason: Reason::Other,
            may_be_applied: kind.interrupts(),
            message: message.into(),
            retry_after: None,
            earliest_micros: None,
            source: None,
        }
    }

    constructors! {
        invalid => Invalid,
        not_found => NotFound,
        already_exists => AlreadyExists,
        conflict => Conflict,
        exhausted => Exhausted,
        unavailable => Unavailable,
        deadline => Deadline,
        cancelled => Cancelled,
        corrupt => Corrupt,
        internal => Internal,
        unauthenticated => Unauthenticated,
        denied => Denied,
    }

    /// Attaches the cause of this error, for logs and `source()`.
    #[must_use]
    pub fn caused_by(mut self, source: impl std::error::Error + Send + Sync + 'static) -> Self {
        self.source = Some(Box::new(source));
        self
    }

    /// Names the reason, by which programs decide.
    #[must_use]
    pub fn because(mut self, reason: Reason) -> Self {
        self.reason = reason;
        self
    }

    /// Why the request failed.
    pub fn reason(&self) -> Reason {
        self.reason
    }

    /// Says that the request may have taken effect, or still may, also in part. Errors of the kinds
    /// `Deadline`, `Cancelled` and `Internal` say so from the start.
    #[must_use]
    pub fn in_doubt(mut self) -> Self {
        self.may_be_applied = true;
        self
    }

    /// Whether the request may have taken effect.
    pub fn may_be_applied(&self) -> bool {
        self.may_be_applied
    }

    /// All that it tells programs beside its kind.
    pub fn facts(&self) -> ErrorFacts {
        let Self { reason, may_be_applied, retry_after, earliest_micros, .. } = *self;
        ErrorFacts { reason, may_be_applied, retry_after, earliest_micros }
    }

    /// Replaces its facts.
    #[must_use]
    pub fn with_facts(self, facts: ErrorFacts) -> Self {
        let ErrorFacts { reason, may_be_applied, retry_after, earliest_micros } = facts;
        Self { reason, may_be_applied, retry_after, earliest_micros, ..self }
    }

    /// An error of the same kind and facts, with another sentence and without the cause.
    #[must_use]
    pub fn reworded(&self, message: impl Into<String>) -> Self {
        Self::new(self.kind, message).with_facts(self.facts())
    }

    /// Says when the same request may succeed.
    #[must_use]
    pub fn retry_after(mut self, wait: Duration) -> Self {
        self.retry_after = Some(wait);
        self
    }

    /// When the same request may succeed, if that is known.
    pub fn retry_hint(&self) -> Option<Duration> {
        self.retry_after
    }

    /// Says that a moment or a cursor is out of reach, and how far back the past goes.
    #[must_use]
    pub fn reaching_back_to(mut self, earliest_micros: u64) -> Self {
        self.earliest_micros = Some(earliest_micros);
        self.because(Reason::OutOfReach)
    }

    /// The earliest moment in reach, if a moment or a cursor was refused.
    pub fn earliest_micros(&self) -> Option<u64> {
        self.earliest_micros
    }

    /// What the caller should do next.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// The sentence for the reader, without its causes.
    pub fn message(&self) -> &str {
        &self.message
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        if let Some(source) = &self.source {
            write!(f, ": {source}")?;
        }
        Ok(())
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match &self.source {
            Some(source) => Some(source.as_ref()),
            None => None,
        }
    }
}
