//! `grid unit entities`, `show`, `repair` and `delete`.

use clap::Args;
use cli_shared::context::Context;
use cli_shared::output::{table, with_commas};
use processing_unit::Moment;
use processing_unit::units::{Address, EntityDetails, EntitySummary, Page};
use serde_json::{Value, json};

use crate::common::confirm::confirm;

#[derive(Debug, Args)]
pub(crate) struct RepairArgs {
    /// The entity, as UNIT/TYPE/ID
    #[arg(value_parser = Address::parse)]
    entity: Address,
    /// Replace this row instead of the state
    #[arg(long, value_name = "COLLECTION/KEY")]
    row: Option<String>,
    /// The whole new value
    #[arg(long, value_name = "JSON", allow_hyphen_values = true)]
    with: String,
    /// Refuse unless the stored value is still this one, as `grid unit show` printed it
    #[arg(long, value_name = "JSON", allow_hyphen_values = true)]
    expect: Option<String>,
    /// Store a value that does not fit the unit's schema, or create the entity
    #[arg(long)]
    force: bool,
}

#[derive(Debug, Args)]
pub(crate) struct DeleteArgs {
    /// The entity, as UNIT/TYPE/ID
    #[arg(value_parser = Address::parse)]
    entity: Address,
    /// Delete only this row
    #[arg(long, value_name = "COLLECTION/KEY")]
    row: Option<String>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

/// The path of one of a unit's admin routes, with the parameters that have values.
pub(super) fn path(unit: &str, route: &str, parameters: &[(&str, Option<&str>)]) -> String {
    let given = parameters
        .iter()
        .filter_map(|(name, value)| Some((name, (*value)?)));
    let query = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(given)
        .finish();
    format!("/admin/v1/units/{unit}/{route}?{query}")
}

/// The lines below a page's table.
pub(super) fn page_notes<T>(page: &Page<T>) -> String {
    let mut notes = String::new();
    if let Some(next) = &page.next {
        notes += &format!(
            "\nfor the next page, add --after '{}'",
            next.replace('\'', r"'\''")
        );
    }
    if !page.unreachable.is_empty() {
        notes += &format!(
            "\nthe partitions {:?} did not answer, and are left out",
            page.unreachable
        );
    }
    notes
}

pub(super) async fn list(context: &Context, unit: &str, after: Option<&str>) -> anyhow::Result<()> {
    let path = path(unit, "entities", &[("after", after)]);
    let page: Page<EntitySummary> = context.api()?.get(&path).await?;
    context.output.result(&page, || {
        let mut rows = table(["entity", "state version", "bytes", "values", "timers"]);
        for one in &page.items {
            let figures =
                [one.state_version.into(), one.bytes, one.values, one.timers].map(with_commas);
            rows.add_row(std::iter::once(format!("{unit}/{}", one.entity)).chain(figures));
        }
        match page.items.is_empty() {
            true => format!("no entities{}", page_notes(&page)),
            false => format!("{rows}{}", page_notes(&page)),
        }
    })
}

async fn read(context: &Context, of: &Address) -> anyhow::Result<EntityDetails> {
    let path = path(&of.unit, "entity", &[("entity", Some(&of.local_name()))]);
    context.api()?.get(&path).await
}

/// Prints lines rather than a table, so that a value can be copied whole.
pub(super) async fn show(context: &Context, of: &Address) -> anyhow::Result<()> {
    let found = read(context, of).await?;
    context.output.result(&found, || {
        let (version, bytes) = (
            found.summary.state_version,
            with_commas(found.summary.bytes),
        );
        let mut text = format!("{of}: state version {version}, {bytes} bytes");
        for (key, value) in &found.values {
            text += &match key.is_empty() {
                true => format!("\nstate  {value}"),
                false => format!("\nrow {key}  {value}"),
            };
        }
        for timer in &found.timers {
            let due = timer
                .at
                .map_or_else(|| "failed".to_owned(), |at| Moment(at).to_string());
            text += &format!(
                "\ntimer {}/{} ({due})  {}",
                timer.name, timer.key, timer.input
            );
        }
        text
    })
}

pub(super) async fn repair(context: &Context, args: RepairArgs) -> anyhow::Result<()> {
    let of = &args.entity;
    let request = json!({"entity": of.local_name(), "row": args.row, "value": args.with, "expected": args.expect, "force": args.force});
    let path = format!("/admin/v1/units/{}/entities/repair", of.unit);
    let result: Value = context.api()?.post(&path, &request, None).await?;
    context.output.result(&result, || {
        format!("repaired {of}; `grid unit retry` runs its failed tasks again")
    })
}

pub(super) async fn delete(context: &Context, args: DeleteArgs) -> anyhow::Result<()> {
    let of = &args.entity;
    let EntitySummary { values, timers, .. } = read(context, of).await?.summary;
    let subject = match &args.row {
        Some(row) => format!("the row {row} of {of}"),
        None => format!("{of} (values: {values}, timers: {timers})"),
    };
    confirm(context.output, args.yes, &format!("deletes {subject}")).await?;
    let request = json!({"entity": of.local_name(), "row": args.row});
    let path = format!("/admin/v1/units/{}/entities/delete", of.unit);
    let result: Value = context.api()?.post(&path, &request, None).await?;
    context
        .output
        .result(&result, || format!("deleted {subject}"))
}
