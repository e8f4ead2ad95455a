//! Holding, buying and releasing seats.

use app_rules::ticketing::box_office::{self, SEATS_PER_REQUEST_MAX, SeatRequest};
use app_rules::ticketing::origin::{Origin, Wanted};
use app_rules::{Command, EventId, HoldId, LEVEL_HALLS, LEVEL_IDEMPOTENT_CONFIRM, UserId};
use axum::http::Method;
use gateway::calls::{Call, CallContext};
use gateway::convert::time;
use gateway::quotas::Quota;
use gateway::{AUDIT_LOG, Detail, ErrorCode, Failure, Shared};
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::code_quota::PRICE_CODE_QUOTA;
use super::origins::{SecondAttempt, buyer_command, first_origin, needs_confirmation};
use super::shared_codes::{Retries, is_used_up};
use super::signing::sign_all;
use super::views::ticket;
use super::waiting_room::commands::check_pass;
use crate::calls::context::ContextExt;
use crate::convert;
use crate::protocol::amount::MoneyView;
use crate::protocol::body::{ConfirmBody, HoldBody};
use crate::protocol::codes::WAITING_ROOM_REQUIRED;
use crate::protocol::forms::Time;
use crate::protocol::view::TicketView;
use crate::roles::{BIDDER, BUYERS, CASHIER, PAYERS};
use crate::state::CoreExt;

pub fn hold_calls() -> Vec<Call> {
    let post = |path| (Method::POST, path);
    vec![
        Call::command(
            "hold_seats",
            post("/v1/events/{id}/holds"),
            BUYERS,
            hold_seats,
        )
        .quota(PRICE_CODE_QUOTA)
        .described_as(
            "Hold seats for a limited time, all or none: by label, or the best available.",
        )
        .logged_as("buy_seats")
        .responds_201()
        .flat(),
        Call::lenient(
            "confirm_hold",
            post("/v1/events/{id}/holds/{hold_id}/confirm"),
            PAYERS,
            confirm_hold,
        )
        .quota(Quota::Commands)
        .described_as("Buy held seats.")
        .draining(),
        Call::lenient(
            "release_hold",
            (Method::DELETE, "/v1/events/{id}/holds/{hold_id}"),
            BUYERS,
            release_hold,
        )
        .quota(Quota::Commands)
        .described_as("Release held seats.")
        .logged_as("buy_seats")
        .draining(),
    ]
}

#[derive(Serialize, JsonSchema)]
struct Hold {
    hold_id: Uuid,
    seats: Vec<String>,
    total: MoneyView,
    #[schemars(with = "Time")]
    expires_at: String,
}

/// Holds seats, and records the attempt in the purchase log.
async fn hold_seats(
    context: CallContext<'_>,
    event_id: Uuid,
    mut body: HoldBody,
) -> Result<Hold, Failure> {
    let pass = body.pass.take();
    let choice = seat_choice(body)?;
    // A presale code needs no pass, and only the event knows whether a code is one.
    if pass.is_some() || choice.code().is_none() {
        check_pass(context, event_id, pass.as_deref())?;
    }
    let origin = first_origin(context, EventId(event_id));
    let mut held = match submit_hold(&context, (event_id, origin), choice.clone()) {
        Ok(submitted) => submitted
            .await
            .map_err(|failure| failure.with_upgrade_hint("these options for seat requests"))
            .and_then(held),
        Err(failure) => Err(failure),
    };
    if needs_confirmation(&held) || is_used_up(&held) {
        // Boxed, so that the future of every other hold stays small.
        held = Box::pin(hold_again(context, (event_id, origin), choice, held)).await;
    }
    // Only the partition knows that a pass has been used up.
    if matches!(&held, Err(failure) if failure.code == WAITING_ROOM_REQUIRED) {
        context.shared.end_priority(context.by.user(), event_id);
    }
    let hold_id = held.as_ref().map_or(Uuid::nil(), |held| held.hold_id);
    let purchases = &context.shared.core().purchases;
    purchases.note(
        &context.by.caller,
        "hold_seats",
        (event_id, hold_id),
        held.as_ref().err(),
    );
    held
}

