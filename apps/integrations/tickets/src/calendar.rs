//! The event as an iCalendar entry (RFC 5545), in the venue's time zone.

use jiff::ZonedDateTime;
use jiff::tz::Offset;

use super::{Issuer, PrintedTicket, RenderError, TicketFormat};

/// Longer lines are folded.
const LINE_BYTES_MAX: usize = 75;

pub(super) struct CalendarEntry;

/// Escapes a TEXT value, and drops control characters.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '\\' | ';' | ',' => escaped.extend(['\\', character]),
            '\n' => escaped.push_str("\\n"),
            other if other.is_control() => {}
            other => escaped.push(other),
        }
    }
    escaped
}

fn add(out: &mut String, name: &str, value: &str) {
    let mut length = 0;
    for character in name.chars().chain(":".chars()).chain(value.chars()) {
        if length + character.len_utf8() > LINE_BYTES_MAX {
            out.push_str("\r\n ");
            length = 1;
        }
        out.push(character);
        length += character.len_utf8();
    }
    out.push_str("\r\n");
}

fn offset(offset: Offset) -> String {
    let minutes = offset.seconds() / 60;
    let sign = if minutes < 0 { '-' } else { '+' };
    let minutes = minutes.abs();
    format!("{sign}{:02}{:02}", minutes / 60, minutes % 60)
}

/// Defines the venue's UTC offset at the event's start, because a `TZID` needs its `VTIMEZONE`.
fn describe_zone(out: &mut String, starts_at: &ZonedDateTime, name: &str) {
    let offset = offset(starts_at.offset());
    add(out, "BEGIN", "VTIMEZONE");
    add(out, "TZID", name);
    add(out, "BEGIN", "STANDARD");
    add(out, "DTSTART", "19700101T000000");
    add(out, "TZOFFSETFROM", &offset);
    add(out, "TZOFFSETTO", &offset);
    add(out, "TZNAME", &starts_at.strftime("%Z").to_string());
    add(out, "END", "STANDARD");
    add(out, "END", "VTIMEZONE");
}

impl TicketFormat for CalendarEntry {
    fn name(&self) -> &'static str {
        "ics"
    }

    fn media_type(&self) -> &'static str {
        "text/calendar"
    }

    fn write(&self, ticket: &PrintedTicket, issuer: &Issuer) -> Result<Vec<u8>, RenderError> {
        let event = &ticket.event;
        let starts_at = event.starts_at(issuer);
        let mut out = String::new();
        add(&mut out, "BEGIN", "VCALENDAR");
        add(&mut out, "VERSION", "2.0");
        add(&mut out, "PRODID", "-//Spacegrid//Tickets//EN");
        let zone = starts_at
            .time_zone()
            .iana_name()
            .filter(|name| *name != "UTC");
        if let Some(name) = zone {
            describe_zone(&mut out, &starts_at, name);
        }
        add(&mut out, "BEGIN", "VEVENT");
        add(&mut out, "UID", &format!("{}@spacegrid", event.event_id));
        let now = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
        add(&mut out, "DTSTAMP", &now.to_string());
        // An entry with a higher sequence number replaces the saved one.
        add(
            &mut out,
            "SEQUENCE",
            &(event.rescheduled_ms / 60_000).to_string(),
        );
        match zone {
            Some(name) => {
                let at = starts_at.strftime("%Y%m%dT%H%M%S").to_string();
                add(&mut out, &format!("DTSTART;TZID={name}"), &at);
            }
            None => {
                let at = starts_at.timestamp().strftime("%Y%m%dT%H%M%SZ");
                add(&mut out, "DTSTART", &at.to_string());
            }
        }
        add(&mut out, "SUMMARY", &escaped(&event.name));
        if !event.place.is_empty() {
            add(&mut out, "LOCATION", &escaped(&event.place));
        }
        if !ticket.seat.is_empty() {
            add(&mut out, "DESCRIPTION", &escaped(&ticket.seat));
        }
        if event.is_cancelled {
            add(&mut out, "STATUS", "CANCELLED");
        }
        add(&mut out, "END", "VEVENT");
        add(&mut out, "END", "VCALENDAR");
        Ok(out.into_bytes())
    }
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;

    use super::super::fixtures::ticket;
    use super::*;

    #[test]
    fn entries_use_the_venues_time_zone_and_escape_names() {
        let mut ticket = ticket(
            "Jazz; late,\nwith \\ and a name that is longer than one line may be: Ночь джаза",
        );
        let issuer = Issuer::default();
        let written = |ticket: &PrintedTicket| {
            let written = CalendarEntry.write(ticket, &issuer).expect("written");
            String::from_utf8(written).expect("text")
        };
        ticket.event.zone = Some(TimeZone::get("America/New_York").expect("known"));
        let text = written(&ticket);
        assert!(
            text.lines().all(|line| line.len() <= LINE_BYTES_MAX),
            "{text}"
        );
        let whole = text.replace("\r\n ", "");
        for part in [
            "TZID:America/New_York\r\n",
            "TZOFFSETTO:-0500\r\n",
            "DTSTART;TZID=America/New_York:20291231T190000\r\n",
            "SUMMARY:Jazz\\; late\\,\\nwith \\\\ and a name",
            "SEQUENCE:0\r\n",
        ] {
            assert!(whole.contains(part), "{part} is not in {whole}");
        }
        ticket.event.zone = Some(TimeZone::UTC);
        assert!(written(&ticket).contains("DTSTART:20300101T000000Z"));
    }
}
