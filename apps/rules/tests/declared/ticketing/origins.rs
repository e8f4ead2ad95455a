//! The limits of one network address or mailbox, transfers of places, and the staff's view and removal of origins.

use app_rules::ticketing::box_office::{self, SeatRequest};
use app_rules::ticketing::order::Checkout;
use app_rules::ticketing::origin::{
    BuyerRequest, GUESTS_PER_ADDRESS_DEFAULT, Origin, OriginsQuery, RemoveOrigin, Wanted,
};
use app_rules::ticketing::waiting_room::{self, EntryStatus, JOINS_PER_BUYER_MAX, PlaceView};
use app_rules::{Command, HoldId, Named, Reply};
use proptest::prelude::*;
use serde_json::{Value, json};
use uuid::Uuid;

use super::orders::{EVENT, HOLD_MS, STARTS_MS, check_out, host};
use super::rooms::PASS_MS;
use super::theatre::Theatre;
use crate::declared::archive::run;
use crate::declared::test_grid::user;

const CONFIRM: &str = "email_confirmation_needed";
const FLAT: Uuid = Uuid::from_u128(0xa1);
const ANN: Origin = Origin::Mailbox(Uuid::from_u128(0xb1));

const fn guest_of(id: Uuid) -> Origin {
    Origin::Address {
        id,
        can_confirm: true,
    }
}

/// The code of an origin's rejection, or the `Debug` text of another.
fn reason(reply: &Reply) -> String {
    match reply {
        Reply::Domain(Named(Err(rejection))) => rejection.code().to_owned(),
        Reply::BoxOffice(Err(rejection)) => format!("{rejection:?}"),
        Reply::WaitingRoom(Err(rejection)) => format!("{rejection:?}"),
        Reply::WaitingRoom(Ok(waiting_room::Reply::Unconfirmed)) => CONFIRM.to_owned(),
        other => panic!("{other:?}"),
    }
}

impl Theatre {
    fn request(&mut self, number: u128, origin: Origin, wanted: Wanted) -> Reply {
        let request = BuyerRequest {
            event_id: EVENT,
            user: user(number),
            origin,
            wanted,
        };
        run(&mut self.0, EVENT.0, Command::Buyer(Box::new(request)))
    }

    fn hold_from(&mut self, number: u128, origin: Origin, seats: u32) -> Result<HoldId, String> {
        let seats = SeatRequest {
            quantity: Some(seats),
            ..SeatRequest::default()
        };
        match self.request(number, origin, Wanted::Seats(seats)) {
            Reply::BoxOffice(Ok(box_office::Reply::Held { hold_id, .. })) => Ok(hold_id),
            other => Err(reason(&other)),
        }
    }

    fn place(&mut self, number: u128, origin: Origin, wanted: Wanted) -> Result<PlaceView, String> {
        match self.request(number, origin, wanted) {
            Reply::WaitingRoom(Ok(waiting_room::Reply::Joined(place))) => Ok(place),
            other => Err(reason(&other)),
        }
    }

    fn join_from(&mut self, number: u128, origin: Origin) -> Result<PlaceView, String> {
        self.place(number, origin, Wanted::Place { may_reserve: true })
    }

    fn take_over(&mut self, number: u128, place: &PlaceView) -> Result<PlaceView, String> {
        let wanted = Wanted::Transfer(place.number, place.pseudonym);
        self.place(number, guest_of(Uuid::max()), wanted)
    }

    fn leave(&mut self, number: u128) -> bool {
        let (event_id, user) = (EVENT, user(number));
        let left = self.run_room(waiting_room::Command::Leave { event_id, user });
        left.is_ok()
    }

    fn origins(&mut self) -> Value {
        self.query::<OriginsQuery>(host(), json!({}))["origins"].take()
    }
}

fn with_share(guests: u32) -> Theatre {
    let mut theatre = Theatre::with_seats(40);
    theatre.edit(json!({"guests_per_address": guests}));
    theatre
}

fn rejected<T>(code: &str) -> Result<T, String> {
    Err(code.to_owned())
}

#[test]
fn guests_beyond_the_share_of_their_address_need_a_mailbox_or_an_idle_slot() {
    let mut theatre = with_share(2);
    for number in [1, 2, 1] {
        theatre.hold_from(number, guest_of(FLAT), 1).expect("held");
    }
    theatre.restart();
    assert_eq!(theatre.hold_from(3, guest_of(FLAT), 1), rejected(CONFIRM));
    assert_eq!(
        theatre.hold_from(3, Origin::Registered, 1),
        rejected(CONFIRM)
    );
    theatre.hold_from(3, ANN, 1).expect("confirmed");
    theatre.hold_from(4, Origin::Unlimited, 1).expect("exempt");
    theatre.wait(HOLD_MS);
    let later = theatre.hold_from(5, guest_of(FLAT), 1);
    later.expect("the first guests have nothing any more");
}

