//! Failures with Milvus' codes.
//!
//! Programs look for words in a reason, so the usual ones are those that Milvus has.

use crate::proto::common::{self, ErrorCode};
use std::collections::BTreeMap;
use std::fmt::Display;
use vicinal_transport::status::{status, status_with};
use vicinal_types::{Error, ErrorFacts, ErrorKind, Reason};

/// Bytes of a reason. It may quote a filter or a name of any length.
const REASON_BYTES_MAX: usize = 8_192;

pub(crate) type Outcome<T> = Result<T, Failure>;

/// What a failure is, for the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Code {
    Parameter,
    CollectionMissing,
    CollectionNotLoaded,
    /// The client reads the schema again, and repeats its write once.
    SchemaMismatch,
    PartitionMissing,
    PartitionNotLoaded,
    IndexMissing,
    DatabaseMissing,
    AliasMissing,
    AliasIsCollection,
    AliasExists,
    FieldMissing,
    /// The client repeats the request, with growing waits.
    RateLimit,
    Memory,
    Disk,
    Unavailable,
    Deadline,
    Unexpected,
    /// Another of Milvus' numbers for a wrong request.
    Other(i32),
    Unimplemented,
    Unauthenticated,
    Denied,
}

#[derive(Clone, Debug)]
pub(crate) struct Failure {
    code: Code,
    reason: String,
    /// The kind of our error that it came from, with that kind's code.
    cause: Option<(ErrorKind, tonic::Code)>,
    /// The old code, where it does not follow from the new one.
    old: Option<ErrorCode>,
    /// Boxed, since every outcome has room for a failure.
    facts: Box<ErrorFacts>,
}

impl Failure {
    pub(crate) fn new(code: Code, reason: impl Into<String>) -> Self {
        let facts = ErrorFacts { may_be_applied: code == Code::Deadline, ..ErrorFacts::default() };
        Self { code, reason: reason.into(), cause: None, old: None, facts: Box::new(facts) }
    }

    pub(crate) fn invalid(what: impl Display) -> Self {
        Self::new(Code::Parameter, format!("{what}: invalid parameter"))
    }

    pub(crate) fn undecodable(error: prost::DecodeError) -> Self {
        Self::invalid(vicinal_gate::too_deep(&error).unwrap_or_else(|| error.to_string()))
    }

    pub(crate) fn unimplemented(feature: impl Display) -> Self {
        Self::new(Code::Unimplemented, format!("Vicinal does not support {feature}"))
    }

    pub(crate) fn code(&self) -> Code {
        self.code
    }

    pub(crate) fn reason(&self) -> &str {
        &self.reason
    }

    pub(crate) fn kind(&self) -> Option<ErrorKind> {
        self.cause.map(|(kind, _)| kind)
    }

    pub(crate) fn reworded(self, reword: impl FnOnce(&str) -> String) -> Self {
        Self { reason: reword(&self.reason), ..self }
    }

    /// Says that the request may have taken effect, also in part.
    pub(crate) fn in_doubt(mut self) -> Self {
        self.facts.may_be_applied = true;
        self
    }

    pub(crate) fn with_old_code(self, old: ErrorCode) -> Self {
        Self { old: Some(old), ..self }
    }

    /// The same failure, which no client repeats. They decide by the code.
    pub(crate) fn for_good(mut self) -> Self {
        self.facts.retry_after = None;
        if self.is_retriable() { Self { code: Code::Unexpected, ..self } } else { self }
    }

    fn is_retriable(&self) -> bool {
        matches!(self.code, Code::RateLimit | Code::SchemaMismatch)
    }

    /// The status within an OK reply. None if the reply is [`outcome`](Self::outcome) itself.
    pub(crate) fn status(&self) -> Option<common::Status> {
        let code = match self.code {
            Code::Parameter => 1100,
            Code::CollectionMissing => 100,
            Code::CollectionNotLoaded => 101,
            Code::SchemaMismatch => 109,
            Code::PartitionMissing => 200,
            Code::PartitionNotLoaded => 201,
            Code::IndexMissing => 700,
            Code::DatabaseMissing => 800,
            Code::AliasMissing => 1600,
            Code::AliasIsCollection => 1601,
            Code::AliasExists => 1602,
            Code::FieldMissing => 1700,
            Code::RateLimit => 8,
            Code::Memory => 3,
            Code::Disk => 7,
            Code::Unavailable => 2,
            Code::Deadline => 10_001,
            Code::Unexpected => 65_535,
            Code::Other(code) => code,
            Code::Unimplemented | Code::Unauthenticated | Code::Denied => return None,
        };
        let old = match code {
            1100 => ErrorCode::IllegalArgument,
            100 => ErrorCode::CollectionNotExists,
            109 => ErrorCode::SchemaMismatch,
            700 => ErrorCode::IndexNotExist,
            8 => ErrorCode::RateLimit,
            _ => ErrorCode::UnexpectedError,
        };
        let (reason, retriable) = (shortened(&self.reason, REASON_BYTES_MAX), self.is_retriable());
        Some(common::Status {
            error_code: self.old.unwrap_or(old).into(),
            code,
            retriable,
            detail: reason.clone(),
            extra_info: extra_info(&self.facts).into_iter().collect(),
            reason,
        })
    }

