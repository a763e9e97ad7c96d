//! Why a database could not be read or written.

use tokio_postgres::error::SqlState;
use vicinal_client::Code;

/// One sentence with the cause and the way out.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    /// The sentence.
    pub message: String,
    /// Whether it may go away by itself, as an outage does.
    pub is_passing: bool,
    /// Whether an admin or a write can end it while the command runs, as with a refused login.
    pub is_mendable: bool,
}

pub(crate) type Result<T> = std::result::Result<T, Error>;

impl Error {
    /// An error that stays until somebody acts.
    pub fn new(message: impl std::fmt::Display) -> Self {
        Self { message: message.to_string(), is_passing: false, is_mendable: false }
    }

    /// An error that is worth another attempt.
    pub fn passing(message: impl std::fmt::Display) -> Self {
        Self { is_passing: true, ..Self::new(message) }
    }

    /// The same, as one that a running sync waits out.
    #[must_use]
    pub fn mendable(self) -> Self {
        Self { is_mendable: true, ..self }
    }

    /// What Postgres has answered.
    pub(crate) fn of_postgres(state: &SqlState, message: &str, hint: Option<&str>) -> Self {
        /// The classes of connections, conflicts, resources and shutdowns; a lock; a slot in use.
        const PASSING: [&str; 6] = ["08", "40", "53", "57", "55P03", "55006"];
        let hint = hint.map(|hint| format!("; {hint}")).unwrap_or_default();
        let is_passing = PASSING.iter().any(|class| state.code().starts_with(class));
        Self { is_passing, ..Self::new(format!("Postgres says: {message}{hint}")) }
    }
}

/// The first cause of a library's error. The outer ones say little more than that it failed.
pub(crate) fn root(error: &(dyn std::error::Error + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), root)
}

impl From<vicinal_client::Error> for Error {
    fn from(error: vicinal_client::Error) -> Self {
        let passing =
            [Code::Unavailable, Code::DeadlineExceeded, Code::ResourceExhausted, Code::Aborted];
        Self {
            message: error.to_string(),
            is_passing: passing.contains(&error.code()),
            is_mendable: [Code::Unauthenticated, Code::PermissionDenied].contains(&error.code()),
        }
    }
}

impl From<tokio_postgres::Error> for Error {
    fn from(error: tokio_postgres::Error) -> Self {
        let Some(told) = error.as_db_error() else {
            let cause = std::error::Error::source(&error);
            let kind = cause.and_then(|of| of.downcast_ref()).map(std::io::Error::kind);
            // A certificate that is refused counts as invalid data.
            let is_passing =
                cause.is_none() || kind.is_some_and(|of| of != std::io::ErrorKind::InvalidData);
            let cause = cause.map(|cause| format!(": {}", root(cause))).unwrap_or_default();
            return Self { is_passing, ..Self::new(format!("Postgres: {error}{cause}")) };
        };
        Self::of_postgres(told.code(), told.message(), told.hint())
    }
}
