//! The current time, and times on the wire.

use grid_core::Timestamp;

/// The system's wall-clock time.
pub fn now() -> Timestamp {
    let now_ms = jiff::Timestamp::now().as_millisecond();
    Timestamp::from_millis(u64::try_from(now_ms).unwrap_or(0))
}

/// RFC 3339, UTC, with milliseconds.
pub fn time(at: Timestamp) -> String {
    let millis = i64::try_from(at.as_millis()).unwrap_or(i64::MAX);
    let at = jiff::Timestamp::from_millisecond(millis).unwrap_or(jiff::Timestamp::MAX);
    format!("{at:.3}")
}
