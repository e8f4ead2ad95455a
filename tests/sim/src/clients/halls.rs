//! The halls of a run's events, and the host's edits to them during the on-sale.

use app_rules::ticketing::box_office::{Row, RowKind, RowPlan, RowSeats, SeatUse, Section};
use app_rules::ticketing::show::{Displaced, EditHall, HallEdit, SeatChange};
use app_rules::{Currency, EventId, Money};

use crate::random::Random;

const SECTION: &str = "A";
const ROWS: u64 = 2;
/// Includes the rows that edits add.
const ROWS_MAX: u64 = 4;
const SEATS: u64 = 5;
const PRICE: i64 = 1_000;

fn section(name: &str, price: i64, rows: Vec<Row>) -> Section {
    let name = name.to_owned();
    Section { name, price, rows }
}

fn row(number: u64) -> Row {
    Row {
        name: number.to_string(),
        seats: RowSeats::Count(SEATS as u32),
    }
}

/// A hall of plain rows, which every build supports.
pub(super) fn plain() -> Vec<Section> {
    vec![section(SECTION, PRICE, (1..=ROWS).map(row).collect())]
}

/// The same rows with an aisle, a more expensive seat and a held-back seat, plus a standing section.
pub(super) fn planned() -> Vec<Section> {
    let seated = |number| Row {
        seats: RowSeats::from(RowPlan {
            count: SEATS as u32,
            aisles_after: [1].into(),
            prices: [(2, PRICE + 200)].into(),
            uses: [(4, SeatUse::HeldBack)].into(),
            ..RowPlan::default()
        }),
        ..row(number)
    };
    let standing = Row {
        name: "GA".to_owned(),
        seats: RowSeats::from(RowPlan {
            count: 4,
            kind: RowKind::Standing,
            ..RowPlan::default()
        }),
    };
    vec![
        section(SECTION, PRICE, (1..=ROWS).map(seated).collect()),
        section("Pit", PRICE / 2, vec![standing]),
    ]
}

/// The label of a random seat that both halls have from the start.
pub(super) fn seat(random: &mut Random) -> String {
    let (row, seat) = (random.between(1, ROWS), random.between(1, SEATS));
    format!("{SECTION}-{row}-{seat}")
}

/// Reprices, holds back, takes out or adds a row. Rows go back on sale more often than they are withdrawn, so that seats stay
/// available.
pub(super) fn edit(random: &mut Random, event_id: EventId, currency: Currency) -> EditHall {
    let mut change = SeatChange {
        section: SECTION.to_owned(),
        row: Some(random.between(1, ROWS).to_string()),
        ..SeatChange::default()
    };
    let mut edit = HallEdit::default();
    match random.between(0, 9) {
        0..=2 => {
            let minor = 100 * random.between(6, 14) as i64;
            change.price = Some(Money { minor, currency });
        }
        3 => {
            change.count = Some(2);
            change.seat_use = Some(SeatUse::HeldBack);
        }
        4..=5 => change.seat_use = Some(SeatUse::TakenOut),
        6 => {
            let added = row(random.between(ROWS + 1, ROWS_MAX));
            edit.add.push(section(SECTION, PRICE + 400, vec![added]));
        }
        kind => {
            change.row = None;
            change.only = Some(if kind == 7 {
                SeatUse::HeldBack
            } else {
                SeatUse::TakenOut
            });
            change.seat_use = Some(SeatUse::OnSale);
        }
    }
    edit.changes.extend(edit.add.is_empty().then_some(change));
    EditHall {
        event_id,
        version: None,
        edit,
        buyers: match random.chance(70) {
            true => Displaced::Move,
            false => Displaced::Refund,
        },
        dry_run: false,
        tickets_max: None,
        note: None,
    }
}
