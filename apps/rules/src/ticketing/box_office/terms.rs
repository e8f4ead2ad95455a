//! Validation of events and halls. Every rejection names the field.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::messages::{
    CORNERS_MAX, HOLD_MS_MAX, LABEL_BYTES_MAX, NAME_BYTES_MAX, NewEvent, Rejection, Row, RowKind,
    RowPlan, SEATS_MAX, SEATS_PER_REQUEST_MAX, SECTIONS_MAX, Section,
};
use super::names::{DuplicateNames, Names, Position};
use super::places::{HallSeat, seat_count};
use super::sizes::HALL_BYTES_MAX;
use crate::feature_level::LEVEL_BUDGETS;
use crate::money::AMOUNT_MINOR_MAX;

fn invalid(field: &str, rule: impl std::fmt::Display) -> Rejection {
    Rejection::Invalid(format!("{field}: {rule}"))
}

/// Checks that a hall which grows stays within [`HALL_BYTES_MAX`].
pub(super) fn check_hall_bytes(bytes: u64, bytes_before: u64, level: u16) -> Result<(), Rejection> {
    if level >= LEVEL_BUDGETS && bytes > HALL_BYTES_MAX.max(bytes_before) {
        let rule = format!(
            "the hall would have {bytes} bytes, and may have {HALL_BYTES_MAX}; simplify outlines and labels"
        );
        return Err(invalid("sections", rule));
    }
    Ok(())
}

/// Checks everything but the hall.
pub(super) fn check_terms(event: &NewEvent) -> Result<(), Rejection> {
    if event.name.trim().is_empty() {
        return Err(invalid("name", "must not be empty"));
    }
    for (field, text) in [
        ("name", &event.name),
        ("artist", &event.artist),
        ("venue", &event.venue),
    ] {
        if text.len() > NAME_BYTES_MAX {
            return Err(invalid(field, format!("at most {NAME_BYTES_MAX} bytes")));
        }
    }
    if event.max_seats_per_buyer == 0 {
        return Err(invalid("max_seats_per_buyer", "at least 1"));
    }
    if !(1..=HOLD_MS_MAX).contains(&event.hold_ms) {
        return Err(invalid("hold_ms", format!("between 1 and {HOLD_MS_MAX}")));
    }
    Ok(())
}

/// Checks a hall, and returns the index of its names.
pub(super) fn check_hall(
    sections: &[Section],
    max_seats_per_buyer: u32,
) -> Result<Arc<Names>, Rejection> {
    if sections.is_empty() || sections.len() > SECTIONS_MAX {
        return Err(invalid("sections", format!("between 1 and {SECTIONS_MAX}")));
    }
    // Counted before anything is built from it: one number can claim four billion seats.
    if seat_count(sections) > SEATS_MAX {
        return Err(invalid("sections", format!("at most {SEATS_MAX} seats")));
    }
    let names = Names::new(sections);
    check_edited_hall(sections, &names, max_seats_per_buyer)?;
    Ok(Arc::new(names))
}

/// Like [`check_hall`], for a hall whose sections, rows and seats are still those of `names`.
pub(super) fn check_edited_hall(
    sections: &[Section],
    names: &Names,
    max_seats_per_buyer: u32,
) -> Result<(), Rejection> {
    let (mut seen, mut first_row) = (BTreeSet::new(), 0);
    for section in sections {
        let first = section.rows.first().and_then(|row| row.seats.plan());
        let is_repeat = !seen.insert(section.name.as_str());
        if is_repeat && !first.is_some_and(|plan| plan.is_added) {
            return Err(invalid("sections.name", "unique in the event"));
        }
        check_section(section, first_row, &names.repeats)?;
        first_row += section.rows.len() as u32;
    }
    if let Some(Position { row, place }) = names.repeats.seat_in_section {
        let (section, row) = (&sections[names.path_of(row).0], names.row(sections, row));
        let label = HallSeat {
            section,
            row,
            place,
        }
        .label();
        return Err(invalid("rows.seats", format!("{label} is there already")));
    }
    let mut prices = BTreeSet::new();
    for price in plans(sections).flat_map(|plan| plan.prices.values()) {
        if prices.insert(price) && prices.len() > SECTIONS_MAX {
            let rule = format!("at most {SECTIONS_MAX} different ones");
            return Err(invalid("rows.prices", rule));
        }
    }
    check_tables(sections, max_seats_per_buyer)
}

