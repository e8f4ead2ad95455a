//! Words in five languages, and the report of omissions.

use serde_json::{Value, json};

use crate::drawings::row;
use crate::{each, priced, read};

fn first_row(table: &str) -> Value {
    read(table, &priced(&[])).expect(table)["sections"][0]["rows"][0].clone()
}

#[test]
fn the_name_of_a_category_marks_its_seats() {
    const MARKS: [&str; 4] = ["held_back", "accessible", "companion", "poor_view"];
    let names = [
        "NOT AVAILABLE|Nicht im Verkauf|Hors vente|No disponible|Не продается|Bloque",
        "Wheelchair|Rollstuhlplatz|Fauteuils roulants|Silla de ruedas|Места для инвалидов",
        "Wheelchair companion|Begleitperson|Accompagnateur PMR|Acompanante|Сопровождающий",
        "Limited view|Eingeschränkte Sicht|VISIBILITE REDUITE|Visión parcial|С ограниченной видимостью",
        "Reserved|Limited offer|Fauteuil|Not obstructed|Ohne Sichtbehinderung|Household|Доступные цены",
    ];
    for (place, names) in names.into_iter().enumerate() {
        for name in names.split('|') {
            let row = first_row(&format!("row,seats,category\nA,1,{name}\n"));
            let marks: Vec<_> = MARKS.iter().filter(|mark| !row[mark].is_null()).collect();
            assert_eq!(marks, Vec::from_iter(MARKS.get(place)), "{name}");
        }
    }
}

#[test]
fn standing_rows_and_statuses_are_recognised() {
    for name in [
        "ga",
        "Standing room",
        "Stehplätze",
        "Places debout",
        "De pie",
        "Танцпол",
    ] {
        assert_eq!(
            first_row(&format!("row,seats\n{name},9\n"))["standing"],
            true,
            "{name}"
        );
    }
    assert!(first_row("row,seats\nGA2,9\n")["standing"].is_null());
    for (status, is_held) in [
        ("Frei", false),
        ("disponible", false),
        ("Свободно", false),
        ("Non disponible", true),
        ("Réservé", true),
        ("Бронь", true),
    ] {
        let row = first_row(&format!("row,seats,status\nA,1,{status}\n"));
        assert_eq!(!row["held_back"].is_null(), is_held, "{status}");
    }
}

#[test]
fn rows_rank_by_the_stage_however_it_is_labelled() {
    let seats = [("1", 0, ""), ("2", 20, "")];
    let ranked = |label: &str| {
        let stage =
            json!({"shape": "text", "position": {"x": 0, "y": 200}, "text": {"text": label}});
        let rows = [
            row("Reihe 10", 50, &seats),
            row("Reihe 11", 100, &seats),
            row("Reihe 9", 0, &seats),
        ];
        let plan = json!({"zones": [{"rows": rows, "areas": [stage]}]}).to_string();
        read(plan, &priced(&[])).expect(label)["sections"][0]["rows"][0]["name"].clone()
    };
    for label in [
        "S T A G E",
        "— BÜHNE —",
        "Scene",
        "Escenario / Stage",
        "С Ц Е Н А",
    ] {
        assert_eq!(ranked(label), "Reihe 11", "{label}");
    }
    assert_eq!(ranked("Stage door"), "Reihe 9");
}

#[test]
fn sections_rank_by_the_focal_point_of_their_zone() {
    let stand = |label: &str, zone: &str, y: i32| {
        let seats = json!([{"x": 0, "y": 0, "label": 1}, {"x": 20, "y": 0, "label": 2}]);
        json!({"label": label, "zone": zone, "topLeft": {"x": 0, "y": y}, "subChart": {"rows": [{"label": "A", "seats": seats}]}})
    };
    let zone = |key: &str, y: i32| json!({"key": key, "focalPoint": {"x": 0, "y": y}});
    let sections = [
        stand("Far", "finish", 1_300),
        stand("Bend", "bend", 1_100),
        stand("Near", "finish", 1_550),
    ];
    let chart = json!({"zones": {"list": [zone("finish", 1_600), zone("bend", 1_000)]}, "subChart": {"sections": sections}});
    let plan = read(chart.to_string(), &priced(&[])).expect("a chart");
    assert_eq!(
        each(&plan["sections"], "name"),
        json!(["Near", "Bend", "Far"])
    );
}

#[test]
fn every_omission_is_reported() {
    let mut labelled = row("A", 0, &[("1", 0, "Gold")]);
    (labelled["row_label"], labelled["uuid"]) = (json!("Table %s"), json!("1"));
    let zones = json!([{"name": "Nave", "rows": [labelled, row("B", 9, &[])]}, {"name": "Crypt"}]);
    let plan =
        json!({"categories": [{"name": "Gold", "color": "red"}, {"name": "Tin"}], "zones": zones});
    let notes = read(plan.to_string(), &priced(&[])).expect("a plan")["notes"].clone();
    for note in [
        "left out, rows without seats: Nave-B",
        "left out, sections without seats: Crypt",
        "left out, categories without seats: Tin",
        "not used, fields of the file: row_label",
    ] {
        assert!(
            notes.as_array().expect("a list").contains(&json!(note)),
            "{notes}"
        );
    }
    let lines: String = (0..60).map(|row| format!("{row},1,Hold {row}\n")).collect();
    let plan = read(format!("row,seats,category\n{lines}"), &priced(&[])).expect("a table");
    assert_eq!(plan["notes"][49], "there are more notes than can be listed");
}
