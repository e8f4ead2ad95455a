//! Telling a corrected spelling from another venue.

use app_rules::internals::is_same_venue;

#[test]
fn a_spelling_is_not_another_venue() {
    for (old, new) in [
        ("Tonhalle Zurich", "Tonhalle, Zürich"),
        ("townhall", "Town Hall"),
        ("Town hal", "Town hall"),
        ("Tonw hall", "Town hall"),
        ("Elbphilharmonnie", "Elbphilharmonie"),
        ("Большой тиатр", "Большой театр"),
        ("", "Town hall"),
    ] {
        assert!(is_same_venue(old, new), "{old} and {new}");
    }
}

#[test]
fn another_hall_number_or_word_is_another_venue() {
    for (old, new) in [
        ("Hall A", "Hall B"),
        ("Studio 1001", "Studio 1002"),
        ("Saal VII", "Saal VIII"),
        ("East stage", "West stage"),
        ("Old Hall", "New Hall"),
        ("Arena", "Arena Annex"),
        ("Park Hall", "Dark Mall"),
        ("東京国際会館", "東京国立会館"),
        ("Town hall", ""),
    ] {
        assert!(!is_same_venue(old, new), "{old} and {new}");
    }
}
