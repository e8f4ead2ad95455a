//! Commands for events, holds and tickets.

use std::collections::BTreeSet;

use app_rules::ticketing::box_office::{self, SEATS_PER_REQUEST_MAX, SeatRequest};
use app_rules::ticketing::order::SetTimeZone;
use app_rules::ticketing::show::{EditEvent, Opening};
use app_rules::{
    Command, Currency, EventId, HoldId, LEVEL_2026, LEVEL_HALLS, LEVEL_REPAIRS, LEVEL_TICKETS,
    Moment, Money, Reply,
};
use axum::http::Method;
use futures_util::FutureExt as _;
use grid::Read;
use schemars::JsonSchema;
use serde::Serialize;
use uuid::Uuid;

use super::calendar::Start;
use super::rejections::box_office_rejection;
use super::shared_codes::{Retries, is_used_up};
use super::terms::{SeatChoice, first_edit, new_event, seat_choice};
use super::views::ticket;
use super::zones;
use super::{ownership, schedule};
use crate::api::ticketing::large_halls;
use crate::api::ticketing::waiting_room;
use crate::calls::{self, Call, CallContext, Operation, Who};
use crate::convert;
use crate::failure::{Detail, Failure};
use crate::grid::SaleKind;
use crate::people::Role;
use crate::protocol::amount::MoneyView;
use crate::protocol::body::{ConfirmBody, EventBody, HoldBody};
use crate::protocol::code::ErrorCode;
use crate::protocol::schema::Time;
use crate::protocol::view::TicketView;
use crate::quotas::{Meter, Quota};
use crate::shared::Shared;

pub(crate) fn calls() -> Vec<Call> {
    let post = |path| (Method::POST, path);
    vec![
        Call::new(
            "create_event",
            post("/v1/events"),
            Who::Seller,
            create_event,
        )
        .quota(Quota::Each(Meter::Drafts))
        .described_as("Create an event that the caller hosts.")
        .logged_as("offer")
        .creates()
        // A venue may be as large as the settings allow.
        .at_most(usize::MAX),
        Call::new(
            "hold_seats",
            post("/v1/events/{id}/holds"),
            Who::Buyer,
            hold_seats,
        )
        .quota(Quota::PriceCode)
        .described_as(
            "Hold seats for a limited time, all or none: by label, or the best available.",
        )
        .logged_as("buy_seats")
        .adds()
        .strictly_flat(),
        Call::new(
            "confirm_hold",
            post("/v1/events/{id}/holds/{hold_id}/confirm"),
            Who::Payer,
            confirm_hold,
        )
        .quota(Quota::Commands)
        .described_as("Buy held seats.")
        .draining()
        .flat(),
        Call::new(
            "release_hold",
            (Method::DELETE, "/v1/events/{id}/holds/{hold_id}"),
            Who::Buyer,
            release_hold,
        )
        .quota(Quota::Commands)
        .described_as("Release held seats.")
        .logged_as("buy_seats")
        .draining()
        .flat(),
    ]
}

impl<'a> Operation<'a> {
    fn box_office(
        self,
        command: box_office::Command,
    ) -> impl Future<Output = Result<box_office::Reply, Failure>> + use<'a> {
        self.execute(Command::BoxOffice(command))
            .map(|reply| match reply? {
                Reply::BoxOffice(reply) => reply.map_err(box_office_rejection),
                _ => Err(Failure::unexpected("another domain's reply")),
            })
    }
}

#[derive(Serialize, JsonSchema)]
struct EventCreated {
    event_id: Uuid,
    seats: u32,
}

async fn create_event(
    context: CallContext<'_>,
    (): (),
    mut body: EventBody,
) -> Result<EventCreated, Failure> {
    let (shared, requester) = (context.shared, context.by);
    let key = requester.key(&shared.grid)?;
    let event_id = context.new_sale_id(SaleKind::Event, body.dedicated).await?;
    let follows = shared.grid.client.feature_level() >= LEVEL_TICKETS;
    let zone = match body.time_zone.as_deref() {
        Some(named) if !follows => {
            zones::named(named)?;
            let unknown = Failure::new(ErrorCode::Internal, "unknown");
            return Err(unknown.too_new("time zones of events"));
        }
        Some(named) => Some(zones::named(named)?),
        None => zones::of_place(&body.venue).filter(|_| follows),
    };
    let edit = first_edit(event_id, &mut body);
    let is_draft = body.draft;
    if body.opens_by_hand && !schedule::is_supported(context) {
        return Err(Failure::needs_upgrade("`opens_by_hand`"));
    }
    let event = new_event(event_id, body)?;
    let on_sale_at =
        Some(event.on_sale_at).filter(|at| *at != Opening::placeholder(event.starts_at));
    let start = Start {
        at: Moment(event.starts_at),
        zone: &schedule::zone_of(context, zone.as_deref()),
    };
    schedule::check_new(context, on_sale_at.map(Moment), start)?;
    if let Some(about) = edit.as_ref().and_then(|edit| edit.about.as_ref()) {
        ownership::check_references(context, about, None).await?;
    }
    let created = create(context, (event, is_draft), edit).await?;
    let event_id = EventId(event_id);
    if zone.is_some() {
        // A retry of the event's creation does this again.
        let key = (key.of_part(b"time_zone"), "set_time_zone");
        let set = SetTimeZone {
            event_id,
            time_zone: zone,
        };
        calls::execute(&shared.grid, key, requester.caller.actor(), set.into()).await?;
    }
    Ok(EventCreated {
        event_id: event_id.0,
        seats: created,
    })
}

