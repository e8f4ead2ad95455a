//! `grid unit requests` and `answer`.

use clap::{ArgGroup, Args};
use cli_shared::context::Context;
use cli_shared::output::table;
use processing_unit::units::requests::{ANSWER_WAIT_MS, ListedRequest};
use processing_unit::units::{Address, Page};
use serde_json::{Value, json};
use uuid::Uuid;

use super::entities::{page_notes, path};
use crate::common::confirm::confirm;

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("outcome").required(true)))]
pub(crate) struct AnswerArgs {
    /// The entity that sent the request, as UNIT/TYPE/ID
    #[arg(value_parser = Address::parse)]
    entity: Address,
    /// Request ID, as `grid unit requests` shows it
    request: Uuid,
    /// The request succeeded, with this output
    #[arg(
        long,
        value_name = "JSON",
        group = "outcome",
        allow_hyphen_values = true
    )]
    ok: Option<String>,
    /// The receiver declined it, with this error code
    #[arg(long, value_name = "CODE", group = "outcome")]
    rejected: Option<String>,
    /// The request had no effect
    #[arg(long, group = "outcome")]
    not_done: bool,
    /// Explanation for the reply handler
    #[arg(long, value_name = "TEXT", conflicts_with = "ok")]
    message: Option<String>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(super) async fn list(context: &Context, unit: &str, after: Option<&str>) -> anyhow::Result<()> {
    let path = path(unit, "requests", &[("after", after)]);
    let page: Page<ListedRequest> = context.api()?.get(&path).await?;
    let mut rows = table(["entity", "request", "receiver", "state", "note"]);
    for request in &page.items {
        let state = match (request.is_answered, request.is_overdue) {
            (true, _) => "answered, attempts are ending",
            (false, true) => "overdue",
            (false, false) => "waiting",
        };
        rows.add_row([
            format!("{unit}/{}", request.entity),
            request.id.to_string(),
            request.receiver.clone(),
            state.to_owned(),
            request.context.clone(),
        ]);
    }
    context
        .output
        .result(&page, || match page.items.is_empty() {
            true => format!("no open requests{}", page_notes(&page)),
            false => format!("{rows}{}", page_notes(&page)),
        })
}

pub(super) async fn answer(context: &Context, args: AnswerArgs) -> anyhow::Result<()> {
    let (entity, unit) = (&args.entity, &args.entity.unit);
    let effect = format!("gives {entity} a final answer, which cannot be taken back");
    confirm(context.output, args.yes, &effect).await?;
    let body = json!({
        "entity": entity.local_name(), "request": args.request,
        "ok": args.ok, "rejected": args.rejected, "not_done": args.not_done, "message": args.message,
    });
    let path = format!("/admin/v1/units/{unit}/requests");
    let result: Value = context.api()?.post(&path, &body, None).await?;
    let state = match result["pending"].as_bool() {
        Some(true) => format!(
            "no further attempt starts. {entity} gets your answer within {} s, unless the service answers a running attempt",
            ANSWER_WAIT_MS / 1_000
        ),
        _ => format!("{entity} gets your answer now"),
    };
    context.output.result(&result, || {
        format!("{state}\n`grid unit failed {unit}` shows if its handler fails, or if the receiver contradicts you")
    })
}
