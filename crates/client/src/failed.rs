//! A failure with its fields, and their way past the released [`Error`], which cannot hold them.

use crate::error::{Error, chain};
use std::cell::Cell;
use std::error::Error as _;
use std::time::Duration;
use tonic::{Code, Status};
use tonic_types::StatusExt as _;
use vicinal_types::{ErrorFacts, ErrorKind, Reason};

/// Ends the error of a write that may be applied, unless the server's sentence says so.
pub(crate) const DOUBT_NOTE: &str = "an attempt of this write may have been applied";

/// A failure with the fields that the server has sent. It converts into an [`Error`].
///
/// [`detailed`] gives it for any call. One that is made from an [`Error`] has only what the
/// sentence tells.
#[derive(Debug, thiserror::Error)]
#[error("{error}")]
#[non_exhaustive]
pub struct Failed {
    /// The failure of the last attempt.
    pub error: Error,
    /// Why the last attempt failed.
    pub reason: Reason,
    /// Whether any attempt of a write may have taken effect, or still may, also in part. It says
    /// nothing of a read.
    pub may_be_applied: bool,
    /// When the call may succeed, if the server said so.
    pub retry_after: Option<Duration>,
    /// Set if a cursor or a moment is out of reach: the earliest time in reach, in microseconds.
    pub earliest_us: Option<i64>,
}

tokio::task_local! {
    /// The last failure that became a plain error within [`detailed`]. Its `error` is only its sentence.
    static LAST: Cell<Option<Failed>>;
}

/// Awaits one call, and gives its failure with all fields.
///
/// ```no_run
/// # async fn example(docs: vicinal_client::Collection, rows: vicinal_client::Rows) {
/// if let Err(failed) = vicinal_client::detailed(docs.insert(rows)).await {
///     println!("{:?}, may be applied: {}", failed.reason, failed.may_be_applied);
/// }
/// # }
/// ```
///
/// # Errors
/// Those of the call.
pub async fn detailed<T, E: Into<Failed>>(
    call: impl Future<Output = Result<T, E>>,
) -> Result<T, Failed> {
    let watched = async move {
        call.await.map_err(|error| {
            let plain: Failed = error.into();
            // A call may get over one failure, and then fail in another way.
            match LAST.with(Cell::take).filter(|last| last.to_string() == plain.to_string()) {
                Some(last) => Failed { error: plain.error, ..last },
                None => plain,
            }
        })
    };
    LAST.scope(Cell::new(None), watched).await
}

impl Failed {
    /// The failure of one attempt. Phrases count only if the server has sent no fields.
    pub(crate) fn new(status: &Status, address: &str) -> Self {
        let mut failed = Self::from(Error::from_status(status, address));
        let details = status.get_error_details();
        failed.retry_after = details.retry_info().and_then(|info| info.retry_delay);
        if let Some(info) = details.error_info().filter(|info| info.domain == ErrorFacts::DOMAIN) {
            let value = |key: &str| info.metadata.get(key).map(String::as_str);
            failed.reason = Reason::named(&info.reason);
            failed.may_be_applied = value(ErrorFacts::MAY_BE_APPLIED) == Some("true");
            failed.earliest_us = value(ErrorFacts::EARLIEST_US).and_then(|text| text.parse().ok());
        } else if let Some(source) = status.source() {
            failed.may_be_applied = !chain(source).any(|cause| cause.is::<tonic::ConnectError>());
        }
        failed
    }

    /// The wait that a model asks for, if it limits its rate.
    pub(crate) fn model_wait(&self) -> Option<Duration> {
        let is_limited = self.error.code() == Code::ResourceExhausted;
        self.retry_after.filter(|_| self.reason == Reason::ModelFailed && is_limited)
    }

    /// Whether the server has tried its model as often as is of use.
    pub(crate) fn is_given_up(&self) -> bool {
        self.reason == Reason::ModelFailed && self.retry_after.is_none()
    }
}

impl From<Error> for Failed {
    fn from(error: Error) -> Self {
        let ErrorFacts { reason, may_be_applied, .. } = match &error {
            Error::Refused { code, message } => from_phrases(*code, message),
            Error::Address { .. } | Error::Invalid(_) => ErrorFacts::default(),
            Error::Unreachable { .. } | Error::Timeout { .. } | Error::Answer { .. } => {
                ErrorFacts { may_be_applied: true, ..ErrorFacts::default() }
            }
        };
        Self { error, reason, may_be_applied, retry_after: None, earliest_us: None }
    }
}

impl From<Failed> for Error {
    fn from(failure: Failed) -> Self {
        let _is_watched = LAST.try_with(|last| {
            last.set(Some(Failed { error: Self::Invalid(failure.to_string()), ..failure }));
        });
        failure.error
    }
}

fn from_phrases(code: Code, message: &str) -> ErrorFacts {
    let interruptions =
        [Code::DeadlineExceeded, Code::Cancelled, Code::Internal, Code::Unknown, Code::DataLoss];
    let kind = if interruptions.contains(&code) {
        ErrorKind::Internal
    } else if code == Code::ResourceExhausted {
        ErrorKind::Exhausted
    } else if code == Code::Unavailable {
        ErrorKind::Unavailable
    } else {
        ErrorKind::Invalid
    };
    let mut facts = ErrorFacts::from_phrases(kind, message);
    facts.may_be_applied |= message.ends_with(DOUBT_NOTE);
    facts
}
