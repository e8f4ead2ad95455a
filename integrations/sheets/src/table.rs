//! Tables as people save them: text with commas, semicolons, tabs or bars between its cells, or a workbook.
//!
//! Titles and remarks may precede the headings. The reader picks the line and the separator that give the most known headings.

use encoding_rs::Encoding;
use html_escape::decode_html_entities;

use crate::amount::{self, DecimalSign};
use crate::columns::{Columns, Layout};
use crate::mistake::{Mistake, unless};
pub use crate::row::Row;
use crate::row::{CELLS_MAX, trimmed};
use crate::text::decode;
use crate::workbook;

/// Rows that are searched for the headings.
const HEADING_ROWS_MAX: usize = 30;
const SEPARATORS: [u8; 4] = [b',', b';', b'\t', b'|'];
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
const WORKBOOKS: [&[u8]; 2] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0"];

/// The options for reading a file.
#[derive(Clone, Copy, Debug, Default)]
pub struct Format<'a> {
    /// The encoding of a text without a byte order mark.
    pub encoding: Option<&'static Encoding>,
    /// The sheet of a workbook.
    pub sheet: Option<&'a str>,
    /// Whether the numbers of an `.xlsx` file are read as their format shows them: as percentages, rounded, with leading zeros
    /// and with a currency sign.
    pub as_shown: bool,
    /// Whether a server reads the file for a client. It then takes only small workbooks, and only `.xlsx`.
    pub is_upload: bool,
}

/// A table below its headings, without empty rows.
#[derive(Debug)]
pub struct Table {
    /// Where its fields are.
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
}

impl Table {
    /// Whether any row has a value for a field.
    pub fn has(&self, field: &str) -> bool {
        let places = self.layout.places(field);
        let says = |row: &Row| places.iter().any(|place| !row.cell(*place).is_empty());
        self.rows.iter().any(says)
    }
}

impl Row {
    /// Whether the row has nothing but units, as one below the headings may: currencies, and dashes where there are none.
    fn has_units(&self) -> bool {
        let is_unit = |cell: &String| {
            let signs = amount::signs_in(cell);
            cell.is_empty() || matches!(cell.as_str(), "-" | "–" | "—") || signs == [cell]
        };
        self.cells.iter().all(is_unit)
    }

    /// Whether the row has the sums of those above: a word for it, nothing beside that, and then numbers.
    fn has_totals(&self) -> bool {
        let word = self.cell(0).trim_end_matches(':').to_lowercase();
        let is_sum = |cell: &String| !cell.contains(char::is_alphabetic);
        TOTALS.contains(&word.as_str())
            && self.cell(1).is_empty()
            && self.cells.iter().skip(1).all(is_sum)
    }
}

/// Whether a file is a workbook and no text.
pub fn is_workbook(bytes: &[u8]) -> bool {
    WORKBOOKS.iter().any(|start| bytes.starts_with(start))
}

