//! Receipts and seals: every accepted bid is sealed once, and nothing that rivals or SQL get shows a maximum.

use app_rules::LEVEL_RECEIPTS;
use app_rules::auctions::auction::Actor;
use app_rules::budget::SetBudget;
use grid_core::{Restore, Timestamp};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use super::live::{live_sale, sale_of};
use super::room::{GRID, HOST, MANAGER, Room, SALE, payload};
use crate::declared::test_grid::{TestGrid, money, restored, user};

fn commitment(receipt: &Value) -> Value {
    let text = receipt.as_str().expect("a receipt");
    hex::encode(Sha256::digest(["\0", text].concat())).into()
}

/// By the recursive definition of RFC 6962.
fn root(commitments: &[Value]) -> String {
    match commitments {
        [] => hex::encode(Sha256::digest([])),
        [one] => one.as_str().expect("hex").to_owned(),
        _ => {
            let (left, right) = commitments.split_at(commitments.len().next_power_of_two() / 2);
            let node = hex::decode(["01", &root(left), &root(right)].concat()).expect("hex");
            hex::encode(Sha256::digest(node))
        }
    }
}

fn line<'a>(receipt: &'a Value, name: &str) -> &'a str {
    let mut lines = receipt.as_str().expect("a receipt").lines();
    let found = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    found.expect(name)
}

fn timed_sale() -> Room {
    live_sale(&json!({}), &[json!({"closing": "timed"})])
}

impl Room {
    fn maximum_with_receipt(&mut self, who: u128, minor: i64) -> Value {
        let bid = json!({"lot": 1, "maximum": money(minor), "receipt": true});
        self.run(who, "Bid", bid)["receipt"].take()
    }

    fn receipts(&mut self, who: u128, mut fields: Value) -> Vec<Value> {
        fields["lot"] = 1.into();
        let page = self.query(who, "Receipts", fields)["receipts"].take();
        serde_json::from_value(page).expect("a list")
    }

    /// The first lot's seal and its commitments, which must have its root.
    #[track_caller]
    fn sealed(&mut self) -> (Value, Vec<Value>) {
        let mut commitments = Vec::new();
        loop {
            let mut page = self.query(9, "Seal", json!({"lot": 1, "skip": commitments.len()}));
            // A WebSocket reply has at most 128 KiB, and also holds the signed seal.
            assert!(page.to_string().len() < 120 << 10);
            let Value::Array(more) = page["commitments"].take() else {
                assert_eq!(page["seal"]["root"], root(&commitments), "{page}");
                return (page["seal"].take(), commitments);
            };
            commitments.extend(more);
        }
    }

    fn events(&self, variant: &str) -> Vec<Value> {
        let all = self.grid.changes.iter().flatten();
        let all = all.filter(|change| json!(change)["Domain"]["Saleroom"].get(variant).is_some());
        all.map(payload).collect()
    }
}

#[test]
fn a_changed_maximum_is_sealed_and_no_change_event_shows_it() {
    let mut room = timed_sale();
    let first = room.maximum_with_receipt(1, 20_000);
    room.grid.changes = Some(Vec::new());
    let raised = room.maximum_with_receipt(1, 77_777);
    let repeated = room.maximum_with_receipt(1, 77_777);
    assert_eq!(room.grid.changes, Some(Vec::new()));
    assert_ne!(line(&raised, "salt"), line(&repeated, "salt"));
    let fields = ["kind", "amount", "paddle", "step"].map(|name| line(&raised, name));
    assert_eq!(fields, ["maximum", "777.77 EUR", "1", line(&first, "step")]);
    room.bid(2, 1, 15_000);
    let open = room.query(2, "Seal", json!({"lot": 1}));
    assert_eq!(open, json!({"status": "not_yet"}));
    room.end();

    let partition = room.partition();
    *room.grid.state(partition) = restored(room.grid.state(partition));
    let own = room.receipts(1, json!({}));
    assert_eq!(own, [first, raised, repeated]);
    let all = [own, room.receipts(2, json!({}))].concat();
    let (seal, commitments) = room.sealed();
    assert_eq!(commitments, all.iter().map(commitment).collect::<Vec<_>>());
    let result = ["number", "size", "public_bids", "winner"].map(|name| &seal[name]);
    assert_eq!(json!(result), json!([1, 4, 2, 1]));
    assert_eq!(room.events("Sealed"), [seal]);
    let emitted = json!(room.grid.changes).to_string();
    let mut secrets = all.iter().map(|it| line(it, "salt")).chain(["777.77"]);
    assert_eq!(secrets.find(|secret| emitted.contains(secret)), None);
}

