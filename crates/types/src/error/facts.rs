//! What an error tells programs beside its kind, so that none has to read its sentence.

use super::ErrorKind;
use std::time::Duration;

/// Releases without fields have one of these phrases in the error of a write that may be applied.
const DOUBT_PHRASES: [&str; 4] =
    ["may still happen", "the write is applied", "and was applied in", "may have their part"];

/// The phrases by which those releases name the limit that was reached. The first match counts.
const LIMIT_PHRASES: [(&str, Reason); 6] = [
    ("the server is overloaded", Reason::Overloaded),
    ("has used up its quota", Reason::RateLimited),
    ("its quota is", Reason::QuotaExceeded),
    ("memory.limit_bytes", Reason::MemoryFull),
    ("storage.disk_reserve_bytes", Reason::DiskFull),
    ("try again", Reason::Busy),
];

/// Why a request failed. The [names](Self::name) are part of the API, and never change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Reason {
    /// The kind or code says all that is known. A later release may name a reason.
    #[default]
    Other,
    /// The server sheds load, and retries add to it.
    Overloaded,
    /// The server runs as many calls of this kind as it may, such as exports.
    Busy,
    /// The caller has used up a rate.
    RateLimited,
    /// The write would exceed a quota of rows or bytes.
    QuotaExceeded,
    /// The server's memory has no room for the request.
    MemoryFull,
    /// The server's disk has no room for the request.
    DiskFull,
    /// An embedding model or a reranker is down, or limits its rate.
    ModelFailed,
    /// A cursor or a moment lies before the history that the server has.
    OutOfReach,
    /// The call needs history, and the server keeps none.
    HistoryOff,
    /// A standby takes changes only from its sync, and any other server takes none from a former one.
    Standby,
}

/// The fields of an error, which every protocol carries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ErrorFacts {
    /// Why the request failed.
    pub reason: Reason,
    /// Whether a write may have taken effect, or still may, also in part. It says nothing of a read.
    pub may_be_applied: bool,
    /// When the same request may succeed. Clients repeat every request that has this.
    pub retry_after: Option<Duration>,
    /// The earliest moment in reach, if a moment or a cursor was refused.
    pub earliest_micros: Option<u64>,
}

impl Reason {
    /// All reasons of this release.
    pub const ALL: &[Self] = &[
        Self::Other,
        Self::Overloaded,
        Self::Busy,
        Self::RateLimited,
        Self::QuotaExceeded,
        Self::MemoryFull,
        Self::DiskFull,
        Self::ModelFailed,
        Self::OutOfReach,
        Self::HistoryOff,
        Self::Standby,
    ];

    /// The name in all protocols.
    pub fn name(self) -> &'static str {
        match self {
            Self::Other => "OTHER",
            Self::Overloaded => "OVERLOADED",
            Self::Busy => "BUSY",
            Self::RateLimited => "RATE_LIMITED",
            Self::QuotaExceeded => "QUOTA_EXCEEDED",
            Self::MemoryFull => "MEMORY_FULL",
            Self::DiskFull => "DISK_FULL",
            Self::ModelFailed => "MODEL_FAILED",
            Self::OutOfReach => "OUT_OF_REACH",
            Self::HistoryOff => "HISTORY_OFF",
            Self::Standby => "STANDBY",
        }
    }

    /// The reason with this name. One of a later release is [`Other`](Self::Other).
    pub fn named(name: &str) -> Self {
        Self::ALL.iter().copied().find(|reason| reason.name() == name).unwrap_or_default()
    }
}

impl ErrorFacts {
    /// The domain of our `google.rpc.ErrorInfo`.
    pub const DOMAIN: &str = "vicinal";
    /// The key in its metadata that holds `true` or `false`.
    pub const MAY_BE_APPLIED: &str = "may_be_applied";
    /// The key in its metadata that says how far back the past goes.
    pub const EARLIEST_US: &str = "earliest_us";

    /// The facts of an error that came without fields, from an earlier release or from a library.
    pub fn from_phrases(kind: ErrorKind, message: &str) -> Self {
        let may_pass = matches!(kind, ErrorKind::Exhausted | ErrorKind::Unavailable);
        let reason = if may_pass && message.starts_with("model `") {
            Reason::ModelFailed
        } else if kind == ErrorKind::Exhausted {
            let found = LIMIT_PHRASES.iter().find(|(phrase, _)| message.contains(phrase));
            found.map_or(Reason::Other, |(_, reason)| *reason)
        } else if kind == ErrorKind::Invalid && message.contains("history.keep_s is 0") {
            Reason::HistoryOff
        } else {
            Reason::Other
        };
        let may_be_applied = kind.interrupts() || Self::tells_of_doubt(message);
        Self { reason, may_be_applied, ..Self::default() }
    }

    /// Whether a server's sentence says that a write may be applied.
    pub fn tells_of_doubt(message: &str) -> bool {
        DOUBT_PHRASES.iter().any(|phrase| message.contains(phrase))
    }

    /// The time to wait in milliseconds, rounded up so that no retry comes early.
    pub fn retry_after_ms(&self) -> Option<u32> {
        let millis = self.retry_after?.as_nanos().div_ceil(1_000_000);
        Some(u32::try_from(millis).unwrap_or(u32::MAX))
    }
}
