//! `grid load crowd`

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::Args;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use super::common::{CheckArgs, chosen_event, positive_duration};
use super::payments::percent;
use super::settlement::{PAYING_S, Settlement};
use crate::api::{Api, random_uuid};
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::fault::{Fault, KillRecord};
use crate::harness::identity;
use crate::harness::steps::Steps;
use crate::payments::crowd::visit::{PAGES, Visit};
use crate::payments::crowd::{Behaviour, CrowdPlan, CrowdReport, PROGRESS_INTERVAL, Shopping};
use crate::payments::{Provider, Reconciliation};
use crate::seat_map::SeatMap;
use crate::ticketing::venue::{EventView, create};

const HOLD_S: u64 = 120;
/// A pass outlasts the seats of a buyer who leaves, so that the next buyer finds them free.
const PASS_S: u64 = HOLD_S + PAYING_S + 30;
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// An overloaded gateway may close the connection that asks for the leader.
const KILL_ATTEMPTS_MAX: u32 = 10;

/// `grid load crowd`
#[derive(Debug, Args)]
pub(crate) struct CrowdArgs {
    /// The address of the grid's simulated payment provider
    #[arg(long, value_name = "URL")]
    provider: String,
    /// The event to copy and sell [default: the one imported last]
    #[arg(long, value_name = "UUID")]
    event: Option<Uuid>,
    /// Number of buyers, who want two seats each
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    buyers: u32,
    /// The buyers arrive evenly within this time
    #[arg(long, value_name = "DURATION", default_value = "60s")]
    connect_within: SignedDuration,
    /// The mean time from choosing seats to paying; a buyer takes from half to one and a half times as long
    #[arg(long, value_name = "DURATION", default_value = "60s")]
    buying_time: SignedDuration,
    /// Buyers who still wait for seats give up this long after the start
    #[arg(long, value_name = "DURATION", default_value = "60m")]
    give_up_after: SignedDuration,
    /// The waiting room's admissions a minute; 0 sells without a room
    #[arg(long, value_name = "N", default_value_t = 6_000)]
    room_rate: u32,
    /// The event's limit of seats per buyer, on which the room's number of open passes depends
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u32).range(2..))]
    seat_limit: u32,
    /// Share of buyers who return from the payment page to remove a seat
    #[arg(long, value_name = "PERCENT", default_value_t = 5, value_parser = percent())]
    baskets: u8,
    /// Share of buyers whose first card is declined
    #[arg(long, value_name = "PERCENT", default_value_t = 5, value_parser = percent())]
    declines: u8,
    /// Share of buyers who abandon the payment page; the run waits about seven minutes for their seats
    #[arg(long, value_name = "PERCENT", default_value_t = 10, value_parser = percent())]
    leave: u8,
    /// Buyers abandon the payment page only for this long after the start, which shortens the end of the sale [default: always]
    #[arg(long, value_name = "DURATION")]
    leave_within: Option<SignedDuration>,
    /// The requests of another build's pages, as in benches/visits/ [default: this build's]
    #[arg(long, value_name = "FILE")]
    visit: Option<PathBuf>,
    /// Kill the busiest partition's leader this long after the start (needs the grid's data directory)
    #[arg(long, value_name = "DURATION")]
    kill_busiest_after: Option<SignedDuration>,
    /// Write the phases `created` and `ended` to standard error, and continue after each on a line `go` on standard input
    #[arg(long)]
    stepwise: bool,
    #[command(flatten)]
    check: CheckArgs,
}

#[derive(Debug, Deserialize, Serialize)]
struct RoomSample {
    /// Unix time, for a comparison with the provider's records.
    #[serde(default)]
    at_ms: i64,
    unsold: u32,
    waiting: u32,
    admitted: u32,
    passes_open: u32,
    passes_open_max: u32,
}

#[derive(Debug, Serialize)]
struct Report {
    ok: bool,
    crowd: CrowdReport,
    room: Vec<RoomSample>,
    killed: Option<KillRecord>,
    settled: Option<Reconciliation>,
    /// Why the comparison could not be made.
    check_error: Option<String>,
}

