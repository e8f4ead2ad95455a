//! Authenticates, admits and authorises a request before its handler runs.
//!
//! Admin routes pass their own guard first. An operator may name the user for whom they act.

use axum::extract::{MatchedPath, Request};
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use grid::CommandClass;

use super::calls::cost;
use super::problem::{Problem, no_method};
use crate::admin::guard::guard;
use crate::admin::routes::PREFIX;
use crate::auth::authorisation::{self, RoutePermission};
use crate::auth::{Caller, Identified, PeerAddress};
use crate::calls::{Call, RawRequest};
use crate::connection::admission::Class;
use crate::effects;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;
use crate::units::routes::{FIND_PATH, HANDLER_PATH};

/// Forwards the request with its [`Identified`] caller, or responds with the rejection.
pub(super) async fn identify(
    shared: &Shared,
    (call, class): (Option<&Call>, Option<CommandClass>),
    mut request: Request,
    next: Next,
) -> Response {
    let record = match guard(shared, &mut request) {
        Ok(record) => record,
        Err(failure) => return Problem::from(failure).into_response(),
    };
    let (mut parts, body) = request.into_parts();
    let identified = identified(shared, (call, class), &parts).await;
    let response = match identified {
        Ok(identified) => {
            parts.extensions.insert(identified);
            effects::scope(next.run(Request::from_parts(parts, body))).await
        }
        Err(problem) => problem.into_response(),
    };
    if let Some(mut record) = record {
        record.set_outcome(&response);
    }
    response
}

async fn identified(
    shared: &Shared,
    (call, class): (Option<&Call>, Option<CommandClass>),
    request: &Parts,
) -> Result<Identified, Problem> {
    let peer = request.extensions.get::<PeerAddress>().copied();
    let address = shared.identity.address_of(peer, &request.headers);
    let path = request.uri.path();
    if path.starts_with(PREFIX) {
        let operator = Caller::from_trusted(&request.headers, None, address, &[])
            .or_else(|| Caller::default_operator(&request.headers, address));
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
    let pattern = pattern.as_str();
    let route_permission = match call {
        Some(call) => RoutePermission::For(call.action),
        None if shared.calls.at_path(pattern).next().is_some() => RoutePermission::NoMethod,
        None if matches!(pattern, HANDLER_PATH | FIND_PATH) => RoutePermission::NoMethod,
        None => authorisation::route_permission(&request.method, pattern, shared.app.route_rules()),
    };
    let action = match route_permission {
        RoutePermission::For(action) => action,
        RoutePermission::NoMethod => return Err(no_method()),
        RoutePermission::Nobody => {
            tracing::error!(pattern, "a route is missing from the permission table");
            let failure = Failure::new(
                ErrorCode::Forbidden,
                "this route has no permission rule, so all requests are denied",
            );
            return Err(failure.into());
        }
    };
    let caller = shared
        .identity
        .authenticate(&request.headers, address)
        .await?;
    // Every page needs the description of the login, which is as cheap as a rejection. A logout finishes a session.
    if let Some(class) = class.filter(|_| !matches!(path, "/v1/login" | "/v1/logout")) {
        let user = caller.map(|caller| caller.user);
        let class = Class::of(class, user.is_some());
        shared.admission.admit(class, user, &shared.edge.rng)?;
    }
    let allowed = shared.identity.authorise(caller.as_ref(), address, action);
    if let Err(failure) = &allowed {
        let (app, sent) = (&shared.app, RawRequest::Query(&request.uri));
        app.note_denial(caller.as_ref(), action, sent, failure);
    }
    allowed?;
    if let Some(caller) = &caller {
        let cost = cost(call, &request.uri, &|path| shared.app.route_cost(path));
        shared.edge.user_request(caller, cost)?;
    }
    Ok(Identified(caller))
}
