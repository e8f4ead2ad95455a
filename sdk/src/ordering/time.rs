//! Reads RFC 3339 times. The parser is our own, because the order of an index must not change with a library's version.

const NANOS_DIGITS: usize = 9;
const DAYS_BEFORE_MONTH: [i64; 13] = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365];

/// Also accepts the forms that Rust's libraries write: a signed year of up to six digits, and a zone's name in brackets.
pub(super) fn unix_nanos(text: &str) -> Option<i128> {
    let (date, rest) = text.split('[').next()?.split_once(['T', 't', ' '])?;
    let (clock, zone) = rest.split_at(rest.find(['Z', 'z', '+', '-'])?);
    let (clock, fraction) = clock.split_once('.').unwrap_or((clock, "0"));
    let offset = match zone.split_at(1) {
        ("+", offset) => seconds(offset)?,
        ("-", offset) => -seconds(offset)?,
        (_, "") => 0,
        _ => return None,
    };
    let fraction = fraction.get(..NANOS_DIGITS).unwrap_or(fraction);
    let nanos = digits(fraction, i64::MAX)? * 10_i64.pow((NANOS_DIGITS - fraction.len()) as u32);
    let seconds = days(date)? * 86_400 + seconds(clock)? - offset;
    Some(i128::from(seconds) * 1_000_000_000 + i128::from(nanos))
}

fn digits(text: &str, max: i64) -> Option<i64> {
    let number = text.parse().ok().filter(|number| *number <= max);
    number.filter(|_| text.starts_with(|first: char| first.is_ascii_digit()))
}

/// Reads `HH:MM` or `HH:MM:SS`. A leap second counts as the next second.
fn seconds(clock: &str) -> Option<i64> {
    let (hours, rest) = clock.split_once(':')?;
    let (minutes, seconds) = rest.split_once(':').unwrap_or((rest, "0"));
    Some(digits(hours, 25)? * 3_600 + digits(minutes, 59)? * 60 + digits(seconds, 60)?)
}

/// The days from 1970 to a date of the Gregorian calendar.
fn days(date: &str) -> Option<i64> {
    let mut parts = date.rsplitn(3, '-');
    let day = digits(parts.next()?, 31)?;
    let month = digits(parts.next()?, 12)? as usize;
    let year = parts
        .next()?
        .parse()
        .ok()
        .filter(|year: &i64| year.unsigned_abs() <= 999_999)?;
    let leap_years =
        |through: i64| through.div_euclid(4) - through.div_euclid(100) + through.div_euclid(400);
    let after_months = |months: usize| {
        let leap_days = leap_years(year - i64::from(months < 2)) - leap_years(1969);
        (year - 1970) * 365 + leap_days + DAYS_BEFORE_MONTH[months]
    };
    let days = after_months(month.checked_sub(1)?) + day - 1;
    (0 < day && days < after_months(month)).then_some(days)
}
