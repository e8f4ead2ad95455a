//! A waiting room follows its on-sale: stopped, moved, cancelled, sold out, and in presale.

use app_rules::ids::Actor;
use app_rules::ticketing::box_office::Rejection::WaitingRoomRequired;
use app_rules::ticketing::order::CancelEvent;
use app_rules::ticketing::waiting_room::{
    self, EntryStatus, NewRoom, Phase, PlaceView, Rejection, RoomView, SecretChoice,
};
use app_rules::{Answer, Command, LEVEL_FAIR_ON_SALE, Moment, Query, Reply, Unit, UserId};
use grid_core::{Space as _, Timestamp};
use serde_json::json;

use super::orders::{EVENT, HOLD_MS, grid_with_seats_at_level, host};
use super::theatre::Theatre;
use crate::declared::archive::{query_partition, run};
use crate::declared::test_grid::user;

pub(super) const PASS_MS: u64 = 120_000;
const HOUR_MS: u64 = 3_600_000;

fn at(ms: u64) -> Moment {
    Moment(Timestamp::from_millis(ms))
}

impl Theatre {
    /// One row, with at most four seats for a buyer.
    pub(super) fn with_seats(seats: u32) -> Self {
        Self(grid_with_seats_at_level(Unit::RULES, seats))
    }

    /// A room that admits one user a second, and gives a pass for every unsold seat.
    pub(super) fn add_room(&mut self, opens_at: Option<u64>) {
        let room = Box::new(NewRoom {
            event_id: EVENT,
            opens_at: opens_at.map(Timestamp::from_millis),
            rate_per_minute: 60,
            pass_ms: PASS_MS,
            oversubscription_percent: 400,
            entries_max: 10_000,
            secret: SecretChoice::Kept([5; 32]),
            salt: [6; 32],
        });
        let by = Actor::new(host(), false);
        let created = self.run_room(waiting_room::Command::Create { by, room });
        created.expect("a valid room");
    }

    pub(super) fn run_room(
        &mut self,
        command: waiting_room::Command,
    ) -> Result<waiting_room::Reply, Rejection> {
        match run(&mut self.0, EVENT.0, Command::WaitingRoom(command)) {
            Reply::WaitingRoom(reply) => reply,
            other => panic!("{other:?}"),
        }
    }

    fn join(&mut self, user: UserId) -> Result<waiting_room::Reply, Rejection> {
        let event_id = EVENT;
        self.run_room(waiting_room::Command::Join { event_id, user })
    }

    pub(super) fn room_and_place(&mut self, user: UserId) -> (RoomView, Option<PlaceView>) {
        let (event_id, users) = (EVENT, vec![user]);
        let query = Query::WaitingRoom(waiting_room::Query::Places { event_id, users });
        match query_partition(&mut self.0, EVENT.0, &query) {
            Answer::WaitingRoom(waiting_room::Answer::Places(Some((room, mut places)))) => {
                (*room, places.remove(0))
            }
            other => panic!("{other:?}"),
        }
    }

    pub(super) fn status(&mut self, user: UserId) -> Option<EntryStatus> {
        self.room_and_place(user).1.map(|place| place.standing)
    }

    /// How long the user's pass is still valid.
    pub(super) fn pass_ms(&mut self, user: UserId) -> Option<u64> {
        match self.status(user)? {
            EntryStatus::Admitted { expires_at } => Some(expires_at.as_millis() - self.0.now),
            _ => None,
        }
    }

    fn room(&mut self) -> RoomView {
        self.room_and_place(host()).0
    }

    /// An open room in which the first user has a pass and the second waits.
    fn with_queue(mut self) -> Self {
        self.add_room(None);
        self.wait(1);
        for number in [1, 2] {
            self.join(user(number)).expect("a place");
        }
        while self.pass_ms(user(1)).is_none() {
            self.wait(100);
        }
        assert_eq!(self.status(user(2)), Some(EntryStatus::Waiting));
        self
    }
}

