//! Collects this process's warnings and errors for the console. Equal lines are counted, and the buffer is bounded.

use std::fmt::Write as _;

use cli_shared::output::plain;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

/// The different lines between two readings. Further lines are only in the log file.
const LINES_MAX: usize = 5;
const TEXT_BYTES_MAX: usize = 400;

static LINES: Mutex<Vec<ErrorLine>> = Mutex::new(Vec::new());

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ErrorLine {
    /// The latest occurrence.
    pub(crate) at_ms: u64,
    /// `false` for a warning.
    pub(crate) is_error: bool,
    pub(crate) message: String,
    /// The fields of the latest occurrence.
    pub(crate) details: String,
    pub(crate) times: u64,
}

impl Visit for ErrorLine {
    fn record_debug(&mut self, field: &Field, value: &dyn std::fmt::Debug) {
        // Writing to a string cannot fail.
        let _ = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name => write!(self.details, "{name}={value:?} "),
        };
    }
}

fn bounded(text: &str) -> String {
    let text = plain(text.trim_end());
    text[..text.floor_char_boundary(TEXT_BYTES_MAX)].to_owned()
}

fn add(lines: &mut Vec<ErrorLine>, mut line: ErrorLine) {
    (line.message, line.details) = (bounded(&line.message), bounded(&line.details));
    if let Some(known) = lines.iter_mut().find(|known| known.message == line.message) {
        *known = ErrorLine {
            times: known.times + 1,
            ..line
        };
    } else if lines.len() < LINES_MAX {
        lines.push(line);
    }
}

struct Collector;

impl<S: Subscriber> Layer<S> for Collector {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut line = ErrorLine {
            at_ms: grid::time::now_ms(),
            is_error: *event.metadata().level() == Level::ERROR,
            message: String::new(),
            details: String::new(),
            times: 1,
        };
        event.record(&mut line);
        add(&mut LINES.lock(), line);
    }
}

/// Leaves out the consensus library, which logs every missed heartbeat. The doctor's findings describe those faults.
pub(crate) fn layer<S: Subscriber + for<'a> LookupSpan<'a>>(
    consensus_library: &str,
) -> impl Layer<S> {
    let wanted = Targets::new().with_default(LevelFilter::WARN);
    Collector.with_filter(wanted.with_target(consensus_library, LevelFilter::OFF))
}

/// The lines since the previous call.
pub(crate) fn take() -> Vec<ErrorLine> {
    std::mem::take(&mut LINES.lock())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_long_lines_stays_small() {
        let mut lines = Vec::new();
        for number in 0..1_000 {
            let line = ErrorLine {
                at_ms: number,
                is_error: false,
                message: format!("fault {}", number % 10),
                details: "\u{1b}ü".repeat(1_000),
                times: 1,
            };
            add(&mut lines, line);
        }
        assert_eq!(
            (lines.len(), lines[0].times, lines[0].at_ms),
            (LINES_MAX, 100, 990)
        );
        assert!(lines[0].details.len() <= TEXT_BYTES_MAX && !lines[0].details.contains('\u{1b}'));
    }
}
