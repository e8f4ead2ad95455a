//! Realistic halls, the best available seats in them, and edits of halls that are on sale.

use std::collections::BTreeMap;

use app_rules::accounts::person::MailKind;
use app_rules::payments::payment::TaskResult;
use app_rules::ticketing::box_office::{self, ESCAPED_HYPHEN, Rejection};
use app_rules::ticketing::order::{CheckIn, LeaveSeats, ReturnTickets, Stage};
use app_rules::{HoldId, LEVEL_SALEROOM};
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::declared::test_grid::{TestGrid, user};
use crate::declared::ticketing::orders::{EVENT, current_order, host};
use crate::declared::ticketing::theatre::{Theatre, block, euros, row, section};

fn party(size: u32) -> Value {
    json!({"quantity": size})
}

#[test]
fn a_party_is_split_by_an_aisle_only_if_it_allows_that() {
    let mut hall = Theatre::new(vec![section(
        "D",
        30,
        vec![row("14", 8, json!({"aisles_after": [1, 5]}))],
    )]);
    hall.allocate(json!({"seats": ["D-14-1", "D-14-4", "D-14-5", "D-14-8"]}));
    assert_eq!(hall.allocate(party(2)), "NotEnoughSeats { available: 4 }");
    assert_eq!(
        hall.allocate(json!({"quantity": 5, "apart": true})),
        "NotEnoughSeats { available: 4 }"
    );
    assert_eq!(
        hall.allocate(json!({"quantity": 4, "apart": true})),
        "D-14-2 D-14-3 D-14-6 D-14-7"
    );
}

#[test]
fn a_party_sits_in_front_and_leaves_no_lone_seat_where_an_equal_row_has_room() {
    let sections = || vec![block("Front", 120, &[3]), block("Back", 20, &[2])];
    assert_eq!(
        Theatre::new(sections()).allocate(party(2)),
        "Front-1-1 Front-1-2"
    );
    let mut before = TestGrid::new();
    before.rules = LEVEL_SALEROOM;
    let command = box_office::Command::HoldBestAvailable {
        event_id: EVENT,
        buyer: user(1),
        section: None,
        quantity: 2,
    };
    let held = Theatre::on_grid(before, sections())
        .expect("a valid hall")
        .sell(command);
    assert!(
        matches!(held, Ok(box_office::Reply::Held { total: 4_000, .. })),
        "older logs replay unchanged"
    );

    let side = |name, count| {
        section(
            name,
            50,
            vec![
                row("A", count, json!({"section_rank": 1})),
                row("B", 2, json!({})),
            ],
        )
    };
    let mut hall = Theatre::new(vec![side("Left", 3), side("Right", 4)]);
    let seats = [2, 2, 2, 2].map(|size| hall.allocate(party(size)));
    assert_eq!(
        seats,
        [
            "Right-A-1 Right-A-2",
            "Right-A-3 Right-A-4",
            "Left-A-1 Left-A-2",
            "Left-B-1 Left-B-2"
        ]
    );
}