/// Repeats a rejected hold with the buyer's mailbox, and with a shared code's seats from other dates.
async fn hold_again(
    context: CallContext<'_>,
    (event_id, mut origin): (Uuid, Option<Origin>),
    choice: SeatChoice,
    mut result: Result<Hold, Failure>,
) -> Result<Hold, Failure> {
    let second = match needs_confirmation(&result) {
        true => SecondAttempt::find(context, EventId(event_id)).await?,
        false => None,
    };
    let context = second.as_ref().map_or(context, |it| it.context(context));
    if let Some(second) = &second {
        origin = Some(second.origin);
        let submitted = submit_hold(&context, (event_id, origin), choice.clone())?;
        result = submitted.await.and_then(held);
    }
    let Some((code, seats)) = choice.code() else {
        return result;
    };
    let mut retries = Retries::new(EventId(event_id), code.to_owned(), seats);
    while is_used_up(&result)
        && let Some(retry) = retries.next(context).await?
    {
        let submitted = submit_hold(&retry, (event_id, origin), choice.clone())?;
        result = submitted.await.and_then(held);
    }
    result
}

/// Not an `async fn`, because each hold that waits for the grid would then keep the memory of its operation's hasher.
fn submit_hold<'a>(
    context: &CallContext<'a>,
    (event_id, origin): (Uuid, Option<Origin>),
    choice: SeatChoice,
) -> Result<impl Future<Output = Result<box_office::Reply, Failure>> + use<'a>, Failure> {
    let (buyer, id) = (context.by.user(), EventId(event_id));
    let named = match &choice {
        SeatChoice::Seats(seats) => seats.len(),
        SeatChoice::Request(seat_request) => seat_request.seats.len(),
        SeatChoice::BestAvailable { .. } => 0,
    };
    if named > SEATS_PER_REQUEST_MAX {
        return Err(Failure::bad_request("too many seats in one request"));
    }
    let operation = context.on("hold_seats", event_id)?;
    let operation = match &choice {
        SeatChoice::Seats(seats) => seats.iter().fold(operation, |it, seat| it.text(seat)),
        SeatChoice::BestAvailable { section, quantity } => operation
            .number(i64::from(*quantity))
            .text(section.as_deref().unwrap_or("\0any")),
        SeatChoice::Request(seat_request) => operation.json(seat_request),
    };
    let command = match origin {
        Some(origin) => buyer_command(*context, id, origin, Wanted::Seats(choice.into_request())),
        None => {
            let level = context.grid().client.feature_level();
            Command::BoxOffice(choice.into_command((id, buyer), level))
        }
    };
    Ok(context.grid().execute_in_box_office(operation, command))
}

fn held(reply: box_office::Reply) -> Result<Hold, Failure> {
    match reply {
        box_office::Reply::Held {
            hold_id,
            seats,
            total,
            currency,
            expires_at,
        } => Ok(Hold {
            hold_id: hold_id.0,
            seats,
            total: convert::money(total, currency),
            expires_at: time(expires_at),
        }),
        _ => Err(Failure::unexpected("expected the reply to holding seats")),
    }
}

#[derive(Serialize, JsonSchema)]
struct Tickets {
    tickets: Vec<TicketView>,
    /// The payment that bought the seats. Any other payment for them is a duplicate.
    payment_reference: String,
}

