//! Commands for items and single auctions.

use app_api_core::ContextExt;
use app_api_core::auctions::views;
use app_api_core::calls::context::new_sale_id;
use app_api_core::grid::SaleKind;
use app_api_core::meters;
use app_api_core::protocol::body::{AuctionBody, ItemBody};
use app_api_core::protocol::misplaced_terms::misplaced_term;
use app_api_core::protocol::view::OutcomeView;
use app_api_core::roles::SELLERS;
use app_rules::auctions::auction::{self, ItemChoice};
use app_rules::{AuctionId, ItemId};
use axum::http::Method;
use gateway::Failure;
use gateway::calls::{Call, CallContext, derived_bits};
use gateway::quotas::Quota;
use grid_core::Slot;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::terms::{new_auction, new_item};

pub(crate) fn calls() -> Vec<Call> {
    let post = |path| (Method::POST, path);
    vec![
        Call::command("create_item", post("/v1/items"), SELLERS, create_item)
            .quota(Quota::Each(meters::DRAFTS))
            .described_as("Create an item that the caller owns.")
            .logged_as("offer")
            .creates(misplaced_term),
        Call::command("create_auction", post("/v1/auctions"), SELLERS, create)
            .quota(Quota::Each(meters::DRAFTS))
            .described_as("Create an auction that the caller hosts.")
            .logged_as("offer")
            .creates(misplaced_term),
        Call::command(
            "start_auction",
            post("/v1/auctions/{id}/start"),
            SELLERS,
            start,
        )
        .described_as("Open an auction now.")
        .logged_as("run_auction"),
        Call::command(
            "close_auction",
            post("/v1/auctions/{id}/close"),
            SELLERS,
            close,
        )
        .described_as("Close an auction now.")
        .logged_as("run_auction")
        .draining(),
        Call::command(
            "cancel_auction",
            post("/v1/auctions/{id}/cancel"),
            SELLERS,
            cancel,
        )
        .described_as("Cancel an auction. Nothing is sold.")
        .logged_as("run_auction")
        .draining(),
    ]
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
    let grid = context.grid();
    let key = context.by.key(grid)?;
    let item_id = new_sale_id(context, SaleKind::Item, false).await?;
    let command = auction::Command::CreateItem {
        owner: context.by.user(),
        item: Box::new(new_item(item_id, body)),
    };
    let operation = context.creating(key, item_id)?;
    match grid.execute_auction(operation, command, None).await? {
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
    let grid = context.grid();
    let key = context.by.key(grid)?;
    let (item_id, item) = match (body.item_id, body.item.take()) {
        (Some(item_id), None) => (item_id, ItemChoice::Existing(ItemId(item_id))),
        (None, Some(item)) => {
            let item_id = new_sale_id(context, SaleKind::Item, false).await?;
            (item_id, ItemChoice::New(new_item(item_id, item)))
        }
        _ => return Err(Failure::bad_request("either `item_id` or `item` is needed")),
    };
    let auction_id = Slot::of(item_id).mint(derived_bits(key, b"auction"));
    let auction = new_auction(auction_id, item, body)?;
    let new_feature = auction.item.details().map(|_| "these details of a lot");
    let new_feature = new_feature.or(auction.item.estimate().map(|_| "estimates"));
    let command = auction::Command::CreateAuction {
        host: context.by.user(),
        auction: Box::new(auction),
    };
    let reply = grid.execute_auction(context.creating(key, auction_id)?, command, None);
    let reply = reply.await.map_err(|failure| match new_feature {
        Some(feature) => failure.with_upgrade_hint(feature),
        None => failure,
    });
    match reply? {
        auction::Reply::AuctionCreated {
            auction_id,
            item_id,
        } => Ok(AuctionCreated {
            auction_id: auction_id.0,
            item_id: item_id.0,
        }),
        _ => Err(Failure::unexpected(
            "expected the reply to creating an auction",
        )),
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
    let command = auction::Command::Start { auction_id, by };
    change(context, ("start", id), command).await
}

async fn close(context: CallContext<'_>, id: Uuid, (): ()) -> Result<AuctionChanged, Failure> {
    let (auction_id, by) = (AuctionId(id), context.by.caller.actor());
    let command = auction::Command::Close { auction_id, by };
    change(context, ("close", id), command).await
}

async fn cancel(context: CallContext<'_>, id: Uuid, (): ()) -> Result<AuctionChanged, Failure> {
    let (auction_id, by) = (AuctionId(id), context.by.caller.actor());
    let command = auction::Command::Cancel { auction_id, by };
    change(context, ("cancel", id), command).await
}

async fn change(
    context: CallContext<'_>,
    (name, id): (&str, Uuid),
    command: auction::Command,
) -> Result<AuctionChanged, Failure> {
    let (grid, operation) = (context.grid(), context.on(name, id)?);
    let (status, outcome) = match grid.execute_auction(operation, command, None).await? {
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
