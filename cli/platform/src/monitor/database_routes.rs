//! The console's routes that query the database: reports and dead letters. They use the node's own database URL.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Path, Query, State};
use axum::http::header;
use axum::response::IntoResponse;
use data_pump::pump::{DeadLetterFilter, PumpOperator};
use data_pump::reports::{self, ColumnKind, ReportError, Selection};
use futures_util::TryFutureExt as _;
use gateway::AdminError;
use serde_json::{Value, json};
use uuid::Uuid;

use super::Monitor;
use crate::chart;
use crate::recovery::staging::refuse_foreign_database;

/// The limit on a query, including its wait for a turn.
const QUERY_WAIT: Duration = Duration::from_secs(30);
const TABLE_ROWS_MAX: u32 = 200;
const CSV_BYTES_MAX: usize = 32 << 20;
const DEAD_LETTERS_MAX: u32 = 100;

type Shared = State<Arc<Monitor>>;
type Filters = Result<Query<Vec<(String, String)>>, QueryRejection>;

fn selection(monitor: &Monitor, name: &str, filters: Filters) -> Result<Selection, AdminError> {
    let Query(parameters) = filters.map_err(|error| AdminError::BadRequest(error.body_text()))?;
    let (mut selection, known) = (Selection::default(), monitor.apps.sql().report_filters());
    for (parameter, value) in parameters {
        let wrong = |rule: &str| AdminError::BadRequest(format!("`{parameter}` {rule}"));
        if let Some(filter) = known.iter().find(|filter| filter.name == parameter) {
            let id = value.parse().map_err(|_| wrong("must be a UUID"))?;
            selection.ids.push((*filter, id));
        } else if parameter == "since_ms" && selection.since_ms.is_none() {
            selection.since_ms = Some(value.parse().map_err(|_| wrong("must be a whole number"))?);
        } else {
            return Err(wrong(
                "is unknown or repeated: the list of reports has their filters",
            ));
        }
    }
    selection
        .check(monitor.apps.sql(), name)
        .map_err(report_error)?;
    Ok(selection)
}

fn report_error(error: ReportError) -> AdminError {
    match error {
        ReportError::Unknown { .. } => AdminError::NotFound(error.to_string()),
        ReportError::UnsupportedFilter { .. } => AdminError::BadRequest(error.to_string()),
        ReportError::Output(error) => AdminError::BadRequest(error.to_string()),
        _ => AdminError::Unavailable(format!("the report cannot be read: {error}")),
    }
}

fn unusable(error: impl std::fmt::Display) -> AdminError {
    AdminError::Unavailable(format!("the database cannot be used: {error}"))
}

fn database_url(monitor: &Monitor) -> Result<&str, AdminError> {
    let database = monitor.database.get().map(|database| database.url.as_str());
    database.ok_or_else(|| AdminError::NotFound("this node has no database".to_owned()))
}

/// Runs a query in its turn, within the time limit.
async fn limited<T>(
    monitor: &Monitor,
    query: impl Future<Output = Result<T, AdminError>>,
) -> Result<T, AdminError> {
    let querying = async {
        let _permit = monitor.queries.acquire().await;
        Box::pin(query).await
    };
    tokio::time::timeout(QUERY_WAIT, querying).await.map_err(|_| {
        let seconds = QUERY_WAIT.as_secs();
        AdminError::Unavailable(format!("the database gave no answer in {seconds} s; narrow the report, or use `grid report`"))
    })?
}

pub(super) async fn list_reports(State(monitor): Shared) -> Json<Value> {
    let described = monitor.apps.sql().reports().map(|report| {
        let ids = report.filters.iter().map(|filter| filter.name);
        let filters = Vec::from_iter(ids.chain(report.time_column.map(|_| "since_ms")));
        json!({"name": report.name, "description": report.description, "filters": filters})
    });
    Json(described.collect())
}

