//! `grid auction`: creates, lists and controls single auctions.

use anyhow::Context as _;
use app_rules::Currency;
use app_rules::archive::ended::Kind;
use clap::{Args, Subcommand};
use cli_platform::common::confirm::confirm_on_terminal;
use cli_shared::api::escape;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::table;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use sheets::amount;

use crate::archive::{ArchiveArgs, archive};
use crate::client::{Auction, Bid, Estimate};
use crate::previews::preview;

/// `grid auction …`
#[derive(Debug, Subcommand)]
pub(crate) enum AuctionCommand {
    /// Create an auction for a new item
    Create(CreateArgs),
    /// List auctions
    List {
        /// Filter by status: scheduled, open, ended or cancelled
        #[arg(long)]
        status: Option<String>,
        /// Filter by category
        #[arg(long)]
        category: Option<String>,
        /// Filter by text in the title
        #[arg(long, short)]
        query: Option<String>,
    },
    /// Show an auction with its latest bids
    Show {
        /// Auction ID
        auction_id: String,
    },
    /// Open a scheduled auction now
    Start {
        /// Auction ID
        auction_id: String,
    },
    /// End an open auction now
    Close {
        /// Auction ID
        auction_id: String,
    },
    /// Cancel an auction
    Cancel {
        /// Auction ID
        auction_id: String,
        /// Do not ask for confirmation on a terminal
        #[arg(long)]
        yes: bool,
    },
    /// Archive ended auctions: evict them from the nodes' memory and serve them from the database
    Archive(ArchiveArgs),
}

/// `grid auction create`
#[derive(Debug, Args)]
pub(crate) struct CreateArgs {
    /// Title of the item
    title: String,
    /// Starting price, such as 100.00
    #[arg(long, value_name = "AMOUNT")]
    starting_price: String,
    /// Reserve price; the item is not sold for less
    #[arg(long, value_name = "AMOUNT")]
    reserve: Option<String>,
    /// Estimated price range, such as 150.00-200.00
    #[arg(long, value_name = "LOW-HIGH")]
    estimate: Option<String>,
    /// Minimum bid increment
    #[arg(long, value_name = "AMOUNT")]
    increment: Option<String>,
    /// Currency code
    #[arg(long, default_value = "EUR", value_parser = amount::named_currency)]
    currency: Currency,
    /// Category of the item
    #[arg(long, default_value = "")]
    category: String,
    /// Description of the item
    #[arg(long, default_value = "")]
    description: String,
    /// Start time in RFC 3339 format [default: now]
    #[arg(long, value_name = "TIME")]
    start: Option<Timestamp>,
    /// Duration of the auction, such as 10m or 2h
    #[arg(long, default_value = "10m")]
    duration: SignedDuration,
    /// Soft close: a bid within this many seconds of the end extends the auction by that many seconds
    #[arg(long, value_name = "SECONDS")]
    soft_close: Option<u64>,
    /// Idempotency key, which makes the command safe to retry
    #[arg(long)]
    key: Option<String>,
}

pub(crate) async fn run(context: &Context, command: AuctionCommand) -> anyhow::Result<()> {
    match command {
        AuctionCommand::Create(args) => create(context, args).await,
        AuctionCommand::List {
            status,
            category,
            query,
        } => {
            let filters = [("status", status), ("category", category), ("q", query)];
            list(context, &filters).await
        }
        AuctionCommand::Show { auction_id } => show(context, &auction_id).await,
        AuctionCommand::Start { auction_id } => change_status(context, &auction_id, "start").await,
        AuctionCommand::Close { auction_id } => change_status(context, &auction_id, "close").await,
        AuctionCommand::Cancel { auction_id, yes } => {
            let (api, request) = (context.api()?, json!({"auction_id": auction_id}));
            let effect = preview(&api, "cancel_auction", &request);
            confirm_on_terminal(context.output, yes, effect).await?;
            change_status(context, &auction_id, "cancel").await
        }
        AuctionCommand::Archive(args) => archive(context, Kind::Auction, args).await,
    }
}

