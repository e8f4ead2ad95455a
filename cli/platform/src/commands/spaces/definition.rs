//! `grid space create`, `alter`, `limits` and `drop`.

use std::path::PathBuf;

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::with_commas;
use processing_unit::units::spaces::Definition;
use serde_json::{Value, json};

use super::admin::SpaceName;
use super::files::text::read_json;
use super::listings::notes;
use crate::commands::units::changes::{Started, Subject, Waivers, wait};
use crate::commands::units::limits::{change_and_show, size};
use crate::common::confirm::confirm;
use crate::common::time_format::lifetime_ms;

#[derive(Debug, Args)]
pub(crate) struct Settings {
    #[command(flatten)]
    space: SpaceName,
    /// Add an index, such as user.id or status,priority; repeatable
    #[arg(long, value_name = "FIELDS")]
    index: Vec<String>,
    /// Default lifetime of entries, such as 90s, 30m, 12h or 7d
    #[arg(long, value_name = "TIME", value_parser = lifetime_ms)]
    ttl: Option<u64>,
    /// JSON Schema that written values must follow
    #[arg(long, value_name = "FILE")]
    schema: Option<PathBuf>,
    /// All roles that may read, query and watch; '' for none
    #[arg(long, value_name = "ROLES")]
    read: Vec<String>,
    /// All roles that may write and delete
    #[arg(long, value_name = "ROLES")]
    write: Vec<String>,
    /// All roles that may take
    #[arg(long, value_name = "ROLES")]
    take: Vec<String>,
    /// Each user's rights to the keys that begin with their ID: read, write, take
    #[arg(long, value_name = "RIGHTS")]
    owner: Vec<String>,
    /// Bytes of one owner in a partition; 0 for a 32nd of the space's budget
    #[arg(long, value_name = "SIZE", value_parser = size)]
    owner_bytes: Option<u64>,
    /// Failed attempts after which a job is dead; 0 for no limit
    #[arg(long, value_name = "N")]
    attempts: Option<u32>,
    /// When full, remove the oldest entries; only at creation
    #[arg(long)]
    evict: bool,
    /// Publish changes, with their values, through `grid export`
    #[arg(long)]
    export: bool,
    /// Changes that SQL keeps: all (at first; none with --evict), none, or days such as 7d
    #[arg(long, value_name = "TIME", value_parser = history)]
    history: Option<History>,
    /// Keep entries and history out of SQL; only at creation
    #[arg(long)]
    no_sql: bool,
}

/// See [`Definition::history_days`].
#[derive(Clone, Copy, Debug)]
struct History(Option<u16>);

fn history(text: &str) -> Result<History, &'static str> {
    match text {
        "all" => Ok(History(None)),
        "none" | "0" => Ok(History(Some(0))),
        _ => text
            .strip_suffix('d')
            .and_then(|days| days.parse().ok())
            .map(|days| History(Some(days)))
            .ok_or("write all, none, or up to 65535 whole days, such as 7d"),
    }
}

#[derive(Debug, Args)]
pub(crate) struct AlterArgs {
    #[command(flatten)]
    settings: Settings,
    /// Remove an index; repeatable
    #[arg(long, value_name = "FIELDS")]
    drop_index: Vec<String>,
    /// Remove the default lifetime; entries keep their deadlines
    #[arg(long, conflicts_with = "ttl")]
    no_ttl: bool,
    /// Remove the schema
    #[arg(long, conflicts_with = "schema")]
    no_schema: bool,
    /// Stop publishing changes
    #[arg(long, conflicts_with = "export")]
    no_export: bool,
    #[command(flatten)]
    waivers: Waivers,
}

#[derive(Debug, Args)]
pub(crate) struct LimitsArgs {
    #[command(flatten)]
    space: SpaceName,
    /// Budget of the space in each partition, such as 1GiB
    #[arg(long, alias = "unit-bytes", value_name = "SIZE", value_parser = size)]
    space_bytes: Option<u64>,
    /// Fuel per ms and partition for commands
    #[arg(long, value_name = "FUEL")]
    call_share: Option<u64>,
    /// Commands of one caller in an hour; 0 for no limit
    #[arg(long, value_name = "N")]
    quota_commands: Option<u64>,
    /// Bytes of those commands; 0 for no limit
    #[arg(long, value_name = "SIZE", value_parser = size)]
    quota_bytes: Option<u64>,
    /// Return the limits that are not given to their defaults
    #[arg(long)]
    reset: bool,
}

fn names(list: &str) -> Vec<String> {
    list.split(',')
        .map(str::trim)
        .filter(|name| !name.is_empty())
        .map(str::to_owned)
        .collect()
}

