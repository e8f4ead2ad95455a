//! Draws an event's on-sale: held and sold seats over time, and a seat map coloured by time of sale.

use std::fmt::Write as _;

use app_rules::ticketing::box_office::{Change, NewEvent, RowKind, Section};
use cli_platform::common::time_format;
use cli_platform::drawing::axis::{TimeAxis, ValueAxis};
use cli_shared::output::with_commas;
use cli_shared::svg::{Anchor, FAINT_INK, INK, Svg, px, shortened};
use grid_core::Timestamp;

use super::animation::Animation;
use super::downsample::Downsampler;
use super::draw_heading;
use crate::replay::seats::{SeatBoard, SeatCounts, SeatState};

const WIDTH_PX: u32 = 1_000;
const LEFT: f64 = 88.0;
const RIGHT: f64 = 850.0;
const TOP: f64 = 100.0;
const BOTTOM: f64 = 330.0;
const LEGEND_LEFT: f64 = 868.0;
const MAP_LEFT: f64 = 20.0;
const MAP_TOP: f64 = 425.0;
/// The baseline of the map's colour key.
const KEY_Y: f64 = MAP_TOP - 22.0;
const MAP_WIDTH: f64 = 960.0;
const MAP_HEIGHT_MAX: f64 = 460.0;
const MAP_GAP: f64 = 16.0;
const SECTION_LABEL_PX: f64 = 16.0;
/// Candidate sizes of a seat's square, including its gap, tried from largest to smallest.
const CELLS_PX: [f64; 11] = [16.0, 13.0, 11.0, 9.0, 7.0, 6.0, 5.0, 4.0, 3.0, 2.5, 2.0];
/// Larger events are drawn without a seat map.
const MAP_SEATS_MAX: usize = 60_000;
/// Standing places form a single row, which is wrapped at this width to fit the map.
const STANDING_PER_ROW: u32 = 60;
const TITLE_CHARS: usize = 90;
/// The maximum number of points in the curve.
const POINTS_MAX: usize = 1_500;
/// The number of time buckets. Seats in the same bucket appear together during the animation.
const BUCKETS: usize = 48;

const SOLD: &str = "#0072b2";
const HELD: &str = "#e69f00";
const FREE: &str = "#dcdcdc";
const NOT_FOR_SALE: &str = "#8c8c8c";
/// From the first seat sold to the last. The ramp runs from dark to light, so it also works in greyscale.
const BUCKET_COLOURS: [&str; 12] = [
    "#440154", "#482173", "#433e85", "#38598c", "#2d708e", "#25858e", "#1e9b8a", "#2ab07f",
    "#52c569", "#86d549", "#c2df23", "#fde725",
];

#[derive(Clone, Copy, Debug)]
struct Point {
    at: Timestamp,
    counts: SeatCounts,
}

/// A section on the map, with the seat count of each row.
#[derive(Debug)]
struct SectionShape {
    name: String,
    rows: Vec<u32>,
}

impl SectionShape {
    fn of(section: &Section) -> Self {
        let mut rows = Vec::with_capacity(section.rows.len());
        for row in &section.rows {
            let seats = row.seats.count() as u32;
            match row.seats.plan().map(|plan| plan.kind) {
                Some(RowKind::Standing) => {
                    let firsts = (0..seats).step_by(STANDING_PER_ROW as usize);
                    rows.extend(firsts.map(|first| STANDING_PER_ROW.min(seats - first)));
                }
                _ => rows.push(seats),
            }
        }
        let name = section.name.clone();
        Self { name, rows }
    }

    fn size(&self, cell: f64) -> (f64, f64) {
        let widest = self.rows.iter().copied().max().unwrap_or(0);
        let rows = self.rows.len() as f64;
        (f64::from(widest) * cell, rows * cell + SECTION_LABEL_PX)
    }
}

/// The data collected for an event's picture.
#[derive(Debug)]
pub(super) struct EventPicture {
    title: String,
    on_sale_at: Timestamp,
    board: SeatBoard,
    sections: Vec<SectionShape>,
    points: Downsampler<Point>,
    total: u32,
}

