//! Byte budgets of entities, work budgets of commands, and answers that are paged by bytes.

use app_rules::accounts::follow::Follow;
use app_rules::accounts::gift::{self, GiftState, Given, GivenTicket, Take};
use app_rules::auctions::auction::Actor;
use app_rules::auctions::auction::{self, ItemChoice};
use app_rules::budget::{self, BUDGET_BYTES_DEFAULT, BUDGET_BYTES_MAX, SetBudget};
use app_rules::domains::{self, Answer, DomainQuery, Rejection};
use app_rules::payments::payment::TaskResult;
use app_rules::ticketing::box_office::{self, HALL_BYTES_MAX, Row, RowSeats};
use app_rules::ticketing::order::{self, CancelEvent, CounterOrder, TransferTicket};
use app_rules::ticketing::show::{self, EditHall, QueryKind};
use app_rules::{Command, LEVEL_HALLS, Moment, Named, Query, Reply};
use grid_core::{Slot, Space as _, codec};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::declared::accounts::gifts;
use crate::declared::archive;
use crate::declared::archive::archive;
use crate::declared::auctions::room::{HOST, Room, SALE, billing};
use crate::declared::test_grid::{TestGrid, money, restored, user};
use crate::declared::ticketing::orders::{
    EVENT, buy, grid_with_seats, grid_with_seats_at_level, hold, host, payment_jobs, return_tickets,
};
use crate::declared::ticketing::theatre::{Theatre, block, euros, row, section};
use crate::declared::ticketing::tickets::check_in;

const FULL: Rejection = Rejection::Budget(budget::Rejection::EntityFull {});

fn set_budget(grid: &mut TestGrid, entity: Uuid, bytes: Option<u64>) -> Result<(), Rejection> {
    let manager = Actor::new(user(900), true);
    grid.submit_as(manager, SetBudget { entity, bytes }.into())
        .map(drop)
}

/// Its size and its budget, which a restore must not change.
fn size_of(grid: &mut TestGrid, entity: Uuid) -> (u64, u64) {
    let state = grid.state(grid.layout.partition_of(entity));
    let size = state.space().domains().size_of(entity);
    assert_eq!(restored(state).space().domains().size_of(entity), size);
    size
}

fn fill(grid: &mut TestGrid, entity: Uuid) {
    let (bytes, _) = size_of(grid, entity);
    set_budget(grid, entity, Some(bytes)).expect("in range");
}

fn is_hold_rejected_as_full(grid: &mut TestGrid) -> bool {
    let command = box_office::Command::HoldSeats {
        event_id: EVENT,
        buyer: user(7),
        seats: vec!["A-1-9".to_owned()],
    };
    let partition = grid.layout.partition_of(EVENT.0);
    let (reply, _) = grid.apply(partition, Some(Command::BoxOffice(command)), vec![]);
    reply == Some(Reply::Domain(Named(Err(FULL))))
}

#[test]
fn a_full_event_rejects_additions_and_is_still_paid_refunded_checked_in_cancelled_and_archived() {
    let mut grid = grid_with_seats(10);
    let (first, second) = (buy(&mut grid, user(1), &[1]), buy(&mut grid, user(2), &[2]));
    let held = hold(&mut grid, user(3), &[3]).expect("free");
    fill(&mut grid, EVENT.0);

    assert!(is_hold_rejected_as_full(&mut grid));
    let transfer = TransferTicket {
        event_id: EVENT,
        ticket_id: second.tickets[0].ticket_id,
        seat: "A-1-2".to_owned(),
        to: user(4),
    };
    assert_eq!(grid.submit(user(2), transfer.into()), Err(FULL));

    let mut theatre = Theatre(grid);
    assert_eq!(theatre.pay(user(3), held).stage, order::Stage::Paid);
    check_in(&mut theatre.0, host(), first.tickets[0].ticket_id).expect("checked in");
    return_tickets(&mut theatre.0, host(), &second).expect("refunded");
    theatre
        .submit::<CancelEvent>(host(), json!({}))
        .expect("cancelled");
    theatre.wait(1_000);
    while let Some((_, refund)) = payment_jobs(&mut theatre.0).pop() {
        theatre.finish_payment_job(app_rules::HoldId(refund.payment_id()), &TaskResult::Paid);
    }
    let (bytes, budget_bytes) = size_of(&mut theatre.0, EVENT.0);
    assert!(bytes > budget_bytes, "finishing uses reserved room");
    archive(&mut theatre.0, EVENT.0);
    assert_eq!(size_of(&mut theatre.0, EVENT.0).0, 0);
}

