//! Tests the charts of the applications' reports.

use cli_platform::chart::{BARS_MAX, ChartError, svg};
use data_pump::SqlApplication as _;
use data_pump::reports::{ColumnKind, Report, ReportColumn, ReportTable};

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
        is_truncated: false,
    }
}

fn report(name: &str) -> &'static Report {
    app_sql::Apps.report(name).expect("there")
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
    cut.is_truncated = true;
    let cut = svg(report("sales_by_minute"), &cut);
    assert!(matches!(cut, Err(ChartError::TooMany { .. })));
    let empty = svg(report("sales_by_minute"), &table(SALES, &[]));
    assert!(matches!(empty, Err(ChartError::Empty)));
    let none = svg(report("pump_lag"), &table("partition", &["0"]));
    assert!(matches!(none, Err(ChartError::NoChart(_))));
    let malformed = table(SALES, &["Event|yesterday|1|a"]);
    let malformed = svg(report("sales_by_minute"), &malformed);
    assert!(matches!(malformed, Err(ChartError::Unreadable(_))));
}
