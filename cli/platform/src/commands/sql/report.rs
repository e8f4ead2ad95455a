//! `grid report`: the SQL reports, as a table, JSON, CSV or a picture.

use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::{Arg, ArgMatches, Args};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{counted, table};
use cli_shared::writers::Writers;
use comfy_table::CellAlignment;
use data_pump::SqlApplication;
use data_pump::database::owner;
use data_pump::reports::{
    self, ColumnKind, IdFilter, REPORT_ROWS_MAX, Report, ReportError, ReportTable, Selection,
};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use processing_unit::NoApps;
use serde_json::{Map, Value, json};
use uuid::Uuid;

use super::database;
use crate::application::{Build, needs_apps};
use crate::chart::{self, ChartError};
use crate::common::moment::Moment;

/// How long a report waits for tables that are still being created.
const TABLES_WAIT: Duration = Duration::from_secs(30);
const TABLES_PAUSE: Duration = Duration::from_millis(250);
/// The default `--limit` for table and JSON output.
const ROWS_DEFAULT: u32 = 100;

/// `grid report`
#[derive(Debug, Args)]
pub(crate) struct ReportArgs {
    /// Report name; omit it to list all reports
    pub(crate) name: Option<String>,
    /// Include only rows from this point on: a time (2026-03-01T09:00Z), a date, or an age (90m, 7d). The minute, day or
    /// month that contains it is included whole
    #[arg(long, value_name = "TIME", requires = "name", value_parser = Moment::from_str)]
    since: Option<Moment>,
    /// Time zone of times, days and months, and of a --since without one, such as Europe/Berlin [default: UTC]
    #[arg(long, value_name = "ZONE", requires = "name", conflicts_with = "chart", value_parser = named_zone)]
    time_zone: Option<TimeZone>,
    /// Maximum number of rows [default: 100; unlimited with --csv and --chart]
    #[arg(long, requires = "name", conflicts_with = "chart",
        value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
    /// Write all rows to standard output as CSV with a header line
    #[arg(long, requires = "name")]
    csv: bool,
    /// Write an SVG chart to this file instead of showing rows
    #[arg(
        long,
        value_name = "FILE.svg",
        requires = "name",
        conflicts_with = "csv"
    )]
    chart: Option<PathBuf>,
    /// Database URL [default: DATABASE_URL, or the running grid's database]
    #[arg(long, value_name = "URL")]
    database_url: Option<String>,
}

/// Adds an option for each of the applications' filters.
pub(crate) fn with_filters(sql: &dyn SqlApplication, report: clap::Command) -> clap::Command {
    report.args(sql.report_filters().iter().map(|filter| {
        let option = Arg::new(filter.name).long(filter.name).help(filter.help);
        option
            .value_name("ID")
            .value_parser(Uuid::from_str)
            .requires("name")
            .display_order(0)
    }))
}

/// Rejects abbreviations such as CET, which PostgreSQL reads without daylight saving time.
fn named_zone(name: &str) -> Result<TimeZone, &'static str> {
    let is_name = name.contains('/') || name.eq_ignore_ascii_case("UTC");
    let zone = TimeZone::get(name).ok().filter(|_| is_name);
    zone.ok_or("expected UTC, or the name of a time zone such as Europe/Berlin")
}