impl EventPicture {
    pub(super) fn new(event: &NewEvent) -> Self {
        let board = SeatBoard::new(event);
        Self {
            title: title(event),
            on_sale_at: event.on_sale_at,
            sections: event.sections.iter().map(SectionShape::of).collect(),
            total: board.counts().free,
            points: Downsampler::new(POINTS_MAX),
            board,
        }
    }

    /// Records the next change. Without `is_shown`, it only sets the picture's initial state.
    pub(super) fn step(&mut self, at: Timestamp, change: &Change, is_shown: bool) {
        self.board.apply(change, at);
        if let Change::EventEdited { event, .. } = change {
            self.title = title(event);
            self.on_sale_at = event.on_sale_at;
            self.sections = event.sections.iter().map(SectionShape::of).collect();
            self.total = event.seat_count() as u32;
        }
        if !is_shown {
            self.points.clear();
        }
        let counts = self.board.counts();
        self.points.push(Point { at, counts });
    }

    pub(super) fn draw(self) -> String {
        let times: Vec<Timestamp> = self.points.iter().map(|point| point.at).collect();
        let first = times.first().copied().unwrap_or(self.on_sale_at);
        let last = times.last().copied().unwrap_or(first);
        let opens = if self.on_sale_at <= last {
            self.on_sale_at.min(first)
        } else {
            first
        };
        // Omit a long idle period before the first hold.
        let from = if first.millis_since(opens) > last.millis_since(first).saturating_mul(10) {
            first
        } else {
            opens
        };
        let time = TimeAxis::new((from, last), &times, (LEFT, RIGHT));
        let map = Map::of(&self.sections, self.total as usize);
        let height = map
            .as_ref()
            .map_or(400.0, |map| MAP_TOP + map.height + 20.0);

        let mut svg = Svg::new(WIDTH_PX, height.ceil() as u32, &self.title);
        draw_heading(&mut svg, &self.title, &self.summary());
        let seats = ValueAxis::new((0, i64::from(self.total)), (TOP, BOTTOM));
        seats.draw(&mut svg, LEFT, RIGHT, |count| {
            with_commas(u64::try_from(count).unwrap_or(0))
        });
        svg.text(
            (LEFT - 8.0, TOP - 14.0),
            Anchor::End,
            (FAINT_INK, 12),
            "seats",
        );
        self.draw_areas(&mut svg, &time, &seats);
        time.draw(&mut svg, TOP, BOTTOM);
        let animation = Animation {
            left: LEFT,
            right: RIGHT,
            top: TOP - 1.0,
            bottom: BOTTOM,
        };
        animation.curtain(&mut svg, (f64::from(WIDTH_PX) - 20.0, 32.0));
        animation.captions(&mut svg, (LEFT, TOP - 22.0), &self.captions(&time));
        self.draw_legend(&mut svg);
        match map {
            Some(map) => self.draw_map(&mut svg, &map, &time, &animation),
            None => {
                let text = "no map: too many seats for one";
                svg.text((18.0, 392.0), Anchor::Start, (FAINT_INK, 12), text);
            }
        }
        svg.finish()
    }

    fn summary(&self) -> String {
        let counts = self.board.counts();
        let for_sale = self.total - counts.not_for_sale;
        let share = f64::from(counts.sold) * 100.0 / f64::from(for_sale.max(1));
        format!(
            "{} of {} seats sold ({share:.1} %) \u{b7} {} held \u{b7} {} free",
            with_commas(counts.sold.into()),
            with_commas(for_sale.into()),
            with_commas(counts.held.into()),
            with_commas(counts.free.into())
        )
    }

