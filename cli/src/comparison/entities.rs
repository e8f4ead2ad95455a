//! Lists the entities that exist both in the grid and in SQL, for comparison.

use data_pump::pump::EntityKind;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::api::Api;
use crate::status::cluster::ClusterStatus;

/// Every event, auction and item.
pub(crate) async fn entities(api: &Api) -> anyhow::Result<Vec<(EntityKind, Uuid)>> {
    #[derive(Deserialize)]
    struct Event {
        event_id: Uuid,
    }
    #[derive(Deserialize)]
    struct Auction {
        auction_id: Uuid,
    }
    #[derive(Deserialize)]
    struct Item {
        item_id: Uuid,
    }
    let events: Vec<Event> = api.list("/v1/events").await?;
    let events = events
        .iter()
        .map(|event| (EntityKind::Event, event.event_id));
    let auctions: Vec<Auction> = api.list("/v1/auctions").await?;
    let auctions = auctions.iter();
    let auctions = auctions.map(|auction| (EntityKind::Auction, auction.auction_id));
    let mut all: Vec<_> = events.chain(auctions).collect();
    for partition in ClusterStatus::fetch(api).await?.partitions() {
        let items = format!("/admin/v1/partitions/{partition}/items");
        let items: Vec<Item> = api.list(&items).await?;
        all.extend(items.iter().map(|item| (EntityKind::Item, item.item_id)));
    }
    Ok(all)
}

/// The number of compared entities of each kind.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct ComparedCounts {
    events: usize,
    auctions: usize,
    items: usize,
}

impl ComparedCounts {
    pub(crate) fn of(entities: &[(EntityKind, Uuid)]) -> Self {
        let mut compared = Self::default();
        for (kind, _) in entities {
            match kind {
                EntityKind::Event => compared.events += 1,
                EntityKind::Auction => compared.auctions += 1,
                EntityKind::Item => compared.items += 1,
            }
        }
        compared
    }
}

impl std::fmt::Display for ComparedCounts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self {
            events,
            auctions,
            items,
        } = self;
        write!(f, "{events} sales, {auctions} auctions and {items} items")
    }
}
