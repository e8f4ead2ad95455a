//! A row of a table.

use std::sync::Arc;

use crate::number_format::NumberFormat;

/// A row's cells and its line number.
#[derive(Clone, Debug, Default)]
pub struct Row {
    /// The line that it begins on, or its number in a workbook, from 1.
    pub line: u64,
    /// Without spaces around them.
    pub cells: Vec<String>,
    /// The typed values of a workbook's cells, by column index.
    pub(crate) stored: Vec<(usize, Stored)>,
    /// The indexes of the cells that are merged with one in a row above, and have its value.
    pub(crate) copied: Vec<usize>,
}

/// What a workbook stores in a cell. Its meaning depends on the field of the column.
#[derive(Clone, Debug)]
pub(crate) enum Stored {
    Number(f64, Arc<NumberFormat>),
    /// A date, a time or a duration.
    Time,
    /// The error that a formula returned.
    Error,
    /// A formula whose result was not saved.
    Uncalculated,
    /// The cell is merged with one to its left.
    Covered,
}

impl Row {
    /// The text of a cell; an empty one where the row is shorter.
    pub fn cell(&self, place: usize) -> &str {
        self.cells.get(place).map_or("", String::as_str)
    }
}

/// The most cells of a file. Each takes memory, however empty.
pub(crate) const CELLS_MAX: usize = 8_000_000;
/// Some programs write this for an empty cell.
const NO_NUMBER: &str = "NaN";

/// A cell without the spaces around it.
pub(crate) fn trimmed(cell: &str) -> String {
    match cell.trim() {
        NO_NUMBER => String::new(),
        text => text.to_owned(),
    }
}

/// The letters of a column, from 0: `A`, `Z`, `AA`.
pub(crate) fn column_letters(column: usize) -> String {
    let last = char::from(b'A' + (column % 26) as u8);
    match column / 26 {
        0 => last.to_string(),
        more => format!("{}{last}", column_letters(more - 1)),
    }
}
