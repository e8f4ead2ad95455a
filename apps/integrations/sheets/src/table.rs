//! Tables as people save them: text with commas, semicolons, tabs or bars between its cells, or a workbook.
//!
//! Titles and remarks may precede the headings. The reader picks the line and the separator that give the most known headings.

use encoding_rs::Encoding;
use html_escape::decode_html_entities;

use crate::amount::{self, DecimalSign};
use crate::cells;
use crate::columns::{Columns, Layout};
use crate::input_error::{InputError, ok_or_errors};
pub use crate::row::Row;
use crate::row::{CELLS_MAX, column_letters, trimmed};
use crate::text::decode;
use crate::workbook::{self, Sheet, VisibleRows};

/// Rows that are searched for the headings.
const HEADING_ROWS_MAX: usize = 30;
/// The most hidden rows or sheets that a note names.
const HIDDEN_NAMED_MAX: usize = 10;
const SEPARATORS: [u8; 4] = *b",;\t|";
/// The code fence that chats put around a table.
pub(crate) const FENCE: &str = "```";
/// The first words of a line of totals.
const TOTALS: [&str; 8] = [
    "total",
    "totals",
    "grand total",
    "sum",
    "summe",
    "gesamt",
    "totale",
    "somme",
];
/// The magic numbers of current workbooks, and of those before 2007.
const WORKBOOK_MAGIC_NUMBERS: [&[u8]; 2] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0"];

/// The options for reading a file.
#[derive(Clone, Copy, Debug, Default)]
pub struct Format<'a> {
    /// The encoding of a text without a byte order mark.
    pub encoding: Option<&'static Encoding>,
    pub sheet: Option<&'a str>,
    /// Whether a server reads the file for a client. It then takes only small workbooks, and no `.xls`.
    pub is_upload: bool,
}

/// A table below its headings, without empty rows.
#[derive(Debug)]
pub struct Table {
    /// The columns of each field.
    pub layout: Layout,
    /// In the order of the file.
    pub rows: Vec<Row>,
    /// The line of the headings.
    pub line: u64,
    /// The rows above the headings.
    pub above: Vec<Row>,
    /// The usual decimal sign for files with this separator.
    pub usual_decimal: DecimalSign,
    /// Guesses and omissions, for the user.
    pub notes: Vec<String>,
    /// In a workbook: the sheet's column of the rows' first cell, from 0.
    first_column: Option<usize>,
}

impl Table {
    /// Adds the address of its cell to each error that names a field in a workbook's row.
    #[must_use]
    pub fn with_cell_refs(&self, errors: Vec<InputError>) -> Vec<InputError> {
        let addressed = |error: InputError| match self.layout.columns_of(&error.place) {
            [place] if error.line > self.line => self.at_cell(*place, error),
            _ => error,
        };
        errors.into_iter().map(addressed).collect()
    }

    fn at_cell(&self, place: usize, mut error: InputError) -> InputError {
        if let Some(first) = self.first_column {
            let letters = column_letters(first + place);
            error.place = format!("{} (cell {letters}{})", error.place, error.line);
        }
        error
    }

    /// Rejects the cells that are spoilt or ambiguous, and the hidden columns that would be used without an explicit mapping.
    fn resolve_cells(
        &mut self,
        columns: &Columns,
        hidden_indexes: &[usize],
    ) -> Result<(), Vec<InputError>> {
        let fields = columns.fields_in(&self.layout);
        let mut errors = Vec::new();
        for place in hidden_indexes {
            let has_values = || self.rows.iter().any(|row| !row.cell(*place).is_empty());
            if let Some(field) = fields.get(place)
                && !columns.is_mapped(field.name)
                && has_values()
            {
                let (name, heading) = (field.name, &self.layout.headings[*place]);
                let reason = format!(
                    "this column is hidden: unhide or delete it, or say --map {name}='{heading}' or --leave-out '{heading}'"
                );
                errors.push((*place, InputError::at(self.line, name, reason)));
            }
        }
        errors.extend(cells::resolve_cells(&mut self.rows, &fields));
        let addressed = |(place, error)| self.at_cell(place, error);
        ok_or_errors((), errors.into_iter().map(addressed).collect())
    }

