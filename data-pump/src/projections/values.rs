//! The input of the planners, and conversions of its values to the types of SQL columns.

use std::borrow::Cow;

use app_rules::Change;
use grid_core::Timestamp;

use super::rows::Millis;
use crate::audit::canonical_json;

/// The end of the year 9999. Later times are clamped to this, because the database's range of timestamps is limited.
const TIME_MAX: Millis = 253_402_300_799_999;

/// A change with its log position.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlacedChange<'a> {
    pub(crate) log_index: u64,
    pub(crate) seq: u32,
    pub(crate) at: Timestamp,
    pub(crate) change: &'a Change,
}

pub(super) fn version(placed: &PlacedChange<'_>) -> i64 {
    i64::try_from(placed.log_index).unwrap_or(i64::MAX)
}

pub(super) fn millis(time: Timestamp) -> Millis {
    Millis::try_from(time.as_millis()).map_or(TIME_MAX, |millis| millis.min(TIME_MAX))
}

/// Only for numbers that the grid counts itself, such as seat indexes and bids, whose limits are far below 2^31. A number
/// that a client chooses needs a column that holds its whole type, and `into()`.
pub(super) fn int(number: u32) -> i32 {
    i32::try_from(number).unwrap_or(i32::MAX)
}

pub(super) fn count(number: usize) -> i32 {
    i32::try_from(number).unwrap_or(i32::MAX)
}

pub(super) fn digits(number: u32) -> i16 {
    i16::try_from(number).unwrap_or(i16::MAX)
}

/// Replaces NUL characters, which PostgreSQL cannot store, with U+FFFD.
pub(super) fn text(text: &str) -> String {
    without_nul(text).into_owned()
}

pub(crate) fn without_nul(text: &str) -> Cow<'_, str> {
    if text.contains('\0') {
        Cow::Owned(text.replace('\0', "\u{fffd}"))
    } else {
        Cow::Borrowed(text)
    }
}

/// Serialises a value to canonical JSON without NUL characters. The value can be deserialised from it.
pub(super) fn json<T: serde::Serialize>(value: &T) -> String {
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
