//! The exporter's errors. None contains a credential.

use std::fmt::Display;
use std::path::PathBuf;

use uuid::Uuid;

/// Why the exporter cannot start.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// An entry of `export.events` selects nothing.
    #[error(
        "export.events: {choice:?} names no exportable event. Choose from {}",
        choices(types)
    )]
    UnknownEvent {
        choice: String,
        types: &'static [&'static str],
    },
    /// A file with a credential or a certificate is unusable.
    #[error("{setting}: {} cannot be read: {source}", path.display())]
    File {
        /// The setting that names the file.
        setting: &'static str,
        path: PathBuf,
        source: std::io::Error,
    },
    /// The operating system could not create the exporter's thread.
    #[error("cannot start the exporter's thread: {0}")]
    Thread(#[source] std::io::Error),
}

fn choices(types: &[&str]) -> String {
    const UNITS: &str =
        "space.SPACE.REASON or unit.UNIT.TYPE.EVENT; a final `*` selects a group, as in";
    let list = types.join(", ");
    match list.split_once('.') {
        Some((group, _)) => format!("{list}, and {UNITS} {group}.* or unit.parking.*"),
        None => format!("{UNITS} unit.parking.*"),
    }
}

/// Why a partition's export was interrupted. The exporter retries after every error.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum ExportError {
    #[error("the broker is unavailable: {0}")]
    Unavailable(String),
    #[error("the stream rejects a message; check its limits: {0}")]
    Rejected(String),
    #[error("the stream {name} cannot be used: {reason}")]
    Stream { name: String, reason: String },
    /// Another leader has published, or retention has deleted the expected message.
    #[error("the stream has changed since the exporter last read it")]
    Conflict,
    #[error("a stream was deleted or reconfigured, so the exporter opens it again")]
    Reconfigured,
    #[error(
        "the stream has events of the grid {0} under this subject prefix; give this grid its own export.stream and \
         export.subject_prefix"
    )]
    ForeignGrid(Uuid),
    #[error("another program has published on {0}; delete those messages from the stream")]
    ForeignMessage(String),
    #[error("the change feed cannot be read: {0}")]
    Feed(#[from] grid::FeedError),
    #[error("the exporter needs the database to catch up: {0}")]
    Database(String),
    #[error("an event cannot be encoded: {0}")]
    Encoding(String),
}

impl ExportError {
    pub(super) fn unavailable(error: impl Display) -> Self {
        Self::Unavailable(error.to_string())
    }
}

impl From<sqlx::Error> for ExportError {
    fn from(error: sqlx::Error) -> Self {
        Self::Database(crate::database::explain(&error))
    }
}
