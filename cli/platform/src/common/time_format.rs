//! Formats times for replays and pictures: UTC with milliseconds, or the offset from a reference time such as the close.
//! Also reads and formats lifetimes.

use grid_core::Timestamp;

const MS_PER_S: u64 = 1_000;
const MS_PER_MINUTE: u64 = 60 * MS_PER_S;
const MS_PER_HOUR: u64 = 60 * MS_PER_MINUTE;
const MS_PER_DAY: u64 = 24 * MS_PER_HOUR;
const UNITS: [(&str, u64); 5] = [
    ("d", MS_PER_DAY),
    ("h", MS_PER_HOUR),
    ("m", MS_PER_MINUTE),
    ("s", MS_PER_S),
    ("ms", 1),
];

/// Reads a flag such as `30m`. Only 0 needs no unit.
pub(crate) fn lifetime_ms(text: &str) -> Result<u64, &'static str> {
    let ms = UNITS.into_iter().find_map(|(unit, ms)| {
        text.strip_suffix(unit)?
            .parse::<u64>()
            .ok()?
            .checked_mul(ms)
    });
    ms.or((text == "0").then_some(0))
        .ok_or("write a whole number with ms, s, m, h or d, such as 30m")
}

/// The reverse of [`lifetime_ms`].
pub(crate) fn lifetime_text(ms: u64) -> String {
    let (unit, length) = UNITS
        .into_iter()
        .find(|(_, length)| ms.is_multiple_of(*length))
        .unwrap_or(("ms", 1));
    format!("{}{unit}", ms / length)
}

/// Formats `at` in UTC with a `strftime` pattern.
pub fn formatted(at: Timestamp, form: &str) -> String {
    to_jiff(at).strftime(form).to_string()
}

/// `2026-01-31 20:00:00.000Z`
pub fn full(at: Timestamp) -> String {
    formatted(at, "%Y-%m-%d %H:%M:%S.%3fZ")
}

/// `-1d 02:03:04.005`: how long before (-) or after (+) the mark.
pub fn offset(at: Timestamp, mark: Timestamp) -> String {
    let (sign, millis) = if at < mark {
        ('-', mark.millis_since(at))
    } else {
        ('+', at.millis_since(mark))
    };
    let days = match millis / MS_PER_DAY {
        0 => String::new(),
        days => format!("{days}d "),
    };
    format!(
        "{sign}{days}{:02}:{:02}:{:02}.{:03}",
        millis % MS_PER_DAY / MS_PER_HOUR,
        millis % MS_PER_HOUR / MS_PER_MINUTE,
        millis % MS_PER_MINUTE / MS_PER_S,
        millis % MS_PER_S
    )
}

/// Saturates at the latest time that `jiff` supports.
pub(crate) fn to_jiff(at: Timestamp) -> jiff::Timestamp {
    let millis = i64::try_from(at.as_millis()).unwrap_or(i64::MAX);
    jiff::Timestamp::from_millisecond(millis).unwrap_or(jiff::Timestamp::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offsets_have_a_sign_and_omit_zero_days() {
        let mark = Timestamp::from_millis(10 * MS_PER_DAY);
        for (at, text) in [
            (mark, "+00:00:00.000"),
            (mark - 1, "-00:00:00.001"),
            (mark + 3_723_004, "+01:02:03.004"),
            (mark - MS_PER_DAY - 5, "-1d 00:00:00.005"),
        ] {
            assert_eq!(offset(at, mark), text);
        }
        assert_eq!(full(Timestamp::from_millis(5)), "1970-01-01 00:00:00.005Z");
    }
}