    /// Draws stacked areas, from the bottom: sold, held, free, and seats that are not for sale or not yet added.
    fn draw_areas(&self, svg: &mut Svg, time: &TimeAxis, seats: &ValueAxis) {
        let top = seats.y(i64::from(self.total));
        let height = BOTTOM - top;
        let for_sale = |counts: SeatCounts| i64::from(counts.free + counts.held + counts.sold);
        let mut points = self.points.iter();
        let is_all_for_sale = points.all(|point| for_sale(point.counts) == i64::from(self.total));
        let background = if is_all_for_sale { FREE } else { NOT_FOR_SALE };
        svg.rect(
            (LEFT, top),
            (RIGHT - LEFT, height),
            &format!("fill=\"{background}\""),
        );
        let taken = |counts: SeatCounts| i64::from(counts.held) + i64::from(counts.sold);
        let levels: [(&str, &dyn Fn(SeatCounts) -> i64); 3] = [
            (FREE, &for_sale),
            (HELD, &taken),
            (SOLD, &|counts| i64::from(counts.sold)),
        ];
        for (colour, level) in levels.into_iter().skip(usize::from(is_all_for_sale)) {
            let mut path = format!("M{} {}", px(LEFT), px(BOTTOM));
            let mut before = px(BOTTOM);
            if let Some(first) = self.points.iter().next().filter(|_| colour == FREE) {
                before = px(seats.y(level(first.counts)));
                let _ = write!(path, "V{before}");
            }
            for point in self.points.iter() {
                let y = px(seats.y(level(point.counts)));
                if y != before {
                    let _ = write!(path, "H{}V{y}", px(time.x(point.at)));
                    before = y;
                }
            }
            let _ = write!(path, "H{}V{}Z", px(RIGHT), px(BOTTOM));
            svg.raw(&format!("<path d=\"{path}\" fill=\"{colour}\"/>"));
        }
    }

    fn captions(&self, time: &TimeAxis) -> Vec<(f64, String)> {
        let caption = |point: &Point| {
            let counts = point.counts;
            let text = format!(
                "{} \u{b7} {} free \u{b7} {} held \u{b7} {} sold",
                time_format::formatted(point.at, "%H:%M:%S.%3f"),
                with_commas(counts.free.into()),
                with_commas(counts.held.into()),
                with_commas(counts.sold.into())
            );
            (time.x(point.at), text)
        };
        self.points.iter().map(caption).collect()
    }

    fn draw_legend(&self, svg: &mut Svg) {
        let counts = self.board.counts();
        let parts = [
            (FREE, "free", counts.free),
            (HELD, "held", counts.held),
            (SOLD, "sold", counts.sold),
        ];
        let not_for_sale = (counts.not_for_sale > 0).then_some((
            NOT_FOR_SALE,
            "not for sale",
            counts.not_for_sale,
        ));
        for (place, (colour, name, count)) in parts.into_iter().chain(not_for_sale).enumerate() {
            let y = TOP + 6.0 + place as f64 * 22.0;
            let style = format!("fill=\"{colour}\"");
            svg.rect((LEGEND_LEFT, y - 10.0), (12.0, 12.0), &style);
            let text = format!("{name} {}", with_commas(count.into()));
            svg.text((LEGEND_LEFT + 18.0, y), Anchor::Start, (INK, 13), &text);
        }
    }

