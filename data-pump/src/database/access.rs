//! Reasons why a running database cannot be used. Each has its own remedy, and starting a server fixes none of them.
//!
//! The *address* is the database's connection URL.

use std::fmt;
use std::io;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Why a reachable database denies access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccessError {
    /// The user or the password is wrong. Correct the address.
    WrongPassword,
    /// The server rejects this combination of client host, user and TLS mode. Change its `pg_hba.conf` or the address.
    NotAdmitted,
    /// The server has no database of that name. Create it, or correct the address.
    NoSuchDatabase,
    /// The address requires TLS, but the server does not support it. Enable TLS on the server, or stop requiring it.
    NoTls,
    /// The server's certificate is not signed by a trusted CA, or is for another host. Specify the CA with `sslrootcert`.
    CertificateNotTrusted,
    /// A connection pooler runs in transaction mode. Connect to the server directly, or switch the pooler to session mode.
    Pooler,
    /// The server is a standby or is set to read-only. The pump waits until this host or another one accepts writes.
    ReadOnly,
    /// The server has reached its connection limit. Raise the limit, or use fewer connections.
    TooManyConnections,
}

impl fmt::Display for AccessError {
    /// Describes the problem, without a full stop.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::WrongPassword => "the user or the password is wrong",
            Self::NotAdmitted => {
                "the database rejects this combination of client address, user and TLS mode"
            }
            Self::NoSuchDatabase => "the server has no such database",
            Self::NoTls => "the address demands TLS, and the server does not speak it",
            Self::CertificateNotTrusted => "the database's certificate is not trusted",
            Self::Pooler => "a connection pooler gives each transaction another session",
            Self::ReadOnly => "the database takes no writes: it is a standby, or set to read only",
            Self::TooManyConnections => "the database has no connection left",
        })
    }
}

impl AccessError {
    /// Classifies a driver error. Returns `None` for all other errors, including an unreachable server.
    #[must_use]
    pub fn of(error: &sqlx::Error) -> Option<Self> {
        match error {
            sqlx::Error::Database(error) => {
                Self::from_server_error(&error.code().unwrap_or_default(), error.message())
            }
            sqlx::Error::Tls(error) if error.to_string() == NO_TLS => Some(Self::NoTls),
            // The CA file cannot be read.
            sqlx::Error::Tls(_) => Some(Self::CertificateNotTrusted),
            sqlx::Error::Io(error) => Self::from_io_error(error),
            _ => None,
        }
    }

    fn from_server_error(code: &str, message: &str) -> Option<Self> {
        Some(match code {
            "28P01" => Self::WrongPassword,
            "28000" => Self::NotAdmitted,
            "3D000" => Self::NoSuchDatabase,
            "53300" => Self::TooManyConnections,
            "25006" => Self::ReadOnly,
            // The statement was prepared in another session, or by another client in this session.
            "26000" | "42P05" => Self::Pooler,
            // PgBouncer uses one code for all its rejections. Its messages are never localised, so they are safe to match.
            "08P01" if message.starts_with("unsupported startup parameter") => Self::Pooler,
            "08P01" if message.contains("authentication failed") => Self::WrongPassword,
            "08P01" if message.starts_with("no such user") => Self::WrongPassword,
            "08P01" if message.starts_with("no such database") => Self::NoSuchDatabase,
            _ => return None,
        })
    }

    fn from_io_error(error: &io::Error) -> Option<Self> {
        let inner = error.get_ref()?;
        if let Some(reason) = inner.downcast_ref::<UnsuitableServer>() {
            return match reason {
                UnsuitableServer::ReadOnly { .. } => Some(Self::ReadOnly),
                UnsuitableServer::Pooled { .. } => Some(Self::Pooler),
                UnsuitableServer::TlsFileMissing => Some(Self::CertificateNotTrusted),
                UnsuitableServer::TimedOut { .. } => None,
            };
        }
        inner
            .downcast_ref::<rustls::Error>()
            .map(|error| match error {
                rustls::Error::InvalidCertificate(_) => Self::CertificateNotTrusted,
                _ => Self::NoTls,
            })
    }
}

/// The message of sqlx when a server declines TLS.
const NO_TLS: &str = "server does not support TLS";

/// A problem with a server that this crate detects itself. Converts to a driver error.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UnsuitableServer {
    #[error("{host} takes no writes")]
    ReadOnly { host: String },
    #[error(
        "{host} gives each transaction another session; use the server's own address, or let the pooler pool \
         sessions (PgBouncer: pool_mode = session)"
    )]
    Pooled { host: String },
    #[error("a file that the address names (sslrootcert, sslcert, sslkey) is not there")]
    TlsFileMissing,
    #[error("no answer within {} s", .wait.as_secs())]
    TimedOut { wait: Duration },
}

impl From<UnsuitableServer> for sqlx::Error {
    fn from(reason: UnsuitableServer) -> Self {
        Self::Io(io::Error::other(reason))
    }
}

/// Formats a driver error for users. The [`AccessError`] comes first, if there is one.
#[must_use]
pub fn explain(error: &sqlx::Error) -> String {
    match AccessError::of(error) {
        Some(access_error) => format!("{access_error} ({error})"),
        None => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn access_errors_are_distinguished_from_an_unreachable_server() {
        let of = |code, message| AccessError::from_server_error(code, message);
        assert_eq!(of("28P01", "…"), Some(AccessError::WrongPassword));
        assert_eq!(of("08006", "…"), None);
        let pooler = of("08P01", "unsupported startup parameter: search_path");
        assert_eq!(pooler, Some(AccessError::Pooler));
        let refused = sqlx::Error::Io(io::ErrorKind::ConnectionRefused.into());
        assert_eq!(AccessError::of(&refused), None);
        let unknown = rustls::CertificateError::UnknownIssuer;
        let unknown = io::Error::other(rustls::Error::InvalidCertificate(unknown));
        assert_eq!(
            AccessError::of(&unknown.into()),
            Some(AccessError::CertificateNotTrusted)
        );
        let standby = UnsuitableServer::ReadOnly {
            host: "db2:5432".to_owned(),
        };
        let text = explain(&standby.into());
        assert!(text.contains("standby") && text.contains("db2"), "{text}");
    }
}
