//! `grid load accounts`.

use clap::{Args, value_parser};
use jiff::SignedDuration;

use super::common::positive_duration;
use super::scenarios::{self, ScenarioArgs};
use crate::accounts::{self, AccountsPlan, ProbedUsers};
use crate::cluster::scenario::SCRIPT_TIME_MAX;
use crate::context::Context;
use crate::failure::Failure;

/// `grid load accounts`
#[derive(Debug, Args)]
pub(crate) struct AccountsArgs {
    #[command(flatten)]
    pub(super) common: ScenarioArgs,
    /// Number of users who register with an emailed code; one in a hundred also sets a password
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = value_parser!(u32).range(1..=10_000_000))]
    people: u32,
    /// Registrations per second, in the phases that have them
    #[arg(long, value_name = "N", default_value_t = 500, value_parser = value_parser!(u32).range(1..))]
    people_rate: u32,
    /// Duration of each round's phase without registrations, and of its phase with them
    #[arg(long, default_value = "10s")]
    span: SignedDuration,
    /// Duration of ticket sales before the first round; with --cost, of unmeasured registrations
    #[arg(long, default_value = "10s")]
    warm_up: SignedDuration,
    /// Port on which the load generator receives the emails; set the grid's `mail.server_url` to smtp://127.0.0.1:PORT
    #[arg(long, value_name = "PORT", default_value_t = 2525, value_parser = value_parser!(u16).range(1..))]
    mail_port: u16,
    /// Run no ticket sales, and report the nodes' processor time and log entries for each registration
    #[arg(long)]
    cost: bool,
}

pub(super) async fn run(context: &Context, args: &AccountsArgs) -> anyhow::Result<()> {
    let plan = AccountsPlan {
        people: args.people,
        people_per_s: args.people_rate,
        span: positive_duration(args.span, "--span")?,
        warm_up: positive_duration(args.warm_up, "--warm-up")?,
    };
    let expected = plan.estimated_duration(positive_duration(args.common.calm, "--calm")?);
    if expected > SCRIPT_TIME_MAX {
        let text = "the registrations would outlast the on-sale: use fewer --people, or a higher --people-rate";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    // The mail server listens on loopback, so the grid must be on this machine.
    context.grid_file()?;
    let ready = ProbedUsers::probe(&context.api()?, args.mail_port).await?;
    if args.cost {
        let cost = accounts::cost::measure(context, &plan, ready).await?;
        context.output.result(&cost, || cost.text())?;
        return Failure::from_printed_check(cost.is_ok());
    }
    scenarios::run(context, &args.common, expected, async |env, recorder, _| {
        accounts::script(env, &plan, ready, recorder).await
    })
    .await
}
