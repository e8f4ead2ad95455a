//! Ranks sections and rows by their distance to the focal point, or else by their order in the plan.

use std::collections::BTreeMap;

use app_rules::fold;

use crate::draft::{Draft, Landmark, Row, Section};
use crate::geometry::{Vec2, distance_to, middle};
use crate::words::{ROW, STAGE, words};

/// Sections rank alike if their distances differ by less than this: half a seat, because mirror images are drawn by hand.
const SECTION_TOLERANCE: f64 = 15.;
/// The same tolerance for rows. It is small, because rows at the side are at nearly equal distances.
const ROW_TOLERANCE: f64 = 2.;
/// The folded words that distinguish a block from its mirror image.
const SIDES: [(&str, &str); 17] = [
    ("right", "left"),
    ("even", "odd"),
    ("east", "west"),
    ("rechts", "links"),
    ("gerade", "ungerade"),
    ("droite", "gauche"),
    ("droit", "gauche"),
    ("cour", "jardin"),
    ("pair", "impair"),
    ("derecha", "izquierda"),
    ("derecho", "izquierdo"),
    ("pares", "impares"),
    ("правая", "левая"),
    ("правыи", "левыи"),
    ("справа", "слева"),
    ("четная", "нечетная"),
    ("r", "l"),
];

/// Also recognises spaced letters, as in `S T A G E`, and two languages, as in `Bühne / Stage`.
fn is_stage(landmark: &Landmark) -> bool {
    let mut names = landmark.label.split(['/', '|']);
    landmark.is_stage || names.any(|name| STAGE.is(&[words(name).concat()]))
}

/// Orders and ranks a hall that is drawn.
pub(crate) fn by_drawing(draft: &mut Draft) {
    let stages = draft.landmarks.iter().filter(|it| is_stage(it));
    let stages = stages.filter_map(|it| Some((it.floor.clone(), middle(&it.outline)?)));
    let focuses: Vec<_> = draft.focuses.iter().cloned().chain(stages).collect();
    let rows = draft.sections.iter().flat_map(|section| &section.rows);
    let of_zones = rows.filter_map(|row| row.focus);
    let first = focuses.iter().map(|(_, pos)| *pos).chain(of_zones).next();
    let Some(first) = first else {
        draft.note(
            "no stage or focal point is drawn: sections rank in the plan's order, rows by their names",
        );
        draft.sections.iter_mut().for_each(order_by_names);
        return by_sides(draft);
    };
    let focuses: BTreeMap<_, _> = focuses.into_iter().rev().collect();
    let remoteness = |row: &Row| {
        let own = row.focus.or(focuses.get(&row.floor).copied());
        distance(row, own.unwrap_or(first))
    };
    let mut floors = BTreeMap::new();
    let mut sections = Vec::new();
    for mut section in draft.sections.drain(..) {
        let rows = section
            .rows
            .drain(..)
            .map(|row| ((0, remoteness(&row)), row));
        section.rows = ranked(rows.collect(), ROW_TOLERANCE, |row| &mut row.rank);
        let (nearest, next) = (section.rows.first(), floors.len());
        let floor = nearest.and_then(|row| row.floor.clone());
        let key = (
            *floors.entry(floor).or_insert(next),
            nearest.map_or(0., remoteness),
        );
        sections.push((key, section));
    }
    draft.sections = ranked(sections, SECTION_TOLERANCE, |section| &mut section.rank);
}

fn distance(row: &Row, focus: Vec2) -> f64 {
    let seats = row.seats.iter().filter_map(|seat| seat.at);
    let nearest = seats.map(|at| at.distance(focus)).min_by(f64::total_cmp);
    nearest
        .or_else(|| distance_to(&row.outline, focus))
        .unwrap_or(f64::MAX)
}

/// Sorts by floor and distance, nearest first. Sets a rank only where it differs from the position.
fn ranked<T>(
    mut items: Vec<((usize, f64), T)>,
    tolerance: f64,
    rank_of: impl Fn(&mut T) -> &mut Option<u32>,
) -> Vec<T> {
    items.sort_by(|(a, _), (b, _)| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)));
    let (mut rank, mut best) = (0, None);
    let ranked = (1..)
        .zip(items)
        .map(|(place, ((floor, remoteness), mut item))| {
            if best.is_none_or(|(same, near)| same != floor || remoteness - near >= tolerance) {
                (rank, best) = (rank + 1, Some((floor, remoteness)));
            }
            *rank_of(&mut item) = (rank != place).then_some(rank);
            item
        });
    ranked.collect()
}

/// A row's name without a leading word such as "Row".
fn bare_name(row: &Row) -> &str {
    match row.name.split_once(' ') {
        Some((word, name)) if ROW.is(&words(word)) => name,
        _ => &row.name,
    }
}

/// Row 1 and row A are in front. Rows such as AA can be at either end, so their section keeps the order of the plan.
fn order_by_names(section: &mut Section) {
    let number = |row: &Row| bare_name(row).parse::<u32>().ok();
    let letter = |row: &Row| {
        bare_name(row)
            .parse::<char>()
            .ok()
            .filter(|it| it.is_uppercase())
    };
    if section.rows.iter().all(|row| number(row).is_some()) {
        section.rows.sort_by_key(number);
    } else if section.rows.iter().all(|row| letter(row).is_some()) {
        section.rows.sort_by_key(letter);
    }
}

/// The possible folded names of a block's mirror image: `Stalls left` for `Stalls right`, `ORCHLC` for `ORCHRC`.
fn mirrored(name: &str) -> Vec<String> {
    let lower = fold(name);
    let is_code = !name.contains(char::is_lowercase);
    let mut names = Vec::new();
    for (one, other) in SIDES.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]) {
        for (at, _) in lower.match_indices(one) {
            let (before, after) = (&lower[..at], &lower[at + one.len()..]);
            let is_word =
                !before.ends_with(char::is_alphabetic) && !after.starts_with(char::is_alphabetic);
            // `Block L` and `Block R` are two of a lettered series.
            let is_side = if one.len() == 1 {
                is_code && !is_word
            } else {
                is_word || is_code
            };
            if is_side {
                names.push(format!("{before}{other}{after}"));
            }
        }
    }
    names
}

/// Gives a section the rank of its mirror image, found by name, if that comes earlier.
pub(crate) fn by_sides(draft: &mut Draft) {
    let mut ranks: BTreeMap<String, u32> = BTreeMap::new();
    for (place, section) in (1..).zip(&mut draft.sections) {
        let twins = mirrored(&section.name);
        section.rank = twins.iter().find_map(|twin| ranks.get(twin)).copied();
        ranks.insert(fold(&section.name), section.rank.unwrap_or(place));
    }
}
