//! Options and argument checks that several subcommands share.

use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use jiff::SignedDuration;
use serde::Deserialize;
use uuid::Uuid;

use crate::api::Api;
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::check::Checker;
use crate::harness::database::Database;
use crate::harness::fault::Fault;
use crate::harness::pace::StopSignal;
use crate::harness::plan::Plan;

/// Options shared by `onsale`, `bidding` and `payments`.
#[derive(Debug, Args)]
pub(crate) struct CommonArgs {
    /// Number of WebSocket connections, spread over the gateways
    #[arg(long, alias = "buyers", alias = "bidders", value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) connections: u32,
    /// Total requests per second, on a fixed schedule [default: as fast as responses arrive]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) rate: Option<u32>,
    /// Duration of a run, such as 60s
    #[arg(long, default_value = "60s")]
    pub(super) duration: SignedDuration,
    /// Number of runs; with more than one, medians are reported too
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) runs: u32,
    /// Number of threads in the load generator
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) threads: u32,
    /// Kill the busiest partition's leader this long after the start (needs the grid's data directory)
    #[arg(long, value_name = "DURATION")]
    pub(super) kill_busiest_after: Option<SignedDuration>,
    #[command(flatten)]
    pub(super) check: CheckArgs,
}

/// Options for the consistency check after a run.
#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// Skip the check that all acknowledged writes can be read back
    #[arg(long)]
    pub(super) no_check: bool,
    /// Seconds that the check waits for the database to catch up
    #[arg(long, value_name = "SECONDS", default_value_t = 600)]
    pub(super) patience: u64,
    /// The database to check [default: DATABASE_URL, or that of the running grid]
    #[arg(long, value_name = "URL", conflicts_with = "no_database")]
    pub(super) database_url: Option<String>,
    /// Check only the grid, not the database
    #[arg(long)]
    pub(super) no_database: bool,
}

impl CheckArgs {
    pub(super) fn database_url(&self) -> Option<&str> {
        self.database_url.as_deref()
    }

    /// Returns `None` with `--no-check`.
    pub(super) fn checker<'a>(
        &self,
        context: &Context,
        api: &'a Api,
    ) -> anyhow::Result<Option<Checker<'a>>> {
        if self.no_check {
            return Ok(None);
        }
        let url = match self.no_database {
            true => None,
            false => context.database_url(self.database_url.as_deref())?,
        };
        let database = url.map(|url| Database::open(context, &url)).transpose()?;
        let timeout = Duration::from_secs(self.patience);
        Ok(Some(Checker::new(context.output, api, database, timeout)))
    }
}

/// Rejects a duration that is zero or negative, naming `option` in the error.
pub(super) fn positive_duration(
    duration: SignedDuration,
    option: &str,
) -> Result<Duration, Failure> {
    Duration::try_from(duration)
        .ok()
        .filter(|duration| !duration.is_zero())
        .ok_or_else(|| Failure::Usage(format!("{option} must be positive")))
}

impl CommonArgs {
    pub(super) fn plan(&self, context: &Context, api: &Api, seed: u64) -> anyhow::Result<Plan> {
        let fault = match self.kill_busiest_after {
            Some(after) => {
                let after = Duration::try_from(after).map_err(|_| {
                    Failure::Usage("--kill-busiest-after must not be negative".to_owned())
                })?;
                let fault = Fault::new(context.api()?, context.data_dir.clone(), after);
                Some(Arc::new(fault))
            }
            None => None,
        };
        let duration = positive_duration(self.duration, "--duration")?;
        Ok(Plan {
            gateways: api.gateways().to_vec(),
            connections: self.connections as usize,
            rate: self.rate.map(f64::from),
            duration,
            seed,
            fault,
            stop: StopSignal::default(),
        })
    }
}

/// The event given with `--event`; otherwise the one imported last, or the only one.
pub(super) async fn chosen_event(
    context: &Context,
    api: &Api,
    named: Option<Uuid>,
) -> anyhow::Result<Uuid> {
    #[derive(Deserialize)]
    struct Listed {
        event_id: Uuid,
    }
    if let Some(event_id) = named {
        return Ok(event_id);
    }
    let events: Vec<Listed> = api.list("/v1/events").await?;
    let remembered = context
        .data_dir
        .last_event()
        .and_then(|text| text.parse().ok());
    if let Some(known) = remembered
        && events.iter().any(|event| event.event_id == known)
    {
        return Ok(known);
    }
    match events.as_slice() {
        [only] => Ok(only.event_id),
        [] => Err(Failure::Usage(
            "there is no sale; create one with `grid import venue samples/arena.json`".to_owned(),
        )
        .into()),
        _ => Err(Failure::Usage(
            "there are several sales; name one with --event (see `grid event list`)".to_owned(),
        )
        .into()),
    }
}
