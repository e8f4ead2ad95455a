//! `/v1/me/tickets/{ticket_id}/…`: one of the caller's tickets to print, or for their phone.

use std::sync::Arc;

use app_api_core::CoreExt;
use app_api_core::ticketing::queries::find_ticket;
use app_rules::EventId;
use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, header};
use axum::response::IntoResponse;
use axum::routing::get;
use gateway::connection::http::{self, AuthenticatedCaller, HttpResult};
use gateway::{Failure, Shared};
use tickets::{FORMATS, GOOGLE, PICTURE, TicketFormat, scan_code};

use super::files::{self, KnownEvent, Reader};
use crate::accounts::profile;
use crate::state::StateExt;

pub(crate) fn routes() -> Router<Arc<Shared>> {
    FORMATS.into_iter().fold(Router::new(), |router, format| {
        let address = format!("/v1/me/tickets/{{ticket_id}}/{}", format.name());
        let write = move |State(shared), known, Path(id), headers| {
            ticket(shared, known, id, headers, format)
        };
        router.route(&address, get(write))
    })
}

/// One of the caller's tickets in one of its forms.
async fn ticket(
    shared: Arc<Shared>,
    known: AuthenticatedCaller,
    ticket_id: String,
    headers: HeaderMap,
    format: &'static dyn TicketFormat,
) -> HttpResult {
    if !format.is_offered(&shared.core().issuer) {
        return Err(Failure::not_found("this site does not issue passes of this kind").into());
    }
    let ticket_id = http::id(&ticket_id)?;
    let own = find_ticket(&shared, known.caller.user, Some(ticket_id)).await?;
    let own = own.ok_or_else(|| Failure::not_found("you have no such ticket"))?;
    // Every buyer's page shows this format, which needs none of the queries below.
    if format.name() == PICTURE.name() {
        let picture = scan_code(&own.ticket.code);
        let picture =
            picture.map_err(|_| Failure::unexpected("a ticket does not fit a QR code"))?;
        return Ok(([(header::CONTENT_TYPE, format.media_type())], picture).into_response());
    }
    let event = KnownEvent::of(shared.app_grid(), EventId(own.event_id)).await?;
    let person = profile::of(shared.app_grid(), known.caller.user).await?;
    let name = person.name_at(EventId(own.event_id), &own.ticket.seat);
    let reader = Reader {
        name: name.cloned(),
        language: files::language([&person], &headers),
    };
    let mut ticket = files::printed(&shared, reader, own, &event).await?;
    if format.name() == GOOGLE.name() && !shared.is_held().await {
        let google = &shared.state().google;
        google.register(&shared.core().issuer, &mut ticket).await;
    }
    let file = files::print(&shared.core().issuer, ticket, format).await?;
    Ok(([(header::CONTENT_TYPE, format.media_type())], file).into_response())
}
