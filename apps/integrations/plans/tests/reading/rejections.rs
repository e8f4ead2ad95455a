//! Files that are not plans, or are too large.

use serde_json::json;

use crate::drawings::row;
use crate::{priced, read};

#[test]
fn an_invalid_plan_is_rejected_with_its_reason() {
    let pretix = |rows| json!({"zones": [{"name": "Nave", "rows": rows}]}).to_string();
    let own = |row| json!({"sections": [{"name": "A", "price": "1", "rows": [row]}]}).to_string();
    let twice = [row("4", 0, &[("7", 0, "")]), row("4", 0, &[("7", 90, "")])];
    let far = [row(
        "4",
        0,
        &[("1", 0, ""), ("2", 1, ""), ("3", 99_999, "")],
    )];
    let huge = json!({"name": "A", "rows": 4_000_000_000_u32, "seatsPerRow": 4_000_000_000_u32});
    let area = json!({"label": "Pit", "capacity": 200_001});
    let nested = format!(
        "{}{{}}{}",
        r#"{"subChart":{"sections":["#.repeat(9_000),
        "]}}".repeat(9_000)
    );
    let too_many = "more than 200000 seats";
    for (file, expected) in [
        (pretix(json!(twice)), "seat Nave-4-7 is there twice"),
        (pretix(json!(far)), "miles from the seats"),
        (pretix(json!([])), "has no rows"),
        (
            pretix(json!([{"seats": 7}])),
            "not as a plan of pretix has it",
        ),
        (
            json!({"schema": {}, "sections": [huge]}).to_string(),
            too_many,
        ),
        (
            json!({"subChart": {"generalAdmissionAreas": [area]}}).to_string(),
            too_many,
        ),
        (
            own(json!({"name": "1", "seats": 4_000_000_000_u32})),
            too_many,
        ),
        (
            own(json!({"name": "1", "seats": 2, "points": [[0, 0]]})),
            "one for each seat",
        ),
        (
            own(json!({"name": "1", "seats": 2, "heldback": true})),
            "unknown field",
        ),
        ("row,from,to\nA,1,4000000000\n".to_owned(), too_many),
        (
            "row,seats,price\nGA,2,5\nGA,0,5\n".to_owned(),
            "says no seats",
        ),
        (
            "row,from,to,price\nGA,1,2,5\nGA,3,4,6\n".to_owned(),
            "several prices",
        ),
        (nested, "recursion limit"),
        ("[".repeat(100_000), "no JSON"),
        ("[1, 2]".to_owned(), "no seating plan"),
        (r#"{"lots": []}"#.to_owned(), "no seating plan"),
        ("%PDF-1.7".to_owned(), "no seating plan"),
        ("Dear Sir or Madam".to_owned(), "no line has the headings"),
        (String::new(), "the file is empty"),
    ] {
        let shown = &file[..file.len().min(200)];
        let errors = read(&file, &priced(&[])).expect_err(shown);
        assert!(errors[0].reason.contains(expected), "{shown}: {errors:?}");
    }
}

#[test]
fn the_most_seats_are_read_and_one_more_is_refused() {
    let most = "section,row,seats\nLawn,GA,199998\nBench,1,2\n";
    assert_eq!(read(most, &priced(&[])).expect("valid")["seats"], 200_000);
    let errors = read(format!("{most}Bench,2,1\nBench,3,1\n"), &priced(&[])).expect_err("too many");
    assert_eq!((errors.len(), errors[0].line), (1, 4));
}

#[test]
fn a_category_that_is_to_be_held_back_must_be_there() {
    let mut options = priced(&[]);
    options.hold_back.push("Pres".to_owned());
    let errors = read("row,seats,category\nA,2,Press\n", &options).expect_err("misspelt");
    assert_eq!(
        errors[0].to_string(),
        "there is no category Pres; there are Press"
    );
}
