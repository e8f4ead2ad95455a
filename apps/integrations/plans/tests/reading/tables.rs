//! Tables of ranges and of seats.

use plans::ImportOptions;
use serde_json::json;

use crate::{each, priced, read};

#[test]
fn rows_of_a_box_office_become_sections() {
    let text = "Spring season\n\nSECTION;Row;Seat From;Seat To;By;Price Code;Status\n\
                MEZL;H;1;7;2;P1;OPEN\n;;;;;;\nMEZR;N;104;101;-1;P2;open\nMEZL;H;9;11;2;P2;KILL\nMEZL;H;21;23;2;P1;\n\
                MEZL;J-1;W1;W2;;P1;HOLD-WC\nLawn;GA;1;300;1;P1;OPEN\n";
    let hall = read(text, &priced(&[("P1", "50"), ("P2", "1.250,50")])).expect("valid");
    let rows = json!([
        {"name": "H", "seats": ["1", "3", "5", "7", "9", "11", "21", "23"], "aisles_after": ["11"], "held_back": ["9", "11"],
            "prices": [{"price": "1250.50", "seats": ["9", "11"]}]},
        {"name": "J-1", "seats": ["W1", "W2"], "held_back": ["W1", "W2"], "accessible": ["W1", "W2"]},
    ]);
    let backwards = json!([{"name": "N", "seats": ["104", "103", "102", "101"]}]);
    let sections = json!([
        {"name": "MEZL", "price": "50.00", "rows": rows},
        {"name": "MEZR", "price": "1250.50", "rank": 1, "rows": backwards},
        {"name": "Lawn", "price": "50.00", "rows": [{"name": "GA", "seats": 300, "standing": true}]},
    ]);
    assert_eq!(hall["sections"], sections);
    let seats = "Block;Row;Seat;Price\nA;1;3;20,00\nA;1;1;25,00\nA;1;2;20,00\nA;1;4;20,00\n";
    let hall = read(seats, &priced(&[])).expect("valid");
    let row = json!({"name": "1", "seats": ["3", "1", "2", "4"], "prices": [{"price": "25.00", "seats": ["1"]}]});
    assert_eq!(hall["sections"][0]["rows"], json!([row]));
}

#[test]
fn a_plan_is_the_same_however_it_was_written() {
    let sections = |text: &str, options| read(text, options).map(|hall| hall["sections"].clone());
    let euros = priced(&[]);
    let plain = "section,row,seat_from,seat_to,by,price,status\n\
                 Café,A,1,7,2,50.00,open\nCafé,B,1,2,1,50.00,open\n";
    let expected = sections(plain, &euros).expect("valid");
    for text in [
        // Integers exported as floats, and hand-edited cells.
        "section,row,seat_from,seat_to,by,price,status\n\
         Café,A,1.0,7.0,2.0,50.0,open.\nCafé,B,1.0,2.0,1.0,NaN,ｏｐｅｎ\n",
        "section,row,seat_from,seat_to,by,price,status\n,,-,-,-,€,\n\
         <b>Café</b>&nbsp;,A,1,7,2,,\nCafé\0,B,1,2,1,50,\nTotal,,2,9,3,100,\n",
    ] {
        assert_eq!(sections(text, &euros).as_ref(), Ok(&expected), "{text}");
    }
    // The decimal comma of one price makes the other's point a thousands separator.
    let tabs = "section\trow\tseats\tprice\nA\t1\t2\t1.250\nB\t1\t2\t35,50\n";
    assert_eq!(
        sections(tabs, &euros).expect("valid")[0]["price"],
        "1250.00"
    );
    let errors = sections(&plain.replace("price", "price ($)"), &euros).expect_err("in euros");
    assert_eq!(errors[0].place, "price");
    let yen = read(
        "section,row,seats,price (JPY)\nA,1,2,900\n",
        &ImportOptions::default(),
    );
    assert_eq!(yen.expect("valid")["sections"][0]["price"], "900");
}

#[test]
fn a_code_with_two_prices_keeps_them_unless_one_is_given_for_all() {
    let text = "section,row,seats,category,price\nA,1,2,P1,20\nB,1,2,P1,30\n";
    for (prices, expected) in [
        (&[][..], ["20.00", "30.00"]),
        (&[("P1", "9")], ["9.00", "9.00"]),
        (&[("P1", "9"), ("P1 at 30.00", "8")], ["9.00", "8.00"]),
    ] {
        let hall = read(text, &priced(prices)).expect("valid");
        assert_eq!(each(&hall["sections"], "price"), json!(expected));
    }
}

#[test]
fn a_hall_without_sections_is_one() {
    let small = "row,seat_from,seat_to,price\nA,1,2,20\nA,5,6,20\nB,1,2,20\n";
    let hall = read(small, &priced(&[])).expect("valid");
    assert_eq!(hall["sections"][0]["name"], "Hall");
    let row = json!({"name": "A", "seats": ["1", "2", "5", "6"], "aisles_after": ["2"]});
    assert_eq!(hall["sections"][0]["rows"][0], row);
    for sections_are_lost in [
        format!("{small}A,101,102,20\n"),
        "Bereich,row,seats,price\nX,A,2,20\n".to_owned(),
    ] {
        let errors = read(&sections_are_lost, &priced(&[])).expect_err("lost");
        assert_eq!(errors[0].place, "section", "{sections_are_lost}");
    }
}

#[test]
fn lines_that_would_sell_seats_wrongly_are_rejected_by_line_number() {
    let header = "section,row,seat_from,seat_to,by,price,status\n";
    for (lines, line, place) in [
        ("A,1,1,4,,20,SOLD\n", 2, "status"),
        ("A,1,1,4,,20,\nA,1,4,5,,20,\n", 3, "seat"),
        ("A,1,1,4,,20,\nA,2,1,4,,,\nA,3,1,4,,30,\n", 3, "price"),
        ("A,1,1,4,2,20,\n", 2, "seat"),
        ("A,1,1,4,-1,20,\n", 2, "seat"),
        ("A,,1,4,,20,\n", 2, "row"),
    ] {
        let errors = read(format!("{header}{lines}"), &priced(&[])).expect_err(lines);
        let found = (errors[0].line, errors[0].place.as_str());
        assert_eq!(found, (line, place), "{lines}{errors:?}");
    }
    let only_open = ImportOptions {
        only_open: true,
        ..priced(&[])
    };
    let text = format!("{header}A,1,1,4,,20,HOLD\nA,2,1,4,,20,OPEN\nB,1,1,4,,20,SOLD\n");
    assert_eq!(read(&text, &only_open).expect("the rest")["seats"], 4);
}
