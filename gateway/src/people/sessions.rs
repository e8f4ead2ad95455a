//! The routes for login, WebSocket tickets and logout.

use std::sync::Arc;

use app_rules::UserId;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::{get, post};
use serde::Serialize;

use super::guest_access;
use super::login::Login;
use crate::api::accounts;
use crate::api::payments::features;
use crate::connection::http::{AuthenticatedCaller, Body, Problem, created, ok};
use crate::failure::Failure;
use crate::protocol::view::Empty;
use crate::shared::Shared;

/// The routes that start, use and end sessions.
pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/v1/login", get(login))
        .route("/v1/login/tokens", post(tokens))
        .route("/v1/guests", post(guest))
        .route("/v1/guests/return", post(guest_access::redeem_return_link))
        .route("/v1/guests/code", post(guest_access::send_code))
        .route("/v1/guests/login", post(guest_access::log_in))
        .route("/v1/ws-tickets", post(ticket))
        .route("/v1/logout", post(logout))
}

/// The login and payment options of this gateway.
#[derive(Serialize)]
struct LoginOptions<'a> {
    #[serde(flatten)]
    login: &'a Login,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pays_here: bool,
    /// Whether paying needs an email address for the receipt.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    needs_mail: bool,
    /// The phone wallets that tickets can be added to.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    passes: Vec<&'static str>,
    /// The wallet operations that are disabled.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_offered: Vec<&'static str>,
}

/// `GET /v1/login`: the login options. Needs no token.
async fn login(State(shared): State<Arc<Shared>>) -> Result<Response, Problem> {
    let payments = shared.payments.get();
    ok(&LoginOptions {
        login: shared.identity.login(),
        pays_here: payments.is_some(),
        needs_mail: payments.is_some_and(|payments| payments.needs_mail),
        passes: shared.house.passes(),
        not_offered: features::not_offered(&shared),
    })
}

/// Fetches the provider's tokens for a page that completes or renews its login.
async fn tokens(State(shared): State<Arc<Shared>>, body: Body) -> Result<Response, Problem> {
    let grant = body.json().await?;
    ok(&shared.identity.redeem(&grant).await?)
}

/// Issues a login for a new guest, whose user ID is in a partition that answers.
async fn guest(State(shared): State<Arc<Shared>>) -> Result<Response, Problem> {
    let user = shared.grid.place(|| shared.identity.new_guest_id()).await?;
    created(&shared.identity.guest_login(UserId(user))?)
}

/// A ticket with which the caller opens one WebSocket at this gateway.
async fn ticket(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
) -> Result<Response, Problem> {
    created(&shared.identity.issue_ticket(&known.caller)?)
}

/// Revokes a user's tokens, sessions and emailed links. `newest_s` is the issue time of their newest token, if known.
pub(crate) async fn end_everywhere(
    shared: &Shared,
    user: UserId,
    newest_s: u64,
) -> Result<(), Failure> {
    shared
        .identity
        .revoke_all(&shared.grid, user, newest_s)
        .await?;
    accounts::sessions::end_all(shared, user).await?;
    guest_access::end_links(shared, user).await
}

/// Logs the caller out everywhere: revokes their tokens and emailed links, and closes their WebSockets.
async fn logout(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
) -> Result<Response, Problem> {
    let caller = known.caller;
    shared.edge.logout(&caller)?;
    shared.identity.check_session(&caller)?;
    end_everywhere(&shared, caller.user, caller.issued_at_s).await?;
    if let Some(audit) = shared.identity.audit() {
        audit.logged_out(&caller);
    }
    ok(&Empty {})
}
