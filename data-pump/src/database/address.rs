//! Parses a database address, and opens all connections to it.
//!
//! The address has psql's format, `postgres://user:password@host:port/database?sslmode=…`. It may list several hosts
//! (`…@db1:5432,db2:5432/…`). All hosts are tried concurrently, and the writable one is preferred.
//!
//! Invariants:
//! * Each step of connecting ends within [`CONNECT_WAIT`].
//! * The server detects a client that disappears without closing its connection, and releases the client's locks.
//! * If the address requires TLS, no data is sent in plain text.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::{ConnectOptions, Connection, PgConnection, Row};

use super::access::{AccessError, UnsuitableServer};
use super::timeouts::within;
use super::url_file;

/// Timeout for establishing a connection.
pub(crate) const CONNECT_WAIT: Duration = Duration::from_secs(10);
/// The pooler check is repeated, because other clients may take the pooler's sessions between its queries.
const POOLER_ROUNDS: usize = 3;

/// The first statements on every connection: they configure TCP keepalives and query whether the server is read-only. The server
/// then detects a vanished client within a minute, whether the connection is idle or has unacknowledged data. Keepalives also
/// stop firewalls from dropping an idle connection.
///
/// They also lift the two timeouts of a role that end a whole session, where the server has them (from PostgreSQL 14 and 17 on).
const SESSION_SETUP: &str = "SET tcp_keepalives_idle = 30; SET tcp_keepalives_interval = 10; \
     SET tcp_keepalives_count = 3; SET tcp_user_timeout = 60000; \
     SELECT current_setting('transaction_read_only'), count(set_config(name, '0', false)) FROM pg_settings \
     WHERE name IN ('idle_session_timeout', 'transaction_timeout')";
/// Returns a session identifier that is unique over time and across servers.
const SESSION_ID_QUERY: &str =
    "SELECT pid || ' ' || backend_start FROM pg_stat_activity WHERE pid = pg_backend_pid()";

/// URL parameters that name a CA file. The environment variable [`CA_VARIABLE`] does the same.
const CA_PARAMETERS: [&str; 3] = ["sslrootcert", "ssl-root-cert", "ssl-ca"];
const CA_VARIABLE: &str = "PGSSLROOTCERT";
/// This parameter is removed from the URL: the operation determines which server is used.
const IGNORED_PARAMETER: &str = "target_session_attrs";

/// A parsed database URL, with connection options for each host.
#[derive(Clone)]
pub(crate) struct Address {
    url: String,
    servers: Vec<PgConnectOptions>,
}

impl fmt::Debug for Address {
    /// Lists the servers, without passwords.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list()
            .entries(self.servers.iter().map(host_of))
            .finish()
    }
}

/// An open connection, and whether its server accepts writes.
struct ProbedConnection {
    connection: PgConnection,
    is_writable: bool,
    host: String,
}

impl Address {
    /// Parses a URL, together with the environment (`PGSSLMODE`, `PGPASSWORD` and so on).
    pub(crate) fn parse(url: &str) -> Result<Self, sqlx::Error> {
        let has_ca =
            parameters(url).any(|(name, _)| CA_PARAMETERS.contains(&name)) || has_ca_file();
        let urls = split_hosts(url);
        let servers = urls.iter().map(|url| options(url, has_ca));
        Ok(Self {
            url: url.to_owned(),
            servers: servers.collect::<Result<_, _>>()?,
        })
    }

    /// Whether any server is reached over a network, which may drop packets silently.
    pub(crate) fn is_remote(&self) -> bool {
        !self.servers.iter().all(is_socket)
    }

    /// Connects, preferring a writable server. `name` is the session's `application_name`.
    pub(crate) async fn connect(&self, name: &str) -> Result<PgConnection, sqlx::Error> {
        Ok(self.open(name).await?.connection)
    }

    pub(crate) fn server_count(&self) -> usize {
        self.servers.len()
    }

    /// Connects to one of the servers, by its position in the address.
    pub(crate) async fn connect_to(
        &self,
        server: usize,
        name: &str,
    ) -> Result<PgConnection, sqlx::Error> {
        let servers = Self::parse(&url_file::current(&self.url))?.servers;
        let server = servers
            .get(server)
            .ok_or_else(|| sqlx::Error::Configuration("it has fewer servers".into()))?;
        Ok(open(server, name).await?.connection)
    }

