//! Live lots: the clerk's actions, the four channels of bids, and the races between them.

use app_rules::LEVEL_LIVE_SALES;
use app_rules::accounts::person::MailKind;
use app_rules::domains::Command;
use serde_json::{Value, json};

use super::room::{DAY_MS, HOST, HOUR_MS, MANAGER, Room, SALE, SELLER, billing};
use crate::declared::accounts::logins::wait;
use crate::declared::test_grid::money;

/// A sale of live lots that start at 100.00 and rise by 10.00, in which the user n has paddle n, for n up to 3.
pub(super) fn live_sale(terms: &Value, lots: &[Value]) -> Room {
    let mut all = json!({"deposit": null, "premium": [], "steps": [{"from": money(0), "step": money(1_000)}]});
    all.as_object_mut()
        .expect("fields")
        .extend(terms.as_object().expect("fields").clone());
    let mut lots = lots.to_vec();
    for lot in lots.iter_mut().filter(|lot| lot["closing"].is_null()) {
        lot["closing"] = json!("live");
    }
    let mut room = Room::new(&all, &lots);
    (1..=3).for_each(|who| room.add_bidder(who, 1_000_000));
    room
}

pub(super) fn sale_of(lots: usize) -> Room {
    live_sale(&json!({}), &vec![json!({}); lots])
}

impl Room {
    pub(super) fn ring(&mut self, ring: usize) -> Value {
        self.query(1, "Rings", json!({}))["rings"][ring - 1].take()
    }

    /// A clerk's action on the ring's current step. Returns the lot's state.
    pub(super) fn clerk(&mut self, action: &str, mut fields: Value) -> Result<Value, &'static str> {
        let ring = fields["ring"].as_u64().unwrap_or(1) as usize;
        (fields["action"], fields["step"]) = (json!(action), self.ring(ring)["step"].take());
        let done = self.try_run(HOST, "RunRing", fields);
        self.deliver_all();
        done.map(|mut status| status["now"].take())
    }

    #[track_caller]
    pub(super) fn act(&mut self, action: &str) -> Value {
        self.clerk(action, json!({})).expect(action)
    }

    /// A clerk's action with an amount.
    #[track_caller]
    pub(super) fn act_with(&mut self, action: &str, minor: i64) -> Value {
        let fields = json!({"amount": money(minor)});
        self.clerk(action, fields).expect(action)
    }

    /// Opens the next lot, and sells it to a floor bidder at the first ask.
    #[track_caller]
    pub(super) fn sell_next_to(&mut self, paddle: u32) {
        self.act("open");
        self.act("floor_bid");
        self.clerk("sell", json!({"paddle": paddle})).expect("sold");
    }

    pub(super) fn bid_online(&mut self, who: u128, lot: u32, minor: i64) -> Value {
        let sent = json!({"sale_id": SALE, "lot": lot, "amount": money(minor), "step": 0});
        let received = json!({"sent": sent, "received_at": "1970-01-01T00:00:01Z"});
        self.run(who, "BidLive", received)["outcome"].take()
    }

    pub(super) fn bid_maximum(&mut self, who: u128, lot: u32, minor: i64) {
        self.run(who, "Bid", json!({"lot": lot, "maximum": money(minor)}));
    }

    /// The price, the leader and the leader's channel.
    pub(super) fn lead(&mut self, lot: u32) -> Value {
        let now = self.lot_status(lot);
        json!([
            now["price"]["amount"],
            now["leader"],
            now["live"]["channel"]
        ])
    }

    pub(super) fn stage(&mut self) -> Value {
        self.query(1, "Head", json!({}))["stage"].take()
    }
}

