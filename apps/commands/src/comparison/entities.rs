//! Lists the entities that exist both in the grid and in SQL, for comparison.

use anyhow::Context as _;
use app_sql::resync::{EntityKind, ResyncOutcome, rebuild_entity};
use cli_platform::application::Task;
use cli_platform::comparison::{ComparedCounts, Entities, Entity, Fields, RebuildCounts, database};
use cli_platform::status::cluster::ClusterStatus;
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use data_pump::pump::{OperatorError, PumpOperator};
use data_pump::verify::Verifier;
use futures_util::TryFutureExt as _;
use serde::Deserialize;
use uuid::Uuid;

use super::fields;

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
                    let id = id.with_context(|| format!("{path} lists an entity without an ID"))?;
                    visit((kind, id)).await?;
                }
            }
        }
    }
    Ok(())
}

/// Every event, auction and item, or `only` one.
pub(crate) async fn list(api: &Api, only: Option<Uuid>) -> anyhow::Result<Entities> {
    let (mut all, mut counts) = (Vec::<Box<dyn Entity>>::new(), ComparedCounts::default());
    let collect = async |(kind, id)| {
        if only.is_none_or(|only| only == id) {
            count(&mut counts, kind);
            all.push(Box::new(AppEntity(kind, id)));
        }
        Ok(())
    };
    for_each_entity(api, collect).await?;
    if all.is_empty() && only.is_some() {
        let text = "the grid has no such event, auction or item";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    Ok((all, Some(counts)))
}

pub(super) const fn count(counts: &mut ComparedCounts, kind: EntityKind) {
    match kind {
        EntityKind::Event => counts.events += 1,
        EntityKind::Auction => counts.auctions += 1,
        EntityKind::Item => counts.items += 1,
    }
}

struct AppEntity(EntityKind, Uuid);

impl Entity for AppEntity {
    fn kind(&self) -> String {
        self.0.to_string()
    }

    fn id(&self) -> Uuid {
        self.1
    }

    fn in_grid<'a>(&self, api: &'a Api) -> Task<'a, Fields> {
        Box::pin(fields::in_grid(api, self.0, self.1))
    }

    fn in_sql<'a>(&self, verifier: &'a mut Verifier) -> Task<'a, Fields> {
        Box::pin(fields::in_sql(verifier, self.0, self.1).map_err(|error| database(&error).into()))
    }

    fn rebuild<'a>(
        &self,
        operator: &'a mut PumpOperator,
    ) -> Task<'a, RebuildCounts, OperatorError> {
        let counts = |ResyncOutcome { changes, rows }| RebuildCounts { changes, rows };
        Box::pin(rebuild_entity(operator, self.0, self.1).map_ok(counts))
    }
}
