//! Creates and updates the tables, the views and the report role at every start.
//!
//! Concurrent first starts are safe: one node holds an advisory lock and migrates, while the others wait and then find no work
//! left (see `migration_lock`). A view is left unchanged if a query is reading it or another view depends on it, so reports never block the
//! pump's start. The running pump installs it later.

mod migration_lock;
mod migrations;
pub(crate) mod months;
pub(crate) mod sizes;
#[cfg(test)]
mod tests;

use async_recursion::async_recursion;
use sqlx::{Connection, PgConnection};

use crate::application::SqlApplication;
use crate::database::{
    DatabaseError, ErrorAction, SERVER_MAJOR_MIN, classify, connect_as, execute, explain, has_table,
};
use crate::reports::{LOCK_VIEWS, RoleState, ensure_role, grant_views, install_views};
pub use migrations::migrator;

/// A migration may run for any length of time, whatever its role's timeouts. Its waits are limited, because other sessions queue
/// behind it.
const MIGRATION_TIMEOUTS: &str = "SET statement_timeout = 0; SET idle_in_transaction_session_timeout = '60s'; SET lock_timeout = '60s'";
const CURRENT_TIMEOUTS: &str =
    "SELECT string_agg(format('SET %s = %L', name, setting), '; ') FROM pg_settings
     WHERE name IN ('statement_timeout', 'idle_in_transaction_session_timeout', 'lock_timeout')";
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
    MigrationFailed(#[source] sqlx::Error, i64),
    /// The database was created with the other value of `cluster.apps`.
    #[error(
        "the database was created by a grid with cluster.apps = {has_apps}, and this grid has {}; give this grid a new, \
         empty database, or start the grid that the database belongs to",
        !has_apps
    )]
    AppsMismatch { has_apps: bool },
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
            Self::MigrationFailed(error, _) => classify(error) == ErrorAction::Retry,
            Self::Migration(_) | Self::AppsMismatch { .. } | Self::TooOld { .. } => false,
        }
    }
}

/// Updates the tables, the views and the report role over one connection. Returns the role's status.
///
/// # Errors
/// See [`SchemaError`]. No step is left half applied. Close the connection after an error: it may hold the migration lock.
#[async_recursion]
pub async fn migrate(
    application: &dyn SqlApplication,
    connection: &mut PgConnection,
) -> Result<RoleState, SchemaError> {
    let version: String = sqlx::query_scalar("SHOW server_version")
        .fetch_one(&mut *connection)
        .await?;
    if let Err(DatabaseError::TooOld { found, .. }) =
        crate::database::check_server_version(&version)
    {
        return Err(SchemaError::TooOld { found });
    }
    if !has_all_migrations(application, connection).await? {
        let own_timeouts: String = sqlx::query_scalar(CURRENT_TIMEOUTS)
            .fetch_one(&mut *connection)
            .await?;
        execute(connection, MIGRATION_TIMEOUTS).await?;
        run_migrations(application, connection).await?;
        execute(connection, &own_timeouts).await?;
    }
    let state = create_views(application, connection).await?;
    match &state {
        RoleState::Ready => {}
        RoleState::Missing { statement } => tracing::warn!(
            statement,
            "there is no role to read reports with, and this database user may not make one: have an \
             administrator run the statement; the next start lets it read the reports"
        ),
        RoleState::Overprivileged { statement } => tracing::warn!(
            statement,
            "every role may create tables in this database, including the report role: run the statement to revoke that"
        ),
    }
    Ok(state)
}

/// Whether the database and its log archive belong to a grid with the applications; `None` before the first migration.
#[async_recursion]
pub async fn has_apps(database_url: &str) -> Result<Option<bool>, sqlx::Error> {
    let mut connection = connect_as(database_url, "spacegrid-look").await?;
    let has_apps = read_has_apps(&mut connection).await?;
    connection.close().await?;
    Ok(has_apps)
}

async fn read_has_apps(connection: &mut PgConnection) -> Result<Option<bool>, sqlx::Error> {
    sqlx::query_scalar(
        "SELECT CASE WHEN to_regclass('grid_without_apps') IS NOT NULL THEN false
                     WHEN to_regclass('pump_checkpoint') IS NOT NULL THEN true END",
    )
    .fetch_one(connection)
    .await
}

/// Whether all migrations are applied. This is true at nearly every start, and then no lock is needed.
async fn has_all_migrations(
    application: &dyn SqlApplication,
    connection: &mut PgConnection,
) -> Result<bool, sqlx::Error> {
    if !has_table(connection, "_sqlx_migrations").await? {
        return Ok(false);
    }
    let applied: Vec<(i64, Vec<u8>)> =
        sqlx::query_as("SELECT version, checksum FROM _sqlx_migrations WHERE success ORDER BY 1")
            .fetch_all(connection)
            .await?;
    let migrator = migrator(application);
    let known = migrator
        .iter()
        .map(|known| (known.version, &*known.checksum));
    Ok(known.eq(applied
        .iter()
        .map(|(version, sum)| (*version, sum.as_slice()))))
}

async fn run_migrations(
    application: &dyn SqlApplication,
    connection: &mut PgConnection,
) -> Result<(), SchemaError> {
    if let Err(error) = execute(connection, ABORT_ON_DISCONNECT).await {
        tracing::debug!(%error, "the server will not abort a migration whose node disconnects");
    }
    let lock = migration_lock::take(connection).await?;
    if let Some(has_apps) = read_has_apps(connection).await?
        && has_apps != application.has_apps()
    {
        lock.release(connection).await?;
        return Err(SchemaError::AppsMismatch { has_apps });
    }
    tracing::info!("the database's tables are brought up to date");
    let migrator = migrator(application);
    let migrated = migrator.run_direct(None, &mut *connection, false).await;
    migrated.map_err(|error| match error {
        sqlx::migrate::MigrateError::Execute(error) => SchemaError::Database(error),
        sqlx::migrate::MigrateError::ExecuteMigration(error, version) => {
            SchemaError::MigrationFailed(error, version)
        }
        other => SchemaError::Migration(other),
    })?;
    lock.release(connection).await?;
    Ok(())
}

async fn create_views(
    application: &dyn SqlApplication,
    connection: &mut PgConnection,
) -> Result<RoleState, sqlx::Error> {
    let has_role = ensure_role(connection).await?;
    install_views(application, connection).await?;
    let mut transaction = connection.begin().await?;
    sqlx::raw_sql(LOCK_VIEWS).execute(&mut *transaction).await?;
    let state = grant_views(application, &mut transaction, has_role).await?;
    transaction.commit().await?;
    Ok(state)
}
