//! The current time, and times on the wire.

pub use grid::time::now;
use grid_core::Timestamp;

/// RFC 3339, UTC, with milliseconds.
pub fn time(at: Timestamp) -> String {
    let millis = i64::try_from(at.as_millis()).unwrap_or(i64::MAX);
    let at = jiff::Timestamp::from_millisecond(millis).unwrap_or(jiff::Timestamp::MAX);
    format!("{at:.3}")
}
