//! Chart axes: a time axis that stretches its busiest period, and the shared value axis.

use cli_shared::svg::{Anchor, FAINT_INK, GRID, Svg};
use grid_core::Timestamp;

use crate::common::time_format;
pub use cli_shared::value_axis::{ValueAxis, round_step};

/// If one of these shares of all points falls within less than [`DENSE_TIME_SHARE`] of the time, that period is stretched to
/// [`DENSE_WIDTH_SHARE`] of the width.
const DENSE_EVENTS_SHARES: [f64; 5] = [0.9, 0.8, 0.7, 0.6, 0.5];
const DENSE_TIME_SHARE: f64 = 0.2;
const DENSE_WIDTH_SHARE: f64 = 0.65;
/// With fewer points, the axis is not stretched.
const DENSE_EVENTS_MIN: usize = 6;
/// The margin around the dense period, as a fraction of its length.
const DENSE_MARGIN: f64 = 0.06;
/// The width of a time label, without and with the date.
const LABEL_PX: f64 = 76.0;
const DAY_LABEL_PX: f64 = 112.0;

const S: u64 = 1_000;
const MINUTE: u64 = 60 * S;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
/// The possible intervals between labels.
const STEPS_MS: [u64; 28] = [
    100,
    200,
    500,
    S,
    2 * S,
    5 * S,
    10 * S,
    15 * S,
    30 * S,
    MINUTE,
    2 * MINUTE,
    5 * MINUTE,
    10 * MINUTE,
    15 * MINUTE,
    30 * MINUTE,
    HOUR,
    2 * HOUR,
    3 * HOUR,
    6 * HOUR,
    12 * HOUR,
    DAY,
    2 * DAY,
    7 * DAY,
    14 * DAY,
    30 * DAY,
    90 * DAY,
    365 * DAY,
    3_650 * DAY,
];

/// A time interval and its horizontal extent.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Segment {
    from_ms: u64,
    to_ms: u64,
    left: f64,
    right: f64,
}

/// A horizontal, piecewise linear time axis.
///
/// Invariant: the segments are contiguous, both in time and in pixels.
#[derive(Clone, Debug)]
pub struct TimeAxis {
    segments: Vec<Segment>,
    /// The minimum interval between labels.
    step_min_ms: u64,
}

impl TimeAxis {
    /// Maps a time range to a pixel range, stretching its dense period. `times` are the data points, in ascending order.
    pub fn new(
        (from, to): (Timestamp, Timestamp),
        times: &[Timestamp],
        (left, right): (f64, f64),
    ) -> Self {
        let from_ms = from.as_millis();
        let to_ms = to.as_millis().max(from_ms + 1);
        let Some((begin, end)) = dense_part(from_ms, to_ms, times) else {
            return Self::even((from, to), (left, right), 0);
        };
        let width = right - left;
        let (has_before, has_after) = (begin > from_ms, end < to_ms);
        let beside = width * (1.0 - DENSE_WIDTH_SHARE);
        let side = if has_before && has_after {
            beside / 2.0
        } else {
            beside
        };
        let begin_px = if has_before { left + side } else { left };
        let end_px = if has_after { right - side } else { right };
        let parts = [
            (from_ms, begin, left, begin_px),
            (begin, end, begin_px, end_px),
            (end, to_ms, end_px, right),
        ];
        let segments = parts
            .into_iter()
            .filter(|(from_ms, to_ms, ..)| from_ms < to_ms)
            .map(|(from_ms, to_ms, left, right)| Segment {
                from_ms,
                to_ms,
                left,
                right,
            });
        Self {
            segments: segments.collect(),
            step_min_ms: 0,
        }
    }

    /// A linear axis, with labels at least `step_min_ms` apart.
    pub fn even(
        (from, to): (Timestamp, Timestamp),
        (left, right): (f64, f64),
        step_min_ms: u64,
    ) -> Self {
        let segments = vec![Segment {
            from_ms: from.as_millis(),
            to_ms: to.as_millis().max(from.as_millis() + 1),
            left,
            right,
        }];
        Self {
            segments,
            step_min_ms,
        }
    }

    /// The x coordinate of a time, clamped to the axis.
    pub fn x(&self, at: Timestamp) -> f64 {
        let at_ms = at.as_millis();
        let next = self.segments.partition_point(|part| part.to_ms < at_ms);
        let part = &self.segments[next.min(self.segments.len() - 1)];
        let passed = at_ms.clamp(part.from_ms, part.to_ms) - part.from_ms;
        let share = passed as f64 / (part.to_ms - part.from_ms) as f64;
        part.left + share * (part.right - part.left)
    }

    /// Whether a time is on the axis.
    pub fn has(&self, at: Timestamp) -> bool {
        let (first, last) = (&self.segments[0], &self.segments[self.segments.len() - 1]);
        (first.from_ms..=last.to_ms).contains(&at.as_millis())
    }

