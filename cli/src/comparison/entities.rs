//! Lists the entities that exist both in the grid and in SQL, for comparison.

use anyhow::Context as _;
use data_pump::pump::EntityKind;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::api::Api;
use crate::status::cluster::ClusterStatus;

/// Calls `visit` with every event, auction and item, drafts included. Only one page is in memory at a time.
pub(crate) async fn for_each_entity(
    api: &Api,
    mut visit: impl AsyncFnMut((EntityKind, Uuid)) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    #[derive(Deserialize)]
    struct Listed {
        event_id: Option<Uuid>,
        auction_id: Option<Uuid>,
        item_id: Option<Uuid>,
    }
    let partitions = ClusterStatus::fetch(api).await?.partitions();
    let by_partition = |list: &str| -> Vec<String> {
        partitions
            .iter()
            .map(|partition| format!("/admin/v1/partitions/{partition}/{list}"))
            .collect()
    };
    let events = match api.has("/admin/v1/partitions/0/events?limit=1").await? {
        true => by_partition("events"),
        // A node of an older build lists only published events.
        false => vec!["/v1/events".to_owned()],
    };
    for (kind, paths) in [
        (EntityKind::Event, events),
        (EntityKind::Auction, vec!["/v1/auctions".to_owned()]),
        (EntityKind::Item, by_partition("items")),
    ] {
        for path in paths {
            let mut pages = api.pages(&path);
            while let Some(page) = pages.fetch::<Listed>().await? {
                for listed in page {
                    let id = match kind {
                        EntityKind::Event => listed.event_id,
                        EntityKind::Auction => listed.auction_id,
                        EntityKind::Item => listed.item_id,
                    };
                    visit((
                        kind,
                        id.with_context(|| format!("{path} lists an entity without an ID"))?,
                    ))
                    .await?;
                }
            }
        }
    }
    Ok(())
}

/// Every event, auction and item.
pub(crate) async fn entities(api: &Api) -> anyhow::Result<Vec<(EntityKind, Uuid)>> {
    let mut all = Vec::new();
    let collect = async |entity| {
        all.push(entity);
        Ok(())
    };
    for_each_entity(api, collect).await?;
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
        entities.iter().for_each(|(kind, _)| compared.count(*kind));
        compared
    }

    pub(crate) const fn count(&mut self, kind: EntityKind) {
        match kind {
            EntityKind::Event => self.events += 1,
            EntityKind::Auction => self.auctions += 1,
            EntityKind::Item => self.items += 1,
        }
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