async fn create(context: &Context, args: CreateArgs) -> anyhow::Result<()> {
    cli_platform::common::grid_time::learn(context).await;
    let start = args.start.unwrap_or_else(grid::time::now_utc);
    let end = start
        .checked_add(args.duration)
        .map_err(|error| Failure::Usage(format!("--duration: {error}")))?;
    let currency = args.currency;
    let amount = |option: &str, text: &str| match amount::parse_minor(text, currency) {
        Ok(minor) => Ok(currency.format_amount(minor)),
        Err(error) => Err(Failure::Usage(format!("{option} {text}: {error}"))),
    };
    let mut body = json!({
        "item": {"name": args.title, "description": args.description, "category": args.category},
        "title": args.title, "category": args.category, "currency": currency.code(),
        "starting_price": amount("--starting-price", &args.starting_price)?,
        "start_time": start.to_string(), "end_time": end.to_string(),
    });
    if let Some(reserve) = args.reserve {
        body["reserve_price"] = json!(amount("--reserve", &reserve)?);
    }
    if let Some(estimate) = args.estimate {
        let (low, high) = estimate.split_once('-').unwrap_or((&estimate, &estimate));
        let [low, high] = [amount("--estimate", low)?, amount("--estimate", high)?];
        body["estimate"] = json!({"low": low, "high": high});
    }
    if let Some(increment) = args.increment {
        body["increment"] = json!(amount("--increment", &increment)?);
    }
    if let Some(seconds) = args.soft_close {
        body["soft_close"] = json!({"window_s": seconds, "extend_s": seconds});
    }
    let created: Value = context
        .api()?
        .post("/v1/auctions", &body, args.key.as_deref())
        .await?;
    context.output.result(&created, || {
        format!("created auction {}", text_of(&created["auction_id"]))
    })
}

async fn list(context: &Context, filters: &[(&str, Option<String>)]) -> anyhow::Result<()> {
    let mut path = "/v1/auctions?".to_owned();
    for (name, value) in filters {
        if let Some(value) = value {
            path.push_str(&format!("{name}={}&", escape(value)));
        }
    }
    let values: Vec<Value> = context
        .api()?
        .list(path.trim_end_matches(['?', '&']))
        .await?;
    let auctions: Vec<Auction> = serde_json::from_value(Value::Array(values.clone()))?;
    context.output.result(&json!({ "auctions": values }), || {
        let mut rows = table([
            "auction", "title", "category", "status", "price", "bids", "ends",
        ]);
        let now = grid::time::now_utc();
        for auction in &auctions {
            let price = auction
                .current_price
                .as_ref()
                .unwrap_or(&auction.starting_price);
            rows.add_row([
                auction.auction_id.to_string(),
                auction.title.clone(),
                auction.category.clone(),
                auction.status.clone(),
                price.to_string(),
                auction.bids.to_string(),
                end_text(auction, now).to_owned(),
            ]);
        }
        rows.to_string()
    })
}

async fn show(context: &Context, auction_id: &str) -> anyhow::Result<()> {
    let api = context.api()?;
    let path = format!("/v1/auctions/{}", escape(auction_id));
    let mut value: Value = api.get(&path).await?;
    let auction: Auction = serde_json::from_value(value.clone())?;
    let page: Value = api.get(&format!("{path}/bids?limit=10")).await?;
    let bids: Vec<Bid> =
        serde_json::from_value(page["items"].clone()).context("the gateway sent no bids")?;
    value["latest_bids"] = page["items"].clone();
    context.output.result(&value, || {
        let mut rows = table(["bid", "bidder", "amount", "at", ""]);
        for bid in &bids {
            rows.add_row([
                bid.number.to_string(),
                bid.user_id.clone(),
                bid.amount.to_string(),
                bid.at.clone(),
                if bid.withdrawn { "withdrawn" } else { "" }.to_owned(),
            ]);
        }
        let mut text = format!("{}: {}\n", auction.title, state_text(&auction));
        if let Some(Estimate { low, high }) = &auction.estimate {
            text.push_str(&format!("estimate: {low} to {high}\n"));
        }
        match bids.is_empty() {
            true => text + "no bids",
            false => format!("{text}\n{rows}"),
        }
    })
}

