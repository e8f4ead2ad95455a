//! Derives the order of seats, the aisles and the scale of a hall from its drawing.

use std::collections::{BTreeMap, BTreeSet};

use app_rules::ticketing::box_office::NAME_BYTES_MAX;

use crate::draft::{Draft, Kind, Landmark, Row};
use crate::geometry::{Vec2, bounds, median, middle, ring};

/// The distance between adjacent seats in a hall's coordinates.
const PITCH: f64 = 30.;
/// A gap wider than this multiple of the usual gap is an aisle. Wheelchair places are up to 1.5 times as wide.
const AISLE: f64 = 1.6;
/// The fewest gaps from which a row's own spacing is derived.
const GAPS_MIN: usize = 3;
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

fn positions(row: &Row) -> impl Iterator<Item = Vec2> {
    row.seats.iter().filter_map(|seat| seat.at)
}

fn gaps(positions: &[Vec2]) -> impl Iterator<Item = f64> {
    positions.windows(2).map(|pair| pair[0].distance(pair[1]))
}

/// The distances between adjacent seats, except for seats at the same position.
fn nonzero_gaps(row: &Row) -> Vec<f64> {
    let positions: Vec<Vec2> = positions(row).collect();
    gaps(&positions).filter(|gap| *gap > 0.).collect()
}

fn rows(draft: &mut Draft) -> impl Iterator<Item = &mut Row> {
    draft.sections.iter_mut().flat_map(|it| &mut it.rows)
}

/// Sorts the seats, finds the aisles, and scales the drawing to a hall's coordinates.
pub(crate) fn measure(draft: &mut Draft) -> Result<(), String> {
    let is_row = |row: &&mut Row| row.kind == Kind::Seats;
    rows(draft).filter(is_row).for_each(sort_seats);
    let of_rows = rows(draft).filter(is_row).flat_map(|row| nonzero_gaps(row));
    let pitch = median(of_rows.collect())
        .or_else(|| median(rows(draft).flat_map(|row| nonzero_gaps(row)).collect()))
        .unwrap_or(PITCH);
    for row in rows(draft) {
        match row.kind {
            Kind::Seats => find_aisles(row, pitch),
            Kind::WholeTable | Kind::SharedTable => spread(row, pitch),
            Kind::Standing => {}
        }
    }
    limit_landmarks(draft);
    scale(draft, PITCH / pitch)
}

/// Sorts a row's seats along its axis if that shortens the path through them. Files list seats in any order, but a
/// horseshoe that is already in order must stay as it is.
fn sort_seats(row: &mut Row) {
    let mut positions: Vec<Vec2> = positions(row).collect();
    let farthest = |from: Vec2| {
        let by_distance = |a: &Vec2, b: &Vec2| from.distance(*a).total_cmp(&from.distance(*b));
        positions
            .iter()
            .copied()
            .max_by(by_distance)
            .unwrap_or(from)
    };
    let end = farthest(positions.first().copied().unwrap_or_default());
    let axis = end - farthest(end);
    let along = |a: &Vec2, b: &Vec2| axis.dot(*a).total_cmp(&axis.dot(*b));
    let before: f64 = gaps(&positions).sum();
    positions.sort_by(along);
    if gaps(&positions).sum::<f64>() < before * 0.99 {
        row.seats
            .sort_by(|a, b| along(&a.at.unwrap_or_default(), &b.at.unwrap_or_default()));
    }
}

fn find_aisles(row: &mut Row, pitch: f64) {
    let own = nonzero_gaps(row);
    // A row may be roomier than the hall, but not so much that a seat would fit between.
    let most = if own.len() < GAPS_MIN {
        pitch
    } else {
        pitch * AISLE
    };
    let usual = median(own).unwrap_or(pitch).min(most);
    let positions: Vec<Vec2> = positions(row).collect();
    for (seat, gap) in row.seats.iter_mut().zip(gaps(&positions)) {
        seat.aisle_after = gap > usual * AISLE;
    }
}

/// Spreads a table's seats around it if they are all drawn at one position.
fn spread(table: &mut Row, pitch: f64) {
    let Some((least, most)) = bounds(table.outline.iter().copied()) else {
        return;
    };
    if table.seats.len() > 1 && nonzero_gaps(table).is_empty() {
        let radii = (most - least + Vec2::new(pitch, pitch)) * 0.5;
        let places = ring(radii, table.seats.len());
        let centre = middle(&table.outline).unwrap_or_default();
        for (seat, place) in table.seats.iter_mut().zip(places) {
            seat.at = Some(centre + place);
        }
    }
}

fn limit_landmarks(draft: &mut Draft) {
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
    let dropped = drawn - draft.landmarks.len();
    if dropped > 0 {
        draft.note(format!(
            "left out: {dropped} of the drawing's shapes, which have no label or come after {LANDMARKS_MAX} others"
        ));
    }
}

/// Scales the drawing, and moves it to one seat's pitch from the origin.
fn scale(draft: &mut Draft, factor: f64) -> Result<(), String> {
    let rows = draft.sections.iter_mut().flat_map(|it| &mut it.rows);
    let mut focuses: Vec<&mut Vec2> = draft.focuses.iter_mut().map(|(_, pos)| pos).collect();
    let of_rows = rows.flat_map(|row| {
        focuses.extend(&mut row.focus);
        let seats = row.seats.iter_mut().filter_map(|seat| seat.at.as_mut());
        seats.chain(&mut row.outline)
    });
    let of_landmarks = draft.landmarks.iter_mut().flat_map(|it| &mut it.outline);
    let mut positions: Vec<&mut Vec2> = of_rows.chain(of_landmarks).collect();
    let (least, _) = bounds(positions.iter().map(|pos| **pos)).unwrap_or_default();
    positions.extend(focuses);
    for pos in positions {
        *pos = (*pos - least) * factor + Vec2::new(PITCH, PITCH);
        if !(pos.x.abs() < EXTENT_MAX && pos.y.abs() < EXTENT_MAX) {
            return Err("an object is drawn miles from the seats: move it nearer".to_owned());
        }
    }
    Ok(())
}

/// Moves a section that overlaps better ones, such as a balcony, to its own floor, so that buyers can pick its seats.
pub(crate) fn unstack(draft: &mut Draft) {
    let mut occupied: BTreeMap<Option<String>, BTreeSet<[i32; 2]>> = BTreeMap::new();
    let mut lifted = Vec::new();
    for section in &mut draft.sections {
        let floor = section.rows.first().and_then(|row| row.floor.clone());
        let occupied = occupied.entry(floor).or_default();
        let positions = section.rows.iter().flat_map(positions);
        let cells: Vec<_> = positions.map(|pos| (pos * CELL.recip()).point()).collect();
        let covered = cells.iter().filter(|cell| occupied.contains(*cell)).count();
        if covered * COVERED_ONE_IN > cells.len() {
            for row in &mut section.rows {
                row.floor = Some(section.name.clone());
            }
            lifted.push(section.name.clone());
        } else {
            occupied.extend(cells);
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
