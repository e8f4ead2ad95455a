//! `grid waitingroom`: creates and controls an event's waiting room.

use app_checks::draw::{self, WaitingRoomStatus};
use clap::{Args, Subcommand};
use cli_shared::api::escape;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{table, with_commas};
use serde_json::{Value, json};

/// `grid waitingroom …`
#[derive(Debug, Subcommand)]
pub(crate) enum WaitingRoomCommand {
    /// Create a waiting room for an event; from then on, holding seats requires a pass
    Create(CreateArgs),
    /// Show the numbers of waiting and admitted buyers
    Show {
        /// Event ID
        event_id: String,
    },
    /// Pause admissions
    Pause {
        /// Event ID
        event_id: String,
    },
    /// Resume admissions
    Resume {
        /// Event ID
        event_id: String,
    },
    /// Set the admission rate
    Rate {
        /// Event ID
        event_id: String,
        /// Admissions per minute
        #[arg(value_parser = clap::value_parser!(u32).range(1..))]
        rate_per_minute: u32,
    },
    /// Run the lottery for early arrivals now, or reveal the withheld secret
    Open {
        /// Event ID
        event_id: String,
        /// The secret behind --commitment, in hexadecimal; give it once the entry list is sealed
        #[arg(long, value_name = "HEX")]
        secret: Option<String>,
    },
    /// Verify the order of early arrivals against the lottery's commitment and revealed secret
    Proof {
        /// Event ID
        event_id: String,
    },
    /// Print the commitment for a secret of your own
    Commitment {
        /// 32 random bytes in hexadecimal, such as from `openssl rand -hex 32`
        secret: String,
    },
}

/// `grid waitingroom create`
#[derive(Debug, Args)]
pub(crate) struct CreateArgs {
    /// Event ID
    event_id: String,
    /// Admissions per minute
    #[arg(long, value_name = "N", default_value_t = 600, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
    /// Time of the lottery for early arrivals, such as 2026-01-31T20:00:00Z [default: the on-sale time]
    #[arg(long, value_name = "TIME")]
    opens_at: Option<String>,
    /// Lifetime of a pass, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 600)]
    pass_seconds: u64,
    /// Limit on active passes, as a percentage of the buyers that the unsold seats can serve
    #[arg(long, value_name = "PERCENT", default_value_t = 100)]
    oversubscription: u32,
    /// Maximum number of entries [default: 500000]
    #[arg(long, value_name = "N")]
    entries: Option<u32>,
    /// Commitment to a secret that you withhold until the entry list is sealed (see `grid waitingroom commitment`)
    #[arg(long, value_name = "HEX")]
    commitment: Option<String>,
}

fn path(event_id: &str, suffix: &str) -> String {
    format!("/v1/events/{}/waiting-room{suffix}", escape(event_id))
}

pub(crate) async fn run(context: &Context, command: WaitingRoomCommand) -> anyhow::Result<()> {
    match command {
        WaitingRoomCommand::Create(args) => create(context, args).await,
        WaitingRoomCommand::Show { event_id } => {
            let value: Value = context.api()?.get(&path(&event_id, "")).await?;
            print(context, &value, pace(context, &event_id).await)
        }
        WaitingRoomCommand::Pause { event_id } => {
            control(context, &event_id, "/pause", json!({})).await
        }
        WaitingRoomCommand::Resume { event_id } => {
            control(context, &event_id, "/resume", json!({})).await
        }
        WaitingRoomCommand::Rate {
            event_id,
            rate_per_minute,
        } => {
            let body = json!({"rate_per_minute": rate_per_minute});
            control(context, &event_id, "/rate", body).await
        }
        WaitingRoomCommand::Open { event_id, secret } => {
            let body = match secret {
                Some(secret) => json!({"secret": secret}),
                None => json!({}),
            };
            control(context, &event_id, "/open", body).await
        }
        WaitingRoomCommand::Proof { event_id } => proof(context, &event_id).await,
        WaitingRoomCommand::Commitment { secret } => {
            let commitment =
                draw::commitment(&secret).map_err(|error| Failure::Usage(error.to_string()))?;
            let value = json!({"commitment": commitment});
            context.output.result(&value, || commitment.clone())
        }
    }
}