/// Turns a hold into tickets. A cashier can confirm the payment of any hold, and buyers their own only if the settings allow it.
/// Otherwise a buyer gets the tickets once a cashier has confirmed.
async fn confirm_hold(
    context: CallContext<'_>,
    (event_id, hold_id): (Uuid, Uuid),
    payment: ConfirmBody,
) -> Result<Tickets, Failure> {
    let (shared, requester) = (context.shared, context.by);
    let (event, hold) = (EventId(event_id), HoldId(hold_id));
    let roles = requester.caller.roles;
    // Older nodes do not know the cashiers' command, so buyers confirm their own holds until the upgrade is finished.
    let is_upgraded = shared.grid.client.feature_level() >= LEVEL_IDEMPOTENT_CONFIRM;
    let is_cashier = roles.has(CASHIER) && (is_upgraded || !roles.has(BIDDER));
    let buyers_may_confirm =
        shared.identity.is_trusted() || shared.settings.identity.buyers_may_confirm || !is_upgraded;
    let confirmed = if is_cashier {
        confirm_as_cashier(context, event, hold, payment).await
    } else if payment.seats.is_some() {
        let text = "selling other seats than those on hold needs the role cashier";
        Err(Failure::new(ErrorCode::Forbidden, text))
    } else if buyers_may_confirm {
        confirm_as_buyer(context, event, hold, payment.payment_reference).await
    } else {
        fetch_bought(context, event, hold).await
    };
    let failure = confirmed.as_ref().err();
    if failure.is_none() {
        shared.end_priority(requester.user(), event_id);
        shared.end_priority(requester.user(), hold_id);
    }
    let purchases = &shared.core().purchases;
    purchases.note(&requester.caller, "confirm", (event_id, hold_id), failure);
    if shared.identity.audit().is_some() {
        let (caller, outcome) = (requester.caller, failure.map_or("ok", Failure::name));
        tracing::info!(target: AUDIT_LOG, event = "purchase", outcome, user = %caller.user, address = %caller.address, %event_id, %hold_id);
    }
    confirmed
}

async fn confirm_as_cashier(
    context: CallContext<'_>,
    event_id: EventId,
    hold_id: HoldId,
    payment: ConfirmBody,
) -> Result<Tickets, Failure> {
    let ConfirmBody {
        payment_reference,
        seats,
    } = payment;
    let seats = seats.unwrap_or_default();
    if seats.len() > SEATS_PER_REQUEST_MAX {
        return Err(Failure::bad_request("too many seats in one request"));
    }
    let mut operation = context
        .on("confirm_paid", event_id.0)?
        .id(hold_id.0)
        .text(&payment_reference);
    for seat in &seats {
        operation = operation.text(seat);
    }
    let command = box_office::Command::ConfirmPaid {
        event_id,
        hold_id,
        payment_reference: payment_reference.clone(),
        seats,
    };
    let reply = context.grid().execute_box_office(operation, command).await;
    let reply = reply.map_err(|failure| failure.with_upgrade_hint("payments that shops report"));
    tickets(context.shared, event_id, reply?, payment_reference).await
}

async fn confirm_as_buyer(
    context: CallContext<'_>,
    event_id: EventId,
    hold_id: HoldId,
    payment_reference: String,
) -> Result<Tickets, Failure> {
    let operation = context
        .on("confirm_hold", event_id.0)?
        .id(hold_id.0)
        .text(&payment_reference);
    let command = box_office::Command::Confirm {
        event_id,
        hold_id,
        buyer: context.by.user(),
        payment_reference: payment_reference.clone(),
    };
    let reply = context.grid().execute_box_office(operation, command).await;
    tickets(context.shared, event_id, reply?, payment_reference).await
}

/// The tickets of a buyer whose payment has arrived.
async fn fetch_bought(
    context: CallContext<'_>,
    event_id: EventId,
    hold_id: HoldId,
) -> Result<Tickets, Failure> {
    let query = box_office::Query::Sale { event_id, hold_id };
    match context.grid().read_event(event_id, query).await? {
        box_office::Answer::Sale(Some(sale)) if sale.buyer == context.by.user() => {
            let reference = sale.payment_reference.clone();
            let reply = box_office::Reply::AlreadyConfirmed(sale);
            tickets(context.shared, event_id, reply, reference).await
        }
        box_office::Answer::Sale(_) => {
            let text = "the shop has not reported this payment yet: try again in a few seconds. Reporting a payment needs the role cashier";
            let reason = "payment_not_confirmed";
            Err(Failure::new(ErrorCode::Forbidden, text).with(Detail::Reason { reason }))
        }
        _ => Err(Failure::unexpected("expected a sale")),
    }
}

/// `payment_reference` is that of this request. Tickets that were already sold are returned with their own.
async fn tickets(
    shared: &Shared,
    event_id: EventId,
    reply: box_office::Reply,
    payment_reference: String,
) -> Result<Tickets, Failure> {
    let (currency, tickets, payment_reference) = match reply {
        box_office::Reply::Confirmed { currency, tickets } => {
            (currency, tickets, payment_reference)
        }
        box_office::Reply::AlreadyConfirmed(sale) => {
            (sale.currency, sale.tickets, sale.payment_reference)
        }
        _ => {
            return Err(Failure::unexpected(
                "expected the reply to confirming a hold",
            ));
        }
    };
    let views = sign_all(&shared.core().signer, tickets, move |sold, signer| {
        ticket(sold, event_id, currency, signer)
    });
    Ok(Tickets {
        tickets: views.await?,
        payment_reference,
    })
}

