//! The routes for the login options, guests' logins and the tickets' public key.

use std::sync::Arc;

use app_api_core::CoreExt;
use app_api_core::payments::features;
use app_rules::{LEVEL_FAIR_ON_SALE, UserId};
use axum::Router;
use axum::extract::State;
use axum::http::request::Parts;
use axum::http::{HeaderValue, header};
use axum::routing::{get, post};
use gateway::Shared;
use gateway::auth::login::Login;
use gateway::auth::random;
use gateway::connection::http::{Body, HttpResult, caller_or_guest, created, ok};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{captcha, guest_access};
use crate::state::StateExt;

pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/v1/login", get(login))
        .route("/v1/guests", post(guest))
        .route("/v1/guests/return", post(guest_access::redeem_return_link))
        .route("/v1/guests/code", post(guest_access::send_code))
        .route("/v1/guests/login", post(guest_access::log_in))
        .route("/v1/ticket-key", get(ticket_key))
}

/// The login and payment options of this gateway.
#[derive(Serialize)]
struct LoginOptions<'a> {
    #[serde(flatten)]
    login: &'a Login,
    /// Absent if accounts are disabled.
    #[serde(skip_serializing_if = "Option::is_none")]
    accounts: Option<Accounts>,
    /// The public key for push subscriptions; absent if pushes are disabled.
    #[serde(skip_serializing_if = "Option::is_none")]
    push_key: Option<String>,
    // Whether the grid has a payment provider.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pays_here: bool,
    /// Whether paying needs an email address for the receipt.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    needs_mail: bool,
    /// Whether the grid sends email.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    sends_mail: bool,
    /// Whether events can ask buyers to confirm an email address.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    limits_buyers: bool,
    /// Tells the pages which fields the grid knows before its upgrade is finished.
    feature_level: u16,
    /// The phone wallets that tickets can be added to.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    passes: Vec<&'static str>,
    /// The wallet operations that are disabled.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_offered: Vec<&'static str>,
}

/// The options of accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct Accounts {
    /// Whether codes are sent to phones.
    phone: bool,
    /// The terms that a user accepts when registering; absent if the operator has set none.
    #[serde(skip_serializing_if = "Option::is_none")]
    consent: Option<Terms>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct Terms {
    version: String,
    url: String,
}

/// `GET /v1/login`: the login options. Needs no token.
async fn login(State(shared): State<Arc<Shared>>) -> HttpResult {
    let payments = shared.core().payments.get();
    let (logins, settings) = (shared.logins(), &shared.settings.identity);
    let accounts = logins.accounts().ok().map(|_| Accounts {
        phone: settings.phone_mail.is_some(),
        consent: settings.terms().map(|(version, url)| Terms {
            version: version.to_owned(),
            url: url.to_owned(),
        }),
    });
    let sends_mail = shared.core().origins.sends_mail();
    let mut response = ok(&LoginOptions {
        login: shared.identity.login(),
        accounts,
        push_key: logins.push_key.clone(),
        pays_here: payments.is_some(),
        needs_mail: payments.is_some_and(|payments| payments.needs_mail),
        sends_mail,
        limits_buyers: sends_mail && shared.grid.client.feature_level() >= LEVEL_FAIR_ON_SALE,
        feature_level: shared.grid.client.feature_level(),
        passes: shared.core().issuer.passes(),
        not_offered: features::not_offered(&shared),
    })?;
    // The providers are set just after the gateway starts. From then on, the options are constant.
    if payments.is_some() {
        let caching = HeaderValue::from_static("public, max-age=60");
        response
            .headers_mut()
            .insert(header::CACHE_CONTROL, caching);
    }
    Ok(response)
}

#[derive(Deserialize, schemars::JsonSchema)]
pub(crate) struct NewGuest {
    captcha: Option<String>,
}

/// Issues a login for a new guest, whose user ID is in a partition that answers.
async fn guest(State(shared): State<Arc<Shared>>, request: Parts, body: Body) -> HttpResult {
    if shared.state().captcha.get().is_some() {
        // Released clients send no body. The rejection says what to send.
        let response = body.json::<NewGuest>().await.ok().and_then(|it| it.captcha);
        let visitor = caller_or_guest(&shared, &request);
        captcha::check(&shared, &visitor, response.as_deref(), None).await?;
    }
    let user = shared
        .app_grid()
        .place(|| shared.logins().guest_id(random()?))
        .await?;
    created(&shared.logins().guest_login(UserId(user))?)
}

async fn ticket_key(State(shared): State<Arc<Shared>>) -> HttpResult {
    let public_key = shared.core().signer.public_key();
    let accepted = shared.core().signer.ticket_keys();
    ok(&json!({"algorithm": "Ed25519", "public_key": public_key, "accepted_keys": accepted}))
}
