//! Reads the sheets of a workbook as rows of text.
//!
//! An `.xlsx` file is streamed cell by cell, because a few bytes of one can declare a range that fills all memory.

use std::io::{self, Cursor, Read as _};

use calamine::{Data, Reader as _, SheetVisible, Sheets, Xlsx};

use crate::row::{CELLS_MAX, Row, trimmed};

/// The largest unpacked workbook, and the most text in its cells, in bytes.
const UNPACKED_BYTES_MAX: u64 = 256 << 20;
/// The same for an upload.
const UPLOAD_BYTES_MAX: u64 = 32 << 20;
/// The memory of an empty cell, in bytes.
const CELL_BYTES: u64 = 24;
/// The most columns of a sheet.
const COLUMNS_MAX: usize = 2_048;

/// The options of [`Format`](crate::table::Format) that concern workbooks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Options<'a> {
    pub(crate) sheet: Option<&'a str>,
    pub(crate) as_shown: bool,
    pub(crate) is_upload: bool,
}

fn unreadable(error: impl std::fmt::Display) -> String {
    format!("no workbook that can be read ({error}): save it again as .xlsx, without a password")
}

/// The named sheet, or else all visible ones, with their names.
pub(crate) fn sheets(
    bytes: &[u8],
    options: Options<'_>,
) -> Result<Vec<(String, Vec<Row>)>, String> {
    let mut room = if options.is_upload {
        UPLOAD_BYTES_MAX
    } else {
        UNPACKED_BYTES_MAX
    };
    if !unpacks_within(bytes, room) {
        return Err(format!("unpacks to more than {} MiB", room >> 20));
    }
    let mut workbook = match options.is_upload {
        true => Sheets::Xlsx(Xlsx::new(Cursor::new(bytes)).map_err(unreadable)?),
        false => calamine::open_workbook_auto_from_rs(Cursor::new(bytes)).map_err(unreadable)?,
    };
    let wanted = workbook
        .sheets_metadata()
        .iter()
        .filter(|sheet| match options.sheet {
            Some(name) => sheet.name == name,
            None => {
                sheet.visible == SheetVisible::Visible
                    && sheet.typ == calamine::SheetType::WorkSheet
            }
        });
    let names: Vec<String> = wanted.map(|sheet| sheet.name.clone()).collect();
    let mut sheets = Vec::new();
    for name in names {
        let rows = if let Sheets::Xlsx(workbook) = &mut workbook {
            streamed(workbook, &name, options.as_shown, &mut room)?
        } else {
            let range = workbook.worksheet_range(&name).map_err(unreadable)?;
            let first = range.start().map_or(0, |(row, _)| u64::from(row));
            let row = |(line, cells): (u64, &[Data])| Row {
                line,
                cells: cells.iter().map(cell).collect(),
            };
            (first + 1..).zip(range.rows()).map(row).collect()
        };
        sheets.push((name, rows));
    }
    Ok(sheets)
}

/// Unpacks the files of an archive to count their bytes, because the sizes that it declares can be false.
fn unpacks_within(bytes: &[u8], mut room: u64) -> bool {
    let Ok(mut archive) = zip::ZipArchive::new(Cursor::new(bytes)) else {
        return true;
    };
    for place in 0..archive.len() {
        // A damaged file is reported by the reader of the workbook.
        if let Ok(file) = archive.by_index(place) {
            let mut limited = file.take(room + 1);
            let _ = io::copy(&mut limited, &mut io::sink());
            let Some(left) = limited.limit().checked_sub(1) else {
                return false;
            };
            room = left;
        }
    }
    true
}

/// The rows of a sheet that are not empty, all of one width. Their memory is taken from `room`.
fn streamed(
    workbook: &mut Xlsx<Cursor<&[u8]>>,
    name: &str,
    as_shown: bool,
    room: &mut u64,
) -> Result<Vec<Row>, String> {
    let too_large = || {
        "the workbook has too many cells or too much text: delete the columns and sheets that are not needed".to_owned()
    };
    let mut reader = workbook.worksheet_cells_reader(name).map_err(unreadable)?;
    let styles = reader.styles().iter().filter(|_| as_shown);
    let formats: Vec<_> = styles
        .map(|style| NumberFormat::of(&style.number_format.as_ref()?.format_code))
        .collect();
    let (mut rows, mut first, mut width) = (Vec::<Row>::new(), usize::MAX, 0);
    while let Some((found, style)) = reader.next_cell_with_style_id().map_err(unreadable)? {
        let text = match (
            Data::from(found.get_value().clone()),
            formats.get(style).copied().flatten(),
        ) {
            (Data::Float(value), Some(format)) => format.show(value),
            (value, _) => cell(&value),
        };
        let (line, column) = (
            u64::from(found.get_position().0) + 1,
            found.get_position().1 as usize,
        );
        // Copying a long shared text costs time even if it is blank.
        let copied = if let calamine::DataRef::SharedString(shared) = found.get_value() {
            shared.len()
        } else {
            text.len()
        };
        *room = room.checked_sub(copied as u64).ok_or_else(too_large)?;
        if text.is_empty() {
            continue;
        }
        if column >= COLUMNS_MAX {
            return Err(format!(
                "row {line} of the sheet {name} has a cell beyond column {COLUMNS_MAX}: delete it"
            ));
        }
        if rows.last().is_none_or(|last| last.line != line) {
            rows.push(Row {
                line,
                cells: Vec::new(),
            });
        }
        (first, width) = (first.min(column), width.max(column + 1));
        if rows.len() * width > CELLS_MAX || (rows.len() * width) as u64 * CELL_BYTES > *room {
            return Err(too_large());
        }
        if let Some(Row { cells, .. }) = rows.last_mut() {
            cells.resize(cells.len().max(column + 1), String::new());
            cells[column] = text;
        }
    }
    *room = room.saturating_sub((rows.len() * width) as u64 * CELL_BYTES);
    for Row { cells, .. } in &mut rows {
        cells.resize(width, String::new());
        cells.drain(..first);
    }
    Ok(rows)
}

