//! The admin routes that the `grid` program adds to a node's gateway. Their paths are relative to `/admin/v1`.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::routing::{get, post};
use axum::{Json, Router};
use gateway::AdminError;
use serde_json::{Value, json};

use super::history::HOUR_MS;
use super::{Monitor, database_routes as database, overview};
use crate::process::recent_errors::now_ms;

type Shared = State<Arc<Monitor>>;

pub(super) fn routes(monitor: Arc<Monitor>) -> Router {
    let mut routes = Router::new()
        .route("/overview", get(overview))
        .route("/activity", get(activity))
        .route("/backups", post(back_up))
        .route("/reports", get(database::list_reports))
        .route("/reports/{name}", get(database::report))
        .route("/reports/{name}/csv", get(database::report_csv))
        .route("/dead-letters", get(database::dead_letters))
        .route("/dead-letters/{entity}/retry", post(database::retry));
    if monitor.showcase.is_some() {
        routes = routes.route("/showcase/{scenario}", post(start_scenario));
    }
    routes.with_state(monitor)
}

async fn overview(State(monitor): Shared) -> Json<Value> {
    let slow = Box::pin(overview::observe_slowly(&monitor)).await;
    Json(Box::pin(overview::compute(&monitor, slow)).await)
}

async fn activity(State(monitor): Shared) -> Json<Value> {
    let points = monitor.history.lock().points(now_ms(), HOUR_MS);
    Json(json!({"points": points}))
}

async fn back_up(State(monitor): Shared) -> Result<Json<Value>, AdminError> {
    let directory = monitor.backups.begin()?;
    let reply = json!({"directory": directory.display().to_string()});
    monitor.refresh.notify_one();
    tokio::spawn(async move { monitor.backups.run(&monitor.api, directory).await });
    Ok(Json(reply))
}

async fn start_scenario(
    State(monitor): Shared,
    Path(scenario): Path<String>,
) -> Result<Json<Value>, AdminError> {
    if let Some(showcase) = &monitor.showcase {
        showcase.start(&scenario, monitor.node.node_id()).await?;
    }
    monitor.refresh.notify_one();
    Ok(Json(json!({})))
}
