//! The showcase's arena with drawing coordinates: a floor in front of the stage, and three rings around it.
//!
//! Each row of a ring is a stadium curve: two straight sides, joined by half circles. The stage is at the top.

use std::f64::consts::PI;

use serde_json::{Value, json};

const SEATS: usize = 20_000;
/// The spacing of seats and of rows, and the width of an aisle.
const SEAT: f64 = 30.0;
const ROW: f64 = 38.0;
const AISLE: f64 = 80.0;
/// Half the length of a straight side.
const SIDE: f64 = 520.0;
/// The offset that makes all coordinates positive.
const CENTRE: f64 = 4_000.0;
const FLOOR_ROWS: u32 = 18;
const FLOOR_SEATS: u32 = 24;

struct Ring {
    prefix: &'static str,
    first_number: u32,
    /// On each side of the arena.
    straight_sections: u32,
    /// At each end.
    curved_sections: u32,
    radius: f64,
    rows: u32,
    /// The prices of the best and the worst section, in whole euros.
    prices: (f64, f64),
}

const RINGS: [Ring; 3] = [
    Ring {
        prefix: "",
        first_number: 101,
        straight_sections: 2,
        curved_sections: 8,
        radius: 1_000.0,
        rows: 22,
        prices: (139.0, 89.0),
    },
    Ring {
        prefix: "Club ",
        first_number: 1,
        straight_sections: 2,
        curved_sections: 8,
        radius: 1_950.0,
        rows: 4,
        prices: (249.0, 219.0),
    },
    Ring {
        prefix: "",
        first_number: 201,
        straight_sections: 2,
        curved_sections: 12,
        radius: 2_180.0,
        rows: 18,
        prices: (79.0, 39.0),
    },
];

type Row = Vec<[i32; 2]>;

struct Section {
    name: String,
    price: u32,
    rows: Vec<Row>,
}

fn point(x: f64, y: f64) -> [i32; 2] {
    [x, y].map(|value| (CENTRE + value).round() as i32)
}

/// The seats' distances from the middle of a row that has `length` between the centres of its aisles.
fn offsets(length: f64) -> impl Iterator<Item = f64> {
    let seats = ((length - AISLE) / SEAT) as u32 + 1;
    (0..seats).map(move |seat| (f64::from(seat) - f64::from(seats - 1) / 2.0) * SEAT)
}

impl Ring {
    /// Sections are counted clockwise, from the top of the right side.
    fn row(&self, section: u32, radius: f64) -> Row {
        let half = self.straight_sections + self.curved_sections;
        let (place, sign) = (section % half, if section < half { 1.0 } else { -1.0 });
        if place < self.straight_sections {
            let length = 2.0 * SIDE / f64::from(self.straight_sections);
            let middle = (f64::from(place) + 0.5) * length - SIDE;
            return offsets(length)
                .map(|along| point(sign * radius, sign * (middle + along)))
                .collect();
        }
        let span = PI / f64::from(self.curved_sections);
        let middle = (f64::from(place - self.straight_sections) + 0.5) * span;
        let seat = |along: f64| {
            let (sin, cos) = (middle + along / radius).sin_cos();
            point(sign * radius * cos, sign * (SIDE + radius * sin))
        };
        offsets(span * radius).map(seat).collect()
    }

    /// Best first: beside the floor, then opposite the stage, and last behind it.
    fn sections(&self) -> Vec<Section> {
        let count = 2 * (self.straight_sections + self.curved_sections);
        let mut order: Vec<u32> = (0..count).collect();
        order.sort_by_key(|section| {
            let row = self.row(*section, self.radius);
            let down = row[row.len() / 2][1] - CENTRE as i32;
            if down < 0 { -3 * down } else { down }
        });
        let (best, worst) = self.prices;
        let section = |(rank, section): (u32, u32)| Section {
            name: format!("{}{}", self.prefix, self.first_number + section),
            price: (best
                - ((best - worst) * f64::from(rank / 2) / f64::from(count / 2 - 1) / 10.0).round()
                    * 10.0) as u32,
            rows: (0..self.rows)
                .map(|row| self.row(section, self.radius + f64::from(row) * ROW))
                .collect(),
        };
        (0..).zip(order).map(section).collect()
    }
}

fn floor() -> impl Iterator<Item = Section> {
    let width = f64::from(FLOOR_SEATS) * SEAT + AISLE / 2.0;
    let blocks = [("A", 0, -0.5), ("B", 0, 0.5), ("C", 1, -0.5), ("D", 1, 0.5)];
    blocks.into_iter().map(move |(name, depth, side)| {
        let row = |row: u32| {
            let y = f64::from(depth * (FLOOR_ROWS + 2) + row) * ROW - 560.0;
            let x = |seat: u32| {
                side * width + (f64::from(seat) - f64::from(FLOOR_SEATS - 1) / 2.0) * SEAT
            };
            (0..FLOOR_SEATS).map(|seat| point(x(seat), y)).collect()
        };
        Section {
            name: format!("Floor {name}"),
            price: 189 - 40 * depth,
            rows: (0..FLOOR_ROWS).map(row).collect(),
        }
    })
}

fn sections() -> Vec<Section> {
    let mut all: Vec<Section> = floor()
        .chain(RINGS.iter().flat_map(Ring::sections))
        .collect();
    // The last rows behind the stage are shortened or removed, until the total is `SEATS`.
    let mut surplus = all
        .iter()
        .flat_map(|section| &section.rows)
        .map(Vec::len)
        .sum::<usize>()
        .saturating_sub(SEATS);
    let mut turns = (all.len() - 12..all.len()).rev().cycle();
    while surplus > 0
        && let Some(rows) = turns.next().map(|place| &mut all[place].rows)
    {
        let mut row = rows.pop().unwrap_or_default();
        let removed = surplus.min(row.len());
        row.drain(..removed / 2);
        row.truncate(row.len() - removed.div_ceil(2));
        rows.extend((!row.is_empty()).then_some(row));
        surplus -= removed;
    }
    all
}

/// The arena's `sections` and `landmarks`.
pub(crate) fn arena_plan() -> Value {
    let sections = sections().into_iter().map(|section| {
        let rows = (b'A'..).zip(section.rows).map(|(letter, points)| {
            json!({"name": char::from(letter), "seats": points.len(), "points": points})
        });
        json!({"name": section.name, "price": format!("{}.00", section.price), "rows": rows.collect::<Vec<_>>()})
    });
    let stage = [
        (-480.0, -1_200.0),
        (480.0, -1_200.0),
        (620.0, -700.0),
        (-620.0, -700.0),
    ];
    let desk = [
        (-200.0, 1_020.0),
        (200.0, 1_020.0),
        (200.0, 1_200.0),
        (-200.0, 1_200.0),
    ];
    let landmark = |label, corners: [(f64, f64); 4]| json!({"label": label, "outline": corners.map(|(x, y)| point(x, y))});
    json!({"sections": sections.collect::<Vec<_>>(), "landmarks": [landmark("Stage", stage), landmark("Sound", desk)]})
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_arena_has_its_seats_and_no_two_overlap() {
        let sections = sections();
        let seats = sections
            .iter()
            .flat_map(|section| section.rows.iter().flatten());
        // Two seats in one cell are less than 29 apart.
        let cells: BTreeSet<_> = seats.clone().map(|[x, y]| (x / 20, y / 20)).collect();
        assert_eq!((seats.count(), cells.len()), (SEATS, SEATS));
    }
}
