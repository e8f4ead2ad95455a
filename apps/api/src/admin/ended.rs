//! Admin routes that list the ended entities still in memory, and archive them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use app_api_core::CoreExt;
use app_rules::archive::ended::{self, Kind};
use app_rules::archive::pump_api::{ARCHIVE_IDS_MAX, PumpRequest, PumpResponse};
use app_rules::{LEVEL_ARCHIVING, Moment, domains};
use axum::extract::{Path, State};
use axum::http::Uri;
use gateway::calls::RawRequest;
use gateway::connection::http::{self, AuthenticatedCaller, Body, HttpResult, ok};
use gateway::convert::now;
use gateway::protocol::page::{After, Page};
use gateway::{Failure, Shared};
use grid::Read;
use grid_core::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The timeout of one archive request.
const ARCHIVE_WAIT: Duration = Duration::from_secs(120);

#[derive(Deserialize, JsonSchema)]
pub(super) struct EndedQuery {
    /// The kind of entity.
    kind: Kind,
    /// Only those that ended at least this long ago.
    #[serde(default)]
    older_than_s: u64,
    #[serde(default)]
    after: After,
}

fn check_upgraded(shared: &Shared, level: u16) -> Result<(), Failure> {
    match shared.grid.client.feature_level() >= level {
        true => Ok(()),
        false => Err(Failure::bad_request(
            "nothing is archived before the upgrade has ended: see `grid upgrade`",
        )),
    }
}

/// Lists the pack IDs of a partition's ended entities of one kind, paginated by slot.
pub(super) async fn list(
    State(shared): State<Arc<Shared>>,
    Path(partition): Path<String>,
    uri: Uri,
) -> HttpResult {
    let filter: EndedQuery = RawRequest::Query(&uri).read()?;
    check_upgraded(&shared, filter.kind.since())?;
    let age_ms = filter.older_than_s.saturating_mul(1_000);
    let by_ms = match (filter.kind, age_ms) {
        // Includes auctions that were closed before their end time, and does not depend on this gateway's clock.
        (Kind::Auction | Kind::Sale | Kind::Requests, 0) => u64::MAX,
        _ => now().as_millis().saturating_sub(age_ms),
    };
    let query = ended::Query::Ended {
        kind: filter.kind,
        by: Moment(Timestamp::from_millis(by_ms)),
        first: filter.after.get()?.unwrap_or(0),
    };
    let partition = http::partition(&partition)?;
    let grid = shared.app_grid();
    let response = grid.query_domain(partition, query.into(), Read::Linearizable, grid.deadline());
    let domains::Answer::Ended(ended::Answer::Ended { entities, next }) = response.await?.0 else {
        return Err(Failure::unexpected("expected a list of ended entities").into());
    };
    ok(&Page {
        items: entities,
        next: next.map(|slot| slot.to_string()),
    })
}

#[derive(Deserialize, JsonSchema)]
pub(crate) struct Archive {
    #[schemars(length(max = ARCHIVE_IDS_MAX))]
    ids: Vec<Uuid>,
}

#[derive(Serialize, JsonSchema)]
struct UnarchivedEntity {
    id: Uuid,
    reason: String,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Archived {
    archived: usize,
    staying: Vec<UnarchivedEntity>,
}

/// Archives entities, and lists those that must stay in memory, with the reason. Idempotent.
pub(super) async fn archive(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    known.require_manager("only a manager can archive entities")?;
    check_upgraded(&shared, LEVEL_ARCHIVING)?;
    let Archive { mut ids } = body.json().await?;
    ids.sort_unstable();
    ids.dedup();
    let requested = ids.len();
    if requested > ARCHIVE_IDS_MAX {
        let text = format!("`ids` may have at most {ARCHIVE_IDS_MAX} entries");
        return Err(Failure::bad_request(text).into());
    }
    let (inquiry, deadline) = (PumpRequest::Archive(ids), Instant::now() + ARCHIVE_WAIT);
    let found = shared.app_grid().inquire(&inquiry, deadline).await;
    let found = found.map_err(|failure| Failure {
        message: "archiving needs the database, and no node reaches it: see `grid pump status`"
            .into(),
        ..failure
    });
    let PumpResponse::NotArchived(staying) = found? else {
        return Err(Failure::unexpected("expected the result of archiving").into());
    };
    let archived = requested.saturating_sub(staying.len());
    let staying = staying.into_iter();
    let staying = staying
        .map(|(id, reason)| UnarchivedEntity { id, reason })
        .collect();
    ok(&Archived { archived, staying })
}
