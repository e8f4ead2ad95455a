//! Draws a report as a bar chart: [`bars`] turns rows into bars, and [`draw`] turns bars into SVG.
//!
//! A chart never omits data silently. A report with too many rows, or with sums in different currencies, is rejected with
//! advice on how to narrow it.

mod bars;
mod draw;

use data_pump::reports::{Chart, Report, ReportTable};
use serde_json::{Value, json};

/// The maximum number of series, limited by the number of distinguishable colours.
const SERIES_MAX: usize = 8;
/// The maximum number of rows in a chart.
pub const BARS_MAX: usize = 60;

/// Why a report cannot be charted.
#[derive(Debug, thiserror::Error)]
pub enum ChartError {
    /// The report defines no chart.
    #[error("the report `{0}` has no chart; `grid report` lists those that do")]
    NoChart(&'static str),
    /// There is no data yet, or none that matches the filters.
    #[error("the report has no rows to draw")]
    Empty,
    /// The report has too many rows or series for a legible chart.
    #[error(
        "{found} {what} are too many for a chart, {max} at most: narrow it, for example with --{hint}"
    )]
    TooMany {
        /// The plural noun for the message, such as "rows".
        what: &'static str,
        found: String,
        max: usize,
        /// The command-line option that narrows the report.
        hint: &'static str,
    },
    /// The rows have different units.
    #[error(
        "the rows differ in {column} and cannot be compared in one chart: narrow it with --{hint}"
    )]
    Mixed {
        /// The unit's column.
        column: &'static str,
        /// The command-line option that narrows the report.
        hint: &'static str,
    },
    /// The rows have an unexpected shape, because another build created the SQL view.
    #[error("the report's rows do not fit this build: {0}")]
    Unreadable(String),
}

/// The report's chart, and the option that narrows the report, if the rows can be charted.
fn checked(
    report: &'static Report,
    table: &ReportTable,
) -> Result<(Chart, &'static str), ChartError> {
    let chart = report.chart.ok_or(ChartError::NoChart(report.name))?;
    let hint = report.filters.first().map_or("since", |filter| filter.name);
    if table.is_truncated {
        return Err(ChartError::TooMany {
            what: "rows",
            found: format!("more than {}", table.rows.len()),
            max: table.rows.len(),
            hint,
        });
    }
    if table.rows.is_empty() {
        return Err(ChartError::Empty);
    }
    Ok((chart, hint))
}

/// A report's rows as stacked bars, for the console to draw.
pub(crate) fn series(report: &'static Report, table: &ReportTable) -> Result<Value, ChartError> {
    let (chart, hint) = checked(report, table)?;
    Ok(match chart {
        Chart::Timeline {
            at,
            value,
            series,
            ids,
        } => {
            let timeline = bars::timeline(table, [at, value, series], ids, hint)?;
            let minutes = timeline.first_minute..timeline.end_minute;
            let minutes: Vec<i64> = minutes.step_by(timeline.bar_minutes as usize).collect();
            let series = timeline.series.iter().map(|(name, counts)| {
                let values = minutes
                    .iter()
                    .map(|minute| counts.get(minute).copied().unwrap_or(0.0));
                json!({"name": name, "values": values.collect::<Vec<_>>()})
            });
            let times: Vec<i64> = minutes.iter().map(|minute| minute * 60_000).collect();
            json!({"unit": value, "times_ms": times, "series": series.collect::<Vec<_>>()})
        }
        Chart::Bars {
            labels,
            values,
            unit,
            same,
        } => {
            let bars = bars::rows(table, labels, values, same, hint)?;
            let series = values.iter().enumerate().map(|(place, name)| {
                let values = bars.rows.iter().map(|(_, values)| values.get(place));
                json!({"name": name, "values": values.collect::<Vec<_>>()})
            });
            let labels: Vec<_> = bars.rows.iter().map(|(label, _)| label).collect();
            json!({"unit": bars.same.as_deref().unwrap_or(unit), "labels": labels, "series": series.collect::<Vec<_>>()})
        }
    })
}

/// Renders a report's rows as an SVG chart.
pub fn svg(report: &'static Report, table: &ReportTable) -> Result<String, ChartError> {
    let (chart, hint) = checked(report, table)?;
    let title = report.name.replace('_', " ");
    match chart {
        Chart::Timeline {
            at,
            value,
            series,
            ids,
        } => {
            let timeline = bars::timeline(table, [at, value, series], ids, hint)?;
            Ok(draw::timeline(&title, value, &timeline))
        }
        Chart::Bars {
            labels,
            values,
            unit,
            same,
        } => {
            let rows = bars::rows(table, labels, values, same, hint)?;
            let unit = match &rows.same {
                Some(same) => format!("{unit}, {same}"),
                None => unit.to_owned(),
            };
            let title = std::iter::once(title)
                .chain(rows.common.iter().cloned())
                .collect::<Vec<_>>()
                .join(", ");
            Ok(draw::rows(&title, &unit, values, &rows))
        }
    }
}