#[test]
fn only_managers_set_a_budget_and_a_raised_one_accepts_additions_again() {
    let mut grid = grid_with_seats(10);
    let request = SetBudget {
        entity: EVENT.0,
        bytes: Some(1),
    };
    let forbidden = budget::Rejection::Forbidden {}.into();
    assert_eq!(grid.submit(host(), request.into()), Err(forbidden));
    for bytes in [0, BUDGET_BYTES_MAX + 1] {
        let out_of_range = budget::Rejection::OutOfRange {}.into();
        assert_eq!(
            set_budget(&mut grid, EVENT.0, Some(bytes)),
            Err(out_of_range)
        );
    }
    fill(&mut grid, EVENT.0);
    let state = grid.state(grid.layout.partition_of(EVENT.0));
    for largest in [
        restored(state).space().largest_entities(),
        state.space().largest_entities(),
    ] {
        let listed: Vec<_> = largest
            .iter()
            .map(|size| (size.entity, &*size.kind, size.percent()))
            .collect();
        assert_eq!(listed, [(EVENT.0, "event", 100)]);
    }
    set_budget(&mut grid, EVENT.0, None).expect("the default");
    assert_eq!(size_of(&mut grid, EVENT.0).1, BUDGET_BYTES_DEFAULT);
    assert!(!is_hold_rejected_as_full(&mut grid));
}

#[test]
fn an_event_that_is_sold_and_returned_without_end_becomes_full() {
    let mut grid = grid_with_seats(10);
    let (bytes, _) = size_of(&mut grid, EVENT.0);
    set_budget(&mut grid, EVENT.0, Some(bytes + 2_000)).expect("in range");
    let mut theatre = Theatre(grid);
    let sales = (0..100).take_while(|_| {
        let Ok(sale) = theatre.sell_at_counter(json!({"seats": ["A-1-1"]})) else {
            return false;
        };
        let order = serde_json::from_value(sale["order"].clone()).expect("an order");
        return_tickets(&mut theatre.0, host(), &order).is_ok()
    });
    assert!((3..10).contains(&sales.count()));
    assert!(is_hold_rejected_as_full(&mut theatre.0));
}

#[test]
fn a_ticket_of_a_full_event_is_not_handed_over_as_a_gift() {
    let (mut grid, from) = (grid_with_seats(4), user(1));
    let bought = buy(&mut grid, from, &[1]).tickets.remove(0);
    let ticket = GivenTicket {
        event_id: EVENT,
        ticket_id: bought.ticket_id,
        seat: bought.seat,
    };
    let gift_id = gifts::offer(&mut grid, from, Given::Ticket(ticket))
        .expect("offered")
        .gift_id;
    assert!(size_of(&mut grid, from.0).0 > 0);
    fill(&mut grid, EVENT.0);
    grid.submit(
        user(2),
        Take {
            from,
            gift_id,
            decline: false,
        }
        .into(),
    )
    .expect("taking");
    grid.deliver_all();
    let gifts = json!(grid.query(from, gift::Query { from }.into())).to_string();
    assert!(
        gifts.contains(&json!(GiftState::Failed).to_string()),
        "{gifts}"
    );
}

