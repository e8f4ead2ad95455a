//! Drafts for the editor of Seatmap.pro: blocks and arcs by their measures, and how their rows and seats are numbered.
//!
//! They have no categories, so each section is one.

use std::collections::BTreeMap;

use serde::Deserialize;
use sheets::InputError;

use crate::draft::{self, Draft, Kind, Landmark, STANDING_ROW, truncated};
use crate::fields::{DraftBuilder, Label, parse};
use crate::geometry::{Vec2, ellipse, rectangle, transformed};
use crate::plan::Format;

// The editor's defaults, in its pixels.
const PITCH: f64 = 28.;
const BLOCK_MARGIN: f64 = 19.;
const ARC_DEGREES: f64 = 90.;
const AREA_SIZE: Vec2 = Vec2::new(250., 250.);
const STAGE_SIZE: Vec2 = Vec2::new(600., 120.);
const LABEL_SIZE: Vec2 = Vec2::new(200., 200.);

/// The digits of Roman numerals from 0 to 9, by the signs for one, five and ten.
const ROMAN_DIGITS: [&str; 10] = ["", "0", "00", "000", "01", "1", "10", "100", "1000", "02"];
const ROMAN_SIGNS: &[u8] = b"IVXLCDM";
const ROMAN_MAX: i64 = 3_999;

#[derive(Deserialize)]
struct Spec {
    venue: Option<NamedArea>,
    schema: NamedArea,
    sections: Vec<Section>,
    shapes: Option<Vec<Section>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct NamedArea {
    name: Label,
    /// The capacity of all standing areas together.
    ga_capacity: Option<u64>,
}

/// A block, an arc, a standing area, or a shape.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Section {
    #[serde(alias = "text")]
    name: Label,
    #[serde(rename = "type")]
    kind: Label,
    position: Option<Vec2>,
    rows: u32,
    seats_per_row: u32,
    spacing: Spacing,
    radius: f64,
    arc_degrees: Option<f64>,
    row_spacing: Option<f64>,
    numbering: Numberings,
    skip: Vec<SeatSelection>,
    flags: Vec<SeatSelection>,
    shape: Label,
    width: Option<f64>,
    height: Option<f64>,
    angle: Option<f64>,
    points: Vec<Vec2>,
    /// Not a field of the editor: the organiser may add it.
    capacity: Option<u64>,
}

#[derive(Default, Deserialize)]
struct Spacing {
    x: Option<f64>,
    y: Option<f64>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Numberings {
    rows: Numbering,
    seats: Numbering,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Numbering {
    format: Label,
    from: Label,
    step: Option<i32>,
    direction: Label,
}

/// A row, or some seats of it.
#[derive(Deserialize)]
struct SeatSelection {
    row: Label,
    seats: Option<Vec<Label>>,
    accessible: Option<bool>,
    hidden: Option<bool>,
}

/// Flags by row and seat. A key without a seat applies to the whole row.
type SeatFlags<'a> = BTreeMap<(&'a str, Option<&'a str>), bool>;

fn seat_flags<'a>(
    chosen: &'a [SeatSelection],
    flag: impl Fn(&SeatSelection) -> Option<bool>,
) -> SeatFlags<'a> {
    let mut flags = SeatFlags::new();
    for (chosen, value) in chosen.iter().filter_map(|it| Some((it, flag(it)?))) {
        let row = chosen.row.0.as_str();
        match &chosen.seats {
            Some(seats) => flags.extend(seats.iter().map(|seat| ((row, seat.non_empty()), value))),
            None => drop(flags.insert((row, None), value)),
        }
    }
    flags
}

fn is_flagged(flags: &SeatFlags<'_>, row: &str, seat: &str) -> bool {
    let flag = flags.get(&(row, Some(seat))).or(flags.get(&(row, None)));
    flag == Some(&true)
}

fn roman(number: i64) -> String {
    if !(1..=ROMAN_MAX).contains(&number) {
        return number.to_string();
    }
    let digits = (0..4_u32).rev().flat_map(|power| {
        let digit = ROMAN_DIGITS[(number / 10_i64.pow(power) % 10) as usize];
        let sign = move |sign: u8| ROMAN_SIGNS[2 * power as usize + usize::from(sign - b'0')];
        digit.bytes().map(sign).map(char::from)
    });
    digits.collect()
}

