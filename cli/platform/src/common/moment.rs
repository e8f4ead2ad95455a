//! Parses a point in time from the command line: a timestamp, a date, or an age.

use std::str::FromStr;

use cli_shared::failure::Failure;
use jiff::tz::TimeZone;
use jiff::{Span, SpanRelativeTo, Timestamp, civil};

/// A point in time. The time zone defaults to UTC.
#[derive(Clone, Copy, Debug)]
pub enum Moment {
    /// A timestamp or a date.
    At(Timestamp),
    /// A date or time without a time zone.
    Local(civil::DateTime),
    /// An age, relative to now.
    Ago(Span),
}

impl FromStr for Moment {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Ok(at) = text.parse::<Timestamp>() {
            return Ok(Self::At(at));
        }
        if let Ok(local) = text.parse() {
            return Ok(Self::Local(local));
        }
        match text.parse::<Span>() {
            Ok(span) if !span.is_negative() => Ok(Self::Ago(span)),
            _ => Err(
                "not a time (2026-03-01T09:00Z), a day (2026-03-01) or an age (90m, 7d)".to_owned(),
            ),
        }
    }
}

impl Moment {
    /// Resolves the moment against `now`. `option` names the flag in error messages.
    pub(crate) fn timestamp(self, option: &str, now: Timestamp) -> anyhow::Result<Timestamp> {
        self.timestamp_in(option, now, &TimeZone::UTC)
    }

    /// Like [`Self::timestamp`], with another default time zone than UTC.
    pub(crate) fn timestamp_in(
        self,
        option: &str,
        now: Timestamp,
        zone: &TimeZone,
    ) -> anyhow::Result<Timestamp> {
        match self {
            Self::Local(local) => zone
                .to_timestamp(local)
                .map_err(|error| Failure::Usage(format!("{option}: {error}")).into()),
            Self::At(at) => Ok(at),
            Self::Ago(span) => {
                let relative = SpanRelativeTo::days_are_24_hours();
                let age = span
                    .to_duration(relative)
                    .and_then(|age| now.checked_sub(age));
                age.map_err(|error| {
                    Failure::Usage(format!("{option}: {error}; give days, hours or minutes")).into()
                })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_a_time_a_day_or_an_age() {
        let now: Timestamp = "2026-03-10T12:00:00Z".parse().expect("a time");
        for (text, expected) in [
            ("2026-03-01T09:00:00Z", "2026-03-01T09:00:00Z"),
            ("2026-03-01T09:00Z", "2026-03-01T09:00:00Z"),
            ("2026-03-01T09:00+02:00", "2026-03-01T07:00:00Z"),
            ("2026-03-01 09:00", "2026-03-01T09:00:00Z"),
            ("2026-03-01", "2026-03-01T00:00:00Z"),
            ("90m", "2026-03-10T10:30:00Z"),
            ("7d", "2026-03-03T12:00:00Z"),
            ("2 weeks", "2026-02-24T12:00:00Z"),
        ] {
            let moment = Moment::from_str(text).unwrap_or_else(|error| panic!("{text}: {error}"));
            let at = moment
                .timestamp("--since", now)
                .unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(at.to_string(), expected, "{text}");
        }
        for text in ["yesterday", "", "7", "-3h", "2026-13-01"] {
            assert!(Moment::from_str(text).is_err(), "{text}");
        }
        let day = Moment::from_str("2026-03-01").expect("a day");
        let at = day.timestamp_in("--since", now, &TimeZone::fixed(jiff::tz::offset(-5)));
        assert_eq!(at.expect("a time").to_string(), "2026-03-01T05:00:00Z");
        let months = Moment::from_str("1mo").expect("a span");
        assert!(
            months.timestamp("--since", now).is_err(),
            "months differ in length"
        );
    }
}
