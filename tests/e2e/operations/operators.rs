//! Operators' manual steps and mistakes: nodes replaced before a reboot, options that are not repeated, lost keys, and a machine
//! that was off for a day.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};

use crate::cluster::clocks::{DAY_S, FaultyClocks};
use crate::cluster::members::{JoinProcess, buy};
use crate::support::{Grid, Outcome, grid as run_grid, grid_command, person, text, wait_for};

/// Runs a start that must fail.
fn failed_start(data_dir: &Path, arguments: &[&str]) -> Outcome {
    let path = data_dir.to_str().expect("a plain path");
    let mut all = vec!["--data-dir", path, "up", "--port", "0"];
    all.extend(arguments);
    let failed_start = run_grid(&all);
    assert_ne!(failed_start.code, 0, "{failed_start:?}");
    failed_start
}

fn findings(grid: &Grid) -> Vec<(String, String)> {
    let report = grid.run(&["doctor"]).json;
    let findings = report["findings"].as_array().cloned();
    let findings = findings.unwrap_or_else(|| panic!("{report}")).into_iter();
    // Many tests share the machine, so its disk may be slow and the database may lag.
    let of_nodes = [
        "dead_node",
        "silent_node",
        "refused_peer",
        "settings_differ",
    ];
    let findings = findings.filter(|finding| of_nodes.contains(&text(&finding["code"])));
    findings
        .map(|finding| {
            (
                text(&finding["code"]).to_owned(),
                text(&finding["subject"]).to_owned(),
            )
        })
        .collect()
}

/// One node has different settings from the others.
async fn another_mail_server_is_reported(grid: &Grid, folder: &Path) {
    let other = folder.join("other.toml");
    std::fs::write(&other, "[mail]\nfrom = \"Other <other@example.com>\"\n").expect("written");
    let config = ["--config", other.to_str().expect("plain"), "--node-id", "6"];
    let misconfigured = JoinProcess::start(grid, &config);
    let differs = ("settings_differ".to_owned(), "node 6".to_owned());
    wait_for("the doctor sees the other settings", async || {
        findings(grid).contains(&differs).then_some(())
    })
    .await;
    grid.run(&["node", "remove", "6", "--drain"]).done();
    drop(misconfigured);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_remembers_replaced_nodes_and_options_and_detects_lost_keys() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let data_dir = folder.path().join("data");
    let config = folder.path().join("house.toml");
    std::fs::write(&config, "[mail]\nfrom = \"House <house@example.com>\"\n").expect("written");
    let grid = Grid::up_with(&data_dir, &["--config", config.to_str().expect("plain")]);
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    buy(&grid, &event_id, 1).await;
    let tickets = grid.get("/v1/me/tickets", person(1)).await;
    let joined = [
        JoinProcess::start(&grid, &[]),
        JoinProcess::start(&grid, &[]),
    ];
    for (old, new) in [("2", "4"), ("3", "5")] {
        grid.run(&["node", "replace", old, "--with", new]).done();
    }
    assert_eq!(findings(&grid), [], "the replaced nodes cause no finding");
    another_mail_server_is_reported(&grid, folder.path()).await;
    drop(joined);
    grid.stop().await;

    let grid = Grid::up_without_defaults(&data_dir, &[], &[]);
    let nodes = grid.ready["nodes"].as_array().expect("nodes");
    let ids: Vec<&Value> = nodes.iter().map(|node| &node["id"]).collect();
    assert_eq!(ids, [1, 4, 5], "{}", grid.ready);
    assert_eq!(
        grid.ready["config"],
        json!(config),
        "the option is remembered"
    );
    assert_eq!(grid.get("/v1/me/tickets", person(1)).await, tickets);
    buy(&grid, &event_id, 2).await;
    assert_eq!(findings(&grid), []);
    grid.run(&["restart", "--rolling"]).done();
    grid.stop().await;

    let key = data_dir.join("ticket.key");
    let original_key = std::fs::read(&key).expect("the file exists");
    std::fs::remove_file(&key).expect("removed");
    let lost = failed_start(&data_dir, &[]);
    assert_eq!(lost.code, 6, "{lost:?}");
    assert!(lost.json.to_string().contains("ticket.key"), "{lost:?}");
    std::fs::write(&key, "ab".repeat(32)).expect("written");
    assert_eq!(
        failed_start(&data_dir, &[]).code,
        6,
        "the key is a different one"
    );
    // If the data directory has no record of its keys, the grid's state still has one.
    let file = data_dir.join("grid.json");
    let known: Value =
        serde_json::from_slice(&std::fs::read(&file).expect("the file exists")).expect("JSON");
    let mut without_keys = known.clone();
    without_keys["told"]["keys"] = json!({});
    std::fs::write(&file, without_keys.to_string()).expect("written");
    let failed_start = failed_start(&data_dir, &[]);
    assert!(
        failed_start.json.to_string().contains("ticket key"),
        "{failed_start:?}"
    );

    std::fs::write(&key, original_key).expect("written");
    std::fs::write(&file, known.to_string()).expect("written");
    std::fs::remove_file(&config).expect("removed");
    assert_eq!(
        self::failed_start(&data_dir, &[]).code,
        2,
        "the settings are gone"
    );
    let grid = Grid::up_without_defaults(&data_dir, &["--forget-options"], &[]);
    assert_eq!(grid.ready["config"], Value::Null);
    assert_eq!(grid.get("/v1/me/tickets", person(1)).await, tickets);
    grid.stop().await;
}

