//! Drawing primitives for the sample pictures. The canvas is 400 by 300 units, with the origin at its centre and `y` growing
//! downwards.

use std::f32::consts::TAU;

use kurbo::{BezPath, PathEl};
use tiny_skia::{
    Color, FillRule, GradientStop, LineCap, LineJoin, LinearGradient, Mask, Paint, Path,
    PathBuilder, Pixmap, Point, RadialGradient, Rect, Shader, SpreadMode, Stroke, Transform,
};

use crate::sequence::Sequence;

/// Red, green and blue, as `0xrrggbb`.
pub(super) type Colour = u32;

pub(super) const BLACK: Colour = 0x16_16_1a;
pub(super) const WHITE: Colour = 0xff_ff_ff;
pub(super) const PAPER: Colour = 0xf3_ec_da;
pub(super) const GOLD: Colour = 0xd2_a5_45;
pub(super) const SILVER: Colour = 0xb4_ba_c2;
/// Deep colours for cloth, leather and gems.
pub(super) const DEEP: [Colour; 8] = [
    0x8c1f2b, 0x1f3f73, 0x1f5a44, 0x5b2a63, 0xa8611c, 0x1d5f70, 0x3a3f4a, 0xb03a22,
];
pub(super) const WOODS: [Colour; 5] = [0x6b3420, 0x8a5429, 0xa96f38, 0x55301f, 0xb98a4e];

/// How a shape is coloured.
#[derive(Clone, Copy)]
pub(super) enum Ink {
    Flat(Colour),
    /// A translucent colour, with its opacity.
    Veil(Colour, f32),
    /// A gradient from top to bottom.
    Fade(Colour, Colour),
    /// Lit from above.
    Lit(Colour),
    /// Shaded like a cylinder.
    Round(Colour),
    /// Shaded like a sphere.
    Ball(Colour),
    /// Shaded with metallic reflections.
    Metal(Colour),
    /// A radial fade, with the opacity at its centre.
    Glow(Colour, f32),
}

/// An outline; one without points draws nothing.
#[derive(Clone)]
pub(super) struct Shape(Option<Path>);

/// Parses SVG path syntax.
impl From<&str> for Shape {
    fn from(text: &str) -> Self {
        let mut path = PathBuilder::new();
        let at = |point: kurbo::Point| (point.x as f32, point.y as f32);
        for part in BezPath::from_svg(text).expect("outlines are written in this folder") {
            match part {
                PathEl::MoveTo(to) => path.move_to(at(to).0, at(to).1),
                PathEl::LineTo(to) => path.line_to(at(to).0, at(to).1),
                PathEl::QuadTo(a, to) => path.quad_to(at(a).0, at(a).1, at(to).0, at(to).1),
                PathEl::CurveTo(a, b, to) => {
                    path.cubic_to(at(a).0, at(a).1, at(b).0, at(b).1, at(to).0, at(to).1);
                }
                PathEl::ClosePath => path.close(),
            }
        }
        Self(path.finish())
    }
}

impl From<String> for Shape {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

impl From<&Self> for Shape {
    fn from(shape: &Self) -> Self {
        shape.clone()
    }
}

/// Left, top, width and height.
impl From<[f32; 4]> for Shape {
    fn from([x, y, width, height]: [f32; 4]) -> Self {
        Self(Rect::from_xywh(x, y, width, height).map(PathBuilder::from_rect))
    }
}

/// A rectangle centred on the origin, given its half-width and half-height.
pub(super) fn panel(across: f32, down: f32) -> Shape {
    [-across, -down, 2. * across, 2. * down].into()
}

pub(super) fn oval(x: f32, y: f32, across: f32, down: f32) -> Shape {
    let around = Rect::from_xywh(x - across, y - down, 2. * across, 2. * down);
    Shape(around.and_then(PathBuilder::from_oval))
}

pub(super) fn disc(x: f32, y: f32, radius: f32) -> Shape {
    oval(x, y, radius, radius)
}

/// The outline of a lathe-turned object, from (radius, y) pairs listed from the top. A repeated pair makes a sharp edge.
pub(super) fn turned(profile: &[(f32, f32)]) -> Shape {
    let mut path = PathBuilder::new();
    let left = profile.iter().rev().map(|(radius, y)| (-radius, *y));
    for side in [profile.to_vec(), left.collect()] {
        let (first, last) = (side[0], side[side.len() - 1]);
        match path.is_empty() {
            true => path.move_to(first.0, first.1),
            false => path.line_to(first.0, first.1),
        }
        for pair in side.windows(2) {
            let ((x, y), (next_x, next_y)) = (pair[0], pair[1]);
            path.quad_to(x, y, x.midpoint(next_x), y.midpoint(next_y));
        }
        path.line_to(last.0, last.1);
    }
    path.close();
    Shape(path.finish())
}

/// Lightens a colour (`by` up to 1 for white) or darkens it (down to -1 for black).
pub(super) fn tone(colour: Colour, by: f32) -> Colour {
    let goal = if by > 0. { 255. } else { 0. };
    let mixed = |part: u8| (f32::from(part) + (goal - f32::from(part)) * by.abs()) as u8;
    u32::from_be_bytes(colour.to_be_bytes().map(mixed)) & WHITE
}

/// A canvas with a seeded random number generator, which varies the lots' appearance.
pub(super) struct Pen {
    pub(super) paper: Pixmap,
    place: Transform,
    mask: Option<Mask>,
    /// In monochrome mode, the colour that replaces white.
    tint: Option<Colour>,
    dice: Sequence,
}

impl Pen {
    pub(super) fn new(paper: Pixmap, seed: u64) -> Self {
        let (width, height) = (paper.width() as f32, paper.height() as f32);
        let scale = width / 400.;
        Self {
            paper,
            place: Transform::from_row(scale, 0., 0., scale, width / 2., height / 2.),
            mask: None,
            tint: None,
            dice: Sequence::new(seed),
        }
    }

