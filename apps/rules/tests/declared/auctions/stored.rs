//! The stored form of sales. The hashes and names here must never change, because logs and snapshots outlive a build.

use app_rules::domains::Command;
use app_rules::{LEVEL_COMPACT_BIDS, LEVEL_REPAIRS, Named};
use grid_core::codec;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::live::live_sale;
use super::recorded_payments::{refund, sale_with_invoice};
use super::room::{HOST, MANAGER, Room, SALE, billing, cents};
use crate::declared::test_grid::{TestGrid, money};

fn short_hash(hasher: Sha256) -> String {
    hex::encode(hasher.finalize())[..16].to_owned()
}

#[test]
fn the_commands_for_repairs_keep_their_bytes_and_need_their_feature_level() {
    let command = |name: &str, fields: &Value| -> Command {
        let mut fields = fields.clone();
        fields["sale_id"] = json!(SALE);
        serde_json::from_value(json!({"Saleroom": {name: fields}})).expect(name)
    };
    let (sum, party) = (money(100), billing("Flo"));
    let payouts = json!([{"code": "C1", "amount": sum}]);
    // Each command's name, its fields, and the field without which an older build accepts it.
    let cases = [
        (
            "ChangeBuyer",
            json!({"lot": 1, "paddle": 2, "reason": "A", "billing": party}),
            None,
        ),
        (
            "SellLot",
            json!({"lot": 1, "paddle": 2, "price": sum, "reason": "A", "billing": party}),
            None,
        ),
        (
            "EnterWrittenBid",
            json!({"lot": 1, "paddle": 2, "maximum": sum}),
            None,
        ),
        ("InvoicePaddle", json!({"paddle": 2}), None),
        ("RunRing", json!({"action": "keep_open", "step": 1}), None),
        (
            "RunRing",
            json!({"action": "sell", "step": 1, "reason": "A"}),
            Some("reason"),
        ),
        (
            "RegisterFloorBidder",
            json!({"billing": party, "paddle": 2}),
            Some("paddle"),
        ),
        (
            "RecordPayment",
            json!({"number": 1, "amount": sum, "method": "cash", "is_reversal": true}),
            Some("is_reversal"),
        ),
        (
            "UseDeposit",
            json!({"number": 1, "is_reversal": true}),
            Some("is_reversal"),
        ),
        (
            "Note",
            json!({"number": 1, "is_disputed": true, "is_reversal": true}),
            Some("is_reversal"),
        ),
        (
            "MarkSellersPaid",
            json!({"payouts": payouts, "is_reversal": true}),
            Some("is_reversal"),
        ),
        (
            "MarkSellersPaid",
            json!({"payouts": payouts, "is_repayment": true}),
            Some("is_repayment"),
        ),
    ];
    let mut hasher = Sha256::new();
    for (name, mut fields, new_field) in cases {
        let new = command(name, &fields);
        assert_eq!(new.since(), LEVEL_REPAIRS, "{name}");
        hasher.update(codec::encode(&Named(new)).expect("encodes"));
        if let Some(field) = new_field {
            fields.as_object_mut().expect("fields").remove(field);
            let old = command(name, &fields);
            assert!(old.since() <= LEVEL_COMPACT_BIDS, "{name}");
            assert!(!json!(old).to_string().contains(field), "{name}");
        }
    }
    assert_eq!(short_hash(hasher), "ce0d5bd889cbf919");
}

#[test]
fn the_state_for_repairs_keeps_its_names() {
    let mut room = live_sale(&json!({}), &[json!({}), json!({})]);
    room.add_desk_bidder(101);
    room.sell_next_to(1);
    room.run(HOST, "ChangeBuyer", json!({"lot": 1, "paddle": 101}));
    room.sell_next_to(1);
    room.act("keep_open");
    room.clerk("reopen", json!({"lot": 1})).expect("reopened");
    for action in ["floor_bid", "floor_bid", "floor_bid", "undo"] {
        room.act(action);
    }
    let names = "sparse_bidders is_kept_open resume_at last_closed has_repair_rules earlier_bids replaced_at is_undone \
                 buyer_changed previous_paddle paddle_number";
    for name in names.split(' ') {
        assert!(room.snapshot_has(name), "{name}");
    }

    let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
    room.transfer(1, 100);
    room.run(1, "Pay", json!({"number": 1}));
    let reversal =
        json!({"number": 1, "amount": money(100), "method": "cash", "is_reversal": true});
    room.run(HOST, "RecordPayment", reversal);
    for name in ["online", "is_reversal", "payment_reversal"] {
        assert!(room.snapshot_has(name), "{name}");
    }
}

#[test]
fn a_sale_from_before_the_repairs_replays_with_its_old_results() {
    let mut grid = TestGrid::new();
    (grid.rules, grid.hasher) = (LEVEL_COMPACT_BIDS, Some(Sha256::new()));
    let terms = json!({"deposit": null, "premium": [], "steps": [{"from": money(0), "step": money(1_000)}]});
    let lot = json!({"closing": "live", "consignor": "C1", "seller": null});
    let mut room = Room::on_grid(grid, &terms, &[lot.clone(), lot.clone(), lot]);
    (1..=2).for_each(|who| room.add_bidder(who, 1_000_000));
    room.bid_maximum(1, 1, 487_000);
    room.act("open");
    room.act_with("set_increment", 1_000_000);
    assert_eq!(cents(&room.act_with("floor_bid", 11_000)["price"]), 487_000);
    assert_eq!(room.clerk("set_increment", json!({})), Err("bad_request"));
    room.act("undo");
    room.act("sell");

    room.bid(2, 2, 33_333);
    assert_eq!(cents(&room.act("open")["ask"]), 34_333);
    room.act("floor_bid");
    room.act("floor_bid");
    room.run(HOST, "WithdrawBid", json!({"lot": 2, "paddle": 3}));
    assert_eq!(cents(&room.act("sell")["price"]), 33_333);
    room.bid_online(1, 2, 40_000);
    room.sell_next_to(2);
    room.clerk("reopen", json!({"lot": 1})).expect("reopened");
    room.act("sell");
    room.act("end_sale");

    room.transfer(1, 10_000);
    assert_eq!(
        room.try_run(HOST, "RecordPayment", refund(1, 10_000)),
        Err("bad_request")
    );
    room.run(MANAGER, "Credit", json!({"number": 1}));
    room.run(HOST, "RecordPayment", refund(1, 10_000));
    let partition = room.partition();
    let digest = room.grid.state(partition).view().digest().expect("encodes");
    room.grid.add_to_hash(digest.to_string().as_bytes());
    assert_eq!(
        short_hash(room.grid.hasher.take().expect("the hasher was set")),
        "d2142bcda012a0db"
    );
}