    /// Draws the axis below a plot, with vertical grid lines.
    pub fn draw(&self, svg: &mut Svg, top: f64, bottom: f64) {
        let (from_ms, to_ms) = (
            self.segments[0].from_ms,
            self.segments[self.segments.len() - 1].to_ms,
        );
        let days = (from_ms / DAY, (to_ms - 1) / DAY);
        let mut free_from = f64::MIN;
        for part in &self.segments {
            let label_px = if days.0 == days.1 {
                LABEL_PX
            } else {
                DAY_LABEL_PX
            };
            let labels_max = ((part.right - part.left) / label_px).max(1.0) as u64;
            let step = STEPS_MS
                .into_iter()
                .filter(|step| *step >= self.step_min_ms)
                .find(|step| (part.to_ms - part.from_ms) / step <= labels_max)
                .unwrap_or(STEPS_MS[STEPS_MS.len() - 1]);
            let form = match (step, days.0 == days.1) {
                (DAY.., _) => "%Y-%m-%d",
                (MINUTE.., true) => "%H:%M",
                (MINUTE.., false) => "%d %b %H:%M",
                (S.., true) => "%H:%M:%S",
                (S.., false) => "%d %b %H:%M:%S",
                (_, true) => "%H:%M:%S.%1f",
                (_, false) => "%d %b %H:%M:%S.%1f",
            };
            let mut at_ms = part.from_ms.div_ceil(step) * step;
            while at_ms <= part.to_ms {
                let at = Timestamp::from_millis(at_ms);
                let x = self.x(at);
                svg.line((x, top), (x, bottom), &format!("stroke=\"{GRID}\""));
                if x - label_px / 2.0 >= free_from {
                    let label = time_format::formatted(at, form);
                    let place = (x, bottom + 18.0);
                    svg.text(place, Anchor::Middle, (FAINT_INK, 12), &label);
                    free_from = x + label_px / 2.0;
                }
                at_ms += step;
            }
        }
        for pair in self.segments.windows(2) {
            let x = pair[1].left;
            let style = format!("stroke=\"{FAINT_INK}\" stroke-dasharray=\"1 4\"");
            svg.line((x, top), (x, bottom), &style);
            for shift in [-2.0, 2.0] {
                let (low, high) = (
                    (x + shift - 3.0, bottom + 5.0),
                    (x + shift + 3.0, bottom - 5.0),
                );
                svg.line(low, high, &format!("stroke=\"{FAINT_INK}\""));
            }
        }
        let day = |ms: u64| time_format::formatted(Timestamp::from_millis(ms), "%Y-%m-%d");
        let mut caption = format!("{}, UTC", day(from_ms));
        if days.0 != days.1 {
            caption = format!("{} to {}, UTC", day(from_ms), day(to_ms - 1));
        }
        if self.segments.len() > 1 {
            caption.push_str("; where most happened, time is stretched");
        }
        let middle = (self.segments[0].left + self.segments[self.segments.len() - 1].right) / 2.0;
        svg.text(
            (middle, bottom + 38.0),
            Anchor::Middle,
            (FAINT_INK, 12),
            &caption,
        );
    }
}

/// The shortest period that contains most of the points, if it is short enough to be stretched.
fn dense_part(from_ms: u64, to_ms: u64, times: &[Timestamp]) -> Option<(u64, u64)> {
    if times.len() < DENSE_EVENTS_MIN {
        return None;
    }
    let shortest = |share: f64| {
        let most = (times.len() as f64 * share).ceil() as usize;
        let runs = times.windows(most);
        runs.map(|run| (run[0].as_millis(), run[most - 1].as_millis()))
            .min_by_key(|(begin, end)| end - begin)
    };
    let with_margin = |(begin, end): (u64, u64)| {
        let margin = (((end - begin) as f64 * DENSE_MARGIN) as u64).max(1);
        (
            begin.saturating_sub(margin).max(from_ms),
            (end + margin).min(to_ms),
        )
    };
    let is_short = |(begin, end): &(u64, u64)| {
        (end.saturating_sub(*begin) as f64) < (to_ms - from_ms) as f64 * DENSE_TIME_SHARE
    };
    DENSE_EVENTS_SHARES
        .into_iter()
        .filter_map(shortest)
        .map(with_margin)
        .find(is_short)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Timestamp {
        Timestamp::from_millis(ms)
    }

    #[test]
    fn the_axis_stretches_the_busiest_period() {
        let even: Vec<_> = (0..10).map(|number| at(number * 1_000)).collect();
        let plain = TimeAxis::new((at(0), at(10_000)), &even, (0.0, 100.0));
        assert_eq!(plain.x(at(5_000)), 50.0);
        let late: Vec<_> = (0..10).map(|number| at(900_000 + number * 1_000)).collect();
        let axis = TimeAxis::new((at(0), at(1_000_000)), &late, (0.0, 100.0));
        assert_eq!(axis.segments.len(), 3);
        assert!(axis.x(at(909_000)) - axis.x(at(900_000)) > 50.0);
        let places: Vec<_> = (0..1_000).map(|step| axis.x(at(step * 1_000))).collect();
        assert!(places.is_sorted(), "{places:?}");
        assert_eq!((axis.x(at(0)), axis.x(at(1_000_000))), (0.0, 100.0));
        assert!(axis.has(at(1_000_000)) && !axis.has(at(1_000_001)));
    }
}