    pub(super) fn between(&mut self, least: f32, most: f32) -> f32 {
        least + (most - least) * self.dice.fraction() as f32
    }

    pub(super) fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        *self.dice.pick(from)
    }

    fn colour(&self, colour: Colour, opacity: f32) -> Color {
        let [_, mut parts @ ..] = colour.to_be_bytes();
        if let Some(tint) = self.tint {
            let [red, green, blue] = parts.map(u32::from);
            let light = (3 * red + 6 * green + blue) / 10;
            let [_, tint @ ..] = tint.to_be_bytes();
            parts = tint.map(|part| (u32::from(part) * light / 255) as u8);
        }
        Color::from_rgba8(parts[0], parts[1], parts[2], (opacity * 255.) as u8)
    }

    fn paint(&self, ink: Ink, bounds: Rect) -> Paint<'static> {
        let stop = |at, colour, opacity| GradientStop::new(at, self.colour(colour, opacity));
        let tones = |colour, tones: &[(f32, f32)]| -> Vec<_> {
            let toned = |(at, by): &(f32, f32)| stop(*at, tone(colour, *by), 1.);
            tones.iter().map(toned).collect()
        };
        let (width, height) = (bounds.width().max(1.), bounds.height().max(1.));
        let fit = Transform::from_row(width, 0., 0., height, bounds.x(), bounds.y());
        let linear = |to: (f32, f32), stops| {
            LinearGradient::new(Point::zero(), to.into(), stops, SpreadMode::Pad, fit)
        };
        let radial = |at: f32, radius, stops| {
            let middle = Point::from_xy(at, at);
            RadialGradient::new(middle, 0., middle, radius, stops, SpreadMode::Pad, fit)
        };
        let shader = match ink {
            Ink::Flat(colour) => Some(Shader::SolidColor(self.colour(colour, 1.))),
            Ink::Veil(colour, opacity) => Some(Shader::SolidColor(self.colour(colour, opacity))),
            Ink::Fade(top, foot) => linear((0., 1.), vec![stop(0., top, 1.), stop(1., foot, 1.)]),
            Ink::Lit(colour) => linear((0.3, 1.), tones(colour, &[(0., 0.1), (1., -0.22)])),
            Ink::Round(colour) => {
                let light = [(0., -0.25), (0.3, 0.2), (0.55, 0.), (1., -0.42)];
                linear((1., 0.), tones(colour, &light))
            }
            Ink::Ball(colour) => {
                let light = [(0., 0.55), (0.45, 0.), (1., -0.45)];
                radial(0.36, 0.75, tones(colour, &light))
            }
            Ink::Metal(colour) => {
                let bands = [-0.45, 0.15, 0.8, 0.1, -0.35, 0.05, 0.45, -0.5];
                let bands = (0..).zip(bands).map(|(at, by)| (at as f32 / 7., by));
                linear((1., 0.08), tones(colour, &bands.collect::<Vec<_>>()))
            }
            Ink::Glow(colour, opacity) => {
                let stops = [(0., opacity), (0.5, opacity * 0.55), (1., 0.)];
                let stops = stops.map(|(at, opacity)| stop(at, colour, opacity));
                radial(0.5, 0.5, stops.into())
            }
        };
        Paint {
            shader: shader.unwrap_or(Shader::SolidColor(Color::BLACK)),
            ..Paint::default()
        }
    }

    pub(super) fn fill(&mut self, shape: impl Into<Shape>, ink: Ink) {
        if let Shape(Some(path)) = shape.into() {
            let (paint, mask) = (self.paint(ink, path.bounds()), self.mask.as_ref());
            (self.paper).fill_path(&path, &paint, FillRule::Winding, self.place, mask);
        }
    }

    pub(super) fn line(&mut self, shape: impl Into<Shape>, width: f32, ink: Ink) {
        let stroke = Stroke {
            width,
            line_cap: LineCap::Round,
            line_join: LineJoin::Round,
            ..Stroke::default()
        };
        if let Shape(Some(path)) = shape.into() {
            let (paint, mask) = (self.paint(ink, path.bounds()), self.mask.as_ref());
            (self.paper).stroke_path(&path, &paint, &stroke, self.place, mask);
        }
    }

    /// Fills a shape, and draws its edge.
    pub(super) fn solid(&mut self, shape: impl Into<Shape>, ink: Ink) {
        let shape = shape.into();
        self.fill(&shape, ink);
        self.line(shape, 0.7, Ink::Veil(BLACK, 0.35));
    }

    /// Draws the shadow of an object on the floor.
    pub(super) fn shadow(&mut self, y: f32, across: f32) {
        self.fill(oval(6., y, across * 1.35, 12.), Ink::Glow(BLACK, 0.45));
    }

    /// Draws the drop shadow of an object that hangs on a wall or lies flat.
    pub(super) fn lift(&mut self, shape: &Shape) {
        self.at(3., 5., 1., |pen| {
            for width in [12., 7., 2.] {
                pen.line(shape, width, Ink::Veil(BLACK, 0.07));
            }
        });
    }

    fn moved(&mut self, by: Transform, draw: impl FnOnce(&mut Self)) {
        let before = self.place;
        self.place = before.pre_concat(by);
        draw(self);
        self.place = before;
    }

    pub(super) fn at(&mut self, x: f32, y: f32, scale: f32, draw: impl FnOnce(&mut Self)) {
        self.moved(Transform::from_row(scale, 0., 0., scale, x, y), draw);
    }

    pub(super) fn stretched(&mut self, across: f32, down: f32, draw: impl FnOnce(&mut Self)) {
        self.moved(Transform::from_scale(across, down), draw);
    }

    pub(super) fn tilted(&mut self, degrees: f32, draw: impl FnOnce(&mut Self)) {
        self.moved(Transform::from_rotate(degrees), draw);
    }

    /// Draws a figure and its mirror image.
    pub(super) fn both(&mut self, draw: impl Fn(&mut Self)) {
        draw(self);
        self.stretched(-1., 1., draw);
    }

    /// Draws `count` copies around an ellipse, each pointing outwards.
    pub(super) fn around(&mut self, count: u16, radii: (f32, f32), draw: impl Fn(&mut Self)) {
        for place in 0..count {
            let angle = TAU * f32::from(place) / f32::from(count);
            let (x, y) = (radii.0 * angle.sin(), -radii.1 * angle.cos());
            self.at(x, y, 1., |pen| pen.tilted(angle.to_degrees(), &draw));
        }
    }

    /// Draws `count` copies side by side, centred on the origin.
    pub(super) fn row(&mut self, count: u16, step: f32, mut draw: impl FnMut(&mut Self)) {
        for place in 0..count {
            let x = step * (f32::from(place) - f32::from(count - 1) / 2.);
            self.at(x, 0., 1., &mut draw);
        }
    }

    /// Draws `count` copies at random positions within `reach` of the origin.
    pub(super) fn strewn(&mut self, count: u16, reach: (f32, f32), draw: impl Fn(&mut Self)) {
        for _ in 0..count {
            let (x, y) = (self.between(-1., 1.), self.between(-1., 1.));
            let scale = self.between(0.7, 1.2);
            self.at(x * reach.0, y * reach.1, scale, &draw);
        }
    }

    /// Clips drawing to a shape.
    pub(super) fn within(&mut self, shape: &Shape, draw: impl FnOnce(&mut Self)) {
        let mut mask = Mask::new(self.paper.width(), self.paper.height());
        if let (Some(mask), Shape(Some(path))) = (&mut mask, shape) {
            mask.fill_path(path, FillRule::Winding, true, self.place);
        }
        let before = std::mem::replace(&mut self.mask, mask);
        draw(self);
        self.mask = before;
    }

    /// Draws in the shades of one colour.
    pub(super) fn tinted(&mut self, tint: Option<Colour>, draw: impl FnOnce(&mut Self)) {
        self.tint = tint;
        draw(self);
        self.tint = None;
    }

    /// Draws lines of illegible placeholder text, downwards from the origin.
    pub(super) fn words(&mut self, lines: u16, across: f32, size: f32, ink: Ink) {
        for line in 0..lines {
            let end = across * self.between(0.6, 1.);
            let (mut x, y) = (-end, f32::from(line) * size * 2.4);
            while x < end {
                let length = (size * self.between(2., 7.)).min(end - x);
                self.fill([x, y, length, size], ink);
                x += length + size;
            }
        }
    }
}
