//! `grid load payments`

mod steps;

use std::time::{Duration, Instant};

use clap::builder::RangedI64ValueParser;
use clap::{Args, ValueEnum};
use jiff::SignedDuration;
use serde::Serialize;
use serde_json::json;
use uuid::Uuid;

use super::common::{CommonArgs, chosen_event};
use super::settlement::PAYING_S;
use crate::cluster::scenario::{Phase, phases_text};
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::fault::KillRecord;
use crate::harness::report::Run;
use crate::payments::crowd::CrowdReport;
use crate::payments::{ActionCounts, Provider, Reconciliation};
use crate::seat_map::SeatMap;
use crate::ticketing::onsale::EventOnSale;
use crate::ticketing::venue::EventView;
use steps::{HOLD_S, LATE_S, PaymentsRun};

pub(super) fn percent() -> RangedI64ValueParser<u8> {
    clap::value_parser!(u8).range(0..=100)
}

/// `grid load payments`
#[derive(Debug, Args)]
pub(crate) struct PaymentsArgs {
    #[command(flatten)]
    pub(super) common: CommonArgs,
    /// The event to copy and sell [default: the one imported last]
    #[arg(long, value_name = "UUID")]
    event: Option<Uuid>,
    /// Share of payments that are declined
    #[arg(long, value_name = "PERCENT", default_value_t = 10, value_parser = percent())]
    declines: u8,
    /// Share of payments that complete after their hold has expired; the run waits about six minutes for them
    #[arg(long, value_name = "PERCENT", default_value_t = 10, value_parser = percent())]
    late: u8,
    /// Share of provider webhooks that are sent twice; the same share is sent late
    #[arg(long, value_name = "PERCENT", default_value_t = 10, value_parser = percent())]
    repeats: u8,
    /// Share of requests that the provider executes but answers with an error
    #[arg(long, value_name = "PERCENT", default_value_t = 1, value_parser = percent())]
    fails: u8,
    /// Duration of a provider outage that starts halfway through the run
    #[arg(long, value_name = "SECONDS", default_value_t = 0, value_parser = clap::value_parser!(u64).range(0..=3_600))]
    away: u64,
    /// Number of times the busiest partition's leader is killed during the run (needs the grid's data directory)
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=20))]
    kills: u32,
    /// Afterwards, cancel the event while another one sells, and wait until all buyers are refunded
    #[arg(long)]
    cancel: bool,
    #[command(flatten)]
    money: ProviderArgs,
    #[command(flatten)]
    people: BuyerArgs,
    /// Whether the provider sends webhooks to the grid. With `off`, --foreign, --disputes and --failed have no effect,
    /// because the grid would only detect those cases the next day
    #[arg(long = "news", visible_alias = "webhooks", value_enum, default_value_t = Switch::On)]
    webhooks: Switch,
    /// The provider's rate limit in requests per second; excess requests get status 429 [default: no limit]
    #[arg(long, value_name = "N", default_value_t = 0, hide_default_value = true)]
    provider_limit: u32,
    /// Instead of selling at --rate, bring all --buyers to the payment page and have them pay within this time, such as
    /// 5s. Reports the time from payment to tickets
    #[arg(long, value_name = "DURATION", conflicts_with_all = ["rate", "kills", "cancel", "away"])]
    at_once: Option<SignedDuration>,
    /// With --at-once, let the buyers arrive evenly within this time [default: a few connect at a time]
    #[arg(long, value_name = "DURATION", requires = "at_once")]
    connect_within: Option<SignedDuration>,
    /// The http:// address of the gateway that gets the sandbox's webhooks [default: the first gateway]
    #[arg(long, value_name = "URL")]
    webhook_gateway: Option<String>,
}

/// Options for the simulated behaviour of the payment provider and the banks.
#[derive(Clone, Copy, Debug, Args)]
struct ProviderArgs {
    /// Share of payments that the bank confirms only after a few seconds
    #[arg(long, value_name = "PERCENT", default_value_t = 5, value_parser = percent())]
    slow_banks: u8,
    /// Share of refunds that stay pending for a few seconds
    #[arg(long, value_name = "PERCENT", default_value_t = 20, value_parser = percent())]
    pending: u8,
    /// Share of refunds that the bank returns and the host then sends again
    #[arg(long, value_name = "PERCENT", default_value_t = 5, value_parser = percent())]
    failed: u8,
    /// Share of payments that are refunded in the provider's dashboard, outside the grid
    #[arg(long, value_name = "PERCENT", default_value_t = 3, value_parser = percent())]
    foreign: u8,
    /// Share of payments that the buyer's bank disputes; the bank wins every second dispute
    #[arg(long, value_name = "PERCENT", default_value_t = 3, value_parser = percent())]
    disputes: u8,
    /// Share of provider responses that are a web page instead of JSON; the same share has an undocumented status
    #[arg(long, value_name = "PERCENT", default_value_t = 1, value_parser = percent())]
    nonsense: u8,
}