#[test]
fn the_followers_of_a_cancelled_auction_are_woken_over_several_turns_and_all_leave() {
    let mut grid = TestGrid::new();
    grid.is_checked = false;
    let item = json!({"item_id": archive::ITEM, "name": "Vase", "description": "", "category": "", "images": []});
    let item = ItemChoice::New(serde_json::from_value(item).expect("an item"));
    let (auction_id, _) = archive::offer(&mut grid, 1, item);
    let (alone, _) = size_of(&mut grid, auction_id.0);
    let began = grid.now;
    for number in 0..2_500 {
        grid.now = began;
        let follow = Follow {
            auction_id: Some(auction_id),
            ..Follow::default()
        };
        grid.submit(user(2_000 + number), follow.into())
            .expect("followed");
    }
    assert!(size_of(&mut grid, auction_id.0).0 > alone + 2_500 * 32);
    let by = Actor::new(host(), false);
    archive::run(
        &mut grid,
        auction_id.0,
        Command::Auction(auction::Command::Cancel { auction_id, by }),
    );
    let partition = grid.layout.partition_of(auction_id.0);
    grid.now = began + 4_100;
    for _ in 0..4 {
        grid.apply(partition, None, vec![]);
        grid.now += 4_100;
    }
    assert_eq!(size_of(&mut grid, auction_id.0).0, alone);
}

/// An ended sale in which user 1 has won all lots, each with the longest title.
fn won(lots: u32) -> Room {
    let lot = json!({"title": "T".repeat(300)});
    let mut room = Room::new(&json!({}), std::slice::from_ref(&lot));
    room.grid.is_checked = false;
    let labels: Vec<_> = (2..=lots).map(|label| label.to_string()).collect();
    for labels in labels.chunks(100) {
        let lot = |label| json!({"label": label, "title": lot["title"], "start": money(10_000)});
        room.run(
            HOST,
            "SetLots",
            json!({"lots": labels.iter().map(lot).collect::<Vec<_>>(),}),
        );
    }
    room.register_funded(1, 10_000_000);
    for lot in 1..=lots {
        room.try_run(1, "Bid", json!({"lot": lot, "amount": money(10_000)}))
            .expect("a bid");
    }
    let is_open = |room: &mut Room| room.query(1, "Own", json!({}))["invoices"] == json!([]);
    while is_open(&mut room) {
        let partition = room.partition();
        room.grid.now = room
            .grid
            .state(partition)
            .next_deadline()
            .expect("an end")
            .as_millis();
        room.grid.apply(partition, None, vec![]);
    }
    room
}

fn correct(room: &mut Room, who: u128, number: u64) -> Result<u64, &'static str> {
    let sent = json!({"number": number, "billing": billing(&format!("Name {number}"))});
    let corrected = room.try_run(who, "Correct", sent)?;
    Ok(corrected["number"].as_u64().expect("a number"))
}

#[test]
fn corrections_fill_a_sale_whose_answers_come_in_pages_and_whose_invoice_is_still_paid() {
    let mut room = won(201);
    assert_eq!(
        correct(&mut room, 1, 1),
        Err("bad_request"),
        "too long for its buyer"
    );
    set_budget(&mut room.grid, SALE, Some(10 << 20)).expect("in range");
    let mut number = 1;
    let rejection = loop {
        match correct(&mut room, HOST, number) {
            Ok(next) => number = next,
            Err(code) => break code,
        }
    };
    assert_eq!(rejection, "entity_full");
    assert!(size_of(&mut room.grid, SALE).0 < (10 << 20) + (256 << 10));

    let own = room.query(1, "Own", json!({}));
    let count = |list: &Value| list.as_array().map_or(0, Vec::len) as u64;
    let (earlier, shown) = (count(&own["earlier_invoices"]), count(&own["invoices"]));
    assert!(earlier > 0 && earlier + shown == number);
    assert_eq!(own["invoices"][0]["number"], earlier + 1);
    let first_page = count(&room.query(HOST, "Invoices", json!({}))["invoices"]);
    let second_page =
        count(&room.query(HOST, "Invoices", json!({"after": first_page}))["invoices"]);
    assert!(second_page > 0 && first_page + second_page == number);

    let space = room.grid.state(room.partition()).space();
    let (mut records, mut next, mut pages) = (Vec::new(), Some((Slot::of(SALE).number(), 0)), 0);
    while let Some((first, skip)) = next.filter(|(first, _)| *first == Slot::of(SALE).number()) {
        let answer = space.query(&Query::Domain(Named(DomainQuery::RecordPage {
            first,
            skip,
        })));
        assert!(codec::encode(&answer).expect("plain").len() < 4 << 20);
        let app_rules::Answer::Domain(Named(Answer::RecordPage {
            records: page,
            next: after,
        })) = answer
        else {
            panic!("a page was asked for");
        };
        records.extend(page);
        (next, pages) = (after, pages + 1);
    }
    assert!(pages > 5 && records.starts_with(&space.domains().records(Slot::of(SALE))));

    room.grid.is_checked = true;
    room.run(1, "Pay", json!({"number": number}));
    assert_eq!(
        room.query(1, "Invoice", json!({"number": number}))["invoice"]["state"],
        "paid"
    );
}

