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
    /// The waiting room draws its order this long after the start [default: it is open from the start]
    #[arg(long, value_name = "DURATION")]
    draw_after: Option<SignedDuration>,
    /// How many guests of one address may buy without confirming an email address [default: the event sets no limit]
    #[arg(long, value_name = "N")]
    guests_per_address: Option<u32>,
    /// Further guests, of a script that arrives first, from ten addresses and without a mailbox
    #[arg(long, value_name = "N", default_value_t = 0)]
    script_guests: u32,
    /// How many of the buyers share one address
    #[arg(long, value_name = "N", default_value_t = 0)]
    one_address: u32,
    /// URL/ADDRESS gives the code that was last emailed to an address
    #[arg(long, value_name = "URL")]
    codes: Option<String>,
    /// Sell nothing: each buyer only loads `/` from this web server, for a comparison of costs
    #[arg(long, value_name = "URL")]
    only_page: Option<String>,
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
    if let Some(url) = &args.only_page {
        let visit = Visit::parse("[open]\nGET /", Uuid::nil())?;
        let plan = plan(args, vec![url.clone()], (visit, Behaviour::OnlyPage), 0)?;
        let report = Box::pin(plan.run(context.output)).await?;
        return context.output.result(&report, || report.text());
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
    let draw = Box::pin(draw(&api, event_id, args.draw_after));
    let selling = futures_util::future::try_join3(Box::pin(plan.run(context.output)), kill, draw);
    let mut room = Vec::new();
    let (crowd, (), ()) = tokio::select! {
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
    if let Some(guests) = args.guests_per_address {
        body["guests_per_address"] = json!(guests);
    }
    let event_id = create(api, &body).await?;
    if shopping.has_room {
        // A draw that `draw` holds by hand can count from the start, however long `--stepwise` waits.
        let opens_at = args
            .draw_after
            .map(|_| Timestamp::now() + SignedDuration::from_hours(24));
        let room = json!({"rate_per_minute": args.room_rate, "pass_seconds": PASS_S, "opens_at": opens_at});
        let path = format!("/v1/events/{event_id}/waiting-room");
        api.post::<Value>(&path, &room, None).await?;
    }
    let mut visit = Visit::parse(&text, event_id)?;
    if !shopping.has_room {
        visit = visit.without_room();
    }
    visit.resolve_files(api.gateways()).await?;
    let behaviour = (visit, Behaviour::Shopping(shopping));
    let plan = plan(args, api.gateways().to_vec(), behaviour, map.labels.len())?;
    Ok((event_id, plan))
}

fn plan(
    args: &CrowdArgs,
    gateways: Vec<String>,
    (visit, behaviour): (Visit, Behaviour),
    seats_on_sale: usize,
) -> anyhow::Result<CrowdPlan> {
    Ok(CrowdPlan {
        gateways,
        visit,
        people: args.buyers as usize + args.script_guests as usize,
        seats_on_sale,
        connect_within: Some(positive_duration(args.connect_within, "--connect-within")?),
        behaviour,
        seed: random_uuid()?.as_u128() as u64,
        script_guests: args.script_guests as usize,
        one_address: args.one_address as usize,
        codes: args.codes.clone(),
    })
}

async fn draw(api: &Api, event_id: Uuid, after: Option<SignedDuration>) -> anyhow::Result<()> {
    if let Some(after) = after {
        tokio::time::sleep(positive_duration(after, "--draw-after")?).await;
        let path = format!("/v1/events/{event_id}/waiting-room/open");
        api.post::<Value>(&path, &json!({}), None).await?;
    }
    Ok(())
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
