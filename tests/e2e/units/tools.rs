//! `grid unit dev`, and the commands that read a large unit and set its limits.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use serde_json::{Value, json};
use spacegrid_client::{Client, Find, Found, Gateways};
use test_support::modules::{FEATURES_1, FEATURES_2};
use tokio::process::{Child, Command};

use crate::support::{Grid, grid_command, person, text, wait_for};

/// Stands in for Cargo, which takes seconds for each build. The source file holds the module itself, or an error message.
const CARGO: &str = r#"#!/bin/sh
if [ "$(head -c 5 lib.rs | tr -d '\0')" = error ]; then cat lib.rs >&2; exit 101; fi
mkdir -p target/release && cp lib.rs target/release/unit.wasm
echo "{\"reason\":\"compiler-artifact\",\"filenames\":[\"$PWD/target/release/unit.wasm\"]}"
"#;

fn start_dev(folder: &Path) -> Child {
    fs::write(folder.join("unit/Cargo.toml"), "").expect("written");
    fs::write(folder.join("cargo"), CARGO).expect("written");
    fs::set_permissions(folder.join("cargo"), Permissions::from_mode(0o755)).expect("changed");
    let path = std::env::var("PATH").unwrap_or_default();
    let output = File::create(folder.join("output")).expect("created");
    Command::from(grid_command())
        .args(
            "--data-dir data unit dev unit --types unit/types.d.ts --service payments=".split(' '),
        )
        .current_dir(folder)
        .env("PATH", format!("{}:{path}", folder.display()))
        .stdout(output.try_clone().expect("cloned"))
        .stderr(output)
        .kill_on_drop(true)
        .spawn()
        .expect("started")
}

/// Waits for a text in the output after the position `read`, and moves that position behind it.
async fn prints(folder: &Path, read: &mut usize, expected: &str) {
    let from = *read;
    let found = wait_for(expected, async || {
        let output = fs::read_to_string(folder.join("output")).ok()?;
        output[from..].find(expected)
    });
    *read = from + found.await + expected.len();
}

fn run(grid: &Grid, line: &str) -> Value {
    grid.run(&line.split(' ').collect::<Vec<_>>()).done()
}

async fn check_finds(grid: &Grid) {
    for (id, amount) in [("b:ann", 30), ("b:bob", 10), ("c:cy", 20)] {
        run(
            grid,
            &format!(r#"call features/account/{id} deposit --with {{"amount":{amount}}}"#),
        );
    }
    let ids = |page: &Value| -> Vec<String> {
        let items = page["items"].as_array().expect("a list").iter();
        items.map(|item| text(&item["id"]).to_owned()).collect()
    };
    assert_eq!(
        ids(&run(grid, "unit find features/account all --prefix b:")),
        ["b:ann", "b:bob"]
    );
    let richest = "unit find features/account by_balance --above -1 --reverse --limit 2";
    let first = run(grid, richest);
    assert_eq!(ids(&first), ["b:ann", "c:cy"]);
    let second = run(grid, &format!("{richest} --after {}", text(&first["next"])));
    assert_eq!(ids(&second), ["b:bob"]);

    let gateways = Gateways::new([grid.gateway(0)]).expect("an address");
    let mut client = Client::connect(gateways, person(1))
        .await
        .expect("connected");
    let find = Find::new("features/account", "by_balance").equal(&20);
    let found: Found<Value> = client.unit_find(&find).await.expect("found");
    let found: Vec<_> = found.items.iter().map(|item| item.id.as_str()).collect();
    assert_eq!(found, ["c:cy"]);

    // A group's member has another key than its name alone gives.
    assert_eq!(
        run(grid, "replay features/account/b:ann")["data"]["data"]["balance"],
        30
    );
}

fn check_pages_and_limits(grid: &Grid) {
    run(
        grid,
        r#"call features/board/a fill --with {"from":0,"count":30}"#,
    );
    let show = "unit show features/board/a --prefix scores/p000001 --limit 6";
    let first = run(grid, show);
    let second = run(grid, &format!("{show} --after {}", text(&first["next"])));
    let lengths = [&first, &second].map(|page| page["values"].as_object().expect("a map").len());
    assert_eq!(lengths, [6, 4]);

    run(grid, "unit limits features --unit-bytes 1GiB");
    let set = run(grid, "unit limits features --entity-bytes 1KiB");
    assert_eq!(set["limits"]["unit_bytes"], 1 << 30);
    let more = json!({"from": 30, "count": 1}).to_string();
    let fill = ["call", "features/board/a", "fill", "--with", &more];
    assert_eq!(grid.run(&fill).code, 1);
    let reset = run(grid, "unit limits features --reset");
    assert_eq!(reset["limits"], reset["defaults"]);
    grid.run(&fill).done();
    let described = run(grid, "unit describe features");
    assert_eq!(
        described["status"]["indexes"]["board/by_points"]["entries"],
        31
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn dev_outlasts_every_failure_and_the_tools_read_its_unit() {
    let temporary = tempfile::tempdir().expect("temporary directory");
    let (folder, read) = (temporary.path(), &mut 0);
    fs::create_dir(folder.join("unit")).expect("made");
    let save = |source: &[u8]| {
        fs::write(folder.join("new"), source).expect("written");
        fs::rename(folder.join("new"), folder.join("unit/lib.rs")).expect("renamed");
    };
    save(b"error: could not compile `getrandom` (lib)\n");
    let mut dev = start_dev(folder);
    prints(folder, read, "cannot use the system's random numbers").await;
    save(FEATURES_2);
    prints(folder, read, "waiting for the grid").await;
    let types = || fs::read_to_string(folder.join("unit/types.d.ts")).expect("written");
    assert!(types().contains("by_level"));
    let grid = Grid::up_with(&folder.join("data"), &["--nodes=1", "--no-database"]);
    prints(folder, read, "version 1 is active").await;
    assert_eq!(run(&grid, "unit types features")["types"], types());

    Box::pin(check_finds(&grid)).await;
    check_pages_and_limits(&grid);
    // The call beyond the entity's budget has logged its failure.
    prints(folder, read, "board/a fill").await;

    save(FEATURES_1);
    prints(folder, read, "deployment_refused").await;
    assert!(!types().contains("by_level"));
    run(&grid, "unit remove features --yes");
    prints(folder, read, "deployed features").await;
    dev.kill().await.expect("still running");
    grid.stop().await;
}
