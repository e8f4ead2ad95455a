//! Random sequences of bids and clerk's actions, judged only by the lots' public states.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::live::live_sale;
use super::room::{HOST, Room, cents};
use crate::declared::accounts::logins::wait;
use crate::declared::test_grid::money;

const LIMIT: i64 = 30_000;
const LOTS: u32 = 3;
/// An action is listed several times to make it more frequent.
const ACTIONS: [&str; 28] = [
    "open",
    "open",
    "open",
    "floor_bid",
    "floor_bid",
    "phone_bid",
    "online",
    "online",
    "online",
    "maximum",
    "maximum",
    "set_ask",
    "set_increment",
    "fair_warning",
    "pause",
    "resume",
    "resume",
    "sell",
    "sell",
    "pass",
    "undo",
    "reopen",
    "skip",
    "withdraw",
    "written_bid",
    "change_buyer",
    "sell_lot",
    "invoice",
];

/// The parts of a lot's state that an undo restores.
fn restorable(now: &Value) -> Value {
    json!(["lot", "state", "price", "leader", "ask", "bids"].map(|field| &now[field]))
}

/// Returns whether the action was accepted.
fn run(room: &mut Room, (action, who, minor): (&str, u32, i64), current: u32) -> bool {
    let lot = 1 + (minor / 100) as u32 % LOTS;
    let fields = match action {
        "online" => {
            let ask = cents(&room.lot_status(current)["ask"]).max(1);
            return room.bid_online(who.into(), current, ask) == "accepted";
        }
        "maximum" => {
            return room
                .try_run(
                    who.into(),
                    "Bid",
                    json!({"lot": lot, "maximum": money(minor)}),
                )
                .is_ok();
        }
        "withdraw" => {
            return room
                .try_run(HOST, "WithdrawBid", json!({"lot": current, "paddle": who}))
                .is_ok();
        }
        "written_bid" | "change_buyer" | "sell_lot" | "invoice" => {
            let (command, mut fields) = match action {
                "written_bid" => (
                    "EnterWrittenBid",
                    json!({"lot": lot, "maximum": money(minor)}),
                ),
                "change_buyer" => ("ChangeBuyer", json!({"lot": current})),
                "sell_lot" => ("SellLot", json!({"lot": current, "price": money(minor)})),
                _ => ("InvoicePaddle", json!({})),
            };
            fields["paddle"] = json!(who);
            return room.try_run(HOST, command, fields).is_ok();
        }
        "phone_bid" => json!({"paddle": who}),
        "sell" if room.lot_status(current)["leader"] == 4 => json!({"paddle": who}),
        "set_ask" => json!({"amount": money(minor)}),
        "set_increment" => json!({"amount": money(minor / 10)}),
        _ => json!({}),
    };
    room.clerk(action, fields).is_ok()
}

fn check_sequence(actions: &[(&str, u32, i64)]) {
    let lots = [json!({}), json!({"reserve": money(13_000)}), json!({})];
    let mut room = live_sale(&json!({"limit": money(LIMIT)}), &lots);
    let mut history = Vec::new();
    for &(action, who, minor) in actions {
        let current = room.ring(1)["now"]["lot"].as_u64().unwrap_or(1) as u32;
        let before = room.lot_status(current);
        let is_accepted = run(&mut room, (action, who, minor), current);
        let after = room.lot_status(current);
        match action {
            _ if !is_accepted => assert_eq!(after, before, "{action} was rejected"),
            "undo" => assert_eq!(Some(restorable(&after)), history.pop()),
            "open" | "reopen" | "skip" | "withdraw" | "change_buyer" | "sell_lot" => {
                history.clear()
            }
            "maximum" | "written_bid" | "invoice" | "fair_warning" | "pause" | "resume" => {}
            _ => history.push(restorable(&before)),
        }
        match action {
            "floor_bid" | "phone_bid" | "online" if is_accepted => {
                assert!(
                    cents(&after["price"]) >= cents(&before["ask"]),
                    "{before} {after}"
                );
                assert!(
                    after["leader"] != who
                        || action != "online"
                        || after["price"] == before["ask"]
                        || after["why"] == "reserve"
                );
                assert_eq!(after["live"]["phase"], "open");
            }
            "sell" if is_accepted => {
                assert_eq!(
                    (&before["state"], &after["price"]),
                    (&json!("open"), &before["price"])
                );
                assert_ne!(after["reserve_met"], false);
            }
            _ => {}
        }
        for who in 1..=3 {
            assert!(cents(&room.query(who, "Own", json!({}))["used"]) <= LIMIT);
        }
        room.grid.check();
    }
    let sold = (1..=LOTS)
        .map(|lot| room.lot_status(lot))
        .filter(|now| now["state"] == "sold");
    let hammer: i64 = sold.map(|now| cents(&now["price"])).sum();
    room.run(HOST, "Cancel", json!({}));
    wait(&mut room.grid, 1);
    let invoices = room.query(HOST, "Invoices", json!({}))["invoices"].take();
    let totals = invoices.as_array().expect("a list").iter();
    assert_eq!(
        totals
            .map(|page| cents(&page["invoice"]["due"]))
            .sum::<i64>(),
        hammer
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn an_undo_restores_the_lot_no_limit_is_exceeded_and_each_sold_lot_is_invoiced_once(
        actions in prop::collection::vec((prop::sample::select(&ACTIONS[..]), 1..=3_u32, 5_000..25_000_i64), 20..80),
    ) {
        check_sequence(&actions);
    }
}
