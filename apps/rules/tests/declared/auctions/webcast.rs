//! The parts of a live sale beside the bidding: messages, the pace, late bids, streams and recordings.

use serde_json::{Value, json};

use super::live::sale_of;
use super::room::{HOST, MANAGER, Room};
use crate::declared::accounts::logins::wait;
use crate::declared::test_grid::{money, user};

#[test]
fn only_the_staff_sets_a_message_or_a_stream_and_a_stream_is_https() {
    let mut room = sale_of(1);
    let message = json!({"text": "Lot 7 is withdrawn"});
    assert_eq!(
        room.try_run(1, "Announce", message.clone()),
        Err("forbidden")
    );
    room.run(HOST, "Announce", message);
    let stream = |url: &str| json!({"url": url});
    assert_eq!(
        room.try_run(1, "SetStream", stream("https://tv.example/a")),
        Err("forbidden")
    );
    for wrong in [
        "javascript:alert(1)",
        "http://tv.example/a",
        "https://",
        "https://a:b@tv.example/",
        "https://tv.example/a b",
    ] {
        assert_eq!(
            room.try_run(HOST, "SetStream", stream(wrong)),
            Err("bad_request"),
            "{wrong}"
        );
    }
    room.run(HOST, "SetStream", stream(" https://tv.example/a "));
    let notices = room.ring(1)["notices"].take();
    assert_eq!(notices["message"]["text"], "Lot 7 is withdrawn");
    assert_eq!(notices["stream_url"], "https://tv.example/a");
    assert_eq!(
        room.ring(1)["step"],
        0,
        "a message must not make the clerk's step stale"
    );
    room.run(HOST, "Announce", json!({}));
    assert_eq!(room.run(HOST, "SetStream", json!({})), json!({}));
}

#[test]
fn the_clerk_sees_the_first_valid_bid_that_fell_with_the_hammer() {
    let mut room = sale_of(2);
    let late_bid = |room: &mut Room| room.ring(1)["notices"]["late_bid"].take();
    room.act("open");
    room.bid_online(1, 1, 10_000);
    room.act("sell");
    for (who, minor) in [(1, 11_000), (2, 10_000)] {
        assert_eq!(room.bid_online(who, 1, minor), "not_open");
        assert_eq!(late_bid(&mut room), Value::Null, "the leader's, or too low");
    }
    room.bid_online(2, 1, 11_000);
    room.bid_online(3, 1, 11_000);
    let late = late_bid(&mut room);
    assert_eq!(
        (&late["paddle"], &late["amount"]),
        (&json!(2), &json!(money(11_000)))
    );
    room.act("reopen");
    assert_eq!(late_bid(&mut room), Value::Null);
    assert_eq!(room.bid_online(2, 1, 11_000), "accepted");
}

#[test]
fn a_bid_that_fell_with_the_hammer_is_shown_until_the_next_hammer() {
    let mut room = sale_of(3);
    let late_lot = |room: &mut Room| room.ring(1)["notices"]["late_bid"]["lot"].take();
    room.sell_next_to(1);
    room.act("open");
    assert_eq!(room.bid_online(2, 1, 11_000), "not_open");
    room.act("fair_warning");
    assert_eq!(late_lot(&mut room), 1);
    room.act("pass");
    room.bid_online(2, 1, 11_000);
    assert_eq!(late_lot(&mut room), Value::Null);
}

#[test]
fn a_bidder_learns_how_far_their_lot_is_and_a_break_does_not_count_towards_the_pace() {
    let mut room = sale_of(6);
    room.bid_maximum(2, 6, 20_000);
    for took_ms in [20_000, 3_600_000, 0] {
        room.act("open");
        room.act("pass");
        wait(&mut room.grid, took_ms);
    }
    let rings = room.query(2, "Rings", json!({}));
    assert_eq!(rings["own"], json!([{"lot": 6, "ring": 1, "ahead": 2}]));
    let ring = &rings["rings"][0];
    assert_eq!(ring["pace_ms"].as_u64().map(|ms| ms / 1_000), Some(20));
    assert_eq!(
        (&ring["waiting"], &ring["clerk"]),
        (&json!(3), &Value::Null)
    );
    let for_staff = room.query(HOST, "Rings", json!({}));
    assert_eq!(for_staff["own"], Value::Null);
    assert_eq!(for_staff["rings"][0]["clerk"], json!(user(HOST)));
}

#[test]
fn only_a_manager_logs_a_recording_and_its_name_is_no_path() {
    let mut room = sale_of(1);
    let recording = |file: &str| {
        let at = "2027-01-01T00:00:00Z";
        json!({"ring": 1, "file": file, "started_at": at, "ended_at": at, "bytes": 9, "sha256": "ab".repeat(32)})
    };
    assert_eq!(
        room.try_run(HOST, "LogRecording", recording("1-0.mp4")),
        Err("forbidden")
    );
    for wrong in ["../1-0.mp4", "a/b.mp4", "..", ""] {
        assert_eq!(
            room.try_run(MANAGER, "LogRecording", recording(wrong)),
            Err("bad_request"),
            "{wrong}"
        );
    }
    room.run(MANAGER, "LogRecording", recording("1-0.mp4"));
}
