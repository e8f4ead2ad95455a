//! Places and outlines on a drawing, in its own units: to the right, and down.

use std::f64::consts::TAU;
use std::ops::{Add, Mul, Sub};

use app_rules::ticketing::box_office::{CORNERS_MAX, Point};
use serde::Deserialize;

/// The corners of the polygon that approximates an ellipse.
const ROUND_CORNERS: usize = 24;

/// A place.
#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
pub(crate) struct Spot {
    pub(crate) x: f64,
    pub(crate) y: f64,
}

impl Spot {
    pub(crate) const fn new(x: f64, y: f64) -> Self {
        Self { x, y }
    }

    pub(crate) fn distance(self, other: Self) -> f64 {
        (self.x - other.x).hypot(self.y - other.y)
    }

    pub(crate) fn dot(self, other: Self) -> f64 {
        self.x * other.x + self.y * other.y
    }

    /// Clockwise about 0.
    pub(crate) fn turned(self, degrees: f64) -> Self {
        let (sin, cos) = degrees.to_radians().sin_cos();
        Self::new(self.x * cos - self.y * sin, self.x * sin + self.y * cos)
    }

    pub(crate) fn point(self) -> Point {
        [self.x.round() as i32, self.y.round() as i32]
    }
}

impl From<Point> for Spot {
    fn from([x, y]: Point) -> Self {
        Self::new(x.into(), y.into())
    }
}

impl Add for Spot {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self::new(self.x + other.x, self.y + other.y)
    }
}

impl Sub for Spot {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self::new(self.x - other.x, self.y - other.y)
    }
}

impl Mul<f64> for Spot {
    type Output = Self;

    fn mul(self, factor: f64) -> Self {
        Self::new(self.x * factor, self.y * factor)
    }
}

/// About 0.
pub(crate) fn rectangle(size: Spot) -> Vec<Spot> {
    let corners = [(-0.5, -0.5), (0.5, -0.5), (0.5, 0.5), (-0.5, 0.5)];
    corners
        .map(|(x, y)| Spot::new(size.x * x, size.y * y))
        .into()
}

/// `count` points around the origin, at equal angles.
pub(crate) fn ring(radii: Spot, count: usize) -> Vec<Spot> {
    let at = |place: usize| {
        let (sin, cos) = (TAU * place as f64 / count as f64).sin_cos();
        Spot::new(radii.x * sin, -radii.y * cos)
    };
    (0..count).map(at).collect()
}

/// About 0.
pub(crate) fn ellipse(radii: Spot) -> Vec<Spot> {
    ring(radii, ROUND_CORNERS)
}

/// An outline turned about 0 and moved from there, with no more corners than a hall keeps.
pub(crate) fn placed(outline: &[Spot], degrees: f64, to: Spot) -> Vec<Spot> {
    let kept = outline
        .iter()
        .step_by(outline.len().div_ceil(CORNERS_MAX).max(1));
    kept.map(|corner| corner.turned(degrees) + to).collect()
}

/// The upper left and the lower right of the box around some places.
pub(crate) fn bounds(spots: impl IntoIterator<Item = Spot>) -> Option<(Spot, Spot)> {
    let boxes = spots.into_iter().map(|spot| (spot, spot));
    boxes.reduce(|(least, most), (spot, _)| {
        (
            Spot::new(least.x.min(spot.x), least.y.min(spot.y)),
            Spot::new(most.x.max(spot.x), most.y.max(spot.y)),
        )
    })
}

pub(crate) fn middle(outline: &[Spot]) -> Option<Spot> {
    bounds(outline.iter().copied()).map(|(least, most)| (least + most) * 0.5)
}

/// The distance to the nearest edge of an outline.
pub(crate) fn distance_to(outline: &[Spot], spot: Spot) -> Option<f64> {
    let edges = outline.iter().zip(outline.iter().cycle().skip(1));
    let distances = edges.map(|(from, to)| {
        let edge = *to - *from;
        let along = (spot - *from).dot(edge) / edge.dot(edge).max(f64::MIN_POSITIVE);
        spot.distance(*from + edge * along.clamp(0., 1.))
    });
    distances.min_by(f64::total_cmp)
}

/// The lower median.
pub(crate) fn median(mut numbers: Vec<f64>) -> Option<f64> {
    let middle = numbers.len().checked_sub(1)? / 2;
    Some(*numbers.select_nth_unstable_by(middle, f64::total_cmp).1)
}
