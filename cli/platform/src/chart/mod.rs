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
const BARS_MAX: usize = 60;

/// Why a report cannot be charted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ChartError {
    /// The report defines no chart.
    #[error("the report `{0}` has no chart; `grid report` lists those that do")]
    NoPicture(&'static str),
    /// There is no data yet, or none that matches the filters.
    #[error("the report has no rows to draw")]
    Empty,
    /// The report has too many rows or series for a legible chart.
    #[error(
        "{found} {what} are too many for a chart, {max} at most: narrow it, for example with {hint}"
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
        "the rows differ in {column} and cannot be compared in one chart: narrow it with {hint}"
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
    let chart = report.chart.ok_or(ChartError::NoPicture(report.name))?;
    let hint = match report {
        Report { by_event: true, .. } => "--event",
        Report {
            by_auction: true, ..
        } => "--auction",
        _ => "--since",
    };
    if table.is_cut {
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
            id,
        } => {
            let timeline = bars::timeline(table, [at, value, series, id], hint)?;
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
pub(crate) fn svg(report: &'static Report, table: &ReportTable) -> Result<String, ChartError> {
    let (chart, hint) = checked(report, table)?;
    let title = report.name.replace('_', " ");
    match chart {
        Chart::Timeline {
            at,
            value,
            series,
            id,
        } => {
            let timeline = bars::timeline(table, [at, value, series, id], hint)?;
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

#[cfg(test)]
mod tests {
    use data_pump::reports::{ColumnKind, ReportColumn};

    use super::*;

    /// Builds a table of text columns; an empty field is NULL.
    fn table(columns: &str, rows: &[&str]) -> ReportTable {
        ReportTable {
            columns: columns
                .split('|')
                .map(|name| ReportColumn {
                    name: name.to_owned(),
                    kind: ColumnKind::Text,
                })
                .collect(),
            rows: rows
                .iter()
                .map(|row| {
                    let values = row.split('|');
                    values
                        .map(|value| (!value.is_empty()).then(|| value.to_owned()))
                        .collect()
                })
                .collect(),
            is_cut: false,
        }
    }

    fn report(name: &str) -> &'static Report {
        Report::named(name).expect("there")
    }

    const SALES: &str = "event|minute|tickets|event_id";

    #[test]
    fn a_timeline_has_bars_per_minute_and_a_colour_per_event() {
        let sales = table(
            SALES,
            &[
                "Autumn <concert>|2025-10-09 09:00:00+00|40|a",
                "Autumn <concert>|2025-10-09 09:03:00+00|25|a",
                "Zen evening|2025-10-09 09:03:00+00|10|b",
            ],
        );
        let svg = svg(report("sales_by_minute"), &sales).expect("drawn");
        assert!(svg.starts_with("<svg") && svg.trim_end().ends_with("</svg>"));
        assert!(svg.contains("09:00") && svg.contains("09:03"), "{svg}");
        // User input is escaped.
        assert!(svg.contains("Autumn &lt;concert&gt;"), "{svg}");
        assert!(svg.contains("Zen evening"));
        assert!(svg.contains("tickets per minute"));
    }

    #[test]
    fn sections_become_rows_of_bars() {
        let sections = table(
            "event|section|sold|held|available",
            &["Concert|Floor|30|5|65", "Concert|Balcony|10|0|40"],
        );
        let svg = svg(report("sales_by_section"), &sections).expect("drawn");
        for text in ["Floor", "Balcony", "sold", "held", "available"] {
            assert!(svg.contains(text), "{text}");
        }
        let (_, drawn) = svg.split_once("</title>").expect("it has a name");
        assert_eq!(drawn.matches("Concert").count(), 1, "in the title alone");
    }

    #[test]
    fn too_many_days_suggest_a_time_filter() {
        let row = "2025-10-09|place_bid|1|9";
        let columns = "day|kind|failed|late";
        let drawn = svg(report("slo_by_day"), &table(columns, &[row])).expect("drawn");
        assert!(
            drawn.contains("place_bid") && drawn.contains("late"),
            "{drawn}"
        );
        let many = svg(report("slo_by_day"), &table(columns, &[row; BARS_MAX + 1]));
        assert!(many.is_err_and(|error| error.to_string().contains("--since")));
    }

    #[test]
    fn incomparable_or_too_many_series_are_rejected() {
        let two = table(
            "event|section|price|revenue|currency",
            &["Concert|A|5.00|50.00|EUR", "Zen|A|500|5000|JPY"],
        );
        let mixed = svg(report("revenue_by_price"), &two);
        assert!(matches!(mixed, Err(ChartError::Mixed { .. })), "{mixed:?}");

        let rows: Vec<String> = (0..9)
            .map(|event| format!("Event|2025-10-09 09:00:00+00|1|{event}"))
            .collect();
        let rows: Vec<&str> = rows.iter().map(String::as_str).collect();
        let many = svg(report("sales_by_minute"), &table(SALES, &rows));
        assert!(
            many.is_err_and(|error| error.to_string().contains("--event")),
            "nine events of one name"
        );
        assert!(svg(report("sales_by_minute"), &table(SALES, &rows[..8])).is_ok());

        let mut cut = table(SALES, &rows[..1]);
        cut.is_cut = true;
        let cut = svg(report("sales_by_minute"), &cut);
        assert!(matches!(cut, Err(ChartError::TooMany { .. })));
        let empty = svg(report("sales_by_minute"), &table(SALES, &[]));
        assert!(matches!(empty, Err(ChartError::Empty)));
        let none = svg(report("pump_lag"), &table("partition", &["0"]));
        assert!(matches!(none, Err(ChartError::NoPicture(_))));
        let malformed = table(SALES, &["Event|yesterday|1|a"]);
        let malformed = svg(report("sales_by_minute"), &malformed);
        assert!(matches!(malformed, Err(ChartError::Unreadable(_))));
    }
}