/// Creates an event that the caller hosts, then applies its first edit in a second command, which a retry repeats. Returns the number
/// of seats.
pub(crate) async fn create(
    context: CallContext<'_>,
    (event, is_draft): (box_office::NewEvent, bool),
    edit: Option<EditEvent>,
) -> Result<u32, Failure> {
    let (grid, by) = (context.grid(), context.by.caller.actor());
    let key = context.by.key(grid)?;
    if is_draft && !schedule::is_supported(context) {
        return Err(Failure::needs_upgrade("drafts of events"));
    }
    if let Some(edit) = &edit {
        if grid.client.feature_level() < LEVEL_HALLS {
            return Err(Failure::new(ErrorCode::Internal, "unknown")
                .too_new("descriptions and discounts of events"));
        }
        let keep_years = edit.billing.as_ref().and_then(|it| it.keep_years);
        if keep_years.is_some() && grid.client.feature_level() < LEVEL_REPAIRS {
            return Err(Failure::needs_upgrade("`billing.keep_years`"));
        }
        // Validated first, so that a rejected edit leaves no half-made event.
        edit.check_first(&event, grid.client.feature_level())
            .map_err(|rejection| calls::refused(rejection.into()))?;
    }
    check_prices(context.shared, event.currency, prices_of(&event.sections))?;
    let operation = Operation::create(
        grid,
        key,
        context.name,
        event.event_id.0,
        &context.canonical()?,
    );
    let (event_id, seats) = (event.event_id, event.seat_count());
    let (host, event) = (by.user, Box::new(event));
    let command = match is_draft {
        true => box_office::Command::CreateDraft { host, event },
        false => box_office::Command::CreateEvent { host, event },
    };
    if large_halls::is_large(grid, seats) {
        let announced = Command::BoxOffice(command.clone());
        large_halls::prepare(grid, context.by.caller, event_id, &announced).await?;
    }
    let created = operation.box_office(command).await;
    let box_office::Reply::EventCreated { seats, .. } =
        created.map_err(|failure| failure.too_new("halls with more than rows of seats"))?
    else {
        return Err(Failure::unexpected(
            "expected the reply to creating an event",
        ));
    };
    if let Some(edit) = edit {
        calls::execute(
            grid,
            (key.of_part(b"first_edit"), "edit_event"),
            by,
            Box::new(edit).into(),
        )
        .await?;
    }
    Ok(seats)
}

/// All list prices in these sections, in minor units.
pub(crate) fn prices_of(sections: &[box_office::Section]) -> impl Iterator<Item = i64> {
    let rows = sections.iter().flat_map(|section| &section.rows);
    let own = rows
        .filter_map(|row| row.seats.plan())
        .flat_map(|plan| plan.prices.values().copied());
    sections.iter().map(|section| section.price).chain(own)
}

/// Checks that the payment provider can charge these prices.
pub(crate) fn check_prices(
    shared: &Shared,
    currency: Currency,
    prices: impl Iterator<Item = i64>,
) -> Result<(), Failure> {
    let payments = shared.payments.get();
    let Some(providers) = payments.and_then(|payments| payments.providers.as_ref()) else {
        return Ok(());
    };
    for minor in prices.collect::<BTreeSet<_>>() {
        let checked = providers.can_charge(Money { minor, currency });
        checked.map_err(|why| Failure::bad_request(format!("price: {why}")))?;
    }
    Ok(())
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
    waiting_room::check_pass(context, event_id, pass.as_deref())?;
    let with_code = match &choice {
        SeatChoice::Request(request) if request.code.is_some() => Some(request.clone()),
        _ => None,
    };
    let mut held = match submit_hold(&context, event_id, choice) {
        Ok(submitted) => submitted
            .await
            .map_err(|failure| failure.too_new("these options for seat requests"))
            .and_then(held),
        Err(failure) => Err(failure),
    };
    if let Some(request) = with_code
        && is_used_up(&held)
    {
        // Boxed, so that the future of every other hold stays small.
        held = Box::pin(hold_with_shared_code(context, event_id, request, held)).await;
    }
    let hold_id = held.as_ref().map_or(Uuid::nil(), |held| held.hold_id);
    let purchases = &context.shared.purchases;
    purchases.note(
        &context.by.caller,
        "hold_seats",
        (event_id, hold_id),
        held.as_ref().err(),
    );
    held
}

