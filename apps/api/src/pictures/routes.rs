//! The routes for uploading and downloading pictures.

use std::sync::Arc;

use app_api_core::CoreExt;
use app_api_core::meters;
use app_rules::archive::pump_api::PictureSize;
use axum::Router;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderName, Method, header};
use axum::response::IntoResponse;
use axum::routing::{get, post};
use gateway::connection::http::{AuthenticatedCaller, HttpResult, created};
use gateway::quotas::{self, Usage};
use gateway::{Failure, Shared};
use serde_json::json;

use super::downloads::store;
use crate::state::StateExt;

const HEADERS: [(HeaderName, &str); 3] = [
    (header::CONTENT_TYPE, "image/jpeg"),
    (header::CACHE_CONTROL, "public, max-age=31536000, immutable"),
    // The operator's own website and emails embed the pictures too.
    (
        HeaderName::from_static("cross-origin-resource-policy"),
        "cross-origin",
    ),
];

pub(crate) fn routes() -> Router<Arc<Shared>> {
    let in_size = |size| move |shared, method, id| show(shared, method, id, size);
    Router::new()
        .route("/v1/pictures", post(add))
        .route(
            "/v1/pictures/{picture_id}",
            get(in_size(PictureSize::Large)),
        )
        .route(
            "/v1/pictures/{picture_id}/small",
            get(in_size(PictureSize::Small)),
        )
}

async fn add(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
    request: Request,
) -> HttpResult {
    let charge = quotas::charge(&shared, known.caller, Usage::one(meters::PICTURES)).await?;
    let uploads = &shared.state().picture_uploads;
    let upload = uploads.receive(&shared.body_budget, request.into_body());
    let (id, prepared) = charge.settle(upload.await)?;
    let answer = json!({
        "picture_id": pictures::format_id(id),
        "width": prepared.large.width,
        "height": prepared.large.height,
    });
    store(shared.app_grid(), id, known.caller.user, prepared).await?;
    created(&answer)
}

async fn show(
    State(shared): State<Arc<Shared>>,
    method: Method,
    Path(text): Path<String>,
    size: PictureSize,
) -> HttpResult {
    let id = u128::from_str_radix(&text, 16).map(u128::to_be_bytes).ok();
    let id = id.filter(|id| pictures::format_id(*id) == text);
    let id = id.ok_or_else(|| {
        Failure::bad_request("a picture's ID must be 32 lowercase hexadecimal digits")
    })?;
    let (cache, grid) = (&shared.state().picture_cache, shared.app_grid());
    let jpeg = match method {
        // Clients use HEAD to decide whether to upload a picture again, so it must bypass the cache.
        Method::HEAD => cache.fetch_uncached(grid, (id, size)).await?,
        _ => cache.jpeg(grid, (id, size)).await?,
    };
    Ok((HEADERS, jpeg).into_response())
}
