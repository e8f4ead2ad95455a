//! A chart's value axis, with round steps.

use crate::svg::{Anchor, FAINT_INK, GRID, Svg};

const VALUE_STEPS_MAX: i64 = 6;

/// A vertical axis for amounts or counts.
#[derive(Clone, Copy, Debug)]
pub struct ValueAxis {
    low: i64,
    high: i64,
    step: i64,
    top: f64,
    bottom: f64,
}

impl ValueAxis {
    /// Maps a value range, widened to round steps, to a pixel range.
    #[must_use]
    pub fn new((low, high): (i64, i64), (top, bottom): (f64, f64)) -> Self {
        let range = high.saturating_sub(low).max(1);
        let step = round_step(range);
        let low = low.div_euclid(step) * step;
        let high = high.saturating_add(step - 1).div_euclid(step) * step;
        Self {
            low,
            high: high.max(low + step),
            step,
            top,
            bottom,
        }
    }

    /// The pixel position of a value, clamped to the axis.
    #[must_use]
    pub fn y(&self, value: i64) -> f64 {
        let share = (value - self.low) as f64 / (self.high - self.low) as f64;
        self.bottom - share.clamp(0.0, 1.0) * (self.bottom - self.top)
    }

    /// Draws the axis to the left of a plot, with horizontal grid lines.
    pub fn draw(&self, svg: &mut Svg, left: f64, right: f64, label: impl Fn(i64) -> String) {
        let mut value = self.low;
        while value <= self.high {
            let y = self.y(value);
            svg.line((left, y), (right, y), &format!("stroke=\"{GRID}\""));
            svg.text(
                (left - 8.0, y + 4.0),
                Anchor::End,
                (FAINT_INK, 12),
                &label(value),
            );
            value += self.step;
        }
    }
}

/// 1, 2 or 5 times a power of ten, so that a range has few steps.
#[must_use]
pub fn round_step(range: i64) -> i64 {
    let mut power = 1_i64;
    loop {
        for factor in [1, 2, 5] {
            let step = power.saturating_mul(factor);
            if range / step < VALUE_STEPS_MAX {
                return step;
            }
        }
        power = power.saturating_mul(10);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_are_round() {
        for (range, step) in [(1, 1), (5, 1), (9, 2), (10, 2), (47, 10), (9_999, 2_000)] {
            assert_eq!(round_step(range), step, "{range}");
        }
        assert!(round_step(i64::MAX) > 0);
        let axis = ValueAxis::new((10_000, 16_500), (0.0, 100.0));
        assert_eq!((axis.low, axis.high, axis.step), (10_000, 18_000, 2_000));
        let flat = ValueAxis::new((7, 7), (0.0, 100.0));
        assert_eq!((flat.y(7), flat.y(8)), (100.0, 0.0));
    }
}
