//! The admin routes that the `grid` program adds to a node's gateway. Their paths are relative to `/admin/v1`.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use gateway::{AdminError, AdminRoutes};
use grid::time::now_ms;
use serde_json::{Value, json};

use super::history::HOUR_MS;
use super::{Monitor, database_routes as database, overview};

type Shared = State<Arc<Monitor>>;

pub(super) fn routes(monitor: Arc<Monitor>) -> AdminRoutes {
    let mut routes = AdminRoutes::default()
        .read("/overview", overview)
        .read("/activity", activity)
        .change("/backups", back_up)
        .read("/reports", database::list_reports)
        .export("/reports/{name}", database::report)
        .export("/reports/{name}/csv", database::report_csv)
        .read("/dead-letters", database::dead_letters)
        .change("/dead-letters/{entity}/retry", database::retry);
    if monitor.showcase.is_some() {
        routes = routes.change("/showcase/{scenario}", start_scenario);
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
    if let Some(destination) = monitor.backups.request_scheduled()? {
        monitor.refresh.notify_one();
        return Ok(Json(json!({"directory": destination})));
    }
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