/// `A` for 1, `AA` for 27.
fn letters(mut number: i64, first: u8) -> String {
    let mut text = String::new();
    while number > 0 {
        text.insert(0, char::from(first + ((number - 1) % 26) as u8));
        number = (number - 1) / 26;
    }
    text
}

impl Numbering {
    /// From left to right, or from the top down.
    fn names(&self, count: u32) -> Vec<String> {
        let from = truncated(self.from.non_empty().unwrap_or("1"));
        let prefix = from.trim_end_matches(|c: char| c.is_ascii_digit());
        let digits = &from[prefix.len()..];
        let number = digits.parse::<i32>().ok().map(i64::from);
        let step = i64::from(self.step.unwrap_or(1));
        let numbers = |first: Option<i64>| {
            (0..i64::from(count)).map(move |place| first.unwrap_or(1) + place * step)
        };
        let mut names: Vec<String> = match self.format.0.as_str() {
            "letters" => {
                let first = if from.starts_with(|c: char| c.is_ascii_lowercase()) {
                    b'a'
                } else {
                    b'A'
                };
                let spelt = from.bytes().try_fold(0_i32, |sum, letter| {
                    let value = letter.checked_sub(first).filter(|value| *value < 26)?;
                    sum.checked_mul(26)?.checked_add(i32::from(value) + 1)
                });
                let numbers = numbers(spelt.map(i64::from).or(number));
                numbers.map(|number| letters(number, first)).collect()
            }
            "roman" => {
                let is_match = |number: &i64| roman(*number).eq_ignore_ascii_case(from);
                let first = number.or_else(|| (1..=ROMAN_MAX).find(is_match));
                numbers(first).map(roman).collect()
            }
            _ => {
                let (prefix, width) = number.map_or(("", 1), |_| (prefix, digits.len()));
                let numbers = numbers(number);
                numbers.map(|it| format!("{prefix}{it:0width$}")).collect()
            }
        };
        if matches!(self.direction.0.as_str(), "toTop" | "toLeft") {
            names.reverse();
        }
        names
    }
}

impl Section {
    fn size(&self, default_size: Vec2) -> Vec2 {
        Vec2::new(
            self.width.unwrap_or(default_size.x),
            self.height.unwrap_or(default_size.y),
        )
    }

    fn outline(&self, default_size: Vec2) -> Vec<Vec2> {
        let (size, corner) = (self.size(default_size), self.position.unwrap_or_default());
        let (angle, centre) = (self.angle.unwrap_or(0.), corner + size * 0.5);
        match (self.kind.0.as_str(), self.shape.0.as_str()) {
            ("label", _) => vec![centre],
            (_, "CIRCLE") => transformed(&ellipse(size * 0.5), angle, centre),
            _ if self.points.is_empty() => transformed(&rectangle(size), angle, centre),
            _ => transformed(&self.points, angle, corner),
        }
    }

    fn pos(&self, row: u32, seat: u32) -> Vec2 {
        let (row, seat) = (f64::from(row), f64::from(seat));
        let pos = if self.kind.0 == "arc" {
            let (sweep, last) = (
                self.arc_degrees.unwrap_or(ARC_DEGREES),
                self.seats_per_row - 1,
            );
            let along = if last == 0 {
                0.5
            } else {
                seat / f64::from(last)
            };
            let radius = self.radius + row * self.row_spacing.unwrap_or(PITCH);
            Vec2::new(0., radius).rotated(sweep * (along - 0.5))
        } else {
            let (across, down) = (
                self.spacing.x.unwrap_or(PITCH),
                self.spacing.y.unwrap_or(PITCH),
            );
            Vec2::new(BLOCK_MARGIN + seat * across, BLOCK_MARGIN + row * down)
        };
        pos + self.position.unwrap_or_default()
    }

