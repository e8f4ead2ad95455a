//! Seating plans of pretix: zones of rows, and drawn areas. Every position is relative to its parent.

use serde::Deserialize;
use sheets::InputError;

use crate::draft::{self, Draft, EMPTY_SECTIONS, Landmark, ONLY_SECTION};
use crate::fields::{DraftBuilder, Label, parse};
use crate::geometry::{Vec2, ellipse, rectangle, transformed};
use crate::plan::Format;

/// The name of a row without a number, as in halls whose seats are numbered consecutively.
const UNNUMBERED_ROW: &str = "0";
const NO_CATEGORY: &str = "No category";

#[derive(Deserialize)]
struct Plan {
    #[serde(default)]
    name: Label,
    #[serde(default)]
    categories: Vec<Category>,
    zones: Vec<Zone>,
}

#[derive(Deserialize)]
struct Category {
    name: Label,
}

#[derive(Deserialize)]
struct Zone {
    #[serde(default)]
    name: Label,
    #[serde(default)]
    position: Vec2,
    #[serde(default)]
    rows: Vec<Row>,
    #[serde(default)]
    areas: Vec<Area>,
}

#[derive(Deserialize)]
struct Row {
    #[serde(default)]
    row_number: Label,
    #[serde(default)]
    position: Vec2,
    seats: Vec<Seat>,
}

#[derive(Deserialize)]
struct Seat {
    seat_number: Label,
    position: Vec2,
    #[serde(default)]
    category: Label,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Area {
    shape: Label,
    position: Vec2,
    rotation: f64,
    rectangle: Option<Size>,
    circle: Option<Round<f64>>,
    ellipse: Option<Round<Vec2>>,
    polygon: Option<Polygon>,
    text: Option<Text>,
}

#[derive(Deserialize)]
struct Size {
    width: f64,
    height: f64,
}

#[derive(Deserialize)]
struct Round<T> {
    radius: T,
}

#[derive(Deserialize)]
struct Polygon {
    points: Vec<Vec2>,
}

#[derive(Deserialize)]
struct Text {
    text: Label,
    #[serde(default)]
    position: Vec2,
}

impl Area {
    /// Relative to the area's position.
    fn outline(&self) -> Option<Vec<Vec2>> {
        Some(match self.shape.0.as_str() {
            "rectangle" => {
                let size = self.rectangle.as_ref()?;
                let size = Vec2::new(size.width, size.height);
                transformed(&rectangle(size), 0., size * 0.5)
            }
            "circle" => ellipse(Vec2::new(1., 1.) * self.circle.as_ref()?.radius),
            "ellipse" => ellipse(self.ellipse.as_ref()?.radius),
            "polygon" => self.polygon.as_ref()?.points.clone(),
            _ => vec![self.text.as_ref()?.position],
        })
    }
}

pub(crate) fn read(json: &str) -> Result<Draft, Vec<InputError>> {
    let (plan, unused): (Plan, _) = parse(json, Format::Pretix)?;
    let mut builder = DraftBuilder::default();
    unused.report(&mut builder.draft);
    builder.draft.title = plan.name.non_empty().map(str::to_owned);
    for name in plan.categories.iter().filter_map(|it| it.name.non_empty()) {
        builder.try_add(|draft| draft.categories.named(name).map(drop));
    }
    for zone in &plan.zones {
        if let Some(name) = zone.name.non_empty().filter(|_| zone.rows.is_empty()) {
            builder.draft.note_example(EMPTY_SECTIONS, name);
        }
        for row in &zone.rows {
            builder.try_add(|draft| add_row(draft, zone, row));
        }
        let landmarks = zone.areas.iter().map(|area| Landmark {
            label: area
                .text
                .as_ref()
                .map(|it| it.text.0.clone())
                .unwrap_or_default(),
            outline: transformed(
                &area.outline().unwrap_or_default(),
                area.rotation,
                zone.position + area.position,
            ),
            floor: None,
            is_stage: false,
        });
        builder.draft.landmarks.extend(landmarks);
    }
    builder.finish()
}

fn add_row(draft: &mut Draft, zone: &Zone, row: &Row) -> Result<(), String> {
    draft.reserve_seats(row.seats.len() as u64)?;
    let section = draft.section(zone.name.non_empty().unwrap_or(ONLY_SECTION))?;
    if row.row_number.non_empty().is_none() && !row.seats.is_empty() {
        draft.note(format!("rows without a number are called {UNNUMBERED_ROW}"));
    }
    let seats = row.seats.iter().map(|seat| {
        let category = seat.category.non_empty().unwrap_or(NO_CATEGORY);
        Ok(draft::Seat {
            at: Some(zone.position + row.position + seat.position),
            ..draft::Seat::new(
                seat.seat_number.0.clone(),
                draft.categories.named(category)?,
            )
        })
    });
    let row = draft::Row {
        name: row
            .row_number
            .non_empty()
            .unwrap_or(UNNUMBERED_ROW)
            .to_owned(),
        seats: seats.collect::<Result<_, String>>()?,
        ..draft::Row::default()
    };
    draft.add(section, row)
}
