//! Calendar arithmetic in a venue's time zone.

use std::collections::{BTreeMap, BTreeSet};

use app_rules::Moment;
use app_rules::ticketing::show::DateShift;
use grid_core::Timestamp;
use jiff::civil::{DateTime, Time};
use jiff::tz::TimeZone;
use jiff::{Span, ZonedDateTime};

/// When an event starts, and the time zone of its venue.
#[derive(Clone, Copy, Debug)]
pub(super) struct Start<'a> {
    pub(super) at: Moment,
    pub(super) zone: &'a TimeZone,
}

fn zoned(at: Moment, zone: &TimeZone) -> Option<ZonedDateTime> {
    let at = jiff::Timestamp::from_millisecond(at.0.as_millis().try_into().ok()?);
    Some(at.ok()?.to_zoned_datetime(zone.clone()))
}

/// A local time that the clocks skip becomes the time after the gap; one that they repeat is its first occurrence.
fn moment(local: DateTime, zone: &TimeZone) -> Option<Moment> {
    let ms = zone.to_timestamp(local).ok()?.as_millisecond();
    Some(Moment(Timestamp::from_millis(ms.try_into().ok()?)))
}

/// A deadline on the day of the event keeps its distance from the start on the venue's clocks. Any other deadline, including the
/// midnight before, keeps its time of day and its distance in calendar days. `None` outside the years 1970 to 9999.
fn follow(deadline: Moment, from: Start<'_>, to: Start<'_>) -> Option<Moment> {
    if deadline == from.at {
        return Some(to.at);
    }
    let local = zoned(deadline, from.zone)?.datetime();
    let old = zoned(from.at, from.zone)?.datetime();
    let new = zoned(to.at, to.zone)?.datetime();
    let distance = match local.date() == old.date() && local.time() != Time::midnight() {
        true => new.duration_since(old),
        false => new.date().duration_since(old.date()),
    };
    moment(local.checked_add(distance).ok()?, to.zone)
}

/// The new times of an event's deadlines when its start changes. The deadlines keep their order, among each other and to the start.
pub(super) fn shift(deadlines: &BTreeSet<Moment>, from: Start<'_>, to: Start<'_>) -> DateShift {
    let mut shifted = BTreeMap::new();
    let before: Vec<_> = deadlines.range(..from.at).rev().collect();
    let after: Vec<_> = deadlines.range(from.at..).collect();
    for outwards in [before, after] {
        let (mut old_neighbour, mut new_neighbour) = (from.at, to.at);
        for &old in outwards {
            // A new time of day, or a skipped hour, can carry a deadline past its neighbour. It then keeps its distance from that.
            let is_in_order = |new: &Moment| new.cmp(&new_neighbour) == old.cmp(&old_neighbour);
            let new = follow(old, from, to).filter(is_in_order);
            let new = new.unwrap_or_else(|| old.shifted(old_neighbour.0, new_neighbour.0));
            shifted.insert(old, new);
            (old_neighbour, new_neighbour) = (old, new);
        }
    }
    DateShift {
        from: from.at,
        deadlines: shifted,
        doors_and_end: None,
    }
}

/// The new time of the doors' opening or the event's end: it keeps its distance from the start on the venue's clocks, also
/// beyond midnight. It keeps the elapsed time instead if a clock change would carry it past the start.
pub(super) fn follow_start(old: Moment, from: Start<'_>, to: Start<'_>) -> Moment {
    let by_elapsed_time = old.shifted(from.at.0, to.at.0);
    let local = |at, zone| zoned(at, zone).map(|at| at.datetime());
    let by_clocks = || {
        let distance = local(old, from.zone)?.duration_since(local(from.at, from.zone)?);
        let new = local(to.at, to.zone)?.checked_add(distance).ok()?;
        // In a repeated hour, this selects the occurrence that also keeps the elapsed time.
        match local(by_elapsed_time, to.zone)? == new {
            true => Some(by_elapsed_time),
            false => moment(new, to.zone),
        }
    };
    let is_in_order = |new: &Moment| new.cmp(&to.at) == old.cmp(&from.at);
    by_clocks().filter(is_in_order).unwrap_or(by_elapsed_time)
}