pub(super) async fn run(context: &Context, args: &CrowdArgs) -> anyhow::Result<()> {
    if !identity::uses_tokens() {
        let text = "the buyers log in as guests: give the --identity-key of a grid in mode `token` with `guests_may_buy`";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let api = context.api()?;
    let fault = match args.kill_busiest_after {
        Some(after) => {
            let after = positive_duration(after, "--kill-busiest-after")?;
            Some(Fault::new(context.api()?, context.data_dir.clone(), after))
        }
        None => None,
    };
    let (event_id, plan) = Box::pin(prepare(context, &api, args)).await?;
    let mut steps = Steps::new(args.stepwise);
    steps.pause_at(&format!("created {event_id}")).await?;
    let kill = Box::pin(async {
        match &fault {
            Some(fault) => kill_leader(fault).await,
            None => Ok(()),
        }
    });
    let selling = futures_util::future::try_join(Box::pin(plan.run(context.output)), kill);
    let mut room = Vec::new();
    let (crowd, ()) = tokio::select! {
        sold = selling => sold?,
        () = Box::pin(sample_room(&api, event_id, &mut room)), if args.room_rate > 0 => unreachable!("sampling never ends"),
    };
    let mut report = Report {
        ok: crowd.is_ok(),
        crowd,
        room,
        killed: fault.as_ref().and_then(Fault::killed),
        settled: None,
        check_error: None,
    };
    // The check can take minutes, and may be interrupted.
    let figures = format!("figures {}", serde_json::to_string(&report)?);
    steps.announce(&figures).await?;
    steps.pause_at("ended").await?;

    if !args.check.no_check {
        let provider = Provider::at(&args.provider);
        let settlement = Settlement {
            context,
            api: &api,
            provider: &provider,
            check: &args.check,
        };
        // A buyer whose visit failed leaves an open order too.
        let unpaid_s = if args.leave > 0 || !report.ok {
            PASS_S
        } else {
            0
        };
        let last = Instant::now() + Duration::from_secs(unpaid_s);
        match Box::pin(settlement.settle(event_id, last)).await {
            Ok(settled) => report.settled = Some(settled),
            Err(error) => report.check_error = Some(format!("the check failed: {error:#}")),
        }
        report.ok &= report.settled.as_ref().is_some_and(|settled| settled.ok);
    }
    context.output.result(&report, || {
        let mut text = report.crowd.text();
        text.extend(report.killed.as_ref().map(KillRecord::text));
        text.extend(report.settled.as_ref().map(Reconciliation::text));
        text.extend(report.check_error.as_deref());
        text
    })?;
    Failure::from_printed_check(report.ok)
}

async fn kill_leader(fault: &Fault) -> anyhow::Result<()> {
    let (start, mut attempts) = (Instant::now(), 1);
    loop {
        match fault.inject(start).await {
            Err(error) if attempts < KILL_ATTEMPTS_MAX => {
                eprintln!("no leader is killed yet: {error:#}")
            }
            result => return result,
        }
        attempts += 1;
        tokio::time::sleep(SAMPLE_INTERVAL).await;
    }
}

/// Creates the event and its waiting room.
async fn prepare(
    context: &Context,
    api: &Api,
    args: &CrowdArgs,
) -> anyhow::Result<(Uuid, CrowdPlan)> {
    let connect_within = Some(positive_duration(args.connect_within, "--connect-within")?);
    let shopping = Shopping {
        has_room: args.room_rate > 0,
        buying_time: positive_duration(args.buying_time, "--buying-time")?,
        give_up_after: positive_duration(args.give_up_after, "--give-up-after")?,
        baskets: args.baskets,
        declines: args.declines,
        leave: args.leave,
        leave_within: match args.leave_within {
            Some(time) => positive_duration(time, "--leave-within")?,
            None => Duration::MAX,
        },
    };
    let text = match &args.visit {
        Some(path) => std::fs::read_to_string(path)
            .with_context(|| format!("cannot read {}", path.display()))?,
        None => PAGES.to_owned(),
    };
    let original = chosen_event(context, api, args.event).await?;
    let map = SeatMap::read(api, original).await?;
    let mut body = EventView::read(api, original).await?.copy(&map, 1, true);
    body["hold_seconds"] = json!(HOLD_S);
    body["max_seats_per_buyer"] = json!(args.seat_limit);
    let event_id = create(api, &body).await?;
    if shopping.has_room {
        let room = json!({"rate_per_minute": args.room_rate, "pass_seconds": PASS_S});
        let path = format!("/v1/events/{event_id}/waiting-room");
        api.post::<Value>(&path, &room, None).await?;
    }
    let mut visit = Visit::parse(&text, event_id)?;
    visit.resolve_files(api.gateways()).await?;
    let plan = CrowdPlan {
        gateways: api.gateways().to_vec(),
        visit,
        people: args.buyers as usize,
        seats_on_sale: map.labels.len(),
        connect_within,
        behaviour: Behaviour::Shopping(shopping),
        seed: random_uuid()?.as_u128() as u64,
    };
    Ok((event_id, plan))
}

async fn sample_room(api: &Api, event_id: Uuid, samples: &mut Vec<RoomSample>) {
    let path = format!("/v1/events/{event_id}/waiting-room");
    let mut shown_at = Instant::now();
    loop {
        match api.get::<RoomSample>(&path).await {
            Ok(sample) => samples.push(RoomSample {
                at_ms: Timestamp::now().as_millisecond(),
                ..sample
            }),
            Err(error) => tracing::warn!(%error, "a sample of the waiting room is missing"),
        }
        if shown_at.elapsed() >= PROGRESS_INTERVAL
            && let Some(room) = samples.last()
        {
            shown_at = Instant::now();
            eprintln!(
                "room: {} waiting, {} admitted, {} of {} passes open, {} seats unsold",
                room.waiting, room.admitted, room.passes_open, room.passes_open_max, room.unsold
            );
        }
        tokio::time::sleep(SAMPLE_INTERVAL).await;
    }
}
