//! People without an account: how they come back by a link in a mail, and show a code to do more than to look.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use grid::Read;
use processing_unit::domains::{self, Answer, Command, Question};
use processing_unit::person::{self, EndLinks, ShowAccessCode};
use processing_unit::{RULES_TICKETS, UserId};
use serde::Deserialize;

use super::profile::count_code;
use crate::calls;
use crate::connection::http::{Body, Known, Problem, created, ok};
use crate::failure::Failure;
use crate::grid::Grid;
use crate::protocol::code::ErrorCode;
use crate::protocol::view::Empty;
use crate::shared::Shared;

/// How often the links in somebody's mails were taken back.
pub(crate) async fn links_ended(grid: &Grid, user: UserId) -> Result<u32, Failure> {
    if grid.client.rules() < RULES_TICKETS {
        return Ok(0);
    }
    let question = Question::Person(person::Question::LinksEnded { user });
    match calls::answer(grid, user.0, question, Read::Linearizable).await? {
        (Answer::Person(person::Answer::LinksEnded(count)), _) => Ok(count),
        _ => Err(Failure::unexpected("links were asked for")),
    }
}

/// Takes back the links that lead somebody to their tickets who has no account.
pub(crate) async fn end_links(shared: &Shared, user: UserId) -> Result<(), Failure> {
    if !shared.identity.is_guest(user) || shared.grid.client.rules() < RULES_TICKETS {
        return Ok(());
    }
    let by = calls::on_own_behalf(user);
    let order = Command::Person(person::Command::EndLinks(EndLinks { user }));
    let key = (shared.grid.command_key(user, None)?, "end_links");
    calls::execute(&shared.grid, key, by, order).await?;
    Ok(())
}

/// What a link in a mail shows.
#[derive(Deserialize, schemars::JsonSchema)]
pub(crate) struct Returning {
    link: String,
}

/// `POST /v1/guests/return`: lets in who has bought already and comes from a mail, to look.
pub(super) async fn come_back(
    State(shared): State<Arc<Shared>>,
    body: Body,
) -> Result<Response, Problem> {
    let Returning { link } = body.json().await?;
    let way = shared.identity.find_back(&link)?;
    let user = UserId(way.user);
    if links_ended(&shared.grid, user).await? != way.links_ended {
        let text = "this link was taken back: take the one in the latest mail";
        return Err(Failure::new(ErrorCode::Forbidden, text).into());
    }
    // Up to the end of an upgrade nobody can have a code sent.
    match shared.grid.client.rules() >= RULES_TICKETS {
        true => created(&shared.identity.let_look(way.user)?),
        false => created(&shared.identity.welcome(Some(user))?),
    }
}

/// `POST /v1/guests/code`: has whoever came by a link get a code, at the address that their mails go to.
pub(super) async fn send_code(
    State(shared): State<Arc<Shared>>,
    known: Known,
) -> Result<Response, Problem> {
    let (caller, user) = (known.caller, known.caller.user);
    let question = Question::Person(person::Question::Payer { user });
    let asked = calls::answer(&shared.grid, user.0, question, Read::Linearizable);
    let (Answer::Person(person::Answer::Addressee(Some(addressee))), _) = asked.await? else {
        return Err(calls::refused(domains::Refusal::Person(person::Refusal::NoAddress {})).into());
    };
    let key = known.asker().key(&shared.grid)?;
    count_code(&shared, (&caller, key), &addressee.mail).await?;
    let order = Command::Person(person::Command::AskAccessCode {});
    calls::execute(
        &shared.grid,
        (key, "ask_access_code"),
        caller.actor(),
        order,
    )
    .await?;
    ok(&Empty {})
}

/// `POST /v1/guests/login`: gives whoever has that code a login that does everything.
pub(super) async fn log_in(
    State(shared): State<Arc<Shared>>,
    known: Known,
    body: Body,
) -> Result<Response, Problem> {
    let shown: ShowAccessCode = body.json().await?;
    let caller = known.caller;
    // Before the code is used up.
    let login = shared.identity.welcome(Some(caller.user))?;
    let key = (known.asker().key(&shared.grid)?, "show_access_code");
    let order = Command::Person(person::Command::ShowAccessCode(shown));
    calls::execute(&shared.grid, key, caller.actor(), order).await?;
    created(&login)
}
