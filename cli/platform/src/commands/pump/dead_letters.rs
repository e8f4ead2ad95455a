//! `grid pump dlq`: manages the dead-letter queue of changes that the database rejected.

use std::collections::BTreeMap;

use clap::{ArgGroup, Args, Subcommand};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{table, with_commas};
use data_pump::audit::indented_json;
use data_pump::pump::{
    ChangePosition, DeadLetterFilter, DeadLetteredChange, DeadLetteredEntity, DropTarget,
    OperatorError, RetryOutcome,
};
use processing_unit::units::RawJson;
use serde::Serialize;
use serde_json::json;
use uuid::Uuid;

use super::operator;
use crate::application::Build;
use crate::commands::sql::database::DatabaseArgs;
use crate::common::confirm::{is_interactive, prompt};
use crate::common::to_failure::ToFailure;

/// The most changes that one list shows.
const LIST_MAX: u32 = 10_000;
/// How much of an error a table shows, in characters.
const ERROR_CHARS_MAX: usize = 80;

/// `grid pump dlq …`
#[derive(Debug, Subcommand)]
pub(crate) enum DlqCommand {
    /// List dead-lettered changes in log order
    List(ListArgs),
    /// Show a dead-lettered change in full
    Show(ShowArgs),
    /// Retry an entity's dead-lettered changes in order, after the cause is fixed
    Retry(RetryArgs),
    /// Permanently discard dead-lettered changes; they are recorded in dead_letter_dropped
    Drop(DropArgs),
}

/// `grid pump dlq list`
#[derive(Debug, Args)]
pub(crate) struct ListArgs {
    /// List only this partition's changes
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    /// List only the changes of this auction, event or item
    #[arg(long, value_name = "UUID")]
    entity: Option<Uuid>,
    /// Maximum number of changes to list
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=i64::from(LIST_MAX)))]
    limit: u32,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// `grid pump dlq show`
#[derive(Debug, Args)]
pub(crate) struct ShowArgs {
    /// Position of the change, as listed: PARTITION:INDEX:SEQ
    place: ChangePosition,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// `grid pump dlq retry`
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("what").required(true).args(["entity", "all"])))]
pub(crate) struct RetryArgs {
    /// Retry the changes of this auction, event or item
    #[arg(long, value_name = "UUID")]
    entity: Option<Uuid>,
    /// Retry the changes of all dead-lettered entities
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    database: DatabaseArgs,
}

/// `grid pump dlq drop`
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("what").required(true).args(["place", "entity"])))]
pub(crate) struct DropArgs {
    /// Drop the change at this position, as listed: PARTITION:INDEX:SEQ
    place: Option<ChangePosition>,
    /// Drop all dead-lettered changes of this auction, event or item
    #[arg(long, value_name = "UUID")]
    entity: Option<Uuid>,
    /// Reason for dropping the changes, which is recorded
    #[arg(long, value_name = "TEXT", required = true)]
    reason: String,
    /// Confirm that these changes will never reach the database
    #[arg(long)]
    accept_data_loss: bool,
    #[command(flatten)]
    database: DatabaseArgs,
}

#[derive(Debug, Serialize)]
struct List {
    /// The total number of dead-lettered changes, regardless of `--limit`.
    #[serde(rename = "parked")]
    dead_lettered: i64,
    entities: Vec<DeadLetteredEntity>,
    changes: Vec<DeadLetteredChange>,
}

pub(super) async fn run(
    build: Build,
    context: &Context,
    command: DlqCommand,
) -> anyhow::Result<()> {
    match command {
        DlqCommand::List(args) => list(context, &args).await,
        DlqCommand::Show(args) => show(context, &args).await,
        DlqCommand::Retry(args) => retry(build, context, &args).await,
        DlqCommand::Drop(args) => drop_changes(context, &args).await,
    }
}

async fn list(context: &Context, args: &ListArgs) -> anyhow::Result<()> {
    let mut operator = operator(&args.database, context).await?;
    let filter = DeadLetterFilter {
        partition: args.partition,
        entity: args.entity,
    };
    let partitions = operator.partitions().await.map_err(ToFailure::failure)?;
    let list = List {
        dead_lettered: partitions.iter().map(|row| row.dead_lettered_changes).sum(),
        entities: operator
            .dead_lettered_entities(filter)
            .await
            .map_err(ToFailure::failure)?,
        changes: operator
            .dead_lettered(filter, args.limit)
            .await
            .map_err(ToFailure::failure)?,
    };
    operator.close().await;
    context.output.result(&list, || list_text(&list))
}

fn list_text(list: &List) -> String {
    if list.changes.is_empty() {
        return format!("no dead letter matches ({} in total)", list.dead_lettered);
    }
    let mut rows = table([
        "place", "kind", "entity", "why", "SQLSTATE", "tried", "error",
    ]);
    for change in &list.changes {
        let mut error: String = change.error.chars().take(ERROR_CHARS_MAX).collect();
        if error.len() < change.error.len() {
            error.push('…');
        }
        rows.add_row([
            place(change),
            change.kind.clone(),
            change.entity.to_string(),
            change.reason.clone(),
            change.sqlstate.clone().unwrap_or_default(),
            change.attempts.to_string(),
            error,
        ]);
    }
    format!(
        "{rows}\n{} of {} dead-lettered changes, {} entities",
        list.changes.len(),
        list.dead_lettered,
        list.entities.len()
    )
}

