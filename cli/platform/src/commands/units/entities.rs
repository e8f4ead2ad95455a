//! `grid unit entities`, `show`, `repair` and `delete`.

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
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
    /// Replace or add this row instead of the state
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

#[derive(Debug, Args)]
pub(crate) struct ShowArgs {
    /// The entity, as UNIT/TYPE/ID
    #[arg(value_parser = Address::parse)]
    entity: Address,
    /// Only the rows (COLLECTION/KEY) or timers (@NAME/KEY) that start with this
    #[arg(long)]
    prefix: Option<String>,
    /// Most values and timers in a page
    #[arg(long, value_name = "N")]
    limit: Option<u32>,
    /// Continue after the page that printed this cursor
    #[arg(long, value_name = "CURSOR", allow_hyphen_values = true)]
    after: Option<String>,
    /// Print every page; with --json, one page on each line
    #[arg(long)]
    all: bool,
}

/// Encodes the parameters that have values.
pub(crate) fn query_string(parameters: &[(&str, Option<&str>)]) -> String {
    let given = parameters
        .iter()
        .filter_map(|(name, value)| Some((name, (*value)?)));
    form_urlencoded::Serializer::new(String::new())
        .extend_pairs(given)
        .finish()
}

/// The path of one of a unit's admin routes.
pub(super) fn path(unit: &str, route: &str, parameters: &[(&str, Option<&str>)]) -> String {
    format!(
        "/admin/v1/units/{unit}/{route}?{}",
        query_string(parameters)
    )
}

pub(crate) fn next_page_note(next: Option<&str>) -> String {
    let quoted = next.map(|next| next.replace('\'', r"'\''"));
    quoted.map_or_else(String::new, |next| {
        format!("\nfor the next page, add --after '{next}'")
    })
}

/// The lines below a page's table.
pub(super) fn page_notes<T>(page: &Page<T>) -> String {
    let mut notes = next_page_note(page.next.as_deref());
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
    let api = context.api()?;
    let page: Page<EntitySummary> = api.get(&path).await?;
    if page.items.is_empty() {
        // Rejects a space, which would seem empty.
        super::changes::description(&api, unit).await?;
    }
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

async fn read(
    api: &Api,
    of: &Address,
    page: &[(&str, Option<&str>)],
) -> anyhow::Result<EntityDetails> {
    let entity = of.local_name();
    let mut parameters = vec![("entity", Some(entity.as_str()))];
    parameters.extend_from_slice(page);
    api.get(&path(&of.unit, "entity", &parameters)).await
}

/// Lines rather than a table, so that a value can be copied whole.
fn details_text(args: &ShowArgs, found: &EntityDetails) -> String {
    let mut lines = Vec::new();
    if args.after.is_none() {
        let (version, bytes) = (
            found.summary.state_version,
            with_commas(found.summary.bytes),
        );
        lines.push(format!(
            "{}: state version {version}, {bytes} bytes",
            args.entity
        ));
    }
    for (key, value) in &found.values {
        lines.push(match key.is_empty() {
            true => format!("state  {value}"),
            false => format!("row {key}  {value}"),
        });
    }
    for timer in &found.timers {
        let due = timer
            .at
            .map_or_else(|| "failed".to_owned(), |at| Moment(at).to_string());
        lines.push(format!(
            "timer {}/{} ({due})  {}",
            timer.name, timer.key, timer.input
        ));
    }
    lines.join("\n") + &next_page_note(found.next.as_deref().filter(|_| !args.all))
}

pub(super) async fn show(context: &Context, mut args: ShowArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let limit = args.limit.map(|limit| limit.to_string());
    loop {
        let page = [
            ("prefix", args.prefix.as_deref()),
            ("after", args.after.as_deref()),
            ("limit", limit.as_deref()),
        ];
        let found = read(&api, &args.entity, &page).await?;
        context
            .output
            .result(&found, || details_text(&args, &found))?;
        args.after = found.next;
        if !args.all || args.after.is_none() {
            return Ok(());
        }
    }
}

async fn has_row(api: &Api, of: &Address, row: &str) -> anyhow::Result<bool> {
    let has_code = |error: &anyhow::Error, expected: &str| matches!(error.downcast_ref(), Some(Failure::Refused { code, .. }) if code == expected);
    let found = match read(api, of, &[("prefix", Some(row)), ("limit", Some("1"))]).await {
        // An older feature level has no prefixes, and its entities fit into one page.
        Err(error) if has_code(&error, "deployment_refused") => read(api, of, &[]).await,
        found => found,
    };
    match found {
        Err(error) if has_code(&error, "not_found") => Ok(false),
        found => Ok(found?.values.contains_key(row)),
    }
}

pub(super) async fn repair(context: &Context, args: RepairArgs) -> anyhow::Result<()> {
    let of = &args.entity;
    let request = json!({"entity": of.local_name(), "row": args.row, "value": args.with, "expected": args.expect, "force": args.force});
    let path = format!("/admin/v1/units/{}/entities/repair", of.unit);
    let api = context.api()?;
    let added = match &args.row {
        Some(row) => (!has_row(&api, of, row).await?).then_some(row),
        None => None,
    };
    let mut result: Value = api.post(&path, &request, None).await?;
    if let (Some(row), Some(fields)) = (added, result.as_object_mut()) {
        fields.insert("added".to_owned(), json!(row));
    }
    context.output.result(&result, || match added {
        Some(row) => format!("added the row {row}, which {of} did not have; if the key is mistyped, remove the row with `grid unit delete --row`"),
        None => format!("repaired {of}; `grid unit retry` runs its failed tasks again"),
    })
}

pub(super) async fn delete(context: &Context, args: DeleteArgs) -> anyhow::Result<()> {
    let of = &args.entity;
    let EntitySummary { values, timers, .. } = read(&context.api()?, of, &[]).await?.summary;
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