#[test]
fn a_grid_without_mail_has_the_generous_cap_whatever_the_share() {
    let mut theatre = with_share(2);
    theatre.add_room(Some(STARTS_MS));
    theatre.0.is_checked = false;
    let origin = Origin::Address {
        id: FLAT,
        can_confirm: false,
    };
    for number in 0..GUESTS_PER_ADDRESS_DEFAULT {
        let joined = theatre.join_from(2_000 + u128::from(number), origin);
        joined.expect("within the cap");
    }
    assert_eq!(theatre.join_from(1, origin), rejected("too_many_buyers"));
}

#[test]
fn a_guest_who_confirms_keeps_the_rank_of_their_arrival() {
    let mut theatre = with_share(1);
    theatre.add_room(None);
    theatre.wait(1);
    theatre.join_from(1, guest_of(FLAT)).expect("a place");
    assert_eq!(theatre.join_from(2, guest_of(FLAT)), rejected(CONFIRM));
    let behind = theatre.join_from(3, Origin::Unlimited).expect("a place");
    theatre.restart();
    let confirmed = theatre.join_from(2, ANN).expect("a place");
    assert_eq!((confirmed.rank, behind.rank), (Some(1), Some(2)));
}

#[test]
fn an_unconfirmed_guest_is_not_in_the_draw() {
    let mut theatre = with_share(0);
    theatre.add_room(Some(STARTS_MS));
    assert_eq!(theatre.join_from(1, guest_of(FLAT)), rejected(CONFIRM));
    assert_eq!(theatre.room_and_place(user(1)).0.entries, 0);
}

#[test]
fn leaving_and_joining_again_neither_fills_the_room_nor_frees_the_share() {
    let mut theatre = with_share(1);
    theatre.add_room(Some(STARTS_MS));
    for _ in 0..JOINS_PER_BUYER_MAX {
        for (number, origin) in [(1, guest_of(FLAT)), (2, Origin::Unlimited)] {
            theatre.join_from(number, origin).expect("a place");
            assert!(theatre.leave(number));
        }
    }
    theatre.restart();
    for (number, origin) in [(1, guest_of(FLAT)), (2, Origin::Unlimited)] {
        assert_eq!(
            theatre.join_from(number, origin),
            rejected("too_many_joins")
        );
    }
    assert_eq!(theatre.join_from(3, guest_of(FLAT)), rejected(CONFIRM));
}

#[test]
fn confirmed_buyers_have_one_place_and_one_seat_limit_for_each_mailbox() {
    let mut theatre = Theatre::with_seats(40);
    theatre.edit(json!({"confirmed_buyers": true}));
    for origin in [guest_of(FLAT), Origin::Registered, Origin::Unlimited] {
        assert_eq!(theatre.hold_from(1, origin, 1), rejected(CONFIRM));
    }
    theatre.hold_from(1, ANN, 3).expect("held");
    let beyond = theatre.hold_from(2, ANN, 2);
    assert_eq!(beyond, rejected("TooManySeats { limit: 4, has: 3 }"));
    theatre.add_room(Some(STARTS_MS));
    theatre.join_from(1, ANN).expect("a place");
    assert_eq!(theatre.join_from(2, ANN), rejected("mailbox_has_place"));
}

#[test]
fn a_transferred_place_keeps_its_turn_and_its_name_in_the_draw() {
    let mut theatre = with_share(1);
    theatre.add_room(Some(10_000));
    let place = theatre.join_from(1, guest_of(FLAT)).expect("a place");
    assert_eq!(theatre.take_over(2, &place), Ok(place.clone()));
    assert_eq!(theatre.status(user(1)), None);
    assert_eq!(theatre.join_from(1, guest_of(FLAT)), rejected(CONFIRM));
    let mut forged = place.clone();
    forged.pseudonym[0] ^= 1;
    assert_eq!(theatre.take_over(3, &forged), rejected("NotInRoom"));
    theatre.wait(10_000);
    theatre.wait(1_100);
    theatre.restart();
    theatre.take_over(3, &place).expect("a pass moves too");
    let former = theatre.hold_from(2, Origin::Unlimited, 1);
    assert_eq!(former, rejected("WaitingRoomRequired"));
    theatre.hold_from(3, guest_of(FLAT), 1).expect("admitted");
    assert_eq!(theatre.take_over(4, &place), rejected("place_in_use"));
}

#[test]
fn one_buyer_has_at_most_two_checkouts_in_the_queue() {
    let mut theatre = Theatre::with_seats(40);
    let holds = [(); 3].map(|()| theatre.hold_from(1, guest_of(FLAT), 1).expect("held"));
    check_out(&mut theatre.0, user(1), holds[0]);
    check_out(&mut theatre.0, user(1), holds[1]);
    let third = theatre.submit::<Checkout>(user(1), json!({"hold_id": holds[2]}));
    assert!(third.is_err_and(|why| why.contains("QueueFull")));
}

