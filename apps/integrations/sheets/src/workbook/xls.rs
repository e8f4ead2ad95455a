//! Reads `.xls` files. calamine reads the values and the merged cells; a pass of our own over the records (MS-XLS) finds the number
//! formats, the hidden rows and columns, and the formulas without a result.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Cursor, Read as _};

use calamine::{Reader as _, SheetType, SheetVisible, Xls, XlsOptions};

use super::sheet::{Budget, Cell, Formats, SHEETS_MAX, Workbook, unreadable};

const FORMULA: u16 = 0x0006;
const EOF: u16 = 0x000A;
const CONTINUE: u16 = 0x003C;
const COL_INFO: u16 = 0x007D;
const BOUND_SHEET: u16 = 0x0085;
const MUL_RK: u16 = 0x00BD;
const XF: u16 = 0x00E0;
const SST: u16 = 0x00FC;
const LABEL_SST: u16 = 0x00FD;
const NUMBER: u16 = 0x0203;
const ROW: u16 = 0x0208;
const INDEX: u16 = 0x020B;
const RK: u16 = 0x027E;
const FORMAT: u16 = 0x041E;
const BOF: u16 = 0x0809;
/// The version of Excel 95, whose texts have one byte per character.
const BIFF5: u16 = 0x0500;

/// The type and the content of each record.
fn records(mut stream: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    std::iter::from_fn(move || {
        let (kind, length) = (u16_at(stream, 0)?, u16_at(stream, 2)?);
        let (data, rest) = stream[4..].split_at_checked(length.into())?;
        stream = rest;
        Some((kind, data))
    })
}

fn u16_at(data: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_le_bytes(*data.get(at..)?.first_chunk()?))
}

fn u32_at(data: &[u8], at: usize) -> Option<usize> {
    Some(u32::from_le_bytes(*data.get(at..)?.first_chunk()?) as usize)
}

/// The records that apply to all sheets.
#[derive(Default)]
struct Globals {
    /// The ID of each cell style's format.
    styles: Vec<u16>,
    /// The formats that the file defines, by ID.
    codes: BTreeMap<u16, String>,
    /// Where each sheet begins in the stream.
    offsets: Vec<usize>,
    /// The length of each shared text, in characters.
    text_lengths: Vec<u16>,
}

impl Globals {
    fn read(stream: &[u8]) -> Option<Self> {
        let mut globals = Self::default();
        let mut is_biff5 = false;
        let mut all = records(stream).peekable();
        while let Some((kind, data)) = all.next() {
            match kind {
                BOF => is_biff5 = u16_at(data, 0)? == BIFF5,
                FORMAT => drop(
                    globals
                        .codes
                        .insert(u16_at(data, 0)?, format_code(data, is_biff5)?),
                ),
                XF => globals.styles.push(u16_at(data, 2)?),
                BOUND_SHEET => globals.offsets.push(u32_at(data, 0)?),
                SST => {
                    let more = std::iter::from_fn(|| all.next_if(|(kind, _)| *kind == CONTINUE));
                    globals.text_lengths = text_lengths(data.get(8..)?, more.map(|(_, it)| it));
                }
                EOF => break,
                _ => {}
            }
        }
        Some(globals)
    }

    fn code_of(&self, style: u16) -> &str {
        let id = self.styles.get(usize::from(style)).copied().unwrap_or(0);
        self.codes.get(&id).map_or(built_in(id), String::as_str)
    }
}

fn format_code(data: &[u8], is_biff5: bool) -> Option<String> {
    let (encoding, text) = match is_biff5 {
        true => (encoding_rs::WINDOWS_1252, data.get(3..)?),
        false if data.get(4)? & 1 == 0 => (encoding_rs::WINDOWS_1252, data.get(5..)?),
        false => (encoding_rs::UTF_16LE, data.get(5..)?),
    };
    Some(encoding.decode_without_bom_handling(text).0.into_owned())
}

/// The formats that files use without defining them, as far as they change a cell's text.
const fn built_in(id: u16) -> &'static str {
    match id {
        1 | 3 | 37 | 38 | 41 => "0",
        2 | 4 | 39 | 40 | 43 => "0.00",
        9 => "0%",
        10 => "0.00%",
        22 => "m/d/yy h:mm",
        _ => "",
    }
}

/// Measures the shared texts. A text may continue in the next record, which then begins with the width of its characters.
fn text_lengths<'a>(mut data: &'a [u8], mut more: impl Iterator<Item = &'a [u8]>) -> Vec<u16> {
    let mut next = || {
        while data.is_empty() {
            data = more.next()?;
        }
        let (length, flags) = (u16_at(data, 0)?, *data.get(2)?);
        let (mut at, mut extra) = (3, 0);
        if flags & 8 != 0 {
            (at, extra) = (at + 2, 4 * usize::from(u16_at(data, at)?));
        }
        if flags & 4 != 0 {
            (at, extra) = (at + 4, extra + u32_at(data, at)?);
        }
        data = data.get(at..)?;
        let (mut left, mut width) = (usize::from(length), 1 + usize::from(flags & 1));
        while left * width > data.len() {
            left -= data.len() / width;
            let (flags, rest) = more.next()?.split_first()?;
            (data, width) = (rest, 1 + usize::from(flags & 1));
        }
        extra += left * width;
        while extra > data.len() {
            extra -= data.len();
            data = more.next()?;
        }
        data = &data[extra..];
        Some(length)
    };
    std::iter::from_fn(&mut next).collect()
}