    /// Every seat in its row, coloured by when it was sold.
    fn draw_map(&self, svg: &mut Svg, map: &Map, time: &TimeAxis, animation: &Animation) {
        svg.text(
            (MAP_LEFT, KEY_Y),
            Anchor::Start,
            (INK, 13),
            "seats by when they were sold:",
        );
        let mut x = MAP_LEFT + 230.0;
        svg.text((x - 8.0, KEY_Y), Anchor::End, (FAINT_INK, 12), "first");
        for colour in BUCKET_COLOURS {
            let style = format!("fill=\"{colour}\"");
            svg.rect((x, MAP_TOP - 33.0), (16.0, 13.0), &style);
            x += 16.0;
        }
        svg.text((x + 6.0, KEY_Y), Anchor::Start, (FAINT_INK, 12), "last");

        let side = px(map.cell * 0.84);
        let mut free = String::new();
        let mut held = String::new();
        let mut not_for_sale = String::new();
        let mut buckets = vec![String::new(); BUCKETS];
        let mut seat = 0;
        for (section, (left, top)) in self.sections.iter().zip(&map.places) {
            let chars = ((section.size(map.cell).0 + MAP_GAP) / 6.5) as usize;
            if chars >= 3 {
                let name = shortened(&section.name, chars);
                let place = (*left, top + SECTION_LABEL_PX - 5.0);
                svg.text(place, Anchor::Start, (FAINT_INK, 11), &name);
            }
            let widest = section.size(map.cell).0;
            for (row, seats) in section.rows.iter().enumerate() {
                let indent = (widest - f64::from(*seats) * map.cell) / 2.0;
                for number in 0..*seats {
                    let x = px(left + indent + f64::from(number) * map.cell);
                    let y = px(top + SECTION_LABEL_PX + row as f64 * map.cell);
                    let (state, since) = self.board.state(seat);
                    seat += 1;
                    let path = match state {
                        SeatState::Free => &mut free,
                        SeatState::Held => &mut held,
                        SeatState::NotForSale => &mut not_for_sale,
                        SeatState::Sold => &mut buckets[bucket(animation, time.x(since))],
                    };
                    let _ = write!(path, "M{x} {y}h{side}v{side}h-{side}z");
                }
            }
        }
        svg.raw(&format!("<path d=\"{free}\" fill=\"{FREE}\"/>"));
        svg.raw(&format!("<path d=\"{held}\" fill=\"{HELD}\"/>"));
        if !not_for_sale.is_empty() {
            svg.raw(&format!(
                "<path d=\"{not_for_sale}\" fill=\"{NOT_FOR_SALE}\"/>"
            ));
        }
        for (number, path) in buckets
            .iter()
            .enumerate()
            .filter(|(_, path)| !path.is_empty())
        {
            let colour = BUCKET_COLOURS[number * BUCKET_COLOURS.len() / BUCKETS];
            // Until the animation reaches the time of sale, the seat is drawn as free.
            let share = (number as f64 + 0.5) / BUCKETS as f64;
            let hidden =
                animation.hidden_until(animation.left + share * (animation.right - animation.left));
            svg.raw(&format!("<path d=\"{path}\" fill=\"{FREE}\"/>"));
            svg.raw(&format!(
                "<path d=\"{path}\" fill=\"{colour}\">{hidden}</path>"
            ));
        }
    }
}

fn title(event: &NewEvent) -> String {
    let parts = [&event.name, &event.artist, &event.venue];
    let parts = parts.into_iter().map(String::as_str);
    let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
    shortened(&parts.join(", "), TITLE_CHARS)
}

/// The time bucket of an x coordinate.
fn bucket(animation: &Animation, x: f64) -> usize {
    let share = (x - animation.left) / (animation.right - animation.left);
    ((share * BUCKETS as f64) as usize).min(BUCKETS - 1)
}

/// The layout of the seat map.
#[derive(Debug)]
struct Map {
    cell: f64,
    /// The upper left corner of each section.
    places: Vec<(f64, f64)>,
    height: f64,
}

impl Map {
    /// The largest map that fits; `None` for too many seats.
    fn of(sections: &[SectionShape], seats: usize) -> Option<Self> {
        if seats > MAP_SEATS_MAX {
            return None;
        }
        CELLS_PX
            .into_iter()
            .filter_map(|cell| Self::with(sections, cell))
            .find(|map| map.height <= MAP_HEIGHT_MAX)
    }

    /// Places the sections from left to right, wrapping at the map's width.
    fn with(sections: &[SectionShape], cell: f64) -> Option<Self> {
        let (mut x, mut y, mut line_height) = (0.0, 0.0, 0.0_f64);
        let mut places = Vec::with_capacity(sections.len());
        for section in sections {
            let (width, height) = section.size(cell);
            if width > MAP_WIDTH {
                return None;
            }
            if x > 0.0 && x + width > MAP_WIDTH {
                (x, y) = (0.0, y + line_height + MAP_GAP);
                line_height = 0.0;
            }
            places.push((MAP_LEFT + x, MAP_TOP + y));
            x += width + MAP_GAP;
            line_height = line_height.max(height);
        }
        Some(Self {
            cell,
            places,
            height: y + line_height,
        })
    }
}