    /// Whether any row has a value for a field.
    pub fn has(&self, field: &str) -> bool {
        let places = self.layout.columns_of(field);
        let has_values = |row: &Row| places.iter().any(|place| !row.cell(*place).is_empty());
        self.rows.iter().any(has_values)
    }
}

impl Row {
    /// Whether the row has nothing but units, as one below the headings may: currencies, and dashes where there are none.
    fn has_units(&self) -> bool {
        let is_unit = |cell: &String| {
            let signs = amount::currency_signs(cell);
            cell.is_empty() || matches!(cell.as_str(), "-" | "–" | "—") || signs == [cell]
        };
        self.cells.iter().all(is_unit)
    }

    /// Whether the row has the sums of those above: a word for it, nothing beside that, and then numbers.
    fn has_totals(&self) -> bool {
        let word = self.cell(0).trim_end_matches(':').to_lowercase();
        let is_sum = |(place, cell): (usize, &String)| {
            !cell.contains(char::is_alphabetic) || self.stored.iter().any(|(at, _)| *at == place)
        };
        TOTALS.contains(&word.as_str())
            && self.cell(1).is_empty()
            && self.cells.iter().enumerate().skip(1).all(is_sum)
    }
}

/// Whether a file is a workbook and no text.
pub fn is_workbook(bytes: &[u8]) -> bool {
    WORKBOOK_MAGIC_NUMBERS
        .iter()
        .any(|start| bytes.starts_with(start))
}

/// Finds the table in a file, or returns its errors.
pub fn read(bytes: &[u8], format: Format<'_>, columns: &Columns) -> Result<Table, Vec<InputError>> {
    let (mut notes, mut first_column, mut hidden_indexes) = (Vec::new(), None, Vec::new());
    let (rows, usual_decimal) = if is_workbook(bytes) {
        let sheet = sheet(bytes, format, columns, &mut notes);
        let sheet = sheet.map_err(|reason| vec![InputError::of_line(1, reason)])?;
        (first_column, hidden_indexes) = (Some(sheet.first_column), sheet.hidden_indexes);
        (sheet.rows, DecimalSign::Point)
    } else {
        let decoded = decode(bytes, format.encoding).map_err(|error| vec![error])?;
        notes.extend(decoded.note);
        // Old spreadsheets end lines with a carriage return alone.
        let text = decoded.text.replace("\r\n", "\n").replace('\r', "\n");
        let separator = separator(&text, columns);
        // Where the comma separates decimals, programs separate cells with semicolons.
        let usual = match separator {
            b';' => DecimalSign::Comma,
            _ => DecimalSign::Point,
        };
        // An entity such as &quot; ends with the cell separator.
        let text = match separator {
            b';' => decode_html_entities(&text),
            _ => text.as_str().into(),
        };
        // Enough to detect too many rows, allowing for titles and totals.
        let enough = columns.rows_max.0 + 2 * HEADING_ROWS_MAX;
        let (rows, error) = parse_csv(&text, separator, enough);
        match error {
            Some(error) if heading(&rows, columns).1.is_some() => return Err(vec![error]),
            _ => (rows, usual),
        }
    };
    let (_, at) = heading(&rows, columns);
    let Some(at) = at else {
        let (line, reason) = match rows.first() {
            Some(row) => (row.line, columns.missing()),
            None => (1, "the file is empty".to_owned()),
        };
        return Err(vec![InputError::of_line(line, reason)]);
    };
    let mut rows = rows;
    let below = rows.split_off(at + 1);
    let heading = &mut rows[at];
    let mut below: Vec<Row> = below
        .into_iter()
        .filter(|row| {
            row.cells
                .iter()
                .any(|cell| !cell.is_empty() && cell != FENCE)
        })
        .collect();
    if below.first().is_some_and(Row::has_units) {
        let units = below.remove(0);
        for (name, unit) in heading.cells.iter_mut().zip(&units.cells) {
            if !amount::currency_signs(unit).is_empty() {
                *name = format!("{name} ({unit})");
            }
        }
    }
    if let Some(totals) = below.pop_if(|row| row.has_totals()) {
        notes.push(format!("left out: the totals in line {}", totals.line));
    }
    let (most, advice) = columns.rows_max;
    if let Some(row) = below.get(most) {
        let reason = format!("more than {most} rows: {advice}");
        return Err(vec![InputError::of_line(row.line, reason)]);
    }
    let layout = columns.layout(heading, &below)?;
    check_widths(heading, &below, &layout)?;
    notes.extend(layout.unused_note());
    let line = heading.line;
    rows.truncate(at);
    let mut table = Table {
        layout,
        rows: below,
        line,
        above: rows,
        usual_decimal,
        notes,
        first_column,
    };
    table.resolve_cells(columns, &hidden_indexes)?;
    Ok(table)
}

