//! Failures with Milvus' codes.
//!
//! Programs look for words in a reason, so the usual ones are those that Milvus has.

use crate::proto::common::{self, ErrorCode};
use std::fmt::Display;
use vicinal_transport::status::status;
use vicinal_types::{Error, ErrorKind};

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
}

impl Failure {
    pub(crate) fn new(code: Code, reason: impl Into<String>) -> Self {
        Self { code, reason: reason.into(), cause: None, old: None }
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

    pub(crate) fn with_old_code(self, old: ErrorCode) -> Self {
        Self { old: Some(old), ..self }
    }

    /// The same failure, which no client repeats. They decide by the code.
    pub(crate) fn for_good(self) -> Self {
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
        tonic::Status::new(self.cause.map_or(own, |(_, code)| code), message)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let (kind, ours) = (error.kind(), status(&error));
        let text = ours.message();
        let plain = |code| Self::new(code, text);
        let failure = match kind {
            ErrorKind::Invalid | ErrorKind::AlreadyExists => Self::invalid(text),
            ErrorKind::NotFound if text.contains("collection") => {
                Self::new(Code::CollectionMissing, format!("{text}: collection not found"))
            }
            ErrorKind::NotFound => Self::invalid(text),
            ErrorKind::Exhausted if text.contains("memory") => plain(Code::Memory),
            ErrorKind::Exhausted if text.contains("disk") => plain(Code::Disk),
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
        Self { cause: Some((kind, ours.code())), ..failure }
    }
}

/// Cuts out the middle, since the start and the end say what is wrong.
fn shortened(text: &str, bytes_max: usize) -> String {
    if text.len() <= bytes_max {
        return text.to_owned();
    }
    let start = &text[..text.floor_char_boundary(bytes_max / 2)];
    format!("{start}…{}", &text[text.ceil_char_boundary(text.len() - bytes_max / 2)..])
}
