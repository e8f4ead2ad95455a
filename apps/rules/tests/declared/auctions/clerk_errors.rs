//! The rules that keep a clerk's mistake from costing a bidder money.

use app_rules::accounts::person::MailKind::{
    BidCancelled, LeadingAgain, LotAwarded, LotRevoked, Outbid,
};
use serde_json::{Value, json};

use super::live::{live_sale, sale_of};
use super::room::{HOST, HOUR_MS, Room, cents, is_full_run};
use crate::declared::accounts::logins::wait;
use crate::declared::test_grid::{money, user};

/// The steps of the first lot as a stranger reads them, oldest first: the event, the price, and whether the step was undone.
fn public_steps(room: &mut Room) -> Value {
    let page = room.query(77, "Lot", json!({"lot": 1}));
    let steps = page["steps"].as_array().expect("a list").iter().rev();
    steps
        .map(|step| {
            json!([
                step["event"],
                step["price"]["amount"],
                step["is_undone"] == true
            ])
        })
        .collect()
}

fn withdraw(room: &mut Room, paddle: u32) {
    room.run(HOST, "WithdrawBid", json!({"lot": 1, "paddle": paddle}));
}

#[test]
fn a_maximum_answers_by_the_clerks_increment_up_to_five_published_ones() {
    for (increment, price) in [(500, 11_500), (5_000, 16_000), (1_000_000, 16_000)] {
        let mut room = sale_of(1);
        room.bid_maximum(1, 1, 487_000);
        room.act("open");
        room.act_with("set_increment", increment);
        assert_eq!(cents(&room.act_with("floor_bid", 11_000)["price"]), price);
    }
}

#[test]
fn an_undone_step_keeps_its_number_and_hides_the_proxy_bid_that_it_triggered() {
    let mut room = sale_of(1);
    room.bid_maximum(1, 1, 487_000);
    room.act("open");
    room.act_with("floor_bid", 487_000);
    room.act("fair_warning");
    room.act("sell");
    room.act("undo");
    assert_eq!(room.act("undo")["step"], 7);
    let expected = json!([
        ["bid", "100.00", false],
        ["called", "100.00", false],
        ["bid", null, true],
        ["fair_warning", null, false],
        ["ended", null, true],
        ["undone", null, false],
        ["undone", "100.00", false],
    ]);
    assert_eq!(public_steps(&mut room), expected);
    let own = room.query(1, "Own", json!({}));
    assert_eq!(cents(&own["lots"][0]["maximum"]), 487_000);
}

#[test]
fn a_withdrawn_bid_hides_its_proxy_bid_and_the_price_returns_despite_a_new_increment() {
    let mut room = sale_of(1);
    room.bid_maximum(1, 1, 487_000);
    room.act("open");
    room.act("floor_bid");
    room.act_with("set_increment", 5_000);
    room.act_with("floor_bid", 486_000);
    withdraw(&mut room, 4);
    assert_eq!(room.lead(1), json!(["120.00", 1, "absentee"]));
    let steps = public_steps(&mut room);
    assert_eq!(steps[2], json!(["bid", "120.00", false]));
    assert_eq!(steps[4], json!(["bid", null, true]));
}

#[test]
fn a_withdrawal_removes_one_bid_and_the_earlier_ones_stay_valid() {
    let mut room = sale_of(1);
    room.bid_maximum(1, 1, 15_000);
    room.act("open");
    for minor in [16_000, 48_000, 50_000] {
        room.act_with("floor_bid", minor);
    }
    room.clerk("sell", json!({"paddle": 2})).expect("sold");
    room.act("reopen");
    withdraw(&mut room, 2);
    assert_eq!(room.lead(1), json!(["480.00", 4, "floor"]));
    assert_eq!(room.mails(2), [LotAwarded, LotRevoked, BidCancelled]);
    let entry = room.last_correction();
    assert_eq!(
        json!([entry["kind"], entry["number"], entry["paddle"], entry["by"]]),
        json!(["bid_withdrawal", 1, 2, user(HOST)])
    );
    withdraw(&mut room, 4);
    assert_eq!(room.lead(1), json!(["160.00", 4, "floor"]));
    withdraw(&mut room, 4);
    assert_eq!(room.lead(1), json!(["100.00", 1, "absentee"]));
    assert_eq!(room.mails(1), [Outbid, LeadingAgain]);
}

#[test]
fn an_undone_bid_does_not_return_with_a_withdrawal_and_a_bidder_withdraws_all_their_bids() {
    let mut room = sale_of(1);
    for (who, minor) in [(1, 11_000), (2, 12_000), (1, 13_000)] {
        room.bid(who, 1, minor);
    }
    room.run(1, "WithdrawBid", json!({"lot": 1}));
    assert_eq!(
        room.query(1, "Own", json!({}))["lots"][0]["maximum"],
        Value::Null
    );
    room.act("open");
    room.act("floor_bid");
    room.act("floor_bid");
    room.act("undo");
    withdraw(&mut room, 4);
    assert_eq!(room.lead(1), json!(["120.00", 2, "absentee"]));
}