#[derive(Serialize, JsonSchema)]
struct Released {
    released: u32,
}

async fn release_hold(
    context: CallContext<'_>,
    (event_id, hold_id): (Uuid, Uuid),
    (): (),
) -> Result<Released, Failure> {
    let operation = context.on("release_hold", event_id)?.id(hold_id);
    let command = box_office::Command::Release {
        event_id: EventId(event_id),
        hold_id: HoldId(hold_id),
        buyer: context.by.user(),
    };
    let reply = context.grid().execute_box_office(operation, command);
    match reply.await? {
        box_office::Reply::Released { seats } => {
            context.shared.end_priority(context.by.user(), hold_id);
            Ok(Released { released: seats })
        }
        _ => Err(Failure::unexpected(
            "expected the reply to releasing a hold",
        )),
    }
}

/// Which seats a buyer wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SeatChoice {
    Seats(Vec<String>),
    BestAvailable {
        section: Option<String>,
        quantity: u32,
    },
    /// A request with further options, such as a code.
    Request(Box<SeatRequest>),
}

impl SeatChoice {
    /// The code, and the number of seats that it is for.
    fn code(&self) -> Option<(&str, u32)> {
        match self {
            Self::Request(request) => Some((request.code.as_deref()?, request.seat_count())),
            _ => None,
        }
    }

    fn into_request(self) -> SeatRequest {
        match self {
            Self::Seats(seats) => SeatRequest {
                seats,
                ..SeatRequest::default()
            },
            Self::BestAvailable { section, quantity } => SeatRequest {
                section,
                quantity: Some(quantity),
                ..SeatRequest::default()
            },
            Self::Request(request) => *request,
        }
    }

    /// The oldest command that can express the choice.
    fn into_command(self, (event_id, buyer): (EventId, UserId), level: u16) -> box_office::Command {
        match self {
            Self::Seats(seats) => box_office::Command::HoldSeats {
                event_id,
                buyer,
                seats,
            },
            Self::BestAvailable { section, quantity } => box_office::Command::HoldBestAvailable {
                event_id,
                buyer,
                section,
                quantity,
            },
            // Below feature level 15 prices cannot change, so the shown total needs no check.
            Self::Request(wish)
                if level < LEVEL_HALLS && wish.quantity.is_none() && wish.code.is_none() =>
            {
                Self::Seats(wish.seats).into_command((event_id, buyer), level)
            }
            Self::Request(wish) => box_office::Command::Hold {
                event_id,
                buyer,
                wish,
            },
        }
    }
}

/// Either labels, or a quantity of the best available.
pub fn seat_choice(hold: HoldBody) -> Result<SeatChoice, Failure> {
    let options = SeatRequest {
        price: hold.price,
        wheelchairs: hold.wheelchairs.unwrap_or(0),
        apart: hold.apart.unwrap_or(false),
        code: hold.code,
        total: hold.total,
        ..SeatRequest::default()
    };
    let is_plain = options == SeatRequest::default();
    match (hold.seats, hold.quantity) {
        (Some(seats), None) if !seats.is_empty() && hold.best_available != Some(true) => {
            Ok(match is_plain {
                true => SeatChoice::Seats(seats),
                false => SeatChoice::Request(Box::new(SeatRequest { seats, ..options })),
            })
        }
        (None, Some(quantity)) if hold.best_available != Some(false) => {
            let section = hold.section;
            Ok(match is_plain {
                true => SeatChoice::BestAvailable { section, quantity },
                false => SeatChoice::Request(Box::new(SeatRequest {
                    section,
                    quantity: Some(quantity),
                    ..options
                })),
            })
        }
        _ => Err(Failure::bad_request(
            "either `seats`, or `quantity` with `best_available`, is needed",
        )),
    }
}
