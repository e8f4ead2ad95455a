//! Finds a venue's time zone by name or by city.

use app_rules::fold;
use gateway::Failure;
use jiff::tz::TimeZone;

/// The canonical spelling of a time zone's name.
///
/// # Errors
/// `bad_request` for an unknown name.
pub(crate) fn named(text: &str) -> Result<String, Failure> {
    let zone = TimeZone::get(text.trim()).ok();
    let name = zone.as_ref().and_then(TimeZone::iana_name);
    let name = name.filter(|name| *name != "Etc/Unknown");
    name.map(str::to_owned).ok_or_else(|| {
        Failure::bad_request("time_zone: a name such as Europe/Berlin or America/New_York")
    })
}

/// The zone of the city that a place ends with, such as `Carnegie Hall, New York`: many zones are named after one. `None`
/// if the place names no such city.
pub(crate) fn of_place(place: &str) -> Option<String> {
    let city = fold(place).rsplit(',').next()?.trim().to_owned();
    if city.is_empty() {
        return None;
    }
    let if_named_after_city = |name: &str| {
        let (area, zone) = name.rsplit_once('/')?;
        // Zones outside a continent or ocean are legacy names, or not places.
        let is_place = !matches!(
            area,
            "Etc" | "SystemV" | "US" | "Canada" | "Brazil" | "Mexico"
        );
        let zone = fold(&zone.replace('_', " "));
        let has_suffix = city
            .strip_suffix(&zone)
            .is_some_and(|before| before.is_empty() || before.ends_with(char::is_whitespace));
        (is_place && has_suffix).then(|| name.to_owned())
    };
    let mut found: Vec<String> = jiff::tz::db()
        .available()
        .filter_map(|name| if_named_after_city(name.as_str()))
        .collect();
    // A name that two cities share is ambiguous.
    match found.len() {
        1 => found.pop(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hall_has_the_zone_of_its_city() {
        for (place, zone) in [
            ("Carnegie Hall, New York", Some("America/New_York")),
            ("Arena Berlin", Some("Europe/Berlin")),
            ("berlin", Some("Europe/Berlin")),
            ("Budokan, Tokyo", Some("Asia/Tokyo")),
            ("Tonhalle, Zürich", Some("Europe/Zurich")),
            ("Sala São Paulo", Some("America/Sao_Paulo")),
            ("Arena", None),
            ("The London Pub, Paris, Texas", None),
            ("", None),
            ("Great Zulu", None),
        ] {
            assert_eq!(of_place(place).as_deref(), zone, "{place}");
        }
    }

    #[test]
    fn zones_are_known_by_their_names() {
        assert_eq!(
            named(" america/new_york ").expect("known"),
            "America/New_York"
        );
        for wrong in ["", "Berlin", "+02:00", "Europe/Atlantis"] {
            assert!(named(wrong).is_err(), "{wrong}");
        }
    }
}
