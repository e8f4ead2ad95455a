//! Constructors for table entries, and the handlers of calls that are a domain's command or query as it is.

use std::marker::PhantomData;

use app_rules::UserId;
use app_rules::accounts::person;
use app_rules::auctions::auction::Actor;
use app_rules::domains::{self, Answer, Command, DomainQuery, Done};
use app_rules::ticketing::order::OrderCommand;
use axum::http::Method;
use futures_util::FutureExt as _;
use grid::Read;
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;
use uuid::Uuid;

use super::call::{Call, Serve};
use super::context::{self, CallContext};
use super::domains::{answer, check_allowed, outcome_of, plain};
use super::untagged::Untagged;
use crate::api::payments::features;
use crate::failure::Failure;
use crate::people::authorisation::Who;

/// The longest command, in bytes. No valid command is longer, so a longer one is rejected before it reaches the log.
const COMMAND_BYTES_MAX: usize = 16 << 10;

/// A domain's result, serialised as a `T` and documented as an `A`.
pub(crate) struct DomainResponse<A, T = Box<RawValue>>(T, PhantomData<fn() -> A>);

impl<A> From<Box<RawValue>> for DomainResponse<A> {
    fn from(value: Box<RawValue>) -> Self {
        Self(value, PhantomData)
    }
}

impl<A: JsonSchema, T: Serialize> context::CallResponse for DomainResponse<A, T> {
    type Schema = A;

    fn view(&self) -> &impl Serialize {
        &self.0
    }
}

/// A domain's command with the request `S` and the response `A`.
pub(crate) fn command<S, A>(name: &'static str, path: &'static str, who: Who) -> Call
where
    S: DeserializeOwned + JsonSchema + Into<Command> + Send + 'static,
    A: JsonSchema + 'static,
{
    async fn serve<S: Into<Command>, A>(
        context: CallContext<'_>,
        (): (),
        sent: S,
    ) -> Result<DomainResponse<A, Untagged<Done>>, Failure> {
        let done = submit(&context, None, context.by.caller.actor(), sent.into())?.await?;
        Ok(DomainResponse(Untagged(done), PhantomData))
    }
    command_with(name, path, who, serve::<S, A>)
}

/// A command with its own handler.
pub(crate) fn command_with<S, A, F>(
    name: &'static str,
    path: &'static str,
    who: Who,
    serve: F,
) -> Call
where
    S: DeserializeOwned + JsonSchema + 'static,
    A: context::CallResponse + 'static,
    F: for<'a> Serve<'a, (), S, A> + Send + Sync + 'static,
{
    Call::with_reader(name, (Method::POST, path), who, serve, Call::read_command)
        .at_most(COMMAND_BYTES_MAX)
}

/// A query with its own handler.
pub(crate) fn query_with<S, A, F>(
    name: &'static str,
    path: &'static str,
    who: Who,
    serve: F,
) -> Call
where
    S: DeserializeOwned + JsonSchema + 'static,
    A: context::CallResponse + 'static,
    F: for<'a> Serve<'a, (), S, A> + Send + Sync + 'static,
{
    Call::with_reader(name, (Method::GET, path), who, serve, Call::read_query)
}

/// The result of a domain's command or query.
pub(crate) type DomainResult<A> = Result<DomainResponse<A>, Failure>;

/// A domain's query with the request `S` and the response `A`.
pub(crate) fn query<S, A>(name: &'static str, path: &'static str, who: Who) -> Call
where
    S: DeserializeOwned + JsonSchema + Into<DomainQuery> + Send + 'static,
    A: JsonSchema + 'static,
{
    async fn serve<S: Into<DomainQuery>, A>(
        context: CallContext<'_>,
        (): (),
        sent: S,
    ) -> DomainResult<A> {
        run_query(context, sent.into())
            .await
            .map(DomainResponse::from)
    }
    Call::with_reader(
        name,
        (Method::GET, path),
        who,
        serve::<S, A>,
        Call::read_query,
    )
}

/// A response type whose query depends only on the caller's user ID.
pub(crate) trait OwnQuery: JsonSchema {
    fn for_user(user: UserId) -> DomainQuery;
}

