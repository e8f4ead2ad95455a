//! Renders bars as SVG.

use std::collections::BTreeMap;

use cli_shared::output::with_commas;
use cli_shared::svg::{Anchor, COLOURS, FAINT_INK, GRID, INK, Svg};
use grid_core::Timestamp;

use super::bars::{Rows, Timeline};
use crate::drawing::axis::{TimeAxis, ValueAxis, round_step};

const WIDTH_PX: f64 = 1_000.0;
const MARGIN_PX: f64 = 18.0;
/// The position of the legend's first line.
const LEGEND_TOP_PX: f64 = 58.0;
const LEGEND_LINE_PX: f64 = 20.0;
/// The width of a legend swatch, including the gap after it.
const SQUARE_PX: f64 = 18.0;
/// The height of the axis and its caption below the bars.
const FOOT_PX: f64 = 54.0;
/// The left and right edges of a timeline's plot, leaving room for counts on the left and half a time label on the right.
const TIMELINE_SIDES_PX: (f64, f64) = (88.0, WIDTH_PX - 48.0);
const TIMELINE_HEIGHT_PX: f64 = 340.0;
const ROW_HEIGHT_PX: f64 = 30.0;
/// Room beyond the longest bar for its sum.
const SUM_PX: f64 = 130.0;
/// The approximate width of a character in a label.
const CHAR_PX: f64 = 7.5;
/// The fraction of its slot that a bar fills.
const BAR_SHARE: f64 = 0.8;
const MS_PER_MINUTE: u64 = 60_000;

fn fill(series: usize) -> String {
    format!("fill=\"{}\"", COLOURS[series % COLOURS.len()])
}

fn width_of(text: &str) -> f64 {
    text.chars().count() as f64 * CHAR_PX
}

/// Formats a count or amount with thousands separators, and with cents only if they are not zero.
fn figure(value: f64) -> String {
    let whole = with_commas(value.abs() as u64);
    let cents = ((value.abs() - value.abs().trunc()) * 100.0).round() as u64;
    if cents == 0 {
        whole
    } else {
        format!("{whole}.{cents:02}")
    }
}

/// Starts a chart with its title and legend. Also returns the y coordinate where the plot begins.
fn begin_chart(title: &str, names: &[&str], room_px: f64) -> (Svg, f64) {
    let (mut x, mut y) = (MARGIN_PX, LEGEND_TOP_PX);
    let mut places = Vec::new();
    for name in names {
        let width = SQUARE_PX + width_of(name) + MARGIN_PX;
        if x + width > WIDTH_PX {
            (x, y) = (MARGIN_PX, y + LEGEND_LINE_PX);
        }
        places.push((x, y));
        x += width;
    }
    let top = y + LEGEND_LINE_PX;
    let mut svg = Svg::new(WIDTH_PX as u32, (top + room_px + FOOT_PX) as u32, title);
    svg.text((MARGIN_PX, 32.0), Anchor::Start, (INK, 20), title);
    for (series, (name, (x, y))) in names.iter().zip(places).enumerate() {
        svg.rect((x, y - 10.0), (12.0, 12.0), &fill(series));
        svg.text((x + SQUARE_PX, y), Anchor::Start, (INK, 13), name);
    }
    (svg, top)
}

