//! The hall on sale, the organiser's edits to it, and the layout as a page reads it.

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::api::Money;
use crate::auctions::lots::euros;
use crate::harness::wire::decimal;

/// The section in which every second shopper picks seats by label.
const STALLS: &str = "Stalls";
/// The section in which the other shoppers take the best available seats. All its seats have the same price.
pub(super) const BALCONY: &str = "Balcony";
/// The most seats that a shopper wants.
pub(super) const PARTY_MAX: u32 = 4;
const PARTIES_IN_ROW: u32 = 10;
const SEATS_IN_ROW: u32 = PARTY_MAX * PARTIES_IN_ROW;
const STALLS_MINOR: u64 = 50_00;
const BALCONY_MINOR: u64 = 30_00;
/// Prices only rise, so that a price that was shown never recurs.
const RISE_MINOR: u64 = 1_25;
/// Longer than any run.
const HOLD_SECONDS: u32 = 3_600;
/// The length of the cycle of edits.
const KINDS: u32 = 6;

/// The row and seats in the stalls that this shopper picks. No other shopper picks them.
pub(super) fn picked(shopper: u32, quantity: u32) -> (String, Vec<String>) {
    let party = shopper / 2;
    let first = party % PARTIES_IN_ROW * PARTY_MAX + 1;
    let seats = (first..first + quantity).map(|seat| seat.to_string());
    ((party / PARTIES_IN_ROW + 1).to_string(), seats.collect())
}

/// The label of a seat in the stalls.
pub(super) fn label(row: &str, seat: &str) -> String {
    format!("{STALLS}-{row}-{seat}")
}

/// An event that is edited.
#[derive(Debug)]
pub(super) struct Hall {
    rows: u32,
    stalls_minor: u64,
    balcony_minor: u64,
}

#[derive(Debug)]
pub(super) struct Edit {
    pub(super) what: &'static str,
    pub(super) path: &'static str,
    pub(super) body: Value,
}

fn row(number: u32) -> Value {
    json!({"name": number.to_string(), "seats": SEATS_IN_ROW})
}

impl Hall {
    /// A hall with room for all shoppers, even after a row is taken out.
    pub(super) fn for_shoppers(shoppers: u32) -> Self {
        Self {
            rows: shoppers.div_ceil(2 * PARTIES_IN_ROW) + 1,
            stalls_minor: STALLS_MINOR,
            balcony_minor: BALCONY_MINOR,
        }
    }

    /// The request body that creates the event.
    pub(super) fn event(&self) -> Value {
        let now = Timestamp::now();
        let rows: Vec<Value> = (1..=self.rows).map(row).collect();
        json!({
            "name": "Edited while it sells",
            "currency": "EUR",
            "starts_at": (now + SignedDuration::from_hours(24 * 30)).to_string(),
            "on_sale_at": (now - SignedDuration::from_hours(1)).to_string(),
            "max_seats_per_buyer": PARTY_MAX,
            "hold_seconds": HOLD_SECONDS,
            "sections": [
                {"name": STALLS, "price": decimal(self.stalls_minor), "rows": rows},
                {"name": BALCONY, "price": decimal(self.balcony_minor), "rows": rows},
            ],
        })
    }

    /// The edit with this number, counted from 0. The first raises all prices.
    pub(super) fn edit(&mut self, event_id: Uuid, number: u32) -> Edit {
        let round = number / KINDS + 1;
        let of_hall = |what, mut body: Value| {
            body["event_id"] = json!(event_id);
            let path = "/v1/shows/hall";
            Edit { what, path, body }
        };
        match number % KINDS {
            1 => Edit {
                what: "another name",
                path: "/v1/shows/edit",
                body: json!({"event_id": event_id, "name": format!("Edited while it sells, {round}")}),
            },
            2 => {
                let (price, rows) = (decimal(self.balcony_minor), [row(self.rows + round)]);
                let add = json!([{"name": BALCONY, "price": price, "rows": rows}]);
                of_hall("a row added", json!({"add": add}))
            }
            // The front of the balcony sells first, so this row has buyers to move.
            4 => {
                let out = json!([{"section": BALCONY, "row": round.to_string(), "seat_use": "taken_out"}]);
                of_hall("a row taken out", json!({"changes": out, "buyers": "move"}))
            }
            _ => {
                self.stalls_minor += RISE_MINOR;
                self.balcony_minor += RISE_MINOR;
                let changes = json!([
                    {"section": STALLS, "price": euros(self.stalls_minor)},
                    {"section": BALCONY, "price": euros(self.balcony_minor)},
                ]);
                of_hall("other prices", json!({"changes": changes}))
            }
        }
    }
}

/// The fields of a `Show` that the edits change.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub(super) struct EventVersion {
    pub(super) version: u32,
    pub(super) hall_version: u32,
    pub(super) name: String,
    pub(super) prices: Vec<Price>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub(super) struct Price {
    amount: String,
}

/// The hall as a page has it.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Layout {
    pub(super) version: u32,
    sections: Vec<Section>,
}

#[derive(Debug, Deserialize)]
struct Section {
    name: String,
    price: String,
    rows: Vec<Row>,
}

#[derive(Debug, Deserialize)]
struct Row {
    name: String,
    seats: usize,
    #[serde(default)]
    prices: Vec<SeatPrice>,
}

#[derive(Debug, Deserialize)]
struct SeatPrice {
    price: String,
    seats: Vec<String>,
}

impl Layout {
    pub(super) fn seats(&self) -> usize {
        let rows = self.sections.iter().flat_map(|section| &section.rows);
        rows.map(|row| row.seats).sum()
    }

    /// The price of each of a shopper's seats, in cents: in the given row of the stalls, or else in the balcony.
    pub(super) fn price(&self, in_stalls: Option<&str>) -> Option<u64> {
        let name = in_stalls.map_or(BALCONY, |_| STALLS);
        let section = self.sections.iter().find(|section| section.name == name)?;
        let mut rows = section.rows.iter();
        let row = rows.rfind(|row| in_stalls.is_none_or(|name| row.name == name))?;
        let own = row.prices.iter().find(|own| own.seats.len() == row.seats);
        let money = Money {
            amount: own.map_or(&section.price, |own| &own.price).clone(),
            currency: "EUR".to_owned(),
        };
        u64::try_from(money.minor().ok()?).ok()
    }
}