/// Finds the table in a file, or returns its errors.
pub fn read(bytes: &[u8], format: Format<'_>, columns: &Columns) -> Result<Table, Vec<Mistake>> {
    let mut notes = Vec::new();
    let (rows, usual_decimal) = if is_workbook(bytes) {
        (sheet(bytes, format, columns)?, DecimalSign::Point)
    } else {
        let decoded = decode(bytes, format.encoding).map_err(|mistake| vec![mistake])?;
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
        let (rows, mistake) = separated(&text, separator, enough);
        match mistake {
            Some(mistake) if heading(&rows, columns).1.is_some() => return Err(vec![mistake]),
            _ => (rows, usual),
        }
    };
    let (_, at) = heading(&rows, columns);
    let Some(at) = at else {
        let (line, reason) = match rows.first() {
            Some(row) => (row.line, columns.missing()),
            None => (1, "the file is empty".to_owned()),
        };
        return Err(vec![Mistake::of_line(line, reason)]);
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
            if !amount::signs_in(unit).is_empty() {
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
        return Err(vec![Mistake::of_line(row.line, reason)]);
    }
    let layout = columns.layout(heading, &below)?;
    check_widths(heading, &below, &layout)?;
    notes.extend(layout.unused_note());
    let line = heading.line;
    rows.truncate(at);
    Ok(Table {
        layout,
        rows: below,
        line,
        above: rows,
        usual_decimal,
        notes,
    })
}

/// The row that names the most fields, and how many.
fn heading(rows: &[Row], columns: &Columns) -> (usize, Option<usize>) {
    let searched = rows.iter().take(HEADING_ROWS_MAX).enumerate();
    let mut best = (0, None);
    for (place, row) in searched {
        let known = columns.known_in(row);
        if known > best.0 {
            best = (known, Some(place));
        }
    }
    best
}

/// Detects the cell separator.
fn separator(text: &str, columns: &Columns) -> u8 {
    let known = |separator: u8| {
        let (rows, _) = separated(text, separator, HEADING_ROWS_MAX);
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
fn separated(text: &str, separator: u8, rows_max: usize) -> (Vec<Row>, Option<Mistake>) {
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
                let mistake = Mistake::of_line(before.line(), format!("no table: {error}"));
                return (rows, Some(mistake));
            }
        }
        let raw = &text[before.byte() as usize..reader.position().byte() as usize];
        // The reader's position is before the empty lines that it skips.
        let skipped = raw.len() - raw.trim_start_matches('\n').len();
        let line = before.line() + skipped as u64;
        if !closes_its_quotes(&raw[skipped..], char::from(separator)) {
            let reason = "a quotation mark here belongs to no other: within a cell in quotation marks it is doubled";
            return (rows, Some(Mistake::of_line(line, reason)));
        }
        if record.iter().all(|cell| cell.trim().is_empty()) {
            continue;
        }
        cells += record.len();
        if cells > CELLS_MAX {
            let reason =
                format!("more than {CELLS_MAX} cells: delete the columns that are not needed");
            return (rows, Some(Mistake::of_line(line, reason)));
        }
        let cells: Vec<String> = record.iter().map(trimmed).collect();
        if cells.iter().any(|cell| !cell.is_empty() && cell != FENCE) {
            rows.push(Row { line, cells });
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
            let Some(behind) = behind_quotes(quoted) else {
                return false;
            };
            rest = behind.trim_start_matches(' ');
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
fn behind_quotes(quoted: &str) -> Option<&str> {
    let mut rest = quoted;
    loop {
        let (_, behind) = rest.split_once('"')?;
        match behind.strip_prefix('"') {
            Some(more) => rest = more,
            None => return Some(behind),
        }
    }
}

/// The rows of the workbook's sheet that has a table.
fn sheet(bytes: &[u8], format: Format<'_>, columns: &Columns) -> Result<Vec<Row>, Vec<Mistake>> {
    let wrong = |reason: String| vec![Mistake::of_line(1, reason)];
    let named = format.sheet;
    let options = workbook::Options {
        sheet: named,
        as_shown: format.as_shown,
        is_upload: format.is_upload,
    };
    let mut found = workbook::sheets(bytes, options).map_err(wrong)?;
    found.retain(|(_, rows)| heading(rows, columns).1.is_some() || named.is_some());
    match found.len() {
        0 => Err(wrong(match named {
            Some(name) => format!("there is no sheet {name}"),
            None => columns.missing(),
        })),
        1 => Ok(found.remove(0).1),
        _ => {
            let names: Vec<&str> = found.iter().map(|(name, _)| name.as_str()).collect();
            let names = names.join(", ");
            Err(wrong(format!(
                "there are tables on several sheets: say which with --sheet; they are {names}"
            )))
        }
    }
}

/// Programs leave out empty cells at the end of a row; where more than pictures and remarks is missing, the row may as
/// well be cut off. A row with more cells than headings has a separator too many.
fn check_widths(heading: &Row, rows: &[Row], layout: &Layout) -> Result<(), Vec<Mistake>> {
    let needed = heading.cells.len();
    let is_wrong = |row: &&Row| {
        let is_cut = row.cells.len() < layout.end;
        let is_long = row.cells.iter().skip(needed).any(|cell| !cell.is_empty());
        is_cut || is_long
    };
    let mistakes: Vec<Mistake> = rows
        .iter()
        .filter(is_wrong)
        .map(|row| {
            let has = row.cells.len();
            let reason = format!(
                "has {has} fields, the headings are {needed}: put cells with a separator in quotation marks"
            );
            Mistake::of_line(row.line, reason)
        })
        .collect();
    unless((), mistakes)
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Write};

    use super::*;
    use crate::columns::Field;

    const FIELDS: &[Field] = &[
        Field {
            name: "lot",
            also: &[],
        },
        Field {
            name: "title",
            also: &[],
        },
        Field {
            name: "starting_price",
            also: &["price"],
        },
    ];

    /// Builds a workbook from the names of its sheets and their rows in XML.
    fn workbook(sheets: &[(&str, &str)]) -> Vec<u8> {
        let office = "http://schemas.openxmlformats.org";
        let main = format!("{office}/spreadsheetml/2006/main");
        let relations = format!("{office}/officeDocument/2006/relationships");
        let mut listed = String::new();
        let mut sheet_links = String::new();
        let mut files = Vec::new();
        for (place, (name, rows)) in sheets.iter().enumerate() {
            listed += &format!(
                r#"<sheet name="{name}" sheetId="{}" r:id="r{place}"/>"#,
                place + 1
            );
            sheet_links += &format!(
                r#"<Relationship Id="r{place}" Type="{relations}/worksheet" Target="worksheets/{place}.xml"/>"#
            );
            let sheet =
                format!(r#"<worksheet xmlns="{main}"><sheetData>{rows}</sheetData></worksheet>"#);
            files.push((format!("xl/worksheets/{place}.xml"), sheet));
        }
        let book = format!(
            r#"<workbook xmlns="{main}" xmlns:r="{relations}"><sheets>{listed}</sheets></workbook>"#
        );
        let links = |links: &str| {
            let kind = format!("{office}/package/2006/relationships");
            format!(r#"<Relationships xmlns="{kind}">{links}</Relationships>"#)
        };
        let root = format!(
            r#"<Relationship Id="r" Type="{relations}/officeDocument" Target="xl/workbook.xml"/>"#
        );
        files.push(("_rels/.rels".to_owned(), links(&root)));
        files.push(("xl/workbook.xml".to_owned(), book));
        files.push(("xl/_rels/workbook.xml.rels".to_owned(), links(&sheet_links)));
        let codes = [
            "0%",
            "0.000%",
            "000",
            "0.00",
            "[$€-407] #,##0",
            "0&quot;%&quot;",
        ];
        let formats = (164..)
            .zip(codes)
            .map(|(id, code)| format!(r#"<numFmt numFmtId="{id}" formatCode="{code}"/>"#));
        let styles = (164..170).map(|id| format!(r#"<xf numFmtId="{id}"/>"#));
        let styles = format!(
            r#"<styleSheet xmlns="{main}"><numFmts>{}</numFmts><cellXfs><xf numFmtId="0"/>{}</cellXfs></styleSheet>"#,
            formats.collect::<String>(),
            styles.collect::<String>()
        );
        files.push(("xl/styles.xml".to_owned(), styles));
        let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
        let stored = zip::write::SimpleFileOptions::default()
            .compression_method(zip::CompressionMethod::Stored);
        for (name, text) in files {
            archive.start_file(name, stored).expect("begun");
            archive.write_all(text.as_bytes()).expect("written");
        }
        archive.finish().expect("finished").into_inner()
    }

    /// A row of texts and, where they can be one, numbers.
    fn row(cells: &[&str]) -> String {
        let cells = cells.iter().map(|cell| match cell.parse::<f64>() {
            Ok(number) => format!("<c><v>{number}</v></c>"),
            Err(_) => format!(r#"<c t="inlineStr"><is><t>{cell}</t></is></c>"#),
        });
        format!("<row>{}</row>", cells.collect::<String>())
    }

    fn table(bytes: &[u8], sheet: Option<&str>) -> Result<Table, Vec<Mistake>> {
        let columns = Columns::new(FIELDS, &[], &[], &[]).expect("known fields");
        let format = Format {
            sheet,
            ..Format::default()
        };
        read(bytes, format, &columns)
    }

    #[test]
    fn a_workbook_is_read_where_its_table_is() {
        let heading = row(&["lot", "title", "starting_price"]);
        let lots = format!(
            "{}{heading}{}",
            row(&["Spring"]),
            row(&["1", "Café", "35.235"])
        );
        let notes = row(&["Call the printer"]);
        let book = workbook(&[("Notes", &notes), ("Lots", &lots)]);
        let found = table(&book, None).expect("a table");
        assert_eq!((found.line, found.rows[0].line), (2, 3));
        // A number of three decimals cannot be taken for thousands.
        assert_eq!(found.rows[0].cells, ["1", "Café", "35.2350"]);

        let two = workbook(&[("Day 1", &lots), ("Day 2", &lots)]);
        let mistakes = table(&two, None).expect_err("two tables");
        assert!(mistakes[0].reason.contains("Day 1, Day 2"), "{mistakes:?}");
        assert!(table(&two, Some("Day 2")).is_ok());
        assert!(table(&two, Some("Day 3")).is_err());
        assert!(table(&book[..book.len() / 2], None).is_err(), "cut off");
    }

    #[test]
    fn numbers_are_read_as_their_format_shows_them() {
        let cases = [
            (1, "0.2", "20%"),
            (2, "0.08875", "8.875%"),
            (3, "7", "007"),
            (4, "1.1", "1.10"),
            (4, "12.345", "12.35"),
            (5, "1200", "€1200"),
            (6, "19", "19%"),
        ];
        let rows = cases
            .map(|(style, value, _)| format!(r#"<row><c s="{style}"><v>{value}</v></c></row>"#));
        let book = workbook(&[("Lots", &(row(&["lot"]) + &rows.concat()))]);
        let columns = Columns::new(FIELDS, &[], &[], &[]).expect("known fields");
        let format = Format {
            as_shown: true,
            ..Format::default()
        };
        let found = read(&book, format, &columns).expect("a table");
        let shown: Vec<&str> = found.rows.iter().map(|row| row.cell(0)).collect();
        assert_eq!(shown, cases.map(|(.., shown)| shown));
    }

    #[test]
    fn a_cell_in_the_far_corner_of_a_sheet_costs_no_memory() {
        let corner = r#"<row r="1048576"><c r="XFD1048576"><v>1</v></c></row>"#;
        let book = workbook(&[(
            "Lots",
            &(row(&["lot", "title"]) + &row(&["1", "Oak"]) + corner),
        )]);
        let mistakes = table(&book, None).expect_err("a stray cell");
        assert!(mistakes[0].reason.contains("1048576"), "{mistakes:?}");
    }

    #[test]
    fn units_below_the_headings_belong_to_them_and_totals_to_nobody() {
        let text = "lot,title,price\n-,,€\n1,Oak,5\nTotal:,,5\n";
        let found = table(text.as_bytes(), None).expect("a table");
        assert_eq!(found.layout.headings, ["lot", "title", "price (€)"]);
        assert_eq!(found.rows.len(), 1, "{found:?}");
        assert!(found.notes.iter().any(|note| note.contains("line 4")));
        let sold = "lot,title,price\nTotal,War,5\n";
        assert_eq!(table(sold.as_bytes(), None).expect("a lot").rows.len(), 1);
    }

    #[test]
    fn what_separates_cells_is_found_out() {
        for text in [
            "lot,title\n1,Oak\n",
            "sep=;\nlot;title\n1;Oak\n",
            "Sale of 3 May, 10 o'clock\n\nlot\ttitle\n1\tOak\n",
            "```\nlot|title\n1|Oak\n```\n",
            "lot;title\n1;&#79;ak\n",
        ] {
            let found = table(text.as_bytes(), None).expect(text);
            assert_eq!(found.rows[0].cells, ["1", "Oak"], "{text}");
            assert_eq!(found.rows.len(), 1, "{text}");
        }
    }
}
