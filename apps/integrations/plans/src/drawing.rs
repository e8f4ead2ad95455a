//! Derives the order of seats, the aisles and the scale of a hall from its drawing.

use std::collections::{BTreeMap, BTreeSet};

use app_rules::ticketing::box_office::NAME_BYTES_MAX;

use crate::draft::{Draft, Kind, Landmark, Row};
use crate::geometry::{Spot, bounds, median, middle, ring};

/// The distance between adjacent seats in a hall's coordinates.
const PITCH: f64 = 30.;
/// A gap wider than this multiple of the usual gap is an aisle. Wheelchair places are up to 1.5 times as wide.
const AISLE: f64 = 1.6;
/// The fewest gaps from which a row's own spacing is derived.
const GAPS_LEAST: usize = 3;
/// The widest drawing: some twenty kilometres.
const EXTENT_MAX: f64 = 1e6;
/// The side of a square that no two seats share.
const CELL: f64 = 20.;
/// A section overlaps others if more than one in this many of its seats does.
const COVERED_ONE_IN: usize = 10;
/// The floor of the remaining sections when overlapping ones get their own.
const MAIN_FLOOR: &str = "Main";
/// Equal to the limit of an event.
const LANDMARKS_MAX: usize = 200;

fn spots(row: &Row) -> impl Iterator<Item = Spot> {
    row.seats.iter().filter_map(|seat| seat.at)
}

fn gaps(spots: &[Spot]) -> impl Iterator<Item = f64> {
    spots.windows(2).map(|pair| pair[0].distance(pair[1]))
}

/// Without those between seats that lie on each other.
fn true_gaps(row: &Row) -> Vec<f64> {
    let spots: Vec<Spot> = spots(row).collect();
    gaps(&spots).filter(|gap| *gap > 0.).collect()
}

fn rows(draft: &mut Draft) -> impl Iterator<Item = &mut Row> {
    draft.sections.iter_mut().flat_map(|it| &mut it.rows)
}

/// Puts seats in order, finds the aisles, and brings everything to the scale of halls.
pub(crate) fn measure(draft: &mut Draft) -> Result<(), String> {
    let is_row = |row: &&mut Row| row.kind == Kind::Seats;
    rows(draft).filter(is_row).for_each(straighten);
    let of_rows = rows(draft).filter(is_row).flat_map(|row| true_gaps(row));
    let pitch = median(of_rows.collect())
        .or_else(|| median(rows(draft).flat_map(|row| true_gaps(row)).collect()))
        .unwrap_or(PITCH);
    for row in rows(draft) {
        match row.kind {
            Kind::Seats => find_aisles(row, pitch),
            Kind::WholeTable | Kind::SharedTable => spread(row, pitch),
            Kind::Standing => {}
        }
    }
    keep_landmarks(draft);
    scale(draft, PITCH / pitch)
}

/// Seats that were drawn later, and the pieces of a row, come in any order. Along its axis it is shorter then; a
/// horseshoe in the right order is not.
fn straighten(row: &mut Row) {
    let mut spots: Vec<Spot> = spots(row).collect();
    let farthest = |from: Spot| {
        let by_distance = |a: &Spot, b: &Spot| from.distance(*a).total_cmp(&from.distance(*b));
        spots.iter().copied().max_by(by_distance).unwrap_or(from)
    };
    let end = farthest(spots.first().copied().unwrap_or_default());
    let axis = end - farthest(end);
    let along = |a: &Spot, b: &Spot| axis.dot(*a).total_cmp(&axis.dot(*b));
    let before: f64 = gaps(&spots).sum();
    spots.sort_by(along);
    if gaps(&spots).sum::<f64>() < before * 0.99 {
        row.seats
            .sort_by(|a, b| along(&a.at.unwrap_or_default(), &b.at.unwrap_or_default()));
    }
}

fn find_aisles(row: &mut Row, pitch: f64) {
    let own = true_gaps(row);
    // A row may be roomier than the hall, but not so much that a seat would fit between.
    let most = if own.len() < GAPS_LEAST {
        pitch
    } else {
        pitch * AISLE
    };
    let usual = median(own).unwrap_or(pitch).min(most);
    let spots: Vec<Spot> = spots(row).collect();
    for (seat, gap) in row.seats.iter_mut().zip(gaps(&spots)) {
        seat.aisle_after = gap > usual * AISLE;
    }
}

