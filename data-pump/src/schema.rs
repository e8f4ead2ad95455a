//! Creates and updates the tables, the views and the report role at every start.
//!
//! Concurrent first starts are safe: one node holds an advisory lock and migrates, while the others wait and then find no work
//! left (see `migration_lock`). A view is left unchanged if a query is reading it or another view depends on it, so reports never block the
//! pump's start. The running pump installs it later.

mod migration_lock;
mod migrations;
pub(crate) mod months;
#[cfg(test)]
mod tests;

use async_recursion::async_recursion;
use sqlx::{Connection, PgConnection};

use crate::database::{DatabaseError, SERVER_MAJOR_MIN, Verdict, explain, judge};
use crate::reports::{LOCK_VIEWS, RoleState, ensure_role, grant_views, install_views};
use migrations::MIGRATOR;

/// A migration may run for any length of time. Its wait for a lock is limited, because other sessions queue behind it.
const MIGRATION_TIMEOUTS: &str = "SET statement_timeout = 0; SET lock_timeout = '60s'";
/// Makes the server abort a running migration whose node has disconnected. Needs PostgreSQL 14, and has no effect before.
const ABORT_ON_DISCONNECT: &str = "SELECT set_config(name, '10s', false) FROM pg_settings
     WHERE name = 'client_connection_check_interval'";

/// Why the schema could not be created or updated.
#[derive(Debug, thiserror::Error)]
pub enum SchemaError {
    /// The database is unreachable or rejected a statement. Retry. The message shows whether an operator must act.
    #[error("{}", explain(.0))]
    Database(#[from] sqlx::Error),
    /// The database's migrations do not match this build, for example because a newer build wrote it. Use that build.
    #[error("the database's schema does not fit this build: {0}")]
    Migration(#[source] sqlx::migrate::MigrateError),
    /// A migration failed or was interrupted, and was rolled back. Fix the cause, such as a full disk or a missing privilege. The
    /// next attempt reruns the migration.
    #[error("migration {} of the tables did not end: {}", .1, explain(.0))]
    Unfinished(#[source] sqlx::Error, i64),
    /// The server is too old. Upgrade it.
    #[error("PostgreSQL {found} is too old; {SERVER_MAJOR_MIN} or newer is needed")]
    TooOld {
        /// The server's version.
        found: String,
    },
}

impl SchemaError {
    /// Whether a later retry may succeed without operator action.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Database(_) => true,
            Self::Unfinished(error, _) => judge(error) == Verdict::Retry,
            Self::Migration(_) | Self::TooOld { .. } => false,
        }
    }
}

/// Updates the tables, the views and the report role over one connection. Returns the role's status.
///
/// # Errors
/// See [`SchemaError`]. No step is left half applied. Close the connection after an error: it may hold the migration lock.
#[async_recursion]
pub async fn migrate(connection: &mut PgConnection) -> Result<RoleState, SchemaError> {
    let version: String = sqlx::query_scalar("SHOW server_version")
        .fetch_one(&mut *connection)
        .await?;
    if let Err(DatabaseError::TooOld { found, .. }) =
        crate::database::check_server_version(&version)
    {
        return Err(SchemaError::TooOld { found });
    }
    if !has_all_migrations(connection).await? {
        make_tables(connection).await?;
    }
    let state = create_views(connection).await?;
    match &state {
        RoleState::Ready => {}
        RoleState::Missing { statement } => tracing::warn!(
            statement,
            "there is no role to read reports with, and this database user may not make one: have an \
             administrator run the statement; the next start lets it read the reports"
        ),
        RoleState::TooMuch { statement } => tracing::warn!(
            statement,
            "every role may create tables in this database, including the report role: run the statement to revoke that"
        ),
    }
    Ok(state)
}

/// Whether all migrations are applied. This is true at nearly every start, and then no lock is needed.
async fn has_all_migrations(connection: &mut PgConnection) -> Result<bool, sqlx::Error> {
    let has_any: bool = sqlx::query_scalar("SELECT to_regclass('_sqlx_migrations') IS NOT NULL")
        .fetch_one(&mut *connection)
        .await?;
    if !has_any {
        return Ok(false);
    }
    let applied: Vec<(i64, Vec<u8>)> =
        sqlx::query_as("SELECT version, checksum FROM _sqlx_migrations WHERE success ORDER BY 1")
            .fetch_all(connection)
            .await?;
    let known = MIGRATOR
        .iter()
        .map(|known| (known.version, &*known.checksum));
    Ok(known.eq(applied
        .iter()
        .map(|(version, sum)| (*version, sum.as_slice()))))
}

async fn make_tables(connection: &mut PgConnection) -> Result<(), SchemaError> {
    let (statement_timeout, lock_timeout): (String, String) = sqlx::query_as(
        "SELECT current_setting('statement_timeout'), current_setting('lock_timeout')",
    )
    .fetch_one(&mut *connection)
    .await?;
    sqlx::raw_sql(MIGRATION_TIMEOUTS)
        .execute(&mut *connection)
        .await?;
    if let Err(error) = sqlx::raw_sql(ABORT_ON_DISCONNECT)
        .execute(&mut *connection)
        .await
    {
        tracing::debug!(%error, "the server will not abort a migration whose node disconnects");
    }
    let lock = migration_lock::take(connection).await?;
    tracing::info!("the database's tables are brought up to date");
    let migrated = MIGRATOR.run_direct(None, &mut *connection, false).await;
    migrated.map_err(|error| match error {
        sqlx::migrate::MigrateError::Execute(error) => SchemaError::Database(error),
        sqlx::migrate::MigrateError::ExecuteMigration(error, version) => {
            SchemaError::Unfinished(error, version)
        }
        other => SchemaError::Migration(other),
    })?;
    lock.end(connection).await?;
    sqlx::query(
        "SELECT set_config('statement_timeout', $1, false), set_config('lock_timeout', $2, false)",
    )
    .bind(statement_timeout)
    .bind(lock_timeout)
    .execute(connection)
    .await?;
    Ok(())
}

async fn create_views(connection: &mut PgConnection) -> Result<RoleState, sqlx::Error> {
    let has_role = ensure_role(connection).await?;
    install_views(connection).await?;
    let mut transaction = connection.begin().await?;
    sqlx::raw_sql(LOCK_VIEWS).execute(&mut *transaction).await?;
    let state = grant_views(&mut transaction, has_role).await?;
    transaction.commit().await?;
    Ok(state)
}

/// Migrates up to `version`, as an older build would. Creates no report views.
#[cfg(test)]
pub(crate) async fn migrate_to(
    connection: &mut PgConnection,
    version: i64,
) -> Result<(), sqlx::migrate::MigrateError> {
    let older = MIGRATOR
        .iter()
        .filter(|migration| migration.version <= version);
    sqlx::migrate::Migrator::with_migrations(older.cloned().collect())
        .run_direct(None, &mut *connection, false)
        .await
}
