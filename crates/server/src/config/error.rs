//! Reasons why a configuration cannot be used.

use std::path::PathBuf;

/// Why there is no configuration to start with.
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
        /// What is wrong, with its line and key.
        message: String,
    },
    /// An environment variable names no setting.
    #[error("environment variable {variable} names no setting: {reason}")]
    UnknownVariable {
        /// The variable.
        variable: String,
        /// What there is instead.
        reason: String,
    },
    /// An environment variable has a value of the wrong type.
    #[error("environment variable {variable}={value:?}: {message}")]
    Variable {
        /// The variable.
        variable: String,
        /// Its value.
        value: String,
        /// What is wrong with it.
        message: String,
    },
    /// A value is not one that works.
    #[error("configuration: {key} {reason}")]
    Value {
        /// The setting, for example `limits.max_requests`.
        key: &'static str,
        /// The value, the limit and the way out.
        reason: String,
    },
}