/// `grid up` at a terminal.
fn up_at_terminal(data_dir: &Path, environment: &[(&str, String)]) -> Child {
    let program = grid_command();
    let program = program.get_program().to_str().expect("plain");
    // Without `exec`, Ctrl-C would end the intermediate shell, and the test would see the shell's exit status.
    let command = format!(
        "exec {program} --data-dir {} up --port 0",
        data_dir.display()
    );
    Command::new("script")
        .args(["--quiet", "--return", "--command", &command, "/dev/null"])
        .env_remove("DATABASE_URL")
        .envs(environment.iter().map(|(name, value)| (*name, value)))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("`script` is installed")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_machine_that_was_off_for_a_day_starts_after_one_confirmation() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(clocks) = FaultyClocks::build(folder.path()) else {
        return;
    };
    let data_dir = folder.path().join("data");
    let environment = clocks.environment();
    let variables = environment
        .each_ref()
        .map(|(name, value)| (*name, value.as_str()));
    let grid = Grid::up_with_env(&data_dir, &["--no-database"], &variables);
    let event = grid.import_venue();
    let holds = format!("/v1/events/{}/holds", text(&event["event_id"]));
    let hold = json!({"quantity": 1, "best_available": true});
    grid.post(&holds, person(1), hold).await;
    for node in 1..=3 {
        let record = data_dir.join(format!("node-{node}/clock.json"));
        wait_for("the time is stored", async || record.exists().then_some(())).await;
    }
    grid.stop().await;
    for node in 1..=3 {
        let path = data_dir.join(format!("node-{node}/clock.json"));
        let record = std::fs::read(&path).expect("a clock record");
        let mut record: Value = serde_json::from_slice(&record).expect("JSON");
        record["boot"] = json!("1");
        std::fs::write(&path, record.to_string()).expect("written");
    }
    clocks.set(1, DAY_S);

    let mut up = up_at_terminal(&data_dir, &environment);
    let mut terminal = up.stdin.take().expect("piped");
    let mut shown = BufReader::new(up.stdout.take().expect("piped"));
    let until = move |words: &str| {
        let mut all = Vec::new();
        while !String::from_utf8_lossy(&all).contains(words) {
            let read = shown.read_until(words.as_bytes()[words.len() - 1], &mut all);
            assert_ne!(read.expect("text"), 0, "{}", String::from_utf8_lossy(&all));
        }
        (shown, String::from_utf8_lossy(&all).into_owned())
    };
    let (mut shown, prompt) = tokio::task::spawn_blocking(move || until("[y/N]"))
        .await
        .expect("a prompt");
    assert!(prompt.contains("ATTENTION"), "{prompt}");
    terminal.write_all(b"y\n").expect("answered");
    let ready = tokio::task::spawn_blocking(move || {
        let mut line = String::new();
        while !line.contains("is ready") {
            line.clear();
            assert_ne!(shown.read_line(&mut line).expect("text"), 0);
        }
        shown
    });
    let _shown = ready.await.expect("ready");
    terminal.write_all(b"\x03").expect("Ctrl-C");
    let ended = wait_for("grid up exits", async || up.try_wait().expect("our child")).await;
    assert!(ended.success(), "{ended}");
}