#[test]
fn asks_return_to_the_published_ladder() {
    let asks = |bands: &[(i64, i64)], price: i64| {
        let band = |&(from, step): &(i64, i64)| json!({"from": money(100 * from), "step": money(100 * step)});
        let steps: Vec<_> = bands.iter().map(band).collect();
        let mut room = live_sale(&json!({"steps": steps}), &[json!({})]);
        room.bid(1, 1, price);
        ["open", "floor_bid", "floor_bid"].map(|action| cents(&room.act(action)["ask"]) / 100)
    };
    assert_eq!(asks(&[(0, 20)], 34_001), [360, 380, 400]);
    let two_five_eight = [(0, 10), (200, 20), (220, 30), (280, 20)];
    assert_eq!(asks(&two_five_eight, 20_000), [220, 250, 280]);
    assert_eq!(asks(&two_five_eight, 23_333), [250, 280, 300]);
    assert_eq!(asks(&[(0, 5), (101, 25)], 10_500), [125, 150, 175]);
}

#[test]
fn a_whole_increment_drops_odd_cents_and_can_be_reset() {
    let mut room = sale_of(1);
    room.bid(1, 1, 33_333);
    room.act("open");
    assert_eq!(cents(&room.act_with("set_increment", 5_000)["ask"]), 38_300);
    let increment =
        |room: &mut Room, who| room.query(who, "Rings", json!({}))["rings"][0]["increment"].take();
    assert_eq!(cents(&increment(&mut room, HOST)), 5_000);
    assert_eq!(increment(&mut room, 1), Value::Null);
    assert_eq!(cents(&room.act("set_increment")["ask"]), 34_000);
    assert_eq!(cents(&room.act("undo")["ask"]), 38_300);
}

#[test]
fn a_user_is_notified_when_the_clerk_changes_their_bid_or_result() {
    let mut room = sale_of(2);
    room.act("open");
    room.bid_online(1, 1, 10_000);
    room.bid_online(2, 1, 11_000);
    room.act("undo");
    room.act("sell");
    assert_eq!(room.mails(2), [BidCancelled]);
    assert_eq!(room.mails(1), [LeadingAgain], "they watch the hammer");
    room.act("reopen");
    room.act("sell");
    assert_eq!(room.mails(1), [LeadingAgain, LotRevoked, LotAwarded]);
    room.act("open");
    room.clerk("phone_bid", json!({"paddle": 3})).expect("bid");
    room.act("sell");
    assert_eq!(room.mails(3), [LotAwarded], "the clerk may have mistyped");
}

#[test]
fn a_reopening_keeps_the_rings_place() {
    let mut room = sale_of(5);
    room.sell_next_to(1);
    room.act("open");
    room.act("skip");
    room.sell_next_to(1);
    assert_eq!(room.act("open")["lot"], 4);
    room.act("skip");
    room.clerk("reopen", json!({"lot": 1})).expect("reopened");
    room.act("sell");
    assert_eq!(room.ring(1)["next"], json!([4, 5, 2]));
}

#[test]
fn the_clerk_sees_when_the_sale_ends_and_can_keep_it_open() {
    let mut room = sale_of(1);
    let times = |room: &mut Room, who| {
        let ring = room.query(who, "Rings", json!({}))["rings"][0].take();
        ["sale_ends_at", "kept_open_until"]
            .map(|field| ring[field].as_str().map(|at| at[11..16].to_owned()))
    };
    let at = |time: &str| Some(time.to_owned());
    assert_eq!(times(&mut room, HOST), [None, None]);
    room.sell_next_to(1);
    assert_eq!(times(&mut room, HOST), [at("00:01"), None]);
    assert_eq!(times(&mut room, 1), [None, None]);
    room.act("keep_open");
    wait(&mut room.grid, 11 * HOUR_MS);
    room.act("reopen");
    room.act("sell");
    assert_eq!(times(&mut room, HOST), [at("12:00"), at("12:00")]);
    wait(&mut room.grid, HOUR_MS / 2);
    assert_eq!(room.stage(), "open");
    wait(&mut room.grid, HOUR_MS / 2);
    assert_eq!(room.stage(), "ended");
}

#[test]
fn a_full_message_queue_stops_no_hammer_and_loses_no_notification() {
    if !is_full_run() {
        return println!("only the full form fills the queue");
    }
    let mut room = sale_of(2);
    room.bid_maximum(1, 1, 10_000);
    room.act("open");
    let (layout, partition) = (room.grid.layout, room.partition());
    let mut users = (100..).map(user);
    let payer = users
        .find(|it| layout.partition_of(it.0) == partition)
        .expect("found");
    let payee = users
        .find(|it| layout.partition_of(it.0) != partition)
        .expect("found");
    room.grid.pay_in(payer, 100_000);
    room.grid.is_checked = false;
    while room.grid.transfer(payer, payee, 1).is_ok() {}
    let mut act = |mut fields: Value| {
        fields["step"] = room.ring(1)["step"].take();
        room.try_run(HOST, "RunRing", fields).map(drop)
    };
    assert_eq!(act(json!({"action": "floor_bid"})), Ok(()));
    assert_eq!(act(json!({"action": "undo"})), Err("overloaded"));
    assert_eq!(act(json!({"action": "sell", "paddle": 2})), Ok(()));
    room.deliver_all();
    assert_eq!(room.mails(2), [LotAwarded]);
}
