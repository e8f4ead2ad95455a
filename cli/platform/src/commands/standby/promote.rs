//! `grid standby promote`: makes sure that the old site is gone, and restores its grid from the promoted replica.
//!
//! A promoted replica shows no sessions of the old grid, so the restore's own guard sees nothing. This command asks the old gateways.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use data_pump::standby::ServerState;
use futures_util::future::join_all;
use grid::ServiceStage;
use serde::Deserialize;

use crate::application::Build;
use crate::commands::storage::restore::text;
use crate::recovery::restore::restore;
use crate::recovery::restore_args::{Purpose, RestoreArgs, SiteArgs};

const PROBE_WAIT: Duration = Duration::from_secs(3);

#[derive(Debug, Args)]
pub(crate) struct PromoteArgs {
    #[command(flatten)]
    site: SiteArgs,
    /// More URLs at which to look for the old grid, besides the gateways that the database records
    #[arg(long, value_name = "URL", value_delimiter = ',')]
    old_site: Vec<String>,
    /// Confirm that the silent old site sells no more. If it is only cut off, both sites sell the same seats
    #[arg(long)]
    old_site_is_stopped: bool,
    /// Log everybody out, because the revocations and logouts of the lost seconds are missing
    #[arg(long)]
    end_logins: bool,
}

/// A gateway of 1.0.0 sends neither field.
#[derive(Deserialize)]
struct Health {
    lineage: Option<String>,
    #[serde(default)]
    stage: ServiceStage,
}

pub(super) async fn run(
    build: Build,
    mut context: Context,
    args: &PromoteArgs,
) -> anyhow::Result<()> {
    let url = super::database_url(&context, args.site.database_url.as_deref())?;
    let (_, state) = super::open(&url, "this site's database").await?;
    if state.awaits_successor {
        let text = format!(
            "this database already belongs to grid {}, which has not run yet: start its nodes. If their directories are lost, use `grid restore`",
            state.owner
        );
        return Err(Failure::refused("already_promoted", text).into());
    }
    if !state
        .heartbeat
        .as_ref()
        .is_some_and(|heartbeat| heartbeat.is_handed_over)
    {
        check_old_site(&context, &state, args).await?;
    }
    if state.is_replica {
        let text = "the old site is out of the way, but this database is still its replica: run `pg_ctl promote`, then this command again";
        return Err(Failure::refused("database_is_replica", text.to_owned()).into());
    }
    let mut options = RestoreArgs::of_site(&args.site, Purpose::Promotion);
    options.end_logins = args.end_logins;
    let restored = &restore(build, &mut context, &url, &options).await?;
    context.output.result(restored, || text(restored))
}

async fn check_old_site(
    context: &Context,
    state: &ServerState,
    args: &PromoteArgs,
) -> anyhow::Result<()> {
    let mut urls: BTreeSet<String> = state
        .heartbeat
        .iter()
        .flat_map(|heartbeat| heartbeat.gateways.clone())
        .collect();
    urls.extend(cli_shared::context::gateway_urls(&args.old_site)?);
    let (api, lineage) = (
        Api::new(urls.into_iter().collect(), context.user)?,
        gateway::lineage_of(state.owner.as_u128()),
    );
    let probes = api.gateways().iter().map(async |url| {
        let answer = api
            .get_once::<Health>(url, "/health?lineage=true", PROBE_WAIT)
            .await;
        match answer.map_err(|error| Failure::from(error).to_string()) {
            Ok(health)
                if health
                    .lineage
                    .as_ref()
                    .is_none_or(|found| *found == lineage) =>
            {
                Ok((url.as_str(), health.stage))
            }
            Ok(_) => Err(format!("\n  {url}: an unrelated grid answers")),
            Err(error) => Err(format!("\n  {url}: {error}")),
        }
    });
    let answers = join_all(probes).await;
    let at = |stage| {
        answers
            .iter()
            .flatten()
            .find(|answer| answer.1 == stage)
            .map(|answer| answer.0)
    };
    // A standalone gateway of a retired grid knows only that it is paused.
    let is_retired = at(ServiceStage::Retired).is_some();
    if let Some(url) =
        at(ServiceStage::Serving).or(at(ServiceStage::Paused).filter(|_| !is_retired))
    {
        let text = format!(
            "the old site still answers at {url}. Move without a loss with `grid standby handover` there, or stop all its nodes and gateways first"
        );
        return Err(Failure::refused("old_site_answers", text).into());
    }
    if is_retired || args.old_site_is_stopped {
        return Ok(());
    }
    let silent: String = answers.into_iter().filter_map(Result::err).collect();
    let text = format!(
        "the old site is silent, but may only be cut off from here, and then still sells. Make sure that it is off, or that no client \
         reaches it, and add --old-site-is-stopped{silent}\n"
    );
    Err(Failure::refused("old_site_silent", text).into())
}