/// The row that names the most fields, and how many.
fn heading(rows: &[Row], columns: &Columns) -> (usize, Option<usize>) {
    let searched = rows.iter().take(HEADING_ROWS_MAX).enumerate();
    let mut best = (0, None);
    for (place, row) in searched {
        let known = columns.count_known_headings(row);
        if known > best.0 {
            best = (known, Some(place));
        }
    }
    best
}

/// Detects the cell separator.
fn separator(text: &str, columns: &Columns) -> u8 {
    let known = |separator: u8| {
        let (rows, _) = parse_csv(text, separator, HEADING_ROWS_MAX);
        heading(&rows, columns).0
    };
    let mut best = (SEPARATORS[0], 0);
    for separator in SEPARATORS {
        let known = known(separator);
        if known > best.1 {
            best = (separator, known);
        }
    }
    best.0
}

/// Parses up to `rows_max` non-empty rows. Also returns the error that ended the parsing, if any.
fn parse_csv(text: &str, separator: u8, rows_max: usize) -> (Vec<Row>, Option<InputError>) {
    let mut reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(separator)
        .from_reader(text.as_bytes());
    let mut record = csv::StringRecord::new();
    let (mut rows, mut cells) = (Vec::new(), 0);
    while rows.len() < rows_max {
        let before = reader.position().clone();
        match reader.read_record(&mut record) {
            Ok(true) => {}
            Ok(false) => break,
            Err(error) => {
                let error = InputError::of_line(before.line(), format!("no table: {error}"));
                return (rows, Some(error));
            }
        }
        let raw = &text[before.byte() as usize..reader.position().byte() as usize];
        // The reader's position is before the empty lines that it skips.
        let skipped = raw.len() - raw.trim_start_matches('\n').len();
        let line = before.line() + skipped as u64;
        if !closes_its_quotes(&raw[skipped..], char::from(separator)) {
            let reason = "a quotation mark here belongs to no other: within a cell in quotation marks it is doubled";
            return (rows, Some(InputError::of_line(line, reason)));
        }
        if record.iter().all(|cell| cell.trim().is_empty()) {
            continue;
        }
        cells += record.len();
        if cells > CELLS_MAX {
            let reason =
                format!("more than {CELLS_MAX} cells: delete the columns that are not needed");
            return (rows, Some(InputError::of_line(line, reason)));
        }
        let cells: Vec<String> = record.iter().map(trimmed).collect();
        if cells.iter().any(|cell| !cell.is_empty() && cell != FENCE) {
            rows.push(Row {
                line,
                cells,
                ..Row::default()
            });
        }
    }
    (rows, None)
}

/// Whether each quoted cell ends where its quotes do. Where one does not, the reader takes the rows behind it for a part
/// of it, and they are lost.
fn closes_its_quotes(record: &str, separator: char) -> bool {
    let mut rest = record;
    loop {
        if let Some(quoted) = rest.strip_prefix('"') {
            let Some(after) = after_quotes(quoted) else {
                return false;
            };
            rest = after.trim_start_matches(' ');
            if !rest.is_empty() && !rest.starts_with([separator, '\n']) {
                return false;
            }
        }
        match rest.split_once(separator) {
            Some((_, next)) => rest = next,
            None => return true,
        }
    }
}

