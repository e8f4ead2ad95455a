//! Sends commands and queries to the domains behind `app_rules::domains`, and converts their results for clients.

use app_rules::accounts::person;
use app_rules::auctions::auction::Actor;
use app_rules::auctions::saleroom;
use app_rules::domains::{self, Answer, Command, DomainQuery, Done};
use app_rules::ticketing::{order, show};
use app_rules::{Named, Query, Reply, UserId, desk};
use grid::Read;
use grid_core::{Cursor, PartitionId};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use uuid::Uuid;

use super::operation::Operation;
use super::untagged::Untagged;
use crate::api::ticketing::box_office_rejection;
use crate::failure::{Detail, Failure};
use crate::grid::{CommandKey, Grid};
use crate::protocol::code::ErrorCode;

/// A user who acts without a manager's rights.
pub(crate) const fn on_own_behalf(user: UserId) -> Actor {
    Actor::new(user, false)
}

/// Queries a domain of the table.
pub(crate) async fn answer(
    grid: &Grid,
    entity: Uuid,
    query: DomainQuery,
    read: Read,
) -> Result<(Answer, Cursor), Failure> {
    answer_of(grid, grid.layout.partition_of(entity), query, read).await
}

/// Like [`answer`], for a partition.
pub(crate) async fn answer_of(
    grid: &Grid,
    partition: PartitionId,
    query: DomainQuery,
    read: Read,
) -> Result<(Answer, Cursor), Failure> {
    let query = Query::Domain(Named(query));
    match grid.query(partition, query, read).await? {
        (app_rules::Answer::Domain(Named(answer)), reflected) => Ok((answer, reflected.position)),
        _ => Err(Failure::unexpected("another domain's answer")),
    }
}

/// Submits a command that the gateway has built itself.
pub(crate) async fn execute(
    grid: &Grid,
    (key, name): (CommandKey, &str),
    by: Actor,
    command: Command,
) -> Result<Done, Failure> {
    let entity = command.entity(by.user);
    let command = app_rules::Command::Domain(Named(domains::Issued { by, command }));
    let operation = Operation::create(grid, key, name, entity, "");
    outcome_of(operation.execute(command).await?)
}

/// Unwraps a domain's reply, and converts a rejection into the client's error.
pub(super) fn outcome_of(reply: Reply) -> Result<Done, Failure> {
    let result = reply.into_domain();
    result
        .ok_or_else(|| Failure::unexpected("another domain's reply"))?
        .map_err(refused)
}

/// Converts an answer that the caller may not see into an error.
pub(crate) fn check_allowed(answer: &Answer) -> Result<(), Failure> {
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
        _ => return Ok(()),
    };
    Err(Failure::new(ErrorCode::Forbidden, forbidden))
}

/// A domain's message as JSON text for a client.
pub(crate) fn plain(value: &impl Serialize) -> Box<RawValue> {
    to_raw_value(&Untagged(value)).unwrap_or_default()
}

/// Converts a domain's rejection into the client's error.
pub(crate) fn refused(rejection: domains::Rejection) -> Failure {
    let rejection = match rejection {
        domains::Rejection::Tickets(order::Rejection::Sale(rejection))
        | domains::Rejection::Show(show::Rejection::Sale(rejection)) => {
            return box_office_rejection(rejection);
        }
        rejection => rejection,
    };
    let text = rejection.to_string();
    match rejection.code() {
        "bad_request" => Failure::bad_request(text),
        "forbidden" => Failure::new(ErrorCode::Forbidden, text),
        "not_found" => Failure::not_found(text),
        "overloaded" => Failure::later(ErrorCode::Overloaded, text, 1_000),
        code => Failure {
            detail: serde_json::to_value(Untagged(&rejection))
                .ok()
                .filter(|detail| *detail != serde_json::json!({}))
                .map(Detail::OfDomain),
            ..Failure::refused(code, text)
        },
    }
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
        assert_eq!(plain(&Answer::Rates(None)).get(), "null");
    }
}