    /// Connects to a writable server, or fails.
    pub(crate) async fn connect_to_write(&self, name: &str) -> Result<PgConnection, sqlx::Error> {
        let opened = self.open(name).await?;
        match opened.is_writable {
            true => Ok(opened.connection),
            false => Err(UnsuitableServer::ReadOnly { host: opened.host }.into()),
        }
    }

    /// Whether both name the same hosts and database.
    pub(super) fn has_target_of(&self, other: &Self) -> bool {
        let target = |server: &PgConnectOptions| {
            let database = server.get_database().unwrap_or(server.get_username());
            (host_of(server), database.to_owned())
        };
        self.servers
            .iter()
            .map(target)
            .eq(other.servers.iter().map(target))
    }

    async fn open(&self, name: &str) -> Result<ProbedConnection, sqlx::Error> {
        // This reads the URL's file and the password file again, because the credentials may have been rotated.
        let servers = Self::parse(&url_file::current(&self.url))?.servers;
        let openings = servers.iter().map(|server| open(server, name));
        let mut openings: FuturesUnordered<_> = openings.collect();
        let mut standby = None;
        let mut failure = sqlx::Error::Configuration("it names no server".into());
        while let Some(opened) = openings.next().await {
            match opened {
                Ok(opened) if opened.is_writable => return Ok(opened),
                Ok(opened) => standby = Some(opened),
                Err(error) => failure = error,
            }
        }
        standby.ok_or(failure)
    }

    /// Rejects an address whose sessions are shared between clients. Settings and prepared statements would leak to other
    /// clients, and locks would outlive their owners. `connection` must be an open connection to this address.
    ///
    /// A pooler in transaction mode is detected when two clients see the same session, or one client sees several.
    pub(crate) async fn reject_pooler(
        &self,
        connection: &mut PgConnection,
    ) -> Result<(), sqlx::Error> {
        let mut other = match self.connect("spacegrid-look").await {
            Ok(other) => other,
            Err(error) => {
                // For example, the user's connection limit may allow only the pump's own connections.
                tracing::debug!(%error, "cannot check for a connection pooler");
                return Ok(());
            }
        };
        let is_shared = async {
            for _ in 0..POOLER_ROUNDS {
                let first = session_id(connection).await?;
                let second = session_id(connection).await?;
                let others = session_id(&mut other).await?;
                if first != second || second == others {
                    return Ok(true);
                }
            }
            Ok::<_, sqlx::Error>(false)
        };
        let is_shared = within(CONNECT_WAIT, is_shared).await?;
        // The connection is no longer needed, so an error does not matter.
        let _ = within(CONNECT_WAIT, other.close()).await;
        match is_shared {
            true => Err(UnsuitableServer::Pooled {
                host: self.servers.first().map(host_of).unwrap_or_default(),
            }
            .into()),
            false => Ok(()),
        }
    }
}

async fn session_id(connection: &mut PgConnection) -> Result<String, sqlx::Error> {
    // Avoid a prepared statement: behind a pooler it would leak to other clients.
    let row = sqlx::raw_sql(SESSION_ID_QUERY)
        .fetch_one(connection)
        .await?;
    row.try_get(0)
}

async fn open(server: &PgConnectOptions, name: &str) -> Result<ProbedConnection, sqlx::Error> {
    if !is_socket(server) {
        // The driver's own lookups would pile up behind a stalled name server.
        let lookup = resolver::resolve(server.get_host(), server.get_port());
        within(CONNECT_WAIT, async {
            lookup.await.map_err(sqlx::Error::Io)
        })
        .await?;
    }
    let options = server.clone().application_name(name);
    let mut connection = match connect(&options).await {
        // Like psql, fall back to plain text if TLS is only preferred.
        Err(error)
            if matches!(options.get_ssl_mode(), PgSslMode::Prefer)
                && may_succeed_without_tls(&error) =>
        {
            let plain = options.clone().ssl_mode(PgSslMode::Disable);
            connect(&plain).await.map_err(|_| error)?
        }
        other => other?,
    };
    let setup = sqlx::raw_sql(SESSION_SETUP).fetch_one(&mut connection);
    let is_read_only: String = within(CONNECT_WAIT, setup).await?.try_get(0)?;
    Ok(ProbedConnection {
        connection,
        is_writable: is_read_only != "on",
        host: host_of(server),
    })
}