#[test]
fn the_staff_sees_the_largest_origin_first_and_removes_its_places_and_holds() {
    let mut theatre = Theatre::with_seats(40);
    theatre.add_room(None);
    theatre.wait(1);
    for (number, origin) in [(1, guest_of(FLAT)), (2, guest_of(FLAT)), (3, ANN)] {
        theatre.join_from(number, origin).expect("a place");
    }
    theatre.wait(1_100);
    theatre.hold_from(1, guest_of(FLAT), 3).expect("admitted");
    let flat = json!({"origin_id": FLAT, "kind": "address", "buyers": 2, "places": 2, "held": 3, "sold": 0, "unconfirmed": 0});
    assert_eq!(theatre.origins()[0], flat);

    let removal = json!({"origin_id": FLAT});
    let by_buyer = theatre.submit::<RemoveOrigin>(user(1), removal.clone());
    assert!(by_buyer.is_err_and(|why| why.contains("Forbidden")));
    let removed = theatre.submit::<RemoveOrigin>(host(), removal);
    let expected = json!({"places": 2, "seats": 3, "has_more": false});
    assert_eq!(removed, Ok(expected));
    assert_eq!(theatre.seat_states("A"), "a".repeat(40));
    let elsewhere = guest_of(Uuid::max());
    assert_eq!(theatre.join_from(1, elsewhere), rejected(CONFIRM));
    assert_eq!(theatre.join_from(4, guest_of(FLAT)), rejected(CONFIRM));
    assert_ne!(theatre.status(user(3)), Some(EntryStatus::Left));
}

#[test]
fn origins_are_erased_after_the_on_sale() {
    let mut theatre = Theatre::with_seats(40);
    theatre.hold_from(1, guest_of(FLAT), 1).expect("held");
    theatre.wait(STARTS_MS / 2);
    assert_eq!(theatre.origins()[0]["buyers"], 1);
    theatre.wait(STARTS_MS);
    assert_eq!(theatre.origins(), json!([]));
}

#[derive(Clone, Debug)]
enum Step {
    Join(u128),
    Confirm(u128),
    Leave(u128),
    Hold(u128),
    TakeOver(u128, u128),
    Sale(&'static str),
    Remove,
    Restore,
    Wait(u64),
}

const SHARE: u32 = 2;
const GUESTS: u128 = 8;

fn step() -> impl Strategy<Value = Step> {
    let guest = || 0..GUESTS;
    prop_oneof![
        8 => guest().prop_map(Step::Join),
        1 => guest().prop_map(Step::Confirm),
        2 => guest().prop_map(Step::Leave),
        4 => guest().prop_map(Step::Hold),
        4 => (guest(), guest()).prop_map(|(from, to)| Step::TakeOver(from, to)),
        2 => prop::sample::select(vec!["close", "open"]).prop_map(Step::Sale),
        1 => Just(Step::Remove),
        1 => Just(Step::Restore),
        5 => prop::sample::select(vec![600, 3_000, HOLD_MS, PASS_MS]).prop_map(Step::Wait),
    ]
}

fn take(theatre: &mut Theatre, step: &Step) {
    use app_rules::ticketing::show::EditEvent;

    match *step {
        Step::Join(guest) => drop(theatre.join_from(guest, guest_of(FLAT))),
        Step::Confirm(guest) => drop(theatre.join_from(guest, ANN)),
        Step::Leave(guest) => _ = theatre.leave(guest),
        Step::Hold(guest) => drop(theatre.hold_from(guest, guest_of(FLAT), 1)),
        Step::TakeOver(from, to) => {
            if let Some(place) = theatre.room_and_place(user(from)).1 {
                let wanted = Wanted::Transfer(place.number, place.pseudonym);
                drop(theatre.place(to, guest_of(FLAT), wanted));
            }
        }
        Step::Sale(sale) => drop(theatre.submit::<Box<EditEvent>>(host(), json!({"sale": sale}))),
        Step::Remove => drop(theatre.submit::<RemoveOrigin>(host(), json!({"origin_id": FLAT}))),
        Step::Restore => {}
        Step::Wait(ms) => theatre.wait(ms),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() })]

    /// The fixture also checks all invariants after each entry.
    #[test]
    fn one_address_stays_within_its_share_and_a_restored_replica_agrees(steps in prop::collection::vec(step(), 1..60)) {
        let [mut theatre, mut replica] = [(); 2].map(|()| with_share(SHARE));
        theatre.add_room(Some(4_000));
        replica.add_room(Some(4_000));
        replica.0.is_checked = false;
        let mut confirmed = std::collections::BTreeSet::new();
        for step in &steps {
            take(&mut theatre, step);
            take(&mut replica, step);
            match *step {
                Step::Restore => replica.restart(),
                Step::Confirm(guest) => _ = confirmed.insert(guest),
                Step::TakeOver(from, to) if confirmed.contains(&from) => _ = confirmed.insert(to),
                _ => {}
            }
            let unconfirmed = (0..GUESTS).filter(|guest| !confirmed.contains(guest));
            let statuses = unconfirmed.filter_map(|guest| theatre.status(user(guest)));
            let open = statuses.filter(|it| matches!(it, EntryStatus::Waiting | EntryStatus::Admitted { .. }));
            prop_assert!(open.count() <= SHARE as usize);
        }
        let partition = theatre.0.layout.partition_of(EVENT.0);
        let digest = |theatre: &mut Theatre| theatre.0.state(partition).view().digest().expect("encodes");
        prop_assert_eq!(digest(&mut theatre), digest(&mut replica));
    }
}