/// Draws counts over time as stacked bars.
pub(super) fn timeline(title: &str, value: &str, timeline: &Timeline) -> String {
    let names: Vec<&str> = timeline.series.iter().map(|(name, _)| &**name).collect();
    let (mut svg, top) = begin_chart(title, &names, LEGEND_LINE_PX + TIMELINE_HEIGHT_PX);
    let unit = match timeline.bar_minutes {
        1 => format!("{value} per minute"),
        minutes => format!("{value} per {minutes} minutes"),
    };
    svg.text(
        (MARGIN_PX, top + 4.0),
        Anchor::Start,
        (FAINT_INK, 12),
        &unit,
    );

    // The segments of each bar, with the cumulative counts at their bottom and top.
    let mut heights: BTreeMap<i64, i64> = BTreeMap::new();
    let mut parts = Vec::new();
    for (series, (_, counts)) in timeline.series.iter().enumerate() {
        for (&minute, &count) in counts {
            let height = heights.entry(minute).or_default();
            let low = *height;
            *height = low.saturating_add(count as i64);
            parts.push((series, minute, low, *height));
        }
    }
    let highest = heights.into_values().max().unwrap_or(0);
    let top = top + LEGEND_LINE_PX;
    let bottom = top + TIMELINE_HEIGHT_PX;
    let (left, right) = TIMELINE_SIDES_PX;
    let counts = ValueAxis::new((0, highest), (top, bottom));
    counts.draw(&mut svg, left, right, |count| figure(count as f64));
    let at = |minute: i64| Timestamp::from_millis(minute.max(0).unsigned_abs() * MS_PER_MINUTE);
    let span = (at(timeline.first_minute), at(timeline.end_minute));
    let time = TimeAxis::even(span, TIMELINE_SIDES_PX, MS_PER_MINUTE);
    time.draw(&mut svg, top, bottom);

    for (series, minute, low, high) in parts {
        let begin = time.x(at(minute));
        let room = time.x(at(minute + timeline.bar_minutes)) - begin;
        let corner = (begin + room * (1.0 - BAR_SHARE) / 2.0, counts.y(high));
        let size = (room * BAR_SHARE, counts.y(low) - counts.y(high));
        svg.rect(corner, size, &fill(series));
    }
    svg.finish()
}

/// Draws horizontal stacked bars from top to bottom, each followed by its sum.
pub(super) fn rows(title: &str, unit: &str, parts: &[&str], rows: &Rows) -> String {
    let rows = &rows.rows;
    let height = ROW_HEIGHT_PX * rows.len() as f64;
    let (mut svg, top) = begin_chart(title, parts, height);
    let bottom = top + height;
    let labels = rows.iter().map(|(label, _)| width_of(label));
    let (left, right) = (
        2.0 * MARGIN_PX + labels.fold(0.0, f64::max),
        WIDTH_PX - SUM_PX,
    );
    let sums = rows.iter().map(|(_, parts)| parts.iter().sum::<f64>());
    let longest = sums.fold(1.0, f64::max);
    let x = |value: f64| left + value / longest * (right - left);

    let step = round_step(longest as i64);
    for value in (0..=longest as i64 / step).map(|steps| (steps * step) as f64) {
        let x = x(value);
        svg.line((x, top), (x, bottom), &format!("stroke=\"{GRID}\""));
        svg.text(
            (x, bottom + 18.0),
            Anchor::Middle,
            (FAINT_INK, 12),
            &figure(value),
        );
    }
    let caption = ((left + right) / 2.0, bottom + 38.0);
    svg.text(caption, Anchor::Middle, (FAINT_INK, 12), unit);

    let thickness = ROW_HEIGHT_PX * BAR_SHARE;
    for (row, (label, values)) in rows.iter().enumerate() {
        let middle = top + ROW_HEIGHT_PX * (row as f64 + 0.5);
        svg.text((left - 8.0, middle + 4.0), Anchor::End, (INK, 13), label);
        let mut sum = 0.0;
        for (series, value) in values.iter().enumerate().filter(|(_, value)| **value > 0.0) {
            let corner = (x(sum), middle - thickness / 2.0);
            svg.rect(corner, (x(sum + value) - x(sum), thickness), &fill(series));
            sum += value;
        }
        svg.text(
            (x(sum) + 6.0, middle + 4.0),
            Anchor::Start,
            (INK, 13),
            &figure(sum),
        );
    }
    svg.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_amounts_are_shown_without_cents() {
        for (value, text) in [
            (0.0, "0"),
            (1_234.0, "1,234"),
            (89.5, "89.50"),
            (0.05, "0.05"),
        ] {
            assert_eq!(figure(value), text);
        }
    }
}
