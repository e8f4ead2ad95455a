//! `grid reconcile`: the operator's part of the reconciliation after a restore.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use app_rules::payments::reconciliation::{Done, Item, ItemState, Progress, ProviderRecord};
use clap::Subcommand;
use cli_platform::status::cluster::ClusterStatus;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::table;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

const ROUTE: &str = "/admin/v1/reconciliation";
const NOT_RESTORED: &str = "nothing to reconcile: this grid was not restored, or is a staging copy";
const RULES: &str = "A closed record is final. `wallet` books only a top-up of an existing wallet, or a payout that the balance \
     covers. An entity without a wallet may be a lost event or sale: use `new_wallet` only if the provider shows a top-up";

/// `grid reconcile`
#[derive(Debug, Subcommand)]
pub(crate) enum ReconcileCommand {
    /// Show whether refunds and payouts are sent, and why not
    Status,
    /// List the lost charges, refunds and payouts that need an operator
    List {
        /// Include those that are booked or dismissed
        #[arg(long)]
        all: bool,
    },
    /// Book the records of a provider that cannot list them; safe to repeat
    Import {
        /// A JSON array of records (docs/guides/payments.md)
        file: PathBuf,
    },
    /// State that all records of your own provider are imported, so that money may leave again
    Confirm,
    /// Decide open records
    Resolve {
        /// IDs from `grid reconcile list`
        #[arg(required = true)]
        ids: Vec<Uuid>,
        /// Compare them again, book them in the existing or the first wallet of the user `entity`, or close them without a booking
        #[arg(long = "as", value_parser = ["retry", "wallet", "new_wallet", "dismissed"])]
        resolution: String,
    },
}

pub(crate) async fn run(context: &Context, command: ReconcileCommand) -> anyhow::Result<()> {
    let api = context.api()?;
    match command {
        ReconcileCommand::Status => {}
        ReconcileCommand::Confirm => {
            act(&api, "confirm").await?.ok_or_else(not_restored)?;
        }
        ReconcileCommand::Import { file } => return import(context, &api, &file).await,
        ReconcileCommand::List { all } => {
            let mut items = list(&api).await?;
            items.retain(|item| all || item.state.is_open());
            context.output.result(&items, || items_text(&items))?;
            return Ok(());
        }
        ReconcileCommand::Resolve { ids, resolution } => {
            let mut items = list(&api).await?;
            items.retain(|item| ids.contains(&item.id));
            if let Some(id) = ids
                .iter()
                .find(|id| items.iter().all(|item| item.id != **id))
            {
                return Err(Failure::Usage(format!(
                    "no record has the ID {id}: see `grid reconcile list`"
                ))
                .into());
            }
            for item in &mut items {
                item.state = book(&api, &item.record, &resolution).await?;
            }
            context.output.result(&items, || items_text(&items))?;
            let ignored = items
                .iter()
                .filter(|item| !took_effect(&resolution, item.state))
                .count();
            if ignored > 0 {
                context.output.print(&format!(
                    "--as {resolution} did not apply to {ignored} of these records. {RULES}"
                ))?;
                return Err(Failure::Reported.into());
            }
            return Ok(());
        }
    }
    let progress = act(&api, "status").await?;
    let progress = progress.as_ref();
    let open = list(&api)
        .await?
        .iter()
        .filter(|item| item.state.is_open())
        .count();
    let status = json!({
        "restored": progress.is_some(),
        "is_paying": progress.is_none_or(|progress| progress.is_paying),
        "since": progress.map(|progress| progress.since),
        "problem": progress.and_then(|progress| progress.problem.as_ref()),
        "open": open,
    });
    context
        .output
        .result(&status, || status_text(progress, open))?;
    Ok(())
}

/// A retry only compares again, so any state is a valid result of it.
fn took_effect(resolution: &str, state: ItemState) -> bool {
    match resolution {
        "wallet" | "new_wallet" => matches!(state, ItemState::Booked | ItemState::Known),
        "dismissed" => state == ItemState::Dismissed,
        _ => true,
    }
}

fn not_restored() -> Failure {
    Failure::Usage(NOT_RESTORED.to_owned())
}

/// `None` if the grid was not restored.
async fn act(api: &Api, action: &str) -> anyhow::Result<Option<Progress>> {
    let done: Done = api
        .admin_request(ROUTE, &json!({ "action": action }))
        .await?;
    Ok(match done {
        Done::Progress(progress) => Some(progress),
        _ => None,
    })
}

