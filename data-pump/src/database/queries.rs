//! Shorthands for connecting and for plain statements.

use sqlx::{AssertSqlSafe, PgConnection};

use super::address::Address;

/// Connects, preferring a writable server. `name` is the session's `application_name`.
pub(crate) async fn connect_as(url: &str, name: &str) -> sqlx::Result<PgConnection> {
    Address::parse(url)?.connect(name).await
}

/// Runs one or more statements without preparing them. The caller must quote all values in `sql`.
pub(crate) async fn execute(connection: &mut PgConnection, sql: &str) -> sqlx::Result<()> {
    let statements = sqlx::raw_sql(AssertSqlSafe(sql.to_owned()));
    statements.execute(connection).await.map(drop)
}

pub(crate) async fn has_table(connection: &mut PgConnection, name: &str) -> sqlx::Result<bool> {
    let query = sqlx::query_scalar("SELECT to_regclass($1) IS NOT NULL").bind(name);
    query.fetch_one(connection).await
}
