//! Reasons why logs or metrics cannot be set up.

/// Why logs or metrics cannot be set up, in one line.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// Logs cannot be written.
    #[error("cannot start logging: {0}")]
    Logs(String),
    /// Another recorder is installed in this process.
    #[error("metrics of this process are recorded by somebody else")]
    Metrics,
}