fn plans(sections: &[Section]) -> impl Iterator<Item = &RowPlan> {
    let rows = sections.iter().flat_map(|section| &section.rows);
    rows.filter_map(|row| row.seats.plan())
}

/// Checks that a buyer with this limit can have each of the hall's tables.
pub(super) fn check_tables(
    sections: &[Section],
    max_seats_per_buyer: u32,
) -> Result<(), Rejection> {
    let tables = plans(sections).filter(|plan| plan.kind == RowKind::Table);
    let limit = max_seats_per_buyer.min(SEATS_PER_REQUEST_MAX as u32);
    match tables
        .map(|plan| plan.count)
        .max()
        .filter(|seats| *seats > limit)
    {
        Some(seats) => Err(invalid(
            "max_seats_per_buyer",
            format!("a table of {seats} is sold whole, and a buyer gets {limit} seats at a time"),
        )),
        None => Ok(()),
    }
}

fn check_section(
    section: &Section,
    first_row: u32,
    repeats: &DuplicateNames,
) -> Result<(), Rejection> {
    check_label("sections.name", &section.name)?;
    if !(0..=AMOUNT_MINOR_MAX).contains(&section.price) {
        return Err(invalid("sections.price", "not negative and not too large"));
    }
    if section.rows.is_empty() {
        return Err(invalid("sections.rows", "at least 1"));
    }
    for (number, row) in (first_row..).zip(&section.rows) {
        if repeats.row_in_part == Some(number) {
            return Err(invalid("rows.name", "unique in its section"));
        }
        let repeat = repeats.seat_in_row.filter(|seat| seat.row == number);
        check_row(row, repeat.map(|seat| seat.place))?;
    }
    Ok(())
}

/// `repeat` is the first place whose label an earlier one has.
fn check_row(row: &Row, repeat: Option<u32>) -> Result<(), Rejection> {
    check_part("rows.name", &row.name)?;
    if row.seats.count() == 0 {
        return Err(invalid("rows.seats", "at least 1"));
    }
    for (place, label) in (0..).zip(row.seats.labels()) {
        check_part("rows.seats", label)?;
        if repeat == Some(place) {
            return Err(invalid("rows.seats", "unique in their row"));
        }
    }
    row.seats.plan().map_or(Ok(()), check_plan)
}

fn check_plan(plan: &RowPlan) -> Result<(), Rejection> {
    if ![plan.labels.len(), plan.points.len()]
        .iter()
        .all(|length| [0, plan.count as usize].contains(length))
    {
        return Err(invalid("rows.points", "one for each seat"));
    }
    let marks = [
        &plan.aisles_after,
        &plan.accessible,
        &plan.companion,
        &plan.poor_view,
    ];
    let mut marked = marks.into_iter().flatten().chain(plan.prices.keys());
    if marked
        .clone()
        .chain(plan.uses.keys())
        .any(|place| *place >= plan.count)
    {
        return Err(invalid("rows", "only the row's own seats are marked"));
    }
    let mut prices = plan.prices.values();
    let has_uniform_price =
        plan.prices.len() == plan.count as usize && prices.clone().min() == prices.clone().max();
    let is_marked = match has_uniform_price {
        true => marks.iter().any(|places| !places.is_empty()),
        false => marked.next().is_some(),
    };
    if plan.kind == RowKind::Standing && is_marked {
        return Err(invalid(
            "standing",
            "its places are all alike, in price too",
        ));
    }
    if !prices.all(|price| (0..=AMOUNT_MINOR_MAX).contains(price)) {
        return Err(invalid("rows.prices", "not negative and not too large"));
    }
    if plan.outline.len() > CORNERS_MAX {
        return Err(invalid(
            "rows.outline",
            format!("at most {CORNERS_MAX} corners"),
        ));
    }
    plan.floor
        .as_ref()
        .map_or(Ok(()), |floor| check_label("rows.floor", floor))
}

fn check_label(field: &str, label: &str) -> Result<(), Rejection> {
    if label.is_empty() || label.len() > LABEL_BYTES_MAX {
        let rule = format!("between 1 and {LABEL_BYTES_MAX} bytes");
        return Err(invalid(field, rule));
    }
    Ok(())
}

/// A label that must not hold the separator of `SECTION-ROW-SEAT`.
fn check_part(field: &str, label: &str) -> Result<(), Rejection> {
    check_label(field, label)?;
    if label.contains('-') {
        return Err(invalid(field, "must not contain '-'"));
    }
    Ok(())
}
