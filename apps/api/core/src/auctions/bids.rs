//! Bids on single auctions, on lots and on live lots.

use app_rules::auctions::auction;
use app_rules::auctions::saleroom::{BidLive, BidOnLot, LiveBidResult, LotBidTaken, ReceivedBid};
use app_rules::{AuctionId, BidId, domains};
use axum::http::Method;
use gateway::Failure;
use gateway::calls::{Call, CallContext};
use gateway::convert::{now, time};
use gateway::protocol::message::Empty;
use gateway::quotas::Quota;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use crate::calls::builders::submit;
use crate::calls::context::ContextExt;
use crate::calls::{DomainResult, client_json, command, command_with, fingerprint_of};
use crate::convert;
use crate::protocol::amount::{AmountText, MoneyView};
use crate::protocol::body::BidBody;
use crate::protocol::forms::Time;
use crate::roles::BIDDERS;

pub fn bid_calls() -> Vec<Call> {
    vec![
        Call::lenient(
            "place_bid",
            (Method::POST, "/v1/auctions/{id}/bids"),
            BIDDERS,
            place_bid,
        )
        .quota(Quota::Commands)
        .described_as("Place a bid.")
        .responds_201()
        .or_put(),
        Call::lenient(
            "withdraw_bid",
            (Method::DELETE, "/v1/auctions/{id}/bids/{bid_id}"),
            BIDDERS,
            withdraw_bid,
        )
        .quota(Quota::Commands)
        .described_as("Withdraw a bid, if the auction allows it."),
    ]
}

pub fn lot_bid_call() -> Call {
    command::<BidOnLot, LotBidTaken>("bid_on_lot", "/v1/saleroom/bid", BIDDERS)
        .quota(Quota::Commands)
}

pub fn live_bid_call() -> Call {
    command_with("bid_live", "/v1/saleroom/bid-live", BIDDERS, bid_live).quota(Quota::Commands)
}

#[derive(Serialize, JsonSchema)]
struct BidPlaced {
    bid_id: Uuid,
    rank: u32,
    amount: MoneyView,
    minimum_next: MoneyView,
    #[schemars(with = "Time")]
    end_time: String,
}

async fn place_bid(context: CallContext<'_>, id: Uuid, bid: BidBody) -> Result<BidPlaced, Failure> {
    let mut amount =
        AmountText::read(&bid.amount).map_err(|error| Failure::bad_request(error.to_string()))?;
    amount.currency = amount.currency.or(bid.currency);
    let currency = context.grid().auction_currency(AuctionId(id)).await?;
    let amount = convert::minor(&amount, currency)?;
    let command = auction::Command::PlaceBid {
        auction_id: AuctionId(id),
        bidder: context.by.user(),
        amount,
    };
    let (grid, operation) = (context.grid(), context.on("place_bid", id)?.number(amount));
    let placing = grid.execute_auction(operation, command, Some(currency));
    match placing.await? {
        auction::Reply::BidPlaced {
            bid_id,
            amount,
            rank,
            minimum_next,
            end_time,
        } => Ok(BidPlaced {
            bid_id: bid_id.0,
            rank,
            amount: convert::money(amount, currency),
            minimum_next: convert::money(minimum_next, currency),
            end_time: time(end_time),
        }),
        _ => Err(Failure::unexpected("expected the reply to placing a bid")),
    }
}

async fn withdraw_bid(
    context: CallContext<'_>,
    (id, bid_id): (Uuid, Uuid),
    (): (),
) -> Result<Empty, Failure> {
    let command = auction::Command::WithdrawBid {
        auction_id: AuctionId(id),
        bid_id: BidId(bid_id),
        by: context.by.caller.actor(),
    };
    let grid = context.grid();
    let operation = context.on("withdraw_bid", id)?.id(bid_id);
    match grid.execute_auction(operation, command, None).await? {
        auction::Reply::BidWithdrawn => Ok(Empty {}),
        _ => Err(Failure::unexpected(
            "expected the reply to withdrawing a bid",
        )),
    }
}

async fn bid_live(context: CallContext<'_>, (): (), sent: BidLive) -> DomainResult<LiveBidResult> {
    let received = |at: grid_core::Timestamp| {
        domains::Command::from(ReceivedBid {
            sent,
            received_at: at.into(),
        })
    };
    // A retry arrives later, and is still the same request.
    let fingerprint = fingerprint_of(&received(grid_core::Timestamp::from_millis(0)));
    let (by, command) = (context.by.caller.actor(), received(now()));
    let done = submit(&context, Some(&fingerprint), by, command)?.await?;
    Ok(client_json(&done).into())
}
