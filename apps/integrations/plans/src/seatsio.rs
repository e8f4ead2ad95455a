//! Reads charts of seats.io. A chart has a drawing for each floor, and each section has a nested drawing.

use std::collections::BTreeMap;

use serde::Deserialize;
use sheets::InputError;

use crate::categories::Marks;
use crate::draft::{
    self, Draft, EMPTY_SECTIONS, Kind, Landmark, ONLY_SECTION, STANDING_ROW, truncated,
};
use crate::fields::{DraftBuilder, Label, parse};
use crate::geometry::{Vec2, bounds, ellipse, middle, rectangle, transformed};
use crate::plan::Format;

/// The sections for objects outside any section.
const TABLES: &str = "Tables";
const BOOTHS: &str = "Booths";
const NO_CATEGORY: &str = "No category";
/// The editor's placeholder for a missing label.
const UNLABELLED: &str = "?";

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Chart {
    name: Label,
    categories: Categories,
    zones: Option<Zones>,
    /// How much larger the drawings of sections are, in percent.
    section_scale_factor: Option<f64>,
    sub_chart: Option<Drawing>,
    sub_chart_floors: Option<Vec<Drawing>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Categories {
    list: Vec<Category>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Zones {
    list: Vec<Zone>,
}

/// A part of a venue with its own focal point, such as the finish line of a race track.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Zone {
    key: Label,
    focal_point: Option<Vec2>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Category {
    key: Label,
    label: Label,
    accessible: Option<bool>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Drawing {
    floor_name: Label,
    floor_display_name: Label,
    focal_point: Option<Vec2>,
    rows: Option<Vec<Object>>,
    tables: Option<Vec<Object>>,
    booths: Option<Vec<Object>>,
    general_admission_areas: Option<Vec<Object>>,
    sections: Option<Vec<Object>>,
    shapes: Option<Vec<Object>>,
    texts: Option<Vec<Object>>,
}

/// Any object of a drawing. All kinds use the same names for their common fields.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Object {
    #[serde(alias = "text")]
    label: Label,
    display_label: Label,
    section_label: Label,
    category_key: Label,
    category_label: Label,
    smart_type: Label,
    zone: Label,
    seats: Option<Vec<Seat>>,
    capacity: Option<u64>,
    #[serde(rename = "bookAsAWhole")]
    is_booked_whole: Option<bool>,
    center: Option<Vec2>,
    center_x: Option<f64>,
    center_y: Option<f64>,
    rotation_angle: Option<f64>,
    width: Option<f64>,
    height: Option<f64>,
    #[serde(alias = "radius1")]
    radius: Option<f64>,
    radius2: Option<f64>,
    points: Option<Vec<Vec2>>,
    top_left: Option<Vec2>,
    sub_chart: Option<Box<Drawing>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Seat {
    x: f64,
    y: f64,
    #[serde(default)]
    label: Label,
    #[serde(default)]
    display_label: Label,
    #[serde(default)]
    category_key: Label,
    #[serde(default)]
    category_label: Label,
    accessible: Option<bool>,
    category_accessible: Option<bool>,
    companion_seat: Option<bool>,
    restricted_view: Option<bool>,
}

/// The position of a drawing, and the defaults that its objects inherit.
#[derive(Clone, Copy)]
struct DrawingContext<'a> {
    /// The names of categories by key. The label that an object stores beside its key may be outdated.
    categories: &'a BTreeMap<&'a str, &'a str>,
    /// Whether displayed labels take precedence over internal ones.
    as_displayed: bool,
    /// The focal points of zones, by their keys.
    zones: &'a BTreeMap<&'a str, Vec2>,
    focus: Option<Vec2>,
    section_scale: f64,
    floor: Option<&'a str>,
    section: Option<&'a str>,
    category: &'a str,
    origin: Vec2,
    scale: f64,
}

pub(crate) fn read(json: &str) -> Result<Draft, Vec<InputError>> {
    let (chart, unused): (Chart, _) = parse(json, Format::Seatsio)?;
    // seats.io requires only internal labels to be unique.
    let mut draft = chart.draft(true).or_else(|_| {
        let mut draft = chart.draft(false)?;
        draft.note("the displayed labels are not unique, so the chart's own labels are used");
        Ok::<_, Vec<InputError>>(draft)
    })?;
    unused.report(&mut draft);
    Ok(draft)
}

impl Chart {
    fn draft(&self, as_displayed: bool) -> Result<Draft, Vec<InputError>> {
        let mut builder = DraftBuilder::default();
        builder.draft.title = self.name.non_empty().map(str::to_owned);
        let mut categories = BTreeMap::new();
        for category in &self.categories.list {
            let name = category.label.non_empty().unwrap_or(NO_CATEGORY);
            categories.extend(category.key.non_empty().map(|key| (key, name)));
            builder.try_add(|draft| {
                let number = draft.categories.named(name)?;
                draft.categories.all[number].marks.accessible |= category.accessible == Some(true);
                Ok(())
            });
        }
        let zones = self.zones.iter().flat_map(|zones| &zones.list);
        let zones = zones
            .filter_map(|zone| zone.key.non_empty().zip(zone.focal_point))
            .collect();
        let percent = self.section_scale_factor.filter(|percent| *percent > 0.);
        let floors = self.sub_chart_floors.as_deref().unwrap_or_default();
        let floors = match floors.is_empty() {
            true => self.sub_chart.as_slice(),
            false => floors,
        };
        for (number, floor) in (1..).zip(floors) {
            let name = floor
                .floor_display_name
                .non_empty()
                .or(floor.floor_name.non_empty());
            let name = name.map_or_else(|| format!("Floor {number}"), str::to_owned);
            let context = DrawingContext {
                categories: &categories,
                as_displayed,
                zones: &zones,
                focus: None,
                section_scale: percent.map_or(1., |percent| 100. / percent),
                floor: (floors.len() > 1).then(|| truncated(&name)),
                section: None,
                category: NO_CATEGORY,
                origin: Vec2::default(),
                scale: 1.,
            };
            let focus = floor.focal_point.map(|focus| (context.floor(), focus));
            builder.draft.focuses.extend(focus);
            context.drawing(&mut builder, floor);
        }
        builder.finish()
    }
}

fn each(objects: &Option<Vec<Object>>) -> impl Iterator<Item = &Object> {
    objects.iter().flatten()
}

impl<'a> DrawingContext<'a> {
    fn floor(&self) -> Option<String> {
        self.floor.map(str::to_owned)
    }

    fn pos(&self, pos: Vec2) -> Vec2 {
        self.origin + pos * self.scale
    }

    fn label(&self, own: &'a Label, displayed: &'a Label) -> &'a str {
        let displayed = displayed.non_empty().filter(|_| self.as_displayed);
        let label = displayed.or(own.non_empty());
        label.filter(|label| *label != UNLABELLED).unwrap_or("")
    }

    fn name(&self, object: &'a Object) -> &'a str {
        self.label(&object.label, &object.display_label)
    }

    fn category(&self, key: &Label, label: &'a Label) -> Option<&'a str> {
        let listed = self.categories.get(key.0.as_str()).copied();
        listed.or(label.non_empty())
    }

    fn focus_of(&self, object: &Object) -> Option<Vec2> {
        self.zones
            .get(object.zone.0.as_str())
            .copied()
            .or(self.focus)
    }

    fn category_of(&self, object: &'a Object) -> &'a str {
        let own = self.category(&object.category_key, &object.category_label);
        own.unwrap_or(self.category)
    }

    /// The section of an object, or the default `or`.
    fn section(&self, draft: &mut Draft, object: &Object, or: &str) -> Result<usize, String> {
        match (
            self.section.or(object.section_label.non_empty()),
            self.floor,
        ) {
            (Some(name), _) => draft.section(name),
            (None, Some(floor)) if or == ONLY_SECTION => draft.section(floor),
            (None, Some(floor)) => draft.section(&format!("{or}, {floor}")),
            (None, None) => draft.section(or),
        }
    }

    fn outline(&self, object: &Object) -> Vec<Vec2> {
        let declared = object.center_x.zip(object.center_y);
        let centre = object.center.or(declared.map(|(x, y)| Vec2::new(x, y)));
        let about_centre = match (object.radius, object.width.zip(object.height)) {
            (Some(radius), _) => ellipse(Vec2::new(radius, object.radius2.unwrap_or(radius))),
            (None, Some((width, height))) => rectangle(Vec2::new(width, height)),
            (None, None) => vec![Vec2::default()],
        };
        let outline = match (&object.points, centre) {
            (Some(points), _) if !points.is_empty() => transformed(points, 0., Vec2::default()),
            (_, Some(centre)) => {
                transformed(&about_centre, object.rotation_angle.unwrap_or(0.), centre)
            }
            (_, None) => Vec::new(),
        };
        outline.into_iter().map(|pos| self.pos(pos)).collect()
    }

    fn drawing(self, builder: &mut DraftBuilder, drawing: &'a Drawing) {
        for row in each(&drawing.rows) {
            builder.try_add(|draft| self.row(draft, row));
        }
        for table in each(&drawing.tables) {
            builder.try_add(|draft| self.table(draft, table));
        }
        for booth in each(&drawing.booths) {
            builder.try_add(|draft| self.single_ticket(draft, booth, BOOTHS));
        }
        for area in each(&drawing.general_admission_areas) {
            builder.try_add(|draft| self.standing(draft, area));
        }
        let landmarks = each(&drawing.shapes).chain(each(&drawing.texts));
        let landmarks = landmarks.map(|shape| {
            let is_stage = shape.smart_type.0 == "stage";
            let unlabelled = if is_stage { "Stage" } else { "" };
            Landmark {
                label: shape.label.non_empty().unwrap_or(unlabelled).to_owned(),
                outline: self.outline(shape),
                floor: self.floor(),
                is_stage,
            }
        });
        builder.draft.landmarks.extend(landmarks);
        for section in each(&drawing.sections) {
            let corners = section.points.iter().flatten().copied();
            let corner = section.top_left.or(bounds(corners).map(|(least, _)| least));
            let name = self.name(section);
            let context = Self {
                section: Some(if name.is_empty() { ONLY_SECTION } else { name }),
                category: self.category_of(section),
                focus: self.focus_of(section),
                origin: self.pos(corner.unwrap_or_default()),
                scale: self.scale * self.section_scale,
                ..self
            };
            let seats_before = builder.draft.seats();
            if let Some(drawing) = &section.sub_chart {
                context.drawing(builder, drawing);
            }
            if builder.draft.seats() == seats_before && !name.is_empty() {
                builder.draft.note_example(EMPTY_SECTIONS, name);
            }
        }
    }

    fn seats(&self, draft: &mut Draft, object: &'a Object) -> Result<draft::Row, String> {
        let seats = object.seats.as_deref().unwrap_or_default();
        draft.reserve_seats(seats.len() as u64)?;
        let usual = self.category_of(object);
        let seats = seats.iter().map(|seat| {
            let category = self.category(&seat.category_key, &seat.category_label);
            Ok(draft::Seat {
                name: self.label(&seat.label, &seat.display_label).to_owned(),
                category: draft.categories.named(category.unwrap_or(usual))?,
                marks: Marks {
                    accessible: seat.accessible == Some(true)
                        || seat.category_accessible == Some(true),
                    companion: seat.companion_seat == Some(true),
                    poor_view: seat.restricted_view == Some(true),
                    ..Marks::default()
                },
                at: Some(self.pos(Vec2::new(seat.x, seat.y))),
                aisle_after: false,
            })
        });
        Ok(draft::Row {
            name: self.name(object).to_owned(),
            seats: seats.collect::<Result<_, String>>()?,
            floor: self.floor(),
            focus: self.focus_of(object),
            ..draft::Row::default()
        })
    }

    fn row(&self, draft: &mut Draft, object: &'a Object) -> Result<(), String> {
        let row = self.seats(draft, object)?;
        let section = self.section(draft, object, ONLY_SECTION)?;
        draft.add(section, row)
    }

    fn table(&self, draft: &mut Draft, object: &'a Object) -> Result<(), String> {
        let mut row = self.seats(draft, object)?;
        if row.seats.is_empty() {
            return self.single_ticket(draft, object, TABLES);
        }
        row.outline = self.outline(object);
        row.kind = match object.is_booked_whole {
            Some(true) => Kind::WholeTable,
            Some(false) | None => Kind::SharedTable,
        };
        let section = self.section(draft, object, TABLES)?;
        draft.add(section, row)
    }

    fn single_ticket(&self, draft: &mut Draft, object: &'a Object, or: &str) -> Result<(), String> {
        let category = draft.categories.named(self.category_of(object))?;
        let mut row = draft.numbered_row(self.name(object), 1, category)?;
        (row.kind, row.floor, row.outline) = (Kind::WholeTable, self.floor(), self.outline(object));
        (row.seats[0].at, row.focus) = (middle(&row.outline), self.focus_of(object));
        draft.note("a booth, or a table without seats, is one ticket");
        let section = self.section(draft, object, or)?;
        draft.add(section, row)
    }

    fn standing(&self, draft: &mut Draft, area: &'a Object) -> Result<(), String> {
        let name = self.name(area);
        let capacity = area.capacity.filter(|capacity| *capacity > 0);
        let Some(capacity) = capacity.filter(|_| !name.is_empty()) else {
            return Err(format!(
                "the general admission area “{}” needs a label and a capacity: give it both",
                truncated(name)
            ));
        };
        if area.is_booked_whole == Some(true) {
            draft.note("general admission areas that were booked whole are sold place by place");
        }
        let (section, row) = match self.section.or(area.section_label.non_empty()) {
            Some(section) => (section, name),
            None => (name, STANDING_ROW),
        };
        let category = draft.categories.named(self.category_of(area))?;
        let mut row = draft.numbered_row(row, capacity, category)?;
        (row.kind, row.floor, row.outline) = (Kind::Standing, self.floor(), self.outline(area));
        row.focus = self.focus_of(area);
        let section = draft.section(section)?;
        draft.add(section, row)
    }
}
