//! Keeps wallet passes current when their event is rescheduled or cancelled.
//!
//! ```text
//!   phone ──► /passes/v1/devices/…: registers for updates ──► the device's slot
//!   event moved ──► outbox job ──► Apple and Google ──► phone ──► /passes/v1/passes/…: the current pass
//! ```
//!
//! The routes below `/passes/v1/` implement Apple Wallet's web service. Each pass has its own token, so that only a phone with
//! the pass can fetch it.

use std::sync::Arc;

use app_api_core::{AppGrid, CoreExt, calls};
use app_rules::domains::{Answer, Command, DomainQuery, Done};
use app_rules::ticketing::passes::{self, PUSH_BYTES_MAX, PassesSaved, SavedPass};
use app_rules::{EventId, LEVEL_TICKET_DELIVERY, TicketId, UserId};
use axum::Router;
use axum::extract::{Path, Query as QueryString, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::IntoResponse;
use axum::routing::{get, post};
use gateway::connection::http::{Body, HttpResult, ok};
use gateway::{ErrorCode, Failure, Shared};
use grid::Read;
use serde::Deserialize;
use serde_json::json;
use tickets::{APPLE, ApplePush, GoogleClass, Issuer, Serial};
use uuid::Uuid;

use super::files::{self, KnownEvent, Reader};
use crate::accounts::profile;

/// The UUID namespace of device library identifiers.
const DEVICES: Uuid = Uuid::from_u128(0x7061_7373_6573_8000_8000_0000_0000_0001);

/// The updates for an event: its class for Google, and the devices that Apple must notify. Errors are retryable.
pub type PassUpdate = Result<PassChanges, String>;

type PassChanges = (
    Option<GoogleClass>,
    Option<(ApplePush, Vec<(Uuid, String)>)>,
);

pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route(
            "/passes/v1/devices/{device}/registrations/{pass_type}/{serial}",
            post(register_pass).delete(drop_pass),
        )
        .route(
            "/passes/v1/devices/{device}/registrations/{pass_type}",
            get(changed),
        )
        .route("/passes/v1/passes/{pass_type}/{serial}", get(show))
        .route("/passes/v1/log", post(log))
}

/// The pass updates for a rescheduled or cancelled event.
pub(crate) async fn pass_changes(
    grid: &AppGrid,
    issuer: &Issuer,
    event_id: EventId,
) -> Result<PassChanges, Failure> {
    let push = issuer.apple_push();
    let devices = match push {
        Some(_) => devices(grid, event_id).await?,
        None => Vec::new(),
    };
    let event = KnownEvent::of(grid, event_id).await?;
    let google = issuer.google_class(&event.printed(), grid::time::now_s());
    let google = google.map_err(|error| Failure::new(ErrorCode::Internal, error.to_string()))?;
    Ok((google, push.map(|push| (push, devices))))
}

/// Unregisters devices that can no longer be notified.
pub(crate) async fn unregister(grid: &AppGrid, devices: Vec<Uuid>) {
    for device in devices {
        let ticket_id = None;
        if let Err(failure) = submit(grid, passes::Command::Drop { device, ticket_id }).await {
            tracing::debug!(
                code = failure.name(),
                "a device could not be unregistered yet"
            );
        }
    }
}

/// All phones that keep a ticket of an event.
async fn devices(grid: &AppGrid, event_id: EventId) -> Result<Vec<(Uuid, String)>, Failure> {
    let mut all = Vec::new();
    for partition in grid.layout.iter() {
        let mut first = Some(0);
        while let Some(from) = first {
            let query = passes::Query::OfEvent {
                event_id,
                first: from,
            };
            let query = DomainQuery::Passes(query);
            let response = grid.query_domain(partition, query, Read::Linearizable, grid.deadline());
            let Answer::Passes(passes::Answer::Devices { devices, next }) = response.await?.0
            else {
                return Err(Failure::unexpected("expected devices"));
            };
            all.extend(devices);
            first = next;
        }
    }
    Ok(all)
}

async fn submit(grid: &AppGrid, command: passes::Command) -> Result<PassesSaved, Failure> {
    let device = UserId(command.device());
    match calls::execute_for(grid, device, "saved_pass", Command::Passes(command)).await? {
        Done::Passes(saved) => Ok(saved),
        _ => Err(Failure::unexpected(
            "expected the reply to a wallet pass command",
        )),
    }
}

/// The UUID of a device library identifier.
fn device_id(name: &str) -> Uuid {
    Uuid::new_v5(&DEVICES, name.as_bytes())
}

/// The pass that a request is about, if the request has that pass's token.
fn authenticate(
    shared: &Shared,
    headers: &HeaderMap,
    (pass_type, serial): (&str, &str),
) -> Result<Serial, Failure> {
    let login = headers.get(header::AUTHORIZATION);
    let login = login.and_then(|login| login.to_str().ok());
    let token = login.and_then(|login| login.strip_prefix("ApplePass "));
    let is_known = |token: &str| shared.core().issuer.is_pass_token(pass_type, serial, token);
    let is_known =
        token.is_some_and(is_known) && shared.grid.client.feature_level() >= LEVEL_TICKET_DELIVERY;
    Serial::read(serial)
        .filter(|_| is_known)
        .ok_or_else(|| Failure::new(ErrorCode::Unauthenticated, "this is another pass's token"))
}