#[test]
fn standing_has_no_neighbours_and_a_table_is_sold_whole() {
    let mut hall = Theatre::new(vec![
        section("Tables", 60, vec![row("T1", 4, json!({"kind": "table"}))]),
        section("Pit", 35, vec![row("GA", 5, json!({"kind": "standing"}))]),
    ]);
    hall.allocate(json!({"seats": ["Pit-GA-2", "Pit-GA-4"]}));
    assert_eq!(hall.allocate(party(2)), "Pit-GA-1 Pit-GA-3");
    let part = hall.allocate(json!({"seats": ["Tables-T1-1", "Tables-T1-2", "Tables-T1-3"]}));
    assert_eq!(part, r#"WholeTable { seats: ["Tables-T1-4"] }"#);
    let (hold_id, _, total) = hall.hold(user(1), party(4)).expect("the table");
    assert_eq!(total, 24_000);
    let left = hall.submit::<LeaveSeats>(
        user(1),
        json!({"hold_id": hold_id, "seats": ["Tables-T1-1"]}),
    );
    assert!(
        left.expect_err("leaving a seat cannot split a table")
            .contains("WholeTable")
    );
}

#[test]
fn wheelchair_places_are_given_only_on_request_and_a_poor_view_comes_last() {
    let front = row(
        "1",
        6,
        json!({"accessible": [0], "companion": [1], "poor_view": [4, 5], "prices": {"4": 1_000, "5": 1_000}}),
    );
    let mut hall = Theatre::new(vec![section("A", 30, vec![front, row("2", 2, json!({}))])]);
    assert_eq!(
        [hall.allocate(party(2)), hall.allocate(party(2))],
        ["A-1-3 A-1-4", "A-2-1 A-2-2"]
    );
    assert_eq!(
        hall.hold(user(1), party(2))
            .map(|(_, seats, total)| (seats, total)),
        Ok(("A-1-5 A-1-6".to_owned(), 2_000))
    );
    assert_eq!(hall.allocate(party(1)), "NotEnoughSeats { available: 2 }");
    assert_eq!(
        hall.allocate(json!({"quantity": 2, "wheelchairs": 1})),
        "A-1-1 A-1-2"
    );
}

#[test]
fn a_hyphen_is_understood_however_it_is_typed() {
    let name = format!("A{ESCAPED_HYPHEN}1");
    let mut hall = Theatre::new(vec![section("Block-D", 30, vec![row(&name, 2, json!({}))])]);
    assert_eq!(
        hall.allocate(json!({"seats": ["Block-D-A-1-2"]})),
        format!("Block-D-{name}-2")
    );
}

#[test]
fn invalid_halls_are_rejected() {
    for (plan, reason) in [
        (json!({"aisles_after": [4]}), "own seats"),
        (json!({"points": [[0, 0]]}), "one for each"),
        (json!({"kind": "standing", "prices": {"1": 5}}), "all alike"),
        (json!({"prices": {"1": -5}}), "negative"),
    ] {
        let rejected = Theatre::on_grid(
            TestGrid::new(),
            vec![section("A", 1, vec![row("1", 4, plan)])],
        )
        .err();
        assert!(
            matches!(&rejected, Some(Rejection::Invalid(rule)) if rule.contains(reason)),
            "{rejected:?}"
        );
    }
    let mut hall = Theatre::new(vec![block("A", 30, &[4])]);
    let twice = hall.edit_hall(json!({"edit": {"add": [block("A", 30, &[1])]}}));
    assert!(
        twice
            .expect_err("a seat twice")
            .contains("A-1-1 is there already")
    );
}

#[test]
fn a_held_back_seat_is_sold_only_at_the_counter_until_it_is_released() {
    let mut hall = Theatre::new(vec![section(
        "A",
        28,
        vec![row(
            "1",
            3,
            json!({"uses": {"1": "held_back", "2": "held_back"}}),
        )],
    )]);
    assert_eq!(hall.seat_states("A"), "ahh");
    assert_eq!(
        hall.allocate(json!({"seats": ["A-1-2"]})),
        r#"SeatTaken { seats: ["A-1-2"] }"#
    );
    let sold = hall
        .sell_at_counter(json!({"seats": ["A-1-2"]}))
        .expect("sold");
    assert_eq!(hall.seat_states("A"), "ash");
    let order_id = &sold["order"]["order_id"];
    hall.submit::<ReturnTickets>(host(), json!({"order_id": order_id}))
        .expect("taken back");
    assert_eq!(hall.seat_states("A"), "ahh", "held back as before");
    let order = current_order(
        &mut hall.0,
        serde_json::from_value(order_id.clone()).expect("an id"),
    );
    assert_eq!(
        json!([order.refunds[0].stage, order.refunds[0].detail]),
        json!(["failed", "at_counter"])
    );
    assert_eq!(
        hall.change(json!({"section": "A", "seat_use": "on_sale"}))["released"],
        2
    );
    assert_eq!(hall.allocate(party(3)), "A-1-1 A-1-2 A-1-3");
}

#[test]
fn taking_out_a_row_reseats_or_refunds_and_notifies_every_holder() {
    let mut hall = Theatre::new(vec![block("A", 50, &[8, 2]), block("B", 20, &[8])]);
    let [ann, bob, cat, dan] = [1, 2, 3, 4].map(user);
    let anns = hall.buy(ann, &["A-1-1", "A-1-2"]);
    let bobs = hall.buy(bob, &["A-1-3", "A-1-4"]);
    let (cats, ..) = hall.hold(cat, json!({"seats": ["A-1-5"]})).expect("free");
    hall.begin_paying(cat, cats);
    hall.hold(dan, json!({"seats": ["A-1-6", "B-1-1"]}))
        .expect("free");
    let scan = |ticket: &app_rules::ticketing::order::OrderTicket| json!({"ticket_id": ticket.ticket_id, "seat": ticket.seat});
    hall.submit::<CheckIn>(host(), scan(&anns.tickets[0]))
        .expect("checked in");

    let edit = json!({"changes": [{"section": "A", "row": "1", "seat_use": "taken_out"}]});
    let preview = hall
        .edit_hall(json!({"edit": edit, "dry_run": true}))
        .expect("a dry run");
    let figures = [
        "taken_out",
        "tickets",
        "on_hold",
        "people",
        "equal_free",
        "paid",
    ]
    .map(|name| preview[name].clone());
    assert_eq!(json!(figures), json!([8, 4, 2, 4, 2, euros(200)]));
    assert_eq!(hall.seat_states("A"), "sssshhaaaa");
    let more = hall.edit_hall(json!({"edit": edit, "tickets_max": 3}));
    assert!(
        more.expect_err("more tickets than tickets_max")
            .contains("MoreConcerned")
    );
    hall.edit_hall(json!({"edit": edit, "tickets_max": 4}))
        .expect("taken out");
    hall.restart();
    hall.wait(1);
    assert_eq!(
        [hall.seat_states("A"), hall.seat_states("B")],
        ["hhhhhhhhss", "aaaaaaaa"]
    );

    let moved = current_order(&mut hall.0, anns.order_id);
    assert_eq!(
        (moved.seats.join(" "), moved.refunds.len()),
        ("A-2-1 A-2-2".to_owned(), 0)
    );
    assert_eq!(
        hall.mailed_seats(ann, MailKind::SeatsMoved),
        ["A-2-1 A-2-2"]
    );
    assert!(
        hall.submit::<CheckIn>(host(), scan(&anns.tickets[1]))
            .expect_err("the replaced ticket")
            .contains("TicketEnded")
    );
    assert!(
        hall.submit::<CheckIn>(host(), scan(&moved.tickets[0]))
            .expect_err("already checked in")
            .contains("AlreadyLetIn")
    );
    let returned = hall.submit::<ReturnTickets>(ann, json!({"order_id": anns.order_id}));
    assert_eq!(
        returned.expect("refundable without a return policy")["money"],
        euros(50)
    );

    let refunded = current_order(&mut hall.0, bobs.order_id);
    assert_eq!(
        (refunded.tickets.len(), refunded.refunded_minor()),
        (0, 10_000),
        "cheaper seats are not equal"
    );
    assert_eq!(
        hall.mailed_seats(bob, MailKind::SeatsRemoved),
        ["A-1-3 A-1-4"]
    );
    assert_eq!(
        hall.mailed_seats(dan, MailKind::HeldSeatsRemoved),
        ["A-1-6 B-1-1"]
    );
    assert_eq!(
        hall.mailed_seats(cat, MailKind::HeldSeatsRemoved),
        ["A-1-5"]
    );
    hall.finish_payment_job(cats, &TaskResult::Paid);
    let late = current_order(&mut hall.0, cats);
    assert_eq!((late.stage, late.refunded_minor()), (Stage::TooLate, 5_000));
}

#[test]
fn replacing_a_hall_keeps_the_seats_with_the_same_labels() {
    let mut hall = Theatre::new(vec![block("A", 50, &[4, 4]), block("B", 20, &[2])]);
    let order = hall.buy(user(1), &["A-1-1"]);
    let same = hall
        .edit_hall(json!({"edit": {"replace": [block("A", 50, &[4, 4]), block("B", 20, &[2])]}}));
    assert_eq!(same.expect("the same")["is_changed"], false);
    let smaller = [block("Pit", 70, &[2]), block("A", 40, &[6])];
    let effect = hall
        .edit_hall(json!({"edit": {"replace": smaller}}))
        .expect("replaced");
    assert_eq!(
        json!([
            effect["added"],
            effect["taken_out"],
            effect["repriced"],
            effect["tickets"]
        ]),
        json!([4, 6, 4, 0])
    );
    hall.restart();
    assert_eq!(
        [
            hall.seat_states("A"),
            hall.seat_states("B"),
            hall.seat_states("Pit")
        ],
        ["saaahhhhaa", "hh", "aa"]
    );
    assert_eq!(current_order(&mut hall.0, order.order_id), order);
    assert_eq!(
        [hall.allocate(party(2)), hall.allocate(party(2))],
        ["Pit-1-1 Pit-1-2", "A-1-5 A-1-6"]
    );
    let again = hall.edit_hall(json!({"edit": {"replace": smaller}}));
    assert_eq!(again.expect("the same")["is_changed"], false);
}

fn changes() -> impl Strategy<Value = Value> {
    let place = prop_oneof![
        Just(("A", Some("1"))),
        Just(("A", Some("2"))),
        Just(("A", None)),
        Just(("B", None))
    ];
    let uses = prop::sample::select(vec!["on_sale", "on_sale", "held_back", "taken_out"]);
    (place, uses, 1..6_u32, 10..90_i64, 0..3_u8).prop_map(
        |((section, row), seat_use, count, price, kind)| match kind {
            0 => json!({"section": section, "row": row, "price": euros(price)}),
            1 => json!({"section": section, "row": row, "seat_use": seat_use, "count": count}),
            _ => json!({"section": section, "only": "taken_out", "seat_use": "on_sale"}),
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    /// The test grid checks the counters and the seats' holders after every entry.
    #[test]
    fn a_buyer_pays_the_price_of_their_hold_after_any_edit(steps in prop::collection::vec((0..8_u8, 1..4_u32, changes()), 1..40)) {
        let seats = vec![row("1", 8, json!({"aisles_after": [2]})), row("2", 8, json!({"poor_view": [0]}))];
        let mut hall = Theatre::new(vec![section("A", 50, seats), section("B", 20, vec![row("GA", 8, json!({"kind": "standing"}))])]);
        hall.edit(json!({"codes": [{"code": "HALF", "off": {"percent": 50}, "seats_max": 5}]}));
        let (mut held, mut paid) = (Vec::new(), BTreeMap::<HoldId, i64>::new());
        for (number, (kind, size, change)) in (10..).zip(steps) {
            match kind {
                0..3 => {
                    let seat_request = json!({"quantity": size, "apart": true, "code": (kind == 0).then_some("half")});
                    held.extend(hall.hold(user(number), seat_request).map(|(hold_id, _, total)| (user(number), hold_id, total)));
                }
                3 | 4 => {
                    let Some((buyer, hold_id, total)) = held.pop() else { continue };
                    hall.wait(100);
                    if hall.query::<app_rules::ticketing::show::HoldPricesQuery>(buyer, json!({"hold_id": hold_id}))["total"].is_object() {
                        prop_assert_eq!(hall.pay(buyer, hold_id).total.minor, total);
                        paid.insert(hold_id, total);
                    }
                }
                5 => hall.restart(),
                _ => drop(hall.change(change)),
            }
        }
        hall.wait(100);
        for (order_id, total) in paid {
            let order = current_order(&mut hall.0, order_id);
            let worth: i64 = order.tickets.iter().map(|ticket| ticket.price.minor).sum();
            prop_assert_eq!(worth + order.refunded_minor(), total);
        }
        let figures = hall.query::<app_rules::ticketing::show::EventFiguresQuery>(host(), json!({}));
        prop_assert_eq!(&figures["settlement"]["by_shops"], &euros(0), "the box office and the orders agree");
    }
}
