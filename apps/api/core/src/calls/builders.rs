//! Constructors for table entries. Most calls are a domain's command or query as it is: they share one handler, and only their
//! decoder is compiled for each.

use std::marker::PhantomData;

use app_rules::UserId;
use app_rules::accounts::person;
use app_rules::auctions::auction::Actor;
use app_rules::domains::{self, Answer, Command, DomainQuery, Done};
use app_rules::ticketing::order::OrderCommand;
use axum::http::Method;
use futures_util::FutureExt as _;
use gateway::calls::{
    Call, CallContext, CallResponse, CallResult, Decoded, Input, Permission, RawRequest, Serve,
    Signature, StartFn, Untagged,
};
use gateway::quotas::Quota;
use gateway::{Failure, Pending};
use grid::Read;
use processing_unit::units::RawJson;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::context::ContextExt;
use super::domains::{answer, answer_json, check_allowed, client_json, outcome_of};
use crate::grid::Wait;
use crate::payments::features;
use crate::state::CoreExt;

/// The longest command, in bytes. No valid command is longer, so a longer one is rejected before it reaches the log.
const COMMAND_BYTES_MAX: usize = 16 << 10;

/// A domain's result as JSON, documented as an `A`.
pub struct DomainResponse<A>(RawJson, PhantomData<fn() -> A>);

impl<A> From<RawJson> for DomainResponse<A> {
    fn from(value: RawJson) -> Self {
        Self(value, PhantomData)
    }
}

impl<A: JsonSchema + 'static> CallResponse for DomainResponse<A> {
    type Schema = A;

    fn view(&self) -> &impl Serialize {
        &self.0
    }
}

/// A domain's command with the request `S` and the response `A`.
pub fn command<S: Input + Into<Command>, A: JsonSchema + 'static>(
    name: &'static str,
    path: &'static str,
    who: Permission,
) -> Call {
    let begin = begin_command(|call, sent| {
        let (request, ignored) = call.read_command::<S>(sent)?;
        Ok((request.into(), ignored))
    });
    let signature = Signature::of::<S, DomainResponse<A>>();
    Call::erased(name, (Method::POST, path), who, signature, begin).body_limit(COMMAND_BYTES_MAX)
}

fn begin_command(decode: fn(&Call, RawRequest<'_>) -> Decoded<Command>) -> Box<StartFn> {
    Box::new(move |call, context, address, sent| {
        let decoded = decode(call, sent);
        let ignored = decoded.as_ref().ok().map(|(_, ignored)| ignored);
        call.check_decoded(context.by, (address, sent), ignored)?;
        let (command, ignored) = decoded?;
        Ok(Box::pin(async move {
            let done = submit(&context, None, context.by.caller.actor(), command)?.await?;
            CallResult::new(&Untagged(done), ignored)
        }))
    })
}

/// A command with its own handler.
pub fn command_with<S: Input, A: CallResponse>(
    name: &'static str,
    path: &'static str,
    who: Permission,
    serve: impl for<'a> Serve<'a, (), S, A>,
) -> Call {
    Call::command(name, (Method::POST, path), who, serve).body_limit(COMMAND_BYTES_MAX)
}

/// A [`command`] for any known user that needs only the basic quota. [`Quota::Commands`] says when that is enough.
pub fn basic_command<S: Input + Into<Command>, A: JsonSchema + 'static>(
    name: &'static str,
    path: &'static str,
) -> Call {
    command::<S, A>(name, path, Permission::LoggedIn).quota(Quota::Commands)
}

/// A [`basic_command`] with its own handler.
pub fn basic_command_with<S: Input, A: CallResponse>(
    name: &'static str,
    path: &'static str,
    serve: impl for<'a> Serve<'a, (), S, A>,
) -> Call {
    command_with(name, path, Permission::LoggedIn, serve).quota(Quota::Commands)
}

/// A query with its own handler.
pub fn query_with<S: Input, A: CallResponse>(
    name: &'static str,
    path: &'static str,
    who: Permission,
    serve: impl for<'a> Serve<'a, (), S, A>,
) -> Call {
    Call::query(name, (Method::GET, path), who, serve)
}

/// The result of a domain's command or query.
pub type DomainResult<A> = Result<DomainResponse<A>, Failure>;

/// A domain's query with the request `S` and the response `A`.
pub fn query<S: Input + Into<DomainQuery>, A: JsonSchema + 'static>(
    name: &'static str,
    path: &'static str,
    who: Permission,
) -> Call {
    let begin = begin_query(Box::new(|call, sent, _| {
        let (request, ignored) = call.read_query::<S>(sent)?;
        Ok((request.into(), ignored))
    }));
    let signature = Signature::of::<S, DomainResponse<A>>();
    Call::erased(name, (Method::GET, path), who, signature, begin)
}

