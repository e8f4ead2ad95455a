//! Returning guests: an emailed link gives read-only access, and a code gives full access.

use std::sync::Arc;

use app_api_core::{AppGrid, CoreExt, calls};
use app_rules::accounts::person::{self, EndLinks, ShowAccessCode};
use app_rules::domains::{Answer, Command, DomainQuery};
use app_rules::{LEVEL_TICKETS, UserId};
use axum::extract::State;
use axum::response::Response;
use gateway::connection::http::{AuthenticatedCaller, Body, Problem, created, ok};
use gateway::protocol::message::Empty;
use gateway::{ErrorCode, Failure, Shared};
use grid::Read;
use serde::Deserialize;

use super::profile::count_code;
use super::store::refused;
use super::{codes, guests};
use crate::state::StateExt;

/// How often a user's emailed links have been revoked.
pub(crate) async fn links_ended(grid: &AppGrid, user: UserId) -> Result<u32, Failure> {
    if grid.client.feature_level() < LEVEL_TICKETS {
        return Ok(0);
    }
    let query = DomainQuery::Person(person::Query::LinksEnded { user });
    match calls::answer(grid, user.0, query, Read::Linearizable).await? {
        (Answer::Person(person::Answer::LinksEnded(count)), _) => Ok(count),
        _ => Err(Failure::unexpected("expected links")),
    }
}

/// Revokes the emailed links to a guest's tickets.
pub(crate) async fn end_links(shared: &Shared, user: UserId) -> Result<(), Failure> {
    if !shared.logins().is_guest(user) || shared.grid.client.feature_level() < LEVEL_TICKETS {
        return Ok(());
    }
    let by = calls::on_own_behalf(user);
    let order = Command::Person(person::Command::EndLinks(EndLinks { user }));
    let key = (shared.grid.command_key(user, None)?, "end_links");
    calls::execute(shared.app_grid(), key, by, order).await?;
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
) -> Result<Response, Problem> {
    let Returning { link } = body.json().await?;
    let way = shared.logins().verify_return_link(&link)?;
    let user = UserId(way.user);
    if links_ended(shared.app_grid(), user).await? != way.links_ended {
        let text = "this link was revoked: use the one in the latest email";
        return Err(Failure::new(ErrorCode::Forbidden, text).into());
    }
    // Access codes are unavailable until the upgrade ends, so the link gives full access.
    match shared.grid.client.feature_level() >= LEVEL_TICKETS {
        true => created(&shared.logins().read_only_login(way.user)?),
        false => created(&shared.logins().guest_login(user)?),
    }
}

/// `POST /v1/guests/code`: emails an access code to a guest who came by a link.
pub(super) async fn send_code(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
) -> Result<Response, Problem> {
    let (caller, user) = (known.caller, known.caller.user);
    let query = DomainQuery::Person(person::Query::Payer { user });
    let response = calls::answer(shared.app_grid(), user.0, query, Read::Linearizable);
    let (Answer::Person(person::Answer::Addressee(Some(addressee))), _) = response.await? else {
        return Err(refused(person::Rejection::NoAddress {}).into());
    };
    let key = known.requester().key(shared.app_grid())?;
    count_code(&shared, (&caller, key), &addressee.mail).await?;
    let order = Command::Person(person::Command::AskAccessCode {});
    calls::execute(
        shared.app_grid(),
        (key, "ask_access_code"),
        caller.actor(),
        order,
    )
    .await?;
    ok(&Empty {})
}

/// `POST /v1/guests/login`: exchanges the access code for a full guest login.
pub(super) async fn log_in(
    State(shared): State<Arc<Shared>>,
    known: AuthenticatedCaller,
    body: Body,
) -> Result<Response, Problem> {
    let shown: ShowAccessCode = body.json().await?;
    let (caller, code) = (known.caller, codes::digits(&shown.code));
    // Issue the login first, so that a failure does not consume the code.
    let login = shared.logins().guest_login(caller.user)?;
    let key = (
        known.requester().key(shared.app_grid())?,
        "show_access_code",
    );
    let order = Command::Person(person::Command::ShowAccessCode(ShowAccessCode { code }));
    calls::execute(shared.app_grid(), key, caller.actor(), order).await?;
    // The code also confirms the guest's address.
    Box::pin(guests::follow_address(&shared, caller.user, None)).await?;
    created(&login)
}
