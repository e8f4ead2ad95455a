//! Writes the same sheets as `.xlsx`, `.xls` and `.ods` files, for tests.

use std::io::{Cursor, Write as _};

use crate::row::column_letters;

#[derive(Clone, Copy, Debug)]
pub(super) enum Value {
    Empty,
    Text(&'static str),
    /// With its format code, and the text that a spreadsheet shows for it.
    Number(f64, &'static str, &'static str),
    /// A day as Excel counts it, and in ISO 8601.
    Day(f64, &'static str),
    NotAvailable,
    /// A formula, with the number that was saved as its result.
    Formula(Option<f64>),
}

#[derive(Clone, Debug, Default)]
pub(super) struct TestSheet {
    pub(super) name: &'static str,
    pub(super) is_hidden: bool,
    pub(super) rows: Vec<Vec<Value>>,
    /// The first and the last row, and the first and the last column, from 0.
    pub(super) merges: Vec<[u16; 4]>,
    pub(super) hidden_rows: Vec<u16>,
    pub(super) hidden_columns: Vec<u16>,
}

impl TestSheet {
    fn numbered(&self) -> impl Iterator<Item = (u16, &Vec<Value>)> {
        (0..).zip(&self.rows)
    }
}

pub(super) fn zipped(files: &[(String, String)]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options = zip::write::SimpleFileOptions::default();
    let stored = options.compression_method(zip::CompressionMethod::Stored);
    for (name, text) in files {
        archive.start_file(name, stored).expect("begun");
        archive.write_all(text.as_bytes()).expect("written");
    }
    archive.finish().expect("finished").into_inner()
}

/// The number of a new style with this format. Style 0 is the general one.
fn style(codes: &mut Vec<&'static str>, code: &'static str) -> u16 {
    codes.push(code);
    codes.len() as u16
}

pub(super) fn xlsx(sheets: &[TestSheet]) -> Vec<u8> {
    let mut codes = Vec::new();
    let mut written = Vec::new();
    for sheet in sheets {
        let mut xml = "<cols>".to_owned();
        for column in &sheet.hidden_columns {
            xml += &format!(r#"<col min="{0}" max="{0}" hidden="1"/>"#, column + 1);
        }
        xml += "</cols><sheetData>";
        for (row, values) in sheet.numbered() {
            xml += &format!(r#"<row hidden="{}">"#, sheet.hidden_rows.contains(&row));
            for value in values {
                let mut number = |number, code| {
                    format!(r#"<c s="{}"><v>{number}</v></c>"#, style(&mut codes, code))
                };
                xml += &match *value {
                    Value::Empty => "<c/>".to_owned(),
                    Value::Text(text) => format!(r#"<c t="inlineStr"><is><t>{text}</t></is></c>"#),
                    Value::Number(value, code, _) => number(value, code),
                    Value::Day(day, _) => number(day, "d-mmm"),
                    Value::NotAvailable => r#"<c t="e"><v>#N/A</v></c>"#.to_owned(),
                    Value::Formula(None) => "<c><f>1+1</f><v/></c>".to_owned(),
                    Value::Formula(Some(result)) => format!("<c><f>1+1</f><v>{result}</v></c>"),
                };
            }
            xml += "</row>";
        }
        xml += "</sheetData><mergeCells>";
        for [top, bottom, left, right] in &sheet.merges {
            let [left, right] = [left, right].map(|it| column_letters((*it).into()));
            xml += &format!(
                r#"<mergeCell ref="{left}{}:{right}{}"/>"#,
                top + 1,
                bottom + 1
            );
        }
        written.push((sheet.name, sheet.is_hidden, xml + "</mergeCells>"));
    }
    xlsx_of(&written, &codes, "")
}

/// Packs sheets: the name of each, whether it is hidden, and its XML. `options` is XML for the workbook's main file.
pub(super) fn xlsx_of(sheets: &[(&str, bool, String)], codes: &[&str], options: &str) -> Vec<u8> {
    let kinds = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
    let link = |id: usize, kind: &str, to: &str| {
        format!(r#"<Relationship Id="r{id}" Type="{kinds}/{kind}" Target="{to}"/>"#)
    };
    let (mut listed, mut links, mut files) = (String::new(), String::new(), Vec::new());
    for (id, (name, is_hidden, xml)) in sheets.iter().enumerate() {
        let state = if *is_hidden { "hidden" } else { "visible" };
        listed += &format!(r#"<sheet name="{name}" state="{state}" r:id="r{id}"/>"#);
        links += &link(id, "worksheet", &format!("worksheets/{id}.xml"));
        files.push((
            format!("xl/worksheets/{id}.xml"),
            format!("<worksheet>{xml}</worksheet>"),
        ));
    }
    let (mut formats, mut styles) = (String::new(), r#"<xf numFmtId="0"/>"#.to_owned());
    for (id, code) in (164..).zip(codes) {
        formats += &format!("<numFmt numFmtId='{id}' formatCode='{code}'/>");
        styles += &format!(r#"<xf numFmtId="{id}"/>"#);
    }
    let root = link(0, "officeDocument", "xl/workbook.xml");
    let more = [
        (
            "_rels/.rels",
            format!("<Relationships>{root}</Relationships>"),
        ),
        (
            "xl/_rels/workbook.xml.rels",
            format!("<Relationships>{links}</Relationships>"),
        ),
        (
            "xl/workbook.xml",
            format!(r#"<workbook xmlns:r="{kinds}"><sheets>{listed}</sheets>{options}</workbook>"#),
        ),
        (
            "xl/styles.xml",
            format!(
                "<styleSheet><numFmts>{formats}</numFmts><cellXfs>{styles}</cellXfs></styleSheet>"
            ),
        ),
    ];
    files.extend(more.map(|(name, xml)| (name.to_owned(), xml)));
    zipped(&files)
}

pub(super) fn ods(sheets: &[TestSheet]) -> Vec<u8> {
    let mut xml = String::new();
    let visibility = |is_hidden| if is_hidden { "collapse" } else { "visible" };
    for sheet in sheets {
        let style = visibility(sheet.is_hidden);
        xml += &format!(
            r#"<table:table table:name="{}" table:style-name="{style}">"#,
            sheet.name
        );
        for column in 0..10 {
            let state = visibility(sheet.hidden_columns.contains(&column));
            xml += &format!(r#"<table:table-column table:visibility="{state}"/>"#);
        }
        for (row, values) in sheet.numbered() {
            let state = visibility(sheet.hidden_rows.contains(&row));
            xml += &format!(r#"<table:table-row table:visibility="{state}">"#);
            for (column, value) in (0..).zip(values) {
                let covers = |it: &&[u16; 4]| {
                    (it[0]..=it[1]).contains(&row) && (it[2]..=it[3]).contains(&column)
                };
                let (name, span) = match sheet.merges.iter().find(covers) {
                    None => ("table-cell", String::new()),
                    Some([top, bottom, left, right]) if (*top, *left) == (row, column) => {
                        let (rows, columns) = (bottom - top + 1, right - left + 1);
                        let span = format!(
                            r#"table:number-rows-spanned="{rows}" table:number-columns-spanned="{columns}""#
                        );
                        ("table-cell", span)
                    }
                    Some(_) => ("covered-table-cell", String::new()),
                };
                let (attributes, text) = ods_cell(*value);
                let text = text
                    .map(|it| format!("<text:p>{it}</text:p>"))
                    .unwrap_or_default();
                xml += &format!("<table:{name} {span} {attributes}>{text}</table:{name}>");
            }
            xml += "</table:table-row>";
        }
        xml += "</table:table>";
    }
    ods_of(&xml)
}

fn ods_cell(value: Value) -> (String, Option<String>) {
    let typed =
        |kind: &str, number: f64| format!(r#"office:value-type="{kind}" office:value="{number}""#);
    let formula = r#"table:formula="of:=1+1""#;
    match value {
        Value::Empty => (String::new(), None),
        Value::Text(text) => (
            r#"office:value-type="string""#.to_owned(),
            Some(text.to_owned()),
        ),
        Value::Number(number, code, shown) => {
            let kind = if code.ends_with('%') {
                "percentage"
            } else {
                "float"
            };
            (typed(kind, number), Some(shown.to_owned()))
        }
        Value::Day(_, day) => (
            format!(r#"office:value-type="date" office:date-value="{day}""#),
            Some("1-Oct".to_owned()),
        ),
        Value::NotAvailable => (
            format!(r#"{formula} office:string-value="" calcext:value-type="error""#),
            Some("#N/A".to_owned()),
        ),
        Value::Formula(None) => (formula.to_owned(), None),
        Value::Formula(Some(result)) => (
            format!("{formula} {}", typed("float", result)),
            Some(result.to_string()),
        ),
    }
}

/// Packs the XML of tables.
pub(super) fn ods_of(tables: &str) -> Vec<u8> {
    let hidden = r#"<style:style style:name="collapse"><style:table-properties table:display="false"/></style:style>"#;
    let content = format!(
        "<office:document-content>{hidden}<office:body><office:spreadsheet>{tables}</office:spreadsheet></office:body></office:document-content>"
    );
    zipped(&[("content.xml".to_owned(), content)])
}

fn record(out: &mut Vec<u8>, kind: u16, words: &[u16], bytes: &[u8]) {
    let length = (2 * words.len() + bytes.len()) as u16;
    out.extend(
        [kind, length]
            .iter()
            .chain(words)
            .flat_map(|it| it.to_le_bytes()),
    );
    out.extend(bytes);
}

/// A text with two bytes per character.
fn wide(text: &str) -> Vec<u8> {
    let length = (text.encode_utf16().count() as u16).to_le_bytes();
    let letters = text.encode_utf16().flat_map(u16::to_le_bytes);
    length.into_iter().chain([1]).chain(letters).collect()
}

fn xls_sheet(
    sheet: &TestSheet,
    codes: &mut Vec<&'static str>,
    texts: &mut Vec<&'static str>,
) -> Vec<u8> {
    let mut bytes = Vec::new();
    let out = &mut bytes;
    record(out, 0x0809, &[0x0600, 0x0010], &[0; 12]);
    for column in &sheet.hidden_columns {
        record(out, 0x007D, &[*column, *column, 2_000, 0, 1, 0], &[]);
    }
    for row in &sheet.hidden_rows {
        record(out, 0x0208, &[*row, 0, 0, 255, 0, 0, 0x0120, 0], &[]);
    }
    for (row, values) in sheet.numbered() {
        for (column, value) in (0..).zip(values) {
            match *value {
                Value::Empty => {}
                Value::Text(text) => {
                    let known = texts.iter().position(|it| std::ptr::eq(*it, text));
                    let index = known.unwrap_or(texts.len());
                    texts.extend(known.is_none().then_some(text));
                    record(out, 0x00FD, &[row, column, 0, index as u16, 0], &[]);
                }
                Value::Number(number, code, _) => record(
                    out,
                    0x0203,
                    &[row, column, style(codes, code)],
                    &number.to_le_bytes(),
                ),
                Value::Day(day, _) => record(
                    out,
                    0x0203,
                    &[row, column, style(codes, "d-mmm")],
                    &day.to_le_bytes(),
                ),
                Value::NotAvailable => record(out, 0x0205, &[row, column, 0], &[0x2A, 1]),
                Value::Formula(result) => {
                    let result = result.map_or([3, 0, 0, 0, 0, 0, 0xFF, 0xFF], f64::to_le_bytes);
                    let rest = [&result[..], &[0; 6], &[3, 0, 0x1E, 2, 0]].concat();
                    record(out, 0x0006, &[row, column, 0], &rest);
                }
            }
        }
    }
    for area in &sheet.merges {
        record(out, 0x00E5, &[&[1][..], area].concat(), &[]);
    }
    record(out, 0x000A, &[], &[]);
    bytes
}

pub(super) fn xls(sheets: &[TestSheet]) -> Vec<u8> {
    let (mut codes, mut texts) = (Vec::new(), Vec::new());
    let bodies: Vec<_> = sheets
        .iter()
        .map(|it| xls_sheet(it, &mut codes, &mut texts))
        .collect();
    let mut stream = Vec::new();
    record(&mut stream, 0x0809, &[0x0600, 0x0005], &[0; 12]);
    record(&mut stream, 0x00E0, &[0, 0], &[0; 16]);
    for (id, code) in (164..).zip(codes) {
        record(&mut stream, 0x041E, &[id], &wide(code));
        record(&mut stream, 0x00E0, &[0, id], &[0; 16]);
    }
    let count = texts.len() as u16;
    record(
        &mut stream,
        0x00FC,
        &[count, 0, count, 0],
        &texts.into_iter().flat_map(wide).collect::<Vec<_>>(),
    );
    let listed = sheets.iter().map(|sheet| 12 + sheet.name.len());
    let mut offset = stream.len() + listed.sum::<usize>() + 4;
    for (sheet, body) in sheets.iter().zip(&bodies) {
        let state = [u8::from(sheet.is_hidden), 0, sheet.name.len() as u8, 0];
        let data = [
            &(offset as u32).to_le_bytes(),
            &state,
            sheet.name.as_bytes(),
        ]
        .concat();
        record(&mut stream, 0x0085, &[], &data);
        offset += body.len();
    }
    record(&mut stream, 0x000A, &[], &[]);
    stream.extend(bodies.concat());
    let mut container = cfb::CompoundFile::create(Cursor::new(Vec::new())).expect("created");
    let mut file = container.create_stream("Workbook").expect("begun");
    file.write_all(&stream)
        .and_then(|()| file.flush())
        .expect("written");
    drop(file);
    container.into_inner().into_inner()
}
