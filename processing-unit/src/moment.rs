//! A timestamp whose text form is RFC 3339 in UTC: `2026-12-20T21:10:45.000Z`.

use std::fmt;

use grid_core::Timestamp;

use crate::common::named::text_in_json;

const DAY_MS: u64 = 86_400_000;
/// The end of the year 9999, the latest time that RFC 3339 can express.
const LAST_MS: u64 = 253_402_300_799_999;
/// From 1 March of the year 0 to the Unix epoch.
const EPOCH_DAYS: u64 = 719_468;
/// The days in 400 years, after which the calendar repeats.
const ERA_DAYS: u64 = 146_097;

/// A time in the state. Its text form is RFC 3339.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Moment(pub Timestamp);

impl Moment {
    /// The moment this many milliseconds after the Unix epoch.
    #[must_use]
    pub const fn from_millis(millis: u64) -> Self {
        Self(Timestamp::from_millis(millis))
    }

    /// Midnight UTC at the start of a date such as `2026-12-18`; `None` if the date is invalid.
    pub fn parse_date(text: &str) -> Option<Self> {
        parse(&format!("{text}T00:00:00Z"))
    }

    /// The end of the calendar year, in UTC, that is `years` after this moment's. Legal retention periods end with a year.
    pub fn end_of_year(self, years: u32) -> Self {
        let (year, ..) = date_of_day(self.0.as_millis() / DAY_MS);
        let first_day = days_since_epoch((year + u64::from(years) + 1, 1, 1));
        Self::from_millis(first_day.map_or(u64::MAX, |day| day.saturating_mul(DAY_MS)))
    }

    /// This moment, shifted by the distance from `from` to `to`.
    #[must_use]
    pub fn shifted(self, from: Timestamp, to: Timestamp) -> Self {
        Self(Timestamp::from_millis(
            self.0
                .as_millis()
                .saturating_add(to.as_millis())
                .saturating_sub(from.as_millis()),
        ))
    }
}

impl From<Timestamp> for Moment {
    fn from(at: Timestamp) -> Self {
        Self(at)
    }
}

/// Year, month and day of a day since the epoch. Years are counted from March, so that a leap day comes last.
fn date_of_day(days: u64) -> (u64, u64, u64) {
    let days = days + EPOCH_DAYS;
    let (era, day_of_era) = (days / ERA_DAYS, days % ERA_DAYS);
    let leaps = day_of_era / 1_460 - day_of_era / 36_524 + day_of_era / 146_096;
    let year_of_era = (day_of_era - leaps) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = (month_from_march + 2) % 12 + 1;
    (era * 400 + year_of_era + u64::from(month <= 2), month, day)
}

/// The day since the epoch of a date from 1970 on.
fn days_since_epoch((year, month, day): (u64, u64, u64)) -> Option<u64> {
    let year = year.checked_sub(u64::from(month <= 2))?;
    let day_of_year = (153 * ((month + 9) % 12) + 2) / 5 + day.checked_sub(1)?;
    let (era, year_of_era) = (year / 400, year % 400);
    let day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
    (era * ERA_DAYS + day_of_era).checked_sub(EPOCH_DAYS)
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = self.0.as_millis().min(LAST_MS);
        let (year, month, day) = date_of_day(at / DAY_MS);
        let ms = at % DAY_MS;
        let (hour, minute, second) = (ms / 3_600_000, ms / 60_000 % 60, ms / 1_000 % 60);
        let ms = ms % 1_000;
        write!(
            f,
            "{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{ms:03}Z"
        )
    }
}

