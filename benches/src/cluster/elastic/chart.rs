//! The chart of a day: load, nodes and latency over one time axis.

use super::day::{Day, Sample};
use crate::output::with_commas;
use crate::svg::{Anchor, COLOURS, FAINT_INK, INK, Svg, px};
use crate::value_axis::{ValueAxis, round_step};

const TITLE: &str = "A compressed day under the autoscaler";
const WIDTH: u32 = 900;
const HEIGHT: u32 = 640;
const LEFT: f64 = 64.0;
const RIGHT: f64 = 880.0;
/// The top of the first panel, the height of each, and the distance between their tops.
const TOP: f64 = 90.0;
const PANEL_HEIGHT: f64 = 140.0;
const PANEL_STRIDE: f64 = 184.0;
const BOTTOM: f64 = TOP + 2.0 * PANEL_STRIDE + PANEL_HEIGHT;

type Series = (&'static str, fn(&Sample) -> f64);

const PANELS: [&[Series]; 3] = [
    &[("requests/s", |sample| sample.requests_per_s)],
    &[
        ("nodes", |sample| sample.size.nodes as f64),
        ("nodes wanted", |sample| sample.size.wanted_nodes as f64),
    ],
    &[
        ("median latency, ms", |sample| sample.p50_ms),
        ("p99, ms", |sample| sample.p99_ms),
    ],
];

pub(crate) fn draw(day: &Day) -> String {
    let samples: Vec<&Sample> = day.phases.iter().flat_map(|phase| &phase.samples).collect();
    let end_s = samples.last().map_or(1.0, |sample| sample.at_s);
    let x = |seconds: f64| LEFT + (RIGHT - LEFT) * seconds / end_s;
    let mut svg = Svg::new(WIDTH, HEIGHT, TITLE);
    svg.text((LEFT, 26.0), Anchor::Start, (INK, 17), TITLE);
    let mut from = LEFT;
    for (place, phase) in day.phases.iter().enumerate() {
        let to = phase.samples.last().map_or(from, |sample| x(sample.at_s));
        if place % 2 == 1 {
            svg.rect((from, 40.0), (to - from, BOTTOM - 40.0), "fill=\"#f3f3f3\"");
        }
        // The first phase is narrower than its name.
        let (at, anchor) = match place {
            0 => (to - 4.0, Anchor::End),
            _ => (from.midpoint(to), Anchor::Middle),
        };
        svg.text((at, 56.0), anchor, (INK, 12), phase.name);
        from = to;
    }
    for (place, panel) in (0..).zip(PANELS) {
        let top = TOP + f64::from(place) * PANEL_STRIDE;
        let values = panel
            .iter()
            .flat_map(|(_, value)| samples.iter().map(|sample| value(sample)));
        let highest = values.fold(1.0, f64::max).ceil() as i64;
        let axis = ValueAxis::new((0, highest), (top, top + PANEL_HEIGHT));
        axis.draw(&mut svg, LEFT, RIGHT, |value| {
            with_commas(value.unsigned_abs())
        });
        let y = |value: f64| axis.y(0) + (axis.y(highest) - axis.y(0)) * value / highest as f64;
        for (place, (name, value)) in panel.iter().enumerate().rev() {
            let colour = [COLOURS[0], COLOURS[5]][place];
            svg.text(
                (LEFT + 4.0 + 150.0 * place as f64, top - 8.0),
                Anchor::Start,
                (colour, 13),
                name,
            );
            let points = samples
                .iter()
                .map(|sample| format!("{},{}", px(x(sample.at_s)), px(y(value(sample)))));
            let (points, width) = (points.collect::<Vec<_>>().join(" "), 2 - place);
            svg.raw(&format!("<polyline points=\"{points}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"{width}\"/>"));
        }
    }
    for second in (0..=end_s as i64).step_by(round_step(end_s as i64) as usize) {
        svg.text(
            (x(second as f64), BOTTOM + 20.0),
            Anchor::Middle,
            (FAINT_INK, 12),
            &format!("{second} s"),
        );
    }
    svg.finish()
}
