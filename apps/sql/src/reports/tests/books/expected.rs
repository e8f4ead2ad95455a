//! The rows that the books expect of each report, and their comparison with the database's.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use uuid::Uuid;

use super::driver::moment;

pub(super) struct Expected {
    offset_ms: u64,
    /// By report, and by the columns that identify a row.
    reports: BTreeMap<&'static str, BTreeMap<String, Row>>,
}

/// A numeric column that the books do not fill must be zero or NULL.
#[derive(Default)]
pub(super) struct Row {
    key: Value,
    cells: Value,
    seen: BTreeSet<(&'static str, Uuid)>,
}

/// Divides, and rounds halves up.
pub(super) fn rounded(dividend: i64, divisor: i64) -> i64 {
    (2 * dividend + divisor) / (2 * divisor)
}

pub(super) fn percent(part: i64, whole: i64) -> Value {
    json!((whole > 0).then(|| rounded(1_000 * part, whole) as f64 / 10.0))
}

pub(super) fn minute(ms: u64) -> Value {
    json!(moment(ms - ms % 60_000))
}

/// One spelling for equal numbers and for equal times. The test's times are whole seconds.
fn normalised(value: &Value) -> String {
    match value {
        Value::String(text) => text.replace(".000Z", "+00:00"),
        other => ((other.as_f64().unwrap_or(0.0) * 100.0).round() / 100.0 + 0.0).to_string(),
    }
}

/// A row's values in the columns of `key`.
fn identity(key: &Value, row: &Value) -> String {
    let columns = key.as_object().into_iter().flatten();
    columns
        .map(|(column, _)| format!("{column}={}", normalised(&row[column])))
        .collect::<Vec<_>>()
        .join(" ")
}

impl Row {
    pub(super) fn set(&mut self, column: &str, value: impl serde::Serialize) -> &mut Self {
        self.cells[column] = json!(value);
        self
    }

    pub(super) fn number(&self, column: &str) -> f64 {
        self.cells[column].as_f64().unwrap_or(0.0)
    }

    pub(super) fn add(&mut self, column: &str, count: impl Into<i64>) -> &mut Self {
        self.set(column, self.number(column) + count.into() as f64)
    }

    fn major(&self, minor: i64) -> f64 {
        minor as f64
            / if self.key["currency"] == "JPY" {
                1.0
            } else {
                100.0
            }
    }

    /// Adds minor units of the row's currency.
    pub(super) fn money(&mut self, column: &str, minor: i64) -> &mut Self {
        self.set(column, self.number(column) + self.major(minor))
    }

    pub(super) fn highest(&mut self, column: &str, minor: i64) -> &mut Self {
        self.set(column, self.number(column).max(self.major(minor)))
    }

    pub(super) fn distinct(&mut self, column: &'static str, id: Uuid) -> &mut Self {
        let is_new = self.seen.insert((column, id));
        self.add(column, is_new)
    }

    /// Sets a column to the share of `part` in the sum of the columns `whole`, which must all be counts.
    pub(super) fn share(&mut self, column: &str, part: &str, whole: &[&str]) -> &mut Self {
        let whole = whole.iter().map(|column| self.number(column) as i64).sum();
        self.set(column, percent(self.number(part) as i64, whole))
    }
}

impl Expected {
    pub(super) fn new(offset_hours: u64) -> Self {
        Self {
            offset_ms: offset_hours * 3_600_000,
            reports: BTreeMap::new(),
        }
    }

    pub(super) fn day(&self, ms: u64) -> String {
        moment(ms + self.offset_ms).to_string()[..10].to_owned()
    }

    pub(super) fn month(&self, ms: u64) -> String {
        format!("{}-01", &self.day(ms)[..7])
    }

    pub(super) fn row(&mut self, report: &'static str, key: Value) -> &mut Row {
        let rows = self.reports.entry(report).or_default();
        rows.entry(identity(&key, &key)).or_insert_with(|| Row {
            cells: key.clone(),
            key,
            ..Row::default()
        })
    }

    pub(super) fn differences(&self, report: &str, found: &[Value]) -> Vec<String> {
        let mut missing: BTreeMap<_, _> = self.reports.get(report).into_iter().flatten().collect();
        let key = missing
            .values()
            .next()
            .map(|row| row.key.clone())
            .unwrap_or_default();
        let mut differences = Vec::new();
        for found in found {
            let name = identity(&key, found);
            let Some(row) = missing.remove(&name) else {
                differences.push(format!("{report}: the books have no row {found}"));
                continue;
            };
            let numeric = found
                .as_object()
                .into_iter()
                .flatten()
                .filter(|(_, value)| value.is_number());
            let columns = row.cells.as_object().into_iter().flatten().chain(numeric);
            for column in columns.map(|(column, _)| column).collect::<BTreeSet<_>>() {
                let (wanted, shown) = (normalised(&row.cells[column]), normalised(&found[column]));
                if wanted != shown {
                    differences.push(format!(
                        "{report}: {column} is {shown}, not {wanted}, for {name}"
                    ));
                }
            }
        }
        differences.extend(
            missing
                .keys()
                .map(|name| format!("{report}: no row for {name}")),
        );
        differences
    }
}