#[test]
fn bids_of_every_channel_stay_sealed_through_an_undo_a_reopening_and_a_new_buyer() {
    let mut room = sale_of(2);
    room.grid.changes = Some(Vec::new());
    let written = json!({"lot": 1, "paddle": 1, "maximum": money(11_000), "receipt": true});
    let written = room.run(HOST, "EnterWrittenBid", written)["receipt"].take();
    room.act("open");
    room.clerk("phone_bid", json!({"paddle": 2, "amount": money(12_000)}))
        .expect("accepted");
    assert_eq!(room.bid_online(3, 1, 10_000), "below_ask");
    assert_eq!(room.bid_online(3, 1, 50_000), "accepted");
    room.clerk("floor_bid", json!({"paddle": 2}))
        .expect("placed");
    room.act("undo");
    room.act("sell");
    let (first, before) = room.sealed();
    room.act("reopen");
    assert_eq!(
        room.query(9, "Seal", json!({"lot": 1}))["status"],
        "not_yet"
    );
    assert_eq!(room.bid_online(1, 1, 50_000), "accepted");
    room.act("sell");
    room.run(HOST, "ChangeBuyer", json!({"lot": 1, "paddle": 2}));

    let (_, commitments) = room.sealed();
    assert_eq!((commitments.len(), &commitments[..4]), (5, &before[..]));
    let seals = room.events("Sealed");
    let results = seals
        .iter()
        .map(|it| [&it["number"], &it["size"], &it["winner"]]);
    assert_eq!(
        json!(results.collect::<Vec<_>>()),
        json!([[1, 4, 3], [2, 5, 1], [3, 5, 2]])
    );
    let all = [1, 2, 3].map(|who| room.receipts(who, json!({}))).concat();
    let bids = all
        .iter()
        .map(|it| [line(it, "kind"), line(it, "amount")].join(" "));
    let expected = [
        "written 110.00",
        "online 140.00",
        "phone 120.00",
        "floor 140.00",
        "online 130.00",
    ];
    assert_eq!(
        bids.collect::<Vec<_>>(),
        expected.map(|bid| format!("{bid} EUR"))
    );
    assert!(all.iter().all(|it| commitments.contains(&commitment(it))));
    assert_eq!(all[0], written);
    let step = |receipt| line(receipt, "step").parse::<u64>().ok();
    assert!(step(&all[4]) < first["step"].as_u64() && first["step"].as_u64() < step(&all[1]));

    let for_staff = [1, 2].map(|paddle| room.receipts(HOST, json!({"paddle": paddle})));
    assert_eq!(for_staff, [vec![], all[2..4].to_vec()]);
    let rival = room.query(3, "Receipts", json!({"lot": 1, "paddle": 2}));
    assert_eq!(rival, "only the sale's staff and managers may");
}

#[test]
fn a_withdrawn_silent_bid_stays_sealed_and_a_lot_without_bids_has_an_empty_seal() {
    let silent = json!({"closing": "silent"});
    let mut room = live_sale(&json!({}), &[silent.clone(), silent]);
    room.bid(1, 1, 12_000);
    room.run(1, "WithdrawBid", json!({"lot": 1}));
    room.end();
    let (seal, commitments) = room.sealed();
    assert_eq!(commitments, [commitment(&room.receipts(1, json!({}))[0])]);
    assert_eq!(
        (&seal["state"], &seal["winner"]),
        (&json!("passed"), &Value::Null)
    );
    let empty = room.query(9, "Seal", json!({"lot": 2}));
    assert_eq!(empty["seal"]["root"], root(&[]));
}

