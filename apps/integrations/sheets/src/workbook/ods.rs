//! Reads `.ods` files. calamine returns neither their merged and hidden cells nor the text that a number shows, and it expands
//! repeated rows to gigabytes.

use std::collections::BTreeSet;

use calamine::Dimensions;

use super::sheet::{Cell, Formats, Sheet, Workbook, unreadable};
use super::xml::{Archive, Element, Node, find, walk};
use crate::row::Stored;

pub(super) const CONTENT: &str = "content.xml";
/// The longest text of a cell, in bytes.
const TEXT_BYTES_MAX: usize = 1 << 20;
/// The characters that separate thousands in some locale.
const GROUP_SEPARATORS: [&str; 7] = [",", ".", " ", "'", "’", "\u{a0}", "\u{202f}"];

/// A cell whose end has not been read yet.
#[derive(Default)]
struct OpenCell {
    repeats: u32,
    /// The rows and columns that it covers.
    span: (u32, u32),
    /// The values of `office:value-type` and of LibreOffice's more exact `calcext:value-type`.
    types: Vec<String>,
    number: Option<f64>,
    currency: Option<String>,
    time: Option<String>,
    /// A text or a truth value that the cell has as an attribute.
    value: Option<String>,
    has_formula: bool,
    /// The paragraphs, which are the text that the cell shows.
    text: Option<String>,
    is_in_paragraph: bool,
}

struct Reader<'a> {
    workbook: &'a mut Workbook,
    /// The name of the last style.
    style: String,
    /// The styles of hidden sheets.
    hidden_styles: BTreeSet<String>,
    formats: Formats,
    sheet: Option<Sheet>,
    /// The row, and the column of the next cell or column declaration.
    position: (u32, u32),
    row_repeats: u32,
    is_row_hidden: bool,
    /// The current row's cells with content: the first column, the repeats and the cell.
    cells: Vec<(u32, u32, Cell)>,
    cell: Option<OpenCell>,
    /// The depth within an element that is skipped, such as a comment.
    skipped: usize,
}

pub(super) fn read(archive: &mut Archive<'_>, workbook: &mut Workbook) -> Result<(), String> {
    let mut reader = Reader {
        workbook,
        style: String::new(),
        hidden_styles: BTreeSet::new(),
        formats: Formats::default(),
        sheet: None,
        position: (0, 0),
        row_repeats: 1,
        is_row_hidden: false,
        cells: Vec::new(),
        cell: None,
        skipped: 0,
    };
    let file = find(archive, CONTENT)?;
    let mut is_spreadsheet = false;
    walk(archive, file, |node| {
        is_spreadsheet |= matches!(node, Node::Start("spreadsheet", _));
        reader.take(node)
    })?;
    is_spreadsheet
        .then_some(())
        .ok_or_else(|| unreadable("it has no sheets"))
}

fn count(element: Element<'_>, name: &str) -> Result<u32, String> {
    Ok(element.number(name)?.unwrap_or(1_u32).max(1))
}

/// Rows are collapsed by hand, or filtered.
fn is_hidden(element: Element<'_>) -> bool {
    element.get("visibility").is_some_and(|it| it != "visible")
}

