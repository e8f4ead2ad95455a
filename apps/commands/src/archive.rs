//! `grid event|auction|sale|desk archive`: evict ended entities from the nodes' memory.

use app_rules::archive::ended::Kind;
use app_rules::archive::pack_id;
use app_rules::archive::pump_api::ARCHIVE_IDS_MAX;
use clap::{Args, Subcommand};
use cli_platform::status::cluster::ClusterStatus;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{table, with_commas};
use jiff::{Span, SpanRelativeTo, Unit};
use serde::{Deserialize, Serialize};
use serde_json::json;
use uuid::Uuid;

/// The number of events or sales in one request. Each may have tens of thousands of tickets or bids.
const BATCH_SIZE: usize = 16;
/// The most entities that are listed as not archived; `--json` has all.
const STAYING_SHOWN_MAX: usize = 20;

/// `grid event|auction|sale|desk archive`
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct ArchiveArgs {
    /// IDs of the events, auctions, sales or desks
    ids: Vec<Uuid>,
    /// Archive all that have ended; those with unsettled business stay in memory and are listed
    #[arg(long)]
    all: bool,
    /// Like --all, but only those that ended at least this long ago, such as 30d or 12h
    #[arg(long, value_name = "AGE", value_parser = seconds)]
    older_than: Option<u64>,
}

/// `grid sale`
#[derive(Debug, Subcommand)]
pub(crate) enum SaleCommand {
    /// Archive settled sales with lots, discarded drafts and invoices of single auctions: evict them from the nodes' memory and
    /// serve them from the database
    Archive(ArchiveArgs),
}

/// `grid desk`
#[derive(Debug, Subcommand)]
pub(crate) enum DeskCommand {
    /// Archive closed and cancelled requests: evict them from the nodes' memory and serve them from the database
    Archive(ArchiveArgs),
}

fn seconds(text: &str) -> Result<u64, String> {
    let expected = || "an age in weeks, days or hours, such as 30d".to_owned();
    let span: Span = text.parse().map_err(|_| expected())?;
    let seconds = span.total((Unit::Second, SpanRelativeTo::days_are_24_hours()));
    let seconds = seconds.ok().filter(|seconds| *seconds >= 0.0);
    seconds.map(|seconds| seconds as u64).ok_or_else(expected)
}

#[derive(Debug, Default, Deserialize, Serialize)]
struct ArchiveOutcome {
    archived: u64,
    staying: Vec<UnsettledEntity>,
}

#[derive(Debug, Deserialize, Serialize)]
struct UnsettledEntity {
    id: Uuid,
    reason: String,
}

/// Archives the selected entities. Fails if one that was named by its ID stays in memory.
pub(crate) async fn archive(
    context: &Context,
    kind: Kind,
    args: ArchiveArgs,
) -> anyhow::Result<()> {
    let api = context.api()?;
    let is_named = !args.ids.is_empty();
    let ids = match is_named {
        true => pack_ids(&api, kind, args.ids).await?,
        false => ended(&api, kind, args.older_than.unwrap_or(0)).await?,
    };
    let (batch_size, noun) = match kind {
        Kind::Event => (BATCH_SIZE, "events"),
        Kind::Auction => (ARCHIVE_IDS_MAX, "auctions"),
        Kind::Sale => (BATCH_SIZE, "sales"),
        Kind::Requests => (BATCH_SIZE, "blocks of requests"),
    };
    let bar = context.output.bar(ids.len() as u64, noun);
    let mut outcome = ArchiveOutcome::default();
    for ids in ids.chunks(batch_size) {
        let body = json!({ "ids": ids });
        let done: ArchiveOutcome = api.admin_request("/admin/v1/archive", &body).await?;
        outcome.archived += done.archived;
        outcome.staying.extend(done.staying);
        bar.inc(ids.len() as u64);
    }
    bar.finish_and_clear();
    context.output.result(&outcome, || text(&outcome, noun))?;
    Failure::from_printed_check(!is_named || outcome.staying.is_empty())
}

/// The IDs of the archive records (packs) of the entities that the operator named.
async fn pack_ids(api: &Api, kind: Kind, mut named: Vec<Uuid>) -> anyhow::Result<Vec<Uuid>> {
    match kind {
        Kind::Event | Kind::Auction => Ok(named),
        Kind::Sale => {
            // The ID of a single auction stands for its invoice here, and must not archive the auction.
            for id in &mut named {
                if api.has(&format!("/v1/auctions/{id}")).await? {
                    *id = pack_id::of_invoice(*id);
                }
            }
            Ok(named)
        }
        Kind::Requests => {
            let mut blocks = ended(api, kind, 0).await?;
            blocks.retain(|block| {
                named
                    .iter()
                    .any(|desk_id| pack_id::part_in(*block, *desk_id).is_some())
            });
            Ok(blocks)
        }
    }
}

async fn ended(api: &Api, kind: Kind, older_than_s: u64) -> anyhow::Result<Vec<Uuid>> {
    let mut ids = Vec::new();
    for partition in ClusterStatus::fetch(api).await?.partitions() {
        let filter = format!("kind={}&older_than_s={older_than_s}", kind.as_str());
        let list = format!("/admin/v1/partitions/{partition}/ended?{filter}");
        ids.extend(api.list::<Uuid>(&list).await?);
    }
    Ok(ids)
}

fn text(ArchiveOutcome { archived, staying }: &ArchiveOutcome, noun: &str) -> String {
    let archived = format!("{noun} archived: {}", with_commas(*archived));
    if staying.is_empty() {
        return archived;
    }
    let mut rows = table(["stays in memory", "why"]);
    for UnsettledEntity { id, reason } in staying.iter().take(STAYING_SHOWN_MAX) {
        rows.add_row([id.to_string(), reason.clone()]);
    }
    let staying = with_commas(staying.len() as u64);
    format!("{rows}\n\n{archived}; staying: {staying}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ages_are_parsed_with_their_unit() {
        for text in ["30d", "30 days", "720h", "4w 2d", "P30D"] {
            assert_eq!(seconds(text), Ok(30 * 86_400), "{text}");
        }
        for text in ["30", "1 month", "-1d", ""] {
            seconds(text).expect_err(text);
        }
    }
}
