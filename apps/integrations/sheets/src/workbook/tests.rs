//! Tests that a catalogue means the same in all three formats, and that hostile files are bounded.

use serde_json::{Value as Json, json};

use super::builder::Value::{self, Day, Empty, Formula, NotAvailable, Number, Text};
use super::builder::{TestSheet, ods, ods_of, xls, xlsx, xlsx_of};
use crate::catalogue::{self, Defaults, sale};
use crate::columns::Columns;
use crate::table::{self, Format};

/// A sheet whose rows have the lots 1, 2 and so on, with these further cells.
fn sheet(headings: &[&'static str], rows: &[&[Value]]) -> TestSheet {
    let headings = ["lot", "title", "starting_price"].iter().chain(headings);
    let lots = ["1", "2", "3", "4"].into_iter().zip(rows);
    let lots = lots.map(|(lot, more)| [&[Text(lot), Text("Jug"), Text("5")], *more].concat());
    TestSheet {
        name: "Lots",
        rows: [headings.map(|it| Text(it)).collect()]
            .into_iter()
            .chain(lots)
            .collect(),
        ..TestSheet::default()
    }
}

fn imported(bytes: &[u8], format: Format<'_>, map: &[String]) -> Result<Json, Vec<String>> {
    let columns = Columns::new(&sale::FIELDS, catalogue::REPEATED, map, &[]).expect("known fields");
    let defaults = Defaults {
        is_for_sale: true,
        ..Defaults::default()
    };
    let read = table::read(bytes, format, &columns).and_then(|table| {
        let lots = catalogue::read(&table, &defaults, &mut Vec::new())?;
        let edits = sale::edits(&table, &lots, &[])?;
        Ok(json!({"lots": edits.lots, "consignors": edits.consignors, "notes": table.notes}))
    });
    read.map_err(|errors| errors.iter().map(ToString::to_string).collect())
}

fn plain(bytes: &[u8]) -> Result<Json, Vec<String>> {
    imported(bytes, Format::default(), &[])
}

/// The result of an import, which must be the same for all formats.
fn read_with(
    sheets: &[TestSheet],
    format: Format<'_>,
    map: &[String],
) -> Result<Json, Vec<String>> {
    let [new, old, open] = [xlsx, xls, ods].map(|write| imported(&write(sheets), format, map));
    assert_eq!(new, old, ".xlsx and .xls");
    assert_eq!(new, open, ".xlsx and .ods");
    new
}

fn read(sheet: TestSheet) -> Result<Json, Vec<String>> {
    read_with(&[sheet], Format::default(), &[])
}

fn column(read: &Json, pointer: &str) -> Json {
    let lots = read["lots"].as_array().expect("lots").iter();
    lots.map(|lot| lot.pointer(pointer).cloned()).collect()
}

fn assert_rejected(read: Result<Json, Vec<String>>, parts: &[&str]) {
    let errors = read.expect_err(parts[0]);
    assert_eq!(errors.len(), 1, "{errors:?}");
    assert!(
        parts.iter().all(|part| errors[0].contains(part)),
        "{parts:?} in {errors:?}"
    );
}

#[test]
fn a_merged_cell_applies_to_each_of_its_rows() {
    let first = [Text("C1"), Number(500.0, "0", "500")];
    let mut lots = sheet(
        &["consignor", "reserve"],
        &[&first, &[Empty, Empty], &[Text("old"), Empty], &[]],
    );
    lots.merges = vec![[1, 3, 3, 3], [1, 2, 4, 4]];
    let found = read(lots.clone()).expect("valid");
    assert_eq!(
        column(&found, "/consignor"),
        json!(["C1", "C1", "C1", null])
    );
    assert_eq!(
        column(&found, "/reserve/amount"),
        json!(["500.00", "500.00", null, null])
    );

    lots.hidden_rows = vec![1];
    let found = read(lots).expect("valid");
    assert_eq!(column(&found, "/consignor"), json!(["C1", "C1", null]));
}

#[test]
fn a_lot_may_take_several_rows_with_merged_cells_and_so_may_the_headings() {
    let mut lots = sheet(&["description"], &[&[Text("Blue")]]);
    lots.rows.insert(1, vec![Empty; 4]);
    lots.rows.push(vec![Empty, Empty, Empty, Text("Chipped")]);
    lots.merges = vec![[0, 1, 0, 0], [0, 1, 3, 3], [2, 3, 0, 0], [2, 3, 1, 1]];
    let found = read(lots).expect("valid");
    assert_eq!(column(&found, "/description"), json!(["Blue\nChipped"]));
}

#[test]
fn a_cell_that_is_merged_across_two_fields_is_rejected() {
    let mut lots = sheet(&["reserve"], &[&[Empty]]);
    lots.merges = vec![[1, 1, 2, 3]];
    assert_rejected(read(lots), &["reserve (cell D2)", "unmerge"]);
}

#[test]
fn numbers_are_read_as_their_cells_show_them() {
    let headings = ["premium", "reserve", "consignor", "consignor_iban"];
    let rows: [&[Value]; 3] = [
        &[
            Number(0.225, "0.0%", "22,5 %"),
            Number(1250.5, "#,##0.00 [$€-407]", "1.250,50 €"),
            Number(7.0, "000", "007"),
            Number(123_456.0, "00000000", "00123456"),
        ],
        &[
            Number(0.08875, "0.000%", "8.875%"),
            Number(250.0 / 3.0, "0.00", "83.33"),
            Text("C2"),
            Number(40_506.0, "00\\-00\\-00", "04-05-06"),
        ],
        &[Number(0.2, "0%", "20%"), Formula(Some(1250.0))],
    ];
    let mut lots = sheet(&headings, &rows);
    lots.rows[1][0] = Number(1.1, "General", "1.1");
    lots.rows[2][0] = Number(1.1, "0.00", "1,10");
    lots.rows[3][0] = Number(1.125, "General", "1.125");
    lots.rows.push(vec![
        Text("Total"),
        Empty,
        Number(15.0, "[$EUR] 0", "EUR 15"),
    ]);
    let found = read(lots).expect("valid");
    assert_eq!(column(&found, "/label"), json!(["1.1", "1.10", "1.125"]));
    assert_eq!(
        column(&found, "/premium/0/percent"),
        json!(["22.5", "8.875", "20"])
    );
    assert_eq!(
        column(&found, "/reserve/amount"),
        json!(["1250.50", "83.33", "1250.00"])
    );
    let account = |place: usize| &found["consignors"][place]["details"]["bank"]["number"];
    assert_eq!([account(0), account(1)], ["00123456", "04-05-06"]);
    assert_eq!(found["consignors"][0]["code"], "007");
}

#[test]
fn a_spoilt_or_ambiguous_cell_is_rejected_with_its_address() {
    let cases = [
        (
            "consignor_iban",
            Number(4.081_781_009_991e19, "General", "4.08178E+19"),
            "only 15 digits",
        ),
        ("consignor_iban", Text("4.08178E+19"), "has rounded it"),
        ("consignor_iban", NotAvailable, "#N/A is an error"),
        (
            "consignor_iban",
            Text("DE89 3704 0044 0532 0130 01"),
            "check digits",
        ),
        ("consignor_mail", Text("ann at example.com"), "one address"),
        ("description", NotAvailable, "#N/A is an error"),
        (
            "section",
            Day(46_296.0, "2026-10-01"),
            "made a date of it (2026-10-01)",
        ),
        ("end_time", Day(46_296.0, "2026-10-01"), "no day and time"),
        (
            "premium",
            Number(0.225, "0%", "23%"),
            "shows 23%, but holds 22.5%",
        ),
        (
            "reserve",
            Number(1250.5, "#,##0", "1,251"),
            "shows 1251, but holds 1250.5",
        ),
        (
            "reserve",
            Number(12_000.0, "0,", "12"),
            "does not show the 12000",
        ),
        (
            "reserve",
            Number(500.0, "[$CHF-807] #,##0", "CHF 500"),
            "“CHF” is not a symbol of EUR",
        ),
        (
            "reserve",
            Number(500.0, "0 \"kr\"", "500 kr"),
            "“kr” is not a symbol of EUR",
        ),
        ("reserve", Number(1.234, "General", "1.234"), "1.2340"),
        ("reserve", Formula(None), "lacks the result of this formula"),
    ];
    for (field, value, cause) in cases {
        let mut lots = sheet(
            &["consignor", field, "helper"],
            &[&[Text("C1"), value, NotAvailable]],
        );
        // The address counts the empty rows and columns.
        lots.rows.iter_mut().for_each(|row| row.insert(0, Empty));
        lots.rows.insert(0, Vec::new());
        assert_rejected(read(lots), &[&format!("line 3, {field} (cell F3)"), cause]);
    }
}

#[test]
fn hidden_rows_and_sheets_are_left_out_with_a_note() {
    let mut lots = sheet(&["reserve"], &[&[], &[NotAvailable], &[]]);
    lots.hidden_rows = vec![2];
    let old = TestSheet {
        name: "Old",
        is_hidden: true,
        ..sheet(&[], &[&[]])
    };
    let sheets = [old, lots];
    let found = read_with(&sheets, Format::default(), &[]).expect("valid");
    assert_eq!(column(&found, "/label"), json!(["1", "3"]));
    let notes = [
        "left out, hidden sheets, which only --sheet selects: Old",
        "left out, hidden or filtered rows: 3",
    ];
    assert_eq!(found["notes"], json!(notes));
    let named = Format {
        sheet: Some("Old"),
        ..Format::default()
    };
    assert_eq!(
        column(&read_with(&sheets, named, &[]).expect("named"), "/label"),
        json!(["1"])
    );
}

#[test]
fn a_hidden_column_is_used_only_when_the_user_names_it() {
    let mut lots = sheet(&["reserve", "fee"], &[&[Text("50")]]);
    lots.hidden_columns = vec![3, 4];
    assert_rejected(read(lots.clone()), &["reserve (cell D1)", "hidden"]);
    let found = read_with(&[lots], Format::default(), &["reserve=reserve".to_owned()]);
    assert_eq!(
        column(&found.expect("named"), "/reserve/amount"),
        json!(["50.00"])
    );
}

#[test]
fn a_workbook_is_read_where_its_table_is() {
    let named = |name| TestSheet {
        name,
        ..sheet(&[], &[&[]])
    };
    let notes = TestSheet {
        rows: vec![vec![Text("Call the printer")]],
        ..named("Notes")
    };
    assert!(read_with(&[notes, named("Lots")], Format::default(), &[]).is_ok());
    let two = [named("Day 1"), named("Day 2")];
    let of = |sheet| {
        let format = Format {
            sheet,
            ..Format::default()
        };
        read_with(&two, format, &[])
    };
    assert_rejected(of(None), &["Day 1, Day 2"]);
    assert!(of(Some("Day 2")).is_ok());
    assert_rejected(of(Some("Day 3")), &["no sheet Day 3"]);
    for file in [xlsx, xls, ods].map(|write| write(&two)) {
        assert_rejected(plain(&file[..file.len() / 2]), &["save it again"]);
    }
}

/// An `.xlsx` file with the headings, one lot with this reserve cell, and further XML.
fn xlsx_with(reserve: &str, (rows, more): (&str, &str), options: &str) -> Vec<u8> {
    let texts = |texts: &[&str]| -> String {
        let cell = |text| format!(r#"<c t="inlineStr"><is><t>{text}</t></is></c>"#);
        texts.iter().map(cell).collect()
    };
    let (headings, lot) = (
        texts(&["lot", "title", "starting_price", "reserve"]),
        texts(&["1", "Jug", "5"]),
    );
    let xml = format!(
        "<sheetData><row>{headings}</row><row>{lot}{reserve}</row>{rows}</sheetData>{more}"
    );
    xlsx_of(&[("Lots", false, xml)], &[], options)
}

fn ods_with(reserve: &str, rows: &str) -> Vec<u8> {
    let texts = |texts: &[&str]| -> String {
        let cell = |text| format!("<table:table-cell><text:p>{text}</text:p></table:table-cell>");
        texts.iter().map(cell).collect()
    };
    let (headings, lot) = (
        texts(&["lot", "title", "starting_price", "reserve"]),
        texts(&["1", "Jug", "5"]),
    );
    ods_of(&format!(
        r#"<table:table table:name="Lots"><table:table-row>{headings}</table:table-row><table:table-row>{lot}{reserve}</table:table-row>{rows}</table:table>"#
    ))
}

#[test]
fn a_formula_may_return_nothing_but_a_placeholder_is_no_result() {
    let (zero, none) = ("<c><f>A1</f><v>0</v></c>", ("", ""));
    assert_rejected(
        plain(&xlsx_with(zero, none, r#"<calcPr fullCalcOnLoad="1"/>"#)),
        &["cell D2", "formula"],
    );
    let calculated = sheet(&["reserve", "fee"], &[&[Formula(None), Formula(Some(2.0))]]);
    for file in [
        xlsx_with(zero, none, ""),
        xlsx_with(r#"<c t="str"><f>A1</f><v></v></c>"#, none, ""),
        ods_with(
            r#"<table:table-cell table:formula="of:=A1"><text:p/></table:table-cell>"#,
            "",
        ),
        xls(&[calculated]),
    ] {
        assert_eq!(
            column(&plain(&file).expect("valid"), "/reserve"),
            json!([null])
        );
    }
}

#[test]
fn a_comment_is_no_part_of_its_cell() {
    let comment = "<office:annotation><text:p>Ask Eva</text:p></office:annotation>";
    let cell = format!(
        "<table:table-cell>{comment}<text:p>1<text:s/><text:span>25&#48;</text:span></text:p></table:table-cell>"
    );
    let found = plain(&ods_with(&cell, "")).expect("valid");
    assert_eq!(column(&found, "/reserve/amount"), json!(["1250.00"]));
}

#[test]
fn huge_empty_ranges_cost_nothing() {
    let merged = r#"<mergeCells><mergeCell ref="D2:XFD1048576"/></mergeCells>"#;
    let spanned = r#"<table:table-cell table:number-rows-spanned="1048575"><text:p>50</text:p></table:table-cell>"#;
    let padding = r#"<table:table-row table:number-rows-repeated="1048574" table:visibility="filter">
        <table:table-cell table:number-columns-repeated="16384"/></table:table-row>"#;
    for file in [
        xlsx_with("<c><v>50</v></c>", ("", merged), ""),
        ods_with(spanned, padding),
    ] {
        assert_eq!(
            column(&plain(&file).expect("valid"), "/reserve/amount"),
            json!(["50.00"])
        );
    }
}

#[test]
fn a_small_file_cannot_fill_the_memory() {
    let upload = Format {
        is_upload: true,
        ..Format::default()
    };
    let repeated = |rows: u32, columns: u32| {
        let cell = format!(
            r#"<table:table-cell table:number-columns-repeated="{columns}"><text:p>x</text:p></table:table-cell>"#
        );
        ods_with(
            "",
            &format!(
                r#"<table:table-row table:number-rows-repeated="{rows}">{cell}</table:table-row>"#
            ),
        )
    };
    let corner = r#"<row r="1048576"><c r="XFD1048576"><v>1</v></c></row>"#;
    let rows = "<row><c><v>1</v></c></row>".repeat(2_000);
    let overlapping = format!(
        "<mergeCells>{}</mergeCells>",
        r#"<mergeCell ref="A2:D9999"/>"#.repeat(2_000)
    );
    for (file, cause) in [
        (repeated(4_000_000_000, 2_000), "too many cells"),
        (repeated(1, 4_000_000_000), "beyond column 2048"),
        (xlsx_with("", (corner, ""), ""), "XFD1048576"),
        (xlsx_with("", (&rows, &overlapping), ""), "too many cells"),
        (xlsx_of(&[], &[&"0".repeat(2_000)], ""), "cell styles"),
        (xls(&[sheet(&[], &[&[]])]), "save it as .xlsx"),
    ] {
        assert_rejected(imported(&file, upload, &[]), &[cause]);
    }
    let long = Text("x".repeat(30_000).leak());
    let mut copies = sheet(&[], &[]);
    copies.rows.extend(vec![vec![long; 100]; 100]);
    assert_rejected(plain(&xls(&[copies])), &["too much text"]);
}
