//! Builds the examples and a new project as a user does, runs their tests, and deploys the results.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;

use super::{deploy, try_deploy};
use crate::support::{Grid, grid_command};

const TARGET: &str = "wasm32-unknown-unknown";

/// Uses the parts of the SDK that only a real module reaches. It stores values that fit their schema, but not their decoder.
const PICKY: &str = r#"
use spacegrid_sdk::prelude::*;
#[derive(Default, Serialize, Deserialize, JsonSchema)]
struct Even { #[serde(deserialize_with = "even")] n: u32 }
#[derive(Deserialize)]
struct Claims { team: Option<String> }
fn even<'de, D: serde::Deserializer<'de>>(from: D) -> std::result::Result<u32, D::Error> {
    Some(u32::deserialize(from)?).filter(|n| n % 2 == 0).ok_or_else(|| serde::de::Error::custom("odd"))
}
fn store(state: &mut Even, context: &mut Context, (): ()) -> Result<Vec<Option<String>>> {
    state.n = 1;
    context.put("good", &Even { n: 2 });
    context.put("bad", &Even { n: 3 });
    context.remove_subscriber("00000000-0000-4000-8000-000000000001");
    Ok(vec![context.claims::<Claims>()?.team])
}
unit! { name = "picky"; entity jar(Even) { command store for Anyone; collection rows(Even); } }
"#;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// `TEST_WASM_TOOLCHAIN` names the `bin` folder of another Rust, for machines whose own has no WebAssembly target.
fn tool(name: &str) -> Command {
    let mut command = Command::new(name);
    if let Ok(folder) = std::env::var("TEST_WASM_TOOLCHAIN") {
        let path = std::env::var("PATH").unwrap_or_default();
        command.env("PATH", format!("{folder}:{path}"));
        command.env_remove("RUSTC_WORKSPACE_WRAPPER");
    }
    // All projects share one build folder, so that their dependencies are compiled once.
    command.env("CARGO_TARGET_DIR", root().join("target/examples"));
    command.envs([("CARGO_INCREMENTAL", "0"), ("CARGO_PROFILE_DEV_DEBUG", "0")]);
    command.env_remove("RUSTFLAGS").env_remove("RUSTDOC");
    command
}

fn has_target() -> bool {
    let found = tool("rustc")
        .args(["--print", "target-libdir", "--target", TARGET])
        .output();
    found.is_ok_and(|found| Path::new(String::from_utf8_lossy(&found.stdout).trim()).is_dir())
}

fn cargo(project: &Path, arguments: &[&str]) {
    let output = tool("cargo")
        .current_dir(project)
        .args(arguments)
        // The Rust of `TEST_WASM_TOOLCHAIN` may be older than the SDK requires.
        .args(["--jobs=1", "--ignore-rust-version"])
        .output()
        .expect("cargo");
    let (out, errors) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    assert!(
        output.status.success(),
        "{}: {out}{errors}",
        project.display()
    );
    assert!(
        arguments[0] != "test" || !out.contains("running 0 tests"),
        "{out}"
    );
}

/// Returns the module.
fn build(project: &Path, library: &str, more: &[&str]) -> Vec<u8> {
    cargo(
        project,
        &[&["build", "--release", "--target", TARGET], more].concat(),
    );
    let module = root().join(format!("target/examples/{TARGET}/release/{library}.wasm"));
    std::fs::read(module).expect("built")
}

#[tokio::test]
async fn a_new_project_and_the_examples_build_pass_their_tests_and_deploy() {
    if !has_target() {
        return test_support::skip!("Rust has no WebAssembly target: rustup target add {TARGET}");
    }
    let folder = tempfile::tempdir().expect("temporary directory");
    let new = || {
        grid_command()
            .current_dir(folder.path())
            .args(["unit", "new", "serde"])
            .output()
            .expect("built")
    };
    assert!(new().status.success());
    assert!(String::from_utf8_lossy(&new().stderr).contains("choose another name"));
    // The new project is the counter example under another name, here that of one of its dependencies.
    let (project, parking) = (folder.path().join("serde"), root().join("examples/parking"));
    let counter = build(&project, "serde_unit", &[]);
    // The upgrade below also goes from one module interface to the other.
    let first = build(
        &parking,
        "parking",
        &["--locked", "--features=spacegrid-sdk/interface-1"],
    );
    let second = build(&parking, "parking", &["--locked", "--features=v2"]);
    // It shares its built dependencies with parking.
    let seats = build(&root().join("examples/seats"), "seats", &["--locked"]);
    cargo(&project, &["test"]);
    cargo(&root().join("examples/seats"), &["test", "--locked"]);
    cargo(&parking, &["test", "--locked", "--features=v2"]);
    std::fs::write(project.join("src/lib.rs"), PICKY).expect("written");
    let picky = build(&project, "serde_unit", &[]);

    let grid = Grid::up_with(&folder.path().join("data"), &["--nodes=1", "--no-database"]);
    let release = project.join(format!("target/{TARGET}/release"));
    let deploy_project = || {
        let mut command = grid_command();
        command
            .current_dir(&project)
            .env_remove("CARGO_TARGET_DIR")
            .arg("--data-dir")
            .arg(folder.path().join("data"));
        command.args(["unit", "deploy"]).output().expect("built")
    };
    assert!(String::from_utf8_lossy(&deploy_project().stderr).contains("cargo build --release"));
    std::fs::create_dir_all(&release).expect("made");
    std::fs::write(release.join("serde_unit.wasm"), counter).expect("written");
    assert!(deploy_project().status.success());
    let call = |arguments: &[&str]| grid.run(&[&["call"], arguments].concat()).done();
    assert_eq!(
        call(&["serde/counter/a", "add", "--with", r#"{"amount": 2}"#]),
        json!({"value": 2})
    );
    assert_eq!(call(&["serde/counter/a", "get"]), json!({"value": 2}));

    deploy(&grid, &first, &["--webhook=full="]);
    call(&[
        "parking/garage/a",
        "open",
        "--with",
        r#"{"name": "A", "spaces": 3, "hold_seconds": 600}"#,
    ]);
    call(&["parking/garage/a", "hold", "--with", r#"{"plate": "B 1"}"#]);
    assert_eq!(deploy(&grid, &second, &[])["version"], 2);
    assert_eq!(call(&["parking/garage/a", "overview"])["free"], 2);

    deploy(&grid, &seats, &["--service=payments="]);
    assert_eq!(call(&["seats/show/a", "terms"])["seats"], 0);

    deploy(&grid, &picky, &[]);
    assert_eq!(call(&["picky/jar/a", "store"]), json!([null]));
    let report = try_deploy(&grid, &picky, &["--dry-run"]).json;
    for part in ["jar", "jar/rows"] {
        assert_eq!(report["findings"]["fails"][part]["count"], 1, "{report}");
    }
    grid.stop().await;
}
