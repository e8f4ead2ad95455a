//! Timeouts for database calls. A server or the network can fail silently, and then neither a response nor an error arrives.
//!
//! A short query has its own limit ([`within`]). A statement that may take hours is awaited as long as the server still responds
//! to other connections ([`wait_for_outage`]).

use std::time::Duration;

use sqlx::{Connection, PgConnection};

use super::access::UnsuitableServer;
use super::address::Address;

/// Interval between liveness probes.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// Timeout of one probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// After this many consecutive failed probes, the server counts as dead.
const MISSES_MAX: u32 = 3;

/// Fails a request that gets no response within `wait`. After a timeout the connection is unusable and must be closed.
pub(crate) async fn within<T, E: From<sqlx::Error>>(
    wait: Duration,
    request: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    match tokio::time::timeout(wait, request).await {
        Ok(response) => response,
        Err(_) => Err(sqlx::Error::from(UnsuitableServer::TimedOut { wait }).into()),
    }
}

/// Waits until the server stops responding, or no longer has a backend with the process ID `session`. Never returns for a Unix
/// socket, where a dead server always causes an error on the connection.
pub(crate) async fn wait_for_outage(address: &Address, session: Option<i32>) -> sqlx::Error {
    if !address.is_remote() {
        return std::future::pending().await;
    }
    let mut misses = 0;
    loop {
        tokio::time::sleep(PROBE_INTERVAL).await;
        match within(PROBE_TIMEOUT, probe(address, session)).await {
            // An error response also proves that the server is alive.
            Ok(()) | Err(sqlx::Error::Database(_)) => misses = 0,
            Err(_) if misses + 1 < MISSES_MAX => misses += 1,
            Err(error) => return error,
        }
    }
}

async fn probe(address: &Address, session: Option<i32>) -> Result<(), sqlx::Error> {
    let mut connection: PgConnection = address.connect("spacegrid-look").await?;
    let session_exists: bool = sqlx::query_scalar(
        "SELECT $1::integer IS NULL OR EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1)",
    )
    .bind(session)
    .fetch_one(&mut connection)
    .await?;
    connection.close().await?;
    match session_exists {
        true => Ok(()),
        false => Err(sqlx::Error::Io(
            std::io::ErrorKind::ConnectionAborted.into(),
        )),
    }
}
