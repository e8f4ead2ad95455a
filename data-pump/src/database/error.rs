//! Errors in providing a database, with their remedies.

use std::path::PathBuf;

/// Why a database could not be provided.
#[derive(Debug, thiserror::Error)]
pub enum DatabaseError {
    /// No URL was given and the machine has no PostgreSQL. Install one, or give a URL.
    #[error(
        "no PostgreSQL was found on this machine; install it (Debian, Ubuntu: apt install \
         postgresql), or give --database-url, or build with the feature embedded-postgres"
    )]
    NotInstalled,
    /// The URL cannot be parsed. Correct it.
    #[error("the database URL is wrong: {0}")]
    Url(String),
    /// The server is too old. Upgrade it.
    #[error("PostgreSQL {found} is too old; {minimum} or newer is needed")]
    TooOld {
        /// The server's version.
        found: String,
        /// The oldest supported major version.
        minimum: u32,
    },
    /// The cluster's files are of a major version that is not installed. Install it, or move the
    /// folder away to start with an empty database.
    #[error(
        "{} was made by PostgreSQL {needed}, installed: {installed}; install that version, or move \
         the folder away", .path.display()
    )]
    OtherVersion {
        /// The cluster's folder.
        path: PathBuf,
        /// The major version that created the cluster.
        needed: String,
        /// The installed versions, separated by commas.
        installed: String,
    },
    /// Another server uses the folder. Stop it, or choose another data directory.
    #[error("process {pid} already runs PostgreSQL on {}", .path.display())]
    InUse {
        /// The cluster's folder.
        path: PathBuf,
        /// Process ID of the other server.
        pid: u32,
    },
    /// PostgreSQL refuses to run as root, and no unprivileged user can reach the folder. Run as
    /// another user, or choose a data directory that others may enter.
    #[error(
        "PostgreSQL does not run as root, and neither the user `{user}` nor a user namespace can \
         write to {}; choose another data directory", .path.display()
    )]
    Unreachable {
        /// The cluster's folder.
        path: PathBuf,
        /// The user that was tried.
        user: String,
    },
    /// The server did not start. The text includes the end of its log.
    #[error("PostgreSQL did not start: {0}")]
    Start(String),
    /// The server did not stop in time and was killed. The next start runs crash recovery.
    #[error("PostgreSQL did not stop in time and was killed")]
    Stop,
    /// The server started but does not respond. Retry.
    #[error("the database does not answer: {}", super::explain(.0))]
    NoAnswer(#[source] sqlx::Error),
    /// A system call failed.
    #[error("{what}: {source}")]
    Io {
        /// The operation that failed.
        what: String,
        /// The system's error.
        source: std::io::Error,
    },
}

impl DatabaseError {
    /// Whether a later retry may succeed without operator action.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::NoAnswer(_) | Self::InUse { .. })
    }

    pub(super) fn io(what: impl Into<String>) -> impl FnOnce(std::io::Error) -> Self {
        let what = what.into();
        move |source| Self::Io { what, source }
    }
}