/// Parses RFC 3339, truncating to milliseconds.
fn parse(text: &str) -> Option<Moment> {
    let (date_time, rest) = text.split_at_checked(19)?;
    let number = |from: usize, to: usize| date_time.get(from..to)?.parse::<u64>().ok();
    let days = days_since_epoch((number(0, 4)?, number(5, 7)?, number(8, 10)?))?;
    let seconds = (number(11, 13)? * 60 + number(14, 16)?) * 60 + number(17, 19)?;
    let whole_seconds = Moment(Timestamp::from_millis(days * DAY_MS + seconds * 1_000));
    // An invalid date or time, such as 30 February, does not survive formatting.
    let formatted = whole_seconds.to_string();
    let round_trips = formatted[..10] == date_time[..10] && formatted[11..19] == date_time[11..];
    if !round_trips || !matches!(date_time.as_bytes()[10], b'T' | b't' | b' ') {
        return None;
    }
    let (fraction, zone) = match rest.strip_prefix('.') {
        None => ("0", rest),
        Some(rest) => {
            let end = rest.find(|character: char| !character.is_ascii_digit())?;
            rest.split_at_checked(end).filter(|_| end > 0)?
        }
    };
    let digits = format!("{:0<3}", fraction.get(..3).unwrap_or(fraction));
    let ms = whole_seconds.0.as_millis() + digits.parse::<u64>().ok()?;
    let ms = match zone.split_at_checked(1)? {
        ("Z" | "z", "") => Some(ms),
        ("+", offset) => ms.checked_sub(offset_ms(offset)?),
        ("-", offset) => Some(ms + offset_ms(offset)?),
        _ => None,
    };
    ms.filter(|ms| *ms <= LAST_MS)
        .map(|ms| Moment(Timestamp::from_millis(ms)))
}

/// Parses a UTC offset without its sign, such as `05:30`.
fn offset_ms(text: &str) -> Option<u64> {
    let (hours, minutes) = text.split_once(':')?;
    let number = |part: &str, max: u64| {
        let has_two_digits = part.len() == 2 && part.bytes().all(|byte| byte.is_ascii_digit());
        let number = part.parse::<u64>().ok().filter(|number| *number <= max);
        number.filter(|_| has_two_digits)
    };
    Some((number(hours, 23)? * 60 + number(minutes, 59)?) * 60_000)
}

text_in_json! {
    Moment(Timestamp),
    parse,
    "a time such as 2026-12-20T21:10:45Z",
    {"type": "string", "format": "date-time"}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_formatted_as_a_calendar_date() {
        for (ms, text) in [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_782_400_000, "2000-02-29T00:00:00.000Z"),
            (951_868_799_999, "2000-02-29T23:59:59.999Z"),
            (1_230_768_000_001, "2009-01-01T00:00:00.001Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
            (LAST_MS, "9999-12-31T23:59:59.999Z"),
        ] {
            let moment = Moment(Timestamp::from_millis(ms));
            assert_eq!(moment.to_string(), text);
            assert_eq!(parse(text), Some(moment));
        }
        let beyond = Moment(Timestamp::from_millis(u64::MAX)).to_string();
        assert_eq!(beyond, "9999-12-31T23:59:59.999Z");
        for invalid in [
            "",
            "2026-12-20",
            "2026-13-01T00:00:00.000Z",
            "0000-01-00T00:00:00.000Z",
            "2026-03-00T00:00:00.000Z",
            "2026-02-29T00:00:00.000Z",
            "1969-12-31T23:59:59.999Z",
            "2026-12-20T24:00:00Z",
            "2026-12-20T21:10:45",
            "2026-12-20T21:10:45.Z",
            "2026-12-20T21:10:45.5",
            "2026-12-20T21:10:45+1:00",
            "2026-12-20T21:10:45+01:60",
            "2026-12-20T21:10:45++1:00",
            "1970-01-01T00:00:00+00:01",
            "9999-12-31T23:59:59-01:00",
            "2026-12-20ü21:10:45Z",
            "2026-12-20T21:10:45.000Zü",
            "+026-12-20T21:10:45Z",
        ] {
            assert_eq!(parse(invalid), None, "{invalid}");
        }
        for (text, expected) in [
            ("2026-12-20T21:10:45Z", "2026-12-20T21:10:45.000Z"),
            ("2026-12-20t21:10:45.5z", "2026-12-20T21:10:45.500Z"),
            ("2026-12-20 21:10:45.1239999Z", "2026-12-20T21:10:45.123Z"),
            ("2026-12-20T21:10:45+05:30", "2026-12-20T15:40:45.000Z"),
            ("2026-12-31T23:10:45.25-01:00", "2027-01-01T00:10:45.250Z"),
        ] {
            let moment = parse(text).map(|moment| moment.to_string());
            assert_eq!(moment.as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    fn every_day_of_800_years_round_trips() {
        for day in 0..292_194 {
            assert_eq!(days_since_epoch(date_of_day(day)), Some(day));
        }
    }
}
