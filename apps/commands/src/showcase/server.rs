//! The showcase's server: scenarios for holders of the admin token, and redirects for the front page's links.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::Redirect;
use axum::routing::get;
use axum::{Json, Router};
use gateway::AdminToken;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::progress::Progress;
use super::scenarios::Scenario;
use super::world::ShowcaseEnv;

struct Server {
    world: Arc<ShowcaseEnv>,
    token: AdminToken,
    scenarios: [(Scenario, Arc<Progress>); 3],
}

#[derive(Deserialize)]
struct Start {
    name: String,
    /// The node that serves the console.
    console: u64,
}

type Rejection = (StatusCode, &'static str);

pub(super) async fn serve(
    listener: TcpListener,
    world: Arc<ShowcaseEnv>,
    token: AdminToken,
) -> anyhow::Result<()> {
    let scenarios = Scenario::ALL.map(|scenario| (scenario, Arc::default()));
    let routes = Router::new()
        .route("/scenarios", get(list).post(start))
        .route("/go/{view}", get(redirect))
        .with_state(Arc::new(Server {
            world,
            token,
            scenarios,
        }));
    Ok(axum::serve(listener, routes).await?)
}

impl Server {
    fn authorize(&self, headers: &HeaderMap) -> Result<(), Rejection> {
        let bearer = headers
            .get(header::AUTHORIZATION)
            .and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
        let is_admin = bearer.is_some_and(|token| self.token.matches(token));
        is_admin.then_some(()).ok_or((
            StatusCode::UNAUTHORIZED,
            "this address needs the admin token",
        ))
    }
}

async fn list(
    State(server): State<Arc<Server>>,
    headers: HeaderMap,
) -> Result<Json<Value>, Rejection> {
    server.authorize(&headers)?;
    let listed = server.scenarios.iter().map(|(scenario, progress)| {
        json!({"name": scenario.name(), "obstacle": scenario.unavailable_reason(&server.world), "run": progress.read()})
    });
    Ok(Json(listed.collect()))
}

async fn start(
    State(server): State<Arc<Server>>,
    headers: HeaderMap,
    Json(start): Json<Start>,
) -> Result<(), Rejection> {
    server.authorize(&headers)?;
    let found = server
        .scenarios
        .iter()
        .find(|(scenario, _)| scenario.name() == start.name);
    let (scenario, progress) = found.cloned().ok_or((
        StatusCode::NOT_FOUND,
        "the scenarios are rush, kill-leader and stop-database",
    ))?;
    if let Some(obstacle) = scenario.unavailable_reason(&server.world) {
        return Err((StatusCode::CONFLICT, obstacle));
    }
    if !progress.begin() {
        return Err((
            StatusCode::CONFLICT,
            "this scenario is running; wait for its check",
        ));
    }
    let world = Arc::clone(&server.world);
    tokio::spawn(async move {
        progress.end(Box::pin(scenario.run(&world, &progress, start.console)).await)
    });
    Ok(())
}

/// The views whose addresses change while the showcase runs.
async fn redirect(
    State(server): State<Arc<Server>>,
    Path(view): Path<String>,
) -> Result<Redirect, StatusCode> {
    let world = &server.world;
    let pages = world.api.gateways().first().ok_or(StatusCode::NOT_FOUND)?;
    let (event, sale) = (world.arena().event_id, *world.live_sale.lock());
    Ok(Redirect::to(&match view.as_str() {
        "mailbox" => world.mailbox_url.clone(),
        "arena" => format!("{pages}/event/{event}"),
        "box-office" => format!("{pages}/sale/{event}"),
        "door" => format!("{pages}/door/{event}"),
        "live" => format!("{pages}/live/{sale}"),
        "clerk" => format!("{pages}/clerk/{sale}?manager"),
        _ => return Err(StatusCode::NOT_FOUND),
    }))
}
