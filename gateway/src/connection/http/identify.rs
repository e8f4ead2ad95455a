//! Authenticates and authorises a request before its handler runs.
//!
//! Admin routes have passed their own guard by then. A caller with the admin token may name the user for whom it acts.

use std::sync::Arc;

use axum::extract::{MatchedPath, Request, State};
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use super::calls::{call_of, price};
use super::problem::{Problem, no_method};
use crate::admin::routes::PREFIX;
use crate::calls::{Call, RawRequest};
use crate::failure::Failure;
use crate::people::authorisation::{self, RoutePermission};
use crate::people::{Caller, Identified, PeerAddress};
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;
use crate::units::routes::HANDLER_PATH;

/// Forwards the request with its [`Identified`] caller, or responds with the rejection.
pub(super) async fn identify(
    State(shared): State<Arc<Shared>>,
    request: Request,
    next: Next,
) -> Response {
    let call = call_of(shared.calls, &request);
    let (mut parts, body) = request.into_parts();
    match identified(&shared, call, &parts).await {
        Ok(identified) => {
            parts.extensions.insert(identified);
            next.run(Request::from_parts(parts, body)).await
        }
        Err(refused) => refused,
    }
}

async fn identified(
    shared: &Shared,
    call: Option<&Call>,
    request: &Parts,
) -> Result<Identified, Response> {
    let refuse = |failure: Failure| Problem::from(failure).into_response();
    let peer = request.extensions.get::<PeerAddress>().copied();
    let address = shared.identity.address_of(peer, &request.headers);
    let path = request.uri.path();
    if path.starts_with(PREFIX) {
        let operator = Caller::from_trusted(&request.headers, None, address);
        return Ok(Identified(operator));
    }
    // These handlers check `Authorization` themselves.
    if path == "/metrics" || shared.app.authenticates(path) {
        return Ok(Identified(None));
    }
    // Requests that match no route go to the fallback without authentication.
    let Some(pattern) = request.extensions.get::<MatchedPath>() else {
        return Ok(Identified(None));
    };
    let route_permission = match call {
        Some(call) => RoutePermission::For(call.action),
        None if shared
            .calls
            .iter()
            .any(|call| call.has_path(pattern.as_str())) =>
        {
            RoutePermission::NoMethod
        }
        None if pattern.as_str() == HANDLER_PATH => RoutePermission::NoMethod,
        None => authorisation::route_permission(
            &request.method,
            pattern.as_str(),
            shared.app.route_rules(),
        ),
    };
    let action = match route_permission {
        RoutePermission::For(action) => action,
        RoutePermission::NoMethod => return Err(no_method().into_response()),
        RoutePermission::Nobody => {
            tracing::error!(
                pattern = pattern.as_str(),
                "a route is missing from the permission table"
            );
            let failure = Failure::new(
                ErrorCode::Forbidden,
                "this route has no permission rule, so all requests are denied",
            );
            return Err(refuse(failure));
        }
    };
    let found = shared.identity.of_request(&request.headers, address).await;
    let caller = found.map_err(refuse)?;
    let allowed = shared.identity.authorise(caller.as_ref(), address, action);
    if let Err(failure) = &allowed {
        let (app, sent) = (&shared.app, RawRequest::Query(&request.uri));
        app.note_denial(caller.as_ref(), action, sent, failure);
    }
    allowed.map_err(refuse)?;
    if let Some(caller) = &caller {
        let price = price(call, &request.uri, &|path| shared.app.route_price(path));
        let counted = shared.edge.user_request(caller, price);
        counted.map_err(refuse)?;
    }
    Ok(Identified(caller))
}