#[derive(Deserialize, schemars::JsonSchema)]
pub(crate) struct Device {
    #[serde(rename = "pushToken")]
    push_token: String,
}

async fn register_pass(
    State(shared): State<Arc<Shared>>,
    Path((device, pass_type, serial)): Path<(String, String, String)>,
    headers: HeaderMap,
    body: Body,
) -> HttpResult {
    let pass = authenticate(&shared, &headers, (&pass_type, &serial))?;
    let Device { push_token: push } = body.json().await?;
    if push.len() > PUSH_BYTES_MAX {
        return Err(Failure::bad_request("pushToken: it is too long").into());
    }
    let command = passes::Command::Keep {
        device: device_id(&device),
        push,
        pass: SavedPass {
            event_id: EventId(pass.event_id),
            ticket_id: TicketId(pass.ticket_id),
            seat: pass.seat_label,
        },
    };
    let PassesSaved { is_new } = submit(shared.app_grid(), command).await?;
    let status = if is_new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    Ok(status.into_response())
}

async fn drop_pass(
    State(shared): State<Arc<Shared>>,
    Path((device, pass_type, serial)): Path<(String, String, String)>,
    headers: HeaderMap,
) -> HttpResult {
    let pass = authenticate(&shared, &headers, (&pass_type, &serial))?;
    let command = passes::Command::Drop {
        device: device_id(&device),
        ticket_id: Some(TicketId(pass.ticket_id)),
    };
    submit(shared.app_grid(), command).await?;
    Ok(StatusCode::OK.into_response())
}

#[derive(Deserialize)]
struct Since {
    /// The `lastUpdated` of the previous response.
    #[serde(rename = "passesUpdatedSince")]
    tag: Option<String>,
}

/// Lists a device's passes that have changed.
async fn changed(
    State(shared): State<Arc<Shared>>,
    Path((device, _)): Path<(String, String)>,
    QueryString(since): QueryString<Since>,
) -> HttpResult {
    if shared.grid.client.feature_level() < LEVEL_TICKET_DELIVERY {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let device = device_id(&device);
    let query = DomainQuery::Passes(passes::Query::OfDevice { device });
    let response = calls::read(shared.app_grid(), device, query);
    let Answer::Passes(passes::Answer::Passes(saved)) = response.await? else {
        return Err(Failure::unexpected("expected passes").into());
    };
    let since = since.tag.and_then(|tag| tag.parse::<u64>().ok());
    let mut newest = 0;
    let mut serials = Vec::new();
    for pass in saved {
        let Ok(event) = KnownEvent::of(shared.app_grid(), pass.event_id).await else {
            continue;
        };
        let cancelled = event.rules.cancelled.map(|cancelled| cancelled.at.0);
        let moved = event.rules.moved.map(|moved| moved.at.0);
        let at = cancelled.max(moved).map_or(0, |at| at.as_millis());
        newest = newest.max(at);
        if since.is_none_or(|since| at > since) {
            let serial = Serial {
                event_id: pass.event_id.0,
                ticket_id: pass.ticket_id.0,
                seat_label: pass.seat,
            };
            serials.push(serial.to_string());
        }
    }
    match serials.is_empty() {
        true => Ok(StatusCode::NO_CONTENT.into_response()),
        false => ok(&json!({"serialNumbers": serials, "lastUpdated": newest.to_string()})),
    }
}

/// The current pass.
async fn show(
    State(shared): State<Arc<Shared>>,
    Path((pass_type, serial)): Path<(String, String)>,
    headers: HeaderMap,
) -> HttpResult {
    let pass = authenticate(&shared, &headers, (&pass_type, &serial))?;
    let event_id = EventId(pass.event_id);
    let event = KnownEvent::of(shared.app_grid(), event_id).await?;
    let which = (TicketId(pass.ticket_id), pass.seat_label.as_str());
    let found = event.ticket(shared.app_grid(), which).await?;
    let holder = match &found {
        Some(found) => Some(profile::of(shared.app_grid(), found.holder).await?),
        None => None,
    };
    let name = holder
        .as_ref()
        .and_then(|holder| holder.name_at(event_id, &pass.seat_label));
    let reader = Reader {
        name: name.cloned(),
        language: files::language(&holder, &headers),
    };
    let mut ticket = event.printed_ticket(&shared.core().signer, which, found.as_ref(), reader);
    // The pass of a transferred or returned ticket is voided.
    ticket.event.is_cancelled |= found.is_none();
    let file = files::print(&shared.core().issuer, ticket, APPLE).await?;
    Ok(([(header::CONTENT_TYPE, APPLE.media_type())], file).into_response())
}

#[derive(Deserialize, schemars::JsonSchema)]
pub(crate) struct Logs {
    logs: Vec<String>,
}

/// Logs the errors that phones report about this service.
async fn log(body: Body) -> HttpResult {
    let Logs { logs } = body.json().await?;
    for line in logs.iter().take(8) {
        let line: String = line.chars().take(200).collect();
        tracing::info!(line, "a wallet app sent a log message");
    }
    Ok(StatusCode::OK.into_response())
}
