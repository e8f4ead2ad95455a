//! `grid load`: replaces this process with the load generator, which is the separate binary `grid-load`.
//!
//! It receives the whole command line unchanged, and accepts the same global options before `load`. `./up` does not build it,
//! since few users need it; in a source checkout it is built on first use.

use std::ffi::OsString;
use std::io::{ErrorKind, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::Context as _;
use clap::Args;
use cli_shared::programs::{GRID_LOAD, current_exe};

/// `grid load …`
#[derive(Debug, Args)]
pub(crate) struct LoadArgs {
    /// Scenario and options: see `grid load --help`
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "…")]
    _words: Vec<OsString>,
}

/// Whether the command line is `grid help load …`, which only the load generator can answer.
pub(crate) fn is_help_request() -> bool {
    std::env::args_os().skip(1).take(2).eq(["help", "load"])
}

/// Executes the load generator in place of this process. Returns only on failure.
pub(crate) fn exec(features: &[(&str, bool)]) -> anyhow::Result<()> {
    let program = match GRID_LOAD.find() {
        Ok(program) => program,
        Err(missing) => {
            let own = current_exe()?;
            if !Checkout::of(&own).map_or(Ok(false), |checkout| checkout.build(features))? {
                return Err(missing);
            }
            GRID_LOAD.find()?
        }
    };
    let mut arguments = std::env::args_os();
    let mut command = Command::new(&program);
    if let Some(name) = arguments.next() {
        command.arg0(name);
    }
    let error = command.args(arguments).exec();
    anyhow::bail!("cannot start {}: {error}", program.display())
}

/// The source checkout of a binary that is still in cargo's `target/<profile>/`.
struct Checkout {
    root: PathBuf,
    profile: String,
}

impl Checkout {
    fn of(program: &Path) -> Option<Self> {
        let folder = program.parent()?;
        let target = folder.parent()?;
        let root = target.parent()?;
        let profile = match folder.file_name()?.to_str()? {
            "debug" => "dev",
            name => name,
        };
        let is_checkout = target.ends_with("target") && root.join("benches/Cargo.toml").is_file();
        is_checkout.then(|| Self {
            root: root.to_owned(),
            profile: profile.to_owned(),
        })
    }

    /// Builds the load generator next to this binary. Returns `false` if cargo is not installed.
    fn build(&self, features: &[(&str, bool)]) -> anyhow::Result<bool> {
        let mut cargo = Command::new("cargo");
        let features = features.iter().filter(|(_, is_on)| *is_on);
        // Selecting this binary's package and features too makes cargo reuse the dependencies already compiled for it.
        cargo
            .args(["build", "--locked", "--package", "grid-cli"])
            .args(["--package", "benches", "--bin", "grid-load"])
            .args(["--profile", &self.profile, "--target-dir", "target"])
            .arg("--no-default-features")
            .args(features.map(|(name, _)| format!("--features={name}")))
            .current_dir(&self.root)
            .stdin(Stdio::null())
            // Standard output is reserved for the load test's results.
            .stdout(Stdio::null());
        let mut cargo = match cargo.spawn() {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
            started => started.context("cannot start cargo")?,
        };
        // Standard error may be closed.
        let _ = writeln!(
            std::io::stderr(),
            "the load generator is built first, which takes a while and is done once"
        );
        let status = cargo.wait().context("cannot wait for cargo")?;
        anyhow::ensure!(
            status.success(),
            "the load generator could not be built: see cargo's output above"
        );
        Ok(true)
    }
}
