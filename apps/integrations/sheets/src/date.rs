//! Times as people write them in catalogues and on the command line: `2026-10-25T20:00+01:00`, `25.10.2026 20:00`,
//! `Oct 25, 2026 8:00 PM`. A time of day needs its zone, and an ambiguous date is rejected.

use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};

const DAYS: [&str; 10] = [
    "%Y-%m-%d", "%Y/%m/%d", "%d.%m.%Y", "%d/%m/%Y", "%m/%d/%Y", "%d-%b-%Y", "%d %b %Y", "%d %B %Y",
    "%b %d %Y", "%B %d %Y",
];
const TIMES_OF_DAY: [&str; 5] = ["%H:%M", "%H:%M:%S", "%I:%M %p", "%I:%M:%S %p", "%I %p"];

/// A time zone's name, such as `Europe/Berlin`.
pub fn zone(name: &str) -> Result<TimeZone, String> {
    TimeZone::get(name)
        .map_err(|_| "unknown time zone; use a name such as Europe/Berlin".to_owned())
}

/// Parses a time. `zone` applies if the text names none.
pub fn read(text: &str, zone: Option<&TimeZone>) -> Result<Timestamp, String> {
    if let Ok(at) = text.parse::<Timestamp>() {
        return Ok(at);
    }
    if let Ok(zoned) = text.parse::<ZonedDateTime>() {
        return Ok(zoned.timestamp());
    }
    let local = local(text)?;
    let Some(zone) = zone else {
        return Err(format!(
            "{text} has no time zone: give one with --time-zone, such as Europe/Berlin"
        ));
    };
    let at = zone.to_ambiguous_zoned_datetime(local).unambiguous();
    at.map(|zoned| zoned.timestamp()).map_err(|_| {
        format!("the clocks change at {text}: write it with its offset, such as {local}+01:00")
    })
}

/// The day that a text means, ignoring any time of day after it.
pub fn day(text: &str) -> Result<Date, String> {
    match text.parse::<Date>() {
        Ok(day) => Ok(day),
        Err(_) => local(text)
            .or_else(|_| local(&format!("{text} 00:00")))
            .map(|at| at.date())
            .map_err(|_| format!("{text} is no day, or may be two: write it as 2026-10-25")),
    }
}

/// A day and a time of day.
fn local(text: &str) -> Result<DateTime, String> {
    if text.contains(':')
        && let Ok(local) = text.parse()
    {
        return Ok(local);
    }
    let words: Vec<&str> = text
        .split(|c: char| c.is_whitespace() || c == ',')
        .filter(|word| !word.is_empty())
        .collect();
    let text = words.join(" ");
    let formats = DAYS
        .iter()
        .flat_map(|day| TIMES_OF_DAY.map(|time| format!("{day} {time}")));
    let mut found: Vec<DateTime> = formats
        .filter_map(|format| DateTime::strptime(format, &text).ok())
        .collect();
    found.sort_unstable();
    found.dedup();
    match found.as_slice() {
        [only] => Ok(*only),
        [one, other, ..] => Err(format!(
            "{text} may be {} or {}: write it so",
            one.date(),
            other.date()
        )),
        [] => Err(format!(
            "{text} is no day and time such as 2026-10-25 20:00"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_time_formats_are_parsed() {
        let berlin = zone("Europe/Berlin").expect("known");
        for text in [
            "2026-10-25T19:00:00Z",
            "2026-10-25T20:00+01:00",
            "2026-10-25T14:00[America/Chicago]",
            "2026-10-25 20:00",
            "2026-10-25T20:00:00",
            "25.10.2026 20:00",
            "25/10/2026 20:00",
            "10/25/2026 8:00 PM",
            "Oct 25, 2026 8:00 pm",
            "25 October 2026, 20:00",
        ] {
            let at = read(text, Some(&berlin)).map(|at| at.to_string());
            assert_eq!(at.as_deref(), Ok("2026-10-25T19:00:00Z"), "{text}");
        }
    }

    #[test]
    fn a_day_is_read_with_and_without_a_time() {
        for text in [
            "2026-12-18",
            "18 December 2026",
            "18.12.2026",
            "12/18/2026",
            "2026-12-18 00:00:00",
            "18 Dec 2026 16:00",
        ] {
            assert_eq!(day(text), Ok(Date::constant(2026, 12, 18)), "{text}");
        }
        for text in ["04/05/2026", "16:00", "today", ""] {
            assert!(day(text).is_err(), "{text}");
        }
    }

    #[test]
    fn an_ambiguous_time_is_rejected() {
        let berlin = zone("Europe/Berlin").expect("known");
        for text in [
            "04/05/2026 20:00",
            "2026-10-25 02:30",
            "2026-03-29 02:30",
            "2026-10-25",
            "20:00",
            "soon",
        ] {
            assert!(read(text, Some(&berlin)).is_err(), "{text}");
        }
        assert!(read("2026-10-25 20:00", None).is_err(), "nowhere");
        assert!(zone("Berlin").is_err());
    }
}
