//! Ranges, lists and contradictions in tables.

use serde_json::{Value, json};

use crate::{each, priced, read};

const HEADINGS: &str = "section|row|seat|seat_from|seat_to|by|seats\n";

fn hall(lines: &str) -> Value {
    read(format!("{HEADINGS}{lines}"), &priced(&[])).expect(lines)
}

#[test]
fn seats_are_expanded_as_they_were_meant() {
    for (cells, seats) in [
        ("1-4||||", "1 2 3 4"),
        ("４－１||||", "4 3 2 1"),
        ("1 – 7|||2|", "1 3 5 7"),
        ("1 bis 3||||3", "1 2 3"),
        ("1, 2;3,||||", "1 2 3"),
        ("5 3 1||||", "5 3 1"),
        ("W1..W2, 3-4||||4", "W1 W2 3 4"),
        ("A-C||||", "A B C"),
        ("||||8-10", "8 9 10"),
        ("|1|7||4", "1 3 5 7"),
        ("|8|2||4", "8 6 4 2"),
        ("|1|2||2", "1 2"),
        ("1||3||", "1 2 3"),
        ("101||||3", "101 102 103"),
        ("|08|11||", "08 09 10 11"),
        ("|10|08||", "10 09 08"),
        ("|1-2|1-2||", "1-2"),
        ("1\u{2010}2||||", "1\u{2010}2"),
    ] {
        let hall = hall(&format!("Stalls|A|{cells}"));
        let expected: Vec<&str> = seats.split(' ').collect();
        assert_eq!(
            hall["sections"][0]["rows"][0]["seats"],
            json!(expected),
            "{cells}"
        );
    }
    let row = &hall("Stalls|A|1-4, 9-12||||")["sections"][0]["rows"][0];
    assert_eq!(row["aisles_after"], json!(["4"]));
}

#[test]
fn rows_are_expanded_and_each_guess_is_reported() {
    for (cell, rows, note) in [
        ("A-C", json!(["A", "B", "C"]), "several rows"),
        ("AA to CC", json!(["AA", "BB", "CC"]), "several rows"),
        ("AA-AC", json!(["AA", "AB", "AC"]), "several rows"),
        ("H, J-K", json!(["H", "J", "K"]), "several rows"),
        ("З–К", json!(["З", "И", "К"]), "several rows"),
        ("Row 1-2", json!(["Row 1", "Row 2"]), "several rows"),
        ("J-1", json!(["J-1"]), "one name"),
        ("A-AA", json!(["A-AA"]), "one name"),
        ("Box, left", json!(["Box, left"]), "one name"),
    ] {
        let hall = hall(&format!("Stalls|{cell}|||||2"));
        assert_eq!(each(&hall["sections"][0]["rows"], "name"), rows);
        let notes = hall["notes"].to_string();
        assert!(notes.contains(note) && notes.contains(cell), "{notes}");
    }
    let hall = hall("Stalls|A|1||||\nSTALLS|a|1||||");
    assert_eq!(each(&hall["sections"], "name"), json!(["Stalls"]));
    let notes = hall["notes"].to_string();
    assert!(
        notes.contains("Stalls and STALLS") && notes.contains("A and a"),
        "{notes}"
    );
}

#[test]
fn contradictions_and_huge_ranges_are_rejected() {
    for (lines, reason) in [
        ("S|A||1|12||10", "names 12 seats"),
        ("S|A||1|15|1|8", "names 15 seats"),
        ("S|A|1,2,3||||4", "names 3 seats"),
        ("S|A||4|4||2", "names 1 seats"),
        ("S|A|5|1|12||", "only one of them"),
        ("S|A|1-4||9||", "cannot count"),
        ("S|A|1-4|||2|", "not reached"),
        ("S|A|1-4|||0|", "not reached"),
        ("S|A|Box||||3", "cannot count"),
        ("S|A|||||many", "whole number"),
        ("S|A|2|||-1|4", "below 0"),
        ("S|A|1-4,4||||", "twice"),
        ("S|A-B|1||||\ns|B|1||||", "twice"),
        (
            "S|1-9000000000000000000|0-9223372036854775807||||",
            "more than 200000",
        ),
    ] {
        let errors = read(format!("{HEADINGS}{lines}"), &priced(&[])).expect_err(lines);
        assert!(errors[0].reason.contains(reason), "{lines}: {errors:?}");
    }
}
