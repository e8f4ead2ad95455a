//! `grid partition suspended`, `resume` and `discard`: the work that remains after a skip.

use clap::Subcommand;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::table;
use processing_unit::suspension::{Done, ItemKind};
use serde_json::json;
use uuid::Uuid;

use crate::common::confirm::confirm;
use crate::doctor::suspended::{SuspendedWork, describe};

const PATH: &str = "/admin/v1/suspended";

#[derive(Debug, Subcommand)]
pub(crate) enum SuspendedCommand {
    /// List the deadlines, messages and job results that are suspended after a skip
    Suspended,
    /// Deliver an entity's suspended messages and job results, and let its deadlines fire again. Unless the bug is fixed, the
    /// partition stops again
    Resume {
        /// Entity ID, from `grid partition suspended`
        entity: Uuid,
    },
    /// Delete one suspended message or job result. Its money, if any, never arrives
    Discard {
        /// Item ID, from `grid partition suspended`
        item: Uuid,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

pub(super) async fn run(context: &Context, command: SuspendedCommand) -> anyhow::Result<()> {
    match command {
        SuspendedCommand::Suspended => {
            let work: SuspendedWork = context.api()?.get(PATH).await?;
            context.output.result(&work, || list_text(&work))
        }
        SuspendedCommand::Resume { entity } => {
            let done = execute(context, entity, "resume").await?;
            context.output.result(&done, || {
                format!("resumed the suspended work of entity {entity}")
            })
        }
        SuspendedCommand::Discard { item, yes } => discard(context, item, yes).await,
    }
}

fn not_found(problem: &str) -> Failure {
    let message = format!("{problem}: see `grid partition suspended`");
    Failure::refused("not_found", message)
}

async fn execute(context: &Context, entity: Uuid, action: &str) -> anyhow::Result<Done> {
    let path = format!("{PATH}/{entity}/{action}");
    let done: Done = context.api()?.post(&path, &json!({}), None).await?;
    match done.items {
        0 => Err(not_found(&format!("found no suspended work for entity {entity}")).into()),
        _ => Ok(done),
    }
}

async fn discard(context: &Context, id: Uuid, is_confirmed: bool) -> anyhow::Result<()> {
    let work: SuspendedWork = context.api()?.get(PATH).await?;
    let mut items = work
        .partitions
        .iter()
        .flat_map(|partition| &partition.items);
    let item = items.find(|item| item.id == id);
    let item =
        item.ok_or_else(|| not_found(&format!("no reachable partition lists the item {id}")))?;
    if item.kind == ItemKind::Deadlines {
        let hint = format!(
            "deadlines cannot be discarded: run `grid partition resume {}`",
            item.entity
        );
        return Err(Failure::Usage(hint).into());
    }
    let effect = format!("permanently deletes the {}", describe(item));
    confirm(context.output, is_confirmed, &effect).await?;
    let done = execute(context, item.entity, &format!("discard/{id}")).await?;
    context.output.result(&done, || {
        format!(
            "discarded the {}; any other items of its entity wait for `grid partition resume`",
            describe(item)
        )
    })
}

fn list_text(work: &SuspendedWork) -> String {
    let mut rows = table(["partition", "entity", "work", "since", "item"]);
    let mut notes = Vec::new();
    for listing in &work.partitions {
        let (partition, omitted) = (listing.partition, listing.omitted);
        for item in &listing.items {
            rows.add_row([
                partition.to_string(),
                item.entity.to_string(),
                describe(item),
                item.since.to_string(),
                item.id.to_string(),
            ]);
        }
        notes.extend(
            (omitted > 0).then(|| format!("partition {partition} has {omitted} more items")),
        );
    }
    for partition in &work.unreachable {
        notes.push(format!(
            "partition {partition} did not answer, and may have suspended work"
        ));
    }
    let first = match work.partitions.is_empty() {
        true => "found no suspended work".to_owned(),
        false => rows.to_string(),
    };
    [vec![first], notes].concat().join("\n")
}
