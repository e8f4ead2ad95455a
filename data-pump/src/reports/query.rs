//! Reads a report: as a bounded table of text, or as CSV of any length.
//!
//! Both use PostgreSQL's simple query protocol, which returns every column as text, so amounts keep their exact digits. Only
//! UUIDs and numbers are interpolated into statements, never user-supplied text.

use std::io;

use async_recursion::async_recursion;
use futures_util::TryStreamExt;
use sqlx::{
    AssertSqlSafe, Column, Connection, Executor, PgConnection, Row, SqlSafeStr, Statement, TypeInfo,
};
use uuid::Uuid;

use super::catalogue::{IdFilter, Report};
use super::install::is_current;
use super::plain_csv::CsvEscaper;
use crate::application::SqlApplication;
use crate::database::{connect_as, explain, sqlstate};

/// The most rows in a [`ReportTable`]. For more, use CSV or query the view directly.
pub const REPORT_ROWS_MAX: u32 = 20_000;

/// Sessions use UTC and are read-only for every user. JIT is off, because compiling takes longer than most reports.
const SESSION: &str = "SET TIME ZONE 'UTC'; SET default_transaction_read_only = on; SET jit = off";
const UNDEFINED_TABLE: &str = "42P01";
const INSUFFICIENT_PRIVILEGE: &str = "42501";

/// Filters for a report. The default selects all rows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    /// Only the rows of these entities.
    pub ids: Vec<(IdFilter, Uuid)>,
    /// Rows from this time on, in milliseconds since the Unix epoch. The minute, day or month that contains it is included whole.
    pub since_ms: Option<i64>,
    /// The time zone of times, days and months, such as `Europe/Berlin`. The default is UTC.
    pub time_zone: Option<String>,
    /// The maximum number of rows.
    pub limit: Option<u32>,
}

impl Selection {
    /// Checks that the report exists and supports these filters, without querying the database.
    ///
    /// # Errors
    /// [`ReportError::Unknown`], [`ReportError::UnsupportedFilter`].
    pub fn check(&self, application: &dyn SqlApplication, name: &str) -> Result<(), ReportError> {
        statement(application, name, self, None).map(|_| ())
    }
}

/// A column's type, as far as it matters for formatting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ColumnKind {
    /// Whole numbers.
    Integer,
    /// Exact decimal numbers, such as amounts of money.
    Decimal,
    /// All other types.
    Text,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportColumn {
    /// The column's name in the view.
    pub name: String,
    pub kind: ColumnKind,
}

/// A report's rows, as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportTable {
    /// The columns, in the view's order.
    pub columns: Vec<ReportColumn>,
    /// Each row has one value per column. `None` is SQL `NULL`.
    pub rows: Vec<Vec<Option<String>>>,
    /// Whether the limit cut off further rows.
    pub is_truncated: bool,
}

impl ReportTable {
    /// The index of the column with this name.
    #[must_use]
    pub fn column(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|column| column.name == name)
    }
}

