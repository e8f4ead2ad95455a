//! Reading files for `grid import`. Pure: bytes in, request bodies or every mistake out.
//!
//! ```text
//!   file ──encoding──► text ──separator, headings──► table ──► lots ──► requests
//!                │     workbook ─────────────────────┘  └────► sections of a venue ┐
//!                └──► JSON ────────────────────────────────────────────────────────┴► request
//! ```

pub(crate) mod columns;
pub(crate) mod earlier;
pub(crate) mod file;
mod located;
pub(crate) mod lots;
pub(crate) mod manifest;
mod plain_text;
pub(crate) mod rates;
mod rates_prices;
mod rates_xml;
pub(crate) mod sale_lots;
pub(crate) mod table;
pub(crate) mod venue;

use std::fmt;

/// Something wrong in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mistake {
    /// From 1.
    pub(crate) line: u64,
    /// From 1, where it is known.
    pub(crate) column: Option<u64>,
    /// What it is about, such as `sections[2].price` or a column's name.
    pub(crate) place: String,
    /// What is wrong and what would be right.
    pub(crate) reason: String,
}

impl Mistake {
    /// About a whole line.
    fn of_line(line: u64, reason: impl Into<String>) -> Self {
        Self::at(line, "", reason)
    }

    /// About something in a line.
    fn at(line: u64, place: &str, reason: impl Into<String>) -> Self {
        Self {
            line,
            column: None,
            place: place.to_owned(),
            reason: reason.into(),
        }
    }
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}", self.line)?;
        if let Some(column) = self.column {
            write!(f, ", column {column}")?;
        }
        if !self.place.is_empty() {
            write!(f, ", {}", self.place)?;
        }
        write!(f, ": {}", self.reason)
    }
}

/// What was read, unless there are mistakes.
fn unless<T>(value: T, mistakes: Vec<Mistake>) -> Result<T, Vec<Mistake>> {
    match mistakes.is_empty() {
        true => Ok(value),
        false => Err(mistakes),
    }
}
