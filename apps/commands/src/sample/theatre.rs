//! A theatre of 240 seats with drawing coordinates: curved stalls with two aisles, and a circle in two halves.

use serde_json::{Value, json};

/// The spacing of seats and of rows.
const SEAT: i32 = 30;
const ROW: i32 = 40;
/// The x coordinate of the hall's centre.
const MIDDLE: i32 = 360;
const STALLS_ROWS: [&str; 10] = ["A", "B", "C", "D", "E", "F", "G", "H", "J", "K"];
const STALLS_SEATS: i32 = 18;
/// Seats of a row between each wall and its aisle.
const SIDE_SEATS: i32 = 4;
const CIRCLE_ROWS: [&str; 3] = ["A", "B", "C"];
const CIRCLE_SEATS: i32 = 10;

/// Rows bend towards the stage at their ends.
fn point(from_middle: i32, y: i32) -> [i32; 2] {
    [MIDDLE + from_middle, y - from_middle * from_middle / 2_200]
}

fn names(seats: impl Iterator<Item = i32>) -> Value {
    seats.map(|seat| seat.to_string()).collect()
}

fn stalls_row((place, name): (i32, &str)) -> Value {
    let middle = SIDE_SEATS + 1..=STALLS_SEATS - SIDE_SEATS;
    let points = (1..=STALLS_SEATS).map(|seat| {
        let aisle = i32::from(seat > *middle.end()) - i32::from(seat < *middle.start());
        let from_middle = (2 * seat - STALLS_SEATS - 1) * SEAT / 2 + aisle * SEAT;
        point(from_middle, 220 + place * ROW)
    });
    let mut row = json!({
        "name": name,
        "seats": STALLS_SEATS,
        "aisles_after": names([SIDE_SEATS, *middle.end()].into_iter()),
        "points": points.collect::<Vec<_>>(),
    });
    match name {
        "A" | "B" | "C" | "D" | "E" => {
            row["prices"] = json!([{"price": "58.00", "seats": names(middle)}]);
        }
        "J" | "K" => row["prices"] = json!([{"price": "29.00", "seats": names(1..=STALLS_SEATS)}]),
        _ => {}
    }
    match name {
        "A" => (row["accessible"], row["companion"]) = (json!(["1", "18"]), json!(["2", "17"])),
        // These seats are held back for the sound desk.
        "K" => row["held_back"] = names(8..=11),
        _ => {}
    }
    row
}

/// `side` is -1 or 1. Seats count from the gangway in the middle.
fn circle(name: &str, side: i32) -> Value {
    let rows = (0..).zip(CIRCLE_ROWS).map(|(place, name)| {
        let points = (1..=CIRCLE_SEATS).map(|seat| point(side * seat * SEAT, 720 + place * ROW));
        json!({
            "name": name,
            "seats": CIRCLE_SEATS,
            "poor_view": [CIRCLE_SEATS.to_string()],
            "prices": [{"price": "18.00", "seats": [CIRCLE_SEATS.to_string()]}],
            "points": points.collect::<Vec<_>>(),
        })
    });
    json!({"name": name, "price": "34.00", "rank": 2, "rows": rows.collect::<Vec<_>>()})
}

/// The theatre's `sections` and `landmarks`.
pub(super) fn hall() -> Value {
    let stalls: Vec<Value> = (0..).zip(STALLS_ROWS).map(stalls_row).collect();
    json!({
        "sections": [
            {"name": "Stalls", "price": "42.00", "rows": stalls},
            circle("Circle left", -1),
            circle("Circle right", 1),
        ],
        "landmarks": [{"label": "Stage", "outline": [[150, 30], [570, 30], [570, 100], [360, 125], [150, 100]]}],
    })
}
