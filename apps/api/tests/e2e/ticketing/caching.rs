//! An event's public data is compressed and cacheable, and no cache may store what only some callers see.

use reqwest::{Response, StatusCode};
use serde_json::json;

use super::orders::host;
use crate::harness::Grid;

async fn get_as_host(grid: &Grid, path: &str, etag: &str) -> Response {
    let request = grid.http.get(grid.url(path));
    let request = request
        .header("x-user-id", host().to_string())
        .header("accept-encoding", "gzip")
        .header("if-none-match", etag);
    request.send().await.expect("a response")
}

async fn assert_not_stored(grid: &Grid, event: &str) {
    for rest in ["?read=stale", "/layout", "/layout?version=0"] {
        let response = get_as_host(grid, &format!("/v1/events/{event}{rest}"), "").await;
        assert_eq!(response.status(), StatusCode::OK, "{rest}");
        assert_eq!(response.headers()["cache-control"], "no-store", "{rest}");
    }
}

#[tokio::test]
async fn a_published_event_is_cacheable_and_a_draft_is_not() {
    let grid = Grid::start().await;
    let event = format!("/v1/events/{}", grid.event(60).await);
    let room = json!({"rate_per_minute": 60});
    grid.post(&format!("{event}/waiting-room"), host(), room)
        .await;
    let briefly = "public, max-age=0, s-maxage=1";
    for (rest, caching) in [
        ("?read=stale", briefly),
        ("/layout?version=0", "public, max-age=300"),
        ("/layout", "no-cache"),
    ] {
        let path = format!("{event}{rest}");
        let first = get_as_host(&grid, &path, "").await;
        assert_eq!(first.headers()["content-encoding"], "gzip", "{rest}");
        let etag = first.headers()["etag"].to_str().expect("text");
        let again = get_as_host(&grid, &path, etag).await;
        assert_eq!(again.status(), StatusCode::NOT_MODIFIED, "{rest}");
        assert_eq!(again.headers()["cache-control"], caching, "{rest}");
    }
    for (rest, caching) in [
        ("", "no-store"),
        ("?read=stale&max_age_ms=5000", "no-store"),
        ("?read=stale", briefly),
        ("/waiting-room?read=stale", briefly),
    ] {
        let response = get_as_host(&grid, &format!("{event}{rest}"), "").await;
        assert_eq!(response.headers()["cache-control"], caching, "{rest}");
        assert!(response.headers().contains_key("grid-position"), "{rest}");
    }

    let draft = grid.event(60).await;
    let edit = json!({"event_id": draft, "draft": true});
    grid.post("/v1/shows/edit", host(), edit).await;
    assert_not_stored(&grid, &draft).await;
    let (status, _) = grid.get(&format!("/v1/events/{draft}?read=stale")).await;
    assert_eq!(status, StatusCode::NOT_FOUND);
    let edit = json!({"event_id": draft, "draft": false});
    grid.post("/v1/shows/edit", host(), edit).await;
    let (status, _) = grid.get(&format!("/v1/events/{draft}?read=stale")).await;
    assert_eq!(
        status,
        StatusCode::OK,
        "an earlier `not_found` is not reused"
    );
    grid.stop().await;
}

#[tokio::test]
async fn a_site_that_needs_a_login_lets_no_cache_store_its_events() {
    let grid = Grid::with(|settings| settings.identity.guests_may_watch = false).await;
    assert_not_stored(&grid, &grid.event(60).await).await;
    grid.stop().await;
}
