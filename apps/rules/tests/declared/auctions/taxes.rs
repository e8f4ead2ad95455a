//! Premium, commission and tax, with terms as auction houses publish them.

use app_rules::LEVEL_CONSIGNMENT;
use app_rules::payments::wallet::Account;
use serde_json::{Value, json};

use super::room::{HOST, Room, SELLER, billing};
use crate::declared::test_grid::{TestGrid, money, user};

fn flat(percent: &str) -> Value {
    json!([{"from": money(0), "percent": percent}])
}

fn added(percent: &str) -> Value {
    json!({"percent": percent})
}

fn included(percent: &str) -> Value {
    json!({"percent": percent, "is_included": true})
}

/// A sale without a deposit, premium, commission or tax, apart from these terms.
fn sale(grid: TestGrid, terms: &Value, lots: &[Value]) -> Room {
    let mut all = json!({"deposit": null, "premium": [], "commission": "0", "tax": "0"});
    for (field, value) in terms.as_object().expect("fields") {
        all[field] = value.clone();
    }
    Room::on_grid(grid, &all, lots)
}

/// Sells one lot, and has it paid. Returns the buyer's total, the seller's proceeds and the auction house's tax, in cents.
fn outcome(terms: &Value, lot: &Value, hammer: i64) -> [i64; 3] {
    const FUNDS: i64 = 20_000_000;
    let mut room = sale(TestGrid::new(), terms, std::slice::from_ref(lot));
    room.register_funded(1, FUNDS);
    let quoted = room.query(
        1,
        "Cost",
        json!({"lot": 1, "amount": (hammer / 100).to_string()}),
    );
    room.bid(1, 1, hammer);
    room.end();
    assert_eq!(room.invoice(1)["invoice"]["lines"][0]["cost"], quoted);
    room.run(1, "Pay", json!({"number": 1}));
    room.check_settled();
    let tax = room.ledger_sum(Account::Tax).try_into().expect("small");
    [FUNDS - room.balance(1), room.balance(SELLER), tax]
}

#[test]
fn published_terms_give_the_published_totals() {
    let van_ham = json!({"premium": flat("29"), "tax": "19", "tax_rule": "margin", "taxes": {"premium": included("19")}});
    let falling =
        json!([{"from": money(0), "percent": "15"}, {"from": money(2_000_000), "percent": "10"}]);
    let plain = json!({});
    let rows = [
        (
            "premium plus VAT",
            json!({"premium": flat("24"), "tax": "20"}),
            &plain,
            10_000,
            [12_880, 10_000, 480],
        ),
        (
            "sales tax on both, remitted by the auction house",
            json!({"premium": flat("15"), "tax": "8.25", "tax_rule": "standard", "taxes": {"hammer_owed_by": "house"}}),
            &plain,
            50_000,
            [62_244, 50_000, 4_744],
        ),
        (
            "premium including VAT",
            van_ham.clone(),
            &plain,
            10_000_000,
            [12_900_000, 10_000_000, 463_025],
        ),
        (
            "a starred lot of that sale",
            van_ham,
            &json!({"premium": flat("25"), "tax_rule": "standard"}),
            100_000,
            [148_750, 119_000, 4_750],
        ),
        (
            "5 % on the hammer price, 20 % on the premium",
            json!({"premium": flat("20"), "tax": "20"}),
            &json!({"taxes": {"hammer": added("5")}}),
            100_000,
            [129_000, 105_000, 4_000],
        ),
        (
            "VAT within the hammer price",
            json!({"premium": flat("22"), "tax": "20", "taxes": {"hammer": included("20")}}),
            &plain,
            100_000,
            [126_400, 100_000, 4_400],
        ),
        (
            "a percentage plus a fixed fee",
            json!({"premium": flat("9"), "fee": money(300)}),
            &plain,
            10_000,
            [11_200, 10_000, 0],
        ),
        (
            "premium and commission including VAT",
            json!({"premium": flat("12"), "commission": "12", "tax_rule": "margin", "taxes": {"premium": included("20"), "commission": included("20")}}),
            &plain,
            1_000_000,
            [1_120_000, 880_000, 40_000],
        ),
        (
            "a falling commission plus VAT",
            json!({"commission_tiers": falling, "tax": "20"}),
            &plain,
            3_000_000,
            [3_000_000, 2_520_000, 80_000],
        ),
        (
            "three decimals",
            json!({"premium": flat("20"), "tax": "8.875", "tax_rule": "standard"}),
            &plain,
            1_000_000,
            [1_306_500, 1_088_750, 17_750],
        ),
        (
            "a zero-rated book",
            json!({"premium": flat("20"), "commission": "15", "tax": "20", "tax_rule": "margin"}),
            &json!({"tax": "0"}),
            100_000,
            [120_000, 85_000, 0],
        ),
        (
            "an included tax that the auction house remits",
            json!({"taxes": {"hammer": included("20"), "hammer_owed_by": "house"}}),
            &plain,
            120_000,
            [120_000, 100_000, 20_000],
        ),
        (
            "a minimum above the price",
            json!({"commission_minimum": money(50_000), "tax": "20"}),
            &plain,
            10_000,
            [10_000, 0, 1_667],
        ),
    ];
    for (name, terms, lot, hammer, expected) in rows {
        assert_eq!(outcome(&terms, lot, hammer), expected, "{name}");
    }
}

