//! `grid unit list` and `grid unit describe`.

use cli_shared::context::Context;
use cli_shared::output::{comma_separated, table, with_commas};
use processing_unit::Moment;
use processing_unit::units::manifest::{ItemManifest, Manifest};
use processing_unit::units::{Audience, Description, Kind, VersionInfo, webhook_receiver};
use serde_json::Value;

use super::changes::{description, progress_text};
use crate::doctor::{ListedUnit, UnitListing};

/// The length of a digest in tables.
const DIGEST_CHARS: usize = 12;

pub(super) async fn list(context: &Context) -> anyhow::Result<()> {
    let list: UnitListing = context.api()?.get("/admin/v1/units").await?;
    context.output.result(&list, || list_text(&list))
}

fn list_text(list: &UnitListing) -> String {
    let mut rows = table([
        "unit", "version", "entities", "bytes", "calls", "failures", "timers", "messages",
    ]);
    let mut notes = String::new();
    for ListedUnit {
        status, pending, ..
    } in &list.units
    {
        let unit = &status.unit;
        let version = status
            .version
            .map_or("-".to_owned(), |version| version.to_string());
        let figures = [
            status.entities,
            status.bytes,
            status.calls,
            status.failures,
            status.timers,
            status.messages,
        ];
        rows.add_row(
            [unit.clone(), version]
                .into_iter()
                .chain(figures.map(with_commas)),
        );
        if let Some(pending) = pending {
            notes += &format!("\n{unit}: {}", progress_text(pending));
        }
        if status.unmigrated > 0 {
            notes += &format!(
                "\n{unit}: {} entities are not migrated yet",
                with_commas(status.unmigrated)
            );
        }
        if status.failed > 0 {
            let failed = with_commas(status.failed);
            notes += &format!(
                "\n{unit}: {failed} timers, messages and webhooks have failed: see `grid unit failed {unit}`"
            );
        }
    }
    if !list.unreachable.is_empty() {
        notes += &format!(
            "\nthe partitions {:?} did not answer, and are not counted",
            list.unreachable
        );
    }
    match list.units.is_empty() {
        true => format!("no unit is deployed: start with `grid unit new NAME`{notes}"),
        false => format!("{rows}{notes}"),
    }
}

pub(super) async fn describe(context: &Context, unit: &str) -> anyhow::Result<()> {
    let found = description(&context.api()?, unit).await?;
    context
        .output
        .result(&found, || description_text(unit, &found))
}

fn short(digest: &str) -> &str {
    digest.get(..DIGEST_CHARS).unwrap_or(digest)
}

fn description_text(unit: &str, found: &Description) -> String {
    let mut parts: Vec<String> = found.pending.iter().map(progress_text).collect();
    parts.extend(found.active.iter().map(|active| version_text(unit, active)));
    let mut history = table(["time", "action", "version", "module", "operator"]);
    for entry in &found.history {
        let (at, digest) = (
            Moment(entry.at).to_string(),
            short(&entry.digest).to_owned(),
        );
        history.add_row([
            at,
            entry.action.clone(),
            entry.version.to_string(),
            digest,
            entry.by.to_string(),
        ]);
    }
    parts.push(history.to_string());
    parts.extend(
        found
            .previous
            .iter()
            .map(|previous| format!("a rollback returns to version {}", previous.version)),
    );
    parts.join("\n\n")
}

/// The names of an object schema's fields.
fn fields(schema: &Value) -> String {
    let names = schema["properties"].as_object().into_iter().flatten();
    comma_separated(names.map(|(name, _)| name))
}

fn item_notes(one: &ItemManifest) -> String {
    let item = &one.item;
    match (item.versions, item.audience) {
        (Some((from, to)), _) => format!("from {from} to {to}"),
        (None, Audience::Exported) => "exported".to_owned(),
        (None, Audience::Private) => "private".to_owned(),
        (None, Audience::Watchers) => comma_separated(item.roles.iter().map(|role| role.name())),
    }
}

fn version_text(unit: &str, active: &VersionInfo) -> String {
    let (version, kib) = (active.version, active.module_bytes >> 10);
    let mut text = format!(
        "{unit}, version {version}: module {}, {kib} KiB",
        short(&active.digest)
    );
    for entity in Manifest::parse(&active.manifest)
        .iter()
        .flat_map(|manifest| &manifest.entities)
    {
        let mut rows = table(["kind", "name", "access", "fields"]);
        for one in &entity.items {
            let kind: Kind = one.item.kind;
            let schema = if kind.has_callers() {
                &one.input
            } else {
                &one.data
            };
            rows.add_row([
                kind.name().to_owned(),
                one.item.name.clone(),
                item_notes(one),
                fields(schema),
            ]);
        }
        let views: Vec<_> = entity
            .views()
            .map(|(view, _, _)| format!("unit_{unit}.{view}"))
            .collect();
        text += &format!(
            "\n\n{unit}/{}/ID, state version {}; in SQL: {}\n{rows}",
            entity.name,
            entity.state_version,
            views.join(", ")
        );
    }
    for (name, url) in &active.webhooks {
        text += &match url.is_empty() {
            true => format!("\n\nwebhook {name} is turned off"),
            false => format!(
                "\n\nwebhook {name} goes to {url}\nits secret: grid outbox secret {}",
                webhook_receiver(unit, name)
            ),
        };
    }
    text
}
