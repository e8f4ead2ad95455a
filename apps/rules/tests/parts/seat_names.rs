//! Finding rows and seats by name.

use app_rules::internals::{Names, Position, SeatName};
use app_rules::ticketing::box_office::{Row, RowSeats, Section};

fn part(name: &str, rows: &[(&str, RowSeats)]) -> Section {
    let row = |(name, seats): &(&str, RowSeats)| Row {
        name: (*name).to_owned(),
        seats: seats.clone(),
    };
    Section {
        name: name.to_owned(),
        price: 0,
        rows: rows.iter().map(row).collect(),
    }
}

fn labels(names: &[&str]) -> RowSeats {
    RowSeats::Labels(names.iter().map(|name| (*name).to_owned()).collect())
}

#[test]
fn seats_that_were_added_to_a_row_are_found_under_its_name() {
    let sections = [
        part("A", &[("1", RowSeats::Count(3)), ("2", RowSeats::Count(2))]),
        part("B", &[("1", labels(&["x", "07"]))]),
        part("A", &[("1", labels(&["4", "x"]))]),
    ];
    let names = Names::new(&sections);
    let seat = |section, row, seat| {
        let name = (names.section(section)?, row);
        let row = names.rows_named(&sections, name).next()?;
        let found = names.seat(&sections, row, SeatName::parse(seat))?;
        Some((found.row, found.place))
    };
    assert_eq!(seat("A", "1", "3"), Some((0, 2)));
    assert_eq!(seat("A", "1", "4"), Some((3, 0)));
    assert_eq!(seat("A", "1", "x"), Some((3, 1)));
    assert_eq!(seat("B", "1", "07"), Some((2, 1)));
    for (section, row, name) in [("B", "1", "7"), ("A", "2", "3"), ("A", "2", "01")] {
        assert_eq!(seat(section, row, name), None, "{section}-{row}-{name}");
    }
    assert!(names.rows_named(&sections, (0, "1")).eq([0, 3]));
    assert_eq!(names.repeats.seat_in_section, None);
}

#[test]
fn the_first_repeat_of_each_kind_is_reported() {
    let sections = [
        part("A", &[("1", RowSeats::Count(3))]),
        part("A", &[("1", labels(&["9", "3", "2"]))]),
        part("B", &[("1", labels(&["a", "b", "b", "a"]))]),
        part("C", &[("1", labels(&["a"])), ("1", labels(&["b"]))]),
    ];
    let repeats = Names::new(&sections).repeats;
    assert_eq!(repeats.seat_in_section, Some(Position { row: 1, place: 1 }));
    assert_eq!(repeats.seat_in_row, Some(Position { row: 2, place: 2 }));
    assert_eq!(repeats.row_in_part, Some(4));
}

#[test]
fn names_whose_hashes_collide_stay_distinct() {
    let row = |number: u32| Row {
        name: format!("r{}", number.wrapping_mul(2_654_435_761)),
        seats: RowSeats::Count(1),
    };
    let mut sections = [part("A", &[])];
    sections[0].rows = (0..200_000).map(row).collect();
    let names = Names::new(&sections);
    let pairs = names.row_keys.windows(2);
    let colliding: Vec<_> = pairs.filter(|pair| pair[0].0 == pair[1].0).collect();
    assert!(!colliding.is_empty());
    for (_, number) in colliding.concat() {
        let name = row(number).name;
        assert!(names.rows_named(&sections, (0, &name)).eq([number]));
    }
    assert_eq!(names.repeats.row_in_part, None);
}
