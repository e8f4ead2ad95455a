//! `grid unit deploy`, `rollback` and `remove`.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use processing_unit::units::limits::FILE_BYTES_MAX;
use processing_unit::units::{Description, Progress};
use serde::Deserialize;
use serde_json::json;

use super::new::TARGET;
use super::{DeployArgs, DestructiveArgs};
use crate::common::confirm::confirm;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The command stops waiting for a change that has made no progress for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Deserialize)]
struct Started {
    unit: String,
    epoch: u64,
    changed: bool,
    forced: Vec<String>,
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
    let modules: Vec<_> = paths
        .filter(|path| path.extension().is_some_and(|end| end == "wasm"))
        .collect();
    let [module] = &modules[..] else {
        return Err(Failure::Usage(format!(
            "{} has {} modules: {build}",
            folder.display(),
            modules.len()
        )));
    };
    // Cargo lists a build's sources in a makefile rule beside it.
    let rule = fs::read_to_string(module.with_extension("d")).unwrap_or_default();
    let mut sources = rule.split_whitespace().skip(1).map(Path::new);
    match sources.find(|source| modified(source) > modified(module)) {
        Some(source) => Err(Failure::Usage(format!(
            "{} has changed since the last build: {build}",
            source.display()
        ))),
        None => Ok(module.clone()),
    }
}

fn read_module(path: &Path) -> Result<Vec<u8>, Failure> {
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

pub(super) async fn deploy(context: &Context, args: DeployArgs) -> anyhow::Result<()> {
    let path = args.path.unwrap_or_else(|| PathBuf::from("."));
    let module = match path.is_dir() {
        true => read_module(&built_module(&path)?)?,
        false => read_module(&path)?,
    };
    let options = form_urlencoded::Serializer::new(String::new())
        .append_pair("force", &args.force.to_string())
        .extend_pairs(
            args.webhook
                .iter()
                .map(|assignment| ("webhook", assignment)),
        )
        .finish();
    let api = context.api()?;
    let started = api
        .send(&format!("/admin/v1/units?{options}"), &module)
        .await?;
    finish(context, &api, started, "deployed").await
}

pub(super) async fn description(api: &Api, unit: &str) -> anyhow::Result<Description> {
    api.get(&format!("/admin/v1/units/{unit}")).await
}

async fn start(api: &Api, unit: &str, action: &str, force: bool) -> anyhow::Result<Started> {
    let options = json!({"epoch": description(api, unit).await?.epoch, "force": force});
    api.post(&format!("/admin/v1/units/{unit}/{action}"), &options, None)
        .await
}

pub(super) async fn roll_back(context: &Context, unit: &str, force: bool) -> anyhow::Result<()> {
    let api = context.api()?;
    let started = start(&api, unit, "rollback", force).await?;
    finish(context, &api, started, "rolled back").await
}

pub(super) async fn remove(context: &Context, args: DestructiveArgs) -> anyhow::Result<()> {
    let (api, unit) = (context.api()?, &args.unit.name);
    description(&api, unit).await?;
    let effect = format!("deletes `{unit}` with all its entities");
    confirm(context.output, args.yes, &effect).await?;
    let started = start(&api, unit, "remove", false).await?;
    finish(context, &api, started, "removed").await
}

pub(super) fn progress_text(progress: &Progress) -> String {
    let Progress {
        action,
        partitions,
        staged,
        activated,
        waits_for,
        ..
    } = progress;
    format!(
        "{action}: stored in {staged} and applied in {activated} of {partitions} partitions; waits for {waits_for:?}"
    )
}

/// Waits until a change is complete. Returns the unit's description, or `None` once the unit is gone.
async fn wait(
    context: &Context,
    api: &Api,
    started: &Started,
) -> anyhow::Result<Option<Description>> {
    let bar = context.output.bar(1, "partitions");
    let (mut steps, mut progressed_at) = (0, Instant::now());
    let result = loop {
        let now = match description(api, &started.unit).await {
            Ok(now) => now,
            Err(error) if Failure::is_not_found(&error) => break Ok(None),
            Err(error) => break Err(error),
        };
        let Some(pending) = now
            .pending
            .as_ref()
            .filter(|pending| pending.epoch == started.epoch)
        else {
            break Ok(Some(now));
        };
        let done = u64::from(pending.staged + pending.activated);
        if done > steps {
            (steps, progressed_at) = (done, Instant::now());
        }
        if progressed_at.elapsed() > STALL_TIMEOUT {
            let message = format!(
                "{}. The grid finishes it by itself: see `grid unit describe {}` and `grid doctor`",
                progress_text(pending),
                started.unit
            );
            break Err(Failure::refused("unavailable", message).into());
        }
        bar.set_length(2 * u64::from(pending.partitions));
        bar.set_position(steps);
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    bar.finish_and_clear();
    result
}

async fn finish(context: &Context, api: &Api, started: Started, verb: &str) -> anyhow::Result<()> {
    let version = wait(context, api, &started)
        .await?
        .and_then(|now| Some(now.active?.version));
    let Started {
        unit,
        changed,
        forced,
        ..
    } = started;
    let result = json!({"unit": unit, "version": version, "changed": changed, "forced": forced});
    context.output.result(&result, || {
        let mut text = match (version, changed) {
            (None, _) => format!("removed {unit}"),
            (Some(version), true) => format!("{verb} {unit}: version {version} is active"),
            (Some(version), false) => {
                format!("{unit} is unchanged: version {version} is this module")
            }
        };
        for reason in &forced {
            text += &format!("\nforced: {reason}");
        }
        text
    })
}