/// An auction that was closed early still has its planned end, which is left out while it lies ahead.
fn end_text(auction: &Auction, now: Timestamp) -> &str {
    let is_ahead = auction
        .end_time
        .parse()
        .is_ok_and(|end: Timestamp| end > now);
    match is_ahead && !auction.can_still_sell() {
        true => "",
        false => &auction.end_time,
    }
}

fn state_text(auction: &Auction) -> String {
    let status = &auction.status;
    let leading = auction.current_price.as_ref().zip(auction.leader.as_ref());
    let leading = leading.map(|(price, leader)| format!(", going to {leader} for {price}"));
    match &auction.outcome {
        Some(outcome) if outcome["sold"] == true => {
            let (winner, price) = (text_of(&outcome["winner"]), &outcome["amount"]);
            let (amount, currency) = (text_of(&price["amount"]), text_of(&price["currency"]));
            format!("{status}, sold to {winner} for {amount} {currency}")
        }
        Some(outcome) => {
            let reason = text_of(&outcome["reason"]).replace('_', " ");
            format!("{status}, not sold ({reason})")
        }
        None if status == "scheduled" => format!(
            "{status} from {:.3} to {}; the first bid must be at least {}",
            auction.start_time, auction.end_time, auction.minimum_next
        ),
        None if auction.can_still_sell() => format!(
            "{status} until {}{}; the next bid must be at least {}",
            auction.end_time,
            leading.unwrap_or_default(),
            auction.minimum_next
        ),
        None => status.clone(),
    }
}

async fn change_status(context: &Context, auction_id: &str, action: &str) -> anyhow::Result<()> {
    let path = format!("/v1/auctions/{}/{action}", escape(auction_id));
    let response: Value = context.api()?.post(&path, &json!({}), None).await?;
    context
        .output
        .result(&response, || match text_of(&response["status"]) {
            "ended" => format!("auction {auction_id} has ended"),
            status => format!("auction {auction_id} is {status}"),
        })
}

fn text_of(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: &str = "2027-03-01T10:00:00.000Z";
    const END: &str = "2027-03-01T12:00:00.000Z";

    fn auction(status: &str, outcome: &Value) -> Auction {
        let (id, euros) = (
            uuid::Uuid::nil(),
            |amount| json!({"amount": amount, "currency": "EUR"}),
        );
        let auction = json!({
            "auction_id": id, "item_id": id, "host_id": id, "title": "Violin", "category": "", "currency": "EUR",
            "status": status, "starting_price": euros("10.00"), "current_price": euros("20.00"), "minimum_next": euros("21.00"),
            "bids": 2, "leader": "bidder-1", "start_time": START, "end_time": END, "extensions": 0, "outcome": outcome,
        });
        serde_json::from_value(auction).expect("an auction")
    }

    #[test]
    fn the_state_names_a_scheduled_start_and_the_outcomes_winner() {
        assert_eq!(
            state_text(&auction("scheduled", &Value::Null)),
            format!("scheduled from {START} to {END}; the first bid must be at least 21.00 EUR")
        );
        let sold = json!({"sold": true, "winner": "bidder-2", "amount": {"amount": "15.00", "currency": "EUR"}});
        assert_eq!(
            state_text(&auction("ended", &sold)),
            "ended, sold to bidder-2 for 15.00 EUR"
        );
    }

    #[test]
    fn only_the_future_end_of_a_closed_auction_is_left_out() {
        for (status, now, shown) in [
            ("open", START, END),
            ("ended", START, ""),
            ("ended", END, END),
        ] {
            let now = now.parse().expect("a time");
            assert_eq!(end_text(&auction(status, &Value::Null), now), shown);
        }
    }
}
