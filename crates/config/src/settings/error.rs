//! Reasons why a configuration cannot be used.

use std::path::PathBuf;

/// Why the configuration could not be loaded.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file is not there or cannot be read.
    #[error("cannot read the configuration file {}: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// What the operating system says.
        source: std::io::Error,
    },
    /// The file is not YAML, or a key or value in it is not known.
    #[error("configuration file {}: {message}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The error, with its line and key.
        message: String,
    },
    /// An environment variable names no setting.
    #[error("environment variable {variable} names no setting: {reason}")]
    UnknownVariable {
        /// The variable.
        variable: String,
        /// Lists the valid names.
        reason: String,
    },
    /// An environment variable has a value of the wrong type.
    #[error("environment variable {variable}={value:?}: {message}")]
    Variable {
        /// The variable.
        variable: String,
        /// Its value.
        value: String,
        /// Why it is invalid.
        message: String,
    },
    /// A setting has an unusable value.
    #[error("configuration: {key} {reason}")]
    Value {
        /// The setting, for example `limits.max_requests`.
        key: &'static str,
        /// The value, its limit and how to fix it.
        reason: String,
    },
}