/// What a sheet's records say beyond the values.
#[derive(Default)]
struct Outline {
    /// The style of each number.
    styles: BTreeMap<(u32, u32), u16>,
    hidden_rows: Vec<u32>,
    hidden_columns: Vec<(u32, u32)>,
    /// The formulas whose result is an empty text.
    empty_formulas: BTreeSet<(u32, u32)>,
    /// Whether a formula has another result, or the sheet has the index that Excel writes.
    is_calculated: bool,
    /// The characters of shared texts in all cells.
    shared_chars: u64,
}

impl Outline {
    /// `stream` ends where the next sheet begins.
    fn read(stream: &[u8], globals: &Globals) -> Option<Self> {
        let (mut outline, mut depth) = (Self::default(), 0_usize);
        for (kind, data) in records(stream) {
            match kind {
                BOF => depth += 1,
                EOF if depth <= 1 => return Some(outline),
                EOF => depth -= 1,
                // Deeper records belong to charts.
                _ if depth <= 1 => outline.take(kind, data, globals)?,
                _ => {}
            }
        }
        None
    }

    fn take(&mut self, kind: u16, data: &[u8], globals: &Globals) -> Option<()> {
        let position = || Some((u32::from(u16_at(data, 0)?), u32::from(u16_at(data, 2)?)));
        match kind {
            NUMBER | RK => drop(self.styles.insert(position()?, u16_at(data, 4)?)),
            MUL_RK => {
                let (row, first) = position()?;
                for (column, number) in (first..).zip(data.get(4..)?.as_chunks::<6>().0) {
                    self.styles.insert((row, column), u16_at(number, 0)?);
                }
            }
            FORMULA => {
                self.styles.insert(position()?, u16_at(data, 4)?);
                match data.get(6..14)? {
                    [3, .., 0xFF, 0xFF] => drop(self.empty_formulas.insert(position()?)),
                    _ => self.is_calculated = true,
                }
            }
            INDEX => self.is_calculated = true,
            LABEL_SST => {
                self.shared_chars += u64::from(*globals.text_lengths.get(u32_at(data, 6)?)?);
            }
            ROW if u16_at(data, 12)? & 0x20 != 0 => self.hidden_rows.push(position()?.0),
            COL_INFO if u16_at(data, 8)? & 1 != 0 || u16_at(data, 4)? == 0 => {
                self.hidden_columns.push(position()?);
            }
            _ => {}
        }
        Some(())
    }
}

/// The outline of each sheet, in the workbook's order.
fn outlines(stream: &[u8], globals: &Globals, mut budget: Budget) -> Result<Vec<Outline>, String> {
    let damaged = || unreadable("a sheet is damaged");
    let starts: BTreeSet<usize> = globals.offsets.iter().copied().collect();
    if starts.len() < globals.offsets.len() || starts.len() > SHEETS_MAX {
        return Err(unreadable("too many sheets"));
    }
    let outline = |start: &usize| {
        let end = starts.range(start + 1..).next().copied();
        let records = stream.get(*start..end.unwrap_or(stream.len()));
        let outline = records.and_then(|records| Outline::read(records, globals));
        let outline = outline.ok_or_else(damaged)?;
        // calamine copies a shared text into each of its cells, before we could count them.
        budget.spend(outline.shared_chars)?;
        Ok(outline)
    };
    globals.offsets.iter().map(outline).collect()
}

fn stream_of(bytes: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut container = cfb::CompoundFile::open(Cursor::new(bytes))?;
    let found = container.open_stream("Workbook");
    let found = found.or_else(|_| container.open_stream("Book"))?;
    let mut stream = Vec::new();
    found.take(bytes.len() as u64).read_to_end(&mut stream)?;
    Ok(stream)
}

pub(super) fn read(bytes: &[u8], workbook: &mut Workbook) -> Result<(), String> {
    let stream = stream_of(bytes).map_err(unreadable)?;
    let globals = Globals::read(&stream).ok_or_else(|| unreadable("a record is cut off"))?;
    let outlines = outlines(&stream, &globals, workbook.budget)?;
    // Programs that cannot calculate write an empty text as the result of each formula.
    let is_calculated = outlines.iter().any(|outline| outline.is_calculated);
    let mut options = XlsOptions::default();
    options.max_cells = workbook.budget.cells();
    let mut values = Xls::new_with_options(Cursor::new(bytes), options).map_err(unreadable)?;
    let mut formats = Formats::default();
    for (listed, outline) in values.sheets_metadata().to_vec().into_iter().zip(outlines) {
        if listed.typ != SheetType::WorkSheet {
            continue;
        }
        let is_hidden = listed.visible != SheetVisible::Visible;
        let Some(mut sheet) = workbook.begin(&listed.name, is_hidden)? else {
            continue;
        };
        let budget = &mut workbook.budget;
        let range = values.worksheet_range(&listed.name).map_err(unreadable)?;
        let (top, left) = range.start().unwrap_or_default();
        for (row, column, value) in range.used_cells() {
            let position = (top + row as u32, left + column as u32);
            let style = outline.styles.get(&position);
            let format = formats.get(style.map_or("", |it| globals.code_of(*it)), budget)?;
            let cell = match !is_calculated && outline.empty_formulas.contains(&position) {
                true => Cell::uncalculated(),
                false => Cell::of(value, &format),
            };
            sheet.put(position, cell, budget)?;
        }
        for area in values
            .merge_cells_by_sheet_name(&listed.name)
            .map_err(unreadable)?
        {
            sheet.merge(area, budget)?;
        }
        for row in outline.hidden_rows {
            sheet.hide_row(row);
        }
        for (first, last) in outline.hidden_columns {
            sheet.hide_columns(first, last);
        }
        workbook.sheets.push(sheet);
    }
    Ok(())
}