#[test]
fn a_hall_cannot_grow_beyond_its_limit_in_bytes() {
    let outlined = row("0", 1, json!({"outline": vec![[1, 1]; 200]}));
    let rows = (0..HALL_BYTES_MAX / 2_400).map(|number| Row {
        name: number.to_string(),
        ..outlined.clone()
    });
    let large = section("Large", 10, rows.collect());
    let is_too_large = |rejection: &str| rejection.contains("simplify outlines");
    let created = Theatre::on_grid(TestGrid::new(), vec![large.clone()]).map(drop);
    assert!(is_too_large(&created.unwrap_err().to_string()));

    let mut theatre = Theatre::new(vec![block("A", 10, &[2])]);
    let mut edit: EditHall =
        serde_json::from_value(json!({"event_id": EVENT, "edit": {}})).expect("an edit");
    edit.edit.add.push(large);
    assert!(is_too_large(
        &theatre
            .0
            .submit(host(), edit.into())
            .unwrap_err()
            .to_string()
    ));
}

fn unchecked(rules: u16, rows: Vec<Row>) -> Theatre {
    let mut grid = TestGrid::new();
    (grid.is_checked, grid.rules) = (false, rules);
    Theatre::on_grid(grid, vec![section("Field", 50, rows)]).expect("a hall")
}

#[test]
fn the_search_for_best_seats_ends_within_its_budget_and_older_levels_search_on() {
    let lone = row(
        "0",
        200,
        json!({"poor_view": (0..200).collect::<Vec<_>>(), "rank": 1, "aisles_after": (0..199).collect::<Vec<_>>()}),
    );
    let rows = (0..1_000).map(|number| Row {
        name: number.to_string(),
        ..lone.clone()
    });
    let mut theatre = unchecked(app_rules::LEVEL_BUDGETS, rows.collect());
    assert_eq!(
        theatre
            .allocate(json!({"quantity": 8, "apart": true}))
            .split(' ')
            .count(),
        8
    );
    let no_place = theatre.allocate(json!({"quantity": 8, "wheelchairs": 1, "apart": true}));
    assert!(no_place.starts_with("NotEnoughSeats"), "{no_place}");

    // The first piece uses up the thorough part of the budget, and the rest does not cover this row.
    let endless = || {
        vec![row(
            "1",
            200_000,
            json!({"aisles_after": (0..199_999).collect::<Vec<_>>()}),
        )]
    };
    let single = unchecked(app_rules::LEVEL_BUDGETS, endless()).allocate(json!({"quantity": 1}));
    assert!(single.starts_with("Field-1-999"), "{single}");
    let seat_request = json!({"quantity": 3, "apart": true});
    let rejection = unchecked(app_rules::LEVEL_BUDGETS, endless()).allocate(seat_request.clone());
    assert!(
        rejection.contains("name a section, or choose seats"),
        "{rejection}"
    );
    assert_eq!(
        unchecked(LEVEL_HALLS, endless())
            .allocate(seat_request)
            .split(' ')
            .count(),
        3
    );
}

