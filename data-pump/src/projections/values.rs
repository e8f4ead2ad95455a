//! Change events with their log positions, and conversions of their values to the types of SQL columns.

use std::borrow::Cow;

use grid_core::Timestamp;
use grid_core::erased::Batch;
use processing_unit::{AnyChange, UnitKind};

use crate::audit::canonical_json;

/// A time, in milliseconds since the Unix epoch, within what the database can hold.
pub type Millis = i64;

/// The end of the year 9999. Later times are clamped to this, because the database's range of timestamps is limited.
const TIME_MAX: Millis = 253_402_300_799_999;

/// A change with its log position.
#[derive(Clone, Copy, Debug)]
pub struct LoggedChange<'a> {
    pub log_index: u64,
    pub seq: u32,
    pub at: Timestamp,
    pub change: &'a dyn AnyChange,
}

/// The changes of a log entry, with their log positions.
pub fn logged_changes<'a>(
    kind: &'static dyn UnitKind,
    batch: &'a dyn Batch,
) -> impl Iterator<Item = LoggedChange<'a>> {
    let (log_index, at) = (batch.index(), batch.at());
    let numbered = (0..).zip(kind.changes(batch));
    numbered.map(move |(seq, change)| LoggedChange {
        log_index,
        seq,
        at,
        change,
    })
}

#[inline]
pub fn version(logged: &LoggedChange<'_>) -> i64 {
    i64::try_from(logged.log_index).unwrap_or(i64::MAX)
}

#[inline]
pub fn millis(time: Timestamp) -> Millis {
    Millis::try_from(time.as_millis()).map_or(TIME_MAX, |millis| millis.min(TIME_MAX))
}

/// Converts to an SQL `integer`, saturating. Use it only for numbers that the grid counts itself, whose limits are far below 2^31. A number
/// that a client chooses needs a column that holds its whole type, and `into()`.
#[inline]
pub fn int(number: u32) -> i32 {
    i32::try_from(number).unwrap_or(i32::MAX)
}

#[inline]
pub fn count(number: usize) -> i32 {
    i32::try_from(number).unwrap_or(i32::MAX)
}

#[inline]
pub fn digits(number: u32) -> i16 {
    i16::try_from(number).unwrap_or(i16::MAX)
}

/// Replaces NUL characters, which PostgreSQL cannot store, with U+FFFD.
pub fn text(text: &str) -> String {
    stored_text(text).into_owned()
}

/// Like [`text`], but copies only if necessary.
pub fn stored_text(text: &str) -> Cow<'_, str> {
    if text.contains('\0') {
        Cow::Owned(text.replace('\0', "\u{fffd}"))
    } else {
        Cow::Borrowed(text)
    }
}

/// Serialises a value to canonical JSON without NUL characters. The value can be deserialised from it.
pub fn json<T: serde::Serialize>(value: &T) -> String {
    stored_json(&serde_json::to_string(value).unwrap_or_else(|_| "null".to_owned()))
}

/// Converts a JSON text to its stored form: canonical, with U+FFFD for each NUL character. Numbers keep all their digits.
#[must_use]
pub fn stored_json(json: &str) -> String {
    const NUL: &str = r"\u0000";
    const BACKSLASH: &str = r"\\";
    let mut json = Cow::Borrowed(json);
    if json.contains(NUL) {
        // After an escaped backslash, `u0000` is ordinary text.
        let pieces = json.split(BACKSLASH);
        let pieces: Vec<_> = pieces.map(|piece| piece.replace(NUL, "\u{fffd}")).collect();
        json = Cow::Owned(pieces.join(BACKSLASH));
    }
    canonical_json(&json).unwrap_or_else(|| json.into_owned())
}
