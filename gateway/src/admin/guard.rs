//! Middleware that requires the admin token on admin routes, and records their changes in the audit log.

use std::net::IpAddr;

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use super::routes::GUARDED;
use crate::connection::http::Problem;
use crate::failure::Failure;
use crate::people::audit::AUDIT_LOG;
use crate::people::{Bearer, PeerAddress};
use crate::protocol::code::ErrorCode;
use crate::shared::SharedState;

/// A longer path is truncated in the audit log.
const PATH_CHARS_MAX: usize = 200;

/// Marks the response to a request that only planned a change.
#[derive(Clone, Copy)]
struct DryRun;

pub(super) fn mark_dry_run(mut response: Response, is_dry_run: bool) -> Response {
    if is_dry_run {
        response.extensions_mut().insert(DryRun);
    }
    response
}

/// Written when it is dropped, because a change may take effect although its client has disconnected.
struct AuditRecord {
    action: String,
    address: IpAddr,
    via: &'static str,
    outcome: &'static str,
}

impl Drop for AuditRecord {
    fn drop(&mut self) {
        tracing::info!(target: AUDIT_LOG, event = "admin", action = self.action, outcome = self.outcome, via = self.via, address = %self.address);
    }
}

async fn audited(address: IpAddr, request: Request, next: Next) -> Response {
    let path: String = request.uri().path().chars().take(PATH_CHARS_MAX).collect();
    let mut record = AuditRecord {
        action: format!("{} {path}", request.method()),
        address,
        via: match request.headers().contains_key("x-console") {
            true => "console",
            false => "api",
        },
        outcome: "unknown",
    };
    let response = next.run(request).await;
    let extensions = response.extensions();
    record.outcome = match extensions.get::<ErrorCode>() {
        Some(code) => code.as_str(),
        None if !response.status().is_success() => ErrorCode::BadRequest.as_str(),
        None if extensions.get::<DryRun>().is_some() => "dry_run",
        None => "ok",
    };
    response
}

/// Rejects an admin request with `401 unauthenticated` if it lacks the token. A standalone gateway rejects all admin requests
/// with `421 wrong_gateway`.
pub(crate) async fn guard(shared: SharedState, request: Request, next: Next) -> Response {
    if !request.uri().path().starts_with(GUARDED) {
        return next.run(request).await;
    }
    let Some(admin) = &shared.admin else {
        return Problem::from(Failure::wrong_gateway()).into_response();
    };
    let peer = request.extensions().get::<PeerAddress>().copied();
    let address = shared.identity.address_of(peer, request.headers());
    let token = Bearer::of(request.headers()).token();
    if token.is_some_and(|token| admin.token.matches(token)) {
        return match request.method().is_safe() {
            true => next.run(request).await,
            false => Box::pin(audited(address, request, next)).await,
        };
    }
    let (reason, message) = match token {
        Some(_) => ("wrong_token", "that is not this grid's admin token"),
        None => (
            "no_token",
            "this address needs the admin token: header `Authorization: Bearer …`, with the content of \
             admin.token in the data directory",
        ),
    };
    admin.refused(reason, &request);
    shared.identity.audit.refused_operator(address, reason);
    Problem::from(Failure::new(ErrorCode::Unauthenticated, message)).into_response()
}
