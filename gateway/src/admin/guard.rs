//! Middleware that requires the admin token on admin routes.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use super::routes::GUARDED;
use crate::connection::http::Problem;
use crate::failure::Failure;
use crate::people::{Bearer, PeerAddress};
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;

/// Rejects an admin request with `401 unauthenticated` if it lacks the token. A standalone gateway rejects all admin requests
/// with `421 wrong_gateway`.
pub(crate) async fn guard(
    State(shared): State<Arc<Shared>>,
    request: Request,
    next: Next,
) -> Response {
    if !request.uri().path().starts_with(GUARDED) {
        return next.run(request).await;
    }
    let Some(admin) = &shared.admin else {
        return Problem::from(Failure::wrong_gateway()).into_response();
    };
    if admin.admits(request.headers()) {
        return next.run(request).await;
    }
    let (reason, message) = match Bearer::of(request.headers()).token() {
        Some(_) => ("wrong_token", "that is not this grid's admin token"),
        None => (
            "no_token",
            "this address needs the admin token: header `Authorization: Bearer …`, with the content of \
             admin.token in the data directory",
        ),
    };
    admin.refused(reason, &request);
    let peer = request.extensions().get::<PeerAddress>().copied();
    shared
        .identity
        .refused_operator(peer, request.headers(), reason);
    Problem::from(Failure::new(ErrorCode::Unauthenticated, message)).into_response()
}
