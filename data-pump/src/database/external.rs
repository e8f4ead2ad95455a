//! Checks that an external database is reachable and recent enough.

use std::time::{Duration, Instant};

use sqlx::Connection;

use super::{Address, Database, DatabaseError, DatabaseSource, ServerHandle, explain, within};

/// The oldest supported major version of PostgreSQL.
pub const SERVER_MAJOR_MIN: u32 = 13;

/// How long to wait for an external database before continuing without it.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long to wait for a private database, which may be in crash recovery.
const RECOVERY_WAIT: Duration = Duration::from_secs(120);
/// The pause between two attempts to connect.
const CONNECT_PAUSE: Duration = Duration::from_millis(50);

/// Uses an external database, and checks its version if it is reachable.
pub(super) async fn from_url(url: String) -> Result<Database, DatabaseError> {
    let version = match within(RESPONSE_TIMEOUT, server_version(&url)).await {
        Ok(version) => {
            check_version(&version)?;
            Some(version)
        }
        Err(sqlx::Error::Configuration(error)) => {
            return Err(DatabaseError::Url(error.to_string()));
        }
        Err(error) => {
            let error = explain(&error);
            tracing::warn!(
                error,
                "the database cannot be used yet; the pump will wait for it"
            );
            None
        }
    };
    Ok(Database {
        source: DatabaseSource::Given(url.clone()),
        url,
        single_connection: false,
        durable: true,
        version,
        running: ServerHandle::External,
    })
}

/// Waits until a private database responds, after crash recovery if necessary. Returns its version.
pub(super) async fn wait_until_ready(url: &str) -> Result<String, DatabaseError> {
    let deadline = Instant::now() + RECOVERY_WAIT;
    loop {
        match server_version(url).await {
            Ok(version) => {
                check_version(&version)?;
                return Ok(version);
            }
            Err(error) if Instant::now() >= deadline => return Err(DatabaseError::NoAnswer(error)),
            Err(_) => tokio::time::sleep(CONNECT_PAUSE).await,
        }
    }
}

async fn server_version(url: &str) -> Result<String, sqlx::Error> {
    let mut connection = Address::parse(url)?.connect("spacegrid-look").await?;
    let version: String = sqlx::query_scalar("SHOW server_version")
        .fetch_one(&mut connection)
        .await?;
    // The embedded database serves one connection at a time. A clean close lets the next client connect.
    connection.close().await?;
    Ok(version)
}

/// Checks a server's version text, such as `15.18 (Debian 15.18-0+deb12u1)`.
pub(crate) fn check_version(version: &str) -> Result<(), DatabaseError> {
    match major_of(version) {
        Some(major) if major >= SERVER_MAJOR_MIN => Ok(()),
        _ => Err(DatabaseError::TooOld {
            found: version.to_owned(),
            minimum: SERVER_MAJOR_MIN,
        }),
    }
}

/// The leading number of a version text.
pub(super) fn major_of(version: &str) -> Option<u32> {
    let digits: String = version.chars().take_while(char::is_ascii_digit).collect();
    digits.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_servers_are_refused() {
        assert!(check_version("13.0").is_ok());
        assert!(check_version("15.18 (Debian 15.18-0+deb12u1)").is_ok());
        assert!(check_version("18beta1").is_ok());
        for old in ["12.22", "9.6.24", "", "devel"] {
            assert!(check_version(old).is_err(), "{old}");
        }
    }

    #[tokio::test]
    async fn an_unreachable_external_database_is_no_error() {
        let database = from_url("postgres://nobody@127.0.0.1:1/nothing".to_owned())
            .await
            .expect("taken as given");
        assert_eq!(database.version, None);
        assert!(matches!(database.source, DatabaseSource::Given(_)));
    }

    #[tokio::test]
    async fn an_invalid_url_is_an_error() {
        assert!(matches!(
            from_url("not a url".to_owned()).await,
            Err(DatabaseError::Url(_))
        ));
    }
}