/// A query without parameters, with the response `A`.
pub(crate) fn own_query<A: OwnQuery + 'static>(
    name: &'static str,
    path: &'static str,
    who: Who,
) -> Call {
    async fn serve<A: OwnQuery>(context: CallContext<'_>, (): (), (): ()) -> DomainResult<A> {
        run_query(context, A::for_user(context.by.user()))
            .await
            .map(DomainResponse::from)
    }
    Call::with_reader(name, (Method::GET, path), who, serve::<A>, Call::read_query)
}

/// The request's part of the idempotency fingerprint. Take it before the gateway adds anything to the command.
pub(crate) fn fingerprint_of(command: &Command) -> String {
    serde_json::to_string(command).unwrap_or_default()
}

/// [`execute`] with the caller's own rights.
pub(crate) async fn as_caller<A>(
    context: CallContext<'_>,
    fingerprint: &str,
    command: Command,
) -> DomainResult<A> {
    let done = execute(context, fingerprint, context.by.caller.actor(), command).await;
    done.map(DomainResponse::from)
}

/// Submits a client's command to its partition.
pub(crate) async fn execute(
    context: CallContext<'_>,
    fingerprint: &str,
    by: Actor,
    command: Command,
) -> Result<Box<RawValue>, Failure> {
    let done = submit(&context, Some(fingerprint), by, command)?.await?;
    Ok(plain(&done))
}

/// Without a `fingerprint`, the command is the client's own, and has that of [`fingerprint_of`]. The future holds only the
/// encoded command.
fn submit<'a>(
    context: &'a CallContext<'a>,
    fingerprint: Option<&str>,
    by: Actor,
    command: Command,
) -> Result<impl Future<Output = Result<Done, Failure>> + use<'a>, Failure> {
    features::check(context.shared, &command)?;
    let bought = purchase(&command);
    let log_purchase = move |failure: Option<&Failure>| {
        if let Some(ids) = bought {
            let purchases = &context.shared.purchases;
            purchases.note(&context.by.caller, context.name, ids, failure);
        }
    };
    let operation = context.on(context.name, command.entity(by.user));
    let operation = operation.inspect_err(|failure| log_purchase(Some(failure)))?;
    let operation = match fingerprint {
        Some(fingerprint) => operation.text(fingerprint),
        None => operation.json(&command),
    };
    let feature_level = context.grid().client.feature_level();
    let command = app_rules::Command::of_domain(domains::Issued { by, command }, feature_level);
    Ok(operation.execute(command).map(move |replied| {
        let done = replied
            .map_err(|failure| failure.too_new(&format!("`{}`", context.name)))
            .and_then(outcome_of);
        log_purchase(done.as_ref().err());
        done
    }))
}

/// The IDs for the purchase log: the event, and the hold, order or ticket.
fn purchase(order: &Command) -> Option<(Uuid, Uuid)> {
    let Command::Tickets(order) = order else {
        return None;
    };
    let subject = match order {
        OrderCommand::Checkout(order) => order.hold_id.0,
        OrderCommand::GiveBack(order) => order.order_id.0,
        OrderCommand::RefundOrder(order) => order.order_id.0,
        OrderCommand::PassOn(order) => order.ticket_id.0,
        OrderCommand::Leave(order) => order.hold_id.0,
        OrderCommand::ChoosePrices(order) => order.hold_id.0,
        OrderCommand::MoveTicket(order) => order.ticket_id.0,
        _ => return None,
    };
    Some((order.event_id().0, subject))
}

async fn run_query(context: CallContext<'_>, query: DomainQuery) -> Result<Box<RawValue>, Failure> {
    let by = context.by.caller.actor();
    let entity = query.entity(by.user);
    let query = query.with_caller(by);
    let (answer, _) = answer(context.grid(), entity, query, Read::Linearizable).await?;
    check_allowed(&answer)?;
    let answer = match answer {
        Answer::Person(person::Answer::Person(returned)) if entity == by.user.0 => {
            let login = context.shared.identity.introduction(by.user);
            let login = login.map(|known| person::LoginSays {
                name: known.name,
                mail: known.mail,
            });
            Answer::Person(person::Answer::Person(person::Person { login, ..returned }))
        }
        answer => answer,
    };
    match plain(&answer) {
        answer if answer.get() == "null" => Err(Failure::not_found("there is nothing yet")),
        answer => Ok(answer),
    }
}