/// Options for buyers' actions other than paying.
#[derive(Clone, Copy, Debug, Args)]
struct BuyerArgs {
    /// Share of buyers who add or remove a seat after the payment page has opened
    #[arg(long, value_name = "PERCENT", default_value_t = 10, value_parser = percent())]
    baskets: u8,
    /// Share of buyers who try again after their card is declined
    #[arg(long, value_name = "PERCENT", default_value_t = 20, value_parser = percent())]
    second_tries: u8,
    /// Share of buyers who return a ticket
    #[arg(long, value_name = "PERCENT", default_value_t = 5, value_parser = percent())]
    returns: u8,
    /// Share of buyers who pay partly from their wallet (needs an event priced in EUR)
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = percent())]
    wallets: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Switch {
    On,
    Off,
}

/// The report of a run.
#[derive(Debug, Serialize)]
struct PaymentsReport {
    ok: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    at_once: Option<CrowdReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sale: Option<Run>,
    killed: Vec<KillRecord>,
    /// Results for the buyers who did more than pay.
    served: ActionCounts,
    settled: Reconciliation,
    #[serde(skip_serializing_if = "Option::is_none")]
    cancelled: Option<CancelledSale>,
}

/// The result of cancelling an event while another event was on sale.
#[derive(Debug, Serialize)]
struct CancelledSale {
    /// Measurements of the other event's on-sale, before and during the refunds.
    phases: Vec<Phase>,
    refunds_in_s: f64,
    settled: Reconciliation,
}

pub(super) async fn run(context: &Context, args: &PaymentsArgs) -> anyhow::Result<()> {
    if args.common.rate.is_none() && args.at_once.is_none() {
        let text = "--rate is needed, in requests per second; or --at-once, for buyers who all pay at the same time";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let api = context.api()?;
    let event_id = chosen_event(context, &api, args.event).await?;
    let event = EventView::read(&api, event_id).await?;
    if args.people.wallets > 0 && event.currency != "EUR" {
        let text = "--wallets needs a sale in EUR; name one with --event";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let run = PaymentsRun {
        context,
        api: &api,
        args,
        provider: Provider::find(&api).await?,
        event,
        map: SeatMap::read(&api, event_id).await?,
    };
    // Reset the provider, because an earlier run may have left faults enabled.
    run.provider.configure(&json!({})).await?;
    let on_sale = run.copy(1).await?;
    let event_id = on_sale.event_id;
    run.behaviours().prepare(&api, event_id).await?;
    run.inject_provider_faults(Duration::ZERO).await?;
    let report = match args.at_once {
        Some(within) => run.at_once(on_sale, within).await?,
        None => sell(&run, on_sale).await?,
    };
    context.output.result(&report, || report.text())?;
    Failure::from_printed_check(report.ok)
}

async fn sell(run: &PaymentsRun<'_>, on_sale: EventOnSale) -> anyhow::Result<PaymentsReport> {
    let (args, event_id) = (run.args, on_sale.event_id);
    let began = Instant::now();
    let (sale, killed, served) = run.sell(on_sale).await?;
    if args.late > 0 {
        let free_at = began + Duration::from_secs(HOLD_S + PAYING_S);
        run.sell_again(event_id, free_at).await?;
    }
    let last = Instant::now() + Duration::from_secs(LATE_S + args.away);
    let settled = run.settle(event_id, last).await?;
    let cancelled = match args.cancel {
        true => Some(run.cancel(event_id).await?),
        false => None,
    };
    let is_cancellation_ok = cancelled.as_ref().is_none_or(|sale| sale.settled.ok);
    Ok(PaymentsReport {
        ok: settled.ok && is_cancellation_ok,
        at_once: None,
        sale: Some(sale),
        killed,
        served,
        settled,
        cancelled,
    })
}

impl PaymentsReport {
    fn text(&self) -> String {
        let mut text = String::new();
        if let Some(at_once) = &self.at_once {
            text.push_str(&at_once.text());
        }
        if let Some(Run { figures, .. }) = &self.sale {
            text.push_str(&format!(
                "{:.0} requests/s over {:.0} s, p50 {:.1} ms, p99 {:.1} ms, failed {}\n",
                figures.requests as f64 / figures.seconds.max(1e-3),
                figures.seconds,
                figures.latency.p50_ms,
                figures.latency.p99_ms,
                figures.failed,
            ));
        }
        for killed in &self.killed {
            text.push_str(&killed.text());
        }
        text.push_str(&self.served.text());
        text.push_str(&self.settled.text());
        if let Some(cancelled) = &self.cancelled {
            text.push_str(&format!(
                "\ncancelled while another event sold; all money was back in {:.0} s\n{}{}",
                cancelled.refunds_in_s,
                phases_text(&cancelled.phases),
                cancelled.settled.text(),
            ));
        }
        text
    }
}
