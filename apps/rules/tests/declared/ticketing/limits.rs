//! Limits that a buyer cannot evade: a code's seats, a presale's access, and the seats per buyer.

use app_rules::domains::{self, Done};
use app_rules::ids::Actor;
use app_rules::payments::payment::TaskResult;
use app_rules::ticketing::box_office::{self, NewEvent, Rejection};
use app_rules::ticketing::order::{ChoosePrices, MoveTicket, ReturnTickets, Stage, TransferTicket};
use app_rules::ticketing::show::{self, CodeSeats, CopyCodes, EditEvent, TransferCodeSeats};
use app_rules::{EventId, LEVEL_ORDER_TERMS, LEVEL_UNITS, Moment, UserId};
use grid_core::Timestamp;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::declared::test_grid::user;
use crate::declared::ticketing::dates::hall_at_level;
use crate::declared::ticketing::orders::{EVENT, current_order, host};
use crate::declared::ticketing::theatre::Theatre;

fn hall_with(codes: Value) -> Theatre {
    let mut hall = hall_at_level(LEVEL_ORDER_TERMS);
    hall.edit(Value::from_iter([("codes", codes)]));
    hall
}

#[test]
fn a_presale_code_stays_on_its_hold_until_the_general_on_sale() {
    let (ann, starts) = (user(1), Moment(Timestamp::from_millis(30_000)));
    let mut hall = hall_with(json!([
        {"code": "FANS", "early": true, "seats_max": 2},
        {"code": "CREW", "early": true, "seats_max": 2},
        {"code": "HALF", "off": {"percent": 50}},
    ]));
    hall.edit(json!({"on_sale_at": starts, "groups": [{"name": "Child", "off": {"percent": 50}}]}));
    let (hold_id, ..) = hall
        .hold(ann, json!({"quantity": 2, "code": "FANS"}))
        .expect("early");
    let choose = |hall: &mut Theatre, code: Value| {
        let fields = json!({"hold_id": hold_id, "code": code, "groups": [{"group": "Child"}]});
        hall.submit::<ChoosePrices>(ann, fields).map(drop)
    };
    for code in ["", " ", "HALF"] {
        let rejection = "Tickets(Sale(PresaleCodeNeeded))".to_owned();
        assert_eq!(choose(&mut hall, json!(code)), Err(rejection));
    }
    assert_eq!(choose(&mut hall, Value::Null), Ok(()));
    assert_eq!(choose(&mut hall, json!("CREW")), Ok(()));
    assert_eq!(
        hall.allocate(json!({"quantity": 1, "code": "CREW"})),
        "CodeUsedUp { left: 0 }"
    );
    hall.wait(30_000);
    assert_eq!(choose(&mut hall, json!("HALF")), Ok(()));
}

#[test]
fn a_late_payment_cannot_use_a_code_twice() {
    let (mut hall, ann) = (
        hall_with(json!([{"code": "HALF", "off": {"percent": 50}, "seats_max": 1}])),
        user(1),
    );
    let (first, ..) = hall
        .hold(ann, json!({"seats": ["A-1-1"], "code": "HALF"}))
        .expect("free");
    hall.begin_paying(ann, first);
    hall.wait(3_600_000);
    hall.wait(3_600_000);
    hall.hold(ann, json!({"seats": ["A-1-2"], "code": "HALF"}))
        .expect("the first hold has expired");
    hall.finish_payment_job(first, &TaskResult::Paid);
    let order = current_order(&mut hall.0, first);
    assert_ne!(order.stage, Stage::Paid);
    assert_eq!((order.tickets.len(), order.refunds.len()), (0, 1));
}

#[test]
fn codes_match_however_they_are_typed_and_keep_their_uses_when_respelt() {
    let code = |text: &str| json!({"code": text, "seats_max": 4});
    let mut hall = hall_with(json!([code("Café-24")]));
    for typed in [
        "cafe-24",
        "CAFE\u{301}\u{2013}24",
        "ＣＡＦＥ－２４",
        "\u{200b}ca\u{ad}fé \u{2011} 24",
    ] {
        assert!(
            hall.allocate(json!({"quantity": 1, "code": typed}))
                .starts_with("A-1-"),
            "{typed}"
        );
    }
    assert_eq!(
        hall.allocate(json!({"quantity": 1, "code": "cafe24"})),
        "CodeUnknown"
    );
    hall.edit(json!({"codes": [code("CAFE-24")]}));
    assert_eq!(
        hall.allocate(json!({"quantity": 1, "code": "café-24"})),
        "CodeUsedUp { left: 0 }"
    );
    for codes in [
        json!([code("CAFE-24"), code("CAFÈ-24")]),
        json!([code("AB\u{200b}\u{200b}")]),
    ] {
        assert!(
            hall.submit::<Box<EditEvent>>(host(), json!({"codes": codes}))
                .is_err(),
            "{codes}"
        );
    }
}