impl Reader<'_> {
    fn take(&mut self, node: Node<'_>) -> Result<(), String> {
        match (node, &mut self.cell) {
            (Node::Start(..), _) if self.skipped > 0 => self.skipped += 1,
            (Node::End(_), _) if self.skipped > 0 => self.skipped -= 1,
            _ if self.skipped > 0 => {}
            (Node::End("table-cell"), Some(_)) => self.end_cell()?,
            (_, Some(cell)) => self.skipped += usize::from(!cell.take(node)?),
            (Node::Start(name, element), None) => self.start(name, element)?,
            (Node::End("table-row"), None) => self.end_row()?,
            (Node::End("table"), None) => self.workbook.sheets.extend(self.sheet.take()),
            _ => {}
        }
        Ok(())
    }

    fn start(&mut self, name: &str, element: Element<'_>) -> Result<(), String> {
        let column = self.position.1;
        match (name, &mut self.sheet) {
            ("style", None) => self.style = element.get("name").unwrap_or_default(),
            ("table-properties", None) if element.get("display").as_deref() == Some("false") => {
                self.hidden_styles.insert(std::mem::take(&mut self.style));
            }
            ("table", None) => {
                let style = element.get("style-name");
                let is_hidden = style.is_some_and(|style| self.hidden_styles.contains(&style));
                if let Some(name) = element.get("name") {
                    self.sheet = self.workbook.begin(&name, is_hidden)?;
                }
                self.skipped = usize::from(self.sheet.is_none());
                self.position = (0, 0);
            }
            ("table-column", Some(sheet)) => {
                self.position.1 = column.saturating_add(count(element, "number-columns-repeated")?);
                if is_hidden(element) {
                    sheet.hide_columns(column, self.position.1 - 1);
                }
            }
            ("table-row", Some(_)) => {
                self.position.1 = 0;
                self.row_repeats = count(element, "number-rows-repeated")?;
                self.is_row_hidden = is_hidden(element);
            }
            ("table-cell", Some(_)) => self.cell = Some(OpenCell::new(element)?),
            // A cell below a merged one may keep an old value, which nobody sees.
            ("covered-table-cell", Some(_)) => {
                self.position.1 = column.saturating_add(count(element, "number-columns-repeated")?);
                self.skipped = 1;
            }
            ("shapes" | "tracked-changes", _) => self.skipped = 1,
            _ => {}
        }
        Ok(())
    }

    fn end_cell(&mut self) -> Result<(), String> {
        let Some((open, sheet)) = self.cell.take().zip(self.sheet.as_mut()) else {
            return Ok(());
        };
        let (start, budget) = (self.position, &mut self.workbook.budget);
        if open.span != (1, 1) {
            let end = (
                start.0.saturating_add(open.span.0 - 1),
                start.1.saturating_add(open.span.1 - 1),
            );
            sheet.merge(Dimensions::new(start, end), budget)?;
        }
        let cell = match open
            .number
            .filter(|_| !open.is("error") && !open.is("string"))
        {
            Some(number) => Cell::number(
                number,
                &self.formats.get(&open.format_code(number), budget)?,
            ),
            None => open.without_number(),
        };
        if !cell.is_empty() {
            budget.spend(open.text.as_ref().map_or(0, String::len) as u64)?;
            self.cells.push((start.1, open.repeats, cell));
        }
        self.position.1 = start.1.saturating_add(open.repeats);
        Ok(())
    }

    /// Empty rows and cells cost nothing, however often they are repeated. The others end with the budget.
    fn end_row(&mut self) -> Result<(), String> {
        let (first, cells) = (self.position.0, std::mem::take(&mut self.cells));
        self.position.0 = first.saturating_add(self.row_repeats);
        let Some(sheet) = self.sheet.as_mut().filter(|_| !cells.is_empty()) else {
            return Ok(());
        };
        if self.position.0 == u32::MAX {
            return Err(unreadable("it has too many rows"));
        }
        for row in first..self.position.0 {
            for (left, repeats, cell) in &cells {
                for column in *left..=left.saturating_add(repeats - 1) {
                    sheet.put((row, column), cell.clone(), &mut self.workbook.budget)?;
                }
            }
            if self.is_row_hidden {
                sheet.hide_row(row);
            }
        }
        Ok(())
    }
}

impl OpenCell {
    fn new(element: Element<'_>) -> Result<Self, String> {
        Ok(Self {
            repeats: count(element, "number-columns-repeated")?,
            span: (
                count(element, "number-rows-spanned")?,
                count(element, "number-columns-spanned")?,
            ),
            types: element.all("value-type"),
            number: element.get("value").and_then(|it| it.trim().parse().ok()),
            currency: element.get("currency"),
            time: element
                .get("date-value")
                .or_else(|| element.get("time-value")),
            value: element
                .get("string-value")
                .or_else(|| element.get("boolean-value")),
            has_formula: element.get("formula").is_some(),
            ..Self::default()
        })
    }

    fn is(&self, kind: &str) -> bool {
        self.types.iter().any(|it| it == kind)
    }

    /// Takes a node within the cell. Returns `false` for the start of an element that is not part of its text.
    fn take(&mut self, node: Node<'_>) -> Result<bool, String> {
        let more = match (node, self.is_in_paragraph) {
            (Node::Start("p" | "h", _), false) => {
                self.is_in_paragraph = true;
                self.text.as_ref().map_or("", |_| "\n").to_owned()
            }
            (Node::Start(..), false) | (Node::Start("annotation" | "frame", _), true) => {
                return Ok(false);
            }
            (Node::End("p" | "h"), true) => {
                self.is_in_paragraph = false;
                return Ok(true);
            }
            (Node::Start("s", spaces), true) => {
                " ".repeat((count(spaces, "c")? as usize).min(u8::MAX.into()))
            }
            (Node::Start("tab", _), true) => "\t".to_owned(),
            (Node::Start("line-break", _), true) => "\n".to_owned(),
            (Node::Text(text), true) => text.to_owned(),
            _ => return Ok(true),
        };
        let text = self.text.get_or_insert_default();
        text.push_str(&more);
        match text.len() <= TEXT_BYTES_MAX {
            true => Ok(true),
            false => Err("a cell has more than 1 MiB of text: shorten it".to_owned()),
        }
    }