impl Settings {
    fn applied_to(&self, mut definition: Definition) -> anyhow::Result<Definition> {
        for index in &self.index {
            let fields = names(index);
            if !definition.indexes.contains(&fields) {
                definition.indexes.push(fields);
            }
        }
        definition.ttl_ms = self.ttl.or(definition.ttl_ms).filter(|ms| *ms > 0);
        definition.export |= self.export;
        definition.no_sql |= self.no_sql;
        definition.evict |= self.evict;
        definition.attempts = self
            .attempts
            .or(definition.attempts)
            .filter(|count| *count > 0);
        definition.owner_bytes = self
            .owner_bytes
            .or(definition.owner_bytes)
            .filter(|bytes| *bytes > 0);
        if let Some(History(days)) = self.history {
            if definition.no_sql && days != Some(0) {
                let message = "a space outside SQL has no history: leave out --history";
                return Err(Failure::Usage(message.to_owned()).into());
            }
            if definition.evict && days.is_none() {
                let message = "a space that evicts cannot keep all history: give --history in days";
                return Err(Failure::Usage(message.to_owned()).into());
            }
            definition.history_days = days;
        }
        if let Some(path) = &self.schema {
            definition.schema = Some(serde_json::from_str(read_json(path)?.as_str())?);
        }
        let roles = &mut definition.roles;
        for (given, list) in [
            (&self.read, &mut roles.read),
            (&self.write, &mut roles.write),
            (&self.take, &mut roles.take),
            (&self.owner, &mut roles.owner),
        ] {
            if !given.is_empty() {
                *list = names(&given.join(","));
                // Released scripts may use this name for a space's own role, so it is no error.
                if list.iter().any(|role| role == "service") {
                    eprintln!(
                        "warning: the role `service` grants limits, not rights: this admits only tokens with `SPACE:service`. \
                         Write it that way, or choose another name, such as `backend`"
                    );
                }
            }
        }
        Ok(definition)
    }
}

pub(super) async fn create(context: &Context, args: &Settings) -> anyhow::Result<()> {
    let body = json!({"definition": args.applied_to(Definition::default())?});
    change(
        context,
        &context.api()?,
        &args.space,
        ("/create", "created"),
        &body,
    )
    .await
}

pub(super) async fn alter(context: &Context, args: &AlterArgs) -> anyhow::Result<()> {
    let (api, space) = (context.api()?, &args.settings.space);
    let found = space.describe(&api).await?;
    let mut definition = found.active()?.clone();
    for index in &args.drop_index {
        let fields = names(index);
        if !definition.indexes.contains(&fields) {
            let message = format!(
                "there is no index `{index}`: see `grid space describe {}`",
                space.name
            );
            return Err(Failure::Usage(message).into());
        }
        definition.indexes.retain(|other| *other != fields);
    }
    definition.ttl_ms.take_if(|_| args.no_ttl);
    definition.schema.take_if(|_| args.no_schema);
    definition.export &= !args.no_export;
    // With the epoch, the grid refuses to overwrite another operator's change.
    let body = json!({
        "definition": args.settings.applied_to(definition)?,
        "epoch": found.epoch,
        "force": args.waivers.force,
        "allow": args.waivers.allow,
    });
    change(context, &api, space, ("/alter", "altered"), &body).await
}

pub(super) async fn remove(context: &Context, space: &SpaceName, yes: bool) -> anyhow::Result<()> {
    let api = context.api()?;
    let found = space.describe(&api).await?;
    let at_least = if found.unreachable.is_empty() {
        ""
    } else {
        "at least "
    };
    let effect = format!(
        "deletes `{}` with {at_least}{} entries",
        space.name,
        with_commas(found.entries)
    );
    confirm(context.output, yes, &effect).await?;
    change(
        context,
        &api,
        space,
        ("/drop", "dropped"),
        &json!({"epoch": found.epoch}),
    )
    .await
}

async fn change(
    context: &Context,
    api: &Api,
    space: &SpaceName,
    (route, verb): (&str, &str),
    body: &Value,
) -> anyhow::Result<()> {
    let name = &space.name;
    let started: Started = api.post(&space.path(route), body, None).await?;
    wait(context, api, Subject::Space, name, Some(started.epoch)).await?;
    let mut lines = vec![match started.changed {
        true => format!("{verb} {name}"),
        false => format!("{name} is unchanged"),
    }];
    lines.extend(
        started
            .forced
            .iter()
            .map(|reason| format!("forced: {reason}")),
    );
    // The change is complete, so the command succeeds even without the notes.
    if route != "/drop"
        && let Ok(found) = space.describe(api).await
    {
        lines.extend(notes(&found));
    }
    let result = json!({"space": name, "changed": started.changed, "forced": started.forced});
    context.output.result(&result, || lines.join("\n"))
}

pub(super) async fn limits(context: &Context, args: &LimitsArgs) -> anyhow::Result<()> {
    let limits = [
        ("unit_bytes", args.space_bytes, "each partition"),
        (
            "call_share",
            args.call_share,
            "fuel per ms and partition, once set",
        ),
        (
            "quota_commands",
            args.quota_commands,
            "one caller in an hour",
        ),
        ("quota_bytes", args.quota_bytes, "one caller in an hour"),
    ];
    change_and_show(
        context,
        Subject::Space,
        &args.space.name,
        &limits,
        args.reset,
    )
    .await
}