#[test]
fn older_codes_that_differ_only_in_accents_stay_apart() {
    let mut hall = hall_at_level(LEVEL_UNITS);
    let mut codes = vec![
        json!({"code": "CAFE", "off": {"percent": 10}}),
        json!({"code": "CAFÉ", "off": {"percent": 50}}),
    ];
    hall.edit(json!({"codes": codes}));
    assert_eq!(
        hall.allocate(json!({"quantity": 1, "code": "CAFÈ"})),
        "CodeUnknown"
    );
    hall.0.rules = LEVEL_ORDER_TERMS;
    codes.push(json!({"code": "OTHER"}));
    hall.edit(json!({"codes": codes}));
    for (typed, total) in [("cafe", 4_500), ("café", 2_500)] {
        let held = hall.hold(user(1), json!({"quantity": 1, "code": typed}));
        assert_eq!(held.expect("held").2, total);
    }
}

/// Two dates in different partitions that share a code for three seats.
struct TwoDates {
    hall: Theatre,
    added: EventId,
}

impl TwoDates {
    fn new() -> Self {
        let code = json!({"code": "RAFFLE", "seats_max": 3});
        let mut hall = hall_with(json!([code]));
        let layout = hall.0.layout;
        let mut ids = (1..).map(Uuid::from_u128);
        let added = ids.find(|id| layout.partition_of(*id) != layout.partition_of(EVENT.0));
        let added = EventId(added.expect("there are three partitions"));
        let box_office::Answer::Layout(Some(event)) =
            hall.query_box_office(box_office::Query::Layout { event_id: EVENT })
        else {
            panic!("a layout");
        };
        let event = Box::new(NewEvent {
            event_id: added,
            ..event
        });
        let mut dates = Self { hall, added };
        dates
            .sell(
                added,
                box_office::Command::CreateEvent {
                    host: host(),
                    event,
                },
            )
            .expect("created");
        let codes = vec![(serde_json::from_value(code).expect("a code"), EVENT)];
        let copy = CopyCodes {
            event_id: added,
            codes,
        };
        assert!(
            dates.hall.0.submit(host(), copy.clone().into()).is_err(),
            "only gateways send it"
        );
        dates
            .hall
            .0
            .submit_as(Actor::new(host(), true), copy.into())
            .expect("copied");
        dates
    }

    fn sell(&mut self, event_id: EventId, command: box_office::Command) -> Result<(), Rejection> {
        let (grid, command) = (&mut self.hall.0, app_rules::Command::BoxOffice(command));
        match grid
            .apply(grid.layout.partition_of(event_id.0), Some(command), vec![])
            .0
        {
            Some(app_rules::Reply::BoxOffice(reply)) => reply.map(drop),
            other => panic!("{other:?}"),
        }
    }

    fn hold(&mut self, event_id: EventId, quantity: u32) -> Result<(), Rejection> {
        let seat_request = serde_json::from_value(json!({"quantity": quantity, "code": "raffle"}))
            .expect("a request");
        self.sell(
            event_id,
            box_office::Command::Hold {
                event_id,
                buyer: user(1),
                wish: seat_request,
            },
        )
    }

