//! Builds a unit's project with Cargo, and finds and reads its module.

use std::fs::{self, File};
use std::io::{IsTerminal as _, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::SystemTime;

use cli_shared::failure::Failure;
use processing_unit::units::limits::FILE_BYTES_MAX;
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{ChildStderr, Command};

use super::new::TARGET;

const RANDOMNESS_ADVICE: &str = "a unit cannot use the system's random numbers, because all replicas must agree. Take them \
     from the handler's context, and turn off uuid's features v4 and v7 and rand's default features. Do not turn on \
     `js` or `wasm_js`: the grid would refuse the module";
/// Texts in Cargo's output, each with its remedy.
const ADVICE: [(&str, &str); 3] = [
    ("could not compile `getrandom`", RANDOMNESS_ADVICE),
    ("could not compile `uuid`", RANDOMNESS_ADVICE),
    (
        "target may not be installed",
        "run `rustup target add wasm32-unknown-unknown`, then save again",
    ),
];

/// Copies Cargo's messages to standard error. Returns the remedy if they show a known problem.
async fn forward(messages: Option<ChildStderr>) -> Option<&'static str> {
    let (mut lines, mut advice) = (BufReader::new(messages?).split(b'\n'), None);
    while let Ok(Some(line)) = lines.next_segment().await {
        let line = String::from_utf8_lossy(&line);
        let known = ADVICE.iter().find(|(sign, _)| line.contains(*sign));
        advice = advice.or(known.map(|(_, remedy)| *remedy));
        // A failure to write there cannot be reported.
        let _ = writeln!(std::io::stderr(), "{line}");
    }
    advice
}

/// Runs a release build, and returns the module's path.
pub(super) async fn build(project: &Path, arguments: &[String]) -> anyhow::Result<PathBuf> {
    #[derive(Deserialize)]
    struct Artifact {
        filenames: Vec<PathBuf>,
    }

    let mut cargo = Command::new("cargo");
    cargo.current_dir(project).kill_on_drop(true);
    cargo.args(["build", "--release", "--target", TARGET]);
    cargo
        .arg("--message-format=json-render-diagnostics")
        .args(arguments);
    if std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none() {
        cargo.env("CARGO_TERM_COLOR", "always");
    }
    cargo
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = cargo.spawn().map_err(|error| {
        Failure::Usage(format!(
            "cannot run cargo: {error}; install Rust from https://rustup.rs"
        ))
    })?;
    let messages = child.stderr.take();
    let (advice, output) = tokio::join!(forward(messages), child.wait_with_output());
    let output = output?;
    if !output.status.success() {
        let advice = advice.unwrap_or("fix the errors above, and save again");
        return Err(Failure::BadInput(format!("the build failed: {advice}")).into());
    }
    let lines = output.stdout.split(|byte| *byte == b'\n');
    let modules: Vec<PathBuf> = lines
        .filter_map(|line| serde_json::from_slice::<Artifact>(line).ok())
        .flat_map(|artifact| artifact.filenames)
        .filter(|path| {
            is_module(path)
                && path
                    .parent()
                    .is_some_and(|folder| folder.ends_with("release"))
        })
        .collect();
    let [module] = &modules[..] else {
        let advice = "name the folder of one package with `crate-type = [\"cdylib\"]`";
        let count = modules.len();
        return Err(Failure::Usage(format!("the build made {count} modules: {advice}")).into());
    };
    Ok(module.clone())
}

fn is_module(path: &Path) -> bool {
    path.extension().is_some_and(|end| end == "wasm")
}

/// The source files of a build. Cargo lists them in a makefile rule beside the module, with escaped spaces.
pub(super) fn inputs(module: &Path) -> Vec<PathBuf> {
    let rule = fs::read_to_string(module.with_extension("d")).unwrap_or_default();
    let rule = rule.replace("\\ ", "\0");
    let words = rule.split_ascii_whitespace().skip(1);
    words
        .map(|word| PathBuf::from(word.replace('\0', " ")))
        .collect()
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).and_then(|file| file.modified()).ok()
}

/// The module of a project's release build. A build that is older than its sources is refused.
fn built_module(project: &Path) -> Result<PathBuf, Failure> {
    let build = format!(
        "run `cargo build --release --target {TARGET}` in the unit's folder, or name the .wasm file"
    );
    let target =
        std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| project.join("target"), PathBuf::from);
    let folder = target.join(TARGET).join("release");
    let paths = fs::read_dir(&folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    let modules: Vec<_> = paths.filter(|path| is_module(path)).collect();
    let [module] = &modules[..] else {
        return Err(Failure::Usage(format!(
            "{} has {} modules: {build}",
            folder.display(),
            modules.len()
        )));
    };
    let mut sources = inputs(module).into_iter();
    match sources.find(|source| modified(source) > modified(module)) {
        Some(source) => Err(Failure::Usage(format!(
            "{} has changed since the last build: {build}",
            source.display()
        ))),
        None => Ok(module.clone()),
    }
}

pub(super) fn read_module(path: &Path) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let read = File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
    match read.map_err(|error| format!("cannot be read: {error}")) {
        Ok(length) if length > FILE_BYTES_MAX => Err(format!(
            "is larger than {} MiB, the limit for a module: build it with --release",
            FILE_BYTES_MAX >> 20
        )),
        other => other,
    }
    .map_err(|reason| Failure::BadInput(format!("{} {reason}", path.display())))?;
    Ok(bytes)
}

/// Reads a module file, or the release build of a project folder.
pub(super) fn module_at(path: &Path) -> Result<Vec<u8>, Failure> {
    match path.is_dir() {
        true => read_module(&built_module(path)?),
        false => read_module(path),
    }
}
