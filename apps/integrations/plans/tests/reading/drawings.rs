//! Plans from drawing programs.

use plans::ImportOptions;
use serde_json::{Value, json};

use crate::{each, priced, read};

/// A row of pretix: the names of its seats with their `x` and their category.
pub(crate) fn row(name: &str, y: i32, seats: &[(&str, i32, &str)]) -> Value {
    let seats = seats.iter().map(
        |(name, x, category)| json!({"seat_number": name, "position": {"x": x, "y": 0}, "category": category}),
    );
    json!({"row_number": name, "position": {"x": 0, "y": y}, "seats": seats.collect::<Vec<_>>()})
}

#[test]
fn a_plan_of_pretix_keeps_its_aisles_prices_and_labels() {
    let front = [
        ("5", 0, "Plain"),
        ("3", 20, "Gold"),
        ("2", 100, "Plain"),
        ("1", 40, "Gold"),
    ];
    let back = [
        ("W-1", 0, "Wheelchair"),
        ("9", 20, "Sound hold"),
        ("10", 40, "Plain"),
    ];
    let stage = json!({"shape": "rectangle", "position": {"x": 0, "y": 100}, "rectangle": {"width": 100, "height": 20},
        "text": {"text": "Bühne", "position": {"x": 50, "y": 10}}});
    let zone = json!({"name": "Stalls", "position": {"x": 7, "y": 7}, "areas": [stage, {"shape": "circle"}],
        "rows": [row("B", 0, &back), row("A", 40, &front)]});
    let file = json!({"name": "Barn", "zones": [zone]}).to_string();
    let options = priced(&[("plain", "20"), ("Gold", "35,50"), ("Wheelchair", "20")]);
    let plan = read(&file, &options).expect("valid");
    let rows = json!([
        {"name": "A", "seats": ["5", "3", "1", "2"], "aisles_after": ["1"],
            "prices": [{"price": "35.50", "seats": ["3", "1"]}], "points": [[30, 90], [60, 90], [90, 90], [180, 90]]},
        {"name": "B", "seats": ["W-1", "9", "10"], "accessible": ["W-1"], "held_back": ["9"],
            "prices": [{"price": "0", "seats": ["9"]}], "points": [[30, 30], [60, 30], [90, 30]]},
    ]);
    assert_eq!(
        plan["sections"],
        json!([{"name": "Stalls", "price": "20.00", "rows": rows}])
    );
    let outline = json!([[30, 180], [180, 180], [180, 210], [30, 210]]);
    assert_eq!(
        plan["landmarks"],
        json!([{"label": "Bühne", "outline": outline}])
    );
    assert_eq!(
        plan["categories"][1],
        json!({"name": "Sound hold", "seats": 1, "held_back": true})
    );

    let utf16: Vec<u8> = file.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let latin: Vec<u8> = file.chars().map(|letter| letter as u8).collect();
    for file_format in [
        [b"\xef\xbb\xbf", file.as_bytes()].concat(),
        [b"\xff\xfe", &utf16[..]].concat(),
        utf16,
        latin,
    ] {
        let same = read(file_format, &options).expect("valid");
        assert_eq!(
            (&same["sections"], &same["landmarks"]),
            (&plan["sections"], &plan["landmarks"])
        );
    }

    let otherwise = ImportOptions {
        hold_back: vec!["Gold".to_owned()],
        sell_others: true,
        ..options
    };
    let plan = read(&file, &otherwise).expect("valid");
    assert_eq!(
        each(&plan["sections"][0]["rows"], "held_back"),
        json!([["3", "1"], null])
    );
}

fn block(label: &str, (x, y): (i32, i32)) -> Value {
    let row = |label: &str, y: i32| {
        let seats = json!([{"x": 0, "y": y, "label": 1}, {"x": 20, "y": y, "label": 2, "restrictedView": true}]);
        json!({"label": label, "seats": seats})
    };
    json!({"label": label, "categoryKey": 1, "categoryLabel": "as it was called", "topLeft": {"x": x, "y": y},
        "subChart": {"rows": [row("B", 24), row("A", 0)]}})
}

#[test]
fn blocks_of_a_chart_rank_by_the_focal_point_and_mirror_images_alike() {
    let sections = [
        block("Rear", (90, 300)),
        block("West", (0, 60)),
        block("East", (182, 61)),
    ];
    let floors = json!([
        {"floorName": "Ground", "focalPoint": {"x": 100, "y": 0}, "sections": sections},
        {"floorName": "Upstairs", "sections": [block("Box", (90, 20))], "texts": null},
    ]);
    let chart =
        json!({"categories": {"list": [{"key": 1, "label": "Red"}]}, "subChartFloors": floors});
    let plan = read(chart.to_string(), &priced(&[])).expect("valid");
    let sections = &plan["sections"];
    assert_eq!(
        each(sections, "name"),
        json!(["West", "East", "Rear", "Box"])
    );
    assert_eq!(each(sections, "rank"), json!([null, 1, 2, 3]));
    assert_eq!(each(&sections[1]["rows"], "name"), json!(["A", "B"]));
    let row = json!({"name": "A", "seats": ["1", "2"], "poor_view": ["2"], "floor": "Upstairs", "points": [[165, 30], [195, 30]]});
    assert_eq!(sections[3]["rows"][0], row);
    assert_eq!(
        plan["categories"],
        json!([{"name": "Red", "seats": 16, "held_back": false}])
    );
}

