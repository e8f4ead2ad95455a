//! Selects the history of an auction, an event or a sale.

use app_api_core::{AppGrid, calls};
use app_rules::auctions::{auction, saleroom};
use app_rules::ticketing::box_office;
use app_rules::{AuctionId, Change, EventId, domains};
use gateway::Failure;
use grid::Read;
use grid_core::Cursor;
use uuid::Uuid;

/// The log position at which the auction or event is known to exist, after every acknowledged write.
pub(crate) async fn position_of(grid: &AppGrid, id: Uuid) -> Result<Cursor, Failure> {
    let partition = grid.layout.partition_of(id);
    let query = auction::Query::Auction {
        auction_id: AuctionId(id),
    };
    let read = Read::Linearizable;
    let (answer, read_position) = grid.query_auctions(partition, query, read).await?;
    if matches!(answer, auction::Answer::Auction(Some(_))) {
        return Ok(read_position.position);
    }
    let query = box_office::Query::Overview {
        event_id: EventId(id),
    };
    if let (box_office::Answer::Overview(Some(_)), read_position) =
        grid.query_box_office(partition, query, read).await?
    {
        return Ok(read_position.position);
    }
    let mut head = saleroom::Query::from(saleroom::QueryKind::Head { sale_id: id });
    // Operators can see drafts too.
    head.by.is_manager = true;
    match calls::answer(grid, id, head.into(), read).await? {
        (domains::Answer::Saleroom(saleroom::Answer::Head(_)), position) => Ok(position),
        _ => Err(Failure::not_found("there is no such auction or event")),
    }
}

pub(crate) fn concerns(change: &Change, (id, includes_domains): (Uuid, bool)) -> bool {
    match change {
        Change::Auction(change) => change.auction_id() == Some(AuctionId(id)),
        Change::BoxOffice(change) => change.event_id() == EventId(id),
        Change::Domain(change) => includes_domains && change.0.kind().entity == id,
        // A history covers the on-sale itself, not the queue before it.
        Change::WaitingRoom(_) => false,
    }
}
