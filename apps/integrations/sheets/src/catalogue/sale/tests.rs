//! Tests of the edits that a table makes to a sale.

use serde_json::{Value, json};

use super::*;
use crate::columns::Columns;
use crate::table::{self, Format};

fn table_of(text: &str) -> Table {
    let columns = Columns::new(&FIELDS, lots::REPEATED, &[], &[]).expect("known fields");
    table::read(text.as_bytes(), Format::default(), &columns).expect("a table")
}

fn read(text: &str, known: &[&str]) -> Result<SaleEdits, Vec<InputError>> {
    let (table, known) = (
        table_of(text),
        Vec::from_iter(known.iter().map(|it| (*it).to_owned())),
    );
    let defaults = lots::Defaults {
        is_for_sale: true,
        ..lots::Defaults::default()
    };
    edits(
        &table,
        &lots::read(&table, &defaults, &mut Vec::new())?,
        &known,
    )
}

fn euros(amount: &str) -> Value {
    json!({"amount": amount, "currency": "EUR"})
}

fn places(text: &str) -> Vec<(u64, String)> {
    let errors = read(text, &[]).expect_err("wrong");
    errors
        .into_iter()
        .map(|one| (one.line, one.place))
        .collect()
}

#[test]
fn the_columns_of_a_sale_are_read_as_people_write_them() {
    let text = "Lot;Title;Start Price;Condition;Section;Shipping;VAT;Tax rule;Closing;VAT on premium\n\
                12a;Jug;1.250,00;Chipped;Day 1;12,50 €;8,875 %;Margin scheme;Silent;incl. 19%\n\
                13;Map;5;;;free;;;;\n14;Bed;5;;;n/a;;;;\n";
    let lots = read(text, &[]).expect("valid").lots;
    let expected = json!({
        "label": "12a", "title": "Jug", "start": euros("1250.00"), "condition": "Chipped",
        "section": "Day 1", "shipping": euros("12.50"), "tax": "8.875", "tax_rule": "margin",
        "closing": "silent", "premium_tax": {"percent": "19", "is_included": true},
    });
    assert_eq!(json!(lots[0]), expected);
    assert_eq!(json!(lots[1].shipping), euros("0.00"));
    assert_eq!(lots[2].shipping, None);
}

#[test]
fn an_existing_lot_gets_only_the_cells_that_have_a_value() {
    let text = "lot,description,reserve,estimate_low\n007,Chipped,,\n8a,,-,50\n9,,0,\n";
    let expected = json!([
        {"label": "007", "description": "Chipped"},
        {"label": "8a", "estimate_low": euros("50.00"), "clear": ["reserve"]},
        {"label": "9", "clear": ["reserve"]},
    ]);
    assert_eq!(
        json!(read(text, &["7", "8 A", "9"]).expect("valid").lots),
        expected
    );
}

#[test]
fn new_lots_keep_their_position_in_the_file() {
    let text = "lot,title,starting_price\n1,A,5\n1a,B,5\n1b,C,5\n2,D,5\n3,E,5\n";
    let lots = read(text, &["01", "02"]).expect("valid").lots;
    let after: Vec<_> = lots.iter().map(|lot| lot.after.as_deref()).collect();
    assert_eq!(after, [None, Some("1"), Some("1a"), None, None]);
}

#[test]
fn consignors_are_collected_from_their_rows() {
    let head = "lot,title,starting_price,Consigner,Consignor name,Commission\n";
    let edits = read(
        &format!("{head}1,A,5,C1,Eva Roth,12%\n2,B,5,c1,,\n3,C,5,C2,,\n"),
        &[],
    )
    .expect("valid");
    let details =
        json!({"name": "Eva Roth", "commission": [{"from": euros("0.00"), "percent": "12"}]});
    assert_eq!(
        json!(edits.consignors),
        json!([{"code": "C1", "details": details}])
    );
    assert_eq!(edits.lots[2].consignor.as_deref(), Some("C2"));
    let wrong = format!("{head}1,A,5,C1,Eva,12\n2,B,5,C1,Eva,15\n3,C,5,,,10\n");
    assert_eq!(
        places(&wrong),
        [(3, "commission".to_owned()), (4, "consignor".to_owned())]
    );
}

#[test]
fn every_error_is_reported_with_its_line() {
    let text = "lot,title,starting_price,currency,tax,closing\n\
                1,Jug,5,EUR,119,\n2,Map,5,USD,,tomorrow\n3,Bed,0,EUR,,\n4,,5,EUR,0.2,\n";
    let expected = [
        (2, "tax"),
        (3, "currency"),
        (3, "closing"),
        (4, ""),
        (5, "tax"),
        (5, "title"),
    ];
    assert_eq!(
        places(text),
        expected.map(|(line, place)| (line, place.to_owned()))
    );
    assert_eq!(
        places("lot,title\n1,A\n2,B\n"),
        [(1, "starting_price".to_owned())]
    );
    assert_eq!(
        places("lot,title,starting_price\n01,A,5\n1,B,5\n"),
        [(3, "lot".to_owned())]
    );
}

#[test]
fn unused_columns_that_may_affect_money_are_found_by_heading_and_by_content() {
    let text = "lot,title,Owner,Shelf,Zuschlag,Qty,Private note,MwSt.\n1,A,Eva,3,25 %,1,old,19\n";
    assert_eq!(
        money_columns(&table_of(text)),
        ["Owner", "Zuschlag", "MwSt."]
    );
    assert_eq!(money_columns(&table_of("lot,title,Qty\n1,A,6\n")), ["Qty"]);
}

#[test]
fn live_lots_get_their_rings_and_existing_lots_keep_theirs() {
    let text = "lot,title,starting_price,Bidding type,Ring No.\n\
                1,A,5,Live,2\n2,B,5,Webcast,Ring 8\n3,C,5,live,\n4,,,,3\n5,,,timed,-\n6,F,,,\n";
    let lots = read(text, &["4", "5", "6"]).expect("valid").lots;
    let found = lots
        .iter()
        .map(|lot| json!([lot.closing, lot.ring, lot.clear]));
    let expected = json!([
        ["live", 2, []],
        ["live", 8, []],
        ["live", null, []],
        [null, 3, []],
        ["timed", null, ["ring"]],
        [null, null, []],
    ]);
    assert_eq!(found.collect::<Value>(), expected);
}

#[test]
fn a_bad_ring_is_named_with_its_cause() {
    let cases = [
        ("live,9", "9 is no ring number from 1 to 8"),
        ("live,0", "0 is no ring number"),
        ("live,Main hall", "Main hall is no ring number"),
        ("timed,2", "only a live lot has a ring"),
        (",2", "only a live lot has a ring"),
    ];
    for (cells, cause) in cases {
        let text = format!("lot,title,starting_price,closing,ring\n1,A,5,{cells}\n");
        let errors = read(&text, &[]).expect_err("wrong");
        assert_eq!(errors.len(), 1, "{errors:?}");
        assert_eq!((errors[0].line, errors[0].place.as_str()), (2, "ring"));
        assert!(errors[0].reason.contains(cause), "{errors:?}");
    }
}