#[test]
fn the_last_seat_of_the_largest_hall_is_found() {
    let held_back: serde_json::Map<_, _> = (0..199_999)
        .map(|place| (place.to_string(), json!("held_back")))
        .collect();
    let rows = vec![row("1", 200_000, json!({"uses": held_back}))];
    let mut theatre = unchecked(app_rules::LEVEL_BUDGETS, rows);
    assert_eq!(theatre.allocate(json!({"quantity": 1})), "Field-1-200000");
}

#[test]
fn dry_runs_are_queries_with_the_answers_and_rejections_of_the_commands() {
    let rows = (0..50).map(|number| Row {
        name: number.to_string(),
        seats: RowSeats::Count(4),
    });
    let mut theatre = Theatre::new(vec![section("A", 10, rows.collect())]);
    theatre.buy(user(1), &["A-7-1"]);
    let changes = json!([{"section": "A", "row": "7", "seat_use": "taken_out"}, {"section": "A", "row": "8", "price": euros(20)}]);
    for (by, changes) in [
        (host(), &changes),
        (user(1), &changes),
        (host(), &json!([{"section": "A", "row": "99"}])),
    ] {
        let sent = json!({"event_id": EVENT, "edit": {"changes": changes}, "dry_run": true});
        let edit: EditHall = serde_json::from_value(sent).expect("an edit");
        let expected = match theatre.0.submit(by, edit.clone().into()) {
            Ok(domains::Done::Show(show::Done::Hall(effect))) => show::Answer::HallPreview(effect),
            Err(Rejection::Show(rejection)) => show::Answer::Refused(rejection),
            other => panic!("{other:?}"),
        };
        let domain_query = DomainQuery::from(show::Query::from(QueryKind::HallPreview {
            edit: Box::new(edit),
        }));
        let query = Query::Domain(Named(domain_query.with_caller(Actor::new(by, false))));
        let space = theatre
            .0
            .state(theatre.0.layout.partition_of(EVENT.0))
            .space();
        let slow = space.slow_answer(&query);
        assert_eq!(
            slow.is_some(),
            by == host(),
            "the hall is worked on without the partition"
        );
        let answer = slow.map_or_else(|| space.query(&query), |slow| slow());
        assert_eq!(
            answer,
            app_rules::Answer::Domain(Named(Answer::Show(expected)))
        );
    }

    let sent = json!({"event_id": EVENT, "buyer": user(99), "way": "cash", "wish": {"quantity": 2}, "dry_run": true});
    let sale: CounterOrder = serde_json::from_value(sent).expect("a sale");
    for by in [host(), user(1)] {
        let expected = match theatre.0.submit(by, sale.clone().into()) {
            Ok(domains::Done::Tickets(order::Done::Counter(sale))) => Ok(sale),
            Err(Rejection::Tickets(rejection)) => Err(rejection),
            other => panic!("{other:?}"),
        };
        let now = Moment(grid_core::Timestamp::from_millis(theatre.0.now));
        let domain_query = order::Query::CounterPreview {
            order: Box::new(sale.clone()),
            now,
            by: Actor::NOBODY,
        };
        assert_eq!(
            theatre.0.query(by, domain_query.into()),
            Answer::Tickets(order::Answer::CounterPreview(expected))
        );
    }
}

#[test]
fn below_the_level_of_budgets_an_event_grows_and_afterwards_it_opens_and_is_measured() {
    let mut grid = grid_with_seats_at_level(LEVEL_HALLS, 10);
    let (before, _) = size_of(&mut grid, EVENT.0);
    buy(&mut grid, user(1), &[1]);
    grid.rules = app_rules::LEVEL_BUDGETS;
    set_budget(&mut grid, EVENT.0, Some(before)).expect("in range");
    assert!(size_of(&mut grid, EVENT.0).0 > before);
    assert!(is_hold_rejected_as_full(&mut grid));
}
