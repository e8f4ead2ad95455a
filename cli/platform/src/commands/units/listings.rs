//! `grid unit list` and `grid unit describe`.

use cli_shared::context::Context;
use cli_shared::output::{comma_separated, table, with_commas};
use indicatif::HumanBytes;
use processing_unit::Moment;
use processing_unit::units::manifest::{ItemManifest, Manifest};
use processing_unit::units::{
    Audience, Description, Kind, UnitStatus, VersionInfo, webhook_receiver,
};
use serde::Serialize;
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
        "unit", "version", "entities", "bytes", "calls", "failures", "timers", "messages", "budget",
    ]);
    let mut notes = String::new();
    for listed in &list.units {
        let status = &listed.status;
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
                .chain(figures.map(with_commas))
                .chain([format!("{} %", listed.budget_percent())]),
        );
        if let Some(pending) = &listed.pending {
            notes += &format!("\n{unit}: {}", progress_text(pending));
        }
        for note in status_notes(status) {
            notes += &format!("\n{unit}: {note}");
        }
    }
    notes += &unreachable_note(&list.unreachable);
    match list.units.is_empty() {
        true if !list.unreachable.is_empty() => format!("the list of units is incomplete{notes}"),
        true => format!("no unit is deployed: start with `grid unit new NAME`{notes}"),
        false => format!("{rows}{notes}"),
    }
}

/// The unit's unfinished and failed work.
fn status_notes(status: &UnitStatus) -> Vec<String> {
    let mut notes = Vec::new();
    let mut note = |count: u64, text: &str| {
        notes.extend((count > 0).then(|| format!("{} {text}", with_commas(count))));
    };
    note(status.unmigrated, "entities are not migrated yet");
    note(status.unmigrated_rows, "rows are not migrated yet");
    note(
        status.deleting,
        "rows of deleted entities are not freed yet",
    );
    note(status.requests, "requests wait for their answers");
    for (name, index) in &status.indexes {
        let entries = with_commas(index.entries);
        note(
            index.unfilled,
            &format!("partitions still fill the index {name}, which has {entries} rows so far"),
        );
        note(
            index.skipped,
            &format!("rows are missing from the index {name}: see `grid doctor`"),
        );
    }
    note(
        status.failed,
        &format!("tasks have failed: see `grid unit failed {}`", status.unit),
    );
    notes
}

fn usage_text(listed: &ListedUnit) -> String {
    let status = &listed.status;
    let mut lines = vec![format!(
        "{} entities take {}; the fullest partition has used {} % of its {}",
        with_commas(status.entities),
        HumanBytes(status.bytes),
        listed.budget_percent(),
        HumanBytes(status.limits.unit_bytes())
    )];
    lines.extend(status_notes(status));
    lines.join("\n")
}

pub(super) async fn describe(context: &Context, unit: &str) -> anyhow::Result<()> {
    #[derive(Serialize)]
    struct Described<'a> {
        #[serde(flatten)]
        description: &'a Description,
        status: Option<&'a UnitStatus>,
        unreachable: &'a [u32],
    }

    let api = context.api()?;
    let found = description(&api, unit).await?;
    let list: UnitListing = api.get("/admin/v1/units").await?;
    let listed = list.units.iter().find(|one| one.status.unit == unit);
    let described = Described {
        description: &found,
        status: listed.map(|listed| &listed.status),
        unreachable: &list.unreachable,
    };
    context.output.result(&described, || {
        let usage = listed.map(usage_text).unwrap_or_default();
        format!(
            "{}\n\n{usage}{}",
            description_text(unit, &found),
            unreachable_note(&list.unreachable)
        )
    })
}

pub(crate) fn unreachable_note(partitions: &[u32]) -> String {
    match partitions {
        [] => String::new(),
        some => format!("\nthe partitions {some:?} did not answer, and are not counted"),
    }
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

fn item_fields(one: &ItemManifest) -> String {
    let item = &one.item;
    let source = item.collection.as_deref().unwrap_or("the state");
    if let Some(index) = &item.index {
        let paths = comma_separated(index.fields.iter().map(|field| &field.path));
        let own = if index.own { "; only the caller's" } else { "" };
        return format!("{paths} of {source}{own}");
    }
    match item.kind {
        Kind::RowMigration => format!("the rows of {source}"),
        Kind::Command | Kind::Query | Kind::Watch | Kind::Request | Kind::Service => {
            fields(&one.input)
        }
        _ => fields(&one.data),
    }
}

fn item_notes(one: &ItemManifest) -> String {
    let item = &one.item;
    match (item.versions, item.audience) {
        (Some((from, to)), _) => format!("from {from} to {to}"),
        (None, Audience::Exported) => "exported".to_owned(),
        (None, Audience::Private) => "private".to_owned(),
        (None, Audience::Watchers) => comma_separated(item.role_names()),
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
            rows.add_row([
                one.item.kind.name().to_owned(),
                one.item.name.clone(),
                item_notes(one),
                item_fields(one),
            ]);
        }
        let id = if entity.grouped { "GROUP:ID" } else { "ID" };
        let views = entity
            .views()
            .map(|(view, _, _)| format!("unit_{unit}.{view}"));
        text += &format!(
            "\n\n{unit}/{}/{id}, state version {}; in SQL: {}\n{rows}",
            entity.name,
            entity.state_version,
            comma_separated(views)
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
    for (name, url) in &active.services {
        text += &match url.is_empty() {
            true => format!("\n\nservice {name} is turned off"),
            false => format!("\n\nservice {name} is at {url}"),
        };
    }
    text
}