#[test]
fn a_stopped_on_sale_admits_nobody_and_passes_begin_anew_when_it_continues() {
    let mut theatre = Theatre::with_seats(40).with_queue();
    theatre.edit(json!({"sale": "close"}));
    for _ in 0..4 {
        theatre.wait(PASS_MS - 1_000);
        theatre.restart();
    }
    assert_eq!(theatre.status(user(2)), Some(EntryStatus::Waiting));
    theatre.edit(json!({"sale": "open"}));
    assert_eq!(theatre.pass_ms(user(1)), Some(PASS_MS));
    theatre.wait(1_100);
    assert!(theatre.pass_ms(user(2)).is_some());
    theatre.wait(PASS_MS);
    assert_eq!(theatre.status(user(1)), Some(EntryStatus::Expired));
}

#[test]
fn the_draw_moves_with_the_start_of_the_on_sale() {
    let mut theatre = Theatre::with_seats(40);
    theatre.edit(json!({"on_sale_at": at(2 * HOUR_MS)}));
    theatre.add_room(None);
    theatre.join(user(1)).expect("a place");
    for start_ms in [5 * HOUR_MS, 3 * HOUR_MS] {
        theatre.edit(json!({"on_sale_at": at(start_ms)}));
        assert_eq!(theatre.room().opens_at, at(start_ms).0);
    }
    theatre.wait(2 * HOUR_MS);
    assert_eq!(theatre.room().phase, Phase::Gathering);
    theatre.wait(HOUR_MS);
    theatre.wait(1_100);
    assert!(theatre.pass_ms(user(1)).is_some());
}

#[test]
fn an_open_room_waits_for_an_on_sale_that_was_postponed() {
    let mut theatre = Theatre::with_seats(40).with_queue();
    theatre.edit(json!({"on_sale_at": at(HOUR_MS)}));
    theatre.wait(HOUR_MS - theatre.0.now - 1_000);
    assert_eq!(theatre.status(user(2)), Some(EntryStatus::Waiting));
    theatre.wait(1_000);
    assert!(theatre.pass_ms(user(1)) > Some(PASS_MS - 1_000));
}

#[test]
fn a_cancelled_event_admits_nobody_and_takes_no_joins() {
    let mut theatre = Theatre::with_seats(40).with_queue();
    let cancelled = theatre.submit::<CancelEvent>(host(), json!({}));
    cancelled.expect("the host may");
    theatre.restart();
    theatre.wait(2 * PASS_MS);
    assert_eq!(theatre.status(user(1)), Some(EntryStatus::Expired));
    assert_eq!(theatre.status(user(2)), Some(EntryStatus::Waiting));
    assert_eq!(theatre.join(user(3)), Err(Rejection::EventCancelled));
}

#[test]
fn nobody_is_admitted_while_every_unsold_seat_is_on_hold() {
    let mut theatre = Theatre::with_seats(4).with_queue();
    theatre.hold(user(1), json!({"quantity": 4})).expect("free");
    theatre.wait(HOLD_MS - 1_000);
    assert_eq!(theatre.status(user(2)), Some(EntryStatus::Waiting));
    theatre.wait(1_000);
    theatre.wait(10_000);
    assert!(theatre.pass_ms(user(2)).is_some());
}

#[test]
fn a_presale_code_needs_no_pass_until_the_on_sale_starts() {
    let mut theatre = Theatre::with_seats(40);
    let codes = json!([{"code": "FANS", "early": true}]);
    theatre.edit(json!({"on_sale_at": at(HOUR_MS), "codes": codes}));
    theatre.add_room(None);
    let with_code = json!({"quantity": 1, "code": "FANS"});
    let without = theatre.hold(user(1), json!({"quantity": 1}));
    assert_eq!(without, Err(WaitingRoomRequired));
    theatre.hold(user(1), with_code.clone()).expect("presale");
    theatre.wait(HOUR_MS);
    assert_eq!(theatre.hold(user(2), with_code), Err(WaitingRoomRequired));
}

#[test]
fn the_upgrade_halts_the_room_of_an_on_sale_that_was_stopped_before() {
    let grid = grid_with_seats_at_level(LEVEL_FAIR_ON_SALE - 1, 40);
    let mut theatre = Theatre(grid).with_queue();
    theatre.edit(json!({"sale": "close"}));
    theatre.0.rules = LEVEL_FAIR_ON_SALE;
    theatre.wait(1);
    theatre.wait(2 * PASS_MS);
    assert!(theatre.pass_ms(user(1)).is_some());
    assert_eq!(theatre.status(user(2)), Some(EntryStatus::Waiting));
}
