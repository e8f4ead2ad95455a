//! Returning guests: an emailed link gives read-only access, and a code gives full access.

use std::sync::Arc;

use app_api_core::{AppGrid, CoreExt, calls};
use app_rules::accounts::person::{self, EndLinks, ShowAccessCode};
use app_rules::domains::{Answer, Command, DomainQuery};
use app_rules::{LEVEL_TICKET_DELIVERY, UserId};
use axum::extract::State;
use gateway::connection::http::{AuthenticatedCaller, Body, HttpResult, created, ok};
use gateway::protocol::message::Empty;
use gateway::{ErrorCode, Failure, Shared};
use serde::Deserialize;

use super::profile::count_code;
use super::store::refused;
use super::{codes, guests};
use crate::state::StateExt;

/// How often a user's emailed links have been revoked.
pub(crate) async fn links_ended(grid: &AppGrid, user: UserId) -> Result<u32, Failure> {
    if grid.client.feature_level() < LEVEL_TICKET_DELIVERY {
        return Ok(0);
    }
    let query = DomainQuery::Person(person::Query::LinksEnded { user });
    match calls::read(grid, user.0, query).await? {
        Answer::Person(person::Answer::LinksEnded(count)) => Ok(count),
        _ => Err(Failure::unexpected("expected links")),
    }
}

/// Revokes the emailed links to a guest's tickets.
pub(crate) async fn revoke_links(shared: &Shared, user: UserId) -> Result<(), Failure> {
    if !shared.logins().is_guest(user) || shared.grid.client.feature_level() < LEVEL_TICKET_DELIVERY
    {
        return Ok(());
    }
    let command = Command::Person(person::Command::EndLinks(EndLinks { user }));
    calls::execute_for(shared.app_grid(), user, "end_links", command).await?;
    Ok(())
}

/// The token from a link in an email.
#[derive(Deserialize, schemars::JsonSchema)]
pub(crate) struct Returning {
    link: String,
}

/// `POST /v1/guests/return`: exchanges an emailed link for a read-only login.
pub(super) async fn redeem_return_link(
    State(shared): State<Arc<Shared>>,
    body: Body,
) -> HttpResult {
    let Returning { link } = body.json().await?;
    let link = shared.logins().verify_return_link(&link)?;
    let user = UserId(link.user);
    if links_ended(shared.app_grid(), user).await? != link.links_ended {
        let text = "this link was revoked: use the one in the latest email";
        return Err(Failure::new(ErrorCode::Forbidden, text).into());
    }
    // Access codes are unavailable until the upgrade ends, so the link gives full access.
    match shared.grid.client.feature_level() >= LEVEL_TICKET_DELIVERY {
        true => created(&shared.logins().read_only_login(link.user)?),
        false => created(&shared.logins().guest_login(user)?),
    }
}

/// `POST /v1/guests/code`: emails an access code to a guest who came by a link.
pub(super) async fn send_code(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
) -> HttpResult {
    let (caller, user) = (known.caller, known.caller.user);
    let query = DomainQuery::Person(person::Query::Payer { user });
    let response = calls::read(shared.app_grid(), user.0, query);
    let Answer::Person(person::Answer::Addressee(Some(addressee))) = response.await? else {
        return Err(refused(person::Rejection::NoAddress {}).into());
    };
    let key = known.requester().key(shared.app_grid())?;
    count_code(&shared, (&caller, key), &addressee.mail).await?;
    let command = Command::Person(person::Command::AskAccessCode {});
    let key = (key, "ask_access_code");
    calls::execute(shared.app_grid(), key, caller.actor(), command).await?;
    ok(&Empty {})
}

/// `POST /v1/guests/login`: exchanges the access code for a full guest login.
pub(super) async fn log_in(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
    body: Body,
) -> HttpResult {
    let shown: ShowAccessCode = body.json().await?;
    let (caller, code) = (known.caller, codes::digits(&shown.code));
    // Issue the login first, so that a failure does not consume the code.
    let login = shared.logins().guest_login(caller.user)?;
    let key = (
        known.requester().key(shared.app_grid())?,
        "show_access_code",
    );
    let command = Command::Person(person::Command::ShowAccessCode(ShowAccessCode { code }));
    calls::execute(shared.app_grid(), key, caller.actor(), command).await?;
    // The code also confirms the guest's address.
    Box::pin(guests::follow_address(&shared, caller.user, None)).await?;
    created(&login)
}