async fn book(api: &Api, record: &ProviderRecord, resolution: &str) -> anyhow::Result<ItemState> {
    let body = json!({"action": "book", "record": record, "resolution": resolution});
    let done: Done = api.admin_request(ROUTE, &body).await?;
    match done {
        Done::State(state) => Ok(state),
        _ => Err(not_restored().into()),
    }
}

async fn list(api: &Api) -> anyhow::Result<Vec<Item>> {
    let mut items: Vec<Item> = Vec::new();
    for partition in ClusterStatus::fetch(api).await?.partitions() {
        items.extend(
            api.list::<Item>(&format!("/admin/v1/partitions/{partition}/reconciliation"))
                .await?,
        );
    }
    items.sort_by_key(|item| item.record.at);
    Ok(items)
}

/// Checks the whole file before any record is booked.
fn read_records(file: &Path) -> anyhow::Result<Vec<ProviderRecord>> {
    let document: Value = serde_json::from_slice(&std::fs::read(file)?)?;
    let Some(values) = document.get("records").unwrap_or(&document).as_array() else {
        bail!("expected a JSON array of records");
    };
    let mut records = Vec::new();
    for (index, value) in values.iter().enumerate() {
        let place = || format!("record {}", index + 1);
        let record = ProviderRecord::deserialize(value).with_context(place)?;
        record.check().with_context(place)?;
        records.push(record);
    }
    Ok(records)
}

async fn import(context: &Context, api: &Api, file: &Path) -> anyhow::Result<()> {
    let mut records = read_records(file)
        .map_err(|error| Failure::BadInput(format!("{}: {error:#}", file.display())))?;
    let since = act(api, "status").await?.ok_or_else(not_restored)?.since;
    let total = records.len();
    records.retain(|record| record.at >= since);
    records.sort_by_key(|record| record.at);
    let (imported, older, mut open) = (records.len(), total - records.len(), 0);
    for record in &records {
        open += usize::from(book(api, record, "retry").await?.is_open());
    }
    context.output.result(&json!({"imported": imported, "open": open, "older": older}), || {
        format!("imported: {imported}, of which open: {open}; skipped as older than {since}: {older}\nAfter the last file, run `grid reconcile confirm`.")
    })?;
    Ok(())
}

fn status_text(progress: Option<&Progress>, open: usize) -> String {
    let Some(progress) = progress else {
        return NOT_RESTORED.to_owned();
    };
    let money = match progress.until {
        _ if progress.is_paying => "are sent",
        None => "wait for the listing, which starts after `grid outbox release`",
        Some(_) if progress.is_confirmed => {
            "resume after the next complete listing: your import is confirmed"
        }
        Some(_) => "wait for the listing",
    };
    let problem = progress.problem.as_deref().unwrap_or("none");
    format!(
        "lost period: since {}\nrefunds and payouts {money}\nproblem: {problem}\nopen records: {open} (`grid reconcile list`)",
        progress.since
    )
}

fn variant_name(variant: &impl Serialize) -> String {
    json!(variant).as_str().unwrap_or_default().to_owned()
}

fn items_text(items: &[Item]) -> String {
    if items.is_empty() {
        return "no records".to_owned();
    }
    let mut rows = table([
        "id",
        "state",
        "kind",
        "amount",
        "time",
        "entity",
        "reference",
    ]);
    for Item {
        id, record, state, ..
    } in items
    {
        rows.add_row([
            id.to_string(),
            variant_name(state),
            variant_name(&record.kind),
            record
                .money
                .map(|money| money.to_string())
                .unwrap_or_default(),
            record.at.to_string(),
            record.entity.to_string(),
            record.reference.escape_debug().to_string(),
        ]);
    }
    format!("{rows}\n\nThe states are explained in docs/guides/payments.md, \"After a restore\".")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resolution_that_the_grid_did_not_apply_is_a_failure() {
        assert!(took_effect("wallet", ItemState::Booked));
        assert!(took_effect("dismissed", ItemState::Dismissed));
        assert!(took_effect("retry", ItemState::UnknownPayment));
        assert!(!took_effect("wallet", ItemState::UnknownPayment));
        assert!(!took_effect("wallet", ItemState::Dismissed));
        assert!(!took_effect("dismissed", ItemState::Booked));
    }
}
