//! Sends commands and queries to the domains behind `app_rules::domains`, and converts their results for clients.

use app_rules::accounts::person;
use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom;
use app_rules::domains::{self, Answer, Command, DomainQuery, Done};
use app_rules::ticketing::{order, origin, show};
use app_rules::{Named, Reply, UserId, desk};
use async_recursion::async_recursion;
use gateway::calls::{Operation, Untagged};
use gateway::grid::CommandKey;
use gateway::{Detail, ErrorCode, Failure};
use grid::Read;
use grid_core::Cursor;
use processing_unit::units::RawJson;
use serde::Serialize;
use uuid::Uuid;

use crate::grid::AppGrid;
use crate::ticketing::rejections::box_office_rejection;

/// A user who acts without a manager's rights.
pub const fn on_own_behalf(user: UserId) -> Actor {
    Actor::new(user, false)
}

/// Queries a domain of the table.
pub async fn answer(
    grid: &AppGrid,
    entity: Uuid,
    query: DomainQuery,
    read: Read,
) -> Result<(Answer, Cursor), Failure> {
    let partition = grid.layout.partition_of(entity);
    let response = grid.query_domain(partition, query, read, grid.deadline());
    let (answer, read_position) = response.await?;
    Ok((answer, read_position.position))
}

/// A linearizable [`answer`].
pub async fn read(grid: &AppGrid, entity: Uuid, query: DomainQuery) -> Result<Answer, Failure> {
    Ok(answer(grid, entity, query, Read::Linearizable).await?.0)
}

/// [`execute`] on a user's own behalf, with a fresh idempotency key.
pub async fn execute_for(
    grid: &AppGrid,
    user: UserId,
    name: &str,
    command: Command,
) -> Result<Done, Failure> {
    let key = (grid.command_key(user, None)?, name);
    execute(grid, key, on_own_behalf(user), command).await
}

/// Submits a command that the gateway has built itself.
#[async_recursion]
pub async fn execute(
    grid: &AppGrid,
    (key, name): (CommandKey, &str),
    by: Actor,
    command: Command,
) -> Result<Done, Failure> {
    let entity = command.entity(by.user);
    let command = app_rules::Command::Domain(Named(domains::Issued { by, command }));
    let operation = Operation::create(grid, key, name, entity, "");
    outcome_of(grid.execute(operation, command).await?)
}

/// Unwraps a domain's reply, and converts a rejection into the client's error.
pub(super) fn outcome_of(reply: Reply) -> Result<Done, Failure> {
    let result = reply.into_domain();
    result
        .ok_or_else(|| Failure::unexpected("another domain's reply"))?
        .map_err(refused)
}

/// Converts an answer that the caller may not see into an error.
pub fn check_allowed(answer: &Answer) -> Result<(), Failure> {
    let forbidden = match answer {
        Answer::Tickets(order::Answer::Forbidden {}) => {
            "only the event's host, managers, and staff who were given it may see this"
        }
        Answer::Person(person::Answer::Forbidden {}) => "only managers may see this",
        Answer::Desk(desk::Answer::Forbidden {}) => "only the desk's staff may see this",
        Answer::Saleroom(saleroom::Answer::Refused(rejection)) => {
            return Err(refused(rejection.clone().into()));
        }
        Answer::Show(show::Answer::Refused(rejection)) => {
            return Err(refused(rejection.clone().into()));
        }
        Answer::Origin(origin::Answer::Refused(rejection)) => {
            return Err(refused(rejection.clone().into()));
        }
        _ => return Ok(()),
    };
    Err(Failure::new(ErrorCode::Forbidden, forbidden))
}

/// A domain's message as JSON text for a client.
pub fn client_json(value: &impl Serialize) -> RawJson {
    RawJson::of(&Untagged(value)).unwrap_or_default()
}

/// [`client_json`] for any answer. Not generic, so that only this crate compiles the serialisers of all answers.
#[inline(never)]
pub fn answer_json(answer: &Answer) -> RawJson {
    client_json(answer)
}

/// Converts a domain's rejection into the client's error.
pub fn refused(rejection: domains::Rejection) -> Failure {
    let rejection = match rejection {
        domains::Rejection::Tickets(order::Rejection::Sale(rejection))
        | domains::Rejection::Show(show::Rejection::Sale(rejection)) => {
            return box_office_rejection(rejection);
        }
        rejection => rejection,
    };
    let mut failure = Failure::from_code(rejection.code(), rejection.to_string());
    if failure.code == ErrorCode::Refused {
        let detail = serde_json::to_value(Untagged(&rejection)).ok();
        failure.detail = detail
            .filter(|detail| *detail != serde_json::json!({}))
            .map(Detail::DomainFields);
    }
    failure
}

#[cfg(test)]
mod tests {
    use app_rules::payments::wallet;
    use app_rules::{Currency, Money};
    use serde_json::json;

    use super::*;

    #[test]
    fn clients_see_fields_and_no_variants() {
        let currency = Currency::from_code("EUR").expect("known");
        let balance = Money {
            minor: 150,
            currency,
        };
        let rejection = wallet::Rejection::InsufficientFunds { balance };
        let failure = refused(domains::Rejection::Wallet(rejection));
        assert_eq!(
            (failure.name(), failure.code),
            ("insufficient_funds", ErrorCode::Refused)
        );
        let detail = serde_json::to_value(failure.detail).expect("JSON");
        let expected = json!({"balance": {"amount": "1.50", "currency": "EUR"}});
        assert_eq!(detail, expected);
        assert_eq!(client_json(&Answer::Rates(None)).get(), "null");
    }
}