fn place(change: &DeadLetteredChange) -> String {
    format!("{}:{}:{}", change.partition, change.log_index, change.seq)
}

async fn show(context: &Context, args: &ShowArgs) -> anyhow::Result<()> {
    let mut operator = operator(&args.database, context).await?;
    let change = operator
        .dead_lettered_at(args.place)
        .await
        .map_err(ToFailure::failure)?;
    operator.close().await;
    // The payload is not parsed, because that would round the numbers of deployed units.
    let mut document: BTreeMap<String, RawJson> =
        serde_json::from_str(&serde_json::to_string(&change)?)?;
    if let Ok(payload) = RawJson::parse(change.payload.clone()) {
        document.insert("payload".to_owned(), payload);
    }
    context.output.result(&document, || {
        let pretty = indented_json(&change.payload);
        format!(
            "{} {} of {}\nwhy: {} {}\nerror: {}\nrejected {} times\n{pretty}",
            place(&change),
            change.kind,
            change.entity,
            change.reason,
            change.sqlstate.as_deref().unwrap_or(""),
            change.error,
            change.attempts
        )
    })
}

async fn retry(build: Build, context: &Context, args: &RetryArgs) -> anyhow::Result<()> {
    let apps = build.for_database(&args.database.url(context)?).await?;
    let mut operator = operator(&args.database, context).await?;
    let filter = DeadLetterFilter {
        partition: None,
        entity: args.entity,
    };
    let entities = operator
        .dead_lettered_entities(filter)
        .await
        .map_err(ToFailure::failure)?;
    if entities.is_empty() && args.entity.is_some() {
        return Err(OperatorError::NotDeadLettered.failure().into());
    }
    let bar = context.output.bar(entities.len() as u64, "entities");
    let mut retried: Vec<RetryOutcome> = Vec::with_capacity(entities.len());
    for entity in &entities {
        retried.push(
            operator
                .retry(apps.sql(), entity)
                .await
                .map_err(ToFailure::failure)?,
        );
        bar.inc(1);
    }
    bar.finish_and_clear();
    operator.close().await;
    let ok = retried.iter().all(|retried| retried.left == 0);
    let document = json!({"ok": ok, "entities": retried});
    context.output.result(&document, || retry_text(&retried))?;
    Failure::from_printed_check(ok)
}

fn retry_text(retried: &[RetryOutcome]) -> String {
    if retried.is_empty() {
        return "there are no dead letters".to_owned();
    }
    let mut rows = table([
        "partition",
        "entity",
        "written",
        "still dead-lettered",
        "rejected again",
    ]);
    for entity in retried {
        let refused = entity.refused.as_ref();
        rows.add_row([
            entity.partition.to_string(),
            entity.entity.to_string(),
            with_commas(entity.written),
            with_commas(entity.left),
            refused.map_or(String::new(), |refused| {
                format!("{}: {}", refused.place, refused.error)
            }),
        ]);
    }
    rows.to_string()
}

/// On a terminal, shows the changes, and returns whether the operator agrees to drop them.
async fn ask_to_drop(context: &Context, args: &DropArgs) -> anyhow::Result<bool> {
    if !is_interactive(context.output) {
        return Ok(false);
    }
    let mut operator = operator(&args.database, context).await?;
    let filter = DeadLetterFilter {
        partition: None,
        entity: args.entity,
    };
    let changes = match args.place {
        Some(place) => operator.dead_lettered_at(place).await.map(|one| vec![one]),
        None => operator.dead_lettered(filter, LIST_MAX).await,
    };
    operator.close().await;
    let changes = changes.map_err(ToFailure::failure)?;
    let mut kinds = BTreeMap::<&str, u32>::new();
    for change in &changes {
        *kinds.entry(&change.kind).or_default() += 1;
    }
    let kinds: Vec<_> = kinds
        .iter()
        .map(|(kind, count)| format!("{count} {kind}"))
        .collect();
    let more = if changes.len() < LIST_MAX as usize {
        ""
    } else {
        " or more"
    };
    let (count, kinds) = (changes.len(), kinds.join(", "));
    prompt(&format!(
        "This drops {count}{more} changes ({kinds}). Continue?"
    ))
    .await
}

async fn drop_changes(context: &Context, args: &DropArgs) -> anyhow::Result<()> {
    if !args.accept_data_loss && !Box::pin(ask_to_drop(context, args)).await? {
        let text = "dropped changes never reach the database; confirm with --accept-data-loss, or fix \
                    the cause and run `grid pump dlq retry`";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let what = match (args.place, args.entity) {
        (Some(place), _) => DropTarget::Change(place),
        (None, Some(entity)) => DropTarget::Entity(entity),
        (None, None) => return Err(Failure::Usage("name a change or an entity".to_owned()).into()),
    };
    let mut operator = operator(&args.database, context).await?;
    let by = context.user.to_string();
    let dropped = operator
        .drop_dead_letters(what, &by, &args.reason)
        .await
        .map_err(ToFailure::failure)?;
    operator.close().await;
    context.output.result(&json!({ "dropped": dropped }), || {
        format!(
            "dropped {} changes, recorded in dead_letter_dropped. Changes that were queued behind them wait for \
             `grid pump dlq retry`",
            with_commas(dropped)
        )
    })
}
