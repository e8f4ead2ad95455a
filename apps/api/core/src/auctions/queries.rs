//! Queries for items, auctions and bids.

use std::cmp::Reverse;

use app_rules::auctions::auction::{self, Answer, Query};
use app_rules::{Answer as UnitAnswer, AuctionId, ItemId, Query as UnitQuery};
use axum::http::Method;
use gateway::Failure;
use gateway::calls::Permission::{Owner, PublicByDefault};
use gateway::calls::{Call, CallContext, Cost, Positioned};
use gateway::grid::ReadPosition;
use gateway::grid::scatter::{Partial, first};
use gateway::protocol::page::{After, FirstOnes, Limit, Page, Paging};
use grid::Read;
use schemars::JsonSchema;
use serde::Deserialize;
use uuid::Uuid;

use super::views;
use crate::calls::context::ContextExt;
use crate::convert;
use crate::grid::{AppGrid, scatter};
use crate::protocol::forms::AuctionStatus;
use crate::protocol::view::{AuctionView, BidView, ItemView, OwnBidView};

pub fn calls() -> Vec<Call> {
    let get = |path| (Method::GET, path);
    vec![
        Call::query("item", get("/v1/items/{id}"), PublicByDefault, item)
            .described_as("Get an item."),
        Call::query("auctions", get("/v1/auctions"), PublicByDefault, list).rate_cost(Cost::AllPartitions),
        Call::query("auction", get("/v1/auctions/{id}"), PublicByDefault, show)
            .described_as("Get an auction."),
        Call::query("bids", get("/v1/auctions/{id}/bids"), PublicByDefault, bids)
            .described_as(
                "List an auction's bids, newest first. `after` is the number of the previous page's last bid.",
            )
            .rate_cost(Cost::Entries),
        Call::query("own_bids", get("/v1/me/bids"), Owner, own_bids)
            .described_as("List the caller's bids, newest first.")
            .logged_as("own_holdings")
            .rate_cost(Cost::AllPartitions),
    ]
}

async fn item(context: CallContext<'_>, id: Uuid, (): ()) -> Result<ItemView, Failure> {
    let (grid, item_id) = (context.grid(), ItemId(id));
    let partition = grid.layout.partition_of(id);
    let response = grid.query_auctions(partition, Query::Item { item_id }, Read::Linearizable);
    match response.await?.0 {
        Answer::Item(Some(item)) => Ok(views::item(item)),
        Answer::Item(None) => Err(Failure::not_found("there is no such item")),
        _ => Err(Failure::unexpected("expected an item")),
    }
}

/// List auctions, ordered by ID.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "AskAuctions")]
pub struct AuctionsQuery {
    pub limit: Limit,
    pub after: After,
    #[schemars(with = "Option<AuctionStatus>")]
    pub status: Option<String>,
    pub category: Option<String>,
    /// Text that the title must contain.
    pub q: Option<String>,
}

async fn list(
    context: CallContext<'_>,
    (): (),
    list: AuctionsQuery,
) -> Result<Partial<Page<AuctionView>>, Failure> {
    let status = list.status.as_deref().map(convert::status_from);
    let (status, after) = (status.transpose()?, list.after.get()?.map(AuctionId));
    let query = |limit| {
        UnitQuery::Auction(Query::Auctions {
            status,
            category: list.category.clone(),
            text: list.q.clone(),
            after,
            limit,
        })
    };
    let pick = |answer| match answer {
        UnitAnswer::Auction(Answer::Auctions(auctions)) => Some(auctions),
        _ => None,
    };
    let limit = list.limit.get();
    let id = |auction: &auction::AuctionView| auction.terms.auction_id;
    let found = scatter::page(context.partitions(), limit, (query, pick), id).await?;
    Ok(found.map(|found| {
        let found = first(found, limit, id).into_iter();
        let views = found.map(|auction| views::auction(auction, context.by.hosting_viewer()));
        Page::of(views.collect(), limit, |auction| auction.auction_id)
    }))
}

async fn show(
    context: CallContext<'_>,
    id: Uuid,
    (): (),
) -> Result<Positioned<AuctionView>, Failure> {
    let read = context.read_mode_for(id)?;
    let (auction, read_position) = context.grid().auction(AuctionId(id), read).await?;
    let view = views::auction(auction, context.by.hosting_viewer());
    Ok(Positioned(view, read_position))
}

async fn bids(
    context: CallContext<'_>,
    id: Uuid,
    list: Paging,
) -> Result<Positioned<Page<BidView>>, Failure> {
    let (before, limit) = (list.after.get()?, list.limit.get());
    let currency = context.grid().auction_currency(AuctionId(id)).await?;
    let (grid, read) = (context.grid(), context.read_mode_for(id)?);
    let (bids, read_position) = query_bids(grid, AuctionId(id), (before, limit), read).await?;
    let views = bids
        .iter()
        .map(|bid| views::bid(bid, currency, context.by.viewer()));
    Ok(Positioned(
        Page::of(views.collect(), limit, |bid| bid.number),
        read_position,
    ))
}

/// At most `limit` bids of an auction, newest first, from the one before number `before` on.
pub async fn query_bids(
    grid: &AppGrid,
    auction_id: AuctionId,
    (before, limit): (Option<u64>, usize),
    read: Read,
) -> Result<(Vec<auction::BidView>, ReadPosition), Failure> {
    let query = Query::Bids {
        auction_id,
        before,
        limit,
    };
    let partition = grid.layout.partition_of(auction_id.0);
    match grid.query_auctions(partition, query, read).await? {
        (Answer::Bids(Some(bids)), read_position) => Ok((bids, read_position)),
        (Answer::Bids(None), _) => Err(Failure::not_found("there is no such auction")),
        _ => Err(Failure::unexpected("expected bids")),
    }
}

async fn own_bids(
    context: CallContext<'_>,
    (): (),
    list: FirstOnes,
) -> Result<Partial<Page<OwnBidView>>, Failure> {
    let (bidder, limit) = (context.by.user(), list.limit.get());
    let query = |limit| UnitQuery::Auction(Query::BidsOf { bidder, limit });
    let pick = |answer| match answer {
        UnitAnswer::Auction(Answer::BidsOf(bids)) => Some(bids),
        _ => None,
    };
    let newest = |own: &auction::OwnBidView| Reverse(own.bid.at);
    let all = scatter::page(context.partitions(), limit, (query, pick), newest).await?;
    Ok(all.map(|all| {
        let bids = first(all, limit, |own| {
            (newest(own), own.auction_id, Reverse(own.bid.number))
        });
        Page::only(bids.iter().map(views::own_bid))
    }))
}