    fn add_seats(&self, draft: &mut Draft) -> Result<(), String> {
        let name = &self.name.0;
        if self.rows == 0 || self.seats_per_row == 0 {
            let name = truncated(name);
            return Err(format!(
                "{name} needs `rows` and `seatsPerRow`: give it both"
            ));
        }
        draft.reserve_seats(u64::from(self.rows) * u64::from(self.seats_per_row))?;
        let (section, category) = (draft.section(name)?, draft.categories.named(name)?);
        let skipped = seat_flags(&self.skip, |_| Some(true));
        let hidden = seat_flags(&self.flags, |flags| flags.hidden);
        let accessible = seat_flags(&self.flags, |flags| flags.accessible);
        let names = self.numbering.seats.names(self.seats_per_row);
        for (down, row) in (0..).zip(self.numbering.rows.names(self.rows)) {
            let exists =
                |seat: &str| !is_flagged(&skipped, &row, seat) && !is_flagged(&hidden, &row, seat);
            let existing = (0..).zip(&names).filter(|(_, name)| exists(name));
            let seats = existing.map(|(across, name)| {
                let mut seat = draft::Seat::new(name.clone(), category);
                seat.at = Some(self.pos(down, across));
                seat.marks.accessible = is_flagged(&accessible, &row, name);
                seat
            });
            let seats = seats.collect();
            for seat in names.iter().filter(|seat| is_flagged(&hidden, &row, seat)) {
                draft.note_example("left out, hidden seats", &format!("{name}-{row}-{seat}"));
            }
            let row = draft::Row {
                name: row,
                seats,
                ..draft::Row::default()
            };
            draft.add(section, row)?;
        }
        Ok(())
    }

    /// The area, in multiples of one seat's area.
    fn area(&self) -> f64 {
        let size = self.size(AREA_SIZE);
        (size.x * size.y).abs() / (PITCH * PITCH)
    }

    fn add_standing(&self, draft: &mut Draft, density: f64) -> Result<(), String> {
        let name = &self.name.0;
        let guessed = ((self.area() * density + 1e-6) as u64).max(1);
        let (section, category) = (draft.section(name)?, draft.categories.named(name)?);
        let mut row =
            draft.numbered_row(STANDING_ROW, self.capacity.unwrap_or(guessed), category)?;
        if self.capacity.is_none() {
            draft.note(format!(
                "{name} has no capacity of its own, and gets {guessed} places by its size: if that is wrong, \
                 write \"capacity\": N into its section"
            ));
        }
        (row.kind, row.outline) = (Kind::Standing, self.outline(AREA_SIZE));
        draft.add(section, row)
    }
}

pub(crate) fn read(json: &str) -> Result<Draft, Vec<InputError>> {
    let (spec, unused): (Spec, _) = parse(json, Format::SeatmapPro)?;
    let mut builder = DraftBuilder::default();
    unused.report(&mut builder.draft);
    let names = spec.venue.iter().chain([&spec.schema]);
    let names: Vec<&str> = names.filter_map(|named| named.name.non_empty()).collect();
    builder.draft.title = (!names.is_empty()).then(|| names.join(", "));
    let areas = spec
        .sections
        .iter()
        .filter(|section| section.kind.0 == "ga");
    let area: f64 = areas.map(Section::area).sum();
    let density = spec.schema.ga_capacity.map_or(1., |all| all as f64 / area);
    for section in &spec.sections {
        builder.try_add(|draft| match section.kind.0.as_str() {
            _ if section.name.non_empty().is_none() => {
                Err("a section has no name: give it one".into())
            }
            "ga" => section.add_standing(draft, density),
            "" | "grid" | "arc" => section.add_seats(draft),
            other => Err(format!(
                "a section is of the type {}; known are grid, arc and ga",
                truncated(other)
            )),
        });
    }
    let landmarks = spec.shapes.iter().flatten().map(|shape| {
        let (unlabelled, size) = match shape.kind.0.as_str() {
            "stage" => ("Stage", STAGE_SIZE),
            "label" => ("", LABEL_SIZE),
            _ => ("", AREA_SIZE),
        };
        Landmark {
            label: shape.name.non_empty().unwrap_or(unlabelled).to_owned(),
            outline: shape.outline(size),
            floor: None,
            is_stage: shape.kind.0 == "stage",
        }
    });
    builder.draft.landmarks.extend(landmarks);
    builder.finish()
}
