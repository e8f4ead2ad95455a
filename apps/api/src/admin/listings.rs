//! Admin routes that list the users behind seats, bids and items; public routes show only states and aliases. `grid pump resync`
//! compares SQL with these lists.

use std::sync::Arc;

use app_api_core::auctions::queries::query_bids;
use app_api_core::auctions::views;
use app_api_core::grid::no_event;
use app_api_core::{CoreExt, calls};
use app_rules::auctions::auction;
use app_rules::domains::{self, DomainQuery, Record};
use app_rules::ticketing::box_office::{self, HoldState, SeatIndex};
use app_rules::{AuctionId, EventId, ItemId};
use axum::extract::{Path, State};
use gateway::admin::records::{RecordCursor, record_page, unit_row_page};
use gateway::connection::http::{self, HttpResult, Listing, ok_at};
use gateway::convert::time;
use gateway::protocol::page::Page;
use gateway::{Failure, Shared};
use grid::Read;
use processing_unit::units::RawJson;
use serde::Serialize;
use uuid::Uuid;

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct Bidder {
    number: u64,
    bid_id: Uuid,
    bidder_id: Uuid,
}

/// A hold that has seats.
#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct Holder {
    hold_id: Uuid,
    buyer_id: Uuid,
    /// Indexes into the layout, ascending.
    seats: Vec<SeatIndex>,
    /// Set for an unpaid hold.
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<String>,
    /// Set for a paid hold.
    #[serde(skip_serializing_if = "Option::is_none")]
    payment_reference: Option<String>,
}

/// The bidders of an auction's bids, newest first.
pub(super) async fn bidders(
    State(shared): State<Arc<Shared>>,
    Path(id): Path<String>,
    Listing(list): Listing,
) -> HttpResult {
    let auction_id = AuctionId(http::id(&id)?);
    let paging = (list.after.get()?, list.limit.get());
    let (bids, read_position) =
        query_bids(shared.app_grid(), auction_id, paging, Read::Linearizable).await?;
    let bidders = bids.iter().map(|bid| Bidder {
        number: bid.number,
        bid_id: bid.bid_id.0,
        bidder_id: bid.bidder.0,
    });
    let page = Page::of(bidders.collect(), list.limit.get(), |bidder| bidder.number);
    ok_at(&page, read_position)
}

/// An event's holds, including paid ones, ordered by their first seat.
pub(super) async fn holders(
    State(shared): State<Arc<Shared>>,
    Path(id): Path<String>,
    Listing(list): Listing,
) -> HttpResult {
    let event_id = EventId(http::id(&id)?);
    let query = box_office::Query::Holds {
        event_id,
        after: list.after.get::<SeatIndex>()?,
        limit: list.limit.get(),
    };
    let partition = shared.grid.layout.partition_of(event_id.0);
    let response = shared
        .app_grid()
        .query_box_office(partition, query, Read::Linearizable);
    let (holds, read_position) = match response.await? {
        (box_office::Answer::Holds(Some(holds)), read_position) => (holds, read_position),
        (box_office::Answer::Holds(None), _) => return Err(no_event().into()),
        _ => return Err(Failure::unexpected("expected holds").into()),
    };
    let holders = holds.into_iter().map(|hold| {
        let (expires_at, payment_reference) = match hold.state {
            HoldState::Open { expires_at } => (Some(time(expires_at)), None),
            HoldState::Confirmed {
                payment_reference, ..
            } => (None, Some(payment_reference.into())),
        };
        Holder {
            hold_id: hold.hold_id.0,
            buyer_id: hold.buyer.0,
            seats: hold.seats.to_vec(),
            expires_at,
            payment_reference,
        }
    });
    let first_seat = |holder: &Holder| holder.seats.first().copied().unwrap_or_default();
    ok_at(
        &Page::of(holders.collect(), list.limit.get(), first_seat),
        read_position,
    )
}

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct ListedEvent {
    event_id: Uuid,
}

/// The IDs of a partition's events, drafts included.
pub(super) async fn events(
    State(shared): State<Arc<Shared>>,
    Path(partition): Path<String>,
    Listing(list): Listing,
) -> HttpResult {
    let (after, limit) = (list.after.get()?.map(EventId), list.limit.get());
    let query = box_office::Query::Events {
        text: None,
        after,
        limit,
    };
    let partition = http::partition(&partition)?;
    let response = shared
        .app_grid()
        .query_box_office(partition, query, Read::Linearizable);
    let (box_office::Answer::Events(events), read_position) = response.await? else {
        return Err(Failure::unexpected("expected events").into());
    };
    let listed = events.iter().map(|event| ListedEvent {
        event_id: event.event_id.0,
    });
    ok_at(
        &Page::of(listed.collect(), limit, |event| event.event_id),
        read_position,
    )
}

/// A partition's items with their owners.
pub(super) async fn items(
    State(shared): State<Arc<Shared>>,
    Path(partition): Path<String>,
    Listing(list): Listing,
) -> HttpResult {
    let query = auction::Query::Items {
        after: list.after.get()?.map(ItemId),
        limit: list.limit.get(),
    };
    let partition = http::partition(&partition)?;
    let response = shared
        .app_grid()
        .query_auctions(partition, query, Read::Linearizable);
    let (auction::Answer::Items(items), read_position) = response.await? else {
        return Err(Failure::unexpected("expected items").into());
    };
    let views = items.into_iter().map(views::item).collect();
    ok_at(
        &Page::of(views, list.limit.get(), |item| item.item_id),
        read_position,
    )
}

/// A partition's records, ordered by slot.
pub(super) async fn records(
    State(shared): State<Arc<Shared>>,
    Path(partition): Path<String>,
    Listing(list): Listing,
) -> HttpResult {
    if let Ok(Some(cursor)) = list.after.get() {
        return unit_row_page(&shared, cursor).await;
    }
    let RecordCursor(first, skip) = list.after.get()?.unwrap_or(RecordCursor(0, 0));
    let grid = shared.app_grid();
    let query = match grid.client.feature_level() >= app_rules::LEVEL_BUDGETS {
        true => DomainQuery::RecordPage { first, skip },
        false => DomainQuery::Records { first },
    };
    let partition = http::partition(&partition)?;
    let response = grid.query_domain(partition, query, Read::Linearizable, grid.deadline());
    let (answer, read_position) = response.await?;
    let (records, next) = match answer {
        domains::Answer::RecordPage { records, next } => (records, next),
        domains::Answer::Records { records, next } => (records, next.map(|slot| (slot, 0))),
        _ => return Err(Failure::unexpected("expected records").into()),
    };
    let records = records.iter().filter(|record| !record.is_deleted());
    let rows = records.map(|record| match record {
        // A unit's data is its own JSON, with no variant names to remove.
        Record::UnitRow(_) | Record::Deployment(_) => (record.key(), RawJson::of(&record.data())),
        _ => (record.key(), Ok(calls::client_json(&record.data()))),
    });
    record_page(&shared, rows.collect(), next, read_position)
}
