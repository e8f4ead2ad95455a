//! A sheet as the readers of all formats fill it, and its conversion to the rows that its author sees.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use calamine::{Data, Dimensions};

use crate::number_format::{NumberFormat, general};
use crate::row::{Row, Stored, column_letters, trimmed};

/// The memory of an empty cell, in bytes.
const CELL_BYTES: u64 = 24;
/// The memory of an empty row, in bytes.
const ROW_BYTES: u64 = 96;
/// The memory of a parsed format, in bytes per byte of its code.
const FORMAT_BYTES: u64 = 64;
const COLUMNS_MAX: usize = 2_048;
pub(super) const SHEETS_MAX: usize = 1_000;

pub(super) fn unreadable(error: impl std::fmt::Display) -> String {
    format!("no workbook that can be read ({error}): save it again as .xlsx, without a password")
}

/// The memory that a workbook's cells may still take, in bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Budget(u64);

impl Budget {
    pub(super) const fn new(bytes: u64) -> Self {
        Self(bytes)
    }

    pub(super) fn spend(&mut self, bytes: u64) -> Result<(), String> {
        let too_large = "the workbook has too many cells or too much text: delete the rows, columns and sheets that are not needed";
        self.0 = self.0.checked_sub(bytes).ok_or(too_large)?;
        Ok(())
    }

    /// Pays for cells without their text, or for other entries of that size.
    pub(super) fn spend_cells(&mut self, count: usize) -> Result<(), String> {
        self.spend((count as u64).saturating_mul(CELL_BYTES))
    }

    /// The number of empty cells that fit.
    pub(super) const fn cells(self) -> usize {
        (self.0 / CELL_BYTES) as usize
    }
}

/// Parsed number formats, by their code.
#[derive(Default)]
pub(super) struct Formats(BTreeMap<String, Arc<NumberFormat>>);

impl Formats {
    pub(super) fn get(
        &mut self,
        code: &str,
        budget: &mut Budget,
    ) -> Result<Arc<NumberFormat>, String> {
        if let Some(known) = self.0.get(code) {
            return Ok(Arc::clone(known));
        }
        budget.spend(FORMAT_BYTES * code.len() as u64)?;
        let format = Arc::new(NumberFormat::parse(code));
        self.0.insert(code.to_owned(), Arc::clone(&format));
        Ok(format)
    }
}

/// The sheets that were read.
#[derive(Debug)]
pub(crate) struct Workbook {
    named: Option<String>,
    seen: usize,
    pub(crate) sheets: Vec<Sheet>,
    /// The names of the sheets that were skipped because they are hidden.
    pub(crate) hidden: Vec<String>,
    pub(crate) budget: Budget,
}

impl Workbook {
    pub(super) fn new(named: Option<&str>, budget: Budget) -> Self {
        Self {
            named: named.map(str::to_owned),
            seen: 0,
            sheets: Vec::new(),
            hidden: Vec::new(),
            budget,
        }
    }

