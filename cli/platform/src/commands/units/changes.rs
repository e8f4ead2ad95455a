//! `grid unit deploy`, `rollback` and `remove`.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use processing_unit::units::{Description, Progress, VersionInfo, check_name};
use serde::Deserialize;
use serde_json::{Value, json};

use super::args::DestructiveArgs;
use super::cargo::module_at;
use crate::common::confirm::{confirm, is_interactive};
use crate::doctor::UnitListing;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The command stops waiting for a change that has made no progress for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(120);

/// Units and spaces change through the same steps, under different routes.
#[derive(Clone, Copy)]
pub(crate) enum Subject {
    Unit,
    Space,
}

impl Subject {
    pub(super) const fn noun(self) -> &'static str {
        match self {
            Self::Unit => "unit",
            Self::Space => "space",
        }
    }

    pub(super) fn path(self, name: &str) -> String {
        format!("/admin/v1/{}s/{name}", self.noun())
    }
}

/// The part of a description that a change needs.
#[derive(Deserialize)]
struct State {
    epoch: u64,
    pending: Option<Progress>,
    active: Option<VersionInfo>,
}

#[derive(Deserialize)]
pub(crate) struct Started {
    /// Empty for a space.
    #[serde(default)]
    unit: String,
    pub(crate) epoch: u64,
    pub(crate) changed: bool,
    pub(crate) forced: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct DeployArgs {
    /// The .wasm file, or a project folder with a release build [default: the current folder]
    path: Option<PathBuf>,
    /// Change nothing: try the module on a copy of the stored values, and report those that would fail or lose data
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    options: DeployOptions,
}

#[derive(Debug, Args)]
pub(crate) struct DeployOptions {
    /// Where a declared webhook goes; an empty URL turns it off. Later versions keep the URL
    #[arg(long, value_name = "NAME=URL", value_parser = assignment)]
    webhook: Vec<String>,
    /// The same for the requests to a declared service
    #[arg(long, value_name = "NAME=URL", value_parser = assignment)]
    service: Vec<String>,
    #[command(flatten)]
    waivers: Waivers,
}

#[derive(Debug, Args)]
pub(crate) struct Waivers {
    /// Accept these classes of breaking changes: api, access, tasks, data
    #[arg(long, value_name = "CLASS", value_delimiter = ',')]
    pub(crate) allow: Vec<String>,
    /// Accept all breaking changes, also those that may lose stored data
    #[arg(long)]
    pub(crate) force: bool,
}

fn assignment(text: &str) -> Result<String, String> {
    let (name, _) = text.split_once('=').ok_or("write it as NAME=URL")?;
    check_name(name).map(|()| text.to_owned())
}

pub(super) async fn deploy(context: &Context, args: DeployArgs) -> anyhow::Result<()> {
    let module = module_at(&args.path.unwrap_or_else(|| PathBuf::from(".")))?;
    if args.dry_run {
        let (path, waivers) = (deployment_path(&args.options), &args.options.waivers);
        let allows_loss = waivers.force || waivers.allow.iter().any(|class| class == "data");
        return Box::pin(super::dry_run::run(context, &module, &path, allows_loss)).await;
    }
    upload(context, &context.api()?, &module, &args.options).await
}

/// Deploys a module, waits until it is active, and prints the result.
pub(super) async fn upload(
    context: &Context,
    api: &Api,
    module: &[u8],
    options: &DeployOptions,
) -> anyhow::Result<()> {
    let started = api.send(&deployment_path(options), module).await?;
    finish(context, api, started, "deployed").await
}

fn deployment_path(options: &DeployOptions) -> String {
    let query = form_urlencoded::Serializer::new(String::new())
        .append_pair("force", &options.waivers.force.to_string())
        .extend_pairs(options.waivers.allow.iter().map(|class| ("allow", class)))
        .extend_pairs(options.webhook.iter().map(|pair| ("webhook", pair)))
        .extend_pairs(options.service.iter().map(|pair| ("service", pair)))
        .finish();
    format!("/admin/v1/units?{query}")
}

pub(super) async fn description(api: &Api, unit: &str) -> anyhow::Result<Description> {
    let found: Description = api.get(&format!("/admin/v1/units/{unit}")).await?;
    if let Some(active) = &found.active {
        let manifest: Value = serde_json::from_str(active.manifest.as_str())?;
        if manifest["space"].is_object() {
            let advice = format!("`{unit}` is a space, not a unit: see `grid space --help`");
            return Err(Failure::Usage(advice).into());
        }
    }
    Ok(found)
}

pub(super) async fn start(
    api: &Api,
    subject: Subject,
    unit: &str,
    action: &str,
    mut options: Value,
) -> anyhow::Result<Started> {
    let path = subject.path(unit);
    options["epoch"] = api.get::<State>(&path).await?.epoch.into();
    api.post(&format!("{path}/{action}"), &options, None).await
}

pub(super) async fn roll_back(
    context: &Context,
    unit: &str,
    waivers: &Waivers,
) -> anyhow::Result<()> {
    let (api, mut options) = (context.api()?, json!({"force": waivers.force}));
    // The gateways of older builds do not know the field.
    if !waivers.allow.is_empty() {
        options["allow"] = json!(waivers.allow);
    }
    let started = start(&api, Subject::Unit, unit, "rollback", options).await?;
    finish(context, &api, started, "rolled back").await
}

pub(super) async fn remove(context: &Context, args: DestructiveArgs) -> anyhow::Result<()> {
    let (api, unit) = (context.api()?, &args.unit.name);
    description(&api, unit).await?;
    let mut effect = format!("deletes `{unit}` with all its entities");
    if !args.yes && is_interactive(context.output) {
        let list: UnitListing = api.get("/admin/v1/units").await?;
        let mut statuses = list.units.iter().map(|listed| &listed.status);
        if let Some(status) = statuses.find(|status| status.unit == *unit) {
            let at_least = if list.unreachable.is_empty() {
                ""
            } else {
                "at least "
            };
            effect = format!(
                "deletes `{unit}` with {at_least}{} entities, {} timers and {} messages",
                status.entities, status.timers, status.messages
            );
        }
    }
    confirm(context.output, args.yes, &effect).await?;
    let started = start(&api, Subject::Unit, unit, "remove", json!({})).await?;
    finish(context, &api, started, "removed").await
}

pub(crate) fn progress_text(progress: &Progress) -> String {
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

/// Waits until the change with this epoch, or every change, is complete. Returns a unit's active version, if it has one.
pub(crate) async fn wait(
    context: &Context,
    api: &Api,
    subject: Subject,
    unit: &str,
    epoch: Option<u64>,
) -> anyhow::Result<Option<u32>> {
    let bar = context.output.bar(1, "partitions");
    let (mut steps, mut progressed_at) = (0, Instant::now());
    let result = loop {
        let now = match api.get::<State>(&subject.path(unit)).await {
            Ok(now) => now,
            Err(error) if Failure::is_not_found(&error) => break Ok(None),
            Err(error) => break Err(error),
        };
        let Some(pending) = now
            .pending
            .as_ref()
            .filter(|pending| epoch.is_none_or(|epoch| pending.epoch == epoch))
        else {
            break Ok(now.active.map(|active| active.version));
        };
        let done = u64::from(pending.staged + pending.activated);
        if done > steps {
            (steps, progressed_at) = (done, Instant::now());
        }
        if progressed_at.elapsed() > STALL_TIMEOUT {
            let message = format!(
                "{}. The grid finishes it by itself: see `grid {} describe {unit}` and `grid doctor`",
                progress_text(pending),
                subject.noun(),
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
    let version = wait(
        context,
        api,
        Subject::Unit,
        &started.unit,
        Some(started.epoch),
    )
    .await?;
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