    /// What our own API would have answered, for metrics and the audit log.
    pub(crate) fn outcome(&self) -> tonic::Status {
        let own = match self.code {
            Code::Parameter | Code::FieldMissing | Code::Unexpected | Code::Other(_) => {
                tonic::Code::InvalidArgument
            }
            Code::CollectionMissing
            | Code::PartitionMissing
            | Code::IndexMissing
            | Code::DatabaseMissing
            | Code::AliasMissing => tonic::Code::NotFound,
            Code::CollectionNotLoaded | Code::PartitionNotLoaded => tonic::Code::FailedPrecondition,
            Code::SchemaMismatch => tonic::Code::Aborted,
            Code::AliasIsCollection | Code::AliasExists => tonic::Code::AlreadyExists,
            Code::RateLimit | Code::Memory | Code::Disk => tonic::Code::ResourceExhausted,
            Code::Unavailable => tonic::Code::Unavailable,
            Code::Deadline => tonic::Code::DeadlineExceeded,
            Code::Unimplemented => tonic::Code::Unimplemented,
            Code::Unauthenticated => tonic::Code::Unauthenticated,
            Code::Denied => tonic::Code::PermissionDenied,
        };
        // It may travel in a header.
        let message = shortened(&self.reason, REASON_BYTES_MAX / 4);
        status_with(self.cause.map_or(own, |(_, code)| code), &message, *self.facts)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let (kind, ours) = (error.kind(), status(&error));
        let text = ours.message();
        let plain = |code| Self::new(code, text);
        // A limit without a reason keeps the code that its words were released with.
        let is_about = |reason: Reason, word: &str| {
            error.reason() == reason || error.reason() == Reason::Other && text.contains(word)
        };
        let failure = match kind {
            ErrorKind::Invalid | ErrorKind::AlreadyExists => Self::invalid(text),
            ErrorKind::NotFound if text.contains("collection") => {
                Self::new(Code::CollectionMissing, format!("{text}: collection not found"))
            }
            ErrorKind::NotFound => Self::invalid(text),
            ErrorKind::Exhausted if is_about(Reason::MemoryFull, "memory") => plain(Code::Memory),
            ErrorKind::Exhausted if is_about(Reason::DiskFull, "disk") => plain(Code::Disk),
            ErrorKind::Exhausted if error.retry_hint().is_some() => {
                Self::new(Code::RateLimit, format!("{text}: rate limit exceeded"))
            }
            ErrorKind::Unavailable | ErrorKind::Conflict => plain(Code::Unavailable),
            ErrorKind::Deadline | ErrorKind::Cancelled => plain(Code::Deadline),
            ErrorKind::Exhausted | ErrorKind::Internal => plain(Code::Unexpected),
            // The full message names ids, which a row rule may hide from this caller.
            ErrorKind::Corrupt => Self::new(
                Code::Unexpected,
                "the collection is damaged; the server's log says where",
            ),
            ErrorKind::Unauthenticated => plain(Code::Unauthenticated),
            ErrorKind::Denied => Self::new(Code::Denied, format!("permission deny: {text}")),
        };
        Self { cause: Some((kind, ours.code())), facts: Box::new(error.facts()), ..failure }
    }
}

/// The facts as Milvus' status carries further ones: texts by name.
pub(crate) fn extra_info(facts: &ErrorFacts) -> BTreeMap<String, String> {
    let mut info = BTreeMap::new();
    info.insert("reason".to_owned(), facts.reason.name().to_owned());
    info.insert(ErrorFacts::MAY_BE_APPLIED.to_owned(), facts.may_be_applied.to_string());
    if let Some(millis) = facts.retry_after_ms() {
        info.insert("retry_after_ms".to_owned(), millis.to_string());
    }
    info
}

/// Cuts out the middle, since the start and the end say what is wrong.
fn shortened(text: &str, bytes_max: usize) -> String {
    if text.len() <= bytes_max {
        return text.to_owned();
    }
    let start = &text[..text.floor_char_boundary(bytes_max / 2)];
    format!("{start}…{}", &text[text.ceil_char_boundary(text.len() - bytes_max / 2)..])
}
