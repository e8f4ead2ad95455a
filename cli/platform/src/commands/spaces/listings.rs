//! `grid space list` and `describe`.

use cli_shared::context::Context;
use cli_shared::output::{table, with_commas};
use indicatif::HumanBytes;
use processing_unit::units::spaces::{Definition, Retention};
use serde::{Deserialize, Serialize};

use super::admin::{Described, SpaceName};
use crate::commands::units::changes::progress_text;
use crate::commands::units::listings::unreachable_note;
use crate::common::time_format::lifetime_text;

#[derive(Deserialize, Serialize)]
struct Listing {
    spaces: Vec<Described>,
    unreachable: Vec<u32>,
}

/// The reasons why calls may not work as expected yet.
pub(super) fn notes(found: &Described) -> Vec<String> {
    let (name, mut notes) = (&found.space, Vec::new());
    if let Some(pending) = &found.pending {
        notes.push(format!("{name}: {}", progress_text(pending)));
    }
    if found.closed {
        notes.push(format!("{name} is closed to users until it has roles: `grid space alter {name} --read ROLES --write ROLES`"));
    }
    if found.status.dead > 0 {
        notes.push(format!("{name} has dead jobs: see `grid space query {name} --state dead`, and `grid space retry`"));
    }
    for (index, status) in &found.status.indexes {
        let index = index.trim_start_matches("entry/");
        if status.unfilled > 0 {
            notes.push(format!(
                "{name}: {} partitions still fill the index {index}",
                status.unfilled
            ));
        }
        if status.skipped > 0 {
            notes.push(format!(
                "{name}: the index {index} lacks {} entries: see `grid doctor`",
                with_commas(status.skipped)
            ));
        }
    }
    notes
}

fn figures(spaces: &[Described]) -> String {
    let mut rows = table([
        "space",
        "entries",
        "waiting",
        "delayed",
        "leased",
        "dead",
        "size",
        "fullest partition",
    ]);
    for found in spaces {
        let budget = HumanBytes(found.status.limits.unit_bytes());
        rows.add_row([
            found.space.clone(),
            with_commas(found.entries),
            with_commas(found.status.waiting),
            with_commas(found.status.delayed),
            with_commas(found.status.leased),
            with_commas(found.status.dead),
            HumanBytes(found.bytes).to_string(),
            format!("{} of {budget}", HumanBytes(found.fullest_partition_bytes)),
        ]);
    }
    let mut lines = vec![rows.to_string()];
    lines.extend(spaces.iter().flat_map(notes));
    lines.join("\n")
}

pub(super) async fn list(context: &Context) -> anyhow::Result<()> {
    let list: Listing = context.api()?.get("/admin/v1/spaces").await?;
    let text = match list.spaces.is_empty() {
        true if !list.unreachable.is_empty() => "the list of spaces is incomplete".to_owned(),
        true => "there is no space: start with `grid space create NAME`".to_owned(),
        false => figures(&list.spaces),
    };
    context
        .output
        .result(&list, || text + &unreachable_note(&list.unreachable))
}

fn settings(found: &Described, definition: &Definition) -> String {
    let roles = |names: &[String]| match names {
        [] if definition.roles.is_empty() && !found.closed => "anyone".to_owned(),
        [] => "admin".to_owned(),
        _ => names.join(", "),
    };
    let indexes: Vec<String> = definition
        .indexes
        .iter()
        .map(|fields| fields.join(","))
        .collect();
    let view = format!("spaces.{}", found.space);
    let (view, history) = match definition.retention() {
        Retention::Audited => (view, "all".to_owned()),
        Retention::Days(0) => (view, "none".to_owned()),
        Retention::Days(days) => (view, format!("{days}d")),
        Retention::NoSql => ("no".to_owned(), "none".to_owned()),
    };
    let share = definition
        .owner_bytes
        .map(|bytes| format!("; {} each", HumanBytes(bytes)));
    let lines = [
        ("indexes", indexes.join("  ")),
        (
            "lifetime",
            definition.ttl_ms.map(lifetime_text).unwrap_or_default(),
        ),
        (
            "attempts",
            definition
                .attempts
                .map(|count| count.to_string())
                .unwrap_or_default(),
        ),
        (
            "when full",
            if definition.evict {
                "evicts"
            } else {
                "rejects"
            }
            .to_owned(),
        ),
        ("read", roles(&definition.roles.read)),
        ("write", roles(&definition.roles.write)),
        ("take", roles(&definition.roles.take)),
        (
            "owner",
            definition.roles.owner.join(", ") + &share.unwrap_or_default(),
        ),
        (
            "exported",
            if definition.export { "yes" } else { "no" }.to_owned(),
        ),
        ("in SQL", view),
        ("history", history),
        (
            "schema",
            definition
                .schema
                .as_ref()
                .map(ToString::to_string)
                .unwrap_or_default(),
        ),
    ];
    lines
        .map(|(name, text)| format!("{name:<10}{}\n", if text.is_empty() { "-" } else { &text }))
        .concat()
}

pub(super) async fn describe(context: &Context, space: &SpaceName) -> anyhow::Result<()> {
    let found = space.describe(&context.api()?).await?;
    context.output.result(&found, || {
        let text = found
            .definition
            .as_ref()
            .map(|definition| settings(&found, definition));
        text.unwrap_or_default()
            + &figures(std::slice::from_ref(&found))
            + &unreachable_note(&found.unreachable)
    })
}
