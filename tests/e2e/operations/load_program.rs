//! `grid load` runs a separate executable next to `grid`, transparently to the user.

use std::fs;
use std::process::{Command, Output};

use tempfile::TempDir;

use crate::support::{grid, grid_command};

fn help(arguments: &[&str]) -> String {
    let output = grid_command().args(arguments).output();
    let output = output.expect("the binary is built");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn the_load_generator_takes_the_command_line_as_it_was_typed() {
    let measurements = help(&["load", "--help"]);
    assert!(
        measurements.contains("Usage: grid load [OPTIONS] <COMMAND>"),
        "{measurements}"
    );
    assert_eq!(help(&["help", "load"]), measurements);
    assert!(
        help(&["--help"]).contains("\n  load "),
        "the help lists load"
    );

    let unknown = grid(&["load", "nonsense"]);
    assert_eq!(unknown.code, 2, "{unknown:?}");
    assert!(
        unknown
            .errors
            .contains("unrecognized subcommand 'nonsense'"),
        "{unknown:?}"
    );
    // The options for the grid's location and the output format may come before or after `load`.
    let folder = tempfile::tempdir().expect("temporary directory");
    let path = folder.path().to_str().expect("a plain path");
    for arguments in [
        &["--data-dir", path, "load", "idle"][..],
        &["load", "--data-dir", path, "idle"],
        &["load", "idle", "--json", "--data-dir", path],
        &["--data-dir=elsewhere", "load", "idle", "--data-dir", path],
    ] {
        let nowhere = grid(arguments);
        assert_eq!(nowhere.code, 3, "{arguments:?}: {nowhere:?}");
        let message = nowhere.json["error"]["message"].as_str();
        assert!(
            message.is_some_and(|text| text.contains(path)),
            "{nowhere:?}"
        );
    }
}

/// A folder in which `target/release/` holds nothing but `grid`.
struct BuildFolder {
    folder: TempDir,
}

impl BuildFolder {
    fn new() -> Self {
        let folder =
            tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("temporary directory");
        let release = folder.path().join("target/release");
        fs::create_dir_all(&release).expect("a folder");
        fs::hard_link(env!("CARGO_BIN_EXE_grid"), release.join("grid")).expect("one file system");
        fs::create_dir(folder.path().join("programs")).expect("a folder");
        Self { folder }
    }

    /// Adds the source files that `grid` looks for.
    fn with_sources(self) -> Self {
        fs::create_dir(self.folder.path().join("benches")).expect("a folder");
        fs::write(self.folder.path().join("benches/Cargo.toml"), "").expect("written");
        self
    }

    /// Installs a fake `cargo` that records its arguments in `calls`, and then runs `script`.
    fn with_cargo(self, script: &str) -> Self {
        let text = self.folder.path().join("cargo.sh");
        let source = format!("#!/bin/sh\necho \"$*\" >>calls\n{script}\n");
        fs::write(&text, source).expect("written");
        // Another process writes the executable. A file that this process has written may still be open in a child of another test,
        // and would then fail to start.
        let installed = Command::new("install")
            .arg("--mode=755")
            .args([&text, &self.folder.path().join("programs/cargo")])
            .status();
        assert!(installed.expect("install").success());
        self
    }

    fn load(&self) -> Output {
        let folder = self.folder.path();
        Command::new(folder.join("target/release/grid"))
            .args(["load", "onsale"])
            .env("PATH", folder.join("programs"))
            .output()
            .expect("grid runs")
    }

    fn calls(&self) -> String {
        fs::read_to_string(self.folder.path().join("calls")).unwrap_or_default()
    }
}

/// Asserts that the output explains in one line how to build the program.
fn assert_explains_how_to_build(output: &Output) {
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(
        text.contains("cargo build") && text.contains("-p benches"),
        "{text}"
    );
    assert_eq!(text.lines().count(), 1, "{text}");
}

#[test]
fn in_a_checkout_the_load_generator_is_built_on_first_use() {
    let grid_load = "#!/bin/sh\necho measured $*";
    let script = format!(
        "PATH=/usr/bin:/bin\necho noise\necho '{grid_load}' >target/release/grid-load\n\
         chmod +x target/release/grid-load"
    );
    let checkout = BuildFolder::new().with_sources().with_cargo(&script);
    let first = checkout.load();
    assert_eq!(first.stdout, b"measured load onsale\n", "{first:?}");
    let stderr = String::from_utf8_lossy(&first.stderr);
    assert!(stderr.contains("is built first"), "{stderr}");
    let embedded = match cfg!(feature = "embedded-postgres") {
        true => " --features=embedded-postgres",
        false => "",
    };
    let calls = format!(
        "build --locked --package grid-cli --package benches --bin grid-load --profile release \
         --target-dir target --no-default-features --features=apps --features=jemalloc{embedded}\n"
    );
    assert_eq!(checkout.calls(), calls);

    let second = checkout.load();
    assert_eq!(second.stdout, first.stdout);
    assert_eq!(second.stderr, b"", "{second:?}");
    assert_eq!(
        checkout.calls(),
        calls,
        "an existing program is not rebuilt"
    );
}

#[test]
fn a_failed_build_of_the_load_generator_fails_the_command() {
    let checkout = BuildFolder::new().with_sources().with_cargo("exit 101");
    let output = checkout.load();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(text.contains("could not be built"), "{text}");
}

#[test]
fn grid_load_prints_build_instructions_if_it_cannot_build_the_generator() {
    let without_sources = BuildFolder::new().with_cargo("exit 1");
    assert_explains_how_to_build(&without_sources.load());
    assert_eq!(without_sources.calls(), "");

    let without_cargo = BuildFolder::new().with_sources();
    assert_explains_how_to_build(&without_cargo.load());
}
