//! Why a command did not do what it was asked.

use std::fmt;
use std::path::Path;

/// A one-line error for the user, or a signal to exit quietly.
#[derive(Debug)]
pub enum Failure {
    /// A sentence that says what to do.
    Message(String),
    /// This machine has no usable GPU.
    NoDevice(String),
    /// The reader closed the output (`vicinal list | head`). This is not an error.
    OutputClosed,
}

impl Failure {
    /// A failure with this message.
    pub fn new(message: impl fmt::Display) -> Self {
        Self::Message(message.to_string())
    }

    /// A failure that concerns a file.
    pub fn file(path: &Path, error: impl fmt::Display) -> Self {
        Self::Message(format!("{}: {error}", path.display()))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // Keep the lines of a filter error, which marks a position below the filter's text.
            Self::Message(message) if message.ends_with('^') => f.write_str(message),
            // One line, whatever a library put into its message.
            Self::Message(message) | Self::NoDevice(message) => {
                let lines: Vec<_> = message.lines().map(str::trim).collect();
                f.write_str(&lines.join(" "))
            }
            Self::OutputClosed => f.write_str("the output was closed"),
        }
    }
}

impl From<vicinal_client::Error> for Failure {
    fn from(error: vicinal_client::Error) -> Self {
        Self::Message(error.to_string())
    }
}

impl From<vicinal_types::Error> for Failure {
    fn from(error: vicinal_types::Error) -> Self {
        Self::Message(error.to_string())
    }
}

impl From<vicinal_files::FileError> for Failure {
    fn from(error: vicinal_files::FileError) -> Self {
        Self::Message(error.to_string())
    }
}