#[test]
fn four_channels_form_one_sequence_and_the_floor_bidder_gets_the_invoice() {
    let mut room = live_sale(&json!({"tax": "0"}), &[json!({})]);
    let walk_in = room.run(
        HOST,
        "RegisterFloorBidder",
        json!({"billing": billing("Flo")}),
    );
    assert_eq!(
        (&walk_in["paddle"], &walk_in["kind"]),
        (&json!(4), &json!("desk"))
    );
    room.bid_maximum(1, 1, 14_000);
    assert_eq!(room.bid_online(2, 1, 11_000), "not_open");
    wait(&mut room.grid, 3 * HOUR_MS);
    assert_eq!(
        room.act("open")["ask"],
        json!(money(11_000)),
        "no timer ends a live lot"
    );
    room.act("floor_bid");
    assert_eq!(room.lead(1), json!(["120.00", 1, "absentee"]));
    room.clerk("phone_bid", json!({"paddle": 3, "amount": money(14_000)}))
        .expect("a tie");
    assert_eq!(room.lead(1), json!(["140.00", 1, "absentee"]));
    assert_eq!(room.bid_online(2, 1, 50_000), "accepted");
    assert_eq!(room.lead(1), json!(["150.00", 2, "online"]), "at the ask");
    assert_eq!(room.mails(1).last(), Some(&MailKind::Outbid));
    assert_eq!(room.bid_online(2, 1, 16_000), "leading_already");
    room.act("floor_bid");
    room.act("floor_bid");
    assert_eq!(room.lead(1), json!(["170.00", 5, "floor"]));
    for (paddle, code) in [
        (json!(null), "bad_request"),
        (json!(5), "bad_request"),
        (json!(99), "not_found"),
    ] {
        assert_eq!(room.clerk("sell", json!({"paddle": paddle})), Err(code));
    }
    room.clerk("sell", json!({"paddle": 4})).expect("sold");
    room.act("end_sale");
    let page = room.invoice(1);
    assert_eq!(
        (&page["billing"]["name"], &page["invoice"]["total"]),
        (&json!("Flo"), &json!(money(17_000)))
    );
    room.transfer(1, 17_000);
    assert_eq!(room.invoice(1)["invoice"]["state"], "paid");
    room.grid.check();
}

#[test]
fn of_an_online_bid_a_floor_bid_and_the_hammer_on_one_step_only_the_first_counts() {
    for first in 0..3 {
        let mut room = live_sale(&json!({}), &[json!({}), json!({})]);
        room.act("open");
        room.bid_online(1, 1, 10_000);
        let step = room.act("fair_warning")["step"].take();
        let mut results = (first..first + 3).map(|turn| match turn % 3 {
            0 => room.bid_online(2, 1, 11_000) == "accepted",
            other => {
                let action = ["floor_bid", "sell"][other - 1];
                let done =
                    room.try_run(MANAGER, "RunRing", json!({"action": action, "step": step}));
                assert!(matches!(done, Ok(_) | Err("stale_step")), "{done:?}");
                done.is_ok()
            }
        });
        assert_eq!(
            [(); 3].map(|()| results.next()),
            [true, false, false].map(Some)
        );
        let phase = room.lot_status(1)["live"]["phase"].take();
        assert_eq!(phase, ["open", "open", "closed"][first]);
    }
}

#[test]
fn a_second_key_press_does_not_repeat_an_action() {
    let mut room = live_sale(&json!({}), &[json!({}), json!({})]);
    for action in [
        "open",
        "floor_bid",
        "floor_bid",
        "undo",
        "undo",
        "pause",
        "resume",
        "pass",
        "open",
        "skip",
    ] {
        let request = json!({"action": action, "step": room.ring(1)["step"]});
        assert_eq!(
            room.try_run(1, "RunRing", request.clone()),
            Err("forbidden")
        );
        room.run(HOST, "RunRing", request.clone());
        assert_eq!(
            room.try_run(HOST, "RunRing", request),
            Err("stale_step"),
            "{action}"
        );
    }
}

