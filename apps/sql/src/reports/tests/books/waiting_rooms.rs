//! A waiting room whose visitors leave, buy, return their pass or let it expire.

use serde_json::json;
use uuid::Uuid;

use super::driver::{CUSTOMERS, Driver, HOST, customer};
use super::expected::{Expected, minute};
use super::tickets::Event;

const PASS_MS: u64 = 60_000;

pub(super) struct Room {
    event_id: Uuid,
    /// The time of each occurrence, and the column that counts it.
    tally: Vec<(u64, &'static str)>,
}

impl Room {
    /// Must start on a full minute, so that all admissions fall into that minute.
    pub(super) fn play(grid: &mut Driver, event: &mut Event) -> Self {
        let (event_id, start) = (event.id, grid.now);
        let room = json!({"event_id": event_id, "opens_at": start + 1_000, "rate_per_minute": 6_000, "pass_ms": PASS_MS,
            "oversubscription_percent": 1_000, "entries_max": 100, "secret": {"Kept": vec![1; 32]}, "salt": vec![2; 32]});
        grid.call(
            HOST,
            "WaitingRoom/Create",
            json!({"by": {"user": HOST, "is_manager": true}, "room": room}),
        );
        event.has_waiting_room = true;
        let (mut tally, mut admitted) = (Vec::new(), Vec::new());
        for user in (0..CUSTOMERS).map(customer) {
            event.call(grid, user, "WaitingRoom/Join", json!({"user": user}));
            tally.push((start, "joined"));
            if grid.one_in(4) {
                event.call(grid, user, "WaitingRoom/Leave", json!({"user": user}));
                tally.push((start, "left_waiting"));
            } else {
                tally.push((start, "admitted"));
                admitted.push(user);
            }
        }
        grid.wait(5_000);
        for user in admitted {
            let outcome = grid.pick(&[
                (start, "bought"),
                (start, "given_back"),
                (start + PASS_MS, "expired"),
            ]);
            if outcome.1 == "bought" {
                let hold = event.hold(grid, user).expect("free seats");
                event.buy_in_shop(grid, hold);
            } else if outcome.1 == "given_back" {
                event.call(grid, user, "WaitingRoom/Leave", json!({"user": user}));
            }
            tally.push(outcome);
        }
        Self { event_id, tally }
    }

    pub(super) fn expect(&self, expected: &mut Expected) {
        for &(at, column) in &self.tally {
            expected
                .row("waiting_rooms", json!({"event_id": self.event_id}))
                .add(column, 1);
            expected
                .row(
                    "waiting_room_minutes",
                    json!({"event_id": self.event_id, "minute": minute(at)}),
                )
                .add(column, 1);
        }
    }
}
