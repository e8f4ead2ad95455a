//! Provides the SQL database: connects to an external server, or starts a private one.
//!
//! ```text
//!   a URL was given ──────────────► Given       checked: PostgreSQL 13 or newer
//!   PostgreSQL is installed ──────► Supervised  a private cluster in the data directory, socket only
//!   feature `embedded-postgres` ──► Embedded    PostgreSQL 17 in this process, one connection at a time
//!   otherwise ────────────────────► an error with installation instructions
//! ```
//!
//! Invariants of a private cluster:
//! - It listens on no network, and only its user can access its socket directory.
//! - It stops with the process that started it, even if that process is killed.
//! - No other major version of PostgreSQL opens its files.
//!
//! This module does not create databases or roles in an external server, make backups, or upgrade a cluster.

mod access;
mod address;
mod binaries;
mod cluster;
#[cfg(feature = "embedded-postgres")]
mod embedded;
mod error;
mod external;
#[cfg(test)]
pub(crate) mod network;
mod niceness;
mod owner;
mod private;
mod queries;
mod run_as;
mod socket;
mod sqlstate;
mod supervisor;
#[cfg(test)]
mod tests;
mod timeouts;
mod url_file;
mod writeback;

use async_recursion::async_recursion;

use std::path::PathBuf;

pub use access::{AccessError, explain};
pub(crate) use address::Address;
pub use error::DatabaseError;
pub use external::SERVER_MAJOR_MIN;
pub(crate) use external::check_version as check_server_version;
pub use owner::owner;
pub use private::{HiddenSocket, PrivateServer};
pub(crate) use queries::{connect_as, execute, has_table};
pub(crate) use sqlstate::{ErrorAction, classify, sqlstate};
pub(crate) use timeouts::{wait_for_outage, within};
pub use url_file::{follow_url_file, try_reloaded_url};

/// The environment variable that names a database when no option does.
pub const DATABASE_URL_VARIABLE: &str = "DATABASE_URL";

/// Where a database came from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DatabaseSource {
    /// An external server, with its URL.
    Given(String),
    /// A private cluster that this process starts and stops, using the machine's PostgreSQL binaries.
    Supervised,
    /// PostgreSQL inside this process.
    Embedded,
}

/// Which sources may be used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DatabaseChoice {
    /// The first available source, in this order: external, supervised, embedded.
    #[default]
    Automatic,
    /// Only a private cluster. A database URL is ignored.
    Supervised,
    /// Only the embedded server. A database URL is ignored.
    Embedded,
}

/// Options for [`find_or_start`].
#[derive(Clone, Debug)]
pub struct DatabaseOptions {
    /// URL of an external server. Defaults to the environment variable `DATABASE_URL`.
    pub database_url: Option<String>,
    /// A private cluster is stored in the subdirectory `postgres` of this directory.
    pub data_dir: PathBuf,
    /// Which sources may be used.
    pub choice: DatabaseChoice,
}

impl DatabaseOptions {
    /// Options that select the first available source, and store a private cluster under `data_dir`.
    #[must_use]
    pub fn new(data_dir: impl Into<PathBuf>) -> Self {
        Self {
            database_url: None,
            data_dir: data_dir.into(),
            choice: DatabaseChoice::Automatic,
        }
    }
}

/// A database to write to. Dropping it stops the server if this process started it.
#[derive(Debug)]
pub struct Database {
    /// The connection URL, valid for sqlx and psql.
    pub url: String,
    /// Whether the server is external, supervised or embedded.
    pub source: DatabaseSource,
    /// Whether a second connection waits until the first is closed.
    pub single_connection: bool,
    /// Whether commits survive a power failure. An external server is assumed to be durable.
    pub durable: bool,
    /// The server's version, such as `15.18`. `None` if an external server was unreachable.
    pub version: Option<String>,
    running: ServerHandle,
}

#[derive(Debug)]
enum ServerHandle {
    External,
    Cluster(supervisor::Supervisor),
    #[cfg(feature = "embedded-postgres")]
    Embedded(Box<embedded::EmbeddedServer>),
}

impl Database {
    /// Stops a server that this process started, and waits until its files are closed. An external server keeps running.
    ///
    /// # Errors
    /// [`DatabaseError::Stop`] if the server had to be killed. The next start runs crash recovery.
    #[async_recursion]
    pub async fn stop(self) -> Result<(), DatabaseError> {
        match self.running {
            ServerHandle::External => Ok(()),
            ServerHandle::Cluster(supervisor) => blocking(move || supervisor.stop()).await,
            #[cfg(feature = "embedded-postgres")]
            ServerHandle::Embedded(server) => blocking(move || server.stop()).await,
        }
    }
}

/// The version of the PostgreSQL installation that a new private cluster would use.
pub fn installed_version() -> Option<String> {
    Some(binaries::installed().into_iter().next()?.version)
}

/// Finds or starts a database.
///
/// An external database that is currently unreachable is not an error: the grid serves requests without it, and the pump waits
/// for it.
#[async_recursion]
pub async fn find_or_start(options: DatabaseOptions) -> Result<Database, DatabaseError> {
    if options.choice == DatabaseChoice::Automatic {
        let url = options
            .database_url
            .clone()
            .or_else(|| std::env::var(DATABASE_URL_VARIABLE).ok())
            .filter(|url| !url.is_empty());
        if let Some(url) = url {
            return external::from_url(url).await;
        }
    }
    if options.choice != DatabaseChoice::Embedded {
        let data_dir = options.data_dir.clone();
        match blocking(move || cluster::start(&data_dir)).await {
            Ok(started) => {
                external::wait_until_ready(&started.url).await?;
                return Ok(Database {
                    url: started.url,
                    source: DatabaseSource::Supervised,
                    single_connection: false,
                    durable: true,
                    version: Some(started.version),
                    running: ServerHandle::Cluster(started.supervisor),
                });
            }
            Err(DatabaseError::NotInstalled) if options.choice == DatabaseChoice::Automatic => {}
            Err(error) => return Err(error),
        }
    }
    embedded_database(options).await
}

#[cfg(feature = "embedded-postgres")]
async fn embedded_database(options: DatabaseOptions) -> Result<Database, DatabaseError> {
    let server = blocking(move || embedded::EmbeddedServer::start(&options.data_dir)).await?;
    let url = server.url().to_owned();
    let version = external::wait_until_ready(&url).await?;
    Ok(Database {
        url,
        source: DatabaseSource::Embedded,
        single_connection: true,
        durable: false,
        version: Some(version),
        running: ServerHandle::Embedded(Box::new(server)),
    })
}

#[cfg(not(feature = "embedded-postgres"))]
async fn embedded_database(_options: DatabaseOptions) -> Result<Database, DatabaseError> {
    Err(DatabaseError::NotInstalled)
}

/// Waits until the server at `url` stops responding to new connections, and returns the error. Never returns for a Unix socket.
/// Use it to detect a dead server during a long-running statement.
#[async_recursion]
pub async fn until_unreachable(url: &str) -> DatabaseError {
    match Address::parse(url) {
        Ok(address) => DatabaseError::NoAnswer(wait_for_outage(&address, None).await),
        Err(error) => DatabaseError::Url(error.to_string()),
    }
}

/// Runs work that waits for child processes on the blocking thread pool.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, DatabaseError> + Send + 'static,
) -> Result<T, DatabaseError> {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => result,
        Err(error) => Err(DatabaseError::Start(format!(
            "the starting task ended early: {error}"
        ))),
    }
}
