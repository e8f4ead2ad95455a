//! Combines a support desk's current state with its archived requests.

use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::archive::pump_api::{ArchiveEntry, PumpResponse};
use app_rules::desk::{self, DeskExcerpt, StaffQuery};
use app_rules::domains::{self, DomainQuery};
use app_rules::{Answer, Named, Query, UserId};
use grid::Read;
use uuid::Uuid;

use super::error::PackError;
use super::reload::fetch_summary;
use super::shared::Shared;

/// Short, because the node's only reader waits for the desk.
const DESK_WAIT: Duration = Duration::from_secs(2);

pub(super) async fn excerpt(
    shared: &Shared,
    desk_id: Uuid,
    asked: Option<(StaffQuery, UserId)>,
) -> Result<DeskExcerpt, PackError> {
    let query = Query::Domain(Named(desk::Query::Excerpt { desk_id, asked }.into()));
    let partition = shared.client.layout().partition_of(desk_id);
    let reading = shared.client.query(
        partition,
        query,
        Read::Linearizable,
        Instant::now() + DESK_WAIT,
    );
    let excerpt = match reading.await?.answer {
        Answer::Domain(Named(domains::Answer::Desk(desk::Answer::Excerpt(bytes)))) => {
            DeskExcerpt::decode(&bytes).ok()
        }
        _ => None,
    };
    excerpt.ok_or(PackError::Other("the desk's excerpt cannot be decoded"))
}

/// Answers a desk's list or statistics, which span several packs. Returns `None` for any other query.
pub(super) async fn answer_over_packs(
    shared: &Arc<Shared>,
    query: &Query,
) -> Result<Option<PumpResponse>, PackError> {
    let Query::Domain(Named(query @ DomainQuery::Desk(desk::Query::Staffed { asked, by }))) = query
    else {
        return Ok(None);
    };
    if !matches!(asked, StaffQuery::Requests(_) | StaffQuery::Figures(_)) {
        return Ok(None);
    }
    let mut excerpt = excerpt(shared, query.entity(by.user), Some((*asked, by.user))).await?;
    while let Some(pack) = excerpt.next_pack() {
        if let ArchiveEntry::Requests(lines) = fetch_summary(shared, pack).await? {
            excerpt.add(lines);
        }
    }
    let answer = excerpt.into_answer().map(domains::Answer::Desk);
    Ok(answer.map(|answer| PumpResponse::Answer(Box::new(Answer::Domain(Named(answer))))))
}