async fn connect(options: &PgConnectOptions) -> Result<PgConnection, sqlx::Error> {
    match within(CONNECT_WAIT, PgConnection::connect_with(options)).await {
        // Over TCP, the missing file can only be a certificate or key that the address names.
        Err(sqlx::Error::Io(error))
            if error.kind() == std::io::ErrorKind::NotFound && !is_socket(options) =>
        {
            Err(UnsuitableServer::TlsFileMissing.into())
        }
        other => other,
    }
}

/// Whether retrying without TLS may succeed. A server may also accept a user only without TLS.
fn may_succeed_without_tls(error: &sqlx::Error) -> bool {
    matches!(error, sqlx::Error::Tls(_) | sqlx::Error::Protocol(_))
        || matches!(
            AccessError::of(error),
            Some(
                AccessError::NoTls | AccessError::CertificateNotTrusted | AccessError::NotAdmitted
            )
        )
}

fn options(url: &str, has_ca: bool) -> Result<PgConnectOptions, sqlx::Error> {
    let options = PgConnectOptions::from_str(url)?
        // The server's default is correct, and PgBouncer rejects this startup parameter.
        .extra_float_digits(None)
        .disable_statement_logging();
    Ok(match options.get_ssl_mode() {
        // PostgreSQL does not support TLS over a Unix socket.
        _ if is_socket(&options) => options.ssl_mode(PgSslMode::Disable),
        // A configured CA implies that the certificate must be verified.
        PgSslMode::Require if has_ca => options.ssl_mode(PgSslMode::VerifyCa),
        _ => options,
    })
}

fn is_socket(options: &PgConnectOptions) -> bool {
    options.get_socket().is_some() || options.get_host().starts_with('/')
}

fn has_ca_file() -> bool {
    std::env::var_os(CA_VARIABLE).is_some()
}

fn host_of(options: &PgConnectOptions) -> String {
    match options.get_socket() {
        Some(socket) => socket.display().to_string(),
        None => format!("{}:{}", options.get_host(), options.get_port()),
    }
}

/// The query parameters of a URL, not decoded.
fn parameters(url: &str) -> impl Iterator<Item = (&str, &str)> {
    let (_, query) = url.split_once('?').unwrap_or_default();
    query
        .split('&')
        .filter_map(|parameter| parameter.split_once('='))
}

/// Splits a multi-host URL into one URL per host, because the driver's parser accepts only one host.
fn split_hosts(url: &str) -> Vec<String> {
    let Some((scheme, rest)) = url.split_once("://") else {
        return vec![url.to_owned()];
    };
    let (rest, query) = match rest.split_once('?') {
        Some((rest, _)) => {
            let others = parameters(url).filter(|(name, _)| *name != IGNORED_PARAMETER);
            let others: Vec<String> = others
                .map(|(name, value)| format!("{name}={value}"))
                .collect();
            (rest, format!("?{}", others.join("&")))
        }
        None => (rest, String::new()),
    };
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let (user, hosts) = match authority.rsplit_once('@') {
        Some((user, hosts)) => (format!("{user}@"), hosts),
        None => (String::new(), authority),
    };
    hosts
        .split(',')
        .map(|host| format!("{scheme}://{user}{host}{path}{query}"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_may_name_several_servers() {
        let url =
            "postgres://u:p%40@db1:5432,db2:5433/d?target_session_attrs=read-write&sslmode=require";
        assert_eq!(
            split_hosts(url),
            [
                "postgres://u:p%40@db1:5432/d?sslmode=require",
                "postgres://u:p%40@db2:5433/d?sslmode=require"
            ]
        );
        let address = Address::parse(url).expect("an address");
        assert_eq!(format!("{address:?}"), r#"["db1:5432", "db2:5433"]"#);
        assert!(address.is_remote());
        for url in [
            "postgres://u@localhost:5432/d?host=/a%20b/run",
            "postgres:///d",
            "nothing",
        ] {
            assert_eq!(split_hosts(url), [url]);
        }
    }

    #[test]
    fn a_ca_file_turns_on_verification_and_a_unix_socket_turns_off_tls() {
        let mode = |url| Address::parse(url).expect("an address").servers[0].get_ssl_mode();
        let with_authority = "postgres://h/d?sslmode=require&sslrootcert=/ca.pem";
        assert!(matches!(mode(with_authority), PgSslMode::VerifyCa));
        assert!(matches!(
            mode("postgres://h/d?sslmode=require"),
            PgSslMode::Require
        ));
        let socket = "postgres://u@localhost/d?host=/run&sslmode=require";
        assert!(matches!(mode(socket), PgSslMode::Disable));
    }
}
