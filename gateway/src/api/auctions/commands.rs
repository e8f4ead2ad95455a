//! Commands for items, auctions and bids.

use app_rules::auctions::auction::{self, ItemChoice};
use app_rules::{AuctionId, BidId, Command, Currency, ItemId, Reply};
use axum::http::Method;
use futures_util::FutureExt as _;
use grid_core::Slot;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::rejections::auction_rejection;
use super::terms::{new_auction, new_item};
use super::views;
use crate::calls::{Call, CallContext, Operation, Who, minted};
use crate::convert;
use crate::failure::Failure;
use crate::grid::SaleKind;
use crate::protocol::amount::{AmountText, MoneyView};
use crate::protocol::body::{AuctionBody, BidBody, ItemBody};
use crate::protocol::schema::Time;
use crate::protocol::view::{Empty, OutcomeView};
use crate::quotas::{Meter, Quota};

pub(crate) fn calls() -> Vec<Call> {
    let post = |path| (Method::POST, path);
    vec![
        Call::new("create_item", post("/v1/items"), Who::Seller, create_item)
            .quota(Quota::Each(Meter::Drafts))
            .described_as("Create an item that the caller owns.")
            .logged_as("offer")
            .creates(),
        Call::new("create_auction", post("/v1/auctions"), Who::Seller, create)
            .quota(Quota::Each(Meter::Drafts))
            .described_as("Create an auction that the caller hosts.")
            .logged_as("offer")
            .creates(),
        Call::new(
            "start_auction",
            post("/v1/auctions/{id}/start"),
            Who::Seller,
            start,
        )
        .described_as("Open an auction now.")
        .logged_as("run_auction"),
        Call::new(
            "close_auction",
            post("/v1/auctions/{id}/close"),
            Who::Seller,
            close,
        )
        .described_as("Close an auction now.")
        .logged_as("run_auction")
        .draining(),
        Call::new(
            "cancel_auction",
            post("/v1/auctions/{id}/cancel"),
            Who::Seller,
            cancel,
        )
        .described_as("Cancel an auction. Nothing is sold.")
        .logged_as("run_auction")
        .draining(),
        Call::new(
            "place_bid",
            post("/v1/auctions/{id}/bids"),
            Who::Bidder,
            place_bid,
        )
        .quota(Quota::Commands)
        .described_as("Place a bid.")
        .adds()
        .or_put()
        .flat(),
        Call::new(
            "withdraw_bid",
            (Method::DELETE, "/v1/auctions/{id}/bids/{bid_id}"),
            Who::Bidder,
            withdraw_bid,
        )
        .quota(Quota::Commands)
        .described_as("Withdraw a bid, if the auction allows it.")
        .flat(),
    ]
}

impl<'a> Operation<'a> {
    /// Without a currency, a rejection's amounts are left out.
    fn auction(
        self,
        command: auction::Command,
        currency: Option<Currency>,
    ) -> impl Future<Output = Result<auction::Reply, Failure>> + use<'a> {
        self.execute(Command::Auction(command))
            .map(move |reply| match reply? {
                Reply::Auction(reply) => {
                    reply.map_err(|rejection| auction_rejection(&rejection, currency))
                }
                _ => Err(Failure::unexpected("another domain's reply")),
            })
    }
}

#[derive(Serialize, JsonSchema)]
struct ItemCreated {
    item_id: Uuid,
}

async fn create_item(
    context: CallContext<'_>,
    (): (),
    body: ItemBody,
) -> Result<ItemCreated, Failure> {
    let key = context.by.key(context.grid())?;
    let item_id = context.new_sale_id(SaleKind::Item, false).await?;
    let command = auction::Command::CreateItem {
        owner: context.by.user(),
        item: Box::new(new_item(item_id, body)),
    };
    let operation = Operation::create(
        context.grid(),
        key,
        "create_item",
        item_id,
        &context.canonical()?,
    );
    match operation.auction(command, None).await? {
        auction::Reply::ItemCreated { item_id } => Ok(ItemCreated { item_id: item_id.0 }),
        _ => Err(Failure::unexpected(
            "expected the reply to creating an item",
        )),
    }
}

