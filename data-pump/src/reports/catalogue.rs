//! The description of a report, and the platform's reports.

/// Narrows reports to the rows of one of the application's entities.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdFilter {
    /// The option of `grid report`, and the parameter of the console's routes.
    pub name: &'static str,
    /// It has a UUID.
    pub column: &'static str,
    /// With its article, for errors.
    pub noun: &'static str,
    pub help: &'static str,
}

/// A report: an SQL view, with its supported filters and its chart.
#[derive(Clone, Copy, Debug)]
pub struct Report {
    /// The name to pass to [`run`](super::run).
    pub name: &'static str,
    /// A one-line description for users.
    pub description: &'static str,
    /// The filters whose columns the view has.
    pub filters: &'static [IdFilter],
    /// The column that [`Selection::since_ms`](super::Selection::since_ms) compares with.
    pub time_column: Option<&'static str>,
    /// How to draw the report, if a chart is useful.
    pub chart: Option<Chart>,
    pub sql: &'static str,
}

impl Report {
    /// The view's name in the database.
    #[must_use]
    pub fn view(&self) -> String {
        format!("report_{}", self.name)
    }
}

/// How to draw a report's columns as a chart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Chart {
    /// Counts per minute over time, with one colour per series.
    Timeline {
        /// The column with the minute.
        at: &'static str,
        /// The column with the count.
        value: &'static str,
        /// The column with the series' name.
        series: &'static str,
        /// The columns that distinguish series with the same name. The first with a value counts.
        ids: &'static [&'static str],
    },
    /// One stacked bar per row.
    Bars {
        /// The columns that label a bar. A column with the same value in all rows is omitted.
        labels: &'static [&'static str],
        /// The columns with the bar's segments.
        values: &'static [&'static str],
        /// The unit of the values, such as `requests`.
        unit: &'static str,
        /// A column, such as the currency, that must be equal in all rows for the bars to be comparable.
        same: Option<&'static str>,
    },
}

/// A report without filters or chart, whose SQL is in `reports/NAME.sql`.
#[macro_export]
macro_rules! report {
    ($name:literal) => {
        $crate::reports::Report {
            name: $name,
            description: "",
            filters: &[],
            time_column: None,
            chart: None,
            sql: include_str!(concat!(
                env!("CARGO_MANIFEST_DIR"),
                "/reports/",
                $name,
                ".sql"
            )),
        }
    };
}

pub(crate) const PLATFORM_REPORTS: &[Report] = &[
    Report {
        description: "availability and latency against their objectives, by day and kind; latest first",
        time_column: Some("day"),
        chart: Some(Chart::Bars {
            labels: &["day", "kind"],
            values: &["failed", "late"],
            unit: "requests",
            same: None,
        }),
        ..report!("slo_by_day")
    },
    Report {
        description: "who cancelled, dropped, erased or refunded what; latest first",
        time_column: Some("requested_at"),
        ..report!("destructive_acts")
    },
    Report {
        description: "how far the database is written, by partition",
        ..report!("pump_lag")
    },
];
