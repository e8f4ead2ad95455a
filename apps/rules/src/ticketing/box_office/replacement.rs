//! A plan that replaces an event's hall. Seats are matched by their labels, so that tickets keep their seats.

use super::layout::Layout;
use super::messages::{Row, RowKind, RowPlan, RowSeats, SeatUse, Section};
use super::names::{Position, SeatName};
use super::plan::SeatMark;

pub(super) struct Replacement<'a> {
    pub(super) sections: &'a [Section],
    pub(super) layout: Layout,
}

impl Replacement<'_> {
    /// This plan's row for each row of another hall, in that hall's order.
    pub(super) fn matching_rows(&self, others: &[Section]) -> Vec<Option<u32>> {
        let (names, mut matches, mut next) = (&self.layout.names, Vec::new(), 0);
        for other in others {
            let section = names.section(&other.name);
            matches.extend(other.rows.iter().map(|row| {
                let name = (section?, row.name.as_str());
                // Most plans keep the order of their rows.
                let found = match names.is_named(self.sections, next, name) {
                    true => next,
                    false => names.rows_named(self.sections, name).next()?,
                };
                next = found + 1;
                Some(found)
            }));
        }
        matches
    }

    /// This plan's seat for each of `others`, whose row matches `row`.
    pub(super) fn matching_seats(
        &self,
        row: Option<u32>,
        others: &RowSeats,
    ) -> impl Iterator<Item = Option<Position>> {
        let names = &self.layout.names;
        (0..others.count() as u32)
            .map(move |place| names.seat(self.sections, row?, SeatName::of(others, place)))
    }

    fn details(&self, row: u32) -> &RowPlan {
        self.layout.names.row(self.sections, row).seats.details()
    }

    fn price(&self, seat: Position) -> i64 {
        let layout = &self.layout;
        layout.price_in(seat.row as usize, layout.index_of(seat))
    }

    fn are_neighbours(&self, one: Position, other: Position) -> bool {
        let row = &self.layout.rows[one.row as usize];
        let [one, other] = [one, other].map(|seat| self.layout.index_of(seat));
        one.abs_diff(other) == 1 && row.stretch_of(one).contains(&other)
    }

    /// Makes each seat of a row like its match in this plan, and takes out the seats without one.
    pub(super) fn copy(
        &self,
        matches: &[Option<Position>],
        row: &mut RowSeats,
        prices: &mut [i64],
    ) {
        let first = matches.iter().flatten().next();
        if let Some(first) = first {
            copy_shape(self.details(first.row), row);
        }
        let is_standing = row.details().kind == RowKind::Standing;
        for (place, source) in (0..).zip(matches) {
            let Some(source) = *source else {
                row.set_use(place, SeatUse::TakenOut);
                continue;
            };
            let from = self.details(source.row);
            prices[place as usize] = self.price(source);
            row.set_use(place, from.use_of(source.place));
            for mark in [
                SeatMark::Accessible,
                SeatMark::Companion,
                SeatMark::PoorView,
            ] {
                row.set_mark(mark, place, from.marked(mark).contains(&source.place));
            }
            let next = matches.get(place as usize + 1).copied().flatten();
            let is_parted = next.is_some_and(|next| !self.are_neighbours(source, next));
            row.set_mark(SeatMark::AisleAfter, place, is_parted && !is_standing);
            let own = row.details().points.get(place as usize);
            if let (Some(own), Some(point)) = (own, from.points.get(source.place as usize))
                && own != point
            {
                row.plan_mut().points[place as usize] = *point;
            }
        }
        if let Some(first) = first.filter(|_| is_standing) {
            // Standing places are all alike, also those that were taken out.
            prices.fill(self.price(*first));
            for mark in SeatMark::ALL {
                row.plan_mut().marked_mut(mark).clear();
            }
        }
    }

    /// This plan without the seats that the event has already. `is_known` is indexed by seat.
    pub(super) fn new_sections(&self, is_known: &[bool]) -> Vec<Section> {
        let parts = self.sections.iter().zip(&self.layout.parts);
        let sections = parts.map(|(section, part)| {
            let rows = part.rows.clone().zip(&section.rows);
            Section {
                name: section.name.clone(),
                price: section.price,
                rows: rows
                    .filter_map(|(number, row)| self.new_seats(number, row, is_known))
                    .collect(),
            }
        });
        sections
            .filter(|section| !section.rows.is_empty())
            .collect()
    }

    fn new_seats(&self, number: u32, row: &Row, is_known: &[bool]) -> Option<Row> {
        let seats = &self.layout.rows[number as usize].seats;
        let is_known = &is_known[seats.start as usize..seats.end as usize];
        if !is_known.contains(&false) {
            return None;
        }
        if !is_known.contains(&true) {
            return Some(row.clone());
        }
        let places = (0..).zip(is_known).filter(|(_, is_known)| !**is_known);
        let (labels, matches): (Vec<_>, Vec<_>) = places
            .map(|(place, _)| {
                let label = row.seats.name(place).into_owned();
                (label, Some(Position { row: number, place }))
            })
            .unzip();
        let (mut seats, mut prices) = (RowSeats::Labels(labels), vec![0; matches.len()]);
        self.copy(&matches, &mut seats, &mut prices);
        seats.plan_mut().prices = (0..).zip(prices).collect();
        let name = row.name.clone();
        Some(Row { name, seats })
    }
}

/// Copies the fields that describe a row as a whole, and makes room for its seats' points.
fn copy_shape(from: &RowPlan, row: &mut RowSeats) {
    let points = if from.points.is_empty() {
        0
    } else {
        row.count()
    };
    let own = row.details();
    if (own.kind, &own.floor, &own.outline, own.points.len())
        != (from.kind, &from.floor, &from.outline, points)
    {
        let plan = row.plan_mut();
        plan.kind = from.kind;
        plan.floor.clone_from(&from.floor);
        plan.outline.clone_from(&from.outline);
        plan.points.resize(points, [0, 0]);
    }
}
