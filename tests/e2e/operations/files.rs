//! Invalid files and commands are reported without a running grid.

use cli_platform::configuration::Configuration;

use crate::support::{grid, grid_command, sample, text};

fn file(content: &str) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().expect("temporary file");
    std::fs::write(file.path(), content).expect("written");
    file
}

fn path(file: &tempfile::NamedTempFile) -> &str {
    file.path().to_str().expect("a plain path")
}

#[test]
fn every_wrong_line_of_a_catalogue_is_named_and_nothing_is_sent() {
    let lots = file(
        "lot,title,starting_price,currency\n1,Clock,10.00,EUR\n2,Vase,10.505,EUR\n1,Desk,x,JPY\n",
    );
    // No server listens there, so a request would cause a different error.
    let outcome = grid(&["--url", "http://127.0.0.1:1", "import", "lots", path(&lots)]);
    assert_eq!(outcome.code, 4, "{outcome:?}");
    let message = text(&outcome.json["error"]["message"]);
    for expected in [
        "3 errors",
        "line 3, starting_price",
        "line 4, starting_price",
    ] {
        assert!(message.contains(expected), "{expected} in {message}");
    }
}

#[test]
fn a_dry_run_shows_how_a_file_is_read_without_a_grid() {
    let lots = file("LotNum;Title;StartPrice;Consigner\r\n27A;Vase;1.250,50;EX01\r\n");
    let shown = grid(&["import", "lots", path(&lots), "--dry-run"]).done();
    assert_eq!(shown["columns"]["starting_price"], "StartPrice", "{shown}");
    assert_eq!(shown["requests"][0]["starting_price"], "1250.50", "{shown}");
    assert_eq!(shown["notes"][0], "not used: Consigner", "{shown}");
    let seats = file("section,row,seats,price\nA,1,20,50\n");
    let shown = grid(&[
        "import",
        "venue",
        path(&seats),
        "--dry-run",
        "--currency=EUR",
    ])
    .done();
    let rows = &shown["request"]["sections"][0]["rows"];
    assert_eq!(rows[0]["seats"][19], "20", "{shown}");
}

#[test]
fn terminal_control_characters_from_a_file_are_escaped() {
    let printed = |lots: &str| {
        let lots = file(lots);
        let mut command = grid_command();
        command.args(["import", "lots", path(&lots), "--dry-run"]);
        let output = command.output().expect("the binary is built");
        String::from_utf8([output.stdout, output.stderr].concat()).expect("text")
    };
    for lots in [
        "lot,title,starting_price,currency,\u{1b}[2Jby\n1,Clock,10.00,EUR,x\n",
        "lot,title,starting_price,currency\n1,Clock,\u{1b}[2J10,EUR\n",
    ] {
        let printed = printed(lots);
        assert!(printed.contains("\\u{1b}[2J"), "{printed:?}");
        assert!(!printed.contains('\u{1b}'), "{printed:?}");
    }
}

#[test]
fn a_wrong_venue_is_named_by_line_column_and_path() {
    let venue = file(
        "{\"name\":\"A\",\"currency\":\"EUR\",\n\"sections\":[{\"name\":\"S\",\"price\":\"1\",\"rows\":[{\"name\":\"1\",\"seats\":-3}]}]}",
    );
    let outcome = grid(&[
        "--url",
        "http://127.0.0.1:1",
        "import",
        "venue",
        path(&venue),
    ]);
    assert_eq!(outcome.code, 4, "{outcome:?}");
    let message = text(&outcome.json["error"]["message"]);
    assert!(message.contains("line 2, column"), "{message}");
    assert!(message.contains("sections[0].rows[0].seats"), "{message}");

    let broken = file("{\"name\": ");
    let outcome = grid(&[
        "--url",
        "http://127.0.0.1:1",
        "event",
        "create",
        path(&broken),
    ]);
    assert_eq!(outcome.code, 4, "{outcome:?}");
}

#[test]
fn failures_have_their_exit_codes() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let empty = folder.path().to_str().expect("a plain path");
    assert_eq!(
        grid(&["--data-dir", empty, "status"]).code,
        3,
        "no grid there"
    );
    assert_eq!(
        grid(&["--url", "http://127.0.0.1:1", "status"]).code,
        3,
        "the port is closed"
    );
    assert_eq!(grid(&["--url", "ftp://here", "status"]).code, 2);
    assert_eq!(grid(&["no-such-command"]).code, 2);
    assert_eq!(grid(&["import", "venue", "nowhere.json"]).code, 4);
    let report = grid(&["--data-dir", empty, "report", "sales_by_event"]);
    assert_eq!(report.code, 5, "{report:?}");
    assert!(
        grid(&["report"]).done()["reports"]
            .as_array()
            .is_some_and(|all| all.len() >= 15)
    );
    // Unsupported report options are rejected before the command looks for a database.
    let event = "00000000-0000-4000-8000-000000000001";
    for refused in [
        &["pump_lag", "--event", event][..],
        &["sales_by_event", "--auction", event],
        &["sales_by_event", "--since", "1h"],
        &["sales_by_event", "--since", "yesterday"],
        &["pump_lag", "--chart", "lag.svg"],
        &["sales_by_event", "--chart", "sales.png"],
        &["sales_by_event", "--csv"],
        &["no_such_report"],
        &["--event", event],
    ] {
        let report = grid(&[&["--data-dir", empty, "report"], refused].concat());
        assert_eq!(report.code, 2, "{refused:?}: {report:?}");
    }

    std::fs::write(folder.path().join("grid.json"), "{\"format\":9}").expect("written");
    let newer = grid(&["--data-dir", empty, "up"]);
    assert_eq!(newer.code, 6, "{newer:?}");
    assert!(
        text(&newer.json["error"]["message"]).contains("newer"),
        "{newer:?}"
    );
}

#[test]
fn the_sample_files_are_valid() {
    for (kind, name) in [("venue", "arena.json"), ("lots", "lots.csv")] {
        let outcome = grid(&["--url", "http://127.0.0.1:1", "import", kind, &sample(name)]);
        assert_eq!(outcome.code, 3, "only the grid is missing: {outcome:?}");
    }
}

#[test]
fn settings_that_the_documents_show_are_valid() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs");
    let mut shown = 0;
    let mut paths = vec![std::path::PathBuf::from(folder)];
    while let Some(page) = paths.pop() {
        if page.is_dir() {
            let entries = std::fs::read_dir(&page).expect("a folder");
            paths.extend(entries.map(|entry| entry.expect("an entry").path()));
        }
        if page.extension().is_none_or(|extension| extension != "md") {
            continue;
        }
        let words = std::fs::read_to_string(&page).expect("text");
        for block in words.split("\n```toml").skip(1) {
            let (_, block) = block.split_once('\n').expect("a block");
            let settings = file(block.split("```").next().unwrap_or_default());
            let loaded = Configuration::load(&app_commands::Apps, Some(settings.path()));
            assert!(loaded.is_ok(), "{}: {loaded:?}", page.display());
            shown += 1;
        }
    }
    assert!(shown >= 7, "{shown}");
}