#[test]
fn a_chart_has_tables_booths_and_standing_areas() {
    let table = |label: &str, x: i32, is_whole: bool| {
        let seats = json!([{"x": x - 15, "y": 100, "label": "1", "accessible": true}, {"x": x + 15, "y": 100, "label": "2", "companionSeat": true}]);
        json!({"label": label, "center": {"x": x, "y": 100}, "radius": 8, "bookAsAWhole": is_whole, "categoryLabel": "Dinner", "seats": seats})
    };
    let transformed = |label: &str, y: i32| json!({"label": label, "center": {"x": 50, "y": y}, "width": 100, "height": 20, "categoryLabel": label, "capacity": 40});
    let chart = json!({"subChart": {
        "tables": [table("T1", 50, true), table("T2", 150, false)],
        "booths": [transformed("B1", 200)],
        "generalAdmissionAreas": [transformed("Pit", 50)],
        "shapes": [{"smartType": "stage", "center": {"x": 50, "y": 10}, "width": 100, "height": 20}],
        "texts": [{"text": "Exit", "centerX": 0, "centerY": 250}],
    }});
    let plan = read(chart.to_string(), &priced(&[("Pit", "15")])).expect("valid");
    assert_eq!(
        each(&plan["sections"], "name"),
        json!(["Pit", "Tables", "Booths"])
    );
    let pit = json!({"name": "GA", "seats": 40, "standing": true, "outline": [[30, 70], [130, 70], [130, 90], [30, 90]]});
    assert_eq!(
        plan["sections"][0],
        json!({"name": "Pit", "price": "15.00", "rows": [pit]})
    );
    let tables = &plan["sections"][1]["rows"];
    assert_eq!(each(tables, "table"), json!([true, null]));
    assert_eq!(
        (&tables[0]["accessible"], &tables[0]["companion"]),
        (&json!(["1"]), &json!(["2"]))
    );
    assert_eq!(each(&plan["landmarks"], "label"), json!(["Stage", "Exit"]));
    assert_eq!(plan["seats"], 45);
}

#[test]
fn a_draft_of_seatmap_pro_is_laid_out_and_numbered() {
    let block = json!({"name": "Front", "rows": 2, "seatsPerRow": 6, "skip": [{"row": "IX", "seats": ["06"]}],
        "numbering": {"rows": {"format": "roman", "from": "VIII"}, "seats": {"from": "02", "step": 2, "direction": "toLeft"}},
        "flags": [{"row": "VIII", "seats": ["12"], "accessible": true}]});
    let arc = json!({"name": "Balcony", "type": "arc", "position": {"x": 89, "y": -981}, "rows": 2, "seatsPerRow": 3,
        "radius": 1000, "arcDegrees": 3.2, "numbering": {"rows": {"format": "letters", "from": "Z"}}});
    let lawn = json!({"name": "Lawn", "type": "ga", "position": {"x": 0, "y": 300}, "width": 280, "height": 56});
    let draft =
        json!({"schema": {"name": "Summer", "gaCapacity": 70}, "sections": [block, arc, lawn]});
    let plan = read(draft.to_string(), &priced(&[])).expect("valid");
    let [front, balcony, lawn] = [0, 1, 2].map(|place| &plan["sections"][place]["rows"]);
    assert_eq!(each(front, "name"), json!(["VIII", "IX"]));
    assert_eq!(front[1]["seats"], json!(["12", "10", "08", "04", "02"]));
    assert_eq!(each(front, "aisles_after"), json!([null, ["08"]]));
    assert_eq!(each(front, "accessible"), json!([["12"], null]));
    assert_eq!(each(balcony, "name"), json!(["Z", "AA"]));
    // The balcony overlaps the front block, so it gets its own floor.
    assert_eq!(
        (&front[0]["floor"], &balcony[0]["floor"]),
        (&json!("Main"), &json!("Balcony"))
    );
    assert_eq!(lawn[0]["seats"], 70);
}

#[test]
fn an_imported_plan_is_read_back_as_the_same_hall() {
    let club = include_str!("../../../../../samples/club.seatsio.json");
    let plan = read(
        club,
        &priced(&[
            ("Floor", "19"),
            ("Gallery front", "32"),
            ("Gallery", "24"),
            ("Tables", "36"),
            ("House hold", "24"),
        ]),
    );
    let plan = plan.expect("valid");
    let venue = json!({"sections": plan["sections"], "landmarks": plan["landmarks"]});
    let again = read(venue.to_string(), &priced(&[])).expect("valid");
    assert_eq!(
        (&again["sections"], &again["landmarks"]),
        (&plan["sections"], &plan["landmarks"])
    );
    assert_eq!(
        each(&again["categories"], "name"),
        json!(["Floor", "Tables", "Gallery", "Gallery at 32.00"])
    );
}