#[test]
fn tax_is_rounded_once_for_each_rate_except_in_a_sale_published_earlier() {
    // 8.25 % of 590.00 are 48.675, and 8.25 % of the commission of 50.00 are 4.125.
    for (level, total, commission) in [
        (LEVEL_CONSIGNMENT, "638.68", "54.13"),
        (LEVEL_CONSIGNMENT - 1, "639.00", "54.00"),
    ] {
        let mut grid = TestGrid::new();
        grid.rules = level;
        let terms = json!({"premium": flat("18"), "commission": "10", "tax": "8.25", "tax_rule": "standard"});
        let mut room = sale(grid, &terms, &vec![json!({"start": money(1_000)}); 50]);
        room.grid.rules = LEVEL_CONSIGNMENT;
        room.register_funded(1, 100_000);
        (1..=50).for_each(|lot| room.bid(1, lot, 1_000));
        room.end();
        assert_eq!(room.invoice(1)["invoice"]["total"]["amount"], total);
        room.run(1, "Pay", json!({"number": 1}));
        assert_eq!(
            room.query(HOST, "Account", json!({}))["commission"]["amount"],
            commission
        );
        room.check_settled();
    }
}

#[test]
fn a_sale_published_earlier_rejects_terms_that_it_would_not_apply() {
    let mut grid = TestGrid::new();
    grid.rules = LEVEL_CONSIGNMENT - 1;
    let mut room = sale(grid, &json!({}), &[json!({})]);
    room.grid.rules = LEVEL_CONSIGNMENT;
    assert_eq!(
        room.edit(json!({"label": "1", "fee": money(300)})),
        Err("bad_request")
    );
    assert!(room.edit(json!({"label": "1", "consignor": "C1"})).is_ok());
}

#[test]
fn an_exempt_buyer_pays_no_tax_and_a_supply_within_the_union_needs_both_vat_numbers() {
    let issuer = json!({"name": "Hall", "address": "Quay 1", "tax_id": "DE1"});
    let terms = json!({"issuer": issuer, "premium": flat("23.8"), "tax": "19", "tax_rule": "margin", "taxes": {"premium": included("19")}});
    let mut room = sale(
        TestGrid::new(),
        &terms,
        &[
            json!({}),
            json!({"tax_rule": "standard", "premium": flat("20")}),
        ],
    );
    room.register_funded(1, 1);
    (1..=2).for_each(|lot| room.bid(1, lot, 10_000));
    room.end();
    let totals = |room: &mut Room, number| {
        let lines = room.invoice(number)["invoice"]["lines"].clone();
        [0, 1].map(|line| lines[line]["cost"]["total"]["amount"].clone())
    };
    assert_eq!(totals(&mut room, 1), ["123.80", "142.80"]);
    let exempt = |exemption| json!({"paddle": 1, "exemption": exemption});
    assert_eq!(
        room.try_run(HOST, "SetExemption", exempt("intra_community")),
        Err("bad_request")
    );
    assert_eq!(
        room.try_run(1, "SetExemption", exempt("export")),
        Err("forbidden")
    );
    room.run(HOST, "SetExemption", exempt("export"));
    assert_eq!(totals(&mut room, 3), ["120.00", "120.00"]);

    let firm = json!({"name": "Firm", "address": "Lyon", "tax_id": "FR1"});
    room.run(1, "Correct", json!({"number": 3, "billing": firm}));
    room.run(HOST, "SetExemption", exempt("intra_community"));
    assert_eq!(
        totals(&mut room, 7),
        ["123.80", "120.00"],
        "the margin scheme stays taxed"
    );
    room.run(
        1,
        "Correct",
        json!({"number": 7, "billing": billing("Ann")}),
    );
    assert_eq!(
        totals(&mut room, 9),
        ["123.80", "142.80"],
        "the VAT number is gone"
    );
}

#[test]
fn an_invoice_names_the_sellers_who_owe_its_tax_as_they_were() {
    let lots = [
        json!({"consignor": "C1"}),
        json!({}),
        json!({"seller": null}),
        json!({"consignor": "C2", "tax_rule": "margin"}),
    ];
    let mut room = sale(
        TestGrid::new(),
        &json!({"tax": "19", "tax_rule": "standard"}),
        &lots,
    );
    let named =
        |name| json!({"consignors": [{"code": "c1", "details": {"name": name, "tax_id": "DE2"}}]});
    room.run(HOST, "SetConsignors", named("Roth"));
    room.register_funded(1, 1);
    (1..=4).for_each(|lot| room.bid(1, lot, 10_000));
    room.end();
    room.run(HOST, "SetConsignors", named("Roth KG"));
    let expected = json!([{"lots": [2], "user": user(SELLER)}, {"lots": [1], "name": "Roth", "tax_id": "DE2"}]);
    assert_eq!(room.invoice(1)["sellers"], expected);
    room.run(HOST, "Correct", json!({"number": 1}));
    assert_eq!(room.invoice(3)["sellers"][1]["name"], "Roth KG");
}
