//! Halls of 200,000 seats: creating and editing them, and searching them for seats.

use std::time::Duration;

use app_rules::ticketing::box_office::{self, NewEvent, Row, RowPlan, RowSeats, Section};
use app_rules::ticketing::show::EditHall;
use app_rules::{Command, Currency, EventId};
use grid_core::Timestamp;
use serde_json::{Value, json};

use crate::bench::Sender::{Buyer, Staff};
use crate::bench::{Bench, HOST, domain_command, euros, issued, user};

pub(crate) const STARTS_MS: u64 = 86_400_000;

pub(crate) const fn event_id(number: u128) -> EventId {
    EventId(user(1 << 40 | number).0)
}

pub(crate) fn hall(sections: u32, rows: u32, seats: &RowSeats) -> Vec<Section> {
    let row = |number: u32| Row {
        name: number.to_string(),
        seats: seats.clone(),
    };
    let section = |number| Section {
        name: format!("S{number}"),
        price: 5_000,
        rows: (0..rows).map(row).collect(),
    };
    (0..sections).map(section).collect()
}

pub(crate) fn create(event_id: EventId, sections: Vec<Section>) -> Command {
    let event = NewEvent {
        event_id,
        name: "Concert".to_owned(),
        artist: String::new(),
        venue: String::new(),
        starts_at: Timestamp::from_millis(STARTS_MS),
        on_sale_at: Timestamp::ZERO,
        currency: Currency::from_code("EUR").expect("known"),
        max_seats_per_buyer: 1_000_000,
        hold_ms: 300_000,
        sections,
    };
    Command::BoxOffice(box_office::Command::CreateEvent {
        host: user(HOST),
        event: Box::new(event),
    })
}

pub(crate) fn hold(event_id: EventId, buyer: u128, seat_request: &Value) -> Command {
    let seat_request = serde_json::from_value(seat_request.clone()).expect("a seat request");
    Command::BoxOffice(box_office::Command::Hold {
        event_id,
        buyer: user(buyer),
        wish: seat_request,
    })
}

/// The unit of all costs: the two best seats, while a hall of 20,000 sells out.
pub(crate) fn ordinary_hold() -> Duration {
    const HOLDS: u32 = 9_000;
    let mut bench = Bench::new();
    bench.set_up([create(event_id(0), hall(10, 40, &RowSeats::Count(50)))]);
    let seat_request = json!({"quantity": 2});
    bench.set_up((1..=HOLDS).map(|buyer| hold(event_id(0), buyer.into(), &seat_request))) / HOLDS
}

/// A row as in an imported seating plan: each seat has a label and coordinates.
fn drawn_row() -> RowSeats {
    let plan = RowPlan {
        count: 50,
        labels: (101..=150).map(|seat| seat.to_string()).collect(),
        points: (0..50).map(|seat| [30 * seat, 60_000]).collect(),
        ..RowPlan::default()
    };
    plan.into()
}

/// The most rows that a hall can have, each with a plan of its own.
fn scattered_seats() -> Vec<Section> {
    let mut sections = hall(1, 200_000, &RowSeats::Count(1));
    for (number, row) in (0..).zip(&mut sections[0].rows) {
        let points = vec![[30 * (number % 500), 30 * (number / 500)]];
        row.seats = RowPlan {
            points,
            ..row.seats.to_plan()
        }
        .into();
    }
    sections
}

pub(crate) fn edit_hall(event_id: EventId, edit: &Value) -> Command {
    let sent = json!({"event_id": event_id, "edit": edit});
    issued(
        HOST,
        serde_json::from_value::<EditHall>(sent).expect("an edit"),
    )
}

