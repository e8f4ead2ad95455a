//! The routes for login, WebSocket tickets and logout.

use std::sync::Arc;

use axum::Router;
use axum::routing::post;
use processing_unit::UserId;

use super::audit::record_login;
use crate::connection::http::{AuthenticatedCaller, Body, HttpResult, created, ok};
use crate::failure::Failure;
use crate::protocol::message::Empty;
use crate::shared::{Shared, SharedState};

/// The routes that start, use and end sessions.
pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/v1/login/tokens", post(tokens))
        .route("/v1/ws-tickets", post(ticket))
        .route("/v1/logout", post(logout))
}

/// Fetches the provider's tokens for a page that completes or renews its login.
async fn tokens(shared: SharedState, body: Body) -> HttpResult {
    let grant = body.json().await?;
    ok(&shared.identity.redeem(&grant).await?)
}

/// A ticket with which the caller opens one WebSocket at this gateway.
async fn ticket(shared: SharedState, request: AuthenticatedCaller) -> HttpResult {
    created(&shared.identity.issue_ticket(&request.caller)?)
}

/// Revokes a user's tokens, sessions and emailed links. `newest_s` is the issue time of their newest token, if known.
pub(crate) async fn revoke_user(
    shared: &Shared,
    user: UserId,
    newest_s: u64,
) -> Result<(), Failure> {
    shared
        .identity
        .revoke_all(&shared.grid, user, newest_s)
        .await?;
    shared.app.end_sessions(shared, user).await
}

/// Logs the caller out everywhere: revokes their tokens and emailed links, and closes their WebSockets.
async fn logout(shared: SharedState, request: AuthenticatedCaller) -> HttpResult {
    let caller = request.caller;
    shared.edge.logout(&caller)?;
    shared.identity.check_session(&caller)?;
    revoke_user(&shared, caller.user, caller.issued_at_s).await?;
    if !shared.identity.is_trusted() {
        record_login("logged_out", &caller);
    }
    ok(&Empty {})
}