async fn hold_with_shared_code(
    context: CallContext<'_>,
    event_id: Uuid,
    request: Box<SeatRequest>,
    mut result: Result<Hold, Failure>,
) -> Result<Hold, Failure> {
    let code = request.code.clone().unwrap_or_default();
    let mut retries = Retries::new(EventId(event_id), code, request.seat_count());
    while is_used_up(&result)
        && let Some(retry) = retries.next(context).await?
    {
        let choice = SeatChoice::Request(request.clone());
        result = submit_hold(&retry, event_id, choice)?.await.and_then(held);
    }
    result
}

/// Not an `async fn`, because each hold that waits for the grid would then keep the memory of its operation's hasher.
fn submit_hold<'a>(
    context: &CallContext<'a>,
    event_id: Uuid,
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
    let mut operation = context.on("hold_seats", event_id)?;
    let command = match choice {
        SeatChoice::Seats(seats) => {
            for seat in &seats {
                operation = operation.text(seat);
            }
            box_office::Command::HoldSeats {
                event_id: id,
                buyer,
                seats,
            }
        }
        SeatChoice::BestAvailable { section, quantity } => {
            operation = operation
                .number(i64::from(quantity))
                .text(section.as_deref().unwrap_or("\0any"));
            box_office::Command::HoldBestAvailable {
                event_id: id,
                buyer,
                section,
                quantity,
            }
        }
        SeatChoice::Request(seat_request) => {
            operation = operation.text(&serde_json::to_string(&seat_request).unwrap_or_default());
            let is_upgraded = context.grid().client.feature_level() >= LEVEL_HALLS;
            match *seat_request {
                // Below feature level 15 prices cannot change, so the shown total needs no check.
                SeatRequest {
                    seats,
                    quantity: None,
                    code: None,
                    ..
                } if !is_upgraded => box_office::Command::HoldSeats {
                    event_id: id,
                    buyer,
                    seats,
                },
                seat_request => box_office::Command::Hold {
                    event_id: id,
                    buyer,
                    wish: Box::new(seat_request),
                },
            }
        }
    };
    Ok(operation.box_office(command))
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
            expires_at: convert::time(expires_at),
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
    let is_upgraded = shared.grid.client.feature_level() >= LEVEL_2026;
    let is_cashier = roles.has(Role::Cashier) && (is_upgraded || !roles.has(Role::Bidder));
    let takes_buyers_word = shared.identity.buyers_may_confirm() || !is_upgraded;
    let confirmed = if is_cashier {
        take_payment(context, event, hold, payment).await
    } else if payment.seats.is_some() {
        let text = "selling other seats than those on hold needs the role cashier";
        Err(Failure::new(ErrorCode::Forbidden, text))
    } else if takes_buyers_word {
        confirm_as_buyer(context, event, hold, payment.payment_reference).await
    } else {
        fetch_bought(context, event, hold).await
    };
    let failure = confirmed.as_ref().err();
    let what = (event_id, hold_id);
    shared
        .purchases
        .note(&requester.caller, "confirm", what, failure);
    if let Some(audit) = shared.identity.audit() {
        audit.purchase(&requester.caller, event_id, hold_id, failure);
    }
    confirmed
}

async fn take_payment(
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
    let reply = operation.box_office(command).await;
    let reply = reply.map_err(|failure| failure.too_new("payments that shops report"));
    tickets(context.shared, event_id, reply?, payment_reference)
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
    let reply = operation.box_office(command).await?;
    tickets(context.shared, event_id, reply, payment_reference)
}

/// The tickets of a buyer whose payment has arrived.
async fn fetch_bought(
    context: CallContext<'_>,
    event_id: EventId,
    hold_id: HoldId,
) -> Result<Tickets, Failure> {
    let partition = context.grid().layout.partition_of(event_id.0);
    let query = box_office::Query::Sale { event_id, hold_id };
    let response = context
        .grid()
        .query_box_office(partition, query, Read::Linearizable);
    match response.await?.0 {
        box_office::Answer::Sale(Some(sale)) if sale.buyer == context.by.user() => {
            let reference = sale.payment_reference.clone();
            let reply = box_office::Reply::AlreadyConfirmed(sale);
            tickets(context.shared, event_id, reply, reference)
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
fn tickets(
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
    let tickets = tickets.into_iter();
    Ok(Tickets {
        tickets: tickets
            .map(|sold| ticket(sold, event_id, currency, &shared.signer))
            .collect(),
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
    match operation.box_office(command).await? {
        box_office::Reply::Released { seats } => Ok(Released { released: seats }),
        _ => Err(Failure::unexpected(
            "expected the reply to releasing a hold",
        )),
    }
}