pub(super) async fn report(
    State(monitor): Shared,
    Path(name): Path<String>,
    filters: Filters,
) -> Result<Json<Value>, AdminError> {
    let mut selection = selection(&monitor, &name, filters)?;
    let charted = monitor
        .apps
        .sql()
        .report(&name)
        .filter(|report| report.chart.is_some());
    // A chart needs all rows.
    selection.limit = charted.is_none().then_some(TABLE_ROWS_MAX);
    let url = database_url(&monitor)?;
    let reading = reports::run(monitor.apps.sql(), url, &name, &selection).map_err(report_error);
    let table = limited(&monitor, reading).await?;
    let chart = charted
        .filter(|_| !table.rows.is_empty())
        .map(|report| chart::series(report, &table));
    let shown = &table.rows[..table.rows.len().min(TABLE_ROWS_MAX as usize)];
    let columns = table.columns.iter();
    let columns = columns
        .map(|column| json!({"name": column.name, "is_number": column.kind != ColumnKind::Text}));
    Ok(Json(json!({
        "columns": columns.collect::<Vec<_>>(),
        "rows": shown,
        "has_more": table.is_truncated || shown.len() < table.rows.len(),
        "chart": chart.as_ref().and_then(|chart| chart.as_ref().ok()),
        "chart_error": chart.as_ref().and_then(|chart| Some(chart.as_ref().err()?.to_string())),
    })))
}

/// A buffer that fails rather than truncate.
struct CsvFile(Vec<u8>);

impl Write for CsvFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > CSV_BYTES_MAX {
            let limit = CSV_BYTES_MAX >> 20;
            return Err(io::Error::other(format!(
                "the file exceeds {limit} MiB; narrow the report, or use `grid report --csv`"
            )));
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

pub(super) async fn report_csv(
    State(monitor): Shared,
    Path(name): Path<String>,
    filters: Filters,
) -> Result<impl IntoResponse, AdminError> {
    let selection = selection(&monitor, &name, filters)?;
    let url = database_url(&monitor)?;
    let mut file = CsvFile(Vec::new());
    let writing = reports::write_csv(monitor.apps.sql(), url, &name, &selection, &mut file);
    limited(&monitor, writing.map_err(report_error)).await?;
    Ok(([(header::CONTENT_TYPE, "text/csv; charset=utf-8")], file.0))
}

pub(super) async fn dead_letters(State(monitor): Shared) -> Result<Json<Value>, AdminError> {
    let url = database_url(&monitor)?;
    let listing = async {
        let mut operator = PumpOperator::connect(url).await.map_err(unusable)?;
        let all = DeadLetterFilter::default();
        let changes = operator.dead_lettered(all, DEAD_LETTERS_MAX).await;
        operator.close().await;
        changes.map_err(unusable)
    };
    // Payloads can be large, and can hold personal data.
    let changes = limited(&monitor, listing).await?.into_iter().map(|change| {
        json!({
            "place": format!("{}:{}:{}", change.partition, change.log_index, change.seq),
            "at_ms": change.dead_lettered_at_ms,
            "kind": change.kind,
            "entity": change.entity,
            "error": change.error,
            "attempts": change.attempts,
        })
    });
    Ok(Json(changes.collect()))
}

pub(super) async fn retry(
    State(monitor): Shared,
    Path(entity): Path<String>,
) -> Result<Json<Value>, AdminError> {
    let entity = entity
        .parse()
        .map_err(|_| AdminError::BadRequest("an entity is a UUID".to_owned()))?;
    let url = database_url(&monitor)?;
    let retrying = async {
        let grid_id = Uuid::from_u128(monitor.node.grid_id());
        refuse_foreign_database(grid_id, url)
            .await
            .map_err(unusable)?;
        let mut operator = PumpOperator::connect(url).await.map_err(unusable)?;
        let filter = DeadLetterFilter {
            partition: None,
            entity: Some(entity),
        };
        let entities = operator
            .dead_lettered_entities(filter)
            .await
            .map_err(unusable)?;
        let mut outcomes = Vec::new();
        for entity in &entities {
            let outcome = operator.retry(monitor.apps.sql(), entity).await;
            outcomes.push(outcome.map_err(unusable)?);
        }
        operator.close().await;
        Ok(outcomes)
    };
    Ok(Json(json!(limited(&monitor, retrying).await?)))
}