async fn create(context: &Context, args: CreateArgs) -> anyhow::Result<()> {
    let body = json!({
        "rate_per_minute": args.rate,
        "opens_at": args.opens_at,
        "pass_seconds": args.pass_seconds,
        "oversubscription_percent": args.oversubscription,
        "entries_max": args.entries,
        "commitment": args.commitment,
    });
    let created: Value = context
        .api()?
        .post(&path(&args.event_id, ""), &body, None)
        .await?;
    print(context, &created, None)
}

async fn control(
    context: &Context,
    event_id: &str,
    suffix: &str,
    body: Value,
) -> anyhow::Result<()> {
    let api = context.api()?;
    let _: Value = api.post(&path(event_id, suffix), &body, None).await?;
    let value: Value = api.get(&path(event_id, "")).await?;
    print(context, &value, pace(context, event_id).await)
}

/// The admissions per minute that the payment provider allows. Only staff may read them, and older grids have none, so the room is
/// also shown without them.
async fn pace(context: &Context, event_id: &str) -> Option<u64> {
    let path = format!("/v1/orders/queue?event_id={}", escape(event_id));
    let api = context.api().ok()?;
    let queue: Value = api.get(&path).await.ok()?;
    queue["pace"]["admissions_per_minute"].as_u64()
}

fn print(context: &Context, value: &Value, pace: Option<u64>) -> anyhow::Result<()> {
    let room: WaitingRoomStatus = serde_json::from_value(value.clone())?;
    context.output.result(value, || {
        let mut rows = table(["", "people"]);
        for (name, count) in [
            ("entries", room.entries),
            ("of them early", room.early),
            ("waiting", room.waiting),
            ("left", room.left),
            ("admitted", room.admitted),
            ("pass open", room.passes_open),
            ("bought", room.bought),
            ("too slow", room.expired),
            ("returned the pass", room.given_back),
        ] {
            rows.add_row([name.to_owned(), with_commas(count.into())]);
        }
        let limit = match pace.filter(|pace| *pace < u64::from(room.rate_per_minute)) {
            Some(pace) => format!(" (the provider's pace allows {})", with_commas(pace)),
            None => String::new(),
        };
        let state = match (room.phase.as_str(), room.paused) {
            (phase, false) => phase.to_owned(),
            (phase, true) => format!("{phase}, paused"),
        };
        format!(
            "the waiting room of {}: {state}, opens {}\n{} people a minute{limit}, passes of {} s, at most {} open for \
             {} unsold seats\nthe next rank is {}\ncommitment {}\n\n{rows}",
            room.event_id,
            room.opens_at,
            with_commas(room.rate_per_minute.into()),
            room.pass_seconds,
            with_commas(room.passes_open_max.into()),
            with_commas(room.unsold.into()),
            room.next_rank,
            room.commitment,
        )
    })
}

async fn proof(context: &Context, event_id: &str) -> anyhow::Result<()> {
    let api = context.api()?;
    let room = WaitingRoomStatus::read(&api, &escape(event_id)).await?;
    let rows = draw::read_early_entries(&api, &escape(event_id)).await?;
    let proof = draw::verify(&room, &rows)?;
    context.output.result(&proof, || {
        let verdict = match proof.ok {
            true => "the order is the one that the lottery gives".to_owned(),
            false => format!("THE ORDER IS NOT PROVEN: {}", proof.wrong.join("; ")),
        };
        format!(
            "commitment {}\nsecret     {}\nentropy    {}\nseed       {}\n{} early entries checked: {verdict}",
            proof.commitment,
            proof.secret,
            proof.entropy,
            proof.seed,
            with_commas(proof.early.into()),
        )
    })?;
    Failure::from_printed_check(proof.ok)
}