/// Sets the seats of a table around it, where they are all drawn at one place.
fn spread(table: &mut Row, pitch: f64) {
    let Some((least, most)) = bounds(table.outline.iter().copied()) else {
        return;
    };
    if table.seats.len() > 1 && true_gaps(table).is_empty() {
        let radii = (most - least + Spot::new(pitch, pitch)) * 0.5;
        let places = ring(radii, table.seats.len());
        let centre = middle(&table.outline).unwrap_or_default();
        for (seat, place) in table.seats.iter_mut().zip(places) {
            seat.at = Some(centre + place);
        }
    }
}

fn keep_landmarks(draft: &mut Draft) {
    let drawn = draft.landmarks.len();
    let landmarks = &mut draft.landmarks;
    landmarks.retain(|it| !it.label.is_empty() && !it.outline.is_empty());
    landmarks.sort_by_key(|landmark| !landmark.is_stage);
    landmarks.truncate(LANDMARKS_MAX);
    let mut cut = Vec::new();
    for Landmark { label, .. } in landmarks
        .iter_mut()
        .filter(|it| it.label.len() > NAME_BYTES_MAX)
    {
        label.truncate(label.floor_char_boundary(NAME_BYTES_MAX));
        cut.push(label.clone());
    }
    for label in cut {
        draft.note_example("shortened, labels of landmarks", &label);
    }
    let lost = drawn - draft.landmarks.len();
    if lost > 0 {
        draft.note(format!(
            "left out: {lost} of the drawing's shapes, which have no label or come after {LANDMARKS_MAX} others"
        ));
    }
}

/// The drawing begins a seat's room from 0.
fn scale(draft: &mut Draft, factor: f64) -> Result<(), String> {
    let rows = draft.sections.iter_mut().flat_map(|it| &mut it.rows);
    let mut focuses: Vec<&mut Spot> = draft.focuses.iter_mut().map(|(_, spot)| spot).collect();
    let of_rows = rows.flat_map(|row| {
        focuses.extend(&mut row.focus);
        let seats = row.seats.iter_mut().filter_map(|seat| seat.at.as_mut());
        seats.chain(&mut row.outline)
    });
    let of_landmarks = draft.landmarks.iter_mut().flat_map(|it| &mut it.outline);
    let mut spots: Vec<&mut Spot> = of_rows.chain(of_landmarks).collect();
    let (least, _) = bounds(spots.iter().map(|spot| **spot)).unwrap_or_default();
    spots.extend(focuses);
    for spot in spots {
        *spot = (*spot - least) * factor + Spot::new(PITCH, PITCH);
        if !(spot.x.abs() < EXTENT_MAX && spot.y.abs() < EXTENT_MAX) {
            return Err("an object is drawn miles from the seats: move it nearer".to_owned());
        }
    }
    Ok(())
}

/// Moves a section that overlaps better ones, such as a balcony, to its own floor, so that buyers can pick its seats.
pub(crate) fn unstack(draft: &mut Draft) {
    let mut taken: BTreeMap<Option<String>, BTreeSet<[i32; 2]>> = BTreeMap::new();
    let mut lifted = Vec::new();
    for section in &mut draft.sections {
        let floor = section.rows.first().and_then(|row| row.floor.clone());
        let taken = taken.entry(floor).or_default();
        let spots = section.rows.iter().flat_map(spots);
        let cells: Vec<_> = spots.map(|spot| (spot * CELL.recip()).point()).collect();
        let covered = cells.iter().filter(|cell| taken.contains(*cell)).count();
        if covered * COVERED_ONE_IN > cells.len() {
            for row in &mut section.rows {
                row.floor = Some(section.name.clone());
            }
            lifted.push(section.name.clone());
        } else {
            taken.extend(cells);
        }
    }
    if lifted.is_empty() {
        return;
    }
    let rows = draft.sections.iter_mut().flat_map(|it| &mut it.rows);
    let landmarks = draft.landmarks.iter_mut().map(|it| &mut it.floor);
    for floor in rows.map(|row| &mut row.floor).chain(landmarks) {
        floor.get_or_insert_with(|| MAIN_FLOOR.to_owned());
    }
    for name in lifted {
        draft.note(format!(
            "{name} lies over other seats, and is drawn as a floor of its own"
        ));
    }
}