/// The parts of a number format that change a number's meaning.
#[derive(Clone, Copy, Debug, Default)]
struct NumberFormat {
    digits: usize,
    decimals: usize,
    /// Whether some decimals are optional, as in `0.##`.
    drops_zeros: bool,
    is_scaled: bool,
    has_percent_sign: bool,
    currency: Option<char>,
}

impl NumberFormat {
    /// Parses a format's section for positive numbers. `None` for general, text, scientific and fraction formats.
    fn of(code: &str) -> Option<Self> {
        let (mut format, mut is_decimal, mut has_digits) = (Self::default(), false, false);
        let mut letters = code.chars();
        while let Some(letter) = letters.next() {
            let literal: String = match letter {
                ';' => break,
                '"' => letters.by_ref().take_while(|it| *it != '"').collect(),
                // The first `$` of `[$€-407]` only marks the currency.
                '[' => letters
                    .by_ref()
                    .take_while(|it| *it != ']')
                    .skip(1)
                    .collect(),
                '\\' => letters.next().into_iter().collect(),
                '_' | '*' => letters.next().map(|_| String::new())?,
                'E' | 'e' | '/' | '@' => return None,
                _ => letter.to_string(),
            };
            format.has_percent_sign |= literal.contains('%');
            format.currency = format
                .currency
                .or(literal.chars().find(|it| "€$£¥₽".contains(*it)));
            has_digits |= matches!(letter, '0' | '#');
            match (letter, is_decimal) {
                ('%', _) => format.is_scaled = true,
                ('.', _) => is_decimal = true,
                ('0', false) => format.digits += 1,
                ('0', true) => format.decimals += 1,
                ('#', true) => (format.decimals, format.drops_zeros) = (format.decimals + 1, true),
                _ => {}
            }
        }
        (has_digits && format.decimals <= 15 && format.digits <= 30).then_some(format)
    }

    fn show(self, value: f64) -> String {
        let factor = 10_f64.powi(self.decimals as i32);
        let scaled = significant(value * if self.is_scaled { 100.0 } else { 1.0 } * factor);
        let (rounded, decimals) = (scaled.round() / factor, self.decimals);
        let width = self.digits + if decimals > 0 { decimals + 1 } else { 0 };
        let text = match self.drops_zeros {
            true => rounded.to_string(),
            false => format!("{rounded:0width$.decimals$}"),
        };
        match (self.has_percent_sign, self.currency) {
            (true, _) => format!("{text}%"),
            (false, Some(sign)) => format!("{sign}{}", unambiguous(text)),
            (false, None) => unambiguous(text),
        }
    }
}

/// A cell as text, without its format.
fn cell(value: &Data) -> String {
    match value {
        Data::Empty => String::new(),
        Data::String(text) | Data::DateTimeIso(text) | Data::DurationIso(text) => trimmed(text),
        Data::Bool(value) => value.to_string(),
        Data::Int(value) => value.to_string(),
        Data::Float(value) => unambiguous(significant(*value).to_string()),
        Data::DateTime(at) if at.is_datetime() => {
            let (year, month, day, hour, minute, second, _) = at.to_ymd_hms_milli();
            format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}")
        }
        Data::DateTime(duration) => unambiguous(significant(duration.as_f64()).to_string()),
        Data::Error(error) => error.to_string(),
    }
}

/// Rounds to the 15 digits that a spreadsheet shows.
fn significant(value: f64) -> f64 {
    format!("{value:.14e}").parse().unwrap_or(value)
}

/// Appends a zero to three decimals, which could otherwise be taken for thousands.
fn unambiguous(number: String) -> String {
    match number.split_once('.') {
        Some((_, decimals)) if decimals.len() == 3 => format!("{number}0"),
        _ => number,
    }
}
