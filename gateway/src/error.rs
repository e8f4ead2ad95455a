//! The reasons why a gateway cannot start.

use std::net::SocketAddr;
use std::path::PathBuf;

use crate::auth::tokens::jwks::KeysError;
use crate::connection::tls::TlsError;

/// Why a gateway did not start. Nothing is running; the operator must correct it.
#[derive(Debug, thiserror::Error)]
pub enum GatewayError {
    /// Mode `trusted` does not authenticate callers, so it must not listen on a public address.
    #[error("mode `trusted` listens on loopback only, not on {0}")]
    NotLoopback(SocketAddr),
    /// The keys for verifying identity tokens cannot be loaded.
    #[error(transparent)]
    Keys(#[from] KeysError),
    /// The TLS certificate or its key cannot be loaded.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The application rejects its settings.
    #[error("{0}")]
    Application(String),
    /// The file `gateway.metrics_token_file` is unreadable or has no valid token.
    #[error("{}: {why}", path.display())]
    MetricsToken {
        /// The configured path of the token file.
        path: PathBuf,
        /// The reason why the file is unusable.
        why: String,
    },
    /// A system call failed.
    #[error("{what}: {source}")]
    Io {
        /// The resource that was being accessed.
        what: &'static str,
        /// The system's error.
        source: std::io::Error,
    },
}