    /// An empty sheet to fill, unless this one is to be skipped.
    pub(super) fn begin(&mut self, name: &str, is_hidden: bool) -> Result<Option<Sheet>, String> {
        self.seen += 1;
        if self.seen > SHEETS_MAX {
            return Err(format!(
                "the workbook has more than {SHEETS_MAX} sheets: copy the table into a new one"
            ));
        }
        let is_wanted = self.named.as_ref().map_or(!is_hidden, |it| it == name);
        if !is_wanted && self.named.is_none() {
            self.hidden.push(name.to_owned());
        }
        Ok(is_wanted.then(|| Sheet {
            name: name.to_owned(),
            rows: BTreeMap::new(),
            merges: Vec::new(),
            hidden_rows: BTreeSet::new(),
            hidden_columns: vec![false; COLUMNS_MAX],
        }))
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Cell {
    /// Empty for a number, whose text is made when it is needed.
    text: Box<str>,
    stored: Option<Box<Stored>>,
}

impl Cell {
    pub(super) fn text(text: &str) -> Self {
        Self {
            text: trimmed(text).into(),
            stored: None,
        }
    }

    pub(super) fn stored(text: &str, stored: Stored) -> Self {
        Self {
            text: text.into(),
            stored: Some(Box::new(stored)),
        }
    }

    pub(super) fn number(value: f64, format: &Arc<NumberFormat>) -> Self {
        match value.is_nan() {
            true => Self::default(),
            false => Self::stored("", Stored::Number(value, Arc::clone(format))),
        }
    }

    /// Its text keeps the row from being taken for empty.
    pub(super) fn uncalculated() -> Self {
        Self::stored("=", Stored::Uncalculated)
    }

    /// Converts a value of an Excel file.
    pub(super) fn of(value: &Data, format: &Arc<NumberFormat>) -> Self {
        match value {
            Data::Empty => Self::default(),
            Data::String(text) => Self::text(text),
            Data::Bool(value) => Self::text(&value.to_string()),
            Data::Int(value) => Self::number(*value as f64, format),
            Data::Float(value) => Self::number(*value, format),
            Data::DateTimeIso(text) | Data::DurationIso(text) => Self::stored(text, Stored::Time),
            Data::DateTime(at) => {
                let (year, month, day, hour, minute, second, _) = at.to_ymd_hms_milli();
                let date = format!("{year:04}-{month:02}-{day:02}");
                let time = format!("{hour:02}:{minute:02}:{second:02}");
                let text = match at.as_f64() {
                    days if days < 1.0 || at.is_duration() => time,
                    days if days.fract() == 0.0 && !format.has_hours => date,
                    _ => format!("{date} {time}"),
                };
                Self::stored(&text, Stored::Time)
            }
            Data::Error(error) => Self::stored(&error.to_string(), Stored::Error),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.text.is_empty() && self.stored.is_none()
    }

    fn shown(&self) -> String {
        match self.stored.as_deref() {
            Some(Stored::Number(value, format)) => match format.show(*value) {
                Some(shown) => shown.around(&shown.digits),
                None => general(*value),
            },
            _ => self.text.to_string(),
        }
    }

    /// The memory beyond that of an empty cell.
    fn bytes(&self) -> u64 {
        self.text.len() as u64 + self.stored.as_ref().map_or(0, |_| CELL_BYTES)
    }
}

/// The cells of a sheet. Rows and columns count from 0.
#[derive(Debug)]
pub(crate) struct Sheet {
    pub(crate) name: String,
    /// Only the rows with content.
    rows: BTreeMap<u32, Vec<Cell>>,
    merges: Vec<Dimensions>,
    hidden_rows: BTreeSet<u32>,
    hidden_columns: Vec<bool>,
}

#[derive(Debug)]
pub(crate) struct VisibleRows {
    /// All of one width, without the empty columns to their left.
    pub(crate) rows: Vec<Row>,
    /// The sheet's column of the rows' first cell.
    pub(crate) first_column: usize,
    /// The indexes of the hidden columns.
    pub(crate) hidden_indexes: Vec<usize>,
    /// The lines of the hidden rows with content, from 1.
    pub(crate) hidden_lines: Vec<u64>,
}

impl Sheet {
    pub(super) fn put(
        &mut self,
        (row, column): (u32, u32),
        cell: Cell,
        budget: &mut Budget,
    ) -> Result<(), String> {
        if cell.is_empty() {
            return Ok(());
        }
        let column = column as usize;
        if column >= COLUMNS_MAX {
            let (letters, line) = (column_letters(column), u64::from(row) + 1);
            return Err(format!(
                "cell {letters}{line} of the sheet {} is beyond column {COLUMNS_MAX}: delete it",
                self.name
            ));
        }
        let cells = self.rows.entry(row).or_default();
        budget.spend(cell.bytes() + if cells.is_empty() { ROW_BYTES } else { 0 })?;
        widen(cells, column + 1, budget)?;
        cells[column] = cell;
        Ok(())
    }

    pub(super) fn merge(&mut self, area: Dimensions, budget: &mut Budget) -> Result<(), String> {
        budget.spend_cells(1)?;
        self.merges.push(Dimensions::new(area.start, area.end));
        Ok(())
    }

    pub(super) fn hide_row(&mut self, row: u32) {
        self.hidden_rows.insert(row);
    }

    pub(super) fn hide_columns(&mut self, first: u32, last: u32) {
        let end = COLUMNS_MAX.min((last as usize).saturating_add(1));
        self.hidden_columns[end.min(first as usize)..end].fill(true);
    }

    /// The first rows as text, to search for the headings.
    pub(crate) fn top(&self, count: usize, with_hidden: bool) -> Vec<Row> {
        let rows = self.rows.iter();
        let rows = rows.filter(|(row, _)| with_hidden || !self.hidden_rows.contains(row));
        let as_text = |(row, cells): (&u32, &Vec<Cell>)| Row {
            line: u64::from(*row) + 1,
            cells: cells.iter().map(Cell::shown).collect(),
            ..Row::default()
        };
        rows.take(count).map(as_text).collect()
    }

    /// Gives the value of a merged cell to each of its rows, in its first column. Rows without other content stay empty, so the
    /// work does not depend on the size of the range. Returns the cells that got a copy.
    fn spread_merges(
        &mut self,
        heading_line: u64,
        budget: &mut Budget,
    ) -> Result<BTreeSet<(u32, usize)>, String> {
        let width = self.rows.values().map(Vec::len).max().unwrap_or(0);
        let mut copied = BTreeSet::new();
        for Dimensions { start, end } in std::mem::take(&mut self.merges) {
            let (first, last) = (start.1 as usize, end.1 as usize);
            if u64::from(start.0) < heading_line || first >= width {
                continue;
            }
            let value = self.rows.get(&start.0).and_then(|cells| cells.get(first));
            let value = value.cloned().unwrap_or_default();
            let covered = match value.is_empty() {
                true => Cell::default(),
                false => Cell::stored("", Stored::Covered),
            };
            let last = last.min(width - 1);
            budget.spend(value.bytes())?;
            for (row, cells) in self.rows.range_mut(start.0..=end.0) {
                budget.spend(value.bytes())?;
                budget.spend_cells(last + 1 - first)?;
                widen(cells, last + 1, budget)?;
                cells[first..=last].fill(covered.clone());
                cells[first] = value.clone();
                copied.extend((*row > start.0).then_some((*row, first)));
            }
        }
        Ok(copied)
    }

    /// The rows as the sheet shows them. The headings stay even if they are hidden.
    pub(crate) fn visible(
        mut self,
        heading_line: u64,
        mut budget: Budget,
    ) -> Result<VisibleRows, String> {
        let copied = self.spread_merges(heading_line, &mut budget)?;
        let mut hidden_lines = Vec::new();
        self.rows.retain(|row, _| {
            let line = u64::from(*row) + 1;
            let is_hidden = line != heading_line && self.hidden_rows.contains(row);
            hidden_lines.extend((is_hidden && line > heading_line).then_some(line));
            !is_hidden
        });
        let firsts = self.rows.values();
        let firsts = firsts.filter_map(|cells| cells.iter().position(|cell| !cell.is_empty()));
        let first_column = firsts.min().unwrap_or(0);
        let width = self.rows.values().map(Vec::len).max().unwrap_or(0);
        let mut rows = Vec::with_capacity(self.rows.len());
        for (index, mut cells) in self.rows {
            widen(&mut cells, width, &mut budget)?;
            let mut row = Row {
                line: u64::from(index) + 1,
                cells: Vec::with_capacity(width - first_column),
                ..Row::default()
            };
            for (place, cell) in cells.into_iter().skip(first_column).enumerate() {
                let shown = cell.shown();
                budget.spend(shown.len().saturating_sub(cell.text.len()) as u64)?;
                row.cells.push(shown);
                row.stored.extend(cell.stored.map(|it| (place, *it)));
            }
            let own = copied.range((index, first_column)..=(index, usize::MAX));
            row.copied = own.map(|(_, column)| column - first_column).collect();
            rows.push(row);
        }
        let is_hidden = |place: &usize| self.hidden_columns[first_column + place];
        Ok(VisibleRows {
            rows,
            first_column,
            hidden_indexes: (0..width - first_column).filter(is_hidden).collect(),
            hidden_lines,
        })
    }
}

fn widen(cells: &mut Vec<Cell>, width: usize, budget: &mut Budget) -> Result<(), String> {
    if let Some(more) = width.checked_sub(cells.len()) {
        budget.spend_cells(more)?;
        cells.resize(width, Cell::default());
    }
    Ok(())
}