#[test]
fn commitments_reach_sql_in_batches_and_clients_in_pages() {
    let mut room = timed_sale();
    (room.grid.changes, room.grid.is_checked) = (Some(Vec::new()), false);
    for more in 0..2_100 {
        let bid = json!({"lot": 1, "maximum": money(20_000 + more)});
        room.try_run(1, "Bid", bid).expect("accepted");
    }
    assert_eq!(room.events("Committed").len(), 8);
    room.end();
    let (_, commitments) = room.sealed();
    let mut emitted = Vec::new();
    for batch in room.events("Committed") {
        assert_eq!(batch["first"], emitted.len());
        emitted.extend_from_slice(batch["commitments"].as_array().expect("a list"));
    }
    assert_eq!((commitments.len(), &commitments), (2_100, &emitted));
    assert_eq!(room.receipts(1, json!({})).len(), 100);
    let last = room.receipts(1, json!({"skip": 2_099}));
    assert_eq!(
        last.iter().map(commitment).collect::<Vec<_>>(),
        emitted[2_099..]
    );
    room.grid.check();
}

#[test]
fn a_restore_changes_no_receipt_and_the_seal_records_it() {
    let mut room = timed_sale();
    let kept = room.maximum_with_receipt(1, 20_000);
    let state_at = Timestamp::from_millis(room.grid.now);
    let backup = room.grid.partitions.iter().map(restored).collect();
    let lost = room.maximum_with_receipt(2, 30_000);
    room.grid.partitions = backup;
    let grid = Uuid::from_u128(2);
    room.grid.restore = Some(Restore::new(grid, GRID, state_at, state_at, false));
    let later = room.maximum_with_receipt(3, 30_000);
    room.end();

    assert_ne!(line(&lost, "salt"), line(&later, "salt"));
    let grids = [&kept, &later].map(|receipt| line(receipt, "grid"));
    assert_eq!(grids, [GRID, grid].map(|id| id.to_string()));
    let (seal, commitments) = room.sealed();
    assert_eq!(commitments, [commitment(&kept), commitment(&later)]);
    let restore = json!({"from_grid": GRID, "complete_until": app_rules::Moment(state_at)});
    assert_eq!(
        (&seal["grid"], &seal["restores"]),
        (&json!(grid), &json!([restore]))
    );
}

#[test]
fn a_sale_from_before_the_upgrade_says_that_it_has_no_seals() {
    let mut grid = TestGrid::new();
    grid.rules = LEVEL_RECEIPTS - 1;
    let mut room = Room::on_grid(grid, &json!({"deposit": null}), &[json!({})]);
    room.add_bidder(1, 1);
    (room.grid.rules, room.grid.changes) = (LEVEL_RECEIPTS, Some(Vec::new()));
    assert_eq!(room.maximum_with_receipt(1, 20_000), Value::Null);
    room.end();
    assert_eq!(
        room.query(1, "Seal", json!({"lot": 1})),
        json!({"status": "no_seal"})
    );
    assert_eq!(
        room.query(1, "Receipts", json!({"lot": 1}))["has_receipts"],
        false
    );
    assert!(room.events("Sealed").is_empty());
}

#[test]
fn the_ledger_counts_towards_the_budget_also_for_the_clerk() {
    let mut room = sale_of(1);
    room.bid_maximum(1, 1, 20_000);
    let size = |room: &mut Room| {
        let state = room.grid.state(room.partition());
        state.space().domains().size_of(SALE).0
    };
    let before = size(&mut room);
    room.bid_maximum(1, 1, 21_000);
    assert_eq!(size(&mut room), before + 32);
    room.act("open");
    let (entity, bytes) = (SALE, Some(size(&mut room)));
    let manager = Actor::new(user(MANAGER), true);
    let set = room
        .grid
        .submit_as(manager, SetBudget { entity, bytes }.into());
    set.expect("in range");
    assert_eq!(room.clerk("floor_bid", json!({})), Err("entity_full"));
    room.act("sell");
    assert_eq!(room.sealed().0["size"], 2);
}