    fn transfer_seats(
        &mut self,
        (event_id, other): (EventId, EventId),
        received: u64,
        give: u32,
    ) -> CodeSeats {
        let transfer = TransferCodeSeats {
            event_id,
            code: "raffle".to_owned(),
            other,
            received,
            give,
        };
        match self
            .hall
            .0
            .submit_as(Actor::new(user(1), true), transfer.into())
        {
            Ok(Done::Show(show::Done::CodeSeats(seats))) => seats,
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn two_dates_never_sell_more_than_their_shared_code_allows() {
    let mut dates = TwoDates::new();
    let (first, added) = (EVENT, dates.added);
    assert_eq!(dates.hold(added, 1), Err(Rejection::CodeUsedUp { left: 0 }));
    assert_eq!(dates.hold(first, 1), Ok(()));

    let given = dates
        .transfer_seats((first, added), 0, 99)
        .shared
        .with(added)
        .given;
    assert_eq!(given, 2);
    dates.hall.restart();
    assert_eq!(
        dates.hold(first, 1),
        Err(Rejection::CodeUsedUp { left: 0 }),
        "the seats are in transit"
    );
    for received in [given, given, 1] {
        assert_eq!(
            dates.transfer_seats((added, first), received, 0).left,
            2,
            "repeated or late"
        );
    }
    assert_eq!(dates.hold(added, 1), Ok(()));

    let returned = dates
        .transfer_seats((added, first), given, 99)
        .shared
        .with(first)
        .given;
    assert_eq!(dates.transfer_seats((first, added), returned, 0).left, 1);
    assert_eq!(dates.hold(added, 1), Err(Rejection::CodeUsedUp { left: 0 }));
    assert_eq!(dates.hold(first, 2), Err(Rejection::CodeUsedUp { left: 1 }));
}

#[test]
fn a_shared_limit_is_changed_only_on_the_date_that_owns_it() {
    let mut dates = TwoDates::new();
    let added = dates.added;
    let mut edit = |event_id: EventId, codes: Value| {
        let edit: Box<EditEvent> =
            serde_json::from_value(json!({"event_id": event_id, "codes": codes})).expect("an edit");
        dates
            .hall
            .0
            .submit(host(), domains::Command::from(edit))
            .is_ok()
    };
    assert!(!edit(added, json!([{"code": "RAFFLE", "seats_max": 9}])));
    assert!(edit(added, json!([])));
    assert!(
        !edit(added, json!([{"code": "RAFFLÉ"}])),
        "a recreated code keeps its shared limit"
    );
    assert!(edit(
        added,
        json!([{"code": "RAFFLE", "seats_max": 3, "early": true}])
    ));
    assert!(edit(EVENT, json!([{"code": "RAFFLE", "seats_max": 9}])));
    assert_eq!(dates.hold(added, 1), Err(Rejection::CodeUsedUp { left: 0 }));
    assert_eq!(
        dates
            .transfer_seats((EVENT, added), 0, 99)
            .shared
            .with(added)
            .given,
        9
    );
}

/// Transfers a ticket, and returns the recipient's.
fn transfer(hall: &mut Theatre, (from, to): (UserId, UserId), ticket: &Value) -> Value {
    let fields = json!({"ticket_id": ticket["ticket_id"], "seat": ticket["seat"], "to": to});
    hall.submit::<TransferTicket>(from, fields)
        .expect("transferred")
}

/// How many seats count towards a user's limit.
fn seats_towards_limit(hall: &mut Theatre, buyer: UserId) -> u32 {
    match hall.hold(buyer, json!({"quantity": 9})) {
        Err(Rejection::TooManySeats { has, .. }) => has,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_transferred_ticket_counts_for_its_buyer_until_it_ends() {
    let (ann, bob, cy) = (user(1), user(2), user(3));
    let mut hall = hall_at_level(LEVEL_ORDER_TERMS);
    hall.edit(json!({"max_seats_per_buyer": 2}));
    let order = hall.buy(ann, &["A-1-1", "A-1-2"]);
    let counts = |hall: &mut Theatre| [ann, bob, cy].map(|user| seats_towards_limit(hall, user));

    let ticket = transfer(&mut hall, (ann, bob), &json!(order.tickets[0]));
    assert_eq!(counts(&mut hall), [2, 1, 0]);
    let ticket = transfer(&mut hall, (bob, cy), &ticket);
    let fields = json!({"ticket_id": ticket["ticket_id"], "seat": ticket["seat"], "to": "A-1-9"});
    let ticket = hall.submit::<MoveTicket>(host(), fields).expect("reseated");
    hall.restart();
    assert_eq!(counts(&mut hall), [2, 0, 1]);

    let ticket = transfer(&mut hall, (cy, ann), &ticket);
    assert_eq!(
        counts(&mut hall),
        [2, 0, 0],
        "it counts once when it comes back"
    );
    let ticket = transfer(&mut hall, (ann, bob), &ticket);
    let fields = json!({"order_id": order.order_id, "tickets": [ticket["ticket_id"]]});
    hall.submit::<ReturnTickets>(host(), fields)
        .expect("refunded");
    assert_eq!(counts(&mut hall), [1, 0, 0]);

    let mut before = hall_at_level(LEVEL_UNITS);
    let order = before.buy(ann, &["A-1-1"]);
    transfer(&mut before, (ann, bob), &json!(order.tickets[0]));
    assert_eq!(seats_towards_limit(&mut before, ann), 0);
}
