//! Describes an event edit by comparing old and new terms, because its change events carry only the new state.

use app_rules::ticketing::box_office::{NewEvent, SeatIndex};
use app_rules::ticketing::show::ShowTerms;
use cli_platform::common::time_format;

use super::auction::count;

/// `seats` are the added or repriced seats.
pub(super) fn describe_terms_edit(old: &NewEvent, new: &NewEvent, seats: &[SeatIndex]) -> String {
    let known = old.seat_count();
    let repriced = seats.partition_point(|seat| (*seat as usize) < known);
    let added = seats.len() - repriced;
    let some_seats = |seats: usize| count(seats as u32, "seat");
    let parts = [
        (old.name != new.name).then(|| format!("it is called {}", new.name)),
        (old.artist != new.artist).then(|| format!("the artist is {}", new.artist)),
        (old.on_sale_at != new.on_sale_at)
            .then(|| format!("on sale from {}", time_format::full(new.on_sale_at))),
        (old.max_seats_per_buyer != new.max_seats_per_buyer)
            .then(|| format!("{} a buyer", some_seats(new.max_seats_per_buyer as usize))),
        (old.hold_ms != new.hold_ms).then(|| format!("holds last {} s", new.hold_ms / 1_000)),
        (added > 0).then(|| format!("{} added", some_seats(added))),
        (repriced > 0).then(|| format!("{} repriced", some_seats(repriced))),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    match parts.is_empty() {
        true => "the hall is edited".to_owned(),
        false => format!("the event is edited: {}", parts.join(", ")),
    }
}

/// Names the parts that changed. Only the end of the on-sale is shown with its value: the rest is long, or confidential to the
/// organiser.
pub(super) fn describe_show_edit(old: Option<&ShowTerms>, new: &ShowTerms) -> String {
    fn differs<T: Default + PartialEq>(
        (old, new): (Option<&ShowTerms>, &ShowTerms),
        part: fn(&ShowTerms) -> &T,
    ) -> bool {
        part(new) != old.map(part).unwrap_or(&T::default())
    }
    let edit = (old, new);
    let ends = match new.off_sale_at {
        Some(at) => format!("on sale until {}", time_format::full(at.0)),
        None => "on sale until the usual end".to_owned(),
    };
    let parts = [
        (differs(edit, |terms| &terms.off_sale_at), ends.as_str()),
        (differs(edit, |terms| &terms.about), "its page"),
        (differs(edit, |terms| &terms.phases), "prices by date"),
        (differs(edit, |terms| &terms.groups), "prices by group"),
        (differs(edit, |terms| &terms.billing), "invoices"),
        (differs(edit, |terms| &terms.share), "the operator's share"),
        (differs(edit, |terms| &terms.staff), "staff"),
    ];
    let parts = parts.into_iter().filter(|(has_changed, _)| *has_changed);
    let parts: Vec<&str> = parts.map(|(_, part)| part).collect();
    match parts.is_empty() {
        true => format!("edit {}", new.version),
        false => format!("edit {}: {}", new.version, parts.join(", ")),
    }
}