pub(crate) fn edits(bench: &mut Bench) {
    let halls = [
        ("200,000 drawn seats", hall(100, 40, &drawn_row())),
        (
            "200,000 rows of one seat",
            hall(1, 200_000, &RowSeats::Count(1)),
        ),
        ("200,000 drawn rows of one seat", scattered_seats()),
    ];
    for (number, (name, sections)) in (1..).zip(halls) {
        let id = event_id(number);
        bench.measure_prepared(
            &format!("create an event, {name}"),
            id,
            create(id, sections.clone()),
        );
        let rename = json!({"event_id": id, "name": "Gala"});
        let rename = domain_command(HOST, ("Show", "Edit"), &rename);
        bench.measure(Staff, &format!("rename an event, {name}"), rename);
        let mut measure =
            |label: &str, command| bench.measure_prepared(&format!("{label}, {name}"), id, command);
        let changes = json!([{"section": "S0", "row": "1", "seat_use": "held_back"}]);
        measure(
            "hold a row back",
            edit_hall(id, &json!({"changes": changes})),
        );
        let all: Vec<_> = sections
            .iter()
            .map(|section| json!({"section": section.name, "price": euros(60)}))
            .collect();
        measure("reprice all seats", edit_hall(id, &json!({"changes": all})));
        let rows = sections
            .iter()
            .flat_map(|section| section.rows.iter().map(move |row| (section, row)));
        let rows = rows.take(5_000).map(
            |(section, row)| json!({"section": section.name, "row": row.name, "price": euros(70)}),
        );
        measure(
            "reprice 5,000 rows",
            edit_hall(id, &json!({"changes": rows.collect::<Vec<_>>()})),
        );
        measure(
            "replace the plan",
            edit_hall(id, &json!({"replace": sections})),
        );
        let all = sections
            .iter()
            .map(|section| json!({"section": section.name, "seat_use": "held_back"}));
        measure(
            "hold all seats back",
            edit_hall(id, &json!({"changes": all.collect::<Vec<_>>()})),
        );
        bench.report_size(name, id.0);
    }
    let mut below_threshold = scattered_seats();
    below_threshold[0].rows.truncate(24_999);
    let name = "24,999 drawn rows of one seat, not prepared";
    bench.measure(
        Staff,
        &format!("create an event, {name}"),
        create(event_id(8), below_threshold.clone()),
    );
    let replace = edit_hall(event_id(8), &json!({"replace": below_threshold}));
    bench.measure(Staff, &format!("replace the plan, {name}"), replace);
    bench.set_up([create(event_id(9), hall(99, 40, &drawn_row()))]);
    let add = json!({"add": [Section { name: "S1".to_owned(), price: 5_000, rows: vec![Row { name: "X".to_owned(), seats: RowSeats::Count(5) }] }]});
    bench.measure_prepared(
        "add a row, 198,000 drawn seats",
        event_id(9),
        edit_hall(event_id(9), &add),
    );
}

pub(crate) fn searches(bench: &mut Bench) {
    let row = |count: u32, change: fn(&mut RowPlan)| {
        let mut plan = RowPlan {
            count,
            rank: Some(1),
            ..RowPlan::default()
        };
        change(&mut plan);
        RowSeats::from(plan)
    };
    let lone = |plan: &mut RowPlan| plan.aisles_after = (0..plan.count - 1).collect();
    let halls = [
        ("drawn seats", hall(100, 40, &drawn_row())),
        ("rows of equal rank", hall(1, 1_000, &row(200, |_| {}))),
        ("isolated seats", hall(1, 1_000, &row(200, lone))),
        ("one row of isolated seats", hall(1, 1, &row(200_000, lone))),
        ("rows of one seat", hall(1, 200_000, &row(1, |_| {}))),
        (
            "wheelchair places",
            hall(
                1,
                1_000,
                &row(200, |plan| plan.accessible = (0..200).collect()),
            ),
        ),
        (
            "tables",
            hall(
                1,
                100_000,
                &row(2, |plan| plan.kind = box_office::RowKind::Table),
            ),
        ),
    ];
    let requests = [
        ("2 seats", json!({"quantity": 2})),
        ("100 seats apart", json!({"quantity": 100, "apart": true})),
        (
            "50 seats apart with a wheelchair",
            json!({"quantity": 50, "wheelchairs": 1, "apart": true}),
        ),
        (
            "a price that no seat has",
            json!({"quantity": 100, "price": euros(1), "apart": true}),
        ),
    ];
    for (number, (name, sections)) in (1..).zip(halls) {
        bench.set_up([create(event_id(number), sections)]);
        for (wanted, seat_request) in &requests {
            bench.attempt(
                Buyer,
                &format!("hold {wanted}, among 200,000 {name}"),
                hold(event_id(number), 1, seat_request),
            );
        }
    }
}
