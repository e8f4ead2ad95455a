//! `grid space retry`.

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::with_commas;
use serde_json::json;

use super::admin::{Operation, SpaceName, rejection};
use super::entries::{Selection, page};

/// So many of the longest keys fit into one request.
const PAGE_KEYS: u32 = 500;

#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("jobs").required(true).args(["key", "all"])))]
pub(crate) struct RetryArgs {
    #[command(flatten)]
    selection: Selection,
    /// Key of one dead job
    #[arg(allow_negative_numbers = true, conflicts_with_all = ["prefix", "conditions"])]
    key: Option<String>,
    /// Retry every dead job that matches
    #[arg(long)]
    all: bool,
}

/// Returns the number of keys that were dead jobs.
async fn retry(api: &Api, space: &SpaceName, keys: Vec<String>) -> anyhow::Result<u64> {
    let operations: Vec<_> = keys
        .into_iter()
        .map(|key| Operation::new("retry", key))
        .collect();
    if operations.is_empty() {
        return Ok(0);
    }
    let results = space.apply(api, &operations).await?;
    match results.iter().find_map(rejection) {
        Some(failure) => Err(failure.into()),
        None => Ok(results
            .iter()
            .filter(|result| result["retried"] == true)
            .count() as u64),
    }
}

pub(super) async fn run(context: &Context, args: &RetryArgs) -> anyhow::Result<()> {
    let (api, space, mut retried) = (context.api()?, &args.selection.space, 0);
    if let Some(key) = &args.key {
        retried = retry(&api, space, vec![key.clone()]).await?;
        if retried == 0 {
            let message = format!(
                "`{key}` is no dead job: see `grid space query {} --state dead`",
                space.name
            );
            return Err(Failure::refused("not_found", message).into());
        }
    } else {
        let path = args
            .selection
            .path(&space.describe(&api).await?, Some(PAGE_KEYS))?
            + "&state=dead";
        let mut after = None;
        // The cursor passes a job that dies again meanwhile.
        loop {
            let dead = page(&api, &path, after).await?;
            retried += retry(
                &api,
                space,
                dead.items.into_iter().map(|entry| entry.key).collect(),
            )
            .await?;
            after = dead.next;
            if after.is_none() {
                break;
            }
        }
    }
    let text = || format!("dead jobs retried: {}", with_commas(retried));
    context.output.result(&json!({"retried": retried}), text)
}