    fn without_number(&self) -> Cell {
        let shown = self.text.as_deref().unwrap_or_default();
        match (&self.time, &self.value) {
            _ if self.is("error") => {
                Cell::stored(if shown.is_empty() { "#N/A" } else { shown }, Stored::Error)
            }
            // The value of a time at midnight may be only its day.
            (Some(day), _) if !day.contains('T') && shown.contains(':') => {
                Cell::stored(&format!("{day} 00:00:00"), Stored::Time)
            }
            (Some(time), _) => Cell::stored(time, Stored::Time),
            (None, Some(value)) if !value.is_empty() => Cell::text(value),
            (None, None) if self.has_formula && self.text.is_none() => Cell::uncalculated(),
            _ => Cell::text(shown),
        }
    }

    /// The code of a format that shows `number` as the cell does.
    fn format_code(&self, number: f64) -> String {
        let shown = self.text.as_deref().unwrap_or_default().trim();
        let is_percent = self.is("percentage");
        let is_digit = |letter: char| letter.is_ascii_digit();
        let (prefix, digits, suffix) = match shown.find(is_digit).zip(shown.rfind(is_digit)) {
            Some((first, last)) if number >= 0.0 => {
                (&shown[..first], &shown[first..=last], &shown[last + 1..])
            }
            _ => ("", "", ""),
        };
        // The point of `.50` is no text.
        let (prefix, digits) = match prefix {
            "." | "," => ("", &shown[..=digits.len()]),
            _ => (prefix, digits),
        };
        let is_general = digits.is_empty()
            || digits.contains(['E', 'e', '/'])
            || (is_percent && !shown.contains('%'));
        let scaled = number * if is_percent { 100.0 } else { 1.0 };
        let places = match is_general {
            true => Some("General".to_owned()),
            false => places(digits, scaled),
        };
        // The cell shows another number, as with a format for thousands.
        let Some(places) = places else {
            return ";".to_owned();
        };
        let quoted = |text: &str| match is_percent {
            true => String::new(),
            false => format!("\"{}\"", text.replace('"', "")),
        };
        let prefix = match &self.currency {
            Some(code) if prefix.is_empty() && suffix.is_empty() => format!("{code} "),
            _ => prefix.to_owned(),
        };
        let percent = if is_percent { "%" } else { "" };
        format!("{}{places}{}{percent}", quoted(&prefix), quoted(suffix))
    }
}

/// The digit places of a format that shows `number` as `digits`, in any locale: `0.00` for `1.250,50`. `None` if there is none.
fn places(digits: &str, number: f64) -> Option<String> {
    let is_digit = |letter: char| letter.is_ascii_digit();
    let all: f64 = digits.replace(|it| !is_digit(it), "").parse().ok()?;
    let with_decimals = digits.rsplit_once(['.', ',']);
    let with_decimals = with_decimals.filter(|(_, fraction)| fraction.chars().all(is_digit));
    let fits = |(_, fraction): &(&str, &str)| {
        let scaled = number * 10_f64.powi(fraction.len().min(30) as i32);
        (scaled - all).abs() <= 0.5 + all * 1e-14
    };
    let (whole, fraction) = with_decimals.into_iter().chain([(digits, "")]).find(fits)?;
    let is_grouped = !whole.starts_with('0')
        && GROUP_SEPARATORS.iter().any(|separator| {
            let mut groups = whole.split(separator);
            groups.clone().all(|group| group.chars().all(is_digit))
                && groups.next().is_some_and(|first| first.len() <= 3)
                && groups.all(|group| group.len() == 3)
        });
    let place = |letter: char| match is_digit(letter) {
        true => "0".to_owned(),
        false => format!("\\{letter}"),
    };
    let whole = match is_grouped || whole.is_empty() {
        true => "0".to_owned(),
        false => whole.chars().map(place).collect(),
    };
    Some(format!("{whole}.{}", "0".repeat(fraction.len())))
}
