//! `/v1/events/{id}/layout`: an event's whole hall at once, for seat maps. It is the same for all callers, so each version is
//! serialised and compressed once, at its first request.

use std::sync::Arc;

use app_rules::EventId;
use app_rules::auctions::auction::Actor;
use app_rules::ticketing::box_office::NewEvent;
use axum::Router;
use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, HeaderValue, Uri};
use axum::routing::get;
use gateway::auth::{Caller, Identified};
use gateway::calls::RawRequest;
use gateway::connection::http::{self, HttpResult};
use gateway::pages::file::{File, NO_STORE, REVALIDATE};
use gateway::{Failure, Shared};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::hall;
use crate::grid::Visibility;
use crate::state::CoreExt;

/// No edit makes a response to `?version=` wrong. But the event may become a draft again, and a restored grid reuses versions.
const VERSIONED: HeaderValue = HeaderValue::from_static("public, max-age=300");

/// The oldest version of the hall that the caller accepts.
#[derive(Deserialize)]
pub(crate) struct LayoutQuery {
    version: Option<u32>,
}

#[derive(Serialize)]
struct LayoutView<S> {
    event_id: Uuid,
    version: u32,
    sections: S,
}

fn document(event: &NewEvent, version: u32) -> Option<Arc<File>> {
    let view = LayoutView {
        event_id: event.event_id.0,
        version,
        sections: hall::describe(event),
    };
    let json = serde_json::to_vec(&view).ok()?;
    let file = File::new("layout.json", json.into());
    // Compress now, on the blocking thread.
    file.gzipped();
    Some(Arc::new(file))
}

pub(crate) async fn show(
    State(shared): State<Arc<Shared>>,
    Path(id): Path<String>,
    Extension(Identified(caller)): Extension<Identified>,
    uri: Uri,
    request: HeaderMap,
) -> HttpResult {
    let event_id = EventId(http::id(&id)?);
    let wanted: LayoutQuery = RawRequest::Query(&uri).read().map_err(|_| {
        Failure::bad_request("`version` must be a whole number: the event's `hall_version`")
    })?;
    let by = caller.map_or(Actor::NOBODY, Caller::actor);
    let grid = shared.app_grid();
    let visibility = grid.check_cached_visible((event_id, by)).await?;
    let document = grid.hall(event_id, wanted.version, document).await?;
    let is_public = visibility == Visibility::Public && shared.settings.identity.guests_may_watch;
    let caching = match (is_public, wanted.version) {
        (true, Some(_)) => VERSIONED,
        (true, None) => REVALIDATE,
        (false, _) => NO_STORE,
    };
    Ok(document.respond_with(&request, caching))
}

pub fn layout_route() -> Router<Arc<Shared>> {
    Router::new().route("/v1/events/{id}/layout", get(show))
}