#[test]
fn the_clerk_cannot_cut_the_grace_time_short_and_an_outage_restarts_it() {
    let mut room = live_sale(&json!({"grace_ms": 3_000}), &[json!({}), json!({})]);
    let sell = |room: &mut Room| room.clerk("sell", json!({})).map(drop);
    let tick = |room: &mut Room, times| (0..times).for_each(|_| wait(&mut room.grid, 500));
    room.act("open");
    assert_eq!(room.clerk("pass", json!({})), Err("grace_time"));
    room.bid_online(1, 1, 10_000);
    room.act("fair_warning");
    tick(&mut room, 5);
    assert_eq!(sell(&mut room), Err("grace_time"));
    room.bid_online(2, 1, 11_000);
    tick(&mut room, 7);
    assert_eq!(
        sell(&mut room),
        Err("grace_time"),
        "the bid ended the warning"
    );
    room.act("fair_warning");
    wait(&mut room.grid, 4_000);
    assert_eq!(
        sell(&mut room),
        Err("grace_time"),
        "the partition had no leader"
    );
    tick(&mut room, 6);
    assert_eq!(sell(&mut room), Ok(()));
}

#[test]
fn the_clerk_sets_asks_and_increments_and_a_leader_can_meet_the_reserve() {
    let mut room = live_sale(&json!({}), &[json!({"reserve": money(20_000)})]);
    let set = |room: &mut Room, action, minor| room.clerk(action, json!({"amount": money(minor)}));
    room.act("open");
    set(&mut room, "set_ask", 5_000).expect("below the start");
    assert_eq!(room.bid_online(1, 1, 5_000), "accepted");
    assert_eq!(set(&mut room, "set_ask", 5_000), Err("bad_request"));
    assert_eq!(
        set(&mut room, "set_increment", 250).expect("set")["ask"],
        json!(money(5_250))
    );
    assert_eq!(room.bid_online(2, 1, 5_249), "below_ask");
    assert_eq!(room.clerk("sell", json!({})), Err("bad_request"));
    assert_eq!(
        set(&mut room, "fair_warning", 1),
        Err("bad_request"),
        "a field is never ignored"
    );
    room.act("pause");
    assert_eq!(room.bid_online(2, 1, 5_250), "paused");
    set(&mut room, "set_ask", 20_000).expect("while paused");
    room.act("resume");
    assert_eq!(room.bid_online(1, 1, 20_000), "accepted");
    assert_eq!(room.clerk("pass", json!({})), Err("bad_request"));
    assert_eq!(room.act("sell")["price"], json!(money(20_000)));
}

#[test]
fn limits_hold_for_every_channel_and_for_an_undo() {
    let mut room = live_sale(
        &json!({"limit": money(15_000)}),
        &[json!({}), json!({"closing": "timed"})],
    );
    room.act("open");
    room.bid_online(1, 1, 10_000);
    assert_eq!(
        room.clerk("floor_bid", json!({"paddle": 2, "amount": money(16_000)})),
        Err("over_limit")
    );
    room.clerk("floor_bid", json!({"amount": money(16_000)}))
        .expect("unidentified");
    assert_eq!(room.bid_online(2, 1, 17_000), "over_limit");
    assert_eq!(room.clerk("sell", json!({"paddle": 2})), Err("over_limit"));
    assert_eq!(room.clerk("skip", json!({})), Err("bad_request"));
    room.bid(1, 2, 10_000);
    assert_eq!(room.clerk("undo", json!({})), Err("over_limit"));
    room.run(HOST, "SetLimit", json!({"paddle": 1}));
    room.act("undo");
    assert_eq!(room.lead(1), json!(["100.00", 1, "online"]));
    room.register(SELLER, "wallet");
    assert_eq!(
        room.clerk("floor_bid", json!({"paddle": 5})),
        Err("bad_request")
    );
}

