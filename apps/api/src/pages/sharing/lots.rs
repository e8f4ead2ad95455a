//! The cards of sales, their lots and single auctions. They omit prices, because messengers and search engines cache cards for
//! days.

use app_api_core::CoreExt;
use app_rules::AuctionId;
use app_rules::auctions::auction;
use app_rules::auctions::saleroom::{Answer, LotQuery, QueryKind};
use gateway::Shared;
use grid::Read;
use uuid::Uuid;

use super::card::{Card, summary};
use super::queries::query_sales;

pub(super) async fn of_auction(shared: &Shared, id: Uuid) -> Option<Card> {
    let (grid, auction_id) = (shared.app_grid(), AuctionId(id));
    let query = auction::Query::Auction { auction_id };
    let response = grid.query_auctions(grid.layout.partition_of(id), query, Read::Stale);
    let auction::Answer::Auction(Some(auction)) = response.await.ok()?.0 else {
        return None;
    };
    Some(Card {
        description: summary(&[Some(&auction.terms.category)]),
        title: auction.terms.title,
        ..Card::default()
    })
}

pub(super) async fn of_sale(shared: &Shared, sale_id: Uuid) -> Option<Card> {
    let partition = shared.grid.layout.partition_of(sale_id);
    let response = query_sales(shared.app_grid(), partition, QueryKind::Head { sale_id });
    let Answer::Head(head) = response.await? else {
        return None;
    };
    let terms = &head.terms;
    Some(Card {
        title: terms.title.clone(),
        description: summary(&[terms.place.as_deref(), terms.description.as_deref()]),
        picture: head.picture.clone(),
        data: None,
    })
}

pub(super) async fn of_lot(shared: &Shared, sale_id: Uuid, lot: u32) -> Option<Card> {
    let partition = shared.grid.layout.partition_of(sale_id);
    let wanted = QueryKind::Lot(LotQuery { sale_id, lot });
    let Answer::Lot(page) = query_sales(shared.app_grid(), partition, wanted).await? else {
        return None;
    };
    let about = page.about;
    Some(Card {
        description: summary(&[about.category.as_deref(), about.description.as_deref()]),
        title: about.title,
        picture: about.pictures.into_iter().next(),
        data: None,
    })
}