/// Runs the named report, or lists all reports.
pub(crate) async fn run(
    build: Build,
    context: &Context,
    args: ReportArgs,
    matches: &ArgMatches,
) -> anyhow::Result<()> {
    let sql = build.apps.sql();
    let Some(name) = &args.name else {
        return list(sql, context);
    };
    if context.output.json && args.csv {
        let text = "--json and --csv: choose one";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let chart = match &args.chart {
        Some(file) => Some((file.as_path(), drawable(sql, name, file)?)),
        None => None,
    };
    let zone = args.time_zone.unwrap_or(TimeZone::UTC);
    let since = args
        .since
        .map(|since| since.timestamp_in("--since", grid::time::now_utc(), &zone))
        .transpose()?;
    let (options, filters) = (matches.subcommand_matches("report"), sql.report_filters());
    let given = |filter: &IdFilter| Some((*filter, *options?.get_one(filter.name)?));
    let mut selection = Selection {
        ids: filters.iter().filter_map(given).collect(),
        since_ms: since.map(Timestamp::as_millisecond),
        time_zone: zone.iana_name().map(str::to_owned),
        limit: args.limit,
    };
    // Reject invalid filters before connecting to the database.
    selection.check(sql, name).map_err(failure)?;
    let url = context.database_url(args.database_url.as_deref())?;
    let url = url.ok_or_else(database::unknown)?;
    // Read the lag before the rows, so that the rows are at least as fresh as reported.
    let writers = match &args.database_url {
        // The URL may name another grid's database or a copy, to which this grid's lag does not apply.
        Some(_) => None,
        None => freshness(context, &url).await,
    };
    if let Some(warning) = writers.and_then(|writers| writers.warning()) {
        tracing::warn!("{warning}");
    }
    if NoApps.report(name).is_none() && !build.for_database(&url).await?.sql().has_apps() {
        return Err(needs_apps(&format!("the report {name}")).into());
    }
    if args.csv {
        let mut out = std::io::stdout();
        return match reports::write_csv(sql, &url, name, &selection, &mut out).await {
            // The reader closed the pipe, which is not an error.
            Err(ReportError::Output(error)) if error.kind() == std::io::ErrorKind::BrokenPipe => {
                Ok(())
            }
            other => other.map_err(failure),
        };
    }
    if let Some((file, report)) = chart {
        let rows = reports::run(sql, &url, name, &selection)
            .await
            .map_err(failure)?;
        return draw(context, report, &rows, file);
    }
    let limit = args.limit.unwrap_or(ROWS_DEFAULT);
    if limit > REPORT_ROWS_MAX {
        let text = format!("--limit: at most {REPORT_ROWS_MAX} rows; --csv has no such bound");
        return Err(Failure::Usage(text).into());
    }
    selection.limit = Some(limit);
    let rows = reports::run(sql, &url, name, &selection)
        .await
        .map_err(failure)?;
    show(context, name, &rows, writers)
}

/// The database's lag behind the running grid; `None` if no grid is known or answers.
async fn freshness(context: &Context, url: &str) -> Option<Writers> {
    let api = context.api().ok()?;
    let writers = Writers::try_fetch(&api).await?;
    // Right after the first start the tables are still being made.
    let deadline = Instant::now() + TABLES_WAIT;
    let mut waited = false;
    while !writers.all_healthy && owner(url).await.is_none() && Instant::now() < deadline {
        waited = true;
        tokio::time::sleep(TABLES_PAUSE).await;
    }
    match waited {
        true => Writers::try_fetch(&api).await,
        false => Some(writers),
    }
}

fn failure(error: ReportError) -> anyhow::Error {
    let text = error.to_string();
    match error {
        ReportError::Unknown { .. } | ReportError::UnsupportedFilter { .. } => {
            Failure::Usage(text).into()
        }
        ReportError::ViewMissing(_) | ReportError::Forbidden(_) | ReportError::Database(_) => {
            Failure::Database(format!("the report cannot be read: {text}")).into()
        }
        ReportError::Output(_) => error.into(),
    }
}

fn show(
    context: &Context,
    name: &str,
    rows: &ReportTable,
    writers: Option<Writers>,
) -> anyhow::Result<()> {
    let names: Vec<&str> = rows
        .columns
        .iter()
        .map(|column| column.name.as_str())
        .collect();
    let document = json!({
        "report": name,
        "columns": names,
        "rows": rows.rows.iter().map(|row| object(rows, row)).collect::<Vec<Value>>(),
        "more": rows.is_truncated,
        "pump": writers,
    });
    context.output.result(&document, || {
        let mut shown = table(&names);
        for (place, column) in rows.columns.iter().enumerate() {
            if column.kind != ColumnKind::Text
                && let Some(column) = shown.column_mut(place)
            {
                column.set_cell_alignment(CellAlignment::Right);
            }
        }
        for row in &rows.rows {
            shown.add_row(row.iter().map(|value| value.as_deref().unwrap_or_default()));
        }
        let more = if rows.is_truncated {
            ", and there are more: --limit, or --csv for all"
        } else {
            ""
        };
        format!("{shown}\n{}{more}", counted(rows.rows.len(), "row"))
    })
}

/// Converts a row to a JSON object. Integers become numbers, and amounts stay strings so that they keep all digits.
fn object(rows: &ReportTable, row: &[Option<String>]) -> Value {
    let fields = rows.columns.iter().zip(row);
    let fields: Map<String, Value> = fields
        .map(|(column, value)| {
            let value = match (column.kind, value) {
                (ColumnKind::Integer, Some(text)) => text
                    .parse::<i64>()
                    .map_or_else(|_| json!(text), Value::from),
                _ => json!(value),
            };
            (column.name.clone(), value)
        })
        .collect();
    Value::Object(fields)
}

/// Looks up the report, and checks that it has a chart and that the file's type suits it.
fn drawable(
    sql: &'static dyn SqlApplication,
    name: &str,
    file: &Path,
) -> anyhow::Result<&'static Report> {
    Selection::default().check(sql, name).map_err(failure)?;
    let report = sql.report(name).context("no such report")?;
    if report.chart.is_none() {
        return Err(Failure::Usage(ChartError::NoChart(report.name).to_string()).into());
    }
    if file.extension().is_none_or(|extension| extension != "svg") {
        let text = format!(
            "--chart {}: charts are SVG, so the name must end in .svg",
            file.display()
        );
        return Err(Failure::Usage(text).into());
    }
    Ok(report)
}

fn draw(
    context: &Context,
    report: &'static Report,
    rows: &ReportTable,
    file: &Path,
) -> anyhow::Result<()> {
    let svg = chart::svg(report, rows).map_err(|error| match error {
        ChartError::Empty => Failure::refused("nothing_to_draw", error.to_string()),
        other => Failure::Usage(other.to_string()),
    })?;
    std::fs::write(file, svg)
        .map_err(|error| Failure::Usage(format!("--chart {}: {error}", file.display())))?;
    let place = file.display().to_string();
    let document = json!({"report": report.name, "chart": place, "rows": rows.rows.len()});
    context.output.result(&document, || {
        format!("{} rows are drawn in {place}", rows.rows.len())
    })
}

fn list(sql: &dyn SqlApplication, context: &Context) -> anyhow::Result<()> {
    let options = |report: &Report| {
        let ids = report.filters.iter().map(|filter| filter.name);
        let others = [
            report.time_column.map(|_| "since"),
            report.chart.map(|_| "chart"),
        ];
        Vec::from_iter(
            ids.chain(others.into_iter().flatten())
                .map(|name| format!("--{name}")),
        )
    };
    let names: Vec<Value> = sql
        .reports()
        .map(|report| {
            json!({
                "name": report.name, "description": report.description, "view": report.view(),
                "options": options(report)
            })
        })
        .collect();
    context.output.result(&json!({ "reports": names }), || {
        let mut rows = table(["report", "shows", "takes"]);
        for report in sql.reports() {
            rows.add_row([report.name, report.description, &options(report).join(" ")]);
        }
        format!(
            "{rows}\nin SQL: SELECT * FROM report_NAME; docs/reference/reports.md explains the columns"
        )
    })
}
