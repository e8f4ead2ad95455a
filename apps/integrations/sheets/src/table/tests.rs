//! Tests of tables in text files. Workbooks have theirs in `workbook/tests.rs`.

use super::*;
use crate::columns::{Field, Kind};

const FIELDS: &[Field] = &[
    Field::new("lot", &[]).of(Kind::Exact),
    Field::new("title", &[]),
    Field::new("starting_price", &["price"]).of(Kind::Amount),
];

fn table(bytes: &[u8]) -> Result<Table, Vec<InputError>> {
    let columns = Columns::new(FIELDS, &[], &[], &[]).expect("known fields");
    read(bytes, Format::default(), &columns)
}

#[test]
fn cells_that_a_spreadsheet_has_spoilt_are_rejected_in_used_columns() {
    let text =
        "lot;title;price;lookup\n4,08178E+19;A;5;\n2;#NV;5;\n3;C;####;\n4E5;#1 hit;5;#REF!\n";
    let errors = table(text.as_bytes()).expect_err("spoilt");
    let places: Vec<_> = errors.iter().map(|it| (it.line, &*it.place)).collect();
    assert_eq!(places, [(2, "lot"), (3, "title"), (4, "starting_price")]);
}

#[test]
fn units_join_the_headings_above_them_and_totals_are_skipped() {
    let text = "lot,title,price\n-,,€\n1,Oak,5\nTotal:,,5\n";
    let found = table(text.as_bytes()).expect("a table");
    assert_eq!(found.layout.headings, ["lot", "title", "price (€)"]);
    assert_eq!(found.rows.len(), 1, "{found:?}");
    assert!(found.notes.iter().any(|note| note.contains("line 4")));
    let sold = "lot,title,price\nTotal,War,5\n";
    assert_eq!(table(sold.as_bytes()).expect("a lot").rows.len(), 1);
}

#[test]
fn the_cell_separator_is_detected() {
    for text in [
        "lot,title\n1,Oak\n",
        "sep=;\nlot;title\n1;Oak\n",
        "Sale of 3 May, 10 o'clock\n\nlot\ttitle\n1\tOak\n",
        "```\nlot|title\n1|Oak\n```\n",
        "lot;title\n1;&#79;ak\n",
    ] {
        let found = table(text.as_bytes()).expect(text);
        assert_eq!(found.rows[0].cells, ["1", "Oak"], "{text}");
        assert_eq!(found.rows.len(), 1, "{text}");
    }
}
