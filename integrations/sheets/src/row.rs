//! A row of a table.

/// Its cells, and where it is.
#[derive(Clone, Debug)]
pub struct Row {
    /// The line that it begins on, or its number in a workbook, from 1.
    pub line: u64,
    /// Without spaces around them.
    pub cells: Vec<String>,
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
