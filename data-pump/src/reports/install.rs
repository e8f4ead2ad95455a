//! Installs the report views and the base views that they read, without holding up readers.
//!
//! Replacing a view needs its exclusive lock, and new readers queue behind a session that waits for one. So only an outdated view
//! is replaced, each in a transaction of its own, and a view that is in use is left for a later attempt.
//!
//! The comment on a view's rewrite rule holds the hashes of its file and of its stored definition. The second hash reveals a view
//! that a node of an older build has replaced.

use sqlx::PgConnection;

use super::role::{REPORT_ROLE, role_exists};
use crate::application::{SqlApplication, SqlFile};
use crate::database::{execute, sqlstate};
use crate::sql_files;

/// Precedes each statement whose wait for a lock would make new readers queue behind it.
pub(crate) const YIELD_TO_READERS: &str = "SET LOCAL lock_timeout = '20ms'";
/// Takes the advisory lock that admits one node at a time to the views and their grants. Nodes of all builds use this key.
pub(crate) const LOCK_VIEWS: &str = "SELECT pg_advisory_xact_lock(x'5370616365677269'::bigint)";
/// SQLSTATE returned when `CREATE OR REPLACE VIEW` changes the view's columns.
const INVALID_TABLE_DEFINITION: &str = "42P16";
/// SQLSTATEs that leave a view unchanged: other objects depend on it, or it is in use.
const VIEW_BLOCKED: [&str; 2] = ["2BP01", "55P03"];

/// The platform's base views, which hold logic that reports share. The report role cannot read them.
const BASE_VIEWS: &[SqlFile] = sql_files!["reports/base": "chosen_time_zone"];

/// Whether a view was installed from this SQL; `None` if it does not exist. Takes no lock on the view.
pub(super) async fn is_current(
    connection: &mut PgConnection,
    view: &str,
    sql: &str,
) -> Result<Option<bool>, sqlx::Error> {
    sqlx::query_scalar(
        "SELECT obj_description(oid, 'pg_rewrite') IS NOT DISTINCT FROM $2 || hashtextextended(ev_action::text, 0)
         FROM pg_rewrite WHERE ev_class = to_regclass($1) AND rulename = '_RETURN'",
    )
    .bind(view)
    .bind(fingerprint(sql))
    .fetch_optional(connection)
    .await
}

fn fingerprint(sql: &str) -> String {
    format!("{:08x} ", crc32c::crc32c(sql.as_bytes()))
}

/// Installs the missing and outdated views. Returns those that must wait for another attempt, each with the reason.
///
/// Close the connection after an error or a cancellation: it may be in a transaction.
pub async fn install_views(
    application: &dyn SqlApplication,
    connection: &mut PgConnection,
) -> Result<Vec<(String, String)>, sqlx::Error> {
    let has_role = role_exists(connection).await?;
    let mut views = Vec::new();
    for (name, sql) in BASE_VIEWS.iter().chain(application.schema().base_views) {
        views.push(((*name).to_owned(), *sql, false));
    }
    views.extend(
        application
            .reports()
            .map(|report| (report.view(), report.sql, has_role)),
    );
    let mut waiting = Vec::new();
    for (view, sql, grant_to_report_role) in views {
        if is_current(connection, &view, sql).await? == Some(true) {
            continue;
        }
        let mut installed = install(connection, (&view, sql), grant_to_report_role, "").await;
        if installed.as_ref().err().and_then(sqlstate).as_deref() == Some(INVALID_TABLE_DEFINITION)
        {
            let drop = format!("DROP VIEW {view}");
            installed = install(connection, (&view, sql), grant_to_report_role, &drop).await;
        }
        if let Err(error) = installed {
            // A view may also need a new column of an earlier one that waits.
            let may_wait =
                |code: String| VIEW_BLOCKED.contains(&code.as_str()) || !waiting.is_empty();
            if !sqlstate(&error).is_some_and(may_wait) {
                return Err(error);
            }
            waiting.push((view, error.to_string()));
        }
    }
    Ok(waiting)
}

/// Installs one view in a transaction, after the statement `first`.
async fn install(
    connection: &mut PgConnection,
    (view, sql): (&str, &str),
    grant_to_report_role: bool,
    first: &str,
) -> Result<(), sqlx::Error> {
    let attempt = async {
        execute(connection, &format!("BEGIN; {LOCK_VIEWS}")).await?;
        let timeout = match is_current(connection, view, sql).await? {
            Some(true) => return execute(connection, "COMMIT").await,
            Some(false) => YIELD_TO_READERS,
            None => "",
        };
        let grant = match grant_to_report_role {
            true => format!("GRANT SELECT ON {view} TO {REPORT_ROLE}"),
            false => String::new(),
        };
        // One message takes the lock and releases it, so neither a stalled node nor a slow disk or standby can prolong it.
        let fingerprint = fingerprint(sql);
        let statements = format!(
            "SET LOCAL synchronous_commit = off; {timeout}; {first}; {sql}; {grant};
             DO $$ BEGIN EXECUTE (
                 SELECT format('COMMENT ON RULE %I ON {view} IS %L', rulename, '{fingerprint}' || hashtextextended(ev_action::text, 0))
                 FROM pg_rewrite WHERE ev_class = '{view}'::regclass AND rulename = '_RETURN');
             END $$;
             COMMIT"
        );
        execute(connection, &statements).await
    };
    let installed = attempt.await;
    if installed.is_err() {
        execute(connection, "ROLLBACK").await?;
    }
    installed
}