/// Whether `earlier` is at least this many days before an event, by the venue's clocks.
pub(super) fn is_days_before(earlier: Moment, days: u16, start: Start<'_>) -> bool {
    let later = || {
        let days = Span::new().try_days(days).ok()?;
        moment(
            zoned(earlier, start.zone)?
                .datetime()
                .checked_add(days)
                .ok()?,
            start.zone,
        )
    };
    later().is_some_and(|later| later <= start.at)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads `2036-03-01T20:00[Europe/Berlin]`.
    fn read(text: &str) -> (Moment, TimeZone) {
        let at: ZonedDateTime = text.parse().expect("a zoned time");
        let ms = at.timestamp().as_millisecond() as u64;
        (Moment(Timestamp::from_millis(ms)), at.time_zone().clone())
    }

    /// Moves an event, and returns the new local times of deadlines that are given in local time, ascending.
    fn moved(from: &str, to: &str, deadlines: &[&str]) -> Vec<String> {
        let ((from, old_zone), (to, new_zone)) = (read(from), read(to));
        let local = |text: &&str| moment(text.parse().expect("a local time"), &old_zone);
        let deadlines: BTreeSet<_> = deadlines.iter().filter_map(local).collect();
        let from = Start {
            at: from,
            zone: &old_zone,
        };
        let shift = shift(
            &deadlines,
            from,
            Start {
                at: to,
                zone: &new_zone,
            },
        );
        let written =
            |at: &Moment| zoned(*at, &new_zone).map(|at| at.strftime("%FT%R").to_string());
        shift.deadlines.values().filter_map(written).collect()
    }

    #[test]
    fn deadlines_keep_their_local_time_across_daylight_saving_changes() {
        let winter = ["2036-01-02T10:00", "2036-02-23T23:59", "2036-03-01T19:00"];
        let summer = ["2036-02-06T10:00", "2036-03-29T23:59", "2036-04-05T19:00"];
        let (early, late) = (
            "2036-03-01T20:00[Europe/Berlin]",
            "2036-04-05T20:00[Europe/Berlin]",
        );
        assert_eq!(moved(early, late, &winter), summer);
        assert_eq!(moved(late, early, &summer), winter);
        assert_eq!(
            moved(early, "2036-04-05T20:00[America/New_York]", &winter),
            summer
        );
    }

    #[test]
    fn only_deadlines_on_the_day_follow_a_new_time_of_day() {
        let deadlines = [
            "2036-05-01T10:00",
            "2036-06-01T00:00",
            "2036-06-01T19:00",
            "2036-06-01T20:00",
            "2036-06-01T21:00",
        ];
        assert_eq!(
            moved(
                "2036-06-01T20:00[Europe/Berlin]",
                "2036-06-02T15:30[Europe/Berlin]",
                &deadlines
            ),
            [
                "2036-05-02T10:00",
                "2036-06-02T00:00",
                "2036-06-02T14:30",
                "2036-06-02T15:30",
                "2036-06-02T16:30"
            ]
        );
    }

    #[test]
    fn deadlines_never_meet_or_overtake_each_other() {
        let start = "2036-06-01T20:00[Europe/Berlin]";
        assert_eq!(
            moved(
                start,
                "2036-06-01T09:00[Europe/Berlin]",
                &["2036-05-31T23:00", "2036-06-01T08:00"]
            ),
            ["2036-05-31T12:00", "2036-05-31T21:00"]
        );
        // On 30 March 2036 Berlin's clocks skip from 02:00 to 03:00.
        assert_eq!(
            moved(
                start,
                "2036-04-06T20:00[Europe/Berlin]",
                &["2036-05-25T02:30", "2036-05-25T03:30"]
            ),
            ["2036-03-30T01:30", "2036-03-30T03:30"]
        );
        assert_eq!(
            moved(start, "2030-06-01T20:00[UTC]", &["1970-01-02T00:00"]),
            ["1970-01-01T00:00"]
        );
    }

    #[test]
    fn the_doors_and_the_end_keep_their_distance_on_the_venue_s_clocks() {
        // In 2036 Berlin's clocks skip 02:00 to 03:00 on 30 March, and repeat that hour on 26 October.
        let berlin = |text: &str| read(&format!("2036-{text}[Europe/Berlin]"));
        for [from, old, to, new] in [
            ["10-18T22:00", "10-19T05:00", "10-25T22:00", "10-26T05:00"],
            ["10-25T22:00", "10-26T05:00", "11-01T22:00", "11-02T05:00"],
            ["03-22T22:00", "03-23T05:00", "03-29T23:00", "03-30T06:00"],
            ["03-23T04:00", "03-22T23:00", "03-30T04:00", "03-29T23:00"],
            // A late show becomes a matinee.
            ["06-01T22:00", "06-02T01:00", "06-08T15:00", "06-08T18:00"],
            // The end falls into the skipped hour.
            ["03-22T22:00", "03-23T02:30", "03-29T22:00", "03-30T03:30"],
            // The skipped hour would open the doors after the start.
            ["03-23T03:15", "03-23T02:45", "03-30T03:15", "03-30T01:45"],
            [
                "06-01T20:00",
                "06-01T19:45",
                "10-26T02:30+01",
                "10-26T02:15+01",
            ],
            [
                "06-01T20:00",
                "06-01T20:00",
                "10-26T02:30+01",
                "10-26T02:30+01",
            ],
        ] {
            let (old, zone) = berlin(old);
            let [from, to] = [from, to].map(|text| Start {
                at: berlin(text).0,
                zone: &zone,
            });
            assert_eq!(follow_start(old, from, to), berlin(new).0, "{new}");
        }
    }

    #[test]
    fn days_are_counted_on_the_venue_s_clocks() {
        let (at, zone) = read("2036-04-30T20:00[Europe/Berlin]");
        let start = Start { at, zone: &zone };
        let is_early = |text| is_days_before(read(text).0, 60, start);
        assert!(
            is_early("2036-03-01T20:00[Europe/Berlin]"),
            "although an hour is skipped"
        );
        assert!(!is_early("2036-03-01T20:01[Europe/Berlin]"));
        assert!(!is_days_before(at, u16::MAX, start));
    }
}