#[test]
fn the_last_lot_can_be_reopened_for_a_minute_and_its_absentee_maximum_still_bids() {
    let mut room = live_sale(&json!({}), &[json!({})]);
    room.bid_maximum(1, 1, 77_777);
    room.act("open");
    room.act("sell");
    assert_eq!(room.bid_online(2, 1, 11_000), "not_open");
    wait(&mut room.grid, 59_000);
    room.act("reopen");
    wait(&mut room.grid, 5_000);
    assert_eq!(room.bid_online(2, 1, 11_000), "accepted");
    assert_eq!(room.lead(1), json!(["120.00", 1, "absentee"]));
    room.act("sell");
    wait(&mut room.grid, 60_000);
    assert_eq!(room.stage(), "ended");
    assert_eq!(
        room.query(1, "Own", json!({}))["lots"][0]["maximum"],
        json!(money(12_000))
    );
    for action in ["undo", "reopen"] {
        assert_eq!(room.clerk(action, json!({})), Err("bad_request"));
    }
}

#[test]
fn an_undo_corrects_a_mistyped_paddle_unless_the_lot_has_an_invoice() {
    let mut room = live_sale(&json!({}), &[json!({}), json!({})]);
    room.run(HOST, "RunLot", json!({"lot": 2, "act": "hold_back"}));
    room.act("open");
    room.act("floor_bid");
    room.clerk("sell", json!({"paddle": 1})).expect("sold");
    room.act("undo");
    room.clerk("sell", json!({"paddle": 2}))
        .expect("sold again");
    assert_eq!(room.query(1, "Own", json!({}))["used"], json!(money(0)));
    wait(&mut room.grid, 60_000);
    assert_eq!(
        (room.invoice(1)["invoice"]["paddle"].take(), room.stage()),
        (json!(2), json!("open"))
    );
    assert_eq!(room.clerk("undo", json!({})), Err("bad_request"));
}

#[test]
fn rings_run_side_by_side_and_skipped_lots_come_last() {
    let lots = [
        json!({}),
        json!({"ring": 2}),
        json!({"closing": "timed"}),
        json!({}),
        json!({}),
    ];
    let mut room = live_sale(&json!({}), &lots);
    assert_eq!(room.act("open")["lot"], 1);
    assert_eq!(
        room.clerk("open", json!({"ring": 2})).expect("open")["lot"],
        2
    );
    assert_eq!(room.clerk("open", json!({})), Err("bad_request"));
    room.bid_online(1, 1, 10_000);
    let absentee = json!({"lot": 1, "maximum": money(50_000)});
    assert_eq!(room.try_run(2, "Bid", absentee.clone()), Err("bad_request"));
    assert_eq!(
        room.edit(json!({"label": "1", "ring": 2})),
        Err("bad_request")
    );
    room.act("skip");
    room.run(2, "Bid", absentee);
    assert_eq!(room.ring(1)["next"], json!([4, 5, 1]));
    for lot in [2, 3] {
        assert_eq!(room.clerk("open", json!({"lot": lot})), Err("bad_request"));
    }
    room.clerk("open", json!({"lot": 5})).expect("a jump");
    room.act("pass");
    assert_eq!(room.ring(1)["next"], json!([1, 4]));
    room.reach_first_end();
    assert_eq!(room.lot_status(3)["state"], "passed");
    wait(&mut room.grid, 7 * DAY_MS);
    assert_eq!(
        (room.lot_status(1)["state"].take(), room.stage()),
        (json!("withdrawn"), json!("ended"))
    );
}

#[test]
fn a_timed_lot_that_becomes_live_needs_the_feature_level_and_loses_its_timer() {
    let mut room = Room::new(&json!({}), &[json!({})]);
    let lot = json!({"label": "1", "closing": "live"});
    let command = json!({"Saleroom": {"EditLots": {"sale_id": SALE, "lots": [lot]}}});
    let command: Command = serde_json::from_value(command).expect("a command");
    assert_eq!(command.since(), LEVEL_LIVE_SALES);
    room.edit(lot).expect("it has no bids");
    room.reach_first_end();
    assert_eq!(room.lot_status(1)["live"]["phase"], "waiting");
}
