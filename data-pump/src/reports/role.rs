//! `grid_report`: the database role that may read the report views and the views of deployed units, and nothing else.
//!
//! Roles belong to the server, not to one database, and the pump's user may lack the privilege to create one. That is not an
//! error: the log shows the statement that an administrator must run, and the next start grants access to the views.

use sqlx::{Connection, PgConnection};

use crate::application::SqlApplication;
use crate::database::execute;

/// Name of the read-only database role for reports.
pub const REPORT_ROLE: &str = "grid_report";

const INSUFFICIENT_PRIVILEGE: &str = "42501";
/// SQLSTATEs returned when another start has created the role concurrently.
const CREATED_CONCURRENTLY: [&str; 2] = ["42710", "23505"];

/// Status of the report role after a start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RoleState {
    /// The role can read every report, and cannot write.
    Ready,
    /// The role does not exist, and this database user may not create it.
    Missing {
        /// SQL for an administrator to run, which creates the role.
        statement: String,
    },
    /// The role can read every report, but can also create tables, because the database grants that to `PUBLIC`.
    Overprivileged {
        /// SQL for an administrator to run, which revokes that privilege.
        statement: String,
    },
}

/// Creates the role if it is missing and this user has the privilege. Returns whether the role exists. The role can log in, but
/// has no password until an administrator sets one.
pub(crate) async fn ensure_role(connection: &mut PgConnection) -> Result<bool, sqlx::Error> {
    if role_exists(connection).await? {
        return Ok(true);
    }
    let mut attempt = connection.begin().await?;
    let create = format!(
        "{}; ALTER ROLE {REPORT_ROLE} SET default_transaction_read_only = on; ALTER ROLE {REPORT_ROLE} SET jit = off;
         COMMENT ON ROLE {REPORT_ROLE} IS 'may read the views report_… and those of deployed units, and nothing else'",
        create_statement()
    );
    match execute(&mut attempt, &create).await {
        Ok(()) => {
            attempt.commit().await?;
            Ok(true)
        }
        Err(sqlx::Error::Database(error)) => {
            let code = error.code().unwrap_or_default().into_owned();
            attempt.rollback().await?;
            if code == INSUFFICIENT_PRIVILEGE {
                Ok(false)
            } else if CREATED_CONCURRENTLY.contains(&code.as_str()) {
                Ok(true)
            } else {
                Err(sqlx::Error::Database(error))
            }
        }
        Err(error) => Err(error),
    }
}

fn create_statement() -> String {
    format!("CREATE ROLE {REPORT_ROLE} LOGIN")
}

pub(crate) async fn role_exists(connection: &mut PgConnection) -> Result<bool, sqlx::Error> {
    sqlx::query_scalar("SELECT EXISTS (SELECT FROM pg_roles WHERE rolname = $1)")
        .bind(REPORT_ROLE)
        .fetch_one(connection)
        .await
}

/// Grants the role read access to the report views, and checks that it cannot create tables.
pub(crate) async fn grant_views(
    application: &dyn SqlApplication,
    connection: &mut PgConnection,
    has_role: bool,
) -> Result<RoleState, sqlx::Error> {
    if !has_role {
        return Ok(RoleState::Missing {
            statement: create_statement(),
        });
    }
    let views: Vec<String> = application.reports().map(super::Report::view).collect();
    // A new report may still wait for a base view.
    let existing =
        "SELECT name FROM unnest($1::text[]) AS name WHERE to_regclass(name) IS NOT NULL";
    let views: Vec<String> = sqlx::query_scalar(existing)
        .bind(views)
        .fetch_all(&mut *connection)
        .await?;
    // Names are resolved through the search path, as in the migrations.
    let mut grants = format!(
        "GRANT SELECT ON {}, deployed_units, unit_events TO {REPORT_ROLE}",
        views.join(", ")
    );
    for function in application.schema().report_functions {
        grants += &format!("; GRANT EXECUTE ON FUNCTION {function} TO {REPORT_ROLE}");
    }
    execute(connection, &grants).await?;
    // Before PostgreSQL 15, every user may create tables in the schema `public`.
    let (schema, can_create): (String, bool) = sqlx::query_as(
        "SELECT quote_ident(current_schema()), has_schema_privilege($1, current_schema(), 'CREATE')",
    )
    .bind(REPORT_ROLE)
    .fetch_one(connection)
    .await?;
    Ok(if can_create {
        RoleState::Overprivileged {
            statement: format!("REVOKE CREATE ON SCHEMA {schema} FROM PUBLIC"),
        }
    } else {
        RoleState::Ready
    })
}