type QueryDecoder = dyn Fn(&Call, RawRequest<'_>, UserId) -> Decoded<DomainQuery> + Send + Sync;

fn begin_query(decode: Box<QueryDecoder>) -> Box<StartFn> {
    Box::new(move |call, context, address, sent| {
        let decoded = decode(call, sent, context.by.user());
        let ignored = decoded.as_ref().ok().map(|(_, ignored)| ignored);
        call.check_decoded(context.by, (address, sent), ignored)?;
        let (query, ignored) = decoded?;
        Ok(Box::pin(async move {
            CallResult::new(&run_query(context, query).await?, ignored)
        }))
    })
}

/// A query that depends only on the caller's user ID, with the response `A`.
pub fn own_query<A: JsonSchema + 'static>(
    name: &'static str,
    path: &'static str,
    who: Permission,
    for_user: fn(UserId) -> DomainQuery,
) -> Call {
    let begin = begin_query(Box::new(move |_, _, user| Ok((for_user(user), Vec::new()))));
    let signature = Signature::of::<(), DomainResponse<A>>();
    Call::erased(name, (Method::GET, path), who, signature, begin)
}

/// The request's part of the idempotency fingerprint. Take it before the gateway adds anything to the command.
pub fn fingerprint_of(command: &Command) -> String {
    serde_json::to_string(command).unwrap_or_default()
}

/// [`execute`] with the caller's own rights.
pub async fn as_caller<A>(
    context: CallContext<'_>,
    fingerprint: &str,
    command: Command,
) -> DomainResult<A> {
    let done = execute(context, fingerprint, context.by.caller.actor(), command).await;
    done.map(DomainResponse::from)
}

/// [`as_caller`] for a command that is its own fingerprint.
pub async fn forward<A>(context: CallContext<'_>, command: Command) -> DomainResult<A> {
    as_caller(context, &fingerprint_of(&command), command).await
}

/// Submits a client's command to its partition.
pub fn execute<'a>(
    context: CallContext<'a>,
    fingerprint: &'a str,
    by: Actor,
    command: Command,
) -> Pending<'a, RawJson> {
    Box::pin(async move {
        let done = submit(&context, Some(fingerprint), by, command)?.await?;
        Ok(client_json(&done))
    })
}

/// Without a `fingerprint`, the command is the client's own, and has that of [`fingerprint_of`]. The future holds only the
/// encoded command.
pub fn submit<'a>(
    context: &'a CallContext<'a>,
    fingerprint: Option<&str>,
    by: Actor,
    command: Command,
) -> Result<impl Future<Output = Result<Done, Failure>> + use<'a>, Failure> {
    features::check(context.shared, &command)?;
    let purchase_ids = purchase(&command);
    let log_purchase = move |failure: Option<&Failure>| {
        if let Some(ids) = purchase_ids {
            let purchases = &context.shared.core().purchases;
            purchases.note(&context.by.caller, context.name, ids, failure);
        }
    };
    let operation = context.on(context.name, command.entity(by.user));
    let operation = operation.inspect_err(|failure| log_purchase(Some(failure)))?;
    let operation = match fingerprint {
        Some(fingerprint) => operation.text(fingerprint),
        None => operation.json(&command),
    };
    let wait = match &command {
        // A page follows each of its holds, and does not wait for the reply.
        Command::Follow(follow) if follow.hold_id.is_some() => Wait::Piggybacked,
        // The payment page takes far longer than this wait.
        Command::Tickets(OrderCommand::Checkout(_)) => Wait::Piggybacked,
        _ => Wait::Never,
    };
    let feature_level = context.grid().client.feature_level();
    let command = app_rules::Command::of_domain(domains::Issued { by, command }, feature_level);
    Ok(context
        .grid()
        .submit(operation, command, wait)
        .map(move |replied| {
            let mut done = replied
                .map_err(|failure| failure.with_upgrade_hint(&format!("`{}`", context.name)))
                .and_then(outcome_of);
            log_purchase(done.as_ref().err());
            if let Ok(done @ Done::Saleroom(_)) = &mut done {
                context.shared.core().notes.sign_receipt_in(done);
            }
            done
        }))
}

/// The IDs for the purchase log: the event, and the hold, order or ticket.
fn purchase(command: &Command) -> Option<(Uuid, Uuid)> {
    let Command::Tickets(command) = command else {
        return None;
    };
    let subject = match command {
        OrderCommand::Checkout(command) => command.hold_id.0,
        OrderCommand::GiveBack(command) => command.order_id.0,
        OrderCommand::RefundOrder(command) => command.order_id.0,
        OrderCommand::PassOn(command) => command.ticket_id.0,
        OrderCommand::Leave(command) => command.hold_id.0,
        OrderCommand::ChoosePrices(command) => command.hold_id.0,
        OrderCommand::MoveTicket(command) => command.ticket_id.0,
        _ => return None,
    };
    Some((command.event_id().0, subject))
}

fn run_query(context: CallContext<'_>, query: DomainQuery) -> Pending<'_, RawJson> {
    Box::pin(async move {
        let by = context.by.caller.actor();
        let entity = query.entity(by.user);
        let query = query.with_caller(by);
        let (answer, _) = answer(context.grid(), entity, query, Read::Linearizable).await?;
        check_allowed(&answer)?;
        let answer = match answer {
            Answer::Person(person::Answer::Person(returned)) if entity == by.user.0 => {
                let login = context.shared.identity.profile_claims(by.user);
                let login = login.map(|known| person::LoginProfile {
                    name: known.name,
                    mail: known.email,
                });
                Answer::Person(person::Answer::Person(person::Person { login, ..returned }))
            }
            answer => answer,
        };
        match answer_json(&answer) {
            answer if answer.get() == "null" => Err(Failure::not_found("there is nothing yet")),
            answer => Ok(answer),
        }
    })
}
