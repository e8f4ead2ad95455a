//! Positions and outlines in a drawing's own units. `x` grows to the right, and `y` downwards.

use std::f64::consts::TAU;
use std::ops::{Add, Mul, Sub};

use app_rules::ticketing::box_office::{CORNERS_MAX, Point};
use serde::Deserialize;

/// The corners of the polygon that approximates an ellipse.
const ROUND_CORNERS: usize = 24;

#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
pub(crate) struct Vec2 {
    pub(crate) x: f64,
    pub(crate) y: f64,
}

impl Vec2 {
    pub(crate) const fn new(x: f64, y: f64) -> Self {
        Self { x, y }
    }

    pub(crate) fn distance(self, other: Self) -> f64 {
        (self.x - other.x).hypot(self.y - other.y)
    }

    pub(crate) fn dot(self, other: Self) -> f64 {
        self.x * other.x + self.y * other.y
    }

    /// Rotates clockwise around the origin.
    pub(crate) fn rotated(self, degrees: f64) -> Self {
        let (sin, cos) = degrees.to_radians().sin_cos();
        Self::new(self.x * cos - self.y * sin, self.x * sin + self.y * cos)
    }

    pub(crate) fn point(self) -> Point {
        [self.x.round() as i32, self.y.round() as i32]
    }
}

impl From<Point> for Vec2 {
    fn from([x, y]: Point) -> Self {
        Self::new(x.into(), y.into())
    }
}

impl Add for Vec2 {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self::new(self.x + other.x, self.y + other.y)
    }
}

impl Sub for Vec2 {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self::new(self.x - other.x, self.y - other.y)
    }
}

impl Mul<f64> for Vec2 {
    type Output = Self;

    fn mul(self, factor: f64) -> Self {
        Self::new(self.x * factor, self.y * factor)
    }
}

/// Centred on the origin.
pub(crate) fn rectangle(size: Vec2) -> Vec<Vec2> {
    let corners = [(-0.5, -0.5), (0.5, -0.5), (0.5, 0.5), (-0.5, 0.5)];
    corners
        .map(|(x, y)| Vec2::new(size.x * x, size.y * y))
        .into()
}

/// `count` points around the origin, at equal angles.
pub(crate) fn ring(radii: Vec2, count: usize) -> Vec<Vec2> {
    let at = |place: usize| {
        let (sin, cos) = (TAU * place as f64 / count as f64).sin_cos();
        Vec2::new(radii.x * sin, -radii.y * cos)
    };
    (0..count).map(at).collect()
}

/// Centred on the origin.
pub(crate) fn ellipse(radii: Vec2) -> Vec<Vec2> {
    ring(radii, ROUND_CORNERS)
}

/// Rotates an outline around the origin, moves it by `to`, and thins it to [`CORNERS_MAX`] corners.
pub(crate) fn transformed(outline: &[Vec2], degrees: f64, to: Vec2) -> Vec<Vec2> {
    let corners = outline
        .iter()
        .step_by(outline.len().div_ceil(CORNERS_MAX).max(1));
    corners.map(|corner| corner.rotated(degrees) + to).collect()
}

/// The top left and bottom right corners of the bounding box.
pub(crate) fn bounds(positions: impl IntoIterator<Item = Vec2>) -> Option<(Vec2, Vec2)> {
    let boxes = positions.into_iter().map(|pos| (pos, pos));
    boxes.reduce(|(top_left, bottom_right), (pos, _)| {
        (
            Vec2::new(top_left.x.min(pos.x), top_left.y.min(pos.y)),
            Vec2::new(bottom_right.x.max(pos.x), bottom_right.y.max(pos.y)),
        )
    })
}

pub(crate) fn middle(outline: &[Vec2]) -> Option<Vec2> {
    bounds(outline.iter().copied()).map(|(top_left, bottom_right)| (top_left + bottom_right) * 0.5)
}

/// The distance to the nearest edge of an outline.
pub(crate) fn distance_to(outline: &[Vec2], pos: Vec2) -> Option<f64> {
    let edges = outline.iter().zip(outline.iter().cycle().skip(1));
    let distances = edges.map(|(from, to)| {
        let edge = *to - *from;
        let along = (pos - *from).dot(edge) / edge.dot(edge).max(f64::MIN_POSITIVE);
        pos.distance(*from + edge * along.clamp(0., 1.))
    });
    distances.min_by(f64::total_cmp)
}

/// The lower median.
pub(crate) fn median(mut numbers: Vec<f64>) -> Option<f64> {
    let middle = numbers.len().checked_sub(1)? / 2;
    Some(*numbers.select_nth_unstable_by(middle, f64::total_cmp).1)
}
