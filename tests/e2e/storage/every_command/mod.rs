//! Every command of the call table is sent at its size limits and repeated until its entity is full or stops growing.
//! Then the grid takes a snapshot, is restored from a backup, and restarts.
//!
//! The cases and their notation are in `cases.toml`. `TEST_SEED` repeats a run, and `TEST_CASE` selects cases by name.

mod cases;
mod driver;
mod template;

use std::collections::BTreeSet;
use std::path::Path;

use app_api::CALLS;
use reqwest::StatusCode;
use tokio::net::TcpListener;

use crate::support::{Grid, grid_command, is_full_run, wait_for};
use cases::Case;
use driver::Driver;

/// Units and spaces have byte limits of their own, which the tests of their host fill. Video keys are signed, and never stored.
/// Mode `trusted` counts no network addresses, so there is no origin to remove.
const WITHOUT_CASE: [&str; 4] = [
    "unit_command",
    "video_key",
    "check_video_key",
    "remove_origin",
];

#[test]
fn every_command_has_a_case() {
    let cases = cases::read();
    let repeated = cases
        .iter()
        .flat_map(|case| case.cycle.iter().chain(&case.last));
    let repeated: BTreeSet<_> = repeated.map(|step| step.call.as_str()).collect();
    let commands = CALLS.iter().filter(|call| call.is_command());
    let missing: Vec<_> = commands
        .map(|call| call.name)
        .filter(|name| !name.starts_with("space_"))
        .filter(|name| !repeated.contains(name) && !WITHOUT_CASE.contains(name))
        .collect();
    assert!(
        missing.is_empty(),
        "add these to a `cycle` or `last` in cases.toml: {missing:?}"
    );
}

fn is_selected(case: &Case) -> bool {
    if let Ok(part) = std::env::var("TEST_CASE") {
        return case.name.contains(&part);
    }
    if case.is_slow && !is_full_run() {
        println!("only the full form runs {}", case.name);
        return false;
    }
    true
}

/// A webhook that gets this response fails permanently at once, and can be retried manually.
async fn start_server_that_is_gone() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("bound"));
    let router = axum::Router::new().fallback(async || StatusCode::GONE);
    tokio::spawn(axum::serve(listener, router).into_future());
    url
}

fn restore(backup: &str, data_dir: &Path) {
    let mut command = grid_command();
    command
        .arg("--data-dir")
        .arg(data_dir)
        .args(["backup", "restore", backup, "--nodes=1"]);
    let restored = command.output().expect("the binary is built");
    assert!(restored.status.success(), "{restored:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_command_grows_an_entity_without_bound_and_the_state_can_be_restored() {
    let seed = std::env::var("TEST_SEED").map_or(42, |seed| seed.parse().expect("a number"));
    let folder = tempfile::tempdir().expect("temporary directory");
    let path = |name: &str| folder.path().join(name);
    let sandbox = app_providers::sandbox::start(&path("book"))
        .await
        .expect("the sandbox listens");
    let gone = start_server_that_is_gone().await;
    let servers = (sandbox.url.as_str(), gone.as_str());
    let settings = format!(
        "[payments]\nprovider_url = \"{0}\"\n[mail]\nserver_url = \"{1}\"\n[gateway.identity]\npush_services = [\"{0}\"]\n\
         consent_version = \"1\"\nconsent_url = \"https://house.example/privacy\"\n\
         [signals]\nallowed = [\"127.0.0.1\"]\nallow_http = true\n",
        sandbox.url, sandbox.mail_url
    );
    std::fs::write(path("settings.toml"), settings).expect("written");
    let config = format!("--config={}", path("settings.toml").display());
    let up = |name: &str, more: &[&str]| {
        Grid::up_with(&path(name), &[&["--nodes=1", &config], more].concat())
    };

    let grid = up("data", &[]);
    let (mut entities, mut failures) = (Vec::new(), Vec::new());
    for case in cases::read().iter().filter(|case| is_selected(case)) {
        match Driver::new(&grid, servers, (seed, &case.name))
            .run(case)
            .await
        {
            Ok(entity) => entities.push((case.name.clone(), entity)),
            Err(failure) => failures.push(format!("{}: {failure}", case.name)),
        }
    }
    assert!(failures.is_empty(), "seed {seed}:\n{}", failures.join("\n"));
    if grid.has_database() {
        grid.run(&["verify"]).done();
    }

    let sizes = async |grid: &Grid| {
        let (driver, mut sizes) = (Driver::new(grid, servers, (seed, "")), Vec::new());
        for (name, entity) in &entities {
            sizes.push((name, driver.size_of(entity).await));
        }
        sizes
    };
    let mut before = sizes(&grid).await;
    grid.run(&["snapshot", "take"]).done();
    let backup = path("backup").display().to_string();
    grid.run(&["backup", "create", &backup]).done();
    restore(&backup, &path("restored"));

    // Deadlines go on firing: an agent's presence, for example, expires after a minute. So the previous grid runs beside the
    // next one, and a size may change only as it does there.
    let mut previous = grid;
    for name in ["restored", "data"] {
        let next = up(name, &["--no-database"]);
        wait_for("the same sizes in both grids", async || {
            let (found, current) = (sizes(&next).await, sizes(&previous).await);
            let mut all = found.iter().zip(before.iter().zip(&current));
            let wrong = all.find(|(size, (old, new))| size != old && size != new);
            if let Some((size, expected)) = wrong {
                println!("{name} has {size:?}, which is none of {expected:?}");
            }
            wrong.is_none().then_some(())
        })
        .await;
        before = sizes(&previous).await;
        previous.stop().await;
        previous = next;
    }
    previous.stop().await;
}