/// The text after the closing quotation mark. Doubled marks do not close.
fn after_quotes(quoted: &str) -> Option<&str> {
    let mut rest = quoted;
    loop {
        let (_, after) = rest.split_once('"')?;
        match after.strip_prefix('"') {
            Some(more) => rest = more,
            None => return Some(after),
        }
    }
}

/// The visible rows of the workbook's sheet that has a table. Adds what is hidden to `notes`.
fn sheet(
    bytes: &[u8],
    format: Format<'_>,
    columns: &Columns,
    notes: &mut Vec<String>,
) -> Result<VisibleRows, String> {
    let workbook = workbook::read(bytes, format.sheet, format.is_upload)?;
    // Templates may hide the row of the headings that programs read.
    let heading_line = |sheet: &Sheet| {
        let best = |with_hidden| {
            let top = sheet.top(HEADING_ROWS_MAX, with_hidden);
            let (known, at) = heading(&top, columns);
            (known, at.map(|at| top[at].line))
        };
        let (visible, any) = (best(false), best(true));
        if any.0 > visible.0 { any.1 } else { visible.1 }
    };
    let sheets = workbook.sheets.into_iter();
    let mut found: Vec<_> = sheets.map(|sheet| (heading_line(&sheet), sheet)).collect();
    found.retain(|(line, _)| line.is_some() || format.sheet.is_some());
    let hidden = omission_note(
        "hidden sheets, which only --sheet selects",
        &workbook.hidden,
    );
    if found.len() > 1 {
        let names: Vec<&str> = found.iter().map(|(_, it)| it.name.as_str()).collect();
        let names = names.join(", ");
        return Err(format!(
            "there are tables on several sheets: say which with --sheet; they are {names}"
        ));
    }
    let Some((line, sheet)) = found.pop() else {
        return Err(match (format.sheet, hidden) {
            (Some(name), _) => format!("there is no sheet {name}"),
            (None, Some(hidden)) => format!("{}; {hidden}", columns.missing()),
            (None, None) => columns.missing(),
        });
    };
    let visible = sheet.visible(line.unwrap_or(0), workbook.budget)?;
    notes.extend(hidden);
    notes.extend(omission_note(
        "hidden or filtered rows",
        &visible.hidden_lines,
    ));
    Ok(visible)
}

/// A note on the parts of a workbook that are left out, if there are any.
fn omission_note(what: &str, parts: &[impl ToString]) -> Option<String> {
    let named = parts.iter().take(HIDDEN_NAMED_MAX).map(ToString::to_string);
    let mut named = named.reduce(|list, part| format!("{list}, {part}"))?;
    if let more @ 1.. = parts.len().saturating_sub(HIDDEN_NAMED_MAX) {
        named.push_str(&format!(" and {more} more"));
    }
    Some(format!("left out, {what}: {named}"))
}

/// Rejects rows that are too short or too long. Programs omit empty trailing cells, so a row may lack pictures and
/// unused columns. Any other missing cell suggests truncation, and an extra one an unquoted separator.
fn check_widths(heading: &Row, rows: &[Row], layout: &Layout) -> Result<(), Vec<InputError>> {
    let needed = heading.cells.len();
    let is_wrong = |row: &&Row| {
        let is_cut = row.cells.len() < layout.end;
        let is_long = row.cells.iter().skip(needed).any(|cell| !cell.is_empty());
        is_cut || is_long
    };
    let errors: Vec<InputError> = rows
        .iter()
        .filter(is_wrong)
        .map(|row| {
            let has = row.cells.len();
            let reason = format!(
                "has {has} fields, the headings are {needed}: put cells with a separator in quotation marks"
            );
            InputError::of_line(row.line, reason)
        })
        .collect();
    ok_or_errors((), errors)
}

#[cfg(test)]
mod tests;
