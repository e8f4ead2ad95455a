//! The guide to spaces with the installed Python wheel and npm package, and the Python client's own tests.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use test_support::modules::COUNTER;
use tokio::process::Command;
use tokio::time::timeout;

use crate::support::{Grid, TIMEOUT, grid, grid_command, text};
use crate::units::deploy;

fn in_project(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// The wheel of `websockets`, if the clients' dependencies have been downloaded. Otherwise reports the test as skipped.
fn websockets_wheel() -> Option<PathBuf> {
    let folder = std::fs::read_dir(in_project("target/wheels"));
    let mut files = folder.into_iter().flatten().flatten();
    let wheel = files.find(|file| {
        file.file_name()
            .to_string_lossy()
            .starts_with("websockets-")
    });
    if wheel.is_none() || !in_project("target/lint/node_modules/ws").exists() {
        test_support::skip!(
            "the clients' packages, because their tools are missing: run ./test --all"
        );
        return None;
    }
    wheel.map(|file| file.path())
}

/// Runs a program that must succeed against the grid in `data`, and returns its output.
async fn run(command: &mut Command, data: &Path) -> String {
    command
        .env("GRID", grid_command().get_program())
        .env("GRID_DATA", data)
        .stdin(Stdio::null())
        .kill_on_drop(true);
    let output = timeout(TIMEOUT, command.output()).await;
    let output = output
        .expect("the program exits in time")
        .expect("the program starts");
    let printed = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{printed}{errors}");
    printed.into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_installed_wheel_and_npm_package_run_the_guide() {
    if websockets_wheel().is_none() {
        return;
    }
    let folder = tempfile::tempdir().expect("temporary directory");
    let data = folder.path().join("data");
    let running = Grid::up_with(&data, &["--no-database", "--nodes=1"]);
    let (_, port) = running.gateway(0).rsplit_once(':').expect("a port");
    let mut try_docs = Command::new(in_project("scripts/try-docs"));
    try_docs
        .arg(in_project("docs/guides/spaces.md"))
        .env("GRID_PORT", port)
        .env_remove("PYTHONPATH");
    let report = run(&mut try_docs, &data).await;
    // The script only lists a command whose Python package is missing.
    assert!(!report.contains("not run"), "{report}");
    let delayed = running.run(&["space", "get", "jobs", "mail/bob"]).done();
    assert_eq!(delayed["value"]["to"], "bob");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_python_client_batches_fails_over_and_resumes_with_tokens_and_tls() {
    let Some(websockets) = websockets_wheel() else {
        return;
    };
    let folder = tempfile::tempdir().expect("temporary directory");
    let certs = format!("{}/certs", folder.path().display());
    grid(&["certs", "create-ca", "--dir", &certs]).done();
    grid(&[
        "certs",
        "create-node",
        "--name=node-1",
        "--address=127.0.0.1",
        "--dir",
        &certs,
    ])
    .done();
    let settings = format!(
        "[gateway.identity]\nmode = \"token\"\n[gateway.tls]\nlisten = \"127.0.0.1:0\"\n\
         certificate_file = \"{certs}/node-1.crt\"\nkey_file = \"{certs}/node-1.key\"\n"
    );
    let config = format!("{}/grid.toml", folder.path().display());
    std::fs::write(&config, settings).expect("written");
    let data = folder.path().join("data");
    let running = Grid::up_with(&data, &["--no-database", "--nodes=1", "--config", &config]);
    deploy(&running, COUNTER, &[]);

    let mut python = Command::new(std::env::var("TEST_PYTHON").unwrap_or("python3".to_owned()));
    python
        .args(["-B", "-m", "unittest", "discover", "tests"])
        .current_dir(in_project("client/python"))
        .env("PYTHONPATH", websockets)
        .env("GRID_URL", running.gateway(0))
        .env("GRID_TLS_URL", text(&running.ready["tls_gateways"][0]))
        .env("GRID_CA", format!("{certs}/ca.crt"));
    run(&mut python, &data).await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lock_has_one_holder_across_a_stall_and_a_kill() {
    let Some(websockets) = websockets_wheel() else {
        return;
    };
    let mut tester = Command::new(in_project("scripts/tester"));
    tester
        .arg(grid_command().get_program())
        .args(["lock", "--short"])
        .env("PYTHONPATH", websockets);
    // The drill has its own timeouts, after which it stops its grid.
    let output = tester.output().await.expect("the tester starts");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
}