#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// No report has this name. The message lists the valid names.
    #[error("there is no report `{name}`; there are: {}", known.join(", "))]
    Unknown {
        name: String,
        known: Vec<&'static str>,
    },
    /// The report does not support this filter. The message lists the supported filters.
    #[error("the report `{}` cannot be narrowed by {filter}: {}", .report.name, supported_filters(.report))]
    UnsupportedFilter {
        report: &'static Report,
        /// As in "a time".
        filter: &'static str,
    },
    /// The database has no such view: no node of this build has written to it yet.
    #[error(
        "the database has no view {0} yet: the first node that writes to it makes it; is this the grid's \
         database?"
    )]
    ViewMissing(String),
    /// The database user may not read the view. Use another, or grant it the role.
    #[error(
        "this database user may not read {0}: use the role {role}, or GRANT {role} TO the user",
        role = super::REPORT_ROLE
    )]
    Forbidden(String),
    /// The database is unreachable or rejected the query. Retry.
    #[error("{}", explain(.0))]
    Database(#[from] sqlx::Error),
    /// Writing the output failed. Check the destination.
    #[error("the rows cannot be written: {0}")]
    Output(#[from] io::Error),
}

fn supported_filters(report: &Report) -> String {
    let nouns = report.filters.iter().map(|filter| filter.noun);
    let supported = Vec::from_iter(nouns.chain(report.time_column.map(|_| "a time")));
    if supported.is_empty() {
        "it has no filters".to_owned()
    } else {
        format!("it takes {}", supported.join(" and "))
    }
}

/// Looks up a report, and builds its `SELECT` with the filters.
pub fn statement(
    application: &dyn SqlApplication,
    name: &str,
    selection: &Selection,
    limit: Option<u32>,
) -> Result<(&'static Report, String), ReportError> {
    let unknown = || ReportError::Unknown {
        name: name.to_owned(),
        known: application.reports().map(|report| report.name).collect(),
    };
    let report = application.report(name).ok_or_else(unknown)?;
    let unsupported = |filter| ReportError::UnsupportedFilter { report, filter };
    let mut conditions = Vec::new();
    for (filter, id) in &selection.ids {
        if !report.filters.contains(filter) {
            return Err(unsupported(filter.noun));
        }
        conditions.push(format!("{} = '{id}'::uuid", filter.column));
    }
    if let Some(since_ms) = selection.since_ms {
        let column = report.time_column.ok_or_else(|| unsupported("a time"))?;
        let since = format!("'epoch'::timestamptz + {since_ms}::bigint * interval '1 millisecond'");
        // The views round these columns down, so the bound is rounded in the same way.
        conditions.push(match column {
            "month" | "day" => format!("{column} >= date_trunc('{column}', {since})::date"),
            "minute" | "starts_at" => format!("{column} >= date_trunc('minute', {since})"),
            "ends_at" => format!("{column} >= date_trunc('second', {since})"),
            _ => format!("{column} >= {since}"),
        });
    }
    let mut sql = format!("SELECT * FROM {}", report.view());
    if !conditions.is_empty() {
        sql += &format!(" WHERE {}", conditions.join(" AND "));
    }
    if let Some(limit) = limit {
        sql += &format!(" LIMIT {limit}");
    }
    Ok((report, sql))
}

/// Opens a read-only session in UTC.
#[async_recursion]
pub async fn connect(database_url: &str) -> Result<PgConnection, sqlx::Error> {
    let mut connection = connect_as(database_url, "spacegrid-report").await?;
    connection.execute(SESSION).await?;
    Ok(connection)
}

/// Connects in the selection's time zone.
async fn connect_for(
    database_url: &str,
    report: &Report,
    selection: &Selection,
) -> Result<PgConnection, sqlx::Error> {
    let mut connection = connect(database_url).await?;
    sqlx::query(
        "SELECT set_config('TimeZone', $1, false), set_config('spacegrid.time_zone', $1, false)",
    )
    .bind(selection.time_zone.as_deref().unwrap_or("UTC"))
    .execute(&mut connection)
    .await?;
    let view = report.view();
    if is_current(&mut connection, &view, report.sql).await? == Some(false) {
        tracing::warn!(
            "{view} was not installed by this build, so it may lack columns and ignore the time zone; a node of this \
             build replaces it once no transaction uses it"
        );
    }
    Ok(connection)
}

fn query_error(report: &Report, error: sqlx::Error) -> ReportError {
    match sqlstate(&error).as_deref() {
        Some(UNDEFINED_TABLE) => ReportError::ViewMissing(report.view()),
        Some(INSUFFICIENT_PRIVILEGE) => ReportError::Forbidden(report.view()),
        _ => ReportError::Database(error),
    }
}

/// Runs a report and returns at most [`Selection::limit`] rows, and at most [`REPORT_ROWS_MAX`].
#[async_recursion]
pub async fn run(
    application: &dyn SqlApplication,
    database_url: &str,
    name: &str,
    selection: &Selection,
) -> Result<ReportTable, ReportError> {
    let limit = selection
        .limit
        .unwrap_or(REPORT_ROWS_MAX)
        .min(REPORT_ROWS_MAX);
    // Fetch one extra row to detect truncation.
    let (report, sql) = statement(application, name, selection, Some(limit + 1))?;
    let mut connection = connect_for(database_url, report, selection).await?;
    let table = read(&mut connection, sql, limit)
        .await
        .map_err(|error| query_error(report, error))?;
    connection.close().await?;
    Ok(table)
}

async fn read(
    connection: &mut PgConnection,
    sql: String,
    limit: u32,
) -> Result<ReportTable, sqlx::Error> {
    let prepared = connection
        .prepare(AssertSqlSafe(sql.clone()).into_sql_str())
        .await?;
    let columns = prepared
        .columns()
        .iter()
        .map(|column| ReportColumn {
            name: column.name().to_owned(),
            kind: match column.type_info().name() {
                "INT2" | "INT4" | "INT8" => ColumnKind::Integer,
                "NUMERIC" => ColumnKind::Decimal,
                _ => ColumnKind::Text,
            },
        })
        .collect::<Vec<_>>();
    let found = sqlx::raw_sql(AssertSqlSafe(sql))
        .fetch_all(&mut *connection)
        .await?;
    let mut rows = Vec::with_capacity(found.len());
    for row in found.iter().take(limit as usize) {
        let mut values = Vec::with_capacity(columns.len());
        for index in 0..row.len() {
            values.push(row.try_get_unchecked::<Option<String>, _>(index)?);
        }
        rows.push(values);
    }
    Ok(ReportTable {
        columns,
        rows,
        is_truncated: found.len() > limit as usize,
    })
}

/// Streams a report as CSV with a header line, in the format of PostgreSQL's `COPY`. Only [`Selection::limit`] limits the rows.
/// `NULL` is an empty field. Text that a spreadsheet would treat as a formula is prefixed with an apostrophe.
#[async_recursion]
pub async fn write_csv(
    application: &dyn SqlApplication,
    database_url: &str,
    name: &str,
    selection: &Selection,
    out: &mut (dyn io::Write + Send),
) -> Result<(), ReportError> {
    let (report, sql) = statement(application, name, selection, selection.limit)?;
    let mut connection = connect_for(database_url, report, selection).await?;
    let copy = format!("COPY ({sql}) TO STDOUT (FORMAT csv, HEADER)");
    let mut chunks = connection
        .copy_out_raw(&copy)
        .await
        .map_err(|error| query_error(report, error))?;
    let mut escaper = CsvEscaper::new(out);
    while let Some(chunk) = chunks
        .try_next()
        .await
        .map_err(|error| query_error(report, error))?
    {
        escaper.write(&chunk)?;
    }
    drop(chunks);
    escaper.finish()?;
    connection.close().await?;
    Ok(())
}