#[derive(Serialize, JsonSchema)]
struct AuctionCreated {
    auction_id: Uuid,
    item_id: Uuid,
}

async fn create(
    context: CallContext<'_>,
    (): (),
    mut body: AuctionBody,
) -> Result<AuctionCreated, Failure> {
    let key = context.by.key(context.grid())?;
    let (item_id, item) = match (body.item_id, body.item.take()) {
        (Some(item_id), None) => (item_id, ItemChoice::Existing(ItemId(item_id))),
        (None, Some(item)) => {
            let item_id = context.new_sale_id(SaleKind::Item, false).await?;
            (item_id, ItemChoice::New(new_item(item_id, item)))
        }
        _ => return Err(Failure::bad_request("either `item_id` or `item` is needed")),
    };
    let auction_id = Slot::of(item_id).mint(minted(key, b"auction"));
    let auction = new_auction(auction_id, item, body)?;
    let newest = auction.item.details().map(|_| "these details of a lot");
    let newest = newest.or(auction.item.estimate().map(|_| "estimates"));
    let command = auction::Command::CreateAuction {
        host: context.by.user(),
        auction: Box::new(auction),
    };
    let canonical = context.canonical()?;
    let operation = Operation::create(
        context.grid(),
        key,
        "create_auction",
        auction_id,
        &canonical,
    );
    match (operation.auction(command, None).await, newest) {
        (
            Ok(auction::Reply::AuctionCreated {
                auction_id,
                item_id,
            }),
            _,
        ) => Ok(AuctionCreated {
            auction_id: auction_id.0,
            item_id: item_id.0,
        }),
        (Ok(_), _) => Err(Failure::unexpected(
            "expected the reply to creating an auction",
        )),
        (Err(failure), Some(what)) => Err(failure.too_new(what)),
        (Err(failure), None) => Err(failure),
    }
}

/// An auction's state after a command of its host or a manager.
#[derive(Serialize, JsonSchema)]
struct AuctionChanged {
    #[schemars(extend("enum" = ["open", "ended", "cancelled"]))]
    status: &'static str,
    /// Present once the auction has ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    outcome: Option<OutcomeView>,
}

async fn start(context: CallContext<'_>, id: Uuid, (): ()) -> Result<AuctionChanged, Failure> {
    let (auction_id, by) = (AuctionId(id), context.by.caller.actor());
    change(
        context,
        ("start", id),
        auction::Command::Start { auction_id, by },
    )
    .await
}

async fn close(context: CallContext<'_>, id: Uuid, (): ()) -> Result<AuctionChanged, Failure> {
    let (auction_id, by) = (AuctionId(id), context.by.caller.actor());
    change(
        context,
        ("close", id),
        auction::Command::Close { auction_id, by },
    )
    .await
}

async fn cancel(context: CallContext<'_>, id: Uuid, (): ()) -> Result<AuctionChanged, Failure> {
    let (auction_id, by) = (AuctionId(id), context.by.caller.actor());
    change(
        context,
        ("cancel", id),
        auction::Command::Cancel { auction_id, by },
    )
    .await
}

async fn change(
    context: CallContext<'_>,
    (name, id): (&str, Uuid),
    command: auction::Command,
) -> Result<AuctionChanged, Failure> {
    let (status, outcome) = match context.on(name, id)?.auction(command, None).await? {
        auction::Reply::Started => ("open", None),
        auction::Reply::Cancelled => ("cancelled", None),
        auction::Reply::Closed { outcome } => {
            let currency = context.grid().auction_currency(AuctionId(id)).await?;
            ("ended", Some(views::outcome(&outcome, currency, false)))
        }
        _ => {
            return Err(Failure::unexpected(
                "expected the reply to changing an auction",
            ));
        }
    };
    Ok(AuctionChanged { status, outcome })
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
    let placing = context
        .on("place_bid", id)?
        .number(amount)
        .auction(command, Some(currency));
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
            end_time: convert::time(end_time),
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
    let operation = context.on("withdraw_bid", id)?.id(bid_id);
    match operation.auction(command, None).await? {
        auction::Reply::BidWithdrawn => Ok(Empty {}),
        _ => Err(Failure::unexpected(
            "expected the reply to withdrawing a bid",
        )),
    }
}
