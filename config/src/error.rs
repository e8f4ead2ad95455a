//! The error of an unusable configuration.

use std::path::PathBuf;

/// An unusable configuration, which the operator must correct.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The configuration file does not exist.
    #[error("there is no configuration file {}", .0.display())]
    Missing(PathBuf),
    /// The file or a variable has invalid syntax, an unknown key or a value of the wrong type.
    #[error("the configuration is wrong: {0}")]
    Unreadable(#[source] Box<figment::Error>),
    /// A value is out of bounds.
    #[error("{setting} must be {rule}")]
    Invalid {
        /// The setting's key.
        setting: String,
        /// The rule that the value breaks.
        rule: String,
    },
}
